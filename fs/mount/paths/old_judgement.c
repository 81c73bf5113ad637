/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/paths/old_judgement.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <uthash.h>

#include "base/clock.h"
#include "base/mem.h"
#include "fs/mount/paths/link_target.h"
#include "fs/tree/journal/journal.h"
#include "fs/tree/records/backlink.h"
#include "kv/status/status.h"

/* For each program. Links can form cycles, and a new directory can be large. */
enum { DEPTH_MAX = 256, STEPS_MAX = 4 * OLD_NOTES_MAX };

/* What the journal says of an inode. */
struct changed {
	uint64_t ino;
	uint64_t
		moved_to; /* its directory, if other paths may lead through it now */
	bool is_foreign; /* another node has changed it */
	bool has_replaced;
	UT_hash_handle hh;
};

struct judgement {
	struct old_notes *all;
	struct kv_reader *state;
	uint64_t index; /* of the state, or a later one */
	struct changed *changes;
	bool lacks_events;
	struct old_note **notes; /* sorted by program and inode */
	size_t note_count;

	struct old_program *program; /* that is being judged */
	struct old_note **own;	     /* its part of `notes` */
	size_t own_count, step_count;
	bool doubts_all; /* even the files that have not changed */
};

/* --- The journal ---------------------------------------------------------- */

static struct changed *change_of(const struct judgement *j, uint64_t ino)
{
	struct changed *c;

	HASH_FIND(hh, j->changes, &ino, sizeof ino, c);
	return c;
}

static void add_event(struct judgement *j, const struct fs_event *e,
		      bool is_foreign)
{
	struct changed *c = change_of(j, e->ino);
	bool is_move = e->kind == FS_EVENT_RENAME ||
		       e->kind == FS_EVENT_EXCHANGE ||
		       e->kind == FS_EVENT_REPLACE;

	if (c == nullptr) {
		c = mem_zalloc(sizeof *c);
		c->ino = e->ino;
		HASH_ADD(hh, j->changes, ino, sizeof c->ino, c);
	}
	c->is_foreign |= is_foreign;
	c->has_replaced |= e->replaced != 0;
	if (is_foreign && (S_ISLNK(e->type) || (S_ISDIR(e->type) && is_move))) {
		c->moved_to = MAX(e->dir, (uint64_t)FS_ROOT);
	}
}

static void read_journal(struct judgement *j, struct kv *kv,
			 uint64_t since_index)
{
	CLEANUP(mem_release) struct kv_status *status =
		mem_zalloc(sizeof *status);
	CLEANUP(buffer_deinit) struct buffer memory = {};
	struct fs_event e;
	uint64_t number = 0;

	kv_status(kv, status);
	j->lacks_events =
		fs_journal_find(j->state, (struct fs_position){since_index, 0},
				&number) != 0;
	while (fs_journal_get(j->state, number++, &memory, &e) == 0) {
		add_event(j, &e, strcmp(e.origin.node, status->name) != 0);
	}
}

/* --- Stale files ---------------------------------------------------------- */

bool old_judgement_doubts(struct kv_reader *state, struct old_doubt doubt,
			  const struct fs_attr *file)
{
	uint64_t index;

	return (file->version > doubt.since_index &&
		file->version <= doubt.until_index) ||
	       (fs_file_change_index(state, file->ino, &index) == 0 &&
		index > doubt.since_index && index <= doubt.until_index);
}

static struct old_note *find(const struct judgement *j, enum note_kind kind,
			     uint64_t ino)
{
	return old_notes_find(j->all, j->program,
			      (struct note_key){.kind = kind, .ino = ino});
}

static void lose(struct judgement *j, enum knowledge knowledge, bool doubts_all)
{
	j->program->has_lost_notes = true;
	j->program->lost_knowledge = MAX(j->program->lost_knowledge, knowledge);
	j->doubts_all |= doubts_all;
}

static bool add_stale(struct judgement *j, struct note_key key,
		      enum knowledge knowledge, uint64_t offset)
{
	struct old_note *n = old_notes_add(
		j->all, j->program, key,
		&(struct old_note){.knowledge = knowledge, .offset = offset});

	if (n != nullptr) {
		n->knowledge = MAX(n->knowledge, knowledge);
		n->offset = MIN(n->offset, offset);
		n->refusal.harms = 0;
	}
	return n != nullptr;
}

/* The note of the name still holds if another node replaces the file again. */
static void mark(struct judgement *j, const struct fs_attr *file,
		 enum knowledge knowledge, uint64_t offset)
{
	const struct old_note *known = find(j, NOTE_KNOWN, file->ino);
	const struct changed *c = change_of(j, file->ino);
	struct old_doubt doubt = {j->program->since_index, j->index};
	struct fs_name name;

	/* This node's own change does not count (OJ3). */
	if ((known != nullptr && known->version == file->version) ||
	    (c != nullptr && !c->is_foreign) ||
	    (c != nullptr && c->has_replaced && knowledge == KNOWS_LISTING)) {
		return;
	}
	if (!add_stale(j, (struct note_key){NOTE_STALE_FILE, file->ino, {}},
		       knowledge, offset)) {
		lose(j, knowledge,
		     !old_judgement_doubts(j->state, doubt, file));
	} else if (fs_names(j->state, file->ino, fs_name_take, &name) == 0) {
		(void)add_stale(j,
				(struct note_key){NOTE_STALE_NAME, name.dir,
						  fs_name_text(&name)},
				knowledge, offset);
	}
}

static bool push_entry(void *stack, const struct fs_dirent *entry)
{
	buffer_append(stack, &entry->ino, sizeof entry->ino);
	return true;
}

/* Mark the file ino, or all below the entries that the directory ino has after this cookie. */
static void mark_tree(struct judgement *j, uint64_t ino, uint64_t cookie,
		      enum knowledge knowledge)
{
	CLEANUP(buffer_deinit) struct buffer stack = {};
	struct fs_attr attr;
	uint64_t end;

	buffer_append(&stack, &ino, sizeof ino);
	for (; stack.size > 0 && ++j->step_count <= STEPS_MAX; cookie = 0) {
		stack.size -= sizeof ino;
		memcpy(&ino, stack.data + stack.size, sizeof ino);
		if (fs_getattr(j->state, ino, &attr) != 0) {
			continue;
		}
		if (!S_ISDIR(attr.mode)) {
			mark(j, &attr, knowledge,
			     knowledge == KNOWS_CONTENT ? 0 : UINT64_MAX);
		} else if (fs_dir_end(j->state, ino, &end) != 0 ||
			   fs_readdir(j->state, ino, cookie, end, push_entry,
				      &stack) != 0) {
			lose(j, knowledge, true);
		}
	}
	if (stack.size > 0) {
		lose(j, knowledge, true);
	}
}

/* --- Notes ---------------------------------------------------------------- */

/* OJ1. `now` is where the program would look for the inode `old`. A new time alone can
 * mislead it too, as when it removes the files that nobody has touched for a week. */
static void judge_file(struct judgement *j, uint64_t old,
		       const struct fs_attr *now)
{
	const struct old_note *n = find(j, NOTE_FILE, old);
	const struct changed *c = change_of(j, now->ino);

	if (n == nullptr || now->ino == 0 || S_ISDIR(now->mode)) {
		return;
	}
	if (n->look_count > 0 && n->rights != old_note_rights(now) &&
	    (c == nullptr || c->is_foreign) &&
	    !add_stale(j, (struct note_key){NOTE_STALE_RIGHTS, now->ino, {}},
		       KNOWS_ATTRIBUTES, 0)) {
		lose(j, KNOWS_ATTRIBUTES, false);
	}
	if (n->knowledge == KNOWS_CONTENT &&
	    (now->ino != old || now->version != n->version)) {
		mark(j, now, KNOWS_CONTENT, n->offset);
	} else if (n->was_opened && now->ino != old) {
		mark(j, now, KNOWS_CONTENT,
		     0); /* its descriptor gives the old content */
	} else if (n->look_count > 0 &&
		   (now->ino != old || now->version != n->version ||
		    now->mtime_ns != n->mtime_ns)) {
		mark(j, now, KNOWS_ATTRIBUTES, UINT64_MAX);
	}
}

static void judge_directory(struct judgement *j, uint64_t old, uint64_t now,
			    unsigned depth);

/* Return the note of the file to which the name has led, if the program has used that. */
static const struct old_note *used_file(const struct judgement *j,
					const struct old_note *name)
{
	const struct old_note *n = find(j, NOTE_FILE, name->target);

	return n != nullptr && (n->knowledge == KNOWS_CONTENT ||
				n->was_opened || n->look_count > 0)
		       ? n
		       : nullptr;
}

/* The name of n is absent from dir now. */
static void judge_removal(struct judgement *j, const struct old_note *n,
			  uint64_t dir)
{
	const struct old_note *file = used_file(j, n);
	const struct changed *c = change_of(j, n->found);

	if (file != nullptr && (c == nullptr || c->is_foreign)) {
		(void)add_stale(
			j,
			(struct note_key){NOTE_REMOVED_NAME, dir,
					  old_note_name(n)},
			file->was_opened ? KNOWS_CONTENT : file->knowledge, 0);
	}
}

static void judge_name(struct judgement *j, const struct old_note *n,
		       uint64_t dir, unsigned depth)
{
	struct fs_attr entry, target;

	if (fs_lookup(j->state, dir, old_note_name(n), &entry) != 0) {
		judge_removal(j, n, dir);
		return;
	}
	target = link_target(j->state, dir, &entry);
	if (n->target == 0 && n->look_count > 0) {
		if (n->found == 0 && S_ISLNK(entry.mode)) {
			mark(j, &entry, KNOWS_ABSENCE, UINT64_MAX);
		}
		mark_tree(j, target.ino, 0, KNOWS_ABSENCE);
	}
	/* A link that leads to no file cannot be read again. */
	if (S_ISLNK(entry.mode) && !S_ISREG(target.mode) &&
	    target.ino != n->target && used_file(j, n) != nullptr) {
		mark(j, &entry, KNOWS_ATTRIBUTES, UINT64_MAX);
	}
	/* `ln -sfn` makes a new link even if the target stays. */
	if (n->found != n->target &&
	    (target.ino != n->target || target.ino == 0)) {
		judge_file(j, n->found, &entry);
	}
	if (!S_ISDIR(target.mode)) {
		judge_file(j, n->target, &target);
	} else if (target.ino != n->target) {
		judge_directory(j, n->target, target.ino, depth + 1);
	}
}

/* dir is that of the note, or one that has taken its place. */
static void judge_note(struct judgement *j, const struct old_note *n,
		       uint64_t dir, unsigned depth)
{
	struct fs_attr now;

	if (++j->step_count > STEPS_MAX || depth > DEPTH_MAX) {
		lose(j, KNOWS_CONTENT, true);
	} else if (n->kind == NOTE_NAME) {
		judge_name(j, n, dir, depth);
	} else if (n->kind == NOTE_LISTING) {
		mark_tree(j, dir, dir == n->ino ? n->last_cookie : 0,
			  KNOWS_LISTING);
	} else if (fs_getattr(j->state, n->ino, &now) == 0) {
		judge_file(j, n->ino, &now);
	}
}

/* A name leads to another directory now, so the names used in the old one are judged in the new one
 * (OJ2). */
static void judge_directory(struct judgement *j, uint64_t old, uint64_t now,
			    unsigned depth)
{
	size_t low = 0, high = j->own_count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (j->own[middle]->ino < old) {
			low = middle + 1;
		} else {
			high = middle;
		}
	}
	for (; low < j->own_count && j->own[low]->ino == old; low++) {
		judge_note(j, j->own[low], now, depth);
	}
}

/* --- Programs ------------------------------------------------------------- */

/* Notes were lost, so any change by another node may concern the program (OJ3 and OJ4). */
static void add_doubt(struct judgement *j)
{
	struct old_program *p = j->program;
	struct old_doubt *last = &p->doubts[OLD_DOUBTS_MAX - 1];
	uint64_t oldest =
		(last->until_index != 0 ? last : last - 1)->since_index;
	struct fs_attr attr;

	for (const struct changed *c = j->changes; c != nullptr;
	     c = c->hh.next) {
		if ((c->is_foreign && c->moved_to == 0) ||
		    fs_getattr(j->state, c->ino, &attr) != 0) {
			continue;
		}
		if (c->is_foreign) {
			mark_tree(j,
				  link_target(j->state, c->moved_to, &attr).ino,
				  0, p->lost_knowledge);
		} else {
			(void)old_notes_add(
				j->all, p,
				(struct note_key){NOTE_KNOWN, c->ino, {}},
				&(struct old_note){.version = attr.version});
		}
	}
	memmove(p->doubts + 1, p->doubts, sizeof p->doubts - sizeof *last);
	last->since_index = oldest;
	p->doubts[0] = (struct old_doubt){
		j->doubts_all || j->lacks_events ? 0 : p->since_index,
		j->index};
}

static void judge_program(struct judgement *j, struct old_program *p)
{
	j->program = p;
	j->own += j->own_count;
	j->own_count = j->step_count = 0;
	j->doubts_all = false;
	while (j->own + j->own_count < j->notes + j->note_count &&
	       old_notes_owner(j->all, j->own[j->own_count]) == p) {
		j->own_count++;
	}
	for (size_t i = 0; i < j->own_count; i++) {
		judge_note(j, j->own[i], j->own[i]->ino, 0);
	}
	if (p->has_lost_notes) {
		add_doubt(j);
	}
}

static int compare_notes(const void *left, const void *right)
{
	const struct old_note *a = *(const struct old_note *const *)left;
	const struct old_note *b = *(const struct old_note *const *)right;

	return a->program != b->program ? a->program - b->program
					: (a->ino > b->ino) - (a->ino < b->ino);
}

static void sort_notes(struct judgement *j)
{
	j->own = j->notes =
		mem_alloc((j->all->note_count + 1) * sizeof(struct old_note *));
	for (struct old_note *n = nullptr;
	     (n = old_notes_next(j->all, n)) != nullptr;) {
		if (n->kind < NOTE_STALE_FILE) {
			j->notes[j->note_count++] = n;
		}
	}
	qsort(j->notes, j->note_count, sizeof(struct old_note *),
	      compare_notes);
}

static void conclude(struct old_notes *all)
{
	for (struct old_note *n = nullptr;
	     (n = old_notes_next(all, n)) != nullptr;) {
		if (n->kind < NOTE_STALE_FILE ||
		    (n->kind == NOTE_KNOWN &&
		     old_notes_owner(all, n)->doubts[0].until_index == 0)) {
			old_notes_remove(all, n);
		}
	}
	for (struct old_program *p = nullptr;
	     (p = old_notes_next_program(all, p)) != nullptr;) {
		if (p->is_unjudged) {
			p->judged_ms = clock_ms();
			p->is_unjudged = p->has_lost_notes = false;
		}
	}
}

void old_judgement_run(struct old_notes *all, struct kv *kv)
{
	struct kv_view *view = kv_view_open(kv);
	struct judgement j = {
		.all = all, .state = &view->reader, .index = kv_applied(kv)};
	uint64_t since_index = j.index;
	struct old_program *p = nullptr;
	struct changed *c;

	while ((p = old_notes_next_program(all, p)) != nullptr) {
		if (p->is_unjudged) {
			since_index = MIN(since_index, p->since_index);
		}
	}
	read_journal(&j, kv, since_index);
	sort_notes(&j);
	while ((p = old_notes_next_program(all, p)) != nullptr) {
		judge_program(&j, p);
	}
	conclude(all);
	c = j.changes;
	HASH_CLEAR(hh, j.changes);
	for (struct changed *next; c != nullptr; c = next) {
		next = c->hh.next;
		mem_free(c);
	}
	mem_free(j.notes);
	kv_view_close(kv, view);
}
