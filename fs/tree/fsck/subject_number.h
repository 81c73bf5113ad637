/* SPDX-License-Identifier: Apache-2.0 */
/* subject_number.h - the parts of a subject (subject.h): a kind in the high
 * bits, and a number in the low ones. */
#ifndef FS_TREE_FSCK_SUBJECT_NUMBER_H
#define FS_TREE_FSCK_SUBJECT_NUMBER_H

#include <stdint.h>

enum { SUBJECT_NUMBER_BITS = 56 };

/* Nodes send these numbers to each other. Files come first. */
enum subject_kind {
	SUBJECT_INODE = 1,
	SUBJECT_CHUNK,
	SUBJECT_OLD_INODE, /* the versions of an inode */
	SUBJECT_OLD_NAMES, /* the versions of the names in a directory */
	SUBJECT_TABLE,	   /* all other keys with this first byte; 0: none */
};

/* The counter never reaches a number that does not fit, so its high bits are
 * damage. They are left out. */
static inline uint64_t subject_number(uint64_t subject)
{
	return subject & ((UINT64_C(1) << SUBJECT_NUMBER_BITS) - 1);
}

static inline uint64_t subject_make(enum subject_kind kind, uint64_t number)
{
	return (uint64_t)kind << SUBJECT_NUMBER_BITS | subject_number(number);
}

static inline enum subject_kind subject_kind(uint64_t subject)
{
	return (enum subject_kind)(subject >> SUBJECT_NUMBER_BITS);
}

#endif
