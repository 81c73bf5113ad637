/* SPDX-License-Identifier: Apache-2.0 */
/* check.c - verifies every invariant of the stored tree by reading all of it.
 *
 *   T1 T2 T3  inode.h: link counts, bytes stored, bytes charged
 *   T5 T6     block.h: blocks lie within the file, sizes add up
 *   XA1 XA2 XA3  xattr.h: extended attributes
 *   BL1 BL2 BL3  backlink.h: the names of an inode
 *   JO1 JO2   journal.h: the events that are kept
 *   SD1 SD3   staging.h: staging directories
 *   TG1 TG2   tag.h: tags
 *   ON1       owners.h: the names of users and groups
 *   HR1 HR2 HR3  history_record.h: old versions
 *   OV3       overhead.h: further links and small chunks
 *   OC1 OC2   orphan_count.h: orphans in use
 *   QU1 QU2 QU3 QU4  quota.h: the limits of directories
 *   MI5 PC1   history_minor.h, history_piece.h: minor versions and old content
 *   OW1       history_owner.h: the owners of versions
 *   LK1 LL3   lock_rules.h, lock_limits.h: locks and their accounts
 *   DL1 DL2   dormant.h: dormant locks
 *   RU1 RU3 RU4  run.h: runs, their locks and their fences
 *   RG1 RG2 RG3 RG4  registration.h: registered files
 *   T7   An entry and its cookie record agree. The inode that they name exists
 *        and has that type. The size of a directory is the number of its
 *        entries.
 *   T8   The parent of a directory is the one that has its entry. The parents
 *        of every directory with a name lead to the root or to a staging
 *        directory.
 *   T9   An inode has an orphan record exactly when it has no name.
 *   T10  All numbers are below the next one, and none is both an inode and a
 *        chunk.
 *   T11  A chunk belongs to one file or to the history, or is detached.
 *   T12  The counters are the sums, and the map contains nothing else.
 *
 * (T4, nothing is staged before the last possible refusal, is shown by tests.)
 * check_internal.h tells how that is done in a fixed amount of memory. */
#include <stdarg.h>
#include <string.h>

#include "base/mem.h"
#include "fs/tree/fsck/check_internal.h"
#include "fs/tree/fsck/subject.h"
#include "fs/tree/fsck/tracked_reader.h"
#include "fs/tree/journal/journal.h"
#include "fs/tree/journal/reloads.h"
#include "fs/tree/ops/program_marks.h"
#include "fs/tree/ops/staging.h"
#include "fs/tree/records/owners.h"
#include "fs/tree/records/record.h"

/* --- For the steps -------------------------------------------------------- */

bool check_has_failed(const struct check *k)
{
	return k->violation.size > 0;
}

bool check_fail(struct check *k, uint64_t subject, const char *format, ...)
{
	va_list args;
	char *text;

	if (!check_has_failed(k)) {
		va_start(args, format);
		text = mem_vprintf(format, args);
		va_end(args);
		buffer_append_bytes(&k->violation, bytes_of_text(text));
		k->subject = subject;
		mem_free(text);
	}
	return false;
}

bool check_fail_record(struct check *k, struct bytes key, struct bytes value,
		       const char *violation)
{
	return check_fail(k, fs_subject_of(key, value), "%s", violation);
}

void check_balance(struct check *k, const struct balance *b,
		   enum subject_kind kind, const char *violation)
{
	uint64_t number;

	if (!balance_is_even(b)) {
		check_fail(k,
			   balance_find(b, &number) ? subject_make(kind, number)
						    : 0,
			   "%s", violation);
	}
}

/* A failure of the reader is not handled in the steps, which may take it for a
 * violation. fs_check() learns of it from its tracked_reader. */
void check_scan(struct check *k, struct bytes prefix, kv_visit visit,
		void *context)
{
	if (!check_has_failed(k)) {
		(void)!kv_scan(k->r, prefix, prefix, visit, context);
	}
}

void check_table(struct check *k, enum key_prefix prefix, kv_visit visit,
		 void *context)
{
	struct key key;

	check_scan(k, key_all(&key, prefix), visit, context);
}

bool check_has_key(struct check *k, enum key_prefix prefix, uint64_t number)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key key;
	int rc = kv_get(k->r, key_number(&key, prefix, number), &value);

	return rc == 0;
}

/* --- Unknown keys --------------------------------------------------------- */

static bool is_known_prefix(const struct check *k, unsigned byte)
{
	static const char prefixes[] = "vtuidcebgoflkxmsnjhqwzpyarLMTOUXR";

	return memchr(prefixes, (int)byte, sizeof prefixes - 1) != nullptr ||
	       (byte == KEY_QUOTA && k->counters.has_quotas);
}

static bool on_key(void *context, struct bytes key, struct bytes value)
{
	if (key.size == 0 || !is_known_prefix(context, key.data[0]) ||
	    (key.data[0] == KEY_COUNTERS && key.size != 1)) {
		return check_fail_record(context, key, value,
					 "T12: an unknown key");
	}
	return key.data[0] == KEY_COUNTERS;
}

/* Look at the first key of each gap between the tables. */
static void check_gaps(struct check *k)
{
	struct bytes all = bytes_of("", 0);

	check_scan(k, all, on_key, k);
	check_table(k, KEY_COUNTERS, on_key, k);
	for (unsigned byte = 1; byte <= UINT8_MAX; byte++) {
		uint8_t from = (uint8_t)byte;

		if (is_known_prefix(k, byte - 1) && !is_known_prefix(k, byte)) {
			(void)!kv_scan(k->r, bytes_of(&from, 1), all, on_key,
				       k);
		}
	}
}

/* --- The whole ------------------------------------------------------------ */

static int check_journal(struct kv_reader *r, struct buffer *problem)
{
	return journal_check(r, KEY_JOURNAL, problem);
}

static int check_closes(struct kv_reader *r, struct buffer *problem)
{
	return journal_check(r, KEY_CLOSES, problem);
}

/* Run a check that needs no other table's sums, and writes its own text. */
static void check_part(struct check *k, const char *what,
		       int (*check)(struct kv_reader *r,
				    struct buffer *problem))
{
	if (!check_has_failed(k) && check(k->r, &k->violation) != 0) {
		check_fail(k, 0, "a bad record of %s", what);
	}
}

static void check_all(struct check *k)
{
	check_gaps(k);
	inode_check(k);
	history_check(k);
	chunk_check(k);
	name_check(k);
	cycle_check(k);
	inode_check_totals(k);
	usage_check(k);
	quota_check(k);
	check_part(k, "a staging directory", staging_check);
	tag_check(k);
	check_part(k, "the names of the owners", owners_check);
	check_part(k, "the journal", check_journal);
	check_part(k, "the journal of closes", check_closes);
	check_part(k, "a running program", program_marks_check);
	check_part(k, "a named watch", reloads_check);
	lock_check(k);
	registration_check(k);
	run_check(k);
}

static void name_subject(struct check *k)
{
	CLEANUP(buffer_deinit) struct buffer name = {};

	fs_name_subjects(k->r, &k->subject, 1, &name);
	buffer_printf(&k->violation, ": ");
	buffer_append_bytes(&k->violation, buffer_bytes(&name));
}

int fs_check(struct kv_reader *r, struct buffer *problem)
{
	CLEANUP(mem_release) struct check *k = mem_zalloc(sizeof *k);
	struct tracked_reader tracked;
	int rc;

	tracked_reader_init(&tracked, r);
	k->r = &tracked.reader;
	rc = counters_get(k->r, &k->counters);
	if (rc == 0) {
		check_all(k);
	} else if (rc != -ESTALE || check_has_key(k, KEY_INODE, FS_ROOT)) {
		check_fail(k, 0, "T12: the counters are missing or bad");
	}
	if (k->subject != 0) {
		name_subject(k);
	}
	rc = tracked.failure != 0 ? -EIO : check_has_failed(k) ? -EUCLEAN : 0;
	if (rc == -EUCLEAN) {
		buffer_append_bytes(problem, buffer_bytes(&k->violation));
	}
	buffer_deinit(&k->violation);
	buffer_deinit(&k->empty_ids);
	return rc;
}
