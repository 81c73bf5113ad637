/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/serve/takeover.h"

#include <errno.h>
#include <linux/fuse.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "fs/mount/append/write_place.h"
#include "fs/mount/cache/rename_race.h"
#include "fs/mount/database/wal_transaction.h"
#include "fs/mount/fence/directory_locks.h"
#include "fs/mount/handle/handle_fence.h"
#include "fs/mount/inotify/close_queue.h"
#include "fs/mount/ioctl/registered_file.h"
#include "fs/mount/maps/mapped_files.h"
#include "fs/mount/maps/running_programs.h"
#include "fs/mount/mountpoint/fuse_connection.h"
#include "fs/mount/paths/old_paths.h"
#include "fs/mount/saved/kernel_request.h"
#include "fs/mount/serve/refusal.h"
#include "fs/mount/serve/repair_wait.h"
#include "fs/mount/serve/request_serve.h"
#include "fs/mount/truncate/truncate_order.h"
#include "fs/mount/virtual/event_file.h"

/* A request that has outlived this many daemons may be the cause of their
 * crashes. */
enum { REPLAYS_MAX = 10 };

/* --- The mount as the last daemon left it --------------------------------- */

static bool is_connected(int device)
{
	struct pollfd wait = {.fd = device};

	return poll(&wait, 1, 0) == 0;
}

const char *takeover_obstacle(const struct takeover_state *state, int device)
{
	if (!is_connected(device) || takeover_is_unmounted(state)) {
		return "it has ended";
	}
	if ((takeover_state_head(state)->unrecorded &
	     ~TAKEOVER_STATE_HAS_READER) > 0) {
		return "too many files are open, or too many calls wait";
	}
	return nullptr;
}

bool takeover_is_unmounted(const struct takeover_state *state)
{
	struct mount_table_watch watch;
	bool is;

	mount_table_watch_again(&watch, &takeover_state_head(state)->mount);
	is = mount_table_is_unused(&watch);
	mount_table_unwatch(&watch);
	return is;
}

/* The dead mount stays, or programs would write into the directory below it.
 * While the device is connected, no other mount has its number. */
void takeover_abort(const struct takeover_state *state, int device)
{
	int fd = fuse_connection_open_abort(
		fuse_connection_of(&takeover_state_head(state)->mount));

	if (is_connected(device) && (fd < 0 || write(fd, "1", 1) != 1)) {
		log_warn("cannot abort the mount; if calls hang, run: umount "
			 "-f %s",
			 takeover_state_head(state)->mountpoint);
	}
	if (fd >= 0) {
		close(fd);
	}
}

void takeover_list_saved_results(const struct takeover_state *state,
				 struct kv_session_resume *s,
				 struct buffer *memory)
{
	static const struct fs_op no_such_inode = {.kind = FS_OP_SETATTR,
						   .ino = UINT64_MAX};
	struct pending_record *record;
	uint32_t slot = 0;
	size_t pos;

	while ((record = takeover_state_next(state, TAKEOVER_STATE_REQUESTS,
					     &slot)) != nullptr) {
		void *saved_result = &record->saved_result;

		buffer_append(memory, &saved_result, sizeof saved_result);
	}
	pos = memory->size;
	fs_op_encode(&no_such_inode, memory);
	s->saved_results = (void *)memory->data;
	s->saved_result_count = pos / sizeof(void *);
	s->void_operation = bytes_of(memory->data + pos, memory->size - pos);
}

/* --- The tree that the kernel has seen ------------------------------------ */

static bool has_cluster(const struct takeover_state_head *head)
{
	static const uint8_t none[sizeof head->cluster];

	return memcmp(head->cluster, none, sizeof none) != 0;
}

void takeover_on_notification(void *context, uint64_t index, struct bytes)
{
	struct mount *m = context;
	struct takeover_state *state = m->config.takeover_state;
	struct takeover_state_head *head;

	if (state == nullptr || mount_has_left(&m->common)) {
		return;
	}
	head = takeover_state_head(state);
	head->tells_lost_stores = true;
	if (head->shown_index == 0) {
		(void)kv_cluster(m->kv, head->cluster);
	}
	if (has_cluster(head) && index > head->shown_index) {
		head->shown_index = index;
	}
}

/* No cluster has this id. */
void takeover_forbid(struct takeover_state *state)
{
	struct takeover_state_head *head = takeover_state_head(state);

	memset(head->cluster, UINT8_MAX, sizeof head->cluster);
}

enum takeover_fit takeover_fit(const struct takeover_state *state,
			       struct kv *kv)
{
	const struct takeover_state_head *head = takeover_state_head(state);
	uint8_t cluster[sizeof head->cluster];
	bool has_gone_back = false;

	if (head->shown_index == 0) {
		return TAKEOVER_FITS;
	}
	if (!kv_cluster(kv, cluster)) {
		return TAKEOVER_NOT_YET;
	}
	if (memcmp(cluster, head->cluster, sizeof cluster) != 0) {
		return TAKEOVER_FOREIGN;
	}
	if (kv_began_under_repair(kv) || /* repair_wait.h */
	    kv_has_regained(kv, head->shown_index, &has_gone_back)) {
		return TAKEOVER_FITS;
	}
	return has_gone_back ? TAKEOVER_FOREIGN : TAKEOVER_NOT_YET;
}

/* --- What the holder has answered (absence.h) ----------------------------- */

static void refuse_kept_writes(struct mount *m)
{
	CLEANUP(buffer_deinit) struct buffer request = {};

	for (uint64_t i = 0;
	     takeover_state_kept(m->config.takeover_state, i, &request); i++) {
		request_record_failure(m, buffer_bytes(&request));
	}
}

/* AB5. The ticket and the owner are those of ops/lock.c. */
static void withdraw_failed_lock(struct mount *m, struct pending p)
{
	CLEANUP(buffer_deinit) struct buffer request = {};
	struct fuse_lk_in in;

	if (p.record->opcode != FUSE_SETLK && p.record->opcode != FUSE_SETLKW) {
		return;
	}
	takeover_state_attachment(m->config.takeover_state,
				  TAKEOVER_STATE_REQUESTS, p.slot, &request);
	if (kernel_request_arguments(buffer_bytes(&request), &in, sizeof in) &&
	    in.lk.type != F_UNLCK && (in.lk_flags & FUSE_LK_FLOCK) == 0) {
		locker_disown(
			m->locker,
			kernel_request_header(buffer_bytes(&request)).nodeid,
			&(struct fs_lock){.handle = in.fh,
					  .owner = in.owner,
					  .ticket = p.unique});
	}
}

/* The kernel ignores the replies. */
static void serve_kept_releases(struct mount *m)
{
	CLEANUP(buffer_deinit) struct buffer request = {};

	for (uint64_t i = 0;
	     takeover_state_kept(m->config.takeover_state, i, &request); i++) {
		struct fuse_in_header header =
			kernel_request_header(buffer_bytes(&request));
		struct fuse_buf buf = {.mem = request.data, .size = header.len};
		struct pending unrecorded = {.unique = header.unique};

		if (header.opcode == FUSE_FLUSH) {
			struct fuse_flush_in in;

			memcpy(&in, request.data + sizeof header, sizeof in);
			locker_closed(m->locker, header.nodeid, in.lock_owner);
		} else if (header.opcode != FUSE_WRITE) {
			request_serve(m, &buf, unrecorded);
		}
	}
}

static void end_absence(struct takeover_state *state)
{
	struct takeover_state_head *head = takeover_state_head(state);

	takeover_state_clear_kept(state);
	head->has_failed_requests = false;
	head->must_end_session = false;
	head->was_stopped = false;
}

/* --- Unanswered requests -------------------------------------------------- */

/* Could the request fail without leaving a handle, a lock or a change
 * behind? */
static bool may_fail(const struct pending_record *record)
{
	switch (record->opcode) {
	case FUSE_INIT:
	case FUSE_SETLK:
	case FUSE_SETLKW:
	case FUSE_FLUSH:
	case FUSE_RELEASE:
	case FUSE_RELEASEDIR:
		return false;
	default:
		return record->done_bytes == 0 &&
		       pending_outcome(record, 0) == KV_NOT_APPLIED;
	}
}

/* libfuse needs INIT before any other request. The kernel ignores the reply. */
static void replay(struct mount *m, struct pending p)
{
	CLEANUP(buffer_deinit) struct buffer request = {};

	takeover_state_attachment(m->config.takeover_state,
				  TAKEOVER_STATE_REQUESTS, p.slot, &request);
	if (++p.record->replays > REPLAYS_MAX && may_fail(p.record)) {
		log_error("a request fails because it has outlived too many "
			  "daemons opcode=%u",
			  p.record->opcode);
		request_refuse(m, p, buffer_bytes(&request), EIO);
	} else {
		request_serve(m,
			      &(struct fuse_buf){.mem = request.data,
						 .size = request.size},
			      p);
	}
}

/* A write may be applied already, and a write-back may be replayed before it. */
static void announce_replays(struct mount *m, const struct pending *all,
			     size_t count)
{
	CLEANUP(buffer_deinit) struct buffer request = {};

	for (size_t i = 0; i < count; i++) {
		takeover_state_attachment(m->config.takeover_state,
					  TAKEOVER_STATE_REQUESTS, all[i].slot,
					  &request);
		mapped_files_on_request(m, buffer_bytes(&request));
	}
}

static bool is_open(void *context, uint64_t handle)
{
	return handles_get(&((struct mount *)context)->handles, handle) !=
	       nullptr;
}

/* What an open with O_TRUNC has seen is not recorded if that table was full. If the file
 * has not changed since the last daemon ended, that daemon would have removed its
 * present content. Otherwise the truncation will fail. */
static void recall_truncations(struct mount *m)
{
	struct handle *handle;
	struct fs_attr attr;

	LIST_FOREACH (handle, &m->handles.all, all_link) {
		if (handle->trunc.state != TRUNC_NONE &&
		    handle->deferred.seen.version == 0 &&
		    fs_getattr(kv_newest(m->kv), handle->inode->ino, &attr) ==
			    0 &&
		    (attr.version <= m->inherited_index ||
		     m->inherited_index == 0)) {
			handle->deferred.seen =
				(struct seen_content){attr.version, attr.size};
			handle->deferred.opened_ms = clock_ms();
			handle_save(&m->handles, handle);
		}
	}
}

static void restore_handles(struct mount *m)
{
	handles_restore(&m->handles, &m->inodes);
	handle_fence_restore(&m->handles);
	old_paths_restore(m->paths, &m->handles);
	wal_transactions_restore(m);
	refuse_kept_writes(m);
	recall_truncations(m);
	write_place_resume(m);
	mapped_files_resume(m);
	running_programs_resume(m->programs);
}

/* End the records that were only needed to restore the handles: those of
 * truncations and of failed requests. Return the others, oldest first;
 * mem_free() the result. INIT is the first. */
static struct pending *list_replays(struct mount *m, size_t *count)
{
	struct takeover_state *state = m->config.takeover_state;
	struct pending *all = pending_list(state, count);
	size_t left = 0;

	for (size_t i = 0; i < *count; i++) {
		if (all[i].record->replays == PENDING_FAILED) {
			event_file_undo(m, all[i].unique);
			withdraw_failed_lock(m, all[i]);
			pending_end(state, &all[i]);
		} else if (all[i].unique == 0) {
			pending_end(state, &all[i]);
		} else {
			all[left++] = all[i];
		}
	}
	*count = left;
	return all;
}

/* Dormant locks come back only if no program can have noticed a loss: the holder has
 * failed nothing that concerns locks (absence.h, AB4), and the state is not being repaired. */
static void resume_locks_and_truncations(struct mount *m)
{
	const struct takeover_state_head *head =
		takeover_state_head(m->config.takeover_state);

	m->handles.unproposed++; /* unlocks wait for the truncations */
	hard_set(&m->hard, m->config.is_hard);
	locker_resume(m->locker, is_open);
	if (head->must_end_session || m->repair_wait != nullptr) {
		locker_lose_dormant(m->locker);
	}
	truncate_order_resume(m);
	m->handles.unproposed--;
}

void takeover_keep_contact(struct mount *m)
{
	if (m->config.takeover_state != nullptr) {
		kv_keep_contact_in(
			m->kv, &takeover_state_head(m->config.takeover_state)
					->contact);
	}
}

void takeover_resume(struct mount *m)
{
	struct takeover_state *state = m->config.takeover_state;
	const struct takeover_state_head *head = takeover_state_head(state);
	struct pending *all;
	size_t count;

	m->is_taking_over = true;
	kv_await_saved_results(m->kv);
	if (head->must_end_session || head->was_stopped) {
		kv_give_up_continued_session(m->kv);
	}
	m->repair_wait = repair_wait_new(m, request_serve);
	kernel_requests_reconcile(state, mount_device(m));
	attr_cache_inherit(m->attrs);
	dentry_cache_inherit(m->names);
	rename_race_inherit(m->renames, m->inherited_index);
	restore_handles(m);
	all = list_replays(m, &count);
	resume_locks_and_truncations(m);
	directory_locks_restore(m->directory_locks);
	registered_file_start(m);
	takeover_keep_contact(m);
	for (size_t i = 0; i < count; i++) {
		replay(m, all[i]);
		if (i == 0) { /* INIT */
			announce_replays(m, all, count);
			serve_kept_releases(m);
		}
	}
	mem_free(all);
	invalidate_queue_add_all(&m->invalidations); /* before any grant */
	m->is_taking_over = false;
	end_absence(state);
	close_queue_resume(m->closes);
	log_info("took over the mount at %s", m->config.mountpoint);
}
