/* SPDX-License-Identifier: Apache-2.0 */
/* faultdisk.c - the operations of a faultdisk, and the faults in them.
 *
 * The directory consists of the visible names, the durable names, and the
 * changes by which the two differ. The content of a file is kept in the same
 * way (faultdisk_file.h). A crash makes some of the changes durable and
 * discards the others. */
#include "tests/lib/fakes/faultdisk.h"

#include <errno.h>
#include <pthread.h>
#include <string.h>

#include "base/mem.h"
#include "base/status.h"
#include "tests/lib/fakes/faultdisk_file.h"

struct faultdisk {
	struct disk disk;
	pthread_mutex_t mutex; /* guards everything below */
	pthread_cond_t held_changed;
	LIST_HEAD(, inode) inodes;
	struct names now;
	struct names durable;
	struct change changes[NAMES_MAX];
	size_t change_count;
	unsigned calls;
	unsigned fail_at; /* number of the call that fails; 0: none */
	unsigned dark_at;
	unsigned queries_to_failure; /* 0: none fails */
	const struct inode *unreadable;
	uint64_t unreadable_at;
	int fail_status;
	bool is_dark;
	uint64_t limit;
	uint64_t quota;
	bool copies_on_write;
	enum faultdisk_direct direct;
	struct faultdisk_written written;
	const struct inode *hold;
	const struct inode *hold_reads;
	unsigned held;
};

struct disk_file {
	struct faultdisk *f;
	struct inode *inode;
	bool is_direct;
};

/* The mutex is held, or no other thread uses f. */
static void forget_changes(struct faultdisk *f)
{
	while (f->change_count > 0) {
		struct change *c = &f->changes[--f->change_count];

		mem_free(c->from);
		mem_free(c->to);
	}
}

/* Free the files without a name that are not open. There must be no changes,
 * because they may refer to such a file. */
static void free_unused(struct faultdisk *f)
{
	struct inode *inode = LIST_FIRST(&f->inodes);

	CHECK(f->change_count == 0);
	while (inode != nullptr) {
		struct inode *next = LIST_NEXT(inode, link);

		if (inode->opens == 0 && !is_named(&f->now, inode)) {
			LIST_REMOVE(inode, link);
			inode_free(inode);
		}
		inode = next;
	}
}

/* --- The operations of raft/log/disk.h ------------------------------------ */

static void change(struct faultdisk *f, const char *from, const char *to,
		   struct inode *inode)
{
	struct change *c = &f->changes[f->change_count];

	CHECK(f->change_count++ < NAMES_MAX);
	*c = (struct change){
		.from = from != nullptr ? mem_strdup(from) : nullptr,
		.to = to != nullptr ? mem_strdup(to) : nullptr,
		.inode = inode,
	};
	names_change(&f->now, c);
}

static int broken(int status)
{
	errno = status == STATUS_NO_SPACE ? ENOSPC : EIO;
	return status;
}

/* Count a call. Return 0 or the status with which it fails. *in_part tells
 * whether a failed call may still take effect in part. */
static int count(struct faultdisk *f, bool *in_part)
{
	f->calls++;
	*in_part = !f->is_dark;
	if (f->is_dark || f->calls == f->dark_at) {
		f->is_dark = true;
		return broken(STATUS_IO);
	}
	if (f->calls == f->fail_at) {
		f->fail_at = 0;
		return broken(f->fail_status);
	}
	return 0;
}

/* Count a call that changes nothing. The mutex is not held. */
static bool query_fails(struct faultdisk *f)
{
	bool fails;

	pthread_mutex_lock(&f->mutex);
	fails = f->queries_to_failure > 0 && --f->queries_to_failure == 0;
	pthread_mutex_unlock(&f->mutex);
	if (fails) {
		errno = ENOMEM;
	}
	return fails;
}

static struct faultdisk *of(struct disk *d)
{
	return CONTAINER_OF(d, struct faultdisk, disk);
}

static int create(struct faultdisk *f, const char *name, struct inode **inode)
{
	bool in_part;
	int rc;

	if (names_find(&f->now, name) != nullptr) {
		return STATUS_EXISTS;
	}
	rc = count(f, &in_part);
	if (rc == 0 || (in_part && f->is_dark)) {
		*inode = mem_zalloc(sizeof **inode);
		LIST_INSERT_HEAD(&f->inodes, *inode, link);
		change(f, nullptr, name, *inode);
	}
	return rc;
}

static int op_open(struct disk *d, const char *name, bool is_new,
		   struct disk_file **file)
{
	struct faultdisk *f = of(d);
	struct inode *inode = nullptr;
	struct name *found;
	int rc = 0;

	if (!is_new && query_fails(f)) {
		return STATUS_IO;
	}
	pthread_mutex_lock(&f->mutex);
	if (is_new) {
		rc = create(f, name, &inode);
	} else {
		found = names_find(&f->now, name);
		if (found == nullptr) {
			rc = STATUS_NOT_FOUND;
		} else {
			inode = found->inode;
		}
	}
	if (rc == 0) {
		inode->opens++;
		*file = mem_alloc(sizeof **file);
		**file = (struct disk_file){.f = f, .inode = inode};
	}
	pthread_mutex_unlock(&f->mutex);
	return rc;
}

static int unsupported(void)
{
	errno = EINVAL;
	return STATUS_IO;
}

static int op_open_direct(struct disk *d, const char *name,
			  struct disk_file **file)
{
	int rc = of(d)->direct == FAULTDISK_DIRECT_NO_OPEN
			 ? unsupported()
			 : op_open(d, name, false, file);

	if (rc == 0) {
		(*file)->is_direct = true;
	}
	return rc;
}

static void op_close(struct disk_file *file)
{
	if (file != nullptr) {
		pthread_mutex_lock(&file->f->mutex);
		file->inode->opens--;
		pthread_mutex_unlock(&file->f->mutex);
		mem_free(file);
	}
}

static int op_size(struct disk_file *file, uint64_t *size)
{
	if (query_fails(file->f)) {
		return STATUS_IO;
	}
	pthread_mutex_lock(&file->f->mutex);
	*size = file->inode->now.size;
	pthread_mutex_unlock(&file->f->mutex);
	return 0;
}

/* Block for as long as *hold names inode; the mutex is held. */
static void wait_while_held(struct faultdisk *f, const struct inode **hold,
			    const struct inode *inode)
{
	while (*hold == inode) {
		f->held++;
		pthread_cond_broadcast(&f->held_changed);
		pthread_cond_wait(&f->held_changed, &f->mutex);
		f->held--;
	}
}

static int op_read(struct disk_file *file, uint64_t at, void *data, size_t size)
{
	const struct content *now = &file->inode->now;
	int rc = 0;

	if (query_fails(file->f)) {
		return STATUS_IO;
	}
	pthread_mutex_lock(&file->f->mutex);
	wait_while_held(file->f, &file->f->hold_reads, file->inode);
	if (at > now->size || size > now->size - at) {
		rc = STATUS_SHORT;
	} else if (file->inode == file->f->unreadable &&
		   at <= file->f->unreadable_at &&
		   file->f->unreadable_at < at + size) {
		rc = broken(STATUS_IO);
	} else if (size > 0) {
		memcpy(data, now->data + at, size);
	}
	pthread_mutex_unlock(&file->f->mutex);
	return rc;
}

static uint64_t used_bytes(struct faultdisk *f)
{
	struct inode *i;
	uint64_t total = 0;

	LIST_FOREACH (i, &f->inodes, link) {
		total += is_named(&f->now, i) ? i->now.size : 0;
	}
	return total;
}

static bool has_space(struct faultdisk *f, const struct inode *inode,
		      uint64_t at, size_t size)
{
	uint64_t end = at + size;
	uint64_t more = end > inode->now.size ? end - inode->now.size : 0;

	if (f->copies_on_write) {
		more = size;
	}
	return more == 0 || (used_bytes(f) + more <= f->limit &&
			     used_bytes(f) + more <= f->quota);
}

static int put(struct disk_file *file, uint64_t at, const void *data,
	       size_t size)
{
	struct faultdisk *f = file->f;
	bool in_part;
	int rc;

	pthread_mutex_lock(&f->mutex);
	rc = count(f, &in_part);
	if (rc == 0 && !has_space(f, file->inode, at, size)) {
		rc = broken(STATUS_NO_SPACE);
	}
	if (rc == 0 || (in_part && f->is_dark)) {
		writes_add(file->inode, at, data, size);
	} else if (in_part) {
		writes_add(file->inode, at, data, size / 2);
	}
	pthread_mutex_unlock(&f->mutex);
	return rc;
}

static int op_write(struct disk_file *file, uint64_t at, const void *data,
		    size_t size)
{
	struct faultdisk *f = file->f;

	if (file->is_direct &&
	    (f->direct == FAULTDISK_DIRECT_NO_WRITE ||
	     (at | size | (uintptr_t)data) % DISK_BLOCK_BYTES != 0)) {
		return unsupported();
	}
	pthread_mutex_lock(&f->mutex);
	*(file->is_direct ? &f->written.direct : &f->written.cached) += size;
	pthread_mutex_unlock(&f->mutex);
	return put(file, at, data, size);
}

static int op_sync(struct disk_file *file)
{
	struct faultdisk *f = file->f;
	bool in_part;
	int rc;

	pthread_mutex_lock(&f->mutex);
	wait_while_held(f, &f->hold, file->inode);
	rc = count(f, &in_part);
	if (rc == 0) {
		inode_sync(file->inode);
		file->inode->syncs++;
	} else if (!f->is_dark) {
		uint64_t seed = f->calls;

		inode_sync_failed(file->inode, &seed);
	}
	pthread_mutex_unlock(&f->mutex);
	return rc;
}

static void op_reread(struct disk_file *file)
{
	pthread_mutex_lock(&file->f->mutex);
	inode_reread(file->inode);
	pthread_mutex_unlock(&file->f->mutex);
}

/* If `to` is nullptr, the file is removed. */
static int rename_or_remove(struct disk *d, const char *from, const char *to)
{
	struct faultdisk *f = of(d);
	struct name *found;
	bool in_part;
	int rc;

	pthread_mutex_lock(&f->mutex);
	found = names_find(&f->now, from);
	rc = count(f, &in_part);
	if (found == nullptr) {
		rc = STATUS_NOT_FOUND;
	} else if (rc == 0 || (in_part && f->is_dark)) {
		change(f, from, to, found->inode);
	}
	pthread_mutex_unlock(&f->mutex);
	return rc;
}

static int op_rename(struct disk *d, const char *from, const char *to)
{
	return rename_or_remove(d, from, to);
}

static int op_remove(struct disk *d, const char *name)
{
	return rename_or_remove(d, name, nullptr);
}

static int op_sync_directory(struct disk *d)
{
	struct faultdisk *f = of(d);
	bool in_part;
	int rc;

	pthread_mutex_lock(&f->mutex);
	rc = count(f, &in_part);
	if (rc == 0) {
		names_copy(&f->durable, &f->now);
		forget_changes(f);
		free_unused(f);
	}
	pthread_mutex_unlock(&f->mutex);
	return rc;
}

static int op_list(struct disk *d,
		   void (*visit)(void *context, const char *name),
		   void *context)
{
	struct faultdisk *f = of(d);

	if (query_fails(f)) {
		return STATUS_IO;
	}
	pthread_mutex_lock(&f->mutex);
	for (size_t i = 0; i < f->now.count; i++) {
		visit(context, f->now.items[i].text);
	}
	pthread_mutex_unlock(&f->mutex);
	return 0;
}

static int op_allocate(struct disk *d, const char *name, uint64_t bytes)
{
	static const uint8_t zeros[64 << 10];
	struct disk_file *file;
	int rc = op_open(d, name, true, &file);

	if (rc != 0) {
		return rc;
	}
	for (uint64_t at = 0; rc == 0 && at < bytes; at += sizeof zeros) {
		uint64_t rest = bytes - at;

		rc = put(file, at, zeros,
			 rest < sizeof zeros ? (size_t)rest : sizeof zeros);
	}
	op_close(file);
	if (rc != 0) {
		(void)op_remove(d, name);
	}
	return rc;
}

static int op_space(struct disk *d, uint64_t *free, uint64_t *total)
{
	struct faultdisk *f = of(d);
	uint64_t used;

	pthread_mutex_lock(&f->mutex);
	used = used_bytes(f);
	*total = f->limit;
	*free = used < f->limit ? f->limit - used : 0;
	pthread_mutex_unlock(&f->mutex);
	return 0;
}

static void op_free(struct disk *)
{
}

static const struct disk_ops faultdisk_ops = {
	.open = op_open,
	.open_direct = op_open_direct,
	.close = op_close,
	.size = op_size,
	.read = op_read,
	.write = op_write,
	.sync = op_sync,
	.reread = op_reread,
	.rename = op_rename,
	.remove = op_remove,
	.sync_directory = op_sync_directory,
	.list = op_list,
	.allocate = op_allocate,
	.space = op_space,
	.free = op_free,
};

/* --- Lifecycle ------------------------------------------------------------ */

struct faultdisk *faultdisk_new(void)
{
	struct faultdisk *f = mem_zalloc(sizeof *f);

	f->disk.ops = &faultdisk_ops;
	f->limit = f->quota = UINT64_MAX;
	LIST_INIT(&f->inodes);
	CHECK(pthread_mutex_init(&f->mutex, nullptr) == 0);
	CHECK(pthread_cond_init(&f->held_changed, nullptr) == 0);
	return f;
}

void faultdisk_free(struct faultdisk *f)
{
	if (f == nullptr) {
		return;
	}
	forget_changes(f);
	names_clear(&f->now);
	names_clear(&f->durable);
	free_unused(f);
	CHECK(LIST_EMPTY(&f->inodes)); /* none is open */
	pthread_mutex_destroy(&f->mutex);
	pthread_cond_destroy(&f->held_changed);
	mem_free(f);
}

struct faultdisk *faultdisk_copy(struct faultdisk *f)
{
	struct faultdisk *copy = faultdisk_new();

	pthread_mutex_lock(&f->mutex);
	for (size_t i = 0; i < f->now.count; i++) {
		const struct inode *from = f->now.items[i].inode;
		struct inode *to = mem_zalloc(sizeof *to);

		content_copy(&to->now, &from->now);
		content_copy(&to->durable, &from->now);
		LIST_INSERT_HEAD(&copy->inodes, to, link);
		names_add(&copy->now, f->now.items[i].text, to);
	}
	pthread_mutex_unlock(&f->mutex);
	names_copy(&copy->durable, &copy->now);
	return copy;
}

struct disk *faultdisk_disk(struct faultdisk *f)
{
	return &f->disk;
}

/* --- Faults --------------------------------------------------------------- */

void faultdisk_fail(struct faultdisk *f, unsigned nth, int status)
{
	pthread_mutex_lock(&f->mutex);
	f->fail_at = nth > 0 ? f->calls + nth : 0;
	f->fail_status = status;
	pthread_mutex_unlock(&f->mutex);
}

bool faultdisk_fail_query(struct faultdisk *f, unsigned nth)
{
	bool was_pending;

	pthread_mutex_lock(&f->mutex);
	was_pending = f->queries_to_failure > 0;
	f->queries_to_failure = nth;
	pthread_mutex_unlock(&f->mutex);
	return was_pending;
}

void faultdisk_cut_power(struct faultdisk *f, unsigned nth)
{
	pthread_mutex_lock(&f->mutex);
	f->dark_at = nth > 0 ? f->calls + nth : 0;
	pthread_mutex_unlock(&f->mutex);
}

bool faultdisk_is_dark(struct faultdisk *f)
{
	bool is_dark;

	pthread_mutex_lock(&f->mutex);
	is_dark = f->is_dark;
	pthread_mutex_unlock(&f->mutex);
	return is_dark;
}

void faultdisk_crash(struct faultdisk *f, uint64_t seed)
{
	struct inode *inode;
	size_t kept;

	pthread_mutex_lock(&f->mutex);
	kept = (size_t)(faultdisk_draw(&seed) % (f->change_count + 1));
	for (size_t i = 0; i < kept; i++) {
		names_change(&f->durable, &f->changes[i]);
	}
	forget_changes(f);
	names_copy(&f->now, &f->durable);
	LIST_FOREACH (inode, &f->inodes, link) {
		inode_crash(inode, &seed);
	}
	free_unused(f);
	pthread_mutex_unlock(&f->mutex);
	faultdisk_restart(f);
}

void faultdisk_restart(struct faultdisk *f)
{
	pthread_mutex_lock(&f->mutex);
	f->is_dark = false;
	f->dark_at = 0;
	f->fail_at = 0;
	pthread_mutex_unlock(&f->mutex);
}

void faultdisk_limit(struct faultdisk *f, uint64_t bytes)
{
	pthread_mutex_lock(&f->mutex);
	f->limit = bytes;
	pthread_mutex_unlock(&f->mutex);
}

void faultdisk_fill(struct faultdisk *f)
{
	pthread_mutex_lock(&f->mutex);
	f->limit = used_bytes(f);
	pthread_mutex_unlock(&f->mutex);
}

void faultdisk_quota(struct faultdisk *f, uint64_t bytes)
{
	pthread_mutex_lock(&f->mutex);
	f->quota = bytes;
	pthread_mutex_unlock(&f->mutex);
}

void faultdisk_copy_on_write(struct faultdisk *f)
{
	pthread_mutex_lock(&f->mutex);
	f->copies_on_write = true;
	pthread_mutex_unlock(&f->mutex);
}

void faultdisk_direct(struct faultdisk *f, enum faultdisk_direct direct)
{
	f->direct = direct;
}

static struct inode *inode_of(struct faultdisk *f, const char *name)
{
	struct name *found = names_find(&f->now, name);

	CHECK(found != nullptr);
	return found->inode;
}

void faultdisk_flip(struct faultdisk *f, const char *name, uint64_t at,
		    uint8_t mask)
{
	struct inode *inode;

	pthread_mutex_lock(&f->mutex);
	inode = inode_of(f, name);
	inode_sync(inode);
	CHECK(at < inode->now.size);
	inode->now.data[at] ^= mask;
	inode->durable.data[at] ^= mask;
	pthread_mutex_unlock(&f->mutex);
}

void faultdisk_bad_sector(struct faultdisk *f, const char *name, uint64_t at)
{
	pthread_mutex_lock(&f->mutex);
	f->unreadable = inode_of(f, name);
	f->unreadable_at = at;
	pthread_mutex_unlock(&f->mutex);
}

void faultdisk_overwrite(struct faultdisk *f, const char *name, uint64_t at,
			 const void *data, size_t size)
{
	struct inode *inode;

	pthread_mutex_lock(&f->mutex);
	inode = inode_of(f, name);
	writes_add(inode, at, data, size);
	inode_sync(inode);
	pthread_mutex_unlock(&f->mutex);
}

void faultdisk_resize(struct faultdisk *f, const char *name, uint64_t size)
{
	static const uint8_t zero[1];
	struct inode *inode;

	pthread_mutex_lock(&f->mutex);
	inode = inode_of(f, name);
	inode_sync(inode);
	if (size > inode->now.size) {
		content_put(&inode->now, size - 1, zero, 1);
	}
	inode->now.size = size;
	content_copy(&inode->durable, &inode->now);
	pthread_mutex_unlock(&f->mutex);
}

void faultdisk_hold(struct faultdisk *f, const char *name)
{
	pthread_mutex_lock(&f->mutex);
	f->hold = inode_of(f, name);
	pthread_mutex_unlock(&f->mutex);
}

void faultdisk_hold_reads(struct faultdisk *f, const char *name)
{
	pthread_mutex_lock(&f->mutex);
	f->hold_reads = inode_of(f, name);
	pthread_mutex_unlock(&f->mutex);
}

void faultdisk_await_held(struct faultdisk *f)
{
	pthread_mutex_lock(&f->mutex);
	while (f->held == 0) {
		pthread_cond_wait(&f->held_changed, &f->mutex);
	}
	pthread_mutex_unlock(&f->mutex);
}

void faultdisk_release(struct faultdisk *f)
{
	pthread_mutex_lock(&f->mutex);
	f->hold = nullptr;
	f->hold_reads = nullptr;
	pthread_cond_broadcast(&f->held_changed);
	pthread_mutex_unlock(&f->mutex);
}

/* --- Queries -------------------------------------------------------------- */

unsigned faultdisk_calls(struct faultdisk *f)
{
	unsigned calls;

	pthread_mutex_lock(&f->mutex);
	calls = f->calls;
	pthread_mutex_unlock(&f->mutex);
	return calls;
}

struct faultdisk_written faultdisk_written(struct faultdisk *f)
{
	struct faultdisk_written written;

	pthread_mutex_lock(&f->mutex);
	written = f->written;
	f->written = (struct faultdisk_written){};
	pthread_mutex_unlock(&f->mutex);
	return written;
}

unsigned faultdisk_syncs(struct faultdisk *f, const char *name)
{
	unsigned syncs;

	pthread_mutex_lock(&f->mutex);
	syncs = inode_of(f, name)->syncs;
	pthread_mutex_unlock(&f->mutex);
	return syncs;
}

bool faultdisk_has(struct faultdisk *f, const char *name)
{
	bool has;

	pthread_mutex_lock(&f->mutex);
	has = names_find(&f->now, name) != nullptr;
	pthread_mutex_unlock(&f->mutex);
	return has;
}
