/* SPDX-License-Identifier: Apache-2.0 */
/* name_record.h - every state that the names of history.h have had.
 *
 * stat(2) returns no content. This record translates its answer into the content
 * that the file had then, so that the answer can be judged as a read. It is kept
 * only if plan.has_kernel is set. All memory is the world's. */
#ifndef TESTS_SIM_NAME_RECORD_H
#define TESTS_SIM_NAME_RECORD_H

#include "fs/tree/tree.h"
#include "tests/sim/history.h"

void name_record_begin(void);
void name_record_applied(int node, raft_index index, struct bytes operation);

/* Return the latest state that explains the answer to the read d; nullptr: none
 * does. attr->ino is 0 if the name was absent.
 *
 * As on a local disk, a file may lose its name and change between the look-up
 * and the reading of its attributes. So they may be newer than the state. */
const struct name_state *name_record_find(const struct operation *d,
					  const struct fs_attr *attr);

#endif
