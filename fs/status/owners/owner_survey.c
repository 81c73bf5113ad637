/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/owners/owner_survey.h"

#include <string.h>
#include <sys/param.h>
#include <uthash.h>

#include "base/mem.h"
#include "base/thread.h"
#include "base/wait.h"
#include "fs/status/owners/host_names.h"
#include "kv/members.h"
#include "kv/status/status.h"

enum {
	ROUND_MS = 250,
	SCAN_SHARE = 100, /* scans take at most this part of the time */
	SCAN_PAUSE_MS = 2000,
	PROPOSAL_MS = 10000,
};

/* As fs_op.mode. With 0, the list has only names that are declared the same. */
enum { REPORT = 1, FIRST_REPORT };

struct report {
	char node[LIMIT_NODE_NAME_BYTES + 1];
	struct fs_owners names;
};

static struct {
	struct kv *kv; /* nullptr: the survey was not started */
	pthread_t thread;
	pthread_cond_t wake;
	pthread_mutex_t lock; /* protects all below */
	bool is_stopping;
	struct report reports[LIMIT_PEERS];
	size_t report_count;
	struct fs_owners declared;
	struct fs_owners
		names; /* of the reports and `declared`, for the ids in use */
	bool owes_report;
	bool needs_reports;
	bool is_proposing;
	bool has_failed; /* the last proposal */
} survey = {.lock = PTHREAD_MUTEX_INITIALIZER};

struct used_id {
	fs_owner_id id;
	UT_hash_handle hh;
};

/* What only the thread uses. */
struct surveyor {
	struct kv_status status;
	struct host_names host;
	struct used_id *used; /* by the tree */
	uint64_t scanned_index;
	uint64_t next_scan_ms;
	struct buffer reported; /* the last report */
};

/* --- The reports of the members ------------------------------------------- */

/* The lock is held. nullptr: there is no room. */
static struct report *report_of(struct bytes node)
{
	struct report *r;

	for (size_t i = 0; i < survey.report_count; i++) {
		if (bytes_equal(node, bytes_of_text(survey.reports[i].node))) {
			return &survey.reports[i];
		}
	}
	if (survey.report_count == LIMIT_PEERS ||
	    node.size > LIMIT_NODE_NAME_BYTES) {
		return nullptr;
	}
	r = &survey.reports[survey.report_count++];
	*r = (struct report){};
	memcpy(r->node, node.data, node.size);
	return r;
}

/* The lock is held. */
static void take_list(const struct fs_notification *n,
		      const struct fs_owners *list)
{
	struct report *report = n->mode != 0 ? report_of(n->mount) : nullptr;

	if (report != nullptr) {
		report->names.count = 0;
	}
	for (size_t i = 0; i < list->count; i++) {
		const struct fs_owner *o = &list->at[i];

		if (o->role == FS_OWNER_SAME &&
		    survey.declared.count < LIMIT_OWNER_NAMES) {
			fs_owners_add(&survey.declared, o, o->role);
			fs_owners_add(&survey.names, o, o->role);
		} else if (o->role == FS_OWNER_FOUND && report != nullptr) {
			fs_owners_add(&report->names, o, o->role);
		}
	}
	survey.owes_report |= n->mode == FIRST_REPORT;
}

static void on_notification(void *, uint64_t, struct bytes encoded)
{
	struct fs_notification n;
	CLEANUP(fs_owners_deinit) struct fs_owners list = {};
	bool is_gap = fs_notification_decode(encoded, &n) != 0;

	if (is_gap || (n.kind == FS_NOTIFICATION_OWNERS &&
		       fs_owners_decode(n.name, &list))) {
		pthread_mutex_lock(&survey.lock);
		if (is_gap) {
			survey.needs_reports = true;
		} else {
			take_list(&n, &list);
		}
		pthread_mutex_unlock(&survey.lock);
	}
}

static bool is_member(const struct kv_status *status, const char *node)
{
	for (size_t i = 0; i < status->node.member_count; i++) {
		if (strcmp(status->node.members[i].name, node) == 0) {
			return true;
		}
	}
	return false;
}

/* The lock is held. */
static void drop_former_members(const struct kv_status *status)
{
	for (size_t i = survey.report_count; i-- > 0;) {
		if (!is_member(status, survey.reports[i].node)) {
			fs_owners_deinit(&survey.reports[i].names);
			survey.reports[i] =
				survey.reports[--survey.report_count];
		}
	}
}

/* --- The ids that the tree uses ------------------------------------------- */

static bool is_used(const struct surveyor *s, fs_owner_id id)
{
	struct used_id *used;

	HASH_FIND(hh, s->used, &id, sizeof id, used);
	return used != nullptr;
}

static void on_id(void *context, fs_owner_id id)
{
	struct surveyor *s = context;
	struct used_id *used;

	if (!host_names_is_exempt(id) && !is_used(s, id)) {
		used = mem_zalloc(sizeof *used);
		used->id = id;
		HASH_ADD(hh, s->used, id, sizeof id, used);
	}
}

static void clear_used(struct surveyor *s)
{
	struct used_id *next, *used = s->used;

	HASH_CLEAR(hh, s->used);
	for (; used != nullptr; used = next) {
		next = used->hh.next;
		mem_free(used);
	}
}

/* A damaged state is repaired elsewhere, and has another index then. */
static void scan(struct surveyor *s)
{
	uint64_t began_ms = clock_ms(), ended_ms;
	struct kv_view *view;

	s->scanned_index = kv_applied(survey.kv);
	view = kv_view_open(survey.kv);
	clear_used(s);
	(void)!fs_owners_of_tree(&view->reader, on_id, s);
	kv_view_close(survey.kv, view);
	ended_ms = clock_ms();
	s->next_scan_ms = ended_ms + MAX(SCAN_PAUSE_MS,
					 (ended_ms - began_ms) * SCAN_SHARE);
}

static void add_used(const struct surveyor *s, const struct fs_owners *from,
		     struct fs_owners *to)
{
	for (size_t i = 0; i < from->count && to->count < LIMIT_OWNER_NAMES;
	     i++) {
		if (is_used(s, from->at[i].id)) {
			fs_owners_add(to, &from->at[i], from->at[i].role);
		}
	}
}

/* --- One round ------------------------------------------------------------ */

/* Update survey.names, and return whether a number is disputed. The lock is held. */
static bool gather(struct surveyor *s)
{
	struct fs_owners *names = &survey.names;
	bool is_disputed = false;

	drop_former_members(&s->status);
	names->count = 0;
	add_used(s, &survey.declared, names);
	add_used(s, &s->host.list, names);
	for (size_t i = 0; i < survey.report_count; i++) {
		add_used(s, &survey.reports[i].names, names);
	}
	for (size_t i = 0; i < names->count; i++) {
		is_disputed |= fs_owners_is_disputed(
			fs_owners_find(names, names->at[i].id));
	}
	return is_disputed;
}

static void on_done(void *, int status, struct bytes)
{
	pthread_mutex_lock(&survey.lock);
	survey.is_proposing = false;
	survey.has_failed = status != 0;
	pthread_mutex_unlock(&survey.lock);
}

/* The lock is held, and is released meanwhile. */
static void propose(struct surveyor *s, uint32_t mode)
{
	struct fs_op op = {.kind = FS_OP_CLOSE,
			   .mode = mode,
			   .owners = buffer_bytes(&s->reported),
			   .origin.uid = FS_UID_UNKNOWN};
	CLEANUP(buffer_deinit) struct buffer encoded = {};

	memcpy(op.origin.node, s->status.name, sizeof op.origin.node);
	fs_op_encode(&op, &encoded);
	survey.is_proposing = true;
	survey.owes_report = survey.needs_reports = false;
	pthread_mutex_unlock(&survey.lock);
	(void)kv_propose(survey.kv, buffer_bytes(&encoded),
			 clock_ms() + PROPOSAL_MS, on_done, nullptr);
	pthread_mutex_lock(&survey.lock);
}

/* Replace s->reported, and return whether that has changed it. */
static bool set_report(struct surveyor *s, const struct fs_owners *list)
{
	struct buffer old = s->reported;
	bool has_changed;

	s->reported = (struct buffer){};
	fs_owners_encode(list, &s->reported);
	has_changed =
		!bytes_equal(buffer_bytes(&old), buffer_bytes(&s->reported));
	buffer_deinit(&old);
	return has_changed;
}

/* A tree that has only root's files needs no entries. The lock is held. */
static void report(struct surveyor *s)
{
	bool is_first = survey.needs_reports || survey.has_failed;
	CLEANUP(fs_owners_deinit) struct fs_owners list = {};

	if (s->used == nullptr) {
		return;
	}
	add_used(s, &survey.declared, &list);
	add_used(s, &s->host.list, &list);
	if (set_report(s, &list) || is_first || survey.owes_report) {
		propose(s, is_first ? FIRST_REPORT : REPORT);
	}
}

static void survey_round(struct surveyor *s)
{
	bool is_disputed;

	if (clock_ms() >= s->next_scan_ms &&
	    kv_applied(survey.kv) != s->scanned_index) {
		scan(s);
	}
	(void)host_names_refresh(&s->host);
	kv_status(survey.kv, &s->status);
	pthread_mutex_lock(&survey.lock);
	is_disputed = gather(s);
	if (!survey.is_proposing) {
		report(s);
	}
	pthread_mutex_unlock(&survey.lock);
	kv_defer_level(survey.kv, is_disputed);
}

/* False: the survey has to stop. */
static bool await_round(void)
{
	bool goes_on;

	pthread_mutex_lock(&survey.lock);
	if (!survey.is_stopping) {
		wait_at_most(&survey.wake, &survey.lock, ROUND_MS);
	}
	goes_on = !survey.is_stopping;
	pthread_mutex_unlock(&survey.lock);
	return goes_on;
}

/* Record this node's names once the level has risen (OS3). */
static void record(struct surveyor *s)
{
	bool is_due, is_over;

	scan(s);
	(void)host_names_refresh(&s->host);
	pthread_mutex_lock(&survey.lock);
	(void)gather(s);
	(void)set_report(s, &survey.names);
	is_due = survey.names.count > 0;
	pthread_mutex_unlock(&survey.lock);
	do {
		pthread_mutex_lock(&survey.lock);
		is_over = !survey.is_proposing && !is_due && !survey.has_failed;
		if (!survey.is_proposing && !is_over) {
			is_due = false;
			propose(s, 0);
		}
		pthread_mutex_unlock(&survey.lock);
	} while (!is_over && await_round());
}

/* Only a node with a session has caught up. Another one may be replaying a level that the
 * cluster has left long ago, and must not add its names. */
static void *run(void *)
{
	CLEANUP(mem_release) struct surveyor *s = mem_zalloc(sizeof *s);
	bool has_risen;

	kv_watch(survey.kv, on_notification, nullptr);
	do {
		bool is_current = kv_session_in_use(survey.kv) != 0;

		has_risen = kv_level(survey.kv) >= FS_LEVEL_UNDO;
		if (is_current && !has_risen) {
			survey_round(s);
		}
	} while (!has_risen && await_round());
	if (has_risen && s->scanned_index != 0) {
		kv_defer_level(survey.kv, false);
		record(s);
	}
	kv_unwatch(survey.kv, on_notification, nullptr);
	pthread_mutex_lock(&survey.lock);
	while (survey.report_count > 0) {
		fs_owners_deinit(&survey.reports[--survey.report_count].names);
	}
	fs_owners_deinit(&survey.declared);
	fs_owners_deinit(&survey.names);
	pthread_mutex_unlock(&survey.lock);
	clear_used(s);
	host_names_deinit(&s->host);
	buffer_deinit(&s->reported);
	return nullptr;
}

/* --- The interface -------------------------------------------------------- */

void owner_survey_start(struct kv *kv)
{
	if (kv_level(kv) < FS_LEVEL_UNDO) {
		survey.kv = kv;
		survey.is_stopping = false;
		survey.needs_reports = true;
		wait_init(&survey.wake);
		thread_start(&survey.thread, "raftfs-owners", run, nullptr);
	}
}

void owner_survey_stop(void)
{
	if (survey.kv != nullptr) {
		pthread_mutex_lock(&survey.lock);
		survey.is_stopping = true;
		pthread_cond_signal(&survey.wake);
		pthread_mutex_unlock(&survey.lock);
		pthread_join(survey.thread, nullptr);
		pthread_cond_destroy(&survey.wake);
		survey.kv = nullptr;
	}
}

int owner_survey_names(struct kv *kv, struct fs_owners *list)
{
	if (kv_level(kv) >= FS_LEVEL_UNDO) {
		return fs_owners_get(kv_newest(kv), list);
	}
	list->count = 0;
	pthread_mutex_lock(&survey.lock);
	for (size_t i = 0; i < survey.names.count; i++) {
		fs_owners_add(list, &survey.names.at[i],
			      survey.names.at[i].role);
	}
	pthread_mutex_unlock(&survey.lock);
	return 0;
}

void owner_survey_place_text(const struct fs_owner *owner, struct buffer *out)
{
	pthread_mutex_lock(&survey.lock);
	for (size_t i = 0; i < survey.report_count; i++) {
		if (fs_owners_has(&survey.reports[i].names, owner)) {
			buffer_printf(out, " on %s", survey.reports[i].node);
			break;
		}
	}
	pthread_mutex_unlock(&survey.lock);
}
