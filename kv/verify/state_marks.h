/* SPDX-License-Identifier: Apache-2.0 */
/* state_marks.h - what rounds have found out about this node's state database,
 * over restarts.
 *
 * Each mark is an empty file in the directory of the database. So it ends with
 * that database, and is in no snapshot or backup.
 *
 *   suspect    A round has found this state different or disputed.
 *   outvoted   The last such round found it different.
 *   compared   This state was loaded from a snapshot, and a round has found all
 *              voters equal since.
 *
 * Both functions block. data is the path of the data directory, and the state
 * file must not change meanwhile. */
#ifndef KV_VERIFY_STATE_MARKS_H
#define KV_VERIFY_STATE_MARKS_H

#include "kv/state/state_file.h"

struct state_marks {
	bool is_suspect;
	bool is_outvoted;
	bool is_copy; /* it came from a snapshot, and is no witness yet (verdict.h, VD2) */
};

struct state_marks state_marks_load(const char *data,
				    const struct state_file *state);
/* Make the marks durable. A failure is logged; the next round finds the same
 * again. */
void state_marks_save(const char *data, const struct state_file *state,
		      struct state_marks marks);

#endif
