/* SPDX-License-Identifier: Apache-2.0 */
/* entry.h - one log entry in memory: immutable, with a reference count.
 *
 * The same object is saved, sent, kept in the tail cache and applied by several
 * threads, without a copy. Any thread may call these functions. */
#ifndef RAFT_LOG_ENTRY_H
#define RAFT_LOG_ENTRY_H

#include <stdatomic.h>

#include "base/bytes.h"
#include "raft/core/raft.h"

enum entry_kind : uint32_t {
	ENTRY_NOOP = 1,	   /* a new leader's first, or see stamper.h */
	ENTRY_MEMBERS = 2, /* raft.proto Config; entry 1 is the first */
	ENTRY_COMMAND = 3, /* an operation; opaque to raft/ */
};

struct entry {
	atomic_uint references;
	enum entry_kind kind;
	raft_index index;
	raft_term term;
	uint64_t time_ns; /* since 1970 (raft/node/stamper.h) */
	uint32_t size;
	/* No caller waits for this proposal. Known only where it was made. */
	bool is_background;
	uint8_t data[];
};

/* Return a new entry with one reference. If data is nullptr, the caller fills in
 * the payload before any other thread sees the entry. size <=
 * LIMIT_ENTRY_BYTES. */
struct entry *entry_new(enum entry_kind kind, const void *data, size_t size);
struct entry *entry_ref(struct entry *e);
void entry_unref(struct entry *e); /* nullptr is fine */
struct bytes entry_bytes(const struct entry *e);

#endif
