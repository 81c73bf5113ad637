/* SPDX-License-Identifier: Apache-2.0 */
/* backup.c - saves the state to a file while the node continues to work.
 *
 * Each backup has a thread of its own. It makes a checkpoint in the data
 * directory (`saving`), writes that to the file (archive.h) and removes it.
 * There is one backup at a time, so that the disk has at most one such
 * checkpoint. */
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/directory.h"
#include "base/mem.h"
#include "base/os/path_walk.h"
#include "base/thread.h"
#include "kv/backup/archive.h"
#include "kv/backup/backup.h"
#include "kv/kv_internal.h"
#include "kv/state/snapshot.h"

enum { TURN_MS = 2000, TURN_POLL_MS = 10 };

static void describe(struct kv *kv, const struct snap_info *info,
		     struct archive *a)
{
	CLEANUP(mem_release) struct node_status *status =
		mem_alloc(sizeof *status);
	CLEANUP(buffer_deinit) struct buffer requires = {};

	node_status(kv->node, status);
	level_needs_unless_first(
		config_entry_level(buffer_bytes(&info->members)), &requires);
	*a = (struct archive){
		.index = info->pos.index,
		.term = info->pos.term,
		.made_ns = clock_wall_ns(),
	};
	(void)snprintf(a->name, sizeof a->name, "%s", kv->name);
	(void)snprintf(a->requirement, sizeof a->requirement, "%s",
		       buffer_text(&requires));
	memcpy(a->cluster, status->cluster, sizeof a->cluster);
}

/* Is the path in the data directory, where the backup might replace a file of
 * the node? A directory that does not exist is not in it. */
static bool is_own(const struct kv *kv, const char *path)
{
	CLEANUP(mem_release) char *copy = mem_strdup(path);
	char *slash = strrchr(copy, '/');
	char *data = realpath(kv->data, nullptr);
	size_t size = data != nullptr ? strlen(data) : 0;
	char *parent;
	bool own;

	CHECK(slash); /* the path is absolute */
	slash[slash == copy] = '\0';
	parent = realpath(copy, nullptr);
	own = data != nullptr && parent != nullptr &&
	      strncmp(parent, data, size) == 0 &&
	      (parent[size] == '\0' || parent[size] == '/');
	free(parent);
	free(data);
	return own;
}

/* A backup is not saved to a raftfs mount either. Each backup would contain the
 * one before, also if two clusters keep each other's backups. And a daemon that
 * writes through its own mount could not stop, because it would wait for
 * itself. */
static int check_place(const struct kv *kv, struct buffer *text)
{
	const char *path = kv->backup.request.path;

	if (path_walk_enters(path, "fuse.raftfs")) {
		buffer_printf(text,
			      "%s is in a raftfs tree, and each backup there "
			      "would contain the previous one: save it "
			      "outside, for example in /var/backups",
			      path);
		return STATUS_INVALID;
	}
	if (is_own(kv, path)) {
		buffer_printf(text, "%s is in the data directory", path);
		return STATUS_INVALID;
	}
	return 0;
}

static bool is_only_member(struct kv *kv)
{
	CLEANUP(mem_release) struct node_status *status =
		mem_alloc(sizeof *status);

	node_status(kv->node, status);
	return status->member_count == 1;
}

static void explain(struct kv *kv, int rc, struct buffer *text)
{
	if (rc == STATUS_CORRUPT) {
		buffer_printf(text,
			      "the state database of this node is damaged, so "
			      "nothing was saved: %s",
			      is_only_member(kv)
				      ? "copy out what can be read, and "
					"restore an earlier backup"
				      : "save the backup on another node, from "
					"which this one is repaired");
	} else {
		buffer_printf(text, "cannot make a snapshot: %s",
			      rc == STATUS_NOT_READY ? "there is no state yet"
						     : status_text(rc));
	}
}

static int write_out(struct backup_thread *b, const char *directory,
		     struct archive *a, struct buffer *text)
{
	return b->request.path != nullptr
		       ? archive_save(b->request.path, directory, a,
				      &b->cancelled, text)
		       : archive_stream(b->request.take, b->request.context,
					directory, a, &b->cancelled, text);
}

static int save(struct kv *kv, const char *directory, struct buffer *text)
{
	struct snap_info info = {.pos = {}};
	struct archive a;
	int rc = kv->backup.request.path != nullptr ? check_place(kv, text) : 0;

	/* A diverged node has no other way to give out its files. */
	if (rc == 0 && verifier_is_outvoted(kv) && !kv_has_diverged(kv)) {
		buffer_printf(text, "the tree of this node differs from that "
				    "of other members: save the backup on "
				    "another node, and see raftfsctl health");
		rc = STATUS_IO;
	}
	if (rc == 0) {
		rc = eraser_await_backup(kv, &kv->backup.cancelled, text);
	}
	if (rc != 0) {
		return rc;
	}
	directory_remove(directory); /* left by an interrupted backup */
	rc = kv_snapshot_make(kv, directory, &info);
	if (rc != 0) {
		explain(kv, rc, text);
		buffer_deinit(&info.members);
		return rc;
	}
	describe(kv, &info, &a);
	buffer_deinit(&info.members);
	rc = write_out(&kv->backup, directory, &a, text);
	if (rc == 0) {
		buffer_printf(text,
			      "saved up to index %" PRIu64 ": %" PRIu64
			      " bytes in %" PRIu64 " files",
			      a.index, a.bytes, a.files);
	}
	directory_remove(directory);
	return rc;
}

static void *run(void *context)
{
	struct kv *kv = context;
	CLEANUP(mem_release) char *directory =
		mem_printf("%s/saving", kv->data);
	kv_saved saved = kv->backup.request.saved;
	void *asked_by = kv->backup.request.context;
	CLEANUP(buffer_deinit) struct buffer text = {};
	int rc = save(kv, directory, &text);

	mem_free(kv->backup.request.path);
	pthread_mutex_lock(&kv->lock);
	kv->backup.is_running = false;
	pthread_mutex_unlock(&kv->lock);
	saved(asked_by, rc, buffer_text(&text));
	return nullptr;
}

/* Begin a backup if none is in progress. Lock held. */
static int claim(struct kv *kv, const void *context)
{
	if (kv->closing) {
		return STATUS_ENDED;
	}
	if (kv->backup.is_running) {
		return STATUS_PENDING;
	}
	kv->backup.is_running = true;
	kv->backup.context = context;
	atomic_store(&kv->backup.cancelled, false);
	return 0;
}

static void refuse(struct backup_request r, int rc)
{
	mem_free(r.path);
	r.saved(r.context, rc,
		rc == STATUS_PENDING ? "another backup is in progress"
		: rc == STATUS_IO    ? "cannot start a thread"
				     : status_text(rc));
}

static void join(pthread_t thread, bool *needs_join)
{
	if (*needs_join) {
		pthread_join(thread, nullptr);
		*needs_join = false;
	}
}

/* After claim(). The lock keeps the backup from ending, and so the next one from
 * beginning, before its thread is recorded. */
static void begin(struct kv *kv, struct backup_request r)
{
	struct backup_thread *b = &kv->backup;
	bool runs;

	join(b->thread, &b->needs_join); /* the previous one has ended */
	b->request = r;
	pthread_mutex_lock(&kv->lock);
	runs = thread_try_start(&b->thread, "raftfs-backup", run, kv) == 0;
	b->needs_join = b->is_running = runs;
	pthread_mutex_unlock(&kv->lock);
	if (!runs) {
		refuse(r, STATUS_IO);
	}
}

/* A backup whose reader has failed ends a moment after that reader, which may have
 * asked for the next one by then. */
static void *wait_for_turn(void *context)
{
	struct kv *kv = context;
	struct backup_request r = kv->backup.waiter.request;
	uint64_t until = clock_ms() + TURN_MS;
	int rc = STATUS_PENDING;

	while (rc == STATUS_PENDING && clock_ms() < until) {
		(void)poll(nullptr, 0, TURN_POLL_MS);
		pthread_mutex_lock(&kv->lock);
		rc = kv->backup.waiter.is_cancelled ? STATUS_INTERRUPTED
						    : claim(kv, r.context);
		pthread_mutex_unlock(&kv->lock);
	}
	if (rc == 0) {
		begin(kv, r);
	} else {
		refuse(r, rc);
	}
	atomic_store(&kv->backup.waiter.is_waiting, false);
	return nullptr;
}

/* Return whether r waits for its turn; only one request does. Lock held. */
static bool start_waiter(struct kv *kv, struct backup_request r)
{
	struct backup_waiter *w = &kv->backup.waiter;

	if (atomic_exchange(&w->is_waiting, true)) {
		return false;
	}
	join(w->thread, &w->needs_join);
	w->request = r;
	w->is_cancelled = false;
	w->needs_join = thread_try_start(&w->thread, "raftfs-backup",
					 wait_for_turn, kv) == 0;
	atomic_store(&w->is_waiting, w->needs_join);
	return w->needs_join;
}

static void start(struct kv *kv, struct backup_request r)
{
	bool waits;
	int rc;

	pthread_mutex_lock(&kv->lock);
	rc = claim(kv, r.context);
	waits = rc == STATUS_PENDING && start_waiter(kv, r);
	pthread_mutex_unlock(&kv->lock);
	if (rc == 0) {
		begin(kv, r);
	} else if (!waits) {
		refuse(r, rc);
	}
}

void kv_backup(struct kv *kv, const char *path, kv_saved saved, void *context)
{
	start(kv, (struct backup_request){mem_strdup(path), nullptr, saved,
					  context});
}

void kv_backup_stream(struct kv *kv, kv_backup_take take, kv_saved saved,
		      void *context)
{
	start(kv, (struct backup_request){nullptr, take, saved, context});
}

void kv_backup_damaged(struct kv *kv)
{
	kv_snapshot_damaged(kv);
}

void kv_backup_interrupt(struct kv *kv, const void *context)
{
	struct backup_thread *b = &kv->backup;

	pthread_mutex_lock(&kv->lock);
	if (context == nullptr || context == b->context) {
		atomic_store(&b->cancelled, true);
	}
	if (context == nullptr || context == b->waiter.request.context) {
		b->waiter.is_cancelled = true;
	}
	pthread_mutex_unlock(&kv->lock);
}

void kv_backup_join(struct kv *kv)
{
	join(kv->backup.waiter.thread, &kv->backup.waiter.needs_join);
	join(kv->backup.thread, &kv->backup.needs_join);
}
