/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/database/databases.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/fuse.h>

#include "base/log_limit.h"
#include "fs/mount/database/berkeley.h"
#include "fs/mount/database/wal_format.h"
#include "fs/mount/database/wal_frames.h"
#include "fs/mount/kernel/caller.h"
#include "fs/tree/records/backlink.h"

bool databases_use_cache(const struct mount *m, enum database_file kind,
			 int flags)
{
	if (kind == DATABASE_BERKELEY_DATA) {
		return (flags & O_ACCMODE) != O_WRONLY;
	}
	return !m->maps_direct_io && (flags & O_ACCMODE) == O_RDWR &&
	       database_file_is_mapped(kind);
}

/* --- Names ---------------------------------------------------------------- */

/* Find a name of the file that r uses, creates or removes. */
static bool find_name(const struct request *r, struct kernel_name *name)
{
	struct mount *m = r->mount;

	if (r->dir != 0) {
		return !kernel_name_take(name, r->dir, buffer_bytes(&r->text));
	}
	return kernel_inodes_name(&m->inodes, r->ino, 0, name) ||
	       fs_names(kv_newest(m->kv), r->ino, kernel_name_take, name) == 0;
}

enum database_file databases_inherited_kind(const struct request *r)
{
	struct kernel_inodes *inodes = &r->mount->inodes;
	struct kernel_name name;

	return inodes->is_incomplete && !kernel_inodes_has(inodes, r->ino) &&
			       find_name(r, &name)
		       ? database_file_of(bytes_of_text(name.text))
		       : DATABASE_NONE;
}

/* 0: there is no such file. */
static uint64_t find_file(struct mount *m, uint64_t dir, struct bytes name)
{
	struct fs_attr attr;

	return fs_lookup(kv_newest(m->kv), dir, name, &attr) == 0 ? attr.ino
								  : 0;
}

static uint64_t find_sqlite_database(struct mount *m,
				     const struct kernel_name *name)
{
	return find_file(m, name->dir,
			 database_file_sqlite_name(bytes_of_text(name->text)));
}

/* --- Fences (DB2) --------------------------------------------------------- */

/* Hidden callers all have the process id 0, so their fence goes by database. If
 * that cannot be found, the locks on all databases count. */
static uint64_t fence_of_process(const struct request *r)
{
	pid_t process = caller_process(fuse_req_ctx(r->req)->pid);
	struct kernel_name name;
	uint64_t database = 0;

	if (process == 0 && find_name(r, &name)) {
		database = find_sqlite_database(r->mount, &name);
	}
	return locker_fence_of_process(r->mount->locker, (uint32_t)process,
				       database);
}

/* Is the file of r an SQLite database, or one of its other files? */
static bool is_of_sqlite(const struct request *r)
{
	struct mount *m = r->mount;

	return database_file_is_sqlite(
		       kernel_inodes_kind(&m->inodes, r->ino)) ||
	       locker_fences_processes(m->locker, r->ino);
}

uint64_t databases_fence(const struct request *r)
{
	return is_of_sqlite(r) ? fence_of_process(r) : 0;
}

bool databases_map_for_reading(const struct request *r)
{
	return r->handle->kind == DATABASE_LMDB_DATA ||
	       locker_fences_processes(r->mount->locker, r->ino);
}

int databases_fenced_read_error(const struct request *r)
{
	return is_of_sqlite(r) ? ENOLCK : EIO;
}

/* Give r's handle the fence of a fence source beside its file. Return whether
 * there was one. */
static bool inherit_fence(struct request *r)
{
	struct mount *m = r->mount;
	CLEANUP(buffer_deinit) struct buffer source = {};
	struct kernel_name name;
	uint64_t fence = 0;

	if (m->handles.fence_source_count == 0 || !find_name(r, &name)) {
		return false;
	}
	for (size_t i = 0;
	     fence == 0 &&
	     database_file_fence_source(bytes_of_text(name.text), i, &source);
	     i++) {
		fence = memory_users_fence(&m->handles, m->locker,
					   find_file(m, name.dir,
						     buffer_bytes(&source)));
	}
	if (fence != 0) {
		locker_set_fence(m->locker, r->ino, r->pending.unique, fence,
				 request_locking_process(r->req));
	}
	return fence != 0;
}

/* --- The mount's own lock ------------------------------------------------- */

static void describe_lock(struct request *r, uint64_t ino,
			  void (*done)(struct locker_call *call))
{
	r->call = (struct locker_call){.ino = ino,
				       .lock = {.type = FS_SHARED,
						.flags = FS_LOCK_ONE_NODE,
						.first = FS_LOCK_END,
						.last = FS_LOCK_END,
						.owner = r->pending.unique,
						.handle = r->pending.unique,
						.ticket = r->pending.unique},
				       .is_repeated =
					       pending_is_replayed(&r->pending),
				       .expects_release = true,
				       .done = done};
}

static void open_locked(struct locker_call *call)
{
	struct request *r = CONTAINER_OF(call, struct request, call);

	fuse_req_interrupt_func(r->req, nullptr, nullptr);
	berkeley_join(r, call->error == EAGAIN ? ETXTBSY : call->error);
}

static bool needs_own_lock(enum database_file kind)
{
	return database_file_lock_byte(kind) == FS_LOCK_END;
}

/* No other node uses the memory beside the file of r. Return 0, or why it is refused anyway. */
static int judge_memory(const struct request *r)
{
	struct kernel_name name;

	return r->handle != nullptr && find_name(r, &name) &&
			       berkeley_refuses(r, name.dir)
		       ? EUCLEAN
		       : 0;
}

static void admit_tested(struct locker_call *call)
{
	struct request *r = CONTAINER_OF(call, struct request, call);
	bool is_used = call->lock.type != FS_UNLOCKED &&
		       (call->lock.flags & FS_LOCK_ONE_NODE);

	stages_resume(r, call->error != 0 ? call->error
			 : is_used	  ? ETXTBSY
					  : judge_memory(r));
}

/* Without a quorum, the changes that follow will fail. */
static void admit_ready(struct request *r, int error)
{
	if (request_barrier_is_undecided(error)) {
		stages_resume(r, error);
	} else {
		locker_test(r->mount->locker, &r->call);
	}
}

int databases_admit(struct request *r)
{
	struct mount *m = r->mount;
	struct kernel_name name;
	uint64_t memory = 0;

	if (r->opcode == FUSE_CREATE) {
		berkeley_mark_new(r);
	}
	if (pending_outcome(r->pending.record, 0) == KV_NOT_APPLIED &&
	    find_name(r, &name)) {
		memory = find_file(m, name.dir,
				   bytes_of_text(BERKELEY_FIRST_MEMORY));
	}
	if (memory == 0 ||
	    memory_users_fence(&m->handles, m->locker, memory) != 0) {
		return memory == 0 ? 0 : judge_memory(r);
	}
	describe_lock(r, memory, admit_tested);
	request_barrier(r, KV_READS_FRESH, admit_ready);
	return STAGE_WAITS;
}

int databases_open(struct request *r)
{
	struct fs_lock *lock = &r->call.lock;
	bool writes = (r->fi.flags & O_ACCMODE) != O_RDONLY;

	if (berkeley_needs_cache(r)) {
		r->handle->kind = DATABASE_BERKELEY_DATA;
	}
	if (writes && needs_own_lock(request_database_file(r))) {
		describe_lock(r, r->ino, open_locked);
		lock->pid = request_locking_process(r->req);
		memcpy(lock->node, r->mount->common.node_name,
		       sizeof lock->node);
		caller_name((pid_t)lock->pid, lock->process,
			    sizeof lock->process);
		if (hard_is_on(r->mount)) {
			request_watch_call(r);
		}
		locker_set(r->mount->locker, &r->call);
		return STAGE_WAITS;
	}
	if (writes && inherit_fence(r)) {
		int error = judge_memory(r);

		if (error != 0) {
			locker_release(r->mount->locker, r->ino,
				       r->pending.unique);
		}
		return error;
	}
	return writes && r->dir == 0 ? databases_admit(r) : 0;
}

int databases_unlink(struct request *r)
{
	return needs_own_lock(database_file_of(r->op.name)) ? databases_admit(r)
							    : 0;
}

/* --- The programs' locks (DB1) -------------------------------------------- */

static bool is_lock_of(const struct request *r, enum database_file kind)
{
	const struct fs_lock *lock = &r->call.lock;

	return lock->first == database_file_lock_byte(kind) &&
	       lock->last == lock->first &&
	       kernel_inodes_kind(&r->mount->inodes, r->ino) == kind;
}

/* LMDB first tries the exclusive lock, and then takes or waits for the shared
 * one. Other programs use such names too, and their locks stay ordinary. If
 * another node has refused the try, the wait would end with memory that nobody
 * has set up on this node. */
static bool is_lmdb_try(const struct request *r)
{
	return r->call.lock.type == FS_EXCLUSIVE && !r->call.may_wait &&
	       is_lock_of(r, DATABASE_LMDB_MEMORY);
}

/* SQLite holds this lock on its pending byte only while it asks for its shared
 * lock. If that request fails, it never unlocks the whole file, so nothing would
 * end a fence. */
static bool is_shared_pending_lock(const struct fs_lock *lock)
{
	return lock->type == FS_SHARED &&
	       lock->first == SQLITE_FIRST_LOCK_BYTE &&
	       lock->last == lock->first;
}

/* A reader of SQLite tests this byte if it finds a journal. It takes further locks before it
 * rolls that back or deletes it. If the writer has not yet changed the database, the reader
 * usually does neither, so the writer's transaction can go on after its outage. */
static bool is_reserved_lock(const struct fs_lock *lock)
{
	return lock->type == FS_EXCLUSIVE &&
	       lock->first == SQLITE_FIRST_LOCK_BYTE + 1 &&
	       lock->last == lock->first;
}

/* The name does not matter, because another node may know the file as NAME-shm. */
static bool has_local_range(const struct request *r)
{
	return r->call.lock.first < FS_LOCK_NODE_BYTE &&
	       r->call.lock.last >= FS_LOCK_LOCAL_FIRST;
}

/* Return the old value. */
static bool exchange_shut_out(struct request *r, bool is_shut_out)
{
	bool was_shut_out =
		atomic_exchange(&r->handle->is_shut_out, is_shut_out);

	if (was_shut_out != is_shut_out) {
		handle_save(&r->mount->handles, r->handle);
	}
	return was_shut_out;
}

bool databases_lock(struct request *r, bool is_test)
{
	struct fs_lock *lock = &r->call.lock;

	r->call.fences_process = lock->first >= SQLITE_FIRST_LOCK_BYTE &&
				 lock->last <= SQLITE_LAST_LOCK_BYTE;
	r->call.sets_no_fence = is_shared_pending_lock(lock);
	r->call.spares_dormant = is_test && is_reserved_lock(lock);
	if (is_lock_of(r, DATABASE_SQLITE_MEMORY)) {
		lock->flags |= FS_LOCK_ONE_NODE;
	} else if (has_local_range(r)) {
		lock->flags |= FS_LOCK_LOCAL_RANGE;
	} else if (!is_test && is_lmdb_try(r)) {
		handle_make_fence_source(&r->mount->handles, r->handle);
	} else if (!is_test && lock->type == FS_SHARED &&
		   r->handle->is_fence_source &&
		   is_lock_of(r, DATABASE_LMDB_MEMORY)) {
		lock->flags |= FS_LOCK_ONE_NODE;
		return !exchange_shut_out(r, false);
	}
	return true;
}

/* --- Memory that stays on this node (DB4) --------------------------------- */

static uint64_t own_fence(const struct request *r)
{
	return locker_fence(r->mount->locker, r->ino, r->handle->id);
}

static bool keeps_memory(const struct request *r)
{
	return (r->call.lock.flags & FS_LOCK_ONE_NODE) != 0;
}

/* Does a program hold the lock of DB1 here that has built the memory or has joined it? A
 * lock that may come back counts. */
static bool is_memory_in_use(struct mount *m, uint64_t ino)
{
	CLEANUP(buffer_deinit) struct buffer ids = {};
	bool is_used = false;
	uint64_t id;

	handles_list_memory_users(&m->handles, ino, false, &ids);
	for (size_t pos = 0; pos < ids.size && !is_used; pos += sizeof id) {
		uint64_t fence;

		memcpy(&id, ids.data + pos, sizeof id);
		fence = locker_fence(m->locker, ino, id);
		is_used = fence != 0 && !locker_has_lost(m->locker, ino, id);
	}
	return is_used;
}

/* A lock whose session has ended may still come back. */
static bool has_lost_memory(struct mount *m, uint64_t ino, uint64_t handle,
			    uint64_t fence)
{
	return fence != 0 && kv_session_has_ended(m->kv, fence) &&
	       locker_handle_has_lost(m->locker, ino, handle, UINT64_MAX);
}

/* The pages are dropped when the locks of the file change, and again when the loss is found. */
static bool hides_memory(const struct request *r)
{
	return r->handle->kind == DATABASE_SQLITE_MEMORY &&
	       has_lost_memory(r->mount, r->ino, r->handle->id, own_fence(r)) &&
	       !is_memory_in_use(r->mount, r->ino);
}

static bool is_memory_outdated(const struct request *r)
{
	struct database_memory *memory = r->handle->inode->memory;
	struct kv_view *view = kv_view_open(r->mount->kv);
	CLEANUP(buffer_deinit) struct buffer head = {};
	struct fs_attr attr;
	bool is = fs_read(&view->reader, r->ino, 0, DATABASE_HEAD_BYTES, &head,
			  &attr) != 0;

	kv_view_close(r->mount->kv, view);
	if (!is && memory != nullptr) {
		database_memory_read(memory, 0, &head);
	}
	return is ||
	       (database_file_is_built(r->handle->kind, buffer_bytes(&head)) &&
		(memory == nullptr ||
		 database_memory_version(memory) != attr.version));
}

/* DB5. The process must have lost the lock on the database too, or it could read that without
 * its WAL. A joiner could do the same, but it is refused if the memory is outdated. */
static bool shows_foreign_index(const struct request *r)
{
	return hides_memory(r) && fence_of_process(r) == own_fence(r) &&
	       is_memory_outdated(r);
}

int databases_read_memory(struct request *r, int error)
{
	if (!hides_memory(r)) {
		database_memory_read(r->handle->inode->memory, r->offset,
				     &r->text);
	} else if (r->read.fills_pages && shows_foreign_index(r)) {
		buffer_reset(&r->text);
		wal_index_append_foreign(
			&r->text,
			database_memory_writer_count(r->handle->inode->memory),
			r->offset, r->size);
		return 0; /* even if the next node has deleted the file */
	}
	return error;
}

bool databases_fakes_lock(const struct request *r)
{
	const struct fs_lock *lock = &r->call.lock;

	return lock->type == FS_SHARED &&
	       lock->first == WAL_INDEX_READ_LOCK_BYTE &&
	       lock->last == lock->first && shows_foreign_index(r);
}

static bool may_join(const struct request *r)
{
	return is_memory_in_use(r->mount, r->ino) || !is_memory_outdated(r);
}

static void set_role(struct request *r, enum memory_role role)
{
	if (atomic_exchange(&r->handle->role, role) != role) {
		handle_save(&r->mount->handles, r->handle);
	}
}

static void rebuild_announced(struct request *r, int error)
{
	struct database_memory *memory = r->handle->inode->memory;

	if (error == 0 && memory != nullptr) {
		database_memory_set_version(memory, r->result.attr.version);
	}
	if (error == 0) {
		set_role(r, MEMORY_USER);
	}
	stages_resume(r, error);
}

/* LMDB shares its lock when it has built the memory. Other programs use such names too,
 * but do not do that. The change is a truncation to the size that the file has. */
static int announce_rebuild(struct request *r)
{
	struct fs_op op = {
		.kind = FS_OP_SETATTR, .ino = r->ino, .valid = FS_SET_SIZE};
	int error = -fs_getattr(kv_newest(r->mount->kv), r->ino, &r->attr);

	if (error != 0) {
		return error;
	}
	op.size = r->attr.size;
	handle_keep_memory(&r->mount->handles, r->handle);
	request_propose(r, &op, rebuild_announced);
	return STAGE_WAITS;
}

/* A joiner of SQLite that will be refused should not take the lock, which would make
 * others try to join, too. One of LMDB may be waiting for the builder. */
int databases_prepare_use(struct request *r)
{
	bool is_shared = keeps_memory(r) && r->call.lock.type == FS_SHARED;
	bool is_lmdb = r->handle->is_fence_source;

	if (is_shared && own_fence(r) == 0) {
		set_role(r, MEMORY_JOINER);
		return is_lmdb || may_join(r) ? 0 : EAGAIN;
	}
	return is_shared && is_lmdb && r->handle->role == MEMORY_BUILDER
		       ? announce_rebuild(r)
		       : 0;
}

/* r has got the lock of DB1. SQLite builds blank memory under the shared lock, too. */
static void begin_use(struct request *r)
{
	struct handles *h = &r->mount->handles;
	struct handle *handle = r->handle;
	bool is_exclusive = r->call.lock.type == FS_EXCLUSIVE;
	bool is_first = is_exclusive || (handle->role == MEMORY_JOINER &&
					 !is_memory_in_use(r->mount, r->ino));

	if (is_first && !is_exclusive && is_memory_outdated(r)) {
		r->call.error = EAGAIN;
		return;
	}
	if (is_first && keeps_memory(r) && !handle->is_fence_source) {
		handle_keep_memory(h, handle);
	}
	if (is_exclusive) {
		/* It rebuilds the memory, so pages may be filled again (DB3). */
		handles_set_stores_lost(h, r->ino, false);
	}
	if (is_exclusive && handle->inode->memory != nullptr) {
		database_memory_set_version(handle->inode->memory, 0);
	}
	set_role(r, is_exclusive ? MEMORY_BUILDER : MEMORY_USER);
}

/* --- Lost locks under which a program still stores (DB6) ------------------ */

/* Return the bits of handle.memory_locks that the range of r->call covers. */
static uint8_t memory_locks_of(const struct request *r)
{
	const struct fs_lock *lock = &r->call.lock;
	unsigned bits = 0;

	if (lock->flags & FS_LOCK_FLOCK) {
		return 0;
	}
	if (r->handle->kind != DATABASE_SQLITE_MEMORY) {
		return r->handle->is_fence_source && lock->first == 0;
	}
	for (unsigned i = FS_LOCK_LOCAL_FIRST; i < FS_LOCK_NODE_BYTE; i++) {
		if (lock->first <= i && i <= lock->last) {
			bits |= 1U << (i - FS_LOCK_LOCAL_FIRST);
		}
	}
	return (uint8_t)bits;
}

static void record_memory_locks(struct request *r)
{
	const struct fs_lock *lock = &r->call.lock;
	struct handle *handle = r->handle;
	bool stores = handle->is_fence_source
			      ? (lock->flags & FS_LOCK_ONE_NODE) != 0
			      : lock->type == FS_EXCLUSIVE;
	uint8_t before = handle->memory_locks;
	uint8_t bits = r->call.error == 0 ? memory_locks_of(r) : 0;

	if (stores) {
		handle->memory_locks |= bits;
	} else {
		handle->memory_locks &= (uint8_t)~bits;
	}
	if (handle->memory_locks != before) {
		handle_save(&r->mount->handles, handle);
	}
}

/* Return the memory_locks of others that r->call conflicts with. */
static uint8_t conflicting_locks(const struct request *r)
{
	const struct fs_lock *lock = &r->call.lock;

	if (lock->type == FS_EXCLUSIVE && is_lock_of(r, r->handle->kind)) {
		return UINT8_MAX;
	}
	return lock->type != FS_UNLOCKED && !r->handle->is_fence_source
		       ? memory_locks_of(r)
		       : 0;
}

enum blocker { BLOCKER_NONE, BLOCKER_LOST, BLOCKER_ALIVE };

/* A lock that is alive counts too if r would wait in the locker, because it may be lost
 * meanwhile. Otherwise the locker knows better: the lock may have been freed through another
 * descriptor. A handle without a fence has no lock at all. */
static enum blocker judge_blocker(const struct request *r, uint64_t handle)
{
	struct mount *m = r->mount;
	uint64_t fence = locker_fence(m->locker, r->ino, handle);

	if (has_lost_memory(m, r->ino, handle, fence)) {
		return BLOCKER_LOST;
	}
	return fence != 0 && (is_lmdb_try(r) ||
			      !kv_session_is_confirmed(m->kv, fence))
		       ? BLOCKER_ALIVE
		       : BLOCKER_NONE;
}

static enum blocker find_blocker(const struct request *r)
{
	enum blocker found = BLOCKER_NONE;
	uint8_t locks = conflicting_locks(r);
	CLEANUP(buffer_deinit) struct buffer ids = {};
	uint64_t id;

	if (locks != 0) {
		memory_users_list_blockers(&r->mount->handles, r->handle, locks,
					   &ids);
	}
	for (size_t pos = 0; pos < ids.size; pos += sizeof id) {
		enum blocker each;

		memcpy(&id, ids.data + pos, sizeof id);
		each = judge_blocker(r, id);
		found = each > found ? each : found;
	}
	return found;
}

/* The program that has lost its lock may have closed the file a moment ago. LMDB goes on to
 * join, which it can as long as no other node has had the database. */
static void look_for_blocker(struct request *r, int error)
{
	static struct log_limit limit;
	enum blocker blocker = find_blocker(r);

	if (blocker == BLOCKER_NONE ||
	    (blocker == BLOCKER_ALIVE && r->call.may_wait)) {
		stages_resume(r, 0);
	} else if (blocker == BLOCKER_ALIVE) {
		stages_resume(r, EAGAIN);
	} else if (error == 0 && clock_ms() < r->arrived_ms + RELEASE_MS) {
		request_pause(r, look_for_blocker);
	} else {
		(void)exchange_shut_out(r, is_lmdb_try(r) &&
						   is_memory_outdated(r));
		if (r->handle->is_shut_out || !is_lmdb_try(r)) {
			log_limit_warn(
				&limit, clock_ms(),
				"a database is refused until a program that "
				"has lost its lock ends its transaction or "
				"closes it: inode=%" PRIu64,
				r->ino);
		}
		stages_resume(r, EAGAIN);
	}
}

int databases_await_blocker(struct request *r)
{
	look_for_blocker(r, 0);
	return STAGE_WAITS;
}

/* --- Granted locks -------------------------------------------------------- */

/* r has got the write lock on NAME-shm. */
static void begin_transaction(const struct request *r)
{
	struct kernel_name name;
	char *suffix = find_name(r, &name) ? strrchr(name.text, '-') : nullptr;
	uint64_t wal;

	if (suffix == nullptr || strcmp(suffix, "-shm") != 0) {
		return;
	}
	memcpy(suffix, "-wal", sizeof "-wal");
	wal = find_file(r->mount, name.dir, bytes_of_text(name.text));
	if (wal != 0) {
		wal_frames_begin(r, wal);
	}
}

/* If an unlock of its memory fails, SQLite believes that it still holds the lock. It would
 * never ask for that again, and would answer queries from its outdated cache. */
static bool is_fenced_unlock_of_sqlite(const struct request *r)
{
	return r->call.error == EIO && r->call.lock.type == FS_UNLOCKED &&
	       r->handle->kind == DATABASE_SQLITE_MEMORY;
}

void databases_locked(struct request *r)
{
	if (is_fenced_unlock_of_sqlite(r)) {
		r->call.error = 0;
	}
	if (r->call.error == 0 && !r->handle->is_fence_source &&
	    find_blocker(r) == BLOCKER_LOST) {
		r->call.error = EAGAIN; /* it was lost while r was proposed */
		return;
	}
	if (r->call.is_local && r->call.lock.type == FS_EXCLUSIVE &&
	    r->call.lock.first == SQLITE_WRITE_LOCK_BYTE) {
		begin_transaction(r);
	}
	if (r->call.lock.type == FS_UNLOCKED &&
	    r->call.lock.first == SQLITE_WRITE_LOCK_BYTE &&
	    r->handle->inode->memory != nullptr) {
		database_memory_count_writer(r->handle->inode->memory);
	}
	if (r->handle->is_fence_source && is_lmdb_try(r)) {
		(void)exchange_shut_out(r, r->call.is_refused_remotely);
	}
	if (r->call.error == 0 && r->call.lock.type != FS_UNLOCKED &&
	    is_lock_of(r, r->handle->kind)) {
		begin_use(r);
	}
	record_memory_locks(r);
}
