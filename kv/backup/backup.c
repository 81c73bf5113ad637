/* SPDX-License-Identifier: Apache-2.0 */
/* backup.c - saves the state to a file while the node continues to work.
 *
 * Each backup has a thread of its own. It makes a checkpoint in the data
 * directory (`saving`), writes that to the file (archive.h) and removes it.
 * There is one backup at a time, so that the disk has at most one such
 * checkpoint. */
#include <inttypes.h>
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

static void describe(struct kv *kv, const struct snap_info *info,
		     struct archive *a)
{
	struct node_status *status = mem_alloc(sizeof *status);
	struct buffer requires = {0};

	node_status(kv->node, status);
	level_needs_unless_first(
		config_entry_level(buffer_bytes(&info->members)), &requires);
	*a = (struct archive){
		.index = info->pos.index,
		.term = info->pos.term,
		.made_ns = clock_wall_ns(),
	};
	(void)snprintf(a->name, sizeof a->name, "%s", kv->name);
	(void)snprintf(a->requires, sizeof a->requires, "%s",
		       buffer_text(&requires));
	memcpy(a->cluster, status->cluster, sizeof a->cluster);
	buffer_deinit(&requires);
	mem_free(status);
}

/* Is the path in the data directory, where the backup might replace a file of
 * the node? A directory that does not exist is not in it. */
static bool is_own(const struct kv *kv, const char *path)
{
	char *copy = mem_strdup(path);
	char *slash = strrchr(copy, '/');
	char *data = realpath(kv->data, NULL);
	size_t size = data != NULL ? strlen(data) : 0;
	char *parent;
	bool own;

	CHECK(slash); /* the path is absolute */
	slash[slash == copy] = '\0';
	parent = realpath(copy, NULL);
	own = data != NULL && parent != NULL &&
	      strncmp(parent, data, size) == 0 &&
	      (parent[size] == '\0' || parent[size] == '/');
	free(parent);
	free(data);
	mem_free(copy);
	return own;
}

/* A backup is not saved to a raftfs mount either. Each backup would contain the
 * one before, also if two clusters keep each other's backups. And a daemon that
 * writes through its own mount could not stop, because it would wait for
 * itself. */
static int check_place(const struct kv *kv, struct buffer *text)
{
	const char *path = kv->backup.path;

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

static void explain(int rc, struct buffer *text)
{
	if (rc == STATUS_CORRUPT) {
		buffer_printf(text,
			      "the state database of this node is damaged, so "
			      "nothing was saved: save the backup on another "
			      "node, from which this one is repaired; without "
			      "another node, restore an earlier backup");
	} else {
		buffer_printf(text, "cannot make a snapshot: %s",
			      rc == STATUS_NOT_READY ? "there is no state yet"
						     : status_text(rc));
	}
}

static int write_out(struct backup_thread *b, const char *directory,
		     struct archive *a, struct buffer *text)
{
	return b->path != NULL ? archive_save(b->path, directory, a,
					      &b->cancelled, text)
			       : archive_stream(b->take, b->context, directory,
						a, &b->cancelled, text);
}

static int save(struct kv *kv, const char *directory, struct buffer *text)
{
	struct snap_info info = {.pos = {0}};
	struct archive a;
	int rc = kv->backup.path != NULL ? check_place(kv, text) : 0;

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
		explain(rc, text);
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
	char *directory = mem_printf("%s/saving", kv->data);
	kv_saved saved = kv->backup.saved;
	void *asked_by = kv->backup.context;
	struct buffer text = {0};
	int rc = save(kv, directory, &text);

	mem_free(directory);
	mem_free(kv->backup.path);
	pthread_mutex_lock(&kv->lock);
	kv->backup.is_running = false;
	pthread_mutex_unlock(&kv->lock);
	saved(asked_by, rc, buffer_text(&text));
	buffer_deinit(&text);
	return NULL;
}

/* Begin a backup if none is in progress. Lock held. */
static int claim(struct kv *kv)
{
	if (kv->closing) {
		return STATUS_ENDED;
	}
	if (kv->backup.is_running) {
		return STATUS_PENDING;
	}
	kv->backup.is_running = true;
	return 0;
}

static void start(struct kv *kv, const char *path, kv_backup_take take,
		  kv_saved saved, void *context)
{
	int rc;

	pthread_mutex_lock(&kv->lock);
	rc = claim(kv);
	pthread_mutex_unlock(&kv->lock);
	if (rc != 0) {
		saved(context, rc,
		      rc == STATUS_PENDING ? "another backup is in progress"
					   : status_text(rc));
		return;
	}
	kv_backup_join(kv); /* the previous one has ended */
	atomic_store(&kv->backup.cancelled, false);
	kv->backup.path = path != NULL ? mem_strdup(path) : NULL;
	kv->backup.take = take;
	kv->backup.saved = saved;
	kv->backup.context = context;
	kv->backup.needs_join = true;
	if (thread_try_start(&kv->backup.thread, NULL, run, kv) != 0) {
		kv->backup.needs_join = false;
		mem_free(kv->backup.path);
		pthread_mutex_lock(&kv->lock);
		kv->backup.is_running = false;
		pthread_mutex_unlock(&kv->lock);
		saved(context, STATUS_IO, "cannot start a thread");
	}
}

void kv_backup(struct kv *kv, const char *path, kv_saved saved, void *context)
{
	start(kv, path, NULL, saved, context);
}

void kv_backup_stream(struct kv *kv, kv_backup_take take, kv_saved saved,
		      void *context)
{
	start(kv, NULL, take, saved, context);
}

void kv_backup_damaged(struct kv *kv)
{
	kv_snapshot_damaged(kv);
}

void kv_backup_interrupt(struct kv *kv)
{
	atomic_store(&kv->backup.cancelled, true);
}

void kv_backup_join(struct kv *kv)
{
	if (kv->backup.needs_join) {
		pthread_join(kv->backup.thread, NULL);
		kv->backup.needs_join = false;
	}
}
