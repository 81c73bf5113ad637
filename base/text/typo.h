/* SPDX-License-Identifier: Apache-2.0 */
/* typo.h - recognizes a mistyped word. Pure. */
#ifndef BASE_TEXT_TYPO_H
#define BASE_TEXT_TYPO_H

/* Is `typed` the beginning of the word, or do typing errors explain the difference: a
 * letter too many or too few, a wrong one, or two exchanged? At most one letter in three
 * may be wrong. */
bool typo_is_near(const char *typed, const char *word);

#endif
