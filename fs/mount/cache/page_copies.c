/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/cache/page_copies.h"

#include <pthread.h>
#include <sys/param.h>
#include <sys/queue.h>
#include <uthash.h>

#include "base/mem.h"
#include "fs/tree/ops/patch.h"

/* Only requests that began before the crash matter for PC5, and those come first. */
enum { BYPASSES_MAX = 1024 };

struct bypass {
	uint64_t request, offset, end;
};

struct page {
	uint64_t offset;
	uint64_t version;  /* of the file when the page was read */
	struct copy *copy; /* or nullptr */
	bool is_in_doubt;  /* page_copies_doubt() */
	struct file *file;
	TAILQ_ENTRY(page) link;
	UT_hash_handle hh;
};

struct copy {
	struct page *page;
	TAILQ_ENTRY(copy) link;
	uint8_t data[PAGE_BYTES];
};

/* The pages of one user's files. The least recently used ones are first. */
struct user {
	uint32_t uid;
	size_t file_count;
	size_t page_count;
	size_t copy_count;
	TAILQ_HEAD(, page) pages;
	TAILQ_HEAD(, copy) copies;
	UT_hash_handle hh;
};

struct file {
	uint64_t ino;
	struct user *user;
	unsigned opens, doubts;
	uint64_t opened_index;
	uint64_t dropped_index;
	/* Of the last change through this mount, and of the last other one. */
	uint64_t own_index, foreign_index;
	struct page *pages;
	bool is_inherited;
	/* PC5, for the pages without a record. They outlive the drop, as in PC4. */
	struct bypass *bypasses;
	size_t bypass_count, bypass_capacity;
	UT_hash_handle hh;
};

struct page_copies {
	pthread_mutex_t lock;
	struct file *files;
	struct user *users;
	size_t page_count;
	size_t copy_count;
};

/* --- With the lock held --------------------------------------------------- */

static struct file *find(const struct page_copies *c, uint64_t ino)
{
	struct file *f;

	HASH_FIND(hh, c->files, &ino, sizeof ino, f);
	return f;
}

/* f may be nullptr. */
static struct page *find_page(const struct file *f, uint64_t offset)
{
	struct page *p = nullptr;

	if (f != nullptr) {
		HASH_FIND(hh, f->pages, &offset, sizeof offset, p);
	}
	return p;
}

static struct user *use_user(struct page_copies *c, uint32_t uid)
{
	struct user *u;

	HASH_FIND(hh, c->users, &uid, sizeof uid, u);
	if (u == nullptr) {
		u = mem_zalloc(sizeof *u);
		u->uid = uid;
		TAILQ_INIT(&u->pages);
		TAILQ_INIT(&u->copies);
		HASH_ADD(hh, c->users, uid, sizeof uid, u);
	}
	u->file_count++;
	return u;
}

/* Return the user who has most copies, or else most pages. */
static struct user *largest_user(const struct page_copies *c, bool by_copies)
{
	struct user *largest = c->users;

	for (struct user *u = c->users; u != nullptr; u = u->hh.next) {
		if (by_copies ? u->copy_count > largest->copy_count
			      : u->page_count > largest->page_count) {
			largest = u;
		}
	}
	CHECK(largest != nullptr);
	return largest;
}

static void drop_copy(struct page_copies *c, struct page *p)
{
	if (p->copy != nullptr) {
		TAILQ_REMOVE(&p->file->user->copies, p->copy, link);
		mem_free(p->copy);
		p->copy = nullptr;
		p->file->user->copy_count--;
		c->copy_count--;
	}
}

/* Return the copy of the page, which is now the most recently used one. */
static uint8_t *use_copy(struct page_copies *c, struct page *p)
{
	struct user *u = p->file->user;

	if (p->copy != nullptr) {
		TAILQ_REMOVE(&u->copies, p->copy, link);
	} else {
		if (c->copy_count == PAGE_COPIES_BYTES / PAGE_BYTES) {
			drop_copy(c, TAILQ_FIRST(&largest_user(c, true)->copies)
					     ->page);
		}
		p->copy = mem_alloc(sizeof *p->copy);
		p->copy->page = p;
		u->copy_count++;
		c->copy_count++;
	}
	TAILQ_INSERT_TAIL(&u->copies, p->copy, link);
	return p->copy->data;
}

static void remove_page(struct page_copies *c, struct file *f, struct page *p)
{
	CHECK(f->pages != nullptr);
	drop_copy(c, p);
	HASH_DEL(f->pages, p);
	TAILQ_REMOVE(&f->user->pages, p, link);
	f->user->page_count--;
	c->page_count--;
	mem_free(p);
}

/* Return the record of the page, which is now the most recently used one. */
static struct page *use_page(struct page_copies *c, struct file *f,
			     uint64_t offset)
{
	struct page *p = find_page(f, offset);

	if (p != nullptr) {
		TAILQ_REMOVE(&f->user->pages, p, link);
	} else {
		if (c->page_count == PAGE_RECORDS_MAX) {
			p = TAILQ_FIRST(&largest_user(c, false)->pages);
			/* It will look like a page from the last daemon. */
			p->file->bypass_count = 0;
			remove_page(c, p->file, p);
		}
		p = mem_zalloc(sizeof *p);
		p->offset = offset;
		p->file = f;
		HASH_ADD(hh, f->pages, offset, sizeof p->offset, p);
		f->user->page_count++;
		c->page_count++;
	}
	TAILQ_INSERT_TAIL(&f->user->pages, p, link);
	return p;
}

static void remove_file(struct page_copies *c, struct file *f)
{
	struct page *p;
	struct page *next;

	HASH_ITER (hh, f->pages, p, next) {
		remove_page(c, f, p);
	}
	if (--f->user->file_count == 0) {
		HASH_DEL(c->users, f->user);
		mem_free(f->user);
	}
	HASH_DEL(c->files, f);
	mem_free(f->bypasses);
	mem_free(f);
}

/* Return the index up to which only this mount has changed the file after
 * `index`. */
static uint64_t own_until(const struct file *f, uint64_t index)
{
	return f->foreign_index <= index ? MAX(index, f->own_index) : index;
}

/* Return the part of content that belongs to the page at pos. */
static struct bytes page_of(struct bytes content, size_t pos)
{
	return pos < content.size
		       ? bytes_of(content.data + pos,
				  MIN(content.size - pos, PAGE_BYTES))
		       : bytes_of("", 0);
}

/* --- Files ---------------------------------------------------------------- */

struct page_copies *page_copies_new(void)
{
	struct page_copies *c = mem_zalloc(sizeof *c);

	pthread_mutex_init(&c->lock, nullptr);
	return c;
}

void page_copies_free(struct page_copies *c)
{
	while (c->files != nullptr) {
		remove_file(c, c->files);
	}
	pthread_mutex_destroy(&c->lock);
	mem_free(c);
}

void page_copies_open(struct page_copies *c, uint64_t ino, uint64_t index,
		      uint32_t uid)
{
	struct file *f;

	pthread_mutex_lock(&c->lock);
	f = find(c, ino);
	if (f == nullptr) {
		f = mem_zalloc(sizeof *f);
		f->ino = ino;
		f->user = use_user(c, uid);
		f->opened_index = f->dropped_index = index;
		HASH_ADD(hh, c->files, ino, sizeof f->ino, f);
	}
	f->opens++;
	pthread_mutex_unlock(&c->lock);
}

void page_copies_close(struct page_copies *c, uint64_t ino)
{
	struct file *f;

	pthread_mutex_lock(&c->lock);
	f = find(c, ino);
	CHECK(f != nullptr);
	if (--f->opens == 0) {
		remove_file(c, f);
	}
	pthread_mutex_unlock(&c->lock);
}

void page_copies_changed(struct page_copies *c, uint64_t ino, uint64_t index,
			 bool is_own)
{
	struct file *f;

	pthread_mutex_lock(&c->lock);
	f = find(c, ino);
	if (f != nullptr) {
		uint64_t *last = is_own ? &f->own_index : &f->foreign_index;

		*last = MAX(*last, index);
	}
	pthread_mutex_unlock(&c->lock);
}

void page_copies_dropped(struct page_copies *c, uint64_t ino, uint64_t index)
{
	struct file *f;

	pthread_mutex_lock(&c->lock);
	f = find(c, ino);
	if (f != nullptr) {
		f->dropped_index = MAX(f->dropped_index, index);
		f->is_inherited = false;
	}
	pthread_mutex_unlock(&c->lock);
}

void page_copies_inherit(struct page_copies *c, uint64_t ino)
{
	struct file *f;

	pthread_mutex_lock(&c->lock);
	f = find(c, ino);
	if (f != nullptr) {
		f->is_inherited = true;
	}
	pthread_mutex_unlock(&c->lock);
}

void page_copies_bypass(struct page_copies *c, uint64_t ino, uint64_t request,
			uint64_t offset, uint64_t size)
{
	struct file *f;

	pthread_mutex_lock(&c->lock);
	f = find(c, ino);
	if (f != nullptr && f->is_inherited && f->bypass_count < BYPASSES_MAX) {
		f->bypasses =
			mem_grow(f->bypasses, &f->bypass_capacity,
				 f->bypass_count + 1, sizeof f->bypasses[0]);
		f->bypasses[f->bypass_count++] =
			(struct bypass){request, offset, offset + size};
	}
	pthread_mutex_unlock(&c->lock);
}

void page_copies_cancel_bypass(struct page_copies *c, uint64_t ino,
			       uint64_t request)
{
	struct file *f;

	pthread_mutex_lock(&c->lock);
	f = find(c, ino);
	for (size_t i = f != nullptr ? f->bypass_count : 0; i-- > 0;) {
		if (f->bypasses[i].request == request) {
			f->bypasses[i] = f->bypasses[--f->bypass_count];
		}
	}
	pthread_mutex_unlock(&c->lock);
}

void page_copies_doubt(struct page_copies *c, uint64_t ino)
{
	struct file *f;

	pthread_mutex_lock(&c->lock);
	f = find(c, ino);
	if (f != nullptr) {
		f->doubts++;
		for (struct page *p = f->pages; p != nullptr; p = p->hh.next) {
			p->is_in_doubt = true;
		}
	}
	pthread_mutex_unlock(&c->lock);
}

unsigned page_copies_doubts(struct page_copies *c, uint64_t ino)
{
	const struct file *f;
	unsigned doubts;

	pthread_mutex_lock(&c->lock);
	f = find(c, ino);
	doubts = f != nullptr ? f->doubts : 0;
	pthread_mutex_unlock(&c->lock);
	return doubts;
}

uint64_t page_copies_valid_index(struct page_copies *c, uint64_t ino)
{
	const struct file *f;
	uint64_t index;

	pthread_mutex_lock(&c->lock);
	f = find(c, ino);
	index = f != nullptr ? own_until(f, f->dropped_index) : 0;
	pthread_mutex_unlock(&c->lock);
	return index;
}

/* --- Pages ---------------------------------------------------------------- */

static void fill_page(struct page_copies *c, struct file *f,
		      const struct page_fill *fill, size_t pos)
{
	struct page *p = use_page(c, f, fill->offset + pos);
	struct bytes content = page_of(fill->content, pos);
	uint8_t *copy;

	p->version = fill->version;
	p->is_in_doubt = false;
	if (!fill->keeps_copy) {
		drop_copy(c, p);
		return;
	}
	copy = use_copy(c, p);
	memcpy(copy, content.data, content.size);
	memset(copy + content.size, 0, PAGE_BYTES - content.size);
}

void page_copies_fill(struct page_copies *c, const struct page_fill *fill)
{
	struct file *f;

	pthread_mutex_lock(&c->lock);
	f = find(c, fill->ino);
	for (size_t pos = 0; f != nullptr && pos < fill->size;
	     pos += PAGE_BYTES) {
		fill_page(c, f, fill, pos);
	}
	pthread_mutex_unlock(&c->lock);
}

/* Return the condition for writing a page that has no copy. Without a record of
 * the file it can never hold. */
static uint64_t condition_of(const struct file *f, const struct page *p)
{
	return f != nullptr ? own_until(f, p != nullptr ? p->version
							: f->opened_index)
			    : 1;
}

/* Return what the page at offset is compared with; nullptr: all of it is written. For PC5,
 * `memory` gets a content that differs in all bytes but the bypassed ones. */
static const uint8_t *base_of(const struct file *f, uint64_t offset,
			      struct bytes page, struct buffer *memory)
{
	const struct page *p = find_page(f, offset);
	uint8_t *base;

	if (p != nullptr || f == nullptr || f->bypass_count == 0) {
		return p != nullptr && p->copy != nullptr ? p->copy->data
							  : nullptr;
	}
	base = buffer_reserve(memory, page.size);
	for (size_t i = 0; i < page.size; i++) {
		base[i] = (uint8_t)~page.data[i];
	}
	for (size_t i = 0; i < f->bypass_count; i++) {
		uint64_t first = MAX(f->bypasses[i].offset, offset);
		uint64_t end = MIN(f->bypasses[i].end, offset + page.size);

		if (first < end) {
			memcpy(base + (first - offset),
			       page.data + (first - offset), end - first);
		}
	}
	return base;
}

/* A patch has either only pages with a condition or only pages without one. */
struct page_patch page_copies_compare(struct page_copies *c, uint64_t ino,
				      uint64_t offset, struct bytes content,
				      struct buffer *data)
{
	struct page_patch patch = {.is_empty = true};
	CLEANUP(buffer_deinit) struct buffer memory = {};
	const struct file *f;

	content.size = MIN(content.size, FS_PATCH_BYTES_MAX);
	pthread_mutex_lock(&c->lock);
	f = find(c, ino);
	patch.doubts = f != nullptr ? f->doubts : 0;
	while (patch.size < content.size) {
		const struct page *p = find_page(f, offset + patch.size);
		uint64_t version =
			p != nullptr && p->copy != nullptr && !p->is_in_doubt
				? 0
				: condition_of(f, p);

		if (patch.size > 0 && (version == 0) != (patch.version == 0)) {
			break;
		}
		patch.version =
			patch.size > 0 ? MIN(patch.version, version) : version;
		patch.is_outdated |= f != nullptr && p != nullptr &&
				     f->foreign_index > p->version;
		patch.size += page_of(content, patch.size).size;
	}
	fs_patch_begin(data, patch.size);
	for (size_t pos = 0; pos < patch.size; pos += PAGE_BYTES) {
		struct bytes page = page_of(content, pos);
		const uint8_t *base = base_of(f, offset + pos, page, &memory);

		if (fs_patch_add(data, pos, page, base) > 0) {
			patch.is_empty = false;
		}
		if (patch.version == 0 && base != nullptr) {
			patch.digest =
				fs_patch_digest(patch.digest, page, base);
		}
	}
	pthread_mutex_unlock(&c->lock);
	return patch;
}

void page_copies_written(struct page_copies *c, uint64_t ino, uint64_t offset,
			 struct bytes content, bool is_applied)
{
	const struct file *f;

	pthread_mutex_lock(&c->lock);
	f = find(c, ino);
	for (size_t pos = 0; pos < content.size; pos += PAGE_BYTES) {
		struct page *p = find_page(f, offset + pos);
		struct bytes page = page_of(content, pos);

		if (p != nullptr && p->copy != nullptr && is_applied) {
			memcpy(use_copy(c, p), page.data, page.size);
		} else if (p != nullptr) {
			drop_copy(c, p);
		}
	}
	pthread_mutex_unlock(&c->lock);
}
