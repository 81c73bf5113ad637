/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/maps/mapped_reads.h"

#include "fs/mount/kernel/caller_memory.h"
#include "fs/mount/kernel/writable_maps.h"
#include "fs/mount/mountpoint/fuse_connection.h"

enum {
	CLEARED_SLOTS = 1024,
	CLEARED_MS =
		250, /* too short for the ID of a thread to be used again */
};

/* --- Who must be examined ------------------------------------------------- */

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* for is_mapped */
static atomic_uint mapped_count;
static atomic_uint fill_count;
static _Atomic uint64_t cleared[CLEARED_SLOTS]; /* stamp_of() threads (MR2) */

void mapped_reads_note_fill(struct mount *m, struct open_inode *inode)
{
	bool is_mapped;

	pthread_mutex_lock(&lock);
	is_mapped = inode->memory == nullptr &&
		    page_copies_valid_index(m->copies, inode->ino) != 0;
	fill_count += is_mapped;
	mapped_count += is_mapped - inode->is_mapped;
	inode->is_mapped = is_mapped;
	pthread_mutex_unlock(&lock);
}

/* If the file is still open for reading and writing, this changes nothing. */
void mapped_reads_note_close(struct mount *m, struct open_inode *inode)
{
	if (inode->is_mapped) {
		mapped_reads_note_fill(m, inode);
	}
}

/* The kernel drops them some time after the reply, so even a file that has none yet keeps them.
 * Before Linux 6.6, mmap(2) drops nothing, so MR2 needs the drop of the open. */
bool mapped_reads_keeps_pages(const struct request *r)
{
	return r->mount->maps_direct_io &&
	       r->handle->inode->memory == nullptr &&
	       page_copies_valid_index(r->mount->copies, r->ino) != 0;
}

/* Both counts only rise, so their sum changes with either. */
static uint64_t stamp_of(pid_t thread)
{
	return (uint64_t)thread << 32 |
	       (uint32_t)(fill_count + clock_ms() / CLEARED_MS);
}

bool mapped_reads_is_possible(const struct request *r)
{
	pid_t thread = fuse_req_ctx(r->req)->pid;

	return mapped_count != 0 && thread != 0 &&
	       cleared[thread % CLEARED_SLOTS] != stamp_of(thread);
}

/* --- The store ------------------------------------------------------------ */

/* Find the maps of the caller that count. A hidden caller seems to have none. */
static int find_maps(struct mount *m, pid_t thread, struct buffer *maps)
{
	uint64_t stamp = stamp_of(thread);
	int rc = writable_maps_list(
		thread, fuse_connection_of(&m->common.watch.mount), maps);
	struct writable_map *all = (void *)maps->data;
	size_t count = 0;

	if (rc == -EMFILE || rc == -ENFILE || rc == -ENOMEM) {
		return rc;
	}
	for (size_t i = 0; i < maps->size / sizeof *all; i++) {
		if (!handles_has_memory(&m->handles, all[i].ino)) {
			all[count++] = all[i];
		}
	}
	maps->size = count * sizeof *all;
	if (count == 0) {
		cleared[thread % CLEARED_SLOTS] = stamp;
	}
	return 0;
}

static bool overlaps(const struct caller_buffers *b, const struct buffer *maps)
{
	const struct writable_map *all = (const void *)maps->data;

	for (size_t i = 0; i < maps->size / sizeof *all; i++) {
		for (size_t k = 0; k < b->count; k++) {
			uintptr_t start = (uintptr_t)b->at[k].iov_base;

			if (start < all[i].end &&
			    start + b->at[k].iov_len > all[i].start) {
				return true;
			}
		}
	}
	return false;
}

/* A large call becomes several READs, and the position of its descriptor moves only after the
 * last. A READ that does not fit the call is an asynchronous one. */
static int store(const struct request *r, struct caller_memory *c,
		 const struct caller_buffers *b)
{
	struct proc_descriptor file;
	uint64_t from;
	ssize_t done;

	if (!proc_descriptor_of(fuse_req_ctx(r->req)->pid,
				(int)b->call.arguments[0], &file)) {
		return -EIO;
	}
	from = r->offset -
	       (b->offset < 0 ? file.position : (uint64_t)b->offset);
	if ((file.ino != 0 && file.ino != r->ino) || from > b->size ||
	    r->size > b->size - from) {
		return 0;
	}
	done = caller_memory_store(c, from, buffer_bytes(&r->text));
	return done < 0 ? (int)done : (size_t)done < r->text.size ? -EIO : 0;
}

static void visit(void *context, struct caller_memory *c)
{
	struct request *r = context;
	const struct caller_buffers *b;
	CLEANUP(buffer_deinit) struct buffer maps = {};
	int rc = find_maps(r->mount, fuse_req_ctx(r->req)->pid, &maps);

	if (rc == 0 && maps.size > 0) {
		rc = caller_memory_find(c, &b);
		if (rc == 0 && !b->is_write && overlaps(b, &maps)) {
			rc = store(r, c, b);
		} else if (rc == -ESRCH) {
			rc = 0; /* the buffers of a hidden caller are unknown (MR3) */
		}
	}
	if (rc != 0) {
		request_reply_error(r, EIO);
	} else {
		request_reply_data(r, r->text.data, r->text.size);
	}
}

void mapped_reads_reply(struct request *r)
{
	const struct fuse_ctx *caller = fuse_req_ctx(r->req);

	if (r->text.size > 0 && mapped_reads_is_possible(r)) {
		caller_memory_visit((struct caller_visit){
			caller->pid, caller->uid, &r->mount->common.stopping,
			visit, r});
	} else {
		request_reply_data(r, r->text.data, r->text.size);
	}
}
