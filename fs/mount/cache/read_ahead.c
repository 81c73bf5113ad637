/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/cache/read_ahead.h"

#include <errno.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/thread.h"
#include "base/wait.h"
#include "base/workers.h"

enum { EXPIRY_MS = 1000, RECENT_FILES = 64, LOADER_THREADS = 2 };

struct read_piece {
	struct read_ahead *owner;
	struct work work;
	uint64_t ino; /* 0: the piece holds nothing that is needed */
	uint64_t version;
	uint64_t offset;
	uint64_t wanted_ms;
	bool is_loading;  /* the loader owns `content` */
	bool may_be_kept; /* it is read for the second time (RA4) */
	bool is_kept;
	unsigned users; /* loans, and readers that wait for the load */
	/* An empty piece keeps its memory until RA6, because new memory is
	 * slow. */
	struct buffer content;
};

/* How far a file was read from pieces that were not kept. */
struct recent_file {
	uint64_t ino;
	uint64_t version;
	uint64_t end;
	uint64_t read_ms;
};

struct read_ahead {
	read_ahead_load load;
	void *context;
	/* Not the workers of the mount: those may wait for a load. */
	struct workers loaders;
	pthread_t expiry;
	size_t kept_max;
	size_t piece_count;
	pthread_mutex_t lock; /* for the rest, and for all runs */
	pthread_cond_t loaded;
	pthread_cond_t expiry_wake;
	/* Pieces that were read since the last one was kept (RA7). */
	uint64_t passed_count;
	bool has_memory; /* some piece may have */
	bool is_stopping;
	struct read_piece pieces[READ_AHEAD_KEPT_MAX + READ_AHEAD_PIECES];
	struct recent_file recent[RECENT_FILES]; /* by inode number */
};

/* --- Memory --------------------------------------------------------------- */

/* Each piece is a mapping, because malloc(3) may not return memory to the
 * system. Its pages are made in one call, which is faster than a fault for
 * each. */
static int map_content(struct buffer *content)
{
	void *memory =
		mmap(nullptr, READ_AHEAD_PIECE_BYTES, PROT_READ | PROT_WRITE,
		     MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);

	if (memory == MAP_FAILED) {
		return -ENOMEM;
	}
	*content = (struct buffer){.data = memory,
				   .capacity = READ_AHEAD_PIECE_BYTES};
	return 0;
}

static bool is_busy(const struct read_piece *p)
{
	return p->is_loading || p->users > 0;
}

static void drop(struct read_piece *p)
{
	p->ino = 0;
	p->is_kept = false;
}

void read_ahead_expire(struct read_ahead *a, uint64_t now_ms)
{
	void *expired[COUNT_OF(a->pieces)];
	size_t count = 0;

	pthread_mutex_lock(&a->lock);
	a->has_memory = false;
	for (size_t i = 0; i < a->piece_count; i++) {
		struct read_piece *p = &a->pieces[i];

		if (!is_busy(p) && p->content.data == nullptr) {
			continue;
		}
		if (is_busy(p) || now_ms < p->wanted_ms + READ_AHEAD_KEEP_MS) {
			a->has_memory = true;
			continue;
		}
		expired[count++] = p->content.data;
		p->content = (struct buffer){};
		drop(p);
	}
	pthread_mutex_unlock(&a->lock);
	while (count > 0) {
		munmap(expired[--count], READ_AHEAD_PIECE_BYTES);
	}
}

static void *run_expiry(void *context)
{
	struct read_ahead *a = context;

	pthread_mutex_lock(&a->lock);
	while (!a->is_stopping) {
		if (a->has_memory) {
			wait_at_most(&a->expiry_wake, &a->lock, EXPIRY_MS);
			pthread_mutex_unlock(&a->lock);
			read_ahead_expire(a, clock_ms());
			pthread_mutex_lock(&a->lock);
		} else {
			pthread_cond_wait(&a->expiry_wake, &a->lock);
		}
	}
	pthread_mutex_unlock(&a->lock);
	return nullptr;
}

/* --- Life cycle ----------------------------------------------------------- */

static void load_piece(struct work *work)
{
	struct read_piece *p = CONTAINER_OF(work, struct read_piece, work);
	struct read_ahead *a = p->owner;
	struct fs_attr attr;
	int rc = p->content.data == nullptr ? map_content(&p->content) : 0;

	if (rc == 0) {
		buffer_reset(&p->content);
		rc = a->load(a->context, p->ino, p->offset, &p->content, &attr);
	}
	pthread_mutex_lock(&a->lock);
	/* After an error, the reader's own read will report it. */
	if (rc != 0 || attr.version != p->version) {
		drop(p);
	}
	p->is_loading = false;
	pthread_cond_broadcast(&a->loaded);
	pthread_mutex_unlock(&a->lock);
}

struct read_ahead *read_ahead_new(read_ahead_load load, void *context,
				  uint64_t memory_bytes)
{
	struct read_ahead *a = mem_zalloc(sizeof *a);

	a->load = load;
	a->context = context;
	a->kept_max = MIN(memory_bytes / READ_AHEAD_KEPT_SHARE /
				  READ_AHEAD_PIECE_BYTES,
			  READ_AHEAD_KEPT_MAX);
	/* Some pieces are never kept, so that reading ahead goes on (RA5). */
	a->piece_count = a->kept_max + READ_AHEAD_PIECES;
	pthread_mutex_init(&a->lock, nullptr);
	pthread_cond_init(&a->loaded, nullptr);
	wait_init(&a->expiry_wake);
	for (size_t i = 0; i < a->piece_count; i++) {
		a->pieces[i].owner = a;
		a->pieces[i].work.run = load_piece;
	}
	workers_start(&a->loaders, "raftfs-load", LOADER_THREADS);
	thread_start(&a->expiry, "raftfs-expire", run_expiry, a);
	return a;
}

void read_ahead_free(struct read_ahead *a)
{
	workers_stop(&a->loaders);
	pthread_mutex_lock(&a->lock);
	a->is_stopping = true;
	pthread_cond_signal(&a->expiry_wake);
	pthread_mutex_unlock(&a->lock);
	pthread_join(a->expiry, nullptr);
	read_ahead_expire(a, UINT64_MAX);
	CHECK(!a->has_memory);
	pthread_cond_destroy(&a->expiry_wake);
	pthread_cond_destroy(&a->loaded);
	pthread_mutex_destroy(&a->lock);
	mem_free(a);
}

/* --- Loading ahead -------------------------------------------------------- */

/* Return the piece of this version that contains offset, or nullptr. */
static struct read_piece *find(struct read_ahead *a, const struct fs_attr *attr,
			       uint64_t offset)
{
	for (size_t i = 0; i < a->piece_count; i++) {
		struct read_piece *p = &a->pieces[i];

		if (p->ino == attr->ino && p->version == attr->version &&
		    p->offset == offset - offset % READ_AHEAD_PIECE_BYTES) {
			return p;
		}
	}
	return nullptr;
}

static bool is_idle(const struct read_piece *p, uint64_t now_ms)
{
	return !is_busy(p) && now_ms >= p->wanted_ms + READ_AHEAD_IDLE_MS;
}

/* Prefer an empty piece that has memory, then any empty one, then an idle
 * one. */
static struct read_piece *find_free(struct read_ahead *a, uint64_t now_ms)
{
	struct read_piece *found = nullptr;

	for (size_t i = 0; i < a->piece_count; i++) {
		struct read_piece *p = &a->pieces[i];
		bool is_empty = !is_busy(p) && p->ino == 0;

		if (is_empty && p->content.data != nullptr) {
			return p;
		}
		if (is_empty || (found == nullptr && is_idle(p, now_ms))) {
			found = p;
		}
	}
	return found;
}

static void drop_outdated(struct read_ahead *a, const struct fs_attr *attr)
{
	for (size_t i = 0; i < a->piece_count; i++) {
		struct read_piece *p = &a->pieces[i];

		if (p->ino == attr->ino && p->version < attr->version &&
		    !p->is_loading) {
			drop(p);
		}
	}
}

static bool is_recent(const struct recent_file *f, uint64_t ino,
		      uint64_t version, uint64_t now_ms)
{
	return f->ino == ino && f->version == version &&
	       now_ms < f->read_ms + READ_AHEAD_KEEP_MS;
}

static bool is_worth_keeping(const struct read_ahead *a,
			     const struct fs_attr *attr, uint64_t offset,
			     uint64_t now_ms)
{
	const struct recent_file *f = &a->recent[attr->ino % RECENT_FILES];

	return attr->size <= a->kept_max * READ_AHEAD_PIECE_BYTES &&
	       is_recent(f, attr->ino, attr->version, now_ms) &&
	       offset < f->end;
}

static void want(struct read_ahead *a, const struct fs_attr *attr,
		 uint64_t offset, uint64_t now_ms)
{
	struct read_piece *p = find(a, attr, offset);

	if (p == nullptr) {
		drop_outdated(a, attr);
		p = find_free(a, now_ms);
		if (p == nullptr) {
			return;
		}
		p->ino = attr->ino;
		p->version = attr->version;
		p->offset = offset;
		p->may_be_kept = is_worth_keeping(a, attr, offset, now_ms);
		p->is_kept = false;
		p->is_loading = true;
		workers_submit(&a->loaders, &p->work);
	}
	if (!a->has_memory) {
		a->has_memory = true;
		pthread_cond_signal(&a->expiry_wake);
	}
	p->wanted_ms = now_ms;
}

void read_ahead_advise(struct read_ahead *a, struct read_run *run,
		       const struct fs_attr *attr, uint64_t offset, size_t size,
		       uint64_t now_ms)
{
	uint64_t next =
		roundup(offset + size, (uint64_t)READ_AHEAD_PIECE_BYTES);
	struct read_piece *present;
	uint64_t count;

	pthread_mutex_lock(&a->lock);
	present = find(a, attr, offset);
	if (present != nullptr) {
		present->wanted_ms = now_ms;
	}
	if (run->version != attr->version || run->end != offset) {
		*run = (struct read_run){attr->version, offset, offset};
	}
	count = MIN(
		(run->end - run->start) / READ_AHEAD_PIECE_BYTES,
		READ_AHEAD_WINDOW); /* no more than was read in sequence (RA2) */
	run->end += size;
	for (; count > 0 && next < attr->size; count--) {
		want(a, attr, next, now_ms);
		next += READ_AHEAD_PIECE_BYTES;
	}
	pthread_mutex_unlock(&a->lock);
}

/* --- Lending -------------------------------------------------------------- */

/* Add to the loan what one piece has of the range from *offset to end, and move
 * *offset behind that. False: there is no such piece. */
static bool lend(struct read_ahead *a, const struct fs_attr *attr,
		 uint64_t *offset, uint64_t end, struct read_loan *loan)
{
	struct read_piece *p = find(a, attr, *offset);
	size_t pos = *offset % READ_AHEAD_PIECE_BYTES;
	size_t size = MIN(end - *offset, READ_AHEAD_PIECE_BYTES - pos);

	if (p == nullptr || loan->count == (int)COUNT_OF(loan->parts)) {
		return false;
	}
	p->users++;
	while (p->is_loading) {
		pthread_cond_wait(&a->loaded, &a->lock);
	}
	if (p->ino == 0 || pos + size > p->content.size) {
		p->users--;
		return false;
	}
	loan->pieces[loan->count] = p;
	loan->parts[loan->count++] =
		(struct iovec){p->content.data + pos, size};
	*offset += size;
	return true;
}

bool read_ahead_borrow(struct read_ahead *a, const struct fs_attr *attr,
		       uint64_t offset, size_t size, struct read_loan *loan)
{
	uint64_t end = MIN(offset + size, attr->size);
	bool is_there = offset < end;

	loan->count = 0;
	pthread_mutex_lock(&a->lock);
	while (is_there && offset < end) {
		is_there = lend(a, attr, &offset, end, loan);
	}
	pthread_mutex_unlock(&a->lock);
	if (!is_there) {
		read_ahead_return(a, loan);
	}
	return is_there;
}

/* Return whether one more piece may be kept, after dropping an idle one if that
 * is needed (RA4). */
static bool make_room(struct read_ahead *a, uint64_t now_ms)
{
	struct read_piece *idle = nullptr;
	size_t count = 0;

	for (size_t i = 0; i < a->piece_count; i++) {
		struct read_piece *p = &a->pieces[i];

		count += p->is_kept;
		if (p->is_kept && is_idle(p, now_ms)) {
			idle = p;
		}
	}
	if (count == a->kept_max && idle != nullptr) {
		drop(idle);
		count--;
	}
	return count < a->kept_max;
}

static void remember(struct read_ahead *a, const struct read_piece *p)
{
	struct recent_file *f = &a->recent[p->ino % RECENT_FILES];
	uint64_t end = p->offset + p->content.size;

	if (is_recent(f, p->ino, p->version, p->wanted_ms)) {
		end = MAX(end, f->end);
	}
	*f = (struct recent_file){p->ino, p->version, end, p->wanted_ms};
}

static void keep_or_drop(struct read_ahead *a, struct read_piece *p)
{
	a->passed_count++;
	if (p->ino == 0 || p->is_kept) {
		return;
	}
	if (p->may_be_kept && a->passed_count >= READ_AHEAD_KEEP_STRIDE &&
	    make_room(a, p->wanted_ms)) {
		p->is_kept = true;
		a->passed_count = 0;
	} else {
		remember(a, p);
		drop(p);
	}
}

void read_ahead_return(struct read_ahead *a, const struct read_loan *loan)
{
	pthread_mutex_lock(&a->lock);
	for (int i = 0; i < loan->count; i++) {
		struct read_piece *p = loan->pieces[i];
		const struct iovec *part = &loan->parts[i];

		p->users--;
		if ((uint8_t *)part->iov_base + part->iov_len ==
		    p->content.data + p->content.size) {
			keep_or_drop(a, p);
		}
	}
	pthread_mutex_unlock(&a->lock);
}
