/* SPDX-License-Identifier: Apache-2.0 */
/* test_machine.h - a state machine that makes order and duplicates visible.
 *
 * It appends the text of each operation and a ';' to the value of the key
 * "log". The result of an operation is the text so far, and its notification is
 * the operation itself. The operation "skip" does nothing and returns
 * "skipped". An operation counts as adding data unless it begins with
 * "free". */
#ifndef TESTS_LIB_FAKES_TEST_MACHINE_H
#define TESTS_LIB_FAKES_TEST_MACHINE_H

#include "kv/apply/machine.h"

/* The operation that creates the root is "root". context is nullptr, or an
 * atomic_int that counts the calls of gc(). With a context, gc() proposes "gc7"
 * if index 7 is applied everywhere, or "gc7held" if id 5 is held as well. */
struct kv_machine test_machine_new(void *context);
/* The log as text; lent until the next call on text. */
const char *test_machine_log(struct kv_reader *r, struct buffer *text);

#endif
