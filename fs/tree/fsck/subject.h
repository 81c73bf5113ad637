/* SPDX-License-Identifier: Apache-2.0 */
/* subject.h - tells people what a key of the state belongs to.
 *
 * A subject is a number for one thing that people know: a file, the journal,
 * the counters. Nodes compare their states by subjects, so all releases must
 * compute the same ones at one level.
 *
 * Both functions accept any bytes and any state, and never fail. */
#ifndef FS_TREE_FSCK_SUBJECT_H
#define FS_TREE_FSCK_SUBJECT_H

#include "kv/store/batch.h"

enum { FS_SUBJECTS_MAX = 16 };

/* Return a number from 1 to 2^60 - 1. All records of a file have the same one,
 * and so have its directory entries. Its blocks have another one for each
 * chunk, because their keys do not tell the file. Pure. */
uint64_t fs_subject_of(struct bytes key, struct bytes value);

/* Append a text for each of at most FS_SUBJECTS_MAX subjects to its buffer in
 * names: "/etc/policy", "an old version of /etc/policy", "inode 12, which has
 * no name", "the journal". Paths are not escaped. Different subjects may get
 * the same text. This may take a few scans of the state, without its blocks. If
 * r fails, the texts have numbers in the place of paths. */
void fs_name_subjects(struct kv_reader *r, const uint64_t *subjects,
		      size_t count, struct buffer *names);

#endif
