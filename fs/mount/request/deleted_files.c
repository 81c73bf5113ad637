/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request/deleted_files.h"

#include "base/mem.h"
#include "fs/mount/request/mount_internal.h"
#include "fs/tree/records/quota.h"

struct deleted_file {
	uint64_t ino;
	uint64_t quota;
	uint64_t bytes;
};

/* Only the callback of kv_watch() uses this, and its calls do not overlap. */
struct deleted_files {
	struct mount *mount;
	size_t count;
	struct deleted_file at[FS_PURGE_MAX]; /* oldest first */
};

static bool is_known(struct mount *m, uint64_t ino)
{
	return kernel_inodes_has(&m->inodes, ino) ||
	       handles_is_open(&m->handles, ino);
}

/* O_PATH, a working directory or a bind mount holds a file without a handle. Only when
 * the kernel has dropped its names is it certain that the file is not merely cached. */
static bool is_held(struct mount *m, uint64_t ino)
{
	struct kernel_name name;

	return handles_is_open(&m->handles, ino) ||
	       (kernel_inodes_has(&m->inodes, ino) &&
		!kernel_inodes_name(&m->inodes, ino, 0, &name));
}

static void remove_at(struct deleted_files *d, size_t i)
{
	d->count--;
	memmove(&d->at[i], &d->at[i + 1], (d->count - i) * sizeof d->at[0]);
}

static void remove_file(struct deleted_files *d, uint64_t ino)
{
	for (size_t i = d->count; i-- > 0;) {
		if (d->at[i].ino == ino) {
			remove_at(d, i);
		}
	}
}

/* Have the files of op counted, and take them off the list. */
static void propose(struct deleted_files *d, const struct fs_op *op)
{
	struct mount *m = d->mount;
	CLEANUP(buffer_deinit) struct buffer encoded = {};

	for (size_t i = 0; i < op->ino_count; i++) {
		remove_file(d, op->inos[i]);
	}
	fs_op_encode(op, &encoded);
	(void)kv_propose(m->kv, buffer_bytes(&encoded),
			 clock_ms() + m->config.timeout_ms, nullptr, nullptr);
}

static void make_room(struct deleted_files *d)
{
	for (size_t i = d->count; i-- > 0;) {
		if (!is_known(d->mount, d->at[i].ino)) {
			remove_at(d, i);
		}
	}
	if (d->count < COUNT_OF(d->at)) {
		return;
	}
	if (is_held(d->mount, d->at[0].ino)) {
		propose(d, &(struct fs_op){.kind = FS_OP_COUNT_ORPHANS,
					   .inos = {d->at[0].ino},
					   .ino_count = 1});
	} else {
		remove_at(d, 0);
	}
}

/* The newest file is left out of the sum, because the kernel reports a close only after
 * close(2) has returned. So it takes two late reports to count files that nobody holds. */
static void count_if_above_limit(struct deleted_files *d,
				 const struct fs_quota *quota)
{
	struct fs_op op = {.kind = FS_OP_COUNT_ORPHANS};
	struct usage_part older = {};

	for (size_t i = 0; i < d->count; i++) {
		if (d->at[i].quota != quota->number ||
		    !is_held(d->mount, d->at[i].ino)) {
			continue;
		}
		op.inos[op.ino_count++] = d->at[i].ino;
		if (i + 1 < d->count) {
			older.bytes += d->at[i].bytes;
			older.inodes++;
		}
	}
	if ((quota->max.bytes != 0 && older.bytes > quota->max.bytes) ||
	    (quota->max.inodes != 0 && older.inodes > quota->max.inodes)) {
		propose(d, &op);
	}
}

/* A removal notifies of the entry, and a rename of the attributes of what it replaces. */
static void on_notification(void *context, uint64_t, struct bytes encoded)
{
	struct deleted_files *d = context;
	struct mount *m = d->mount;
	struct fs_notification n;
	struct fs_quota quota;
	struct fs_attr attr;

	if (fs_notification_decode(encoded, &n) != 0 ||
	    (n.kind != FS_NOTIFICATION_ENTRY &&
	     n.kind != FS_NOTIFICATION_ATTR) ||
	    !is_known(m, n.ino) ||
	    fs_getattr(kv_newest(m->kv), n.ino, &attr) != 0 || attr.nlink > 0 ||
	    fs_quota_charged(&attr) == 0 ||
	    fs_quota_of(kv_newest(m->kv), n.ino, &quota) != 0 ||
	    atomic_load(&m->common.stopping) || mount_has_left(&m->common)) {
		return;
	}
	remove_file(d, n.ino);
	make_room(d);
	d->at[d->count++] =
		(struct deleted_file){n.ino, quota.number, attr.blocks * 512};
	count_if_above_limit(d, &quota);
}

struct deleted_files *deleted_files_start(struct mount *m)
{
	struct deleted_files *d = mem_zalloc(sizeof *d);

	d->mount = m;
	kv_watch(m->kv, on_notification, d);
	return d;
}

void deleted_files_stop(struct deleted_files *d)
{
	kv_unwatch(d->mount->kv, on_notification, d);
	mem_free(d);
}
