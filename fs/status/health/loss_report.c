/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/health/loss_report.h"

#include <inttypes.h>
#include <pthread.h>
#include <string.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/log_limit.h"
#include "base/mem.h"
#include "fs/status/health/usage_report.h"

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
			   "it is refused",
			   "end its programs, and run db_recover before any "
			   "starts again"},
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct losses own_losses;
static struct losses *losses = &own_losses;
/* The losses that are in the log. The next daemon learns only of those in `losses`. */
static struct logged_loss {
	struct loss loss;
	uint32_t owner;
} logged[LOSS_LOG_FILES + LOSS_LOG_USER_FILES];
static size_t logged_count;
static uint64_t
	unlisted_ms; /* seen_ms of the last loss that is in neither list */

static pthread_rwlock_t source_lock = PTHREAD_RWLOCK_INITIALIZER;
static loss_source source;
static void *source_context;

void loss_report_set_source(loss_source examine, void *context)
{
	pthread_rwlock_wrlock(&source_lock);
	source = examine;
	source_context = context;
	pthread_rwlock_unlock(&source_lock);
}

static struct loss_file file_of(uint64_t ino, bool wants_keeper)
{
	struct loss_file file = {};

	pthread_rwlock_rdlock(&source_lock);
	if (source != nullptr) {
		file = source(source_context, ino, wants_keeper);
	}
	pthread_rwlock_unlock(&source_lock);
	return file;
}

void loss_report_keep_in(struct losses *place)
{
	pthread_mutex_lock(&lock);
	losses = place != nullptr ? place : &own_losses;
	logged_count = 0;
	unlisted_ms = losses->evicted_ms;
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
	if (r == nullptr || !usage_report_path(r, loss->ino, out)) {
		buffer_printf(out, "inode %" PRIu64, loss->ino);
	}
	if (loss->pid > 0) {
		buffer_printf(out, ", process %" PRId32, loss->pid);
	}
}

static bool is_same(const struct loss *a, const struct loss *b)
{
	return a->kind == b->kind && a->ino == b->ino;
}

/* Return the place of this loss, or else that of the oldest. */
static struct loss *place_for(struct losses *all, const struct loss *loss)
{
	struct loss *oldest = all->at;

	for (struct loss *l = all->at; l < all->at + LOSS_REPORT_FILES; l++) {
		if (is_same(l, loss)) {
			return l;
		}
		oldest = l->seen_ms < oldest->seen_ms ? l : oldest;
	}
	return oldest;
}

/* --- Adding; the static functions need the lock --------------------------- */

static struct loss *find_logged(const struct loss *loss)
{
	for (size_t i = 0; i < logged_count; i++) {
		if (is_same(&logged[i].loss, loss) &&
		    is_recent(logged[i].loss.seen_ms)) {
			return &logged[i].loss;
		}
	}
	return nullptr;
}

/* Forget the old losses, and add this one. False: the owner's share is used up. */
static bool add_logged(const struct loss *loss, uint32_t owner)
{
	size_t count = 0, owned = 0;

	for (size_t i = 0; i < logged_count; i++) {
		if (loss->seen_ms < logged[i].loss.seen_ms + LOSS_REPORT_MS) {
			owned += logged[i].owner == owner ? 1 : 0;
			logged[count++] = logged[i];
		}
	}
	logged_count = count;
	if (owned == LOSS_LOG_USER_FILES ||
	    (owner != 0 && count >= LOSS_LOG_FILES)) {
		return false;
	}
	CHECK(logged_count < COUNT_OF(logged));
	logged[logged_count++] = (struct logged_loss){*loss, owner};
	return true;
}

/* Return whether the loss is new. */
static bool remember(const struct loss *loss)
{
	struct loss *place = place_for(losses, loss);
	struct loss *known = find_logged(loss);
	bool is_new = known == nullptr &&
		      !(is_same(place, loss) && is_recent(place->seen_ms));

	if (!is_same(place, loss)) {
		losses->evicted_ms = MAX(losses->evicted_ms, place->seen_ms);
		if (find_logged(place) == nullptr) {
			unlisted_ms = MAX(unlisted_ms, place->seen_ms);
		}
	}
	if (known != nullptr) {
		*known = *loss;
	}
	*place = *loss;
	return is_new;
}

void loss_report_add(enum loss_kind kind, uint64_t ino, int32_t pid)
{
	static struct log_limit limit;
	struct loss loss = {ino, clock_ms(), kind, pid};
	uint32_t owner = file_of(ino, false).owner;
	struct buffer text = {};
	bool is_new, has_room;

	pthread_mutex_lock(&lock);
	is_new = remember(&loss);
	has_room = is_new && add_logged(&loss, owner);
	pthread_mutex_unlock(&lock);
	if (has_room) {
		describe(nullptr, &loss, &text);
		log_warn("%s; %s", buffer_text(&text), wordings[kind].action);
		buffer_deinit(&text);
	} else if (is_new) {
		log_limit_warn(&limit, loss.seen_ms,
			       "too many files have lost changes to log each; "
			       "check all files of this owner: uid=%" PRIu32,
			       owner);
	}
}

/* --- Health --------------------------------------------------------------- */

/* A daemon of a later release may have left kinds that this one does not know. */
static bool matters(const struct loss *l)
{
	return is_recent(l->seen_ms) && l->kind > 0 && l->kind < LOSS_KINDS &&
	       !file_of(l->ino, false).is_deleted;
}

static void warn(struct kv_reader *r, const struct loss *l, struct health *h)
{
	int32_t keeper = file_of(l->ino, true).keeper;
	CLEANUP(buffer_deinit) struct buffer text = {};

	describe(r, l, &text);
	if (keeper > 0 && keeper != l->pid) {
		buffer_printf(&text, ", kept open by process %" PRId32, keeper);
	}
	health_add(h, HEALTH_WARNING, "loss", wordings[l->kind].action, "%s",
		   buffer_text(&text));
}

/* Return all losses, those of `latest` first; mem_free() them. */
static struct loss *list_all(struct losses *latest, size_t *count,
			     bool *is_incomplete)
{
	struct loss *all;

	pthread_mutex_lock(&lock);
	*latest = *losses;
	*count = LOSS_REPORT_FILES;
	*is_incomplete = is_recent(unlisted_ms);
	all = mem_alloc((*count + logged_count) * sizeof *all);
	memcpy(all, latest->at, sizeof latest->at);
	for (struct logged_loss *l = logged; l < logged + logged_count; l++) {
		if (!is_same(place_for(latest, &l->loss), &l->loss)) {
			all[(*count)++] = l->loss;
		}
	}
	pthread_mutex_unlock(&lock);
	return all;
}

/* The next daemon need not warn of evicted losses whose files are deleted. */
static void forget_evicted(const struct losses *seen)
{
	pthread_mutex_lock(&lock);
	if (memcmp(losses, seen, sizeof *seen) == 0) {
		losses->evicted_ms = unlisted_ms;
	}
	pthread_mutex_unlock(&lock);
}

void loss_report_health(struct kv_reader *r, struct health *h)
{
	bool is_incomplete, has_evicted = false;
	size_t count, found = 0;
	struct losses latest;
	struct loss *all = list_all(&latest, &count, &is_incomplete);

	for (size_t i = 0; i < count && found <= LOSS_REPORT_FILES; i++) {
		if (matters(&all[i])) {
			has_evicted = i >= LOSS_REPORT_FILES;
			if (++found <= LOSS_REPORT_FILES) {
				warn(r, &all[i], h);
			}
		}
	}
	if (is_incomplete || found > LOSS_REPORT_FILES) {
		health_add(h, HEALTH_WARNING, "loss",
			   "see the log of this node",
			   "further files have lost changes in the last hour");
	} else if (!has_evicted) {
		forget_evicted(&latest);
	}
	mem_free(all);
}
