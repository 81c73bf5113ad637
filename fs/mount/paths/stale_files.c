/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/paths/stale_files.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/mount/paths/old_judgement.h"
#include "fs/tree/records/backlink.h"

/* --- The notes of one file ------------------------------------------------ */

static struct old_note *find(struct stale_files s, enum note_kind kind,
			     uint64_t ino)
{
	return old_notes_find(s.all, s.program,
			      (struct note_key){.kind = kind, .ino = ino});
}

struct search {
	struct stale_files s;
	struct old_note *found;
};

static bool search_name(void *context, uint64_t dir, struct bytes name)
{
	struct search *search = context;

	search->found =
		old_notes_find(search->s.all, search->s.program,
			       (struct note_key){NOTE_STALE_NAME, dir, name});
	return search->found == nullptr;
}

static struct old_note *find_stale(struct stale_files s, uint64_t ino)
{
	struct search search = {s, find(s, NOTE_STALE_FILE, ino)};

	if (search.found == nullptr &&
	    fs_names(s.state, ino, search_name, &search) != 0) {
		return nullptr;
	}
	return search.found;
}

static bool is_doubted(struct stale_files s, const struct fs_attr *file)
{
	const struct old_note *known = find(s, NOTE_KNOWN, file->ino);

	if (known != nullptr && known->version == file->version) {
		return false;
	}
	for (size_t i = 0;
	     i < OLD_DOUBTS_MAX && s.program->doubts[i].until_index != 0; i++) {
		if (old_judgement_doubts(s.state, s.program->doubts[i], file)) {
			return true;
		}
	}
	return false;
}

static void set_known(struct stale_files s, const struct fs_attr *file)
{
	struct old_note *n =
		old_notes_add(s.all, s.program,
			      (struct note_key){NOTE_KNOWN, file->ino, {}},
			      &(struct old_note){});

	if (n != nullptr) {
		n->version = file->version;
	}
}

static void forget(struct stale_files s, const struct fs_attr *file)
{
	struct old_note *n;

	while ((n = find_stale(s, file->ino)) != nullptr) {
		old_notes_remove(s.all, n);
	}
	if (is_doubted(s, file)) {
		set_known(s, file);
	}
}

/* A read that only continues an old one does not count. */
void stale_files_read(struct stale_files s, const struct fs_attr *file,
		      uint64_t offset, bool is_old)
{
	const struct old_note *n = find_stale(s, file->ino);

	if (n != nullptr && s.program->has_draft &&
	    n->knowledge == KNOWS_CONTENT && n->refusal.harms == 0) {
		return;
	}
	if (offset <= (n != nullptr ? n->offset : 0)) {
		forget(s, file);
	}
	n = find(s, NOTE_FILE, file->ino);
	if (s.program->is_unjudged && !is_old &&
	    offset <= (n != nullptr ? n->offset : 0)) {
		set_known(s, file);
	}
}

/* Before a refusal, it is more likely the backup that precedes an overwrite. */
void stale_files_copy(struct stale_files s, const struct fs_attr *file,
		      uint64_t offset)
{
	const struct old_note *n = find_stale(s, file->ino);

	if (n != nullptr && n->refusal.harms != 0) {
		stale_files_read(s, file, offset, false);
	}
}

/* --- Changes -------------------------------------------------------------- */

/* A program that has missed a file must have found it since, if it takes it from a queue. But
 * `[ -e f ] || install default f` and `tar cf d.tar d && rm -r d` remove it unread. */
static bool may_mislead(enum knowledge knowledge, enum harm harm)
{
	return harm >= (knowledge <= KNOWS_ABSENCE ? HARM_REMOVE : HARM_RENAME);
}

/* Is this still the call that was refused, or its fallback? If `cp -f` cannot open a file, it
 * removes it, and if shutil.move() cannot rename, it copies. */
static bool continues(const struct old_note *n, struct stale_change change)
{
	return (change.unique != 0 && change.unique == n->refusal.unique) ||
	       (change.thread == n->refusal.thread &&
		(n->refusal.harms & 1U << change.harm) == 0);
}

static void refuse(struct old_note *n, uint64_t ino, struct stale_change change,
		   struct stale_verdict *verdict)
{
	int error = n->knowledge == KNOWS_CONTENT ? ESTALE : EBUSY;

	if (verdict->error != ESTALE && verdict->error != error) {
		*verdict = (struct stale_verdict){
			.error = error,
			.ino = ino,
			.is_news = n->refusal.harms == 0 ||
				   n->refusal.thread != change.thread};
	}
	n->refusal.unique = change.unique;
	n->refusal.thread = change.thread;
	n->refusal.harms |= (uint8_t)(1U << change.harm);
}

static void refuse_once(struct stale_files s, struct old_note *n, uint64_t ino,
			struct stale_change change,
			struct stale_verdict *verdict)
{
	n->knowledge = KNOWS_ATTRIBUTES; /* the error must be EBUSY */
	if (n->refusal.harms == 0 || continues(n, change)) {
		refuse(n, ino, change, verdict);
	} else {
		old_notes_remove(s.all, n);
	}
}

/* `sed -i` gives its new file the rights that it has seen, and no read tells it better. */
static void check_rights(struct stale_files s, const struct fs_attr *file,
			 struct stale_change change,
			 struct stale_verdict *verdict)
{
	struct old_note *n = find(s, NOTE_STALE_RIGHTS, file->ino);

	if (n != nullptr && change.harm == HARM_REPLACE) {
		refuse_once(s, n, file->ino, change, verdict);
	}
}

/* A program that has only seen a file may be waiting for its name, as for a lock. */
static bool may_bring_back(const struct old_note *n, enum harm harm)
{
	return harm == HARM_REPLACE ||
	       ((harm == HARM_OVERWRITE || harm == HARM_MAKE) &&
		(n->knowledge == KNOWS_CONTENT || n->refusal.harms != 0));
}

/* There is nothing to read again, so only one change fails. */
void stale_files_check_absent(struct stale_files s, uint64_t dir,
			      struct bytes name, struct stale_change change,
			      struct stale_verdict *verdict)
{
	struct old_note *n =
		old_notes_find(s.all, s.program,
			       (struct note_key){NOTE_REMOVED_NAME, dir, name});

	old_notes_remove(
		s.all,
		old_notes_find(s.all, s.program,
			       (struct note_key){NOTE_STALE_NAME, dir, name}));
	if (n != nullptr && may_bring_back(n, change.harm)) {
		refuse_once(s, n, dir, change, verdict);
		verdict->name = name;
	}
}

void stale_files_check(struct stale_files s, const struct fs_attr *file,
		       struct stale_change change,
		       struct stale_verdict *verdict)
{
	struct old_note doubt = {.knowledge = s.program->lost_knowledge};
	struct old_note *n = find_stale(s, file->ino);

	check_rights(s, file, change, verdict);
	if ((n == nullptr || n->knowledge < doubt.knowledge) &&
	    is_doubted(s, file)) {
		n = old_notes_add(
			s.all, s.program,
			(struct note_key){NOTE_STALE_FILE, file->ino, {}},
			&doubt);
		n = n != nullptr ? n : &doubt;
		n->knowledge = doubt.knowledge;
	}
	if (n == nullptr || !may_mislead(n->knowledge, change.harm)) {
		return;
	}
	if (n->knowledge == KNOWS_CONTENT || n->refusal.harms == 0 ||
	    continues(n, change)) {
		refuse(n, file->ino, change, verdict);
	} else {
		forget(s, file);
	}
}

static bool push_entry(void *stack, const struct fs_dirent *entry)
{
	buffer_append(stack, &entry->ino, sizeof entry->ino);
	return true;
}

void stale_files_check_below(struct stale_files s, uint64_t dir,
			     struct stale_change change,
			     struct stale_verdict *verdict)
{
	CLEANUP(buffer_deinit) struct buffer stack = {};
	struct fs_attr attr;
	uint64_t ino, end;

	buffer_append(&stack, &dir, sizeof dir);
	while (stack.size > 0 && verdict->error != ESTALE) {
		stack.size -= sizeof ino;
		memcpy(&ino, stack.data + stack.size, sizeof ino);
		if (fs_getattr(s.state, ino, &attr) != 0) {
			continue;
		}
		if (!S_ISDIR(attr.mode)) {
			stale_files_check(s, &attr, change, verdict);
		} else if (fs_dir_end(s.state, ino, &end) != 0 ||
			   fs_readdir(s.state, ino, 0, end, push_entry,
				      &stack) != 0) {
			break;
		}
	}
}
