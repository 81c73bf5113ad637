/* SPDX-License-Identifier: Apache-2.0 */
/* page.h - the calls between the WebAssembly module and the page.
 *
 * The module holds one cluster of tests/lib/models/core_cluster.h. The page
 * supplies time and the network, and learns what happens through records: it
 * gets the fields one by one, and then the type. docs/playground/types.d.ts
 * describes the records. All strings are constants. */
#ifndef DOCS_PLAYGROUND_PAGE_H
#define DOCS_PLAYGROUND_PAGE_H

#include "tests/lib/models/core_cluster_internal.h"

#ifdef __wasm__
#define IMPORT(name) __attribute__((import_name(#name))) name
#define EXPORT(name) __attribute__((export_name(#name))) name
#else /* for linters */
#define IMPORT(name) name
#define EXPORT(name) name
#endif

void IMPORT(page_number)(const char *name, uint64_t value);
void IMPORT(page_text)(const char *name, const char *value);
void IMPORT(page_record)(const char *type);
/* Throws an exception. The module must not be used afterwards. */
[[noreturn]] void IMPORT(page_abort)(const char *condition, const char *file,
				     int line);

/* A set of nodes has bit i for node i. Functions that return an int return the
 * status of raft_step(). */
void EXPORT(create)(uint32_t node_count, uint32_t voters,
		    uint32_t message_entries, uint32_t seed);
void EXPORT(set_clock)(uint32_t node, uint32_t now_ms);
void EXPORT(tick)(uint32_t node);
/* Complete the oldest save, or else the load of a snapshot. */
void EXPORT(sync_disk)(uint32_t node);
void EXPORT(crash)(uint32_t node);
void EXPORT(restart)(uint32_t node);
void EXPORT(compact)(uint32_t node);
int EXPORT(propose)(uint32_t node, uint32_t count);
int EXPORT(read_index)(uint32_t node);
int EXPORT(change)(uint32_t node, uint32_t voters, uint32_t outgoing,
		   uint32_t learners);
/* The page owns a message or snapshot from its record until it ends it. */
void EXPORT(end_message)(struct core_cluster_message *message, bool arrives);
void EXPORT(end_snapshot)(struct core_cluster_snapshot *snapshot, bool arrives);
void EXPORT(duplicate)(const struct core_cluster_message *message);
/* Report new messages and snapshots, and the nodes that may have changed. */
void EXPORT(report)(void);

/* Within the module (records.c). */
void records_action(void *context, struct core_cluster *w, raft_id node,
		    const struct raft_action *action,
		    const struct core_cluster_message *message);
void records_mark_changed(raft_id node);
void records_flush(struct core_cluster *w);

#endif
