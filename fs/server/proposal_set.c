/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/proposal_set.h"

#include <pthread.h>
#include <stdatomic.h>
#include <sys/param.h>
#include <sys/queue.h>

#include "base/mem.h"

struct member {
	struct command_call *call;
	uint64_t number; /* for kv_interrupt() */
	size_t data_bytes;
	struct proposal_answer answer;
	LIST_ENTRY(member) all;
	STAILQ_ENTRY(member) answered;
};

struct proposal_set {
	LIST_HEAD(, member) members;
	size_t count;
	size_t data_bytes;

	pthread_mutex_t lock; /* protects what follows */
	STAILQ_HEAD(, member) answered;
	bool is_awaited; /* the next answer wakes the call */
};

static atomic_size_t open_count;

void proposal_set_open(struct command_call *call)
{
	struct proposal_set *set = mem_zalloc(sizeof *set);

	LIST_INIT(&set->members);
	STAILQ_INIT(&set->answered);
	CHECK(pthread_mutex_init(&set->lock, nullptr) == 0);
	call->proposals = set;
	open_count++;
}

void proposal_set_close(struct command_call *call)
{
	if (call->proposals != nullptr) {
		CHECK(call->proposals->count ==
		      0); /* all were answered (PS3) */
		pthread_mutex_destroy(&call->proposals->lock);
		mem_free(call->proposals);
		call->proposals = nullptr;
		open_count--;
	}
}

size_t proposal_set_share(size_t total)
{
	size_t count = open_count;

	return MAX(total / MAX(count, 1), 1);
}

size_t proposal_set_count(const struct command_call *call)
{
	return call->proposals->count;
}

bool proposal_set_has_room(const struct command_call *call, size_t data_bytes)
{
	const struct proposal_set *set = call->proposals;

	return set->count == 0 ||
	       (set->count < proposal_set_share(PROPOSAL_SET_COUNT_MAX) &&
		set->data_bytes + data_bytes <=
			proposal_set_share(PROPOSAL_SET_BYTES_MAX));
}

/* Unless the call waits for this answer, it may be freed after the unlock. */
static void on_applied(void *context, int status, struct bytes result)
{
	struct member *m = context;
	struct command_call *call = m->call;
	struct proposal_set *set = call->proposals;
	bool wakes;

	m->answer.status = status;
	if (status == 0 && fs_result_decode(result, &m->answer.result) != 0) {
		m->answer.status = STATUS_CORRUPT;
	}
	pthread_mutex_lock(&set->lock);
	STAILQ_INSERT_TAIL(&set->answered, m, answered);
	wakes = set->is_awaited;
	set->is_awaited = false;
	pthread_mutex_unlock(&set->lock);
	if (wakes) {
		call_wake(call);
	}
}

void proposal_set_add(struct command_call *call, const struct fs_op *op,
		      uint64_t tag)
{
	struct proposal_set *set = call->proposals;
	struct member *m = mem_alloc(sizeof *m);

	*m = (struct member){
		.call = call, .data_bytes = op->data.size, .answer.tag = tag};
	LIST_INSERT_HEAD(&set->members, m, all);
	set->count++;
	set->data_bytes += m->data_bytes;
	call_renew_deadline(call);
	m->number = call_send_proposal(call, op, on_applied, m);
}

bool proposal_set_take(struct command_call *call,
		       struct proposal_answer *answer)
{
	struct proposal_set *set = call->proposals;
	struct member *m;

	pthread_mutex_lock(&set->lock);
	m = STAILQ_FIRST(&set->answered);
	if (m != nullptr) {
		STAILQ_REMOVE_HEAD(&set->answered, answered);
	}
	pthread_mutex_unlock(&set->lock);
	if (m == nullptr) {
		return false;
	}
	*answer = m->answer;
	LIST_REMOVE(m, all);
	set->count--;
	set->data_bytes -= m->data_bytes;
	mem_free(m);
	return true;
}

static void interrupt(struct command_call *call)
{
	const struct member *m;

	LIST_FOREACH (m, &call->proposals->members, all) {
		kv_interrupt(call->kv, m->number);
	}
}

enum call_progress proposal_set_wait(struct command_call *call, call_step next)
{
	struct proposal_set *set = call->proposals;
	bool has_answer;

	CHECK(set->count > 0);
	pthread_mutex_lock(&set->lock);
	has_answer = !STAILQ_EMPTY(&set->answered);
	set->is_awaited = !has_answer;
	pthread_mutex_unlock(&set->lock);
	return has_answer ? call_yield(call, next)
			  : call_wait(call, next, interrupt);
}

bool proposal_set_lingers(struct command_call *call)
{
	struct proposal_answer dropped;

	if (call->proposals == nullptr) {
		return false;
	}
	while (proposal_set_take(call, &dropped)) {
	}
	if (call->proposals->count == 0) {
		return false;
	}
	proposal_set_wait(call, nullptr);
	return true;
}
