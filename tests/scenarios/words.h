/* SPDX-License-Identifier: Apache-2.0 */
/* words.h - the words of one line of a script. An invalid word is reported in
 * stage.error. */
#ifndef TESTS_SCENARIOS_WORDS_H
#define TESTS_SCENARIOS_WORDS_H

#include "tests/scenarios/print.h"

enum { WORDS_MAX = 12 };

struct words {
	size_t count;
	char *word[WORDS_MAX]; /* nullptr after the last */
};

raft_id node_of(struct stage *s, const char *word);
uint64_t number_of(struct stage *s, const char *word, uint64_t missing);
/* The text after "name=" among the words, or nullptr. */
const char *option(const struct words *words, const char *name);
/* "A->B" */
bool link_of(struct stage *s, const char *word, raft_id *from, raft_id *to);
/* Print why a request was refused; nothing if rc is 0. */
void print_refusal(struct stage *s, int rc);

#endif
