/* SPDX-License-Identifier: Apache-2.0 */
/* record.h - the keys and records of kv itself in the state database.
 *
 *   mapplied               kv.Applied
 *   mborn                  empty; exists once the root was created
 *   mmembers               payload of the newest ENTRY_MEMBERS
 *   mmembersat             index of that entry
 *   se session             kv.Session that has ended and is kept
 *   sh session             kv.Session that is live
 *   sr session number      result of an applied operation
 *
 * Numbers are 8 bytes, big-endian. All keys that do not begin with 'm' or 's'
 * belong to the state machine. */
#ifndef KV_APPLY_RECORD_H
#define KV_APPLY_RECORD_H

#include "kv/apply/cluster_clock.h"
#include "kv/store/batch.h"

enum { RECORD_KEY_BYTES = 18 }; /* the longest of kv's keys */

struct record_key {
	uint8_t data[RECORD_KEY_BYTES];
	size_t size;
};

struct bytes record_bytes(const struct record_key *key);
struct record_key record_applied(void);
struct record_key record_has_root(void);
struct record_key record_members(void);
struct record_key record_sessions(void); /* prefix of all headers */
struct record_key record_session(uint64_t session);
struct record_key record_kept_session(uint64_t session);
struct record_key record_result(uint64_t session, uint64_t number);

/* Write the newest ENTRY_MEMBERS that was applied, and its log index. */
void membership_stage(struct kv_batch *b, uint64_t index, struct bytes payload);
/* Read it back. index 0 and an empty payload: there is none yet.
 * STATUS_CORRUPT, STATUS_IO: the store failed. */
[[nodiscard]] int membership_load(struct kv_reader *r, uint64_t *index,
				  struct buffer *payload);

struct applied {
	uint64_t index;
	uint64_t term;
	uint64_t time_ns;
	struct cluster_clock clock;
};

/* Identifies one opening of a session by one run of a node. Within an
 * incarnation it rises. */
struct session_owner {
	uint64_t incarnation;
	uint64_t boot;
	uint64_t opening;
};

struct session {
	uint64_t id; /* in the key */
	struct session_owner owner;
	uint64_t low;	   /* results below it are removed */
	uint64_t ended_ns; /* only if it is kept */
};

/* All fields are 0 if the state is empty. STATUS_CORRUPT, STATUS_IO: the store
 * failed. */
[[nodiscard]] int applied_load(struct kv_reader *r, struct applied *a);
void applied_stage(struct kv_batch *b, const struct applied *a);

/* STATUS_NOT_FOUND: the session has ended or was never opened. STATUS_CORRUPT,
 * STATUS_IO: the store failed. */
[[nodiscard]] int session_load(struct kv_reader *r, uint64_t id,
			       struct session *s);
void session_stage(struct kv_batch *b, const struct session *s);

/* Replace `result` by that of an operation. STATUS_NOT_FOUND: there is none.
 * STATUS_CORRUPT, STATUS_IO: the store failed. */
[[nodiscard]] int result_load(struct kv_reader *r, uint64_t session,
			      uint64_t number, struct buffer *result);

/* Visit every live session in rising order of id. Return false from visit to
 * end this. */
typedef bool (*session_visit)(void *context, const struct session *s);
[[nodiscard]] int session_each(struct kv_reader *r, session_visit visit,
			       void *context);

/* The same three for kept sessions (session.h, SE4). */
[[nodiscard]] int kept_session_load(struct kv_reader *r, uint64_t id,
				    struct session *s);
void kept_session_stage(struct kv_batch *b, const struct session *s);
[[nodiscard]] int kept_session_each(struct kv_reader *r, session_visit visit,
				    void *context);

#endif
