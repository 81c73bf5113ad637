/* SPDX-License-Identifier: Apache-2.0 */
/* session_resume.h - how the next daemon of a node continues a session.
 *
 * kv keeps a resume point for its session, and a saved result for each
 * proposal, in memory that outlives the process. Both are valid wherever the
 * process is killed. With them the next daemon keeps the session, and so its
 * locks, and learns the outcome of each proposal that was in flight.
 *
 * That daemon proposes a void operation under each unanswered number. A number
 * is applied once (session.h, SE1). So either the original came first and its
 * result is returned, or the void operation did and the original never takes
 * effect. Other nodes see ordinary entries, so this works at every level. If the
 * session has ended instead but is kept (SE4), kv_settle() finds the outcome.
 *
 *   SU1  A number is in the resume point and in its saved result before it is
 *        handed over.
 *   SU2  A result is saved before `low` passes its number, because the
 *        state forgets the result then.
 *
 * Both structs are a part of the takeover state's format
 * (fs/mount/saved/takeover_state.h). */
#ifndef KV_SESSION_RESUME_H
#define KV_SESSION_RESUME_H

#include <stdatomic.h>

#include "base/bytes.h"
#include "base/limits.h"

/* Only kv uses the fields. Zeros: there is nothing to continue. */
struct kv_resume_point {
	_Atomic uint64_t session; /* 0: none is in use */
	_Atomic uint64_t low, next;
	_Atomic uint64_t renewed_ms;
};

/* As `next`: the node has gone back in time (rollback.h, RB5). No window is that large, so
 * an older release does not continue the session either. */
constexpr uint64_t KV_RESUME_WENT_BACK = UINT64_MAX;

enum kv_outcome : uint32_t {
	KV_NOT_APPLIED, /* and it never will be */
	KV_UNKNOWN,
	KV_APPLIED, /* the proposal, or the void operation in its place */
};

struct kv_saved_result {
	_Atomic enum kv_outcome outcome;
	uint32_t result_size;
	uint64_t session, number;
	uint8_t result[LIMIT_RESULT_BYTES];
};

struct kv_session_resume {
	/* Lent until kv_close(); nullptr: keep none. */
	struct kv_resume_point *resume_point;
	/* Those of the previous daemon. The array is borrowed by kv_open(), and
	 * the results are lent until kv_await_saved_results() returns. */
	struct kv_saved_result *const *saved_results;
	size_t saved_result_count;
	/* An operation that the machine refuses without changing anything. */
	struct bytes void_operation;
	/* Outcomes that are unknown by then stay so. 0: there was no previous
	 * daemon, and this one need not call kv_resume(). */
	uint64_t deadline_ms;
	uint64_t kept_session; /* the first value of kv_keep_sessions() */
};

#endif
