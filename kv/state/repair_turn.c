/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/state/repair_turn.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/wait.h"
#include "kv/kv_internal.h"

/* Every release moves such a name aside together with the state. */
#define MARK "state-damaged"

enum { OPENING_MS = 10000 };

/* --- The mark ------------------------------------------------------------- */

bool repair_turn_is_marked(const struct kv *kv)
{
	return directory_has(kv->data, MARK);
}

/* Only the name must be durable. Of several threads, the first writes its text. */
bool repair_turn_mark(struct kv *kv, const char *what)
{
	int fd;

	if (!node_may_repair(kv->node)) {
		return false;
	}
	fd = openat(kv->directory, MARK,
		    O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd >= 0) {
		if (pwrite(fd, what, strlen(what), 0) < 0) {
			log_warn("cannot write %s/" MARK, kv->data);
		}
		(void)close(fd);
	}
	return repair_turn_is_marked(kv) && directory_sync(kv->data) == 0;
}

/* A mark that stays costs a needless repair. */
static void remove_mark(struct kv *kv)
{
	CLEANUP(mem_release) char *path = mem_printf("%s/" MARK, kv->data);

	if (unlink(path) != 0 || directory_sync(kv->data) != 0) {
		log_warn("cannot remove %s", path);
	}
}

void repair_turn_load(struct kv *kv)
{
	struct repair_turn *t = &kv->repair_turn;
	int fd;

	if (!repair_turn_is_marked(kv)) {
		return;
	}
	if (!node_may_repair(kv->node)) { /* it serves what is intact */
		remove_mark(kv);
		return;
	}
	fd = openat(kv->directory, MARK, O_RDONLY | O_CLOEXEC);
	if (fd < 0 || pread(fd, t->what, sizeof t->what - 1, 0) < 0 ||
	    t->what[0] == '\0') {
		(void)snprintf(t->what, sizeof t->what,
			       "the state database is damaged");
	}
	if (fd >= 0) {
		(void)close(fd);
	}
}

/* --- Waiting -------------------------------------------------------------- */

void repair_turn_on_replaced(struct kv *kv)
{
	char *directory = state_file_directory(kv->data, &kv->state_file);

	remove_mark(kv);
	(void)directory_remove(directory);
	mem_free(directory);
	log_info("repaired: a snapshot has replaced the damaged state");
}

bool kv_awaits_repair_turn(const struct kv *kv)
{
	return kv->repair_turn.is_awaited;
}

bool repair_turn_is_awaited_by(void *context, raft_id id)
{
	struct kv *kv = context;
	const struct round_member *m;
	bool is_awaited;

	pthread_mutex_lock(&kv->lock);
	m = round_find(&kv->verifier.round, id);
	is_awaited = m != nullptr && m->latest.awaits_turn;
	pthread_mutex_unlock(&kv->lock);
	return is_awaited;
}

static bool is_worth_waiting(const struct kv *kv, uint64_t until_ms)
{
	return kv->repair_turn.is_awaited && clock_ms() < until_ms &&
	       (kv->is_shutting_down == nullptr ||
		!kv->is_shutting_down(kv->context));
}

bool repair_turn_await(struct kv *kv)
{
	uint64_t until_ms = clock_ms() + OPENING_MS;
	CLEANUP(buffer_deinit) struct buffer ignored = {};
	bool has_come = false;

	while (!has_come && is_worth_waiting(kv, until_ms)) {
		pthread_mutex_lock(&kv->lock);
		wait_at_most(&kv->session.ended, &kv->lock, KV_TICK_MS);
		has_come = kv->verifier.is_leaving;
		pthread_mutex_unlock(&kv->lock);
	}
	has_come = has_come && node_want_repair(kv->node, kv->repair_turn.what,
						&ignored) == 0;
	pthread_mutex_lock(&kv->lock);
	kv->repair_turn.is_opening = has_come;
	pthread_cond_signal(&kv->verifier.wake);
	pthread_mutex_unlock(&kv->lock);
	return has_come;
}
