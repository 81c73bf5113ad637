/* SPDX-License-Identifier: Apache-2.0 */
/* erasure.h - asks the members how far they have erased what the machine has
 * forgotten (eraser.h). The rules of kv.h for threads and callbacks apply. */
#ifndef KV_ERASURE_ERASURE_H
#define KV_ERASURE_ERASURE_H

#include <sys/queue.h>

#include "kv/kv.h"

enum {
	KV_ERASURE_POLL_MS = 200,
	KV_ERASURE_SILENT_MS = 5000,
	KV_ERASURE_STALL_MS = 120000,
};

/* How far a node is with one request. The numbers are sent to other nodes. */
enum kv_erasure_phase {
	KV_ERASURE_UNKNOWN,  /* it has not answered */
	KV_ERASURE_BEHIND,   /* it has not applied the request */
	KV_ERASURE_FREEING,  /* the content has not left the state */
	KV_ERASURE_OVERDUE,  /* the same, but it should have by now */
	KV_ERASURE_VIEWS,    /* an older state is still being read */
	KV_ERASURE_TABLES,   /* it rewrites its tables */
	KV_ERASURE_NO_SPACE, /* that has failed, and will be repeated */
	KV_ERASURE_FAILED,   /* likewise */
	KV_ERASURE_LOG,	     /* only the log or a snapshot is left */
	KV_ERASURE_BACKUP,   /* only an older backup is still being written */
	KV_ERASURE_DONE,
};

struct kv_erasure_report {
	enum kv_erasure_phase phase;
	uint64_t done_bytes; /* of the tables */
	uint64_t total_bytes;
	uint64_t activity; /* changes for as long as the node makes progress */
	bool has_damaged; /* its directory `damaged` exists, and is not erased */
};

struct kv_erasure_member {
	uint64_t id;
	char name[LIMIT_NODE_NAME_BYTES + 1];
	struct kv_erasure_report report; /* the last one */
	uint64_t heard_ms; /* when that came, or the member was first asked */
	uint64_t moved_ms; /* when a report last showed progress */
};

/* The caller sets index, and the rest to zeros. */
struct kv_erasure {
	uint64_t index; /* of the request (kv_forgotten.requested) */
	size_t member_count;
	struct kv_erasure_member members[LIMIT_PEERS];

	/* For kv, during a poll. */
	uint64_t due_ms;
	void (*done)(void *context);
	void *context;
	LIST_ENTRY(kv_erasure) link;
};

/* Return what the newest applied state says. */
struct kv_forgotten kv_forgotten(struct kv *kv);

/* Ask all present members, and call done() once after KV_ERASURE_POLL_MS. e is
 * lent until then. It keeps earlier answers, so it is meant to be polled again
 * and again. The cluster must be at a level that erases. */
void kv_erasure_poll(struct kv *kv, struct kv_erasure *e,
		     void (*done)(void *context), void *context);
/* Call done() now, unless it has been called. */
void kv_erasure_interrupt(struct kv *kv, struct kv_erasure *e);

/* Has the member not answered for KV_ERASURE_SILENT_MS? */
bool kv_erasure_is_silent(const struct kv_erasure_member *m, uint64_t now_ms);
/* Is it worth waiting for the member? Not if it is done or silent, reports a
 * problem, or has made no progress for KV_ERASURE_STALL_MS. */
bool kv_erasure_is_working(const struct kv_erasure_member *m, uint64_t now_ms);

/* Return a warning if the last backup has forgotten content, else nullptr. The
 * text is static. */
const char *kv_erasure_backup_warning(struct kv *kv);

#endif
