/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/loss_report.h"

#include <inttypes.h>
#include <pthread.h>

#include "base/clock.h"
#include "base/log_limit.h"
#include "fs/status/usage_report.h"

static const struct wording {
	const char *what;
	const char *action;
} wordings[LOSS_KINDS] = {
	[LOSS_TRUNCATION] =
		{"a file that was opened with O_TRUNC could not be "
		 "emptied",
		 "look at its content, and restart the program that has opened "
		 "it, whose writes fail; truncate -s 0 empties it"},
	[LOSS_STORES] = {"stores into a memory map could not be written, for "
			 "lack of room or of a quorum, or after a lost lock",
			 "check the content of the file; its maps on this node "
			 "raise SIGBUS until no program has it open for "
			 "both reading and writing"},
	[LOSS_CONFLICT] = {"stores into a memory map were dropped, because "
			   "they could have undone writes of another node",
			   "check the content of the file"},
	[LOSS_FENCED] = {"a process that has lost a lock may store into a "
			 "file, so all maps of it on this node get SIGBUS and "
			 "lose their stores",
			 "end that process, and check the content of the file"},
	[LOSS_BERKELEY] = {"the shared memory of Berkeley DB is outdated, so "
			   "further use can lose committed transactions",
			   "end its programs, and run db_recover before any "
			   "starts again"},
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct losses own_losses;
static struct losses *losses = &own_losses;

void loss_report_keep_in(struct losses *place)
{
	pthread_mutex_lock(&lock);
	losses = place != NULL ? place : &own_losses;
	pthread_mutex_unlock(&lock);
}

static bool is_recent(uint64_t seen_ms)
{
	return seen_ms != 0 && clock_ms() < seen_ms + LOSS_REPORT_MS;
}

static void describe(struct kv_reader *r, const struct loss *loss,
		     struct buffer *out)
{
	buffer_printf(out, "%s: ", wordings[loss->kind].what);
	if (r == NULL || !usage_report_path(r, loss->ino, out)) {
		buffer_printf(out, "inode %" PRIu64, loss->ino);
	}
	if (loss->pid > 0) {
		buffer_printf(out, ", process %" PRId32, loss->pid);
	}
}

/* Return the place of this loss, or else that of the oldest. The lock is held. */
static struct loss *place_for(enum loss_kind kind, uint64_t ino)
{
	struct loss *oldest = losses->at;

	for (struct loss *l = losses->at; l < losses->at + LOSS_REPORT_FILES;
	     l++) {
		if (l->kind == kind && l->ino == ino) {
			return l;
		}
		oldest = l->seen_ms < oldest->seen_ms ? l : oldest;
	}
	losses->evicted_ms = oldest->seen_ms;
	oldest->seen_ms = 0;
	return oldest;
}

void loss_report_add(enum loss_kind kind, uint64_t ino, int32_t pid)
{
	static struct log_limit limit;
	struct loss loss = {ino, clock_ms(), kind, pid};
	struct buffer text = {0};
	struct loss *place;
	bool is_new;

	pthread_mutex_lock(&lock);
	place = place_for(kind, ino);
	is_new = !is_recent(place->seen_ms);
	*place = loss;
	pthread_mutex_unlock(&lock);
	if (is_new) {
		describe(NULL, &loss, &text);
		log_limit_warn(&limit, loss.seen_ms, "%s; %s",
			       buffer_text(&text), wordings[kind].action);
		buffer_deinit(&text);
	}
}

/* A daemon of a later release may have left kinds that this one does not know. */
void loss_report_health(struct kv_reader *r, struct health *h)
{
	struct buffer text = {0};
	struct losses copy;

	pthread_mutex_lock(&lock);
	copy = *losses;
	pthread_mutex_unlock(&lock);
	for (struct loss *l = copy.at; l < copy.at + LOSS_REPORT_FILES; l++) {
		if (is_recent(l->seen_ms) && l->kind > 0 &&
		    l->kind < LOSS_KINDS) {
			buffer_reset(&text);
			describe(r, l, &text);
			health_add(h, HEALTH_WARNING, "loss",
				   wordings[l->kind].action, "%s",
				   buffer_text(&text));
		}
	}
	if (is_recent(copy.evicted_ms)) {
		health_add(h, HEALTH_WARNING, "loss",
			   "see the log of this node",
			   "further files have lost changes in the last hour");
	}
	buffer_deinit(&text);
}
