/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/tools/replay_ops.h"

#include <sys/stat.h>

#include "fs/tree/capacity.h"
#include "fs/tree/history/erasure.h"
#include "fs/tree/journal/reloads.h"
#include "fs/tree/lock/dormant.h"
#include "fs/tree/lock/lock.h"
#include "fs/tree/lock/run.h"
#include "fs/tree/ops/condition.h"
#include "fs/tree/ops/edits.h"
#include "fs/tree/ops/patch.h"
#include "fs/tree/ops/registration.h"
#include "fs/tree/ops/staging.h"
#include "fs/tree/records/key.h"
#include "fs/tree/records/quota.h"
#include "fs/tree/tags/tag_record.h"

enum { SIZE_MAX_BYTES = 12 << 20, QUOTA_BYTES = 100000 };

void replay_ops_init(struct replay_ops *g, uint64_t seed)
{
	*g = (struct replay_ops){};
	treegen_init(&g->tree, seed, SIZE_MAX_BYTES);
}

void replay_ops_deinit(struct replay_ops *g)
{
	treegen_deinit(&g->tree);
	buffer_deinit(&g->data);
}

#include "tests/unit/fs/tree/acl_bytes.h"

static uint64_t below(struct replay_ops *g, uint64_t bound)
{
	return treegen_random(&g->tree, bound);
}

static uint32_t maybe(struct replay_ops *g, uint32_t flag)
{
	return below(g, 3) == 0 ? flag : 0;
}

static uint64_t any_file(struct replay_ops *g)
{
	return g->files[below(g, COUNT_OF(g->files))];
}

static void fill_lock(struct replay_ops *g, struct fs_op *op)
{
	struct fs_lock lock = {
		.last = FS_LOCK_END, .process = "db", .node = "n1"};

	lock.type = (enum fs_lock_type)below(g, 3);
	lock.flags = maybe(g, FS_LOCK_FLOCK);
	if (lock.flags == 0) {
		lock.flags = maybe(g, FS_LOCK_PROCESS);
		lock.flags |= maybe(g, FS_LOCK_ONE_NODE);
		lock.first = below(g, 8);
		lock.last = lock.first + below(g, 8);
	}
	lock.owner = lock.handle = 1 + below(g, 3);
	lock.pid = (uint32_t)lock.owner;
	if (op->kind == FS_OP_LOCK) {
		op->flags = lock.type != FS_UNLOCKED ? maybe(g, FS_WAIT) : 0;
		lock.ticket = ++g->tickets;
	} else {
		lock.ticket = g->tickets - below(g, g->tickets / 8 + 1);
	}
	fs_lock_encode(&lock, &g->data);
	op->data = buffer_bytes(&g->data);
}

static void fill_range(struct replay_ops *g, struct fs_op *op)
{
	op->offset = below(g, 100000);
	op->length = 1 + below(g, 100000);
	op->flags = maybe(g, FS_KILLPRIV);
	if (op->kind == FS_OP_COPY) {
		op->flags |= maybe(g, FS_TRUNCATE);
		op->source = any_file(g);
		op->source_offset = below(g, 5000);
	} else if (op->kind != FS_OP_PUNCH) {
		op->flags |= maybe(g, FS_KEEP_SIZE);
	}
}

static void fill_xattr(struct replay_ops *g, struct fs_op *op, uint64_t dir)
{
	static const char *const names[] = {FS_ACL_ACCESS, FS_ACL_DEFAULT,
					    "user.a", "user.b", FS_CAPABILITY};
	static const uint8_t acl[] = ACL_WITH_NOBODY(7, 6, 5, 6, 0);
	static const uint32_t flags[] = {0, 0, FS_EXCL, FS_MUST_EXIST};
	uint64_t which = below(g, COUNT_OF(names));

	op->name = bytes_of_text(names[which]);
	op->ino = which == 1 ? dir : op->ino;
	if (op->kind == FS_OP_SETXATTR) {
		op->flags = flags[below(g, COUNT_OF(flags))];
		op->flags |= maybe(g, FS_KILLPRIV);
		op->data = bytes_of(acl, which < 2 ? sizeof acl
						   : below(g, sizeof acl));
	}
}

/* The limits are low, so that operations run into them. */
static void fill_limits(struct replay_ops *g, struct fs_op *op, uint32_t level)
{
	static const uint64_t most[FS_HISTORY_LIMITS] = {30, 6, 8 << 20, 30};
	struct fs_capacity capacity = {};

	capacity.file_bytes = below(g, 8) << 20;
	capacity.bytes = below(g, 32) << 20;
	capacity.inodes = below(g, 3000);
	if (level >= FS_LEVEL_HISTORY && below(g, 2) == 0) {
		uint64_t which = below(g, FS_HISTORY_LIMITS);

		capacity.sets_history[which] = true;
		capacity.history[which] = 1 + below(g, most[which]);
	}
	fs_capacity_encode(&capacity, &g->data);
	op->data = buffer_bytes(&g->data);
}

static void fill_history(struct replay_ops *g, struct fs_op *op, uint64_t dir)
{
	if (op->kind == FS_OP_STAGE) {
		op->mode = (uint32_t)below(g, 01000);
	} else if (op->kind == FS_OP_REPLACE || op->kind == FS_OP_DISCARD) {
		op->staging_dir = g->staging;
		op->dir = dir;
		if (op->kind == FS_OP_REPLACE) {
			op->flags = maybe(g, FS_MERGE);
			op->flags |= maybe(g, FS_RIGHTS);
		}
	} else if (op->kind == FS_OP_EXPIRE) {
		op->oldest_revision = below(g, 20);
		op->is_disk_low = below(g, 10) == 0;
	} else if (op->kind == FS_OP_FORGET) {
		op->inos[op->ino_count++] = op->ino;
	}
}

static void fill_patch(struct replay_ops *g, struct fs_op *op)
{
	op->offset = below(g, below(g, 2) == 0 ? 5000 : 100000);
	op->length = 4 + below(g, 5000);
	fs_patch_begin(&g->data, op->length);
	(void)fs_patch_add(&g->data, below(g, op->length - 3),
			   bytes_of_text("abcd"), nullptr);
	op->data = buffer_bytes(&g->data);
}

#include "kv/apply/record.h"

static enum fs_op_kind last_kind_after_history(uint32_t level)
{
	return level >= FS_LEVEL_QUOTAS	      ? FS_OP_QUOTA
	       : level >= FS_LEVEL_CONDITIONS ? FS_OP_UNREGISTER
					      : FS_OP_FORGET;
}

struct dormant_search {
	struct replay_ops *g;
	uint64_t live; /* the session that proposes */
	uint64_t kept;
	uint64_t seen_count;
};

static bool on_kept(void *context, const struct session *kept)
{
	struct dormant_search *s = context;

	if ((kv_session_find_kept(s->g->state, kept->id, s->live) == 0 ||
	     below(s->g, 8) == 0) &&
	    below(s->g, ++s->seen_count) == 0) {
		s->kept = kept->id;
	}
	return true;
}

static bool on_dormant(void *context, struct bytes key, struct bytes value)
{
	struct dormant_search *s = context;
	struct dormant d = {};

	(void)!dormant_decode(key, value, &d); /* a test may have damaged it */
	for (size_t i = 0; i < d.intact.count + d.defeated.count; i++) {
		const struct fs_lock *lock =
			i < d.intact.count ? &d.intact.at[i]
					   : &d.defeated.at[i - d.intact.count];

		if (lock->session == s->kept && below(s->g, 2) == 0) {
			fs_reclaim_add(&s->g->data, d.ino, lock->owner,
				       lock->flags & FS_LOCK_FLOCK);
		}
	}
	dormant_deinit(&d);
	return true;
}

/* Name a kept session, mostly of the same node, and some of its owners. */
static void fill_reclaim(struct replay_ops *g, struct fs_op *op,
			 uint64_t session)
{
	struct dormant_search s = {.g = g, .live = session};
	struct key key;
	struct bytes all = key_all(&key, KEY_DORMANT);

	(void)!kept_session_each(g->state, on_kept, &s);
	(void)!kv_scan(g->state, all, all, on_dormant, &s);
	op->kept_session = s.kept;
	op->data = buffer_bytes(&g->data);
}

static bool on_quota(void *context, const struct fs_quota *quota)
{
	struct replay_ops *g = context;

	g->limited = quota->top;
	return below(g, 3) != 0;
}

static uint64_t any_limit(struct replay_ops *g, uint64_t bound)
{
	return below(g, 4) == 0 ? FS_QUOTA_KEEP : below(g, bound);
}

static void fill_quota_limits(struct replay_ops *g, struct fs_op *op)
{
	op->limits.bytes = any_limit(g, QUOTA_BYTES);
	op->limits.inodes = any_limit(g, 20);
}

static bool takes_room(const struct fs_op *op)
{
	return (op->kind >= FS_OP_CREATE && op->kind <= FS_OP_SETATTR) ||
	       (op->kind >= FS_OP_ALLOCATE && op->kind <= FS_OP_SETXATTR) ||
	       op->kind == FS_OP_PATCH;
}

/* Move an operation into a limited directory, so that it meets the limits. */
static void aim_at_quota(struct replay_ops *g, struct fs_op *op)
{
	struct fs_attr file;

	op->dir = g->limited;
	if (op->ino != 0 && op->kind != FS_OP_LINK &&
	    fs_lookup(g->state, g->limited, bytes_of_text("a"), &file) == 0) {
		op->ino = file.ino;
	} else if (op->kind == FS_OP_SET || op->kind == FS_OP_CREATE) {
		op->name = bytes_of_text("a");
	}
}

/* Take a step towards a patch or an allocation in a hole of a limited file. Such
 * operations are too rare otherwise. */
static void fill_limited_hole(struct replay_ops *g, struct fs_op *op)
{
	struct bytes name = bytes_of_text("sparse");
	struct fs_attr file = {};
	int rc = fs_lookup(g->state, g->limited, name, &file);

	*op = (struct fs_op){.ino = file.ino};
	if (rc != 0) {
		op->kind = FS_OP_CREATE;
		op->dir = g->limited;
		op->name = name;
	} else if (file.size < QUOTA_BYTES) {
		op->kind = FS_OP_SETATTR;
		op->valid = FS_SET_SIZE;
		op->size = 10ULL * QUOTA_BYTES;
	} else {
		op->kind = below(g, 3) == 0 ? FS_OP_ALLOCATE : FS_OP_PATCH;
		fill_patch(g, op);
		op->offset = below(g, file.size);
		if (op->kind == FS_OP_ALLOCATE) {
			op->data = bytes_of("", 0);
		}
	}
}

/* Give a record lock the range and the flags of one of SQLite. */
static void fill_local_range(struct replay_ops *g, struct fs_op *op)
{
	struct fs_lock lock = {.type = FS_SHARED,
			       .flags = FS_LOCK_ONE_NODE,
			       .first = FS_LOCK_NODE_BYTE,
			       .owner = 1,
			       .handle = 1,
			       .ticket = ++g->tickets};

	if (below(g, 2) == 0) {
		lock.flags = FS_LOCK_LOCAL_RANGE;
		lock.first = FS_LOCK_LOCAL_FIRST;
	}
	lock.last = lock.first;
	buffer_reset(&g->data);
	fs_lock_encode(&lock, &g->data);
	op->data = buffer_bytes(&g->data);
}

/* Add what level 6 brings to an operation of any kind. */
static void fill_level_6(struct replay_ops *g, struct fs_op *op)
{
	(void)!fs_quota_each(g->state, on_quota, g);
	if (op->kind == FS_OP_RUN_CHECK || op->kind == FS_OP_RUN_BEGIN) {
		op->flags |= maybe(g, FS_BY_READER);
	} else if (op->kind == FS_OP_LOCK && below(g, 8) == 0) {
		fill_local_range(g, op);
	} else if (op->kind == FS_OP_QUOTA && op->limits.bytes == 0) {
		op->ino = g->limited;
		op->flags = maybe(g, FS_EXCL);
		fill_quota_limits(g, op);
	} else if (op->kind == FS_OP_STAGE || op->kind == FS_OP_REPLACE) {
		if (below(g, 2) == 0) {
			op->dir = g->limited;
			op->flags |= FS_QUOTA;
			fill_quota_limits(g, op);
		}
	} else if (op->kind == FS_OP_DISCARD && below(g, 2) == 0) {
		struct staging record = {};

		(void)!staging_get(g->state, op->staging_dir, &record);
		op->dir = record.target;
	} else if (takes_room(op) && g->limited != 0 && below(g, 6) == 0) {
		fill_limited_hole(g, op);
	} else if (takes_room(op) && g->limited != 0 && below(g, 3) == 0) {
		aim_at_quota(g, op);
		op->allowance.bytes = maybe(g, 20000);
		op->allowance.inodes = maybe(g, 1);
	}
}

struct lock_search {
	struct replay_ops *g;
	uint64_t session;
	uint64_t seen_count;
	struct fs_run_lock found;
};

static void on_lock(void *context, uint64_t ino, const struct fs_lock *lock,
		    bool is_waiting)
{
	struct lock_search *s = context;

	if (!is_waiting && lock->session == s->session &&
	    lock->type == FS_EXCLUSIVE && (lock->flags & FS_LOCK_FLOCK) &&
	    below(s->g, ++s->seen_count) == 0) {
		s->found = (struct fs_run_lock){ino, lock->handle};
	}
}

/* Return any exclusive flock(2) lock of the session; its ino is 0 if there is
 * none. The locks of session 0 are the lost ones. */
static struct fs_run_lock any_flock(struct replay_ops *g, uint64_t session)
{
	struct lock_search s = {.g = g, .session = session};

	(void)!fs_locks(g->state, on_lock, &s); /* a test may have damaged it */
	return s.found;
}

/* Prefer a regular file that still has a name. */
static uint64_t any_named_file(struct replay_ops *g)
{
	uint64_t ino = 0;

	for (int i = 0; i < TREEGEN_INOS; i++) {
		uint64_t version;

		ino = g->tree.inos[below(g, TREEGEN_INOS)];
		if (fs_file_version(g->state, ino, &version) == 0 &&
		    condition_require_name(g->state, ino) == 0) {
			break;
		}
	}
	return ino;
}

static void fill_flock(struct replay_ops *g, struct fs_op *op,
		       enum fs_op_kind kind, struct fs_run_lock which)
{
	struct fs_lock lock = {.type = FS_EXCLUSIVE,
			       .flags = FS_LOCK_FLOCK,
			       .last = FS_LOCK_END,
			       .owner = which.handle,
			       .handle = which.handle,
			       .ticket = ++g->tickets};

	op->kind = kind;
	op->ino = which.ino;
	fs_lock_encode(&lock, &g->data);
	op->data = buffer_bytes(&g->data);
}

/* If the state has no lock for the operation, take a step towards one instead. */
static void fill_run(struct replay_ops *g, struct fs_op *op, uint64_t session)
{
	bool wants_lost = op->kind == FS_OP_RUN_EXPIRE ||
			  (op->kind == FS_OP_RUN_END && below(g, 2) == 0);
	struct fs_run_lock lost = any_flock(g, 0);
	struct fs_run_lock lock =
		wants_lost && lost.ino != 0 ? lost : any_flock(g, session);
	struct fs_run run = {};
	bool has_run = fs_run_get(g->state, lock.ino, &run) == 0;

	if (lock.ino == 0 || below(g, 8) == 0) {
		lock.ino = any_named_file(g);
		lock.handle = 1 + below(g, 3);
		fill_flock(g, op, FS_OP_LOCK, lock);
		return;
	}
	if (wants_lost && lost.ino == 0) {
		if (has_run) {
			fill_flock(g, op, FS_OP_RELEASE, lock);
			return;
		}
		op->kind = FS_OP_RUN_BEGIN;
	}
	op->ino = lock.ino;
	op->handle = below(g, 8) == 0 ? 1 : lock.handle;
	if (op->kind == FS_OP_RUN_EXPIRE) {
		op->lost_index = run.lost_index + maybe(g, 1);
		op->delay_ms = run.delay_ms;
	} else if (op->kind == FS_OP_RUN_END) {
		op->run_session = below(g, 4) == 0 ? 0 : run.session;
	} else if (op->kind == FS_OP_RUN_BEGIN) {
		op->cooldown_ms = maybe(g, 60000);
		op->delay_ms = (uint32_t)below(g, 20000);
		op->data = bytes_of_text("backup --all");
	} else {
		op->cooldown_ms = below(g, 120000);
		op->flags = maybe(g, FS_OR_GRANT);
	}
}

static void fill_registration(struct replay_ops *g, struct fs_op *op,
			      uint64_t session)
{
	struct fs_registration found;
	uint64_t holder = 1 + below(g, 3);

	if (op->kind == FS_OP_UNREGISTER) {
		(void)!fs_registration_get(g->state, session, holder, &found);
		*op = fs_registration_end(&found);
		buffer_append(&g->data, op->name.data, op->name.size);
		op->name = buffer_bytes(&g->data);
		op->ino += below(g, 8) == 0;
		return;
	}
	op->holder = holder;
	op->dir = below(g, 2) == 0 ? FS_ROOT
				   : g->tree.dirs[below(g, TREEGEN_INOS)];
	op->name =
		bytes_of_text(below(g, 2) == 0 ? "service" : g->tree.name[0]);
	op->data = bytes_of_text("10.0.0.1:80");
	op->mode = 0644;
	op->uid = (uint32_t)below(g, 3);
}

static void fill_counted_orphans(struct replay_ops *g, struct fs_op *op)
{
	op->flags = maybe(g, FS_UNUSED);
	while (op->ino_count < 8) {
		op->inos[op->ino_count++] =
			g->tree.inos[below(g, TREEGEN_INOS)];
	}
}

/* Fill in an operation of a kind that came with FS_LEVEL_CONDITIONS or later. */
static void fill_new_kind(struct replay_ops *g, struct fs_op *op,
			  uint64_t session)
{
	struct kv_forgotten forgotten = {};

	if (op->kind == FS_OP_PATCH) {
		fill_patch(g, op);
	} else if (op->kind == FS_OP_ERASE) {
		(void)!erasure_get(g->state, &forgotten);
		op->request_index = forgotten.requested;
	} else if (op->kind == FS_OP_COUNT_ORPHANS) {
		fill_counted_orphans(g, op);
	} else if (op->kind >= FS_OP_RUN_CHECK &&
		   op->kind <= FS_OP_RUN_EXPIRE) {
		fill_run(g, op, session);
	} else if (op->kind == FS_OP_REGISTER || op->kind == FS_OP_UNREGISTER) {
		fill_registration(g, op, session);
	} else if (op->kind == FS_OP_UNREGISTER + 1) {
		fill_reclaim(g, op, session);
	}
}

static bool on_waivable(void *context, struct bytes key, struct bytes value)
{
	struct dormant_search *s = context;
	struct dormant d = {};
	bool is_nameless = below(s->g, 2) == 0;

	(void)!dormant_decode(key, value, &d);
	fs_reclaim_waive(&s->g->data, d.ino, is_nameless,
			 dormant_count_defeats(&d, s->kept) + maybe(s->g, 1));
	dormant_deinit(&d);
	return true;
}

static void add_waivers(struct replay_ops *g, struct fs_op *op)
{
	struct dormant_search s = {.g = g, .kept = op->kept_session};
	struct key key;
	struct bytes all = key_all(&key, KEY_DORMANT);

	(void)!kv_scan(g->state, all, all, on_waivable, &s);
	op->data = buffer_bytes(&g->data);
}

/* Take a step towards an append that would pass the largest offset. */
static void fill_largest_file(struct replay_ops *g, struct fs_op *op)
{
	struct bytes name = bytes_of_text("largest");
	struct fs_attr file;

	if (fs_lookup(g->state, FS_ROOT, name, &file) != 0) {
		*op = (struct fs_op){
			.kind = FS_OP_CREATE, .dir = FS_ROOT, .name = name};
		return;
	}
	*op = (struct fs_op){
		.kind = FS_OP_WRITE, .ino = file.ino, .data = name};
	if (below(g, 2) == 0) {
		op->flags = FS_APPEND;
	} else {
		op->offset = INT64_MAX - below(g, 20);
	}
}

/* Take a step towards a deleted file in use that does not fit into its quota. */
static void fill_excess(struct replay_ops *g, struct fs_op *op)
{
	struct bytes name = bytes_of_text("excess");
	struct fs_attr file;

	*op = (struct fs_op){};
	if (g->deleted != 0 && below(g, 2) == 0) {
		op->kind = FS_OP_QUOTA;
		op->ino = g->limited;
		op->limits.bytes = FS_QUOTA_KEEP;
		op->limits.inodes = 1;
	} else if (g->deleted != 0) {
		op->kind = FS_OP_COUNT_ORPHANS;
		op->inos[op->ino_count++] = g->deleted;
		g->deleted = 0;
	} else if (fs_lookup(g->state, g->limited, name, &file) == 0) {
		*op = (struct fs_op){
			.kind = FS_OP_UNLINK, .dir = g->limited, .name = name};
		g->deleted = file.ino;
	} else {
		*op = (struct fs_op){.kind = FS_OP_SET,
				     .dir = g->limited,
				     .name = name,
				     .data = name};
	}
}

/* Add what level 7 brings to an operation of any kind. */
static void fill_level_7(struct replay_ops *g, struct fs_op *op, uint32_t level)
{
	g->tree.has_empties = level >= FS_LEVEL_EMPTYING;
	if (level < FS_LEVEL_EMPTYING) {
		return;
	}
	if (op->kind == FS_OP_ALLOCATE || op->kind == FS_OP_ZERO) {
		op->flags |= maybe(g, FS_RESERVE);
		op->flags |= maybe(g, FS_KILLPRIV | FS_KILL_SETGID);
	} else if (op->kind == FS_OP_RECLAIM && below(g, 2) == 0) {
		add_waivers(g, op);
	} else if ((op->flags & FS_KILLPRIV) && op->kind != FS_OP_SETXATTR) {
		op->flags |= below(g, 2) == 0 ? FS_KILL_SETGID : 0;
	} else if (takes_room(op) && below(g, 30) == 0) {
		fill_largest_file(g, op);
	} else if (takes_room(op) && g->limited != 0 && below(g, 10) == 0) {
		fill_excess(g, op);
	}
}

/* The condition is mostly true, if the file exists. */
static void fill_if_version(struct replay_ops *g, struct fs_op *op)
{
	struct fs_attr attr = {.ino = op->ino};

	if (op->kind != FS_OP_WRITE) {
		(void)!fs_lookup(g->state, op->dir, op->name, &attr);
	}
	(void)!fs_file_version(g->state, attr.ino, &op->if_version);
	op->if_version += maybe(g, 1);
	op->flags |= FS_IF_VERSION;
}

/* Add what FS_LEVEL_CONDITIONS brings to an operation of any kind. */
static void fill_conditions(struct replay_ops *g, struct fs_op *op,
			    uint32_t level, uint64_t session)
{
	if (level < FS_LEVEL_CONDITIONS) {
		return;
	}
	g->tree.has_quotas = level >= FS_LEVEL_QUOTAS;
	g->tree.quota_bytes_max = QUOTA_BYTES;
	if (below(g, 6) == 0) { /* runs and registrations need several steps */
		uint64_t kind =
			FS_OP_RUN_CHECK +
			below(g, FS_OP_UNREGISTER - FS_OP_RUN_CHECK + 1);

		*op = (struct fs_op){.kind = (enum fs_op_kind)kind};
		buffer_reset(&g->data);
	} else if (level > FS_LEVEL_CONDITIONS && below(g, 12) == 0) {
		*op = (struct fs_op){.kind = FS_OP_UNREGISTER +
					     1}; /* RECLAIM */
		buffer_reset(&g->data);
	}
	fill_new_kind(g, op, session);
	if (level > FS_LEVEL_CONDITIONS) {
		fill_level_6(g, op);
		fill_level_7(g, op, level);
	}
	if ((op->kind == FS_OP_SET || op->kind == FS_OP_UNLINK ||
	     op->kind == FS_OP_WRITE) &&
	    below(g, 5) == 0) {
		fill_if_version(g, op);
	} else if (op->kind == FS_OP_SET) {
		op->flags |= maybe(g, FS_EXCL);
	}
	if (below(g, 20) == 0) {
		fs_caller_fence_add(&op->caller_fence, any_flock(g, session));
	}
	if (op->kind == FS_OP_PATCH || op->kind == FS_OP_SETATTR) {
		op->version = below(g, 3) == 0 ? below(g, 5000) : 0;
	}
	if (op->kind == FS_OP_PATCH || op->kind == FS_OP_CREATE ||
	    op->kind == FS_OP_WRITE) {
		op->flags |= maybe(g, FS_UNCLOSED);
	}
	if (op->kind != FS_OP_PURGE && op->kind != FS_OP_FORGET &&
	    op->kind != FS_OP_COUNT_ORPHANS &&
	    (op->kind == FS_OP_CLOSE || below(g, 10) == 0)) {
		op->closed[op->closed_count++] = any_file(g);
	}
}

static bool is_filling(struct replay_ops *g, uint64_t dir)
{
	struct staging record;

	return staging_get(g->state, dir, &record) == 0 &&
	       record.state == STAGING_FILLING;
}

static struct fs_op any_item(struct replay_ops *g, uint64_t dir,
			     struct bytes name)
{
	if (below(g, 3) == 0) {
		return (struct fs_op){FS_OP_MKDIR, .dir = dir, .name = name};
	}
	return (struct fs_op){FS_OP_SET, .dir = dir, .name = name,
			      .data = name};
}

static struct bytes any_short_name(struct replay_ops *g)
{
	return bytes_of(&"abc"[below(g, 3)], 1);
}

/* Return the next step towards an edit of dir. It puts one name, and may remove another. */
static struct fs_op edit_step(struct replay_ops *g, uint64_t dir)
{
	struct fs_edited_directory d = {.ino = dir, .staging = g->staging};
	struct bytes item = bytes_of_text("1");
	struct fs_attr attr;

	if (!is_filling(g, g->staging)) {
		return (struct fs_op){.kind = FS_OP_STAGE};
	}
	if (fs_lookup(g->state, g->staging, item, &attr) != 0) {
		return any_item(g, g->staging, item);
	}
	d.name_count = 1 + (uint32_t)below(g, 2);
	d.has_rights = below(g, 3) == 0;
	d.mode = (uint32_t)below(g, 01000);
	fs_edits_add_directory(&g->data, &d);
	for (uint32_t i = 0; i < d.name_count; i++) {
		fs_edits_add(&g->data, (struct fs_edit){i == 0 ? 1 : 0,
							any_short_name(g)});
	}
	return (struct fs_op){FS_OP_EDIT, .dir = FS_ROOT,
			      .staging_dir = g->staging,
			      .version = below(g, 4) == 0 ? 0 : UINT64_MAX,
			      .data = buffer_bytes(&g->data)};
}

/* Return an operation that fills, names or removes a tag. */
static struct fs_op tag_step(struct replay_ops *g)
{
	struct bytes name = any_short_name(g);
	struct fs_attr copy = {.ino = g->tag_top};
	struct fs_op op;

	if (!is_filling(g, g->tag_top)) {
		return (struct fs_op){.kind = FS_OP_STAGE, .flags = FS_IN_TAG};
	}
	switch (below(g, 5)) {
	case 0:
		return (struct fs_op){FS_OP_UNTAG, .name = name};
	case 1:
		return (struct fs_op){FS_OP_TAG, maybe(g, FS_IF_OWNER),
				      .name = name, .staging_dir = g->tag_top,
				      .data = bytes_of_text("/a")};
	case 2:
		(void)!fs_lookup(g->state, g->tag_top, name, &copy);
		tag_mark_encode(&(struct tag_mark){.copy = copy.ino,
						   .source = any_file(g)},
				&g->data);
		return (struct fs_op){FS_OP_MARK_COPIES, FS_IN_TAG,
				      .staging_dir = g->tag_top,
				      .data = buffer_bytes(&g->data)};
	default:
		op = any_item(g, g->tag_top, name);
		op.flags = FS_IN_TAG;
		return op;
	}
}

/* Return an operation that takes or ends a turn, or the mark of a program. */
static struct fs_op use_step(struct replay_ops *g)
{
	static const enum fs_op_kind kinds[] = {FS_OP_ASK_TURN, FS_OP_PASS_TURN,
						FS_OP_EXECUTE};
	struct fs_op op = {.kind = kinds[below(g, COUNT_OF(kinds))]};

	op.ino = any_file(g);
	op.flags = op.kind == FS_OP_EXECUTE ? maybe(g, FS_UNUSED) : 0;
	return op;
}

/* Return an operation that stores, asks or forgets the report of a named watch. */
static struct fs_op reload_step(struct replay_ops *g)
{
	struct fs_op op = {FS_OP_RELOAD, .name = any_short_name(g)};
	struct fs_reload report = {.path = "/a"};

	op.new_name = any_short_name(g);
	if (below(g, 3) == 0) {
		op.mode = below(g, 2) == 0 ? FS_RELOAD_ASK : FS_RELOAD_FORGET;
		return op;
	}
	report.phase = (enum fs_reload_phase)below(g, FS_RELOAD_DONE + 1);
	report.status = (uint16_t)maybe(g, 1);
	report.answered = below(g, 5);
	buffer_reset(&g->data);
	fs_reload_encode(&report, &g->data);
	op.flags = maybe(g, FS_EXCL);
	op.data = buffer_bytes(&g->data);
	return op;
}

/* Add the conditions that level 8 brings to an operation of any kind. */
static void fill_level_8(struct replay_ops *g, struct fs_op *op)
{
	struct fs_attr file = {};

	if ((op->flags & FS_KILLPRIV) && op->kind != FS_OP_SETXATTR) {
		op->flags |= maybe(g, FS_CHECK_GROUP);
	}
	if (op->kind == FS_OP_SETATTR || op->kind == FS_OP_SETXATTR ||
	    op->kind == FS_OP_REMOVEXATTR) {
		op->flags |= maybe(g, FS_IF_OWNER);
	} else if (op->kind == FS_OP_WRITE) {
		(void)!fs_getattr(g->state, op->ino, &file);
		op->size = file.size + maybe(g, 1);
		op->flags |= maybe(g, FS_AT_SIZE);
		op->flags |= maybe(g, FS_UNFINISHED);
		op->flags |= maybe(g, FS_YIELDS);
	} else if (op->kind == FS_OP_PATCH && below(g, 2) == 0) {
		op->if_digest = fs_patch_digest(0, bytes_of_text("abcd"),
						(uint8_t[4]){});
	} else if (op->kind == FS_OP_COPY) {
		op->version = below(g, 5000);
	}
}

static enum fs_op_kind last_kind(uint32_t level)
{
	return level >= FS_LEVEL_HISTORY ? last_kind_after_history(level)
	       : level >= FS_LEVEL_POSIX ? FS_OP_LIMITS
					 : FS_OP_PURGE;
}

/* Return an operation of a kind that came after level 2. */
static struct fs_op later_op(struct replay_ops *g, uint32_t level, uint64_t dir)
{
	uint64_t kind = FS_OP_LOCK + below(g, last_kind(level) - FS_OP_PURGE);
	struct fs_op op = {.ino = any_file(g)};

	op.kind = below(g, 4) == 0 ? FS_OP_LOCK : (enum fs_op_kind)kind;
	buffer_reset(&g->data);
	if (op.kind < FS_OP_GRANT) {
		fill_lock(g, &op);
	} else if (op.kind >= FS_OP_ALLOCATE && op.kind <= FS_OP_COPY) {
		fill_range(g, &op);
	} else if (op.kind == FS_OP_SETXATTR || op.kind == FS_OP_REMOVEXATTR) {
		fill_xattr(g, &op, dir);
	} else if (op.kind == FS_OP_LIMITS) {
		fill_limits(g, &op, level);
	} else {
		fill_history(g, &op, dir);
	}
	return op;
}

struct fs_op replay_ops_next(struct replay_ops *g, struct kv_reader *state,
			     uint32_t level, uint64_t session)
{
	struct fs_op op = treegen_next(&g->tree);

	g->state = state;
	if (level < FS_LEVEL_POSIX) {
		return op;
	}
	if (level >= FS_LEVEL_UNDO && below(g, 5) == 0) {
		buffer_reset(&g->data);
		return below(g, 2) == 0
			       ? edit_step(g, op.dir != 0 ? op.dir : FS_ROOT)
			       : tag_step(g);
	}
	if (level >= FS_LEVEL_UNDO && below(g, 15) == 0) {
		return below(g, 2) == 0 ? use_step(g) : reload_step(g);
	}
	op.umask = maybe(g, 027);
	if (below(g, 5) < 2) {
		op = later_op(g, level, op.dir);
	} else if (g->staging != 0 && below(g, 5) == 0) {
		op.dir = g->staging;
		if (op.kind == FS_OP_UNLINK || op.kind == FS_OP_RMDIR) {
			op.flags = maybe(g, FS_DISCARDED);
		}
	} else if (op.kind == FS_OP_WRITE || op.kind == FS_OP_SETATTR) {
		op.ino = any_file(g);
		op.flags |= maybe(g, FS_KILLPRIV);
	}
	fill_conditions(g, &op, level, session);
	if (level >= FS_LEVEL_UNDO && below(g, 3) == 0) {
		fill_level_8(g, &op);
	}
	if (below(g, 10) == 0) { /* it may have lost its lock */
		op.fence = session + below(g, 2);
	}
	op.origin = (struct fs_origin){.node = "n1", .process = "cp"};
	op.origin.uid = (uint32_t)below(g, 3);
	op.origin.is_mount = below(g, 4) != 0;
	return op;
}

static void learn_later(struct replay_ops *g, const struct fs_op *op,
			const struct fs_result *result)
{
	if (op->kind == FS_OP_STAGE) {
		g->staging = result->attr.ino;
	} else if (result->created && S_ISREG(result->attr.mode) &&
		   result->attr.ino % 4 == 0) {
		g->files[result->attr.ino / 4 % COUNT_OF(g->files)] =
			result->attr.ino;
	}
}

bool replay_ops_is_fatal(struct bytes operation, uint32_t level)
{
	struct fs_op op;
	int rc = fs_op_decode(operation, &op);

	return level > 1 &&
	       (rc == STATUS_VERSION || (rc == 0 && fs_op_level(&op) > level));
}

void replay_ops_learn(struct replay_ops *g, const struct fs_op *op,
		      const struct fs_result *result)
{
	if (result->error == 0) {
		g->succeeded |= 1ULL << op->kind;
	}
	/* Other operations never name what is in a tag (fs/tree/tags/tag.h, TG3). */
	if ((op->flags & FS_IN_TAG) != 0 || op->kind == FS_OP_UNTAG) {
		g->tag_top =
			op->kind == FS_OP_STAGE ? result->attr.ino : g->tag_top;
		return;
	}
	treegen_learn(&g->tree, op, result);
	if (result->error == 0) {
		learn_later(g, op, result);
	}
}

int replay_ops_missed(const struct replay_ops *g, uint32_t level)
{
	for (int kind = FS_OP_CREATE; kind <= (int)last_kind(level); kind++) {
		if ((g->succeeded >> kind & 1) == 0) {
			return kind;
		}
	}
	return 0;
}
