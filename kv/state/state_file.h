/* SPDX-License-Identifier: Apache-2.0 */
/* state_file.h - the state file, named `state` in the data directory.
 *
 * It names the directory of the live state database (state-N) and the last log
 * index that is durable there. Both change by one rename, so a whole state can
 * be replaced at one crash point. The database has no log of its own. Only the
 * state file shows whether the database is missing or has lost its newest
 * changes.
 *
 * In all functions, directory is the open data directory, because another one
 * may get its path later. data is that path, for messages. */
#ifndef KV_STATE_STATE_FILE_H
#define KV_STATE_STATE_FILE_H

#include "base/bytes.h"
#include "base/check.h"
#include "base/status.h"

struct state_file {
	uint64_t directory; /* N, from 1 */
	uint64_t index;	    /* the state is durable at least up to here */
	uint64_t term;
	/* The state is a snapshot that was installed. If the log still belongs
	 * to the replaced state, it must be reset. */
	bool installed;
	/* What was forgotten up to this index is in no file of this node. */
	uint64_t erased;
	uint64_t members_index, members_hash; /* members_check.h; 0: unknown */
};

/* Read the state file. On failure problem receives one line.
 * STATUS_NOT_FOUND: there is none yet. STATUS_VERSION: a newer raftfs wrote it.
 * STATUS_CORRUPT, STATUS_IO, STATUS_DENIED: it cannot be read. */
[[nodiscard]] int state_file_load(int directory, const char *data,
				  struct state_file *m, struct buffer *problem);
/* Replace the state file, durably. STATUS_IO, STATUS_NO_SPACE, STATUS_DENIED:
 * the old one remains. */
[[nodiscard]] int state_file_save(int directory, const char *data,
				  const struct state_file *m,
				  struct buffer *problem);
/* Return the path of the state directory that m names; mem_free() it. */
char *state_file_directory(const char *data, const struct state_file *m);
/* Does that directory exist already? */
bool state_file_directory_exists(const char *data, const struct state_file *m);

#endif
