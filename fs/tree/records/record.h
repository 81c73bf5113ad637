/* SPDX-License-Identifier: Apache-2.0 */
/* record.h - reads and checks stored records.
 *
 * All internal functions of the tree return 0 or a negative errno. Two values
 * are never the outcome of an operation: -EIO means that the store failed, and
 * -EUCLEAN that a record is damaged. While an entry is applied, they are turned
 * back into a status, which makes the process exit. A read returns them to its
 * caller. */
#ifndef FS_TREE_RECORDS_RECORD_H
#define FS_TREE_RECORDS_RECORD_H

#include <errno.h>

#include "kv/store/batch.h"

enum { RECORD_VERSION = 1 }; /* first byte of every record */

/* Check a record that a scan found. -EUCLEAN: it is shorter than size_min or
 * has another version. No newer release can have written that, because a build
 * opens no state of a level that it does not know. */
[[nodiscard]] int record_check(struct bytes value, size_t size_min);
/* Replace value by the record of key, and check it. If there is none, return
 * `absent`. */
[[nodiscard]] int record_get(struct kv_reader *r, struct bytes key,
			     size_t size_min, struct buffer *value, int absent);
/* Convert the status of a scan to a negative errno, and back. For a kv_get(),
 * a missing key counts as damage. */
[[nodiscard]] int record_error(int status);
[[nodiscard]] int record_status(int error);
/* Is this a failure of the store rather than an outcome? */
bool record_failed(int error);

#endif
