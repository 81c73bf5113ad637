/* SPDX-License-Identifier: Apache-2.0 */
/* tag_check.c - the part of fs_check() that compares tags and origins with the staging
 * directories and the inodes. */
#include "fs/tree/fsck/check_internal.h"
#include "fs/tree/ops/staging.h"
#include "fs/tree/tags/tag_record.h"

static bool on_staging(void *tops, const struct staging *record)
{
	balance_add(tops, record->ino, record->is_tag,
		    record->state == STAGING_TAGGED);
	return true;
}

static bool on_tag(void *tops, const struct fs_tag *tag)
{
	balance_add(tops, tag->top, true, -1);
	return true;
}

static bool on_origin(void *context, struct bytes key, struct bytes value)
{
	struct check *k = context;
	struct fs_tag_origin origin;
	struct staging top;
	struct fs_attr attr;

	return (tag_record_decode_origin(key, value, &origin) == 0 &&
		fs_getattr(k->r, key_first(key), &attr) == 0 &&
		attr.nlink > 0 && staging_get(k->r, origin.top, &top) == 0 &&
		top.is_tag) ||
	       check_fail_record(k, key, value,
				 "TG2: an origin belongs to no file of a tag");
}

void tag_check(struct check *k)
{
	struct balance tops = {};
	uint64_t index;

	if (staging_each(k->r, on_staging, &tops) != 0 ||
	    fs_tag_each(k->r, on_tag, &tops) != 0 ||
	    fs_tag_last_removal(k->r, &index) != 0) {
		check_fail(k, 0, "a bad record of a tag");
	}
	check_balance(k, &tops, SUBJECT_INODE,
		      "TG1: a tag and its directory disagree");
	check_table(k, KEY_ORIGIN, on_origin, k);
}
