/* SPDX-License-Identifier: Apache-2.0 */
/* core_cluster_internal.h - what the files of a cluster share. */
#ifndef TESTS_LIB_MODELS_CORE_CLUSTER_INTERNAL_H
#define TESTS_LIB_MODELS_CORE_CLUSTER_INTERNAL_H

#include "tests/lib/models/core_cluster.h"

bool core_cluster_is_same(const struct core_cluster_entry *a,
			  const struct core_cluster_entry *b);
struct raft_pos core_cluster_log_end(const struct core_cluster_log *log);

/* Messages (core_cluster_network.c). */
struct core_cluster_message *
core_cluster_message_new(const struct raft_msg *msg,
			 const struct core_cluster_entry *entries);
/* The message is lost if the link is cut. */
void core_cluster_post(struct core_cluster *w,
		       struct core_cluster_message *message);

/* Checks (core_cluster_checks.c). A failed check ends the process. */
void core_cluster_check_new_leader(struct core_cluster *w,
				   const struct core_cluster_node *n,
				   raft_term term);
void core_cluster_check_read(struct core_cluster *w,
			     const struct core_cluster_node *n,
			     const struct raft_action *action);
/* These run after each step, with the resulting status. */
void core_cluster_check_commit(struct core_cluster *w,
			       struct core_cluster_node *n,
			       const struct raft_status *s);
void core_cluster_check_leader(const struct core_cluster *w,
			       const struct core_cluster_node *n,
			       const struct raft_status *s);
void core_cluster_check_leases(struct core_cluster *w,
			       struct core_cluster_node *n,
			       const struct raft_status *s);

/* Configurations (core_cluster_members.c). */
/* Return the newest configuration in the log up to index. index must not be
 * below the log's base. */
struct raft_change core_cluster_change_at(const struct core_cluster *w,
					  const struct core_cluster_log *log,
					  raft_index index);
/* Register a new configuration and return its number. */
uint32_t core_cluster_change_new(struct core_cluster *w,
				 const struct raft_members *members);
void core_cluster_boot_members(const struct core_cluster *w,
			       const struct core_cluster_log *log,
			       struct raft_boot *boot);
/* The log has been written from keep + 1 on. */
void core_cluster_members_moved(struct core_cluster *w,
				struct core_cluster_node *n, raft_index keep);
void core_cluster_check_members(const struct core_cluster *w,
				const struct core_cluster_node *n,
				const struct raft_status *s);

/* Snapshots (core_cluster_snap.c). */
void core_cluster_snap_send(struct core_cluster *w, struct core_cluster_node *n,
			    raft_id to);
void core_cluster_snap_load(struct core_cluster *w, struct core_cluster_node *n,
			    struct raft_pos pos);
/* n has crashed: end its waits for snapshots, and the waits of others for n. */
void core_cluster_snap_forget(struct core_cluster *w,
			      struct core_cluster_node *n);

#endif
