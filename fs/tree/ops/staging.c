/* SPDX-License-Identifier: Apache-2.0 */
/* staging.c - the records:
 *
 *   of a staging directory      of a boundary
 *    0  1  version              0  1  version
 *    1  1  state                1  7  zero
 *    2  1  is a tag             8  8  cookie
 *    3  1  is edited
 *    4  4  zero
 *    8  8  log index
 *   16  8  stamp (kv_at_stamp_ns())
 *   24  8  target
 *   32  8  end_above, or rival_index
 *   40  8  end_max */
#include "fs/tree/ops/staging.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/tree/change.h"
#include "fs/tree/records/key.h"
#include "fs/tree/tags/tag_record.h"

enum {
	STAGING_BYTES = 48,
	BOUNDARY_BYTES = 16,
	NUMBER_KEY_BYTES = 9,
};

static int decode(struct bytes key, struct bytes value, struct staging *record)
{
	if (key.size != NUMBER_KEY_BYTES ||
	    record_check(value, STAGING_BYTES) != 0 ||
	    value.data[1] < STAGING_FILLING || value.data[1] > STAGING_TAGGED) {
		return -EUCLEAN;
	}
	*record = (struct staging){
		.ino = key_first(key),
		.state = (enum staging_state)value.data[1],
		.is_tag = value.data[2] != 0,
		.is_edited = value.data[3] != 0,
		.index = get_le64(value.data + 8),
		.time_ns = get_le64(value.data + 16),
		.target = get_le64(value.data + 24),
		.end_above = get_le64(value.data + 32),
		.end_max = get_le64(value.data + 40),
	};
	return 0;
}

int staging_get(struct kv_reader *r, uint64_t ino, struct staging *record)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key memory;
	struct bytes key = key_number(&memory, KEY_STAGING, ino);
	int rc = record_get(r, key, STAGING_BYTES, &value, -ECANCELED);

	return rc != 0 ? rc : decode(key, buffer_bytes(&value), record);
}

void staging_put(struct kv_batch *b, const struct staging *record)
{
	uint8_t value[STAGING_BYTES] = {RECORD_VERSION, (uint8_t)record->state,
					record->is_tag, record->is_edited};
	struct key key;

	put_le64(value + 8, record->index);
	put_le64(value + 16, record->time_ns);
	put_le64(value + 24, record->target);
	put_le64(value + 32, record->end_above);
	put_le64(value + 40, record->end_max);
	kv_put(b, key_number(&key, KEY_STAGING, record->ino),
	       bytes_of(value, sizeof value));
}

void staging_remove(struct change *c, struct inode *directory)
{
	struct key key;

	kv_remove(c->b, key_number(&key, KEY_STAGING, directory->attr.ino));
	change_unlink(c, directory);
}

struct visitor {
	bool (*visit)(void *context, const struct staging *record);
	void *context;
	int rc;
};

static bool on_record(void *context, struct bytes key, struct bytes value)
{
	struct visitor *v = context;
	struct staging record;

	v->rc = decode(key, value, &record);
	return v->rc == 0 && v->visit(v->context, &record);
}

int staging_each(struct kv_reader *r,
		 bool (*visit)(void *context, const struct staging *record),
		 void *context)
{
	struct visitor v = {visit, context, 0};
	struct key key;
	struct bytes all = key_all(&key, KEY_STAGING);
	int rc = kv_scan(r, all, all, on_record, &v);

	return rc != 0 ? record_error(rc) : v.rc;
}

int staging_find_top(struct kv_reader *r, uint64_t dir, uint64_t *top)
{
	for (unsigned i = 0; i <= STAGING_DEPTH_MAX; i++) {
		int rc;

		*top = dir;
		rc = fs_parent(r, *top, &dir);
		if (rc != 0 || dir == 0 || *top == FS_ROOT) {
			return rc == -ESTALE ? -ENOENT : rc;
		}
	}
	return -ELOOP;
}

int staging_require_below(struct kv_reader *r, uint64_t top, uint64_t dir)
{
	for (unsigned i = 0; dir != top; i++) {
		int rc;

		if (dir == 0 || dir == FS_ROOT) {
			return -EXDEV;
		}
		if (i == STAGING_DEPTH_MAX) {
			return -ELOOP;
		}
		rc = fs_parent(r, dir, &dir);
		if (rc != 0) {
			return rc;
		}
	}
	return 0;
}

int staging_require_discarded(struct kv_reader *r, uint64_t dir)
{
	struct staging record;
	uint64_t top;
	int rc = staging_find_top(r, dir, &top);

	if (rc == 0) {
		rc = staging_get(r, top, &record);
	}
	return rc == 0 && record.state != STAGING_DISCARDED ? -ECANCELED : rc;
}

/* --- Operations ----------------------------------------------------------- */

int op_stage(struct change *c)
{
	CLEANUP(inode_deinit) struct inode nowhere = {};
	CLEANUP(inode_deinit) struct inode directory = {};
	struct fs_attr target = {};
	int rc = c->op->flags & FS_QUOTA ? fs_getattr(c->r, c->op->dir, &target)
					 : 0;

	nowhere.attr.quota = target.quota;
	if (rc == 0) {
		rc = change_make(c, &nowhere, S_IFDIR, &directory);
	}
	if (rc != 0) {
		return rc;
	}
	inode_put(c->b, &directory);
	staging_put(c->b,
		    &(struct staging){.ino = directory.attr.ino,
				      .state = STAGING_FILLING,
				      .is_tag = (c->op->flags & FS_IN_TAG) != 0,
				      .index = c->at->index,
				      .time_ns = kv_at_stamp_ns(c->at)});
	change_result(c, &directory);
	return 0;
}

/* The proposer names the target that it knows of. If a REPLACE is applied
 * between the proposal and the DISCARD, the DISCARD fails, and readers keep the
 * old content. */
int op_discard(struct change *c)
{
	CLEANUP(inode_deinit) struct inode directory = {};
	struct staging record;
	int rc = staging_get(c->r, c->op->staging_dir, &record);

	if (rc != 0 || record.target != c->op->dir ||
	    record.state == STAGING_TAGGED) {
		return rc != 0 ? rc : -ECANCELED;
	}
	rc = change_counters(c);
	if (rc == 0) {
		rc = inode_get(c->r, record.ino, &directory);
	}
	if (rc == 0 && directory.attr.size == 0) {
		staging_remove(c, &directory);
		if (record.is_tag) {
			tag_record_remove_origin(c->b, record.ino);
		}
	} else if (rc == 0) {
		record.state = STAGING_DISCARDED;
		staging_put(c->b, &record);
	}
	return rc == -ESTALE ? -EUCLEAN : rc;
}

/* --- Listings (SD3) ------------------------------------------------------- */

int staging_get_boundary(struct kv_reader *r, uint64_t dir, uint64_t *cookie)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key key;
	int rc = record_get(r, key_number(&key, KEY_BOUNDARY, dir),
			    BOUNDARY_BYTES, &value, -ENOENT);

	*cookie = rc == 0 ? get_le64(value.data + 8) : 0;
	return rc == -ENOENT ? 0 : rc;
}

void staging_put_boundary(struct kv_batch *b, uint64_t dir, uint64_t cookie)
{
	uint8_t value[BOUNDARY_BYTES] = {RECORD_VERSION};
	struct key key;

	put_le64(value + 8, cookie);
	kv_put(b, key_number(&key, KEY_BOUNDARY, dir),
	       bytes_of(value, sizeof value));
}

struct listing {
	uint64_t dir;
	uint64_t end;
	uint64_t source;
};

static bool find_source(void *context, const struct staging *record)
{
	struct listing *l = context;

	if (record->state == STAGING_RETIRED && record->target == l->dir &&
	    record->end_above < l->end && l->end <= record->end_max) {
		l->source = record->ino;
	}
	return l->source == 0;
}

int fs_listing_source(struct kv_reader *r, uint64_t dir, uint64_t end,
		      uint64_t *source)
{
	struct listing l = {dir, end, 0};
	uint64_t boundary;
	int rc = staging_get_boundary(r, dir, &boundary);

	*source = dir;
	if (rc == 0 && end != 0 && end <= boundary) {
		rc = staging_each(r, find_source, &l);
		*source = l.source;
	}
	return rc;
}

/* --- Garbage collection --------------------------------------------------- */

/* The leader proposes an ordinary UNLINK or RMDIR for each name, so read leases
 * and open files are treated as for rm -r. A directory that some node has open
 * is left whole. Errors are ignored, because the next run tries again. */

/* A directory on the way from the staging directory to the present name. */
struct level {
	uint64_t dir;
	uint64_t cookie; /* of the last name that was visited */
	bool is_kept;	 /* a directory below it is open */
	bool is_lifted;	 /* it is moved to the top */
	size_t name_size;
	uint8_t name[LIMIT_NAME_BYTES];
};

struct sweep {
	const struct kv_gc *t;
	unsigned budget; /* proposals left */
	/* All nodes have reported what they hold of this staging directory. */
	bool is_reported;
	uint32_t flags;	     /* that each operation in it has */
	struct buffer stack; /* an array of struct level */
	struct buffer encoded;
};

static void propose(struct sweep *s, struct fs_op *op)
{
	op->flags |= s->flags;
	if (s->budget > 0) {
		s->budget--;
		buffer_reset(&s->encoded);
		fs_op_encode(op, &s->encoded);
		s->t->propose(s->t, buffer_bytes(&s->encoded));
	}
}

static struct level *deepest(const struct sweep *s)
{
	return (struct level *)(void *)(s->stack.data + s->stack.size) - 1;
}

static void remove_name(struct sweep *s, enum fs_op_kind kind,
			struct bytes name)
{
	propose(s, &(struct fs_op){.kind = kind,
				   .flags = FS_DISCARDED,
				   .dir = deepest(s)->dir,
				   .name = name});
}

/* Return the highest directory to which a name of the deepest one can be moved. */
static struct level *highest(const struct sweep *s)
{
	struct level *first = (struct level *)(void *)s->stack.data;
	struct fs_quota quota;

	if (fs_quota_of(s->t->reader, deepest(s)->dir, &quota) == 0) {
		for (struct level *l = first; l <= deepest(s); l++) {
			if (l->dir == quota.top) {
				return l;
			}
		}
	}
	return first;
}

/* Each removal follows the parents of its directory to see that it is discarded.
 * Moving deep directories to the top keeps that way short. If the name is taken,
 * it is tried again when that has been removed. Return false if the directory is
 * in the highest one already. */
static bool lift(struct sweep *s, const struct fs_dirent *entry)
{
	struct level *top = highest(s);
	char name[sizeof "18446744073709551615"];

	if (top == deepest(s)) {
		return false;
	}
	snprintf(name, sizeof name, "%" PRIu64, entry->ino);
	propose(s, &(struct fs_op){.kind = FS_OP_RENAME,
				   .flags = FS_DISCARDED | FS_NOREPLACE,
				   .dir = deepest(s)->dir,
				   .name = entry->name,
				   .new_dir = top->dir,
				   .new_name = bytes_of_text(name)});
	top->is_kept = true; /* the next run removes it there */
	return true;
}

static bool on_entry(void *context, const struct fs_dirent *entry)
{
	struct sweep *s = context;
	struct level below = {.dir = entry->ino, .name_size = entry->name.size};

	deepest(s)->cookie = entry->cookie;
	if (!S_ISDIR(entry->type)) {
		remove_name(s, FS_OP_UNLINK, entry->name);
		return s->budget > 0;
	}
	if (!s->is_reported || s->t->held(s->t, entry->ino) ||
	    s->stack.size > STAGING_DEPTH_MAX * sizeof below) {
		deepest(s)->is_kept = true;
		return true;
	}
	if (s->stack.size / sizeof below % STAGING_LIFT_DEPTH == 0) {
		below.is_lifted = lift(s, entry);
	}
	memcpy(below.name, entry->name.data, entry->name.size);
	buffer_append(&s->stack, &below, sizeof below);
	return false;
}

static void ascend(struct sweep *s)
{
	struct level done = *deepest(s);

	s->stack.size -= sizeof done;
	if (done.is_lifted) {
		return;
	}
	if (done.is_kept) {
		deepest(s)->is_kept = true;
	} else {
		remove_name(s, FS_OP_RMDIR,
			    bytes_of(done.name, done.name_size));
	}
}

/* Return whether the directory will be empty after the proposals. */
static bool empty_directory(struct sweep *s, uint64_t ino)
{
	struct level top = {.dir = ino};

	buffer_reset(&s->stack);
	buffer_append(&s->stack, &top, sizeof top);
	while (s->budget > 0) {
		size_t size = s->stack.size;

		if (fs_readdir(s->t->reader, deepest(s)->dir,
			       deepest(s)->cookie, UINT64_MAX, on_entry,
			       s) != 0) {
			return false;
		}
		if (s->stack.size == sizeof top) {
			return !deepest(s)->is_kept;
		}
		if (s->stack.size == size) {
			ascend(s);
		}
	}
	return false;
}

/* As for an orphan, the nodes get time to report what they hold. A program may
 * keep the target open forever, so an open target counts only for
 * LIMIT_OLD_LISTING_MS. */
static bool is_in_use(const struct kv_gc *t, const struct staging *record)
{
	uint64_t age_ms = age_of_ms(t->now_ns, record->time_ns);

	if (record->index > t->applied_everywhere || age_ms < LIMIT_ORPHAN_MS) {
		return true;
	}
	if (record->state == STAGING_FILLING) {
		return t->held(t, record->ino);
	}
	return age_ms < LIMIT_OLD_LISTING_MS && t->held(t, record->target);
}

static bool on_directory(void *context, const struct staging *record)
{
	struct sweep *s = context;

	if (record->state == STAGING_TAGGED) {
		return true;
	}
	s->flags = record->is_tag ? FS_IN_TAG : 0;
	s->is_reported = record->index <= s->t->applied_everywhere;
	if (record->state == STAGING_DISCARDED ? empty_directory(s, record->ino)
					       : !is_in_use(s->t, record)) {
		propose(s, &(struct fs_op){.kind = FS_OP_DISCARD,
					   .staging_dir = record->ino,
					   .dir = record->target});
	}
	return s->budget > 0;
}

void staging_gc(const struct kv_gc *t)
{
	struct sweep s = {.t = t, .budget = STAGING_PROPOSALS_PER_GC};
	int rc = staging_each(t->reader, on_directory, &s);

	(void)rc;
	buffer_deinit(&s.stack);
	buffer_deinit(&s.encoded);
}

/* --- Checking ------------------------------------------------------------- */

struct check {
	struct kv_reader *r;
	bool is_sound;
	uint64_t ino; /* of the last record that was examined */
};

static bool check_directory(void *context, const struct staging *record)
{
	struct check *k = context;
	CLEANUP(inode_deinit) struct inode directory = {};

	k->ino = record->ino;
	k->is_sound = inode_get(k->r, record->ino, &directory) == 0 &&
		      inode_is_dir(&directory) && directory.attr.nlink > 0 &&
		      directory.parent == 0;
	return k->is_sound;
}

static bool check_boundary(void *context, struct bytes key, struct bytes value)
{
	struct check *k = context;
	uint64_t end;

	k->ino = key_first(key);
	k->is_sound = key.size == NUMBER_KEY_BYTES &&
		      record_check(value, BOUNDARY_BYTES) == 0 &&
		      fs_dir_end(k->r, key_first(key), &end) == 0 &&
		      get_le64(value.data + 8) < end;
	return k->is_sound;
}

int staging_check(struct kv_reader *r, struct buffer *problem)
{
	struct check k = {.r = r, .is_sound = true};
	struct key key;
	struct bytes all = key_all(&key, KEY_BOUNDARY);
	int rc = staging_each(r, check_directory, &k);

	if (!k.is_sound) {
		buffer_printf(
			problem,
			"SD1: a record of no staging directory: inode %" PRIu64,
			k.ino);
		return -EUCLEAN;
	}
	if (rc == 0) {
		rc = record_error(kv_scan(r, all, all, check_boundary, &k));
	}
	if (!k.is_sound) {
		buffer_printf(
			problem,
			"SD3: a boundary fits no directory: inode %" PRIu64,
			k.ino);
		return -EUCLEAN;
	}
	return rc;
}
