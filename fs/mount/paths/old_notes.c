/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/paths/old_notes.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <xxhash.h>

#include "base/log.h"
#include "base/mem.h"

static_assert(sizeof(struct old_note) == 304 &&
		      sizeof(struct old_program) == 96,
	      "takeover_state.h, LE3");
static_assert(OLD_PROGRAMS_MAX <= UINT16_MAX, "a note has the index");

/* --- The index ------------------------------------------------------------ */

static uint16_t index_of(const struct old_notes *all,
			 const struct old_program *p)
{
	return (uint16_t)(p - all->saved->programs);
}

static uint32_t number_of(const struct old_notes *all, const struct old_note *n)
{
	return (uint32_t)(n - all->saved->notes) + 1;
}

static uint32_t *bucket_of(const struct old_notes *all, uint16_t program,
			   struct note_key key)
{
	uint64_t seed = key.ino << 20 ^ (uint64_t)program << 4 ^ key.kind;

	return &all->buckets[XXH64(key.name.data, key.name.size, seed) %
			     OLD_NOTES_MAX];
}

static uint32_t *chain_of(const struct old_notes *all, const struct old_note *n)
{
	return n->kind == NOTE_FREE
		       ? nullptr
		       : bucket_of(all, n->program,
				   (struct note_key){n->kind, n->ino,
						     old_note_name(n)});
}

static void enter(struct old_notes *all, const struct old_note *n)
{
	uint32_t *chain = chain_of(all, n);

	if (chain != nullptr) {
		all->note_count++;
		old_notes_owner(all, n)->note_count++;
	} else {
		chain = &all->first_free;
	}
	all->next[number_of(all, n)] = *chain;
	*chain = number_of(all, n);
}

/* --- Notes ---------------------------------------------------------------- */

struct old_note *old_notes_find(const struct old_notes *all,
				const struct old_program *p,
				struct note_key key)
{
	for (uint32_t i = *bucket_of(all, index_of(all, p), key); i != 0;
	     i = all->next[i]) {
		struct old_note *n = &all->saved->notes[i - 1];

		if (n->kind == key.kind && n->ino == key.ino &&
		    n->program == index_of(all, p) &&
		    bytes_equal(old_note_name(n), key.name)) {
			return n;
		}
	}
	return nullptr;
}

struct old_note *old_notes_add(struct old_notes *all, struct old_program *p,
			       struct note_key key,
			       const struct old_note *fields)
{
	/* Results get a larger share than inputs (ON2). */
	uint32_t shares = key.kind >= NOTE_STALE_FILE ? 3 : 1;
	struct old_note *n = old_notes_find(all, p, key);

	if (n != nullptr ||
	    p->note_count >= shares * (OLD_NOTES_MAX - all->note_count)) {
		return n;
	}
	CHECK(fields->kind == NOTE_FREE && key.name.size <= sizeof n->name);
	if (all->first_free != 0) {
		n = &all->saved->notes[all->first_free - 1];
		all->first_free = all->next[all->first_free];
	} else {
		n = &all->saved->notes[all->saved->note_end++];
	}
	memcpy(n, fields, offsetof(struct old_note, name));
	n->program = index_of(all, p);
	n->ino = key.ino;
	n->name_size = (uint8_t)key.name.size;
	if (key.name.size > 0) {
		memcpy(n->name, key.name.data, key.name.size);
	}
	n->kind = key.kind;
	enter(all, n);
	return n;
}

struct old_note *old_notes_next(const struct old_notes *all,
				const struct old_note *n)
{
	for (uint32_t i = n != nullptr ? number_of(all, n) : 0;
	     i < all->saved->note_end; i++) {
		if (all->saved->notes[i].kind != NOTE_FREE) {
			return &all->saved->notes[i];
		}
	}
	return nullptr;
}

void old_notes_remove(struct old_notes *all, struct old_note *n)
{
	uint32_t *link = n != nullptr ? chain_of(all, n) : nullptr;

	if (link == nullptr) {
		return;
	}
	while (*link != number_of(all, n)) {
		link = &all->next[*link];
	}
	*link = all->next[*link];
	all->note_count--;
	old_notes_owner(all, n)->note_count--;
	n->kind = NOTE_FREE;
	enter(all, n);
}

/* --- Programs ------------------------------------------------------------- */

struct old_program *old_notes_next_program(const struct old_notes *all,
					   const struct old_program *p)
{
	for (uint32_t i = p != nullptr ? index_of(all, p) + 1U : 0;
	     i < all->saved->program_end; i++) {
		if (all->saved->programs[i].id != 0) {
			return &all->saved->programs[i];
		}
	}
	return nullptr;
}

static struct old_program *find_program(const struct old_notes *all, pid_t id)
{
	for (uint32_t i = 0; i < all->saved->program_end; i++) {
		if (all->saved->programs[i].id == id) {
			return &all->saved->programs[i];
		}
	}
	return nullptr;
}

struct old_program *old_notes_program(struct old_notes *all, pid_t id,
				      uint32_t uid)
{
	struct old_program *p = find_program(all, id);

	if (p == nullptr && all->program_count >= OLD_PROGRAMS_MAX - 1) {
		id = OLD_PROGRAM_SHARED;
		p = find_program(all, id);
	}
	if (p != nullptr) {
		return p;
	}
	p = find_program(all, 0);
	if (p == nullptr) {
		p = &all->saved->programs[all->saved->program_end++];
	}
	*p = (struct old_program){.uid = uid};
	p->id = id;
	all->program_count++;
	return p;
}

/* A note of a free program would pass to the next one in that slot. */
static void remove_orphans(struct old_notes *all)
{
	for (struct old_note *n = nullptr;
	     (n = old_notes_next(all, n)) != nullptr;) {
		if (old_notes_owner(all, n)->id == 0) {
			old_notes_remove(all, n);
		}
	}
}

void old_notes_sweep(struct old_notes *all,
		     bool (*is_over)(void *context,
				     const struct old_program *p),
		     void *context)
{
	uint32_t count = all->program_count;

	for (struct old_program *p = nullptr;
	     (p = old_notes_next_program(all, p)) != nullptr;) {
		if (is_over(context, p)) {
			p->id = 0;
			all->program_count--;
		}
	}
	if (all->program_count == count) {
		return;
	}
	remove_orphans(all);
	if (all->program_count == 0) {
		all->first_free = 0;
		all->saved->note_end = all->saved->program_end = 0;
		(void)madvise(all->saved, sizeof *all->saved, MADV_REMOVE);
	}
}

/* --- Life cycle ----------------------------------------------------------- */

void old_notes_init(struct old_notes *all, struct takeover_state *state)
{
	size_t size = (OLD_NOTES_MAX + 1) * sizeof(uint32_t);

	*all = (struct old_notes){
		.saved = takeover_state_map_notes(state, sizeof *all->saved),
		.buckets = mem_zalloc(size),
		.next = mem_zalloc(size)};
	if (all->saved == nullptr) {
		log_fatal("no memory for the reads of an outage: %s",
			  strerror(errno));
	}
	for (struct old_program *p = nullptr;
	     (p = old_notes_next_program(all, p)) != nullptr;) {
		p->note_count = 0;
		all->program_count++;
	}
	for (uint32_t i = 0; i < all->saved->note_end; i++) {
		enter(all, &all->saved->notes[i]);
	}
	remove_orphans(all);
}

void old_notes_deinit(struct old_notes *all)
{
	(void)munmap(all->saved, sizeof *all->saved);
	mem_free(all->buckets);
	mem_free(all->next);
}

uint32_t old_note_rights(const struct fs_attr *file)
{
	uint32_t rights[] = {file->uid, file->gid, file->mode};

	return XXH32(rights, sizeof rights, 0);
}
