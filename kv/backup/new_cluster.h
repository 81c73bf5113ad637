/* SPDX-License-Identifier: Apache-2.0 */
/* new_cluster.h - makes a new cluster of one node around an existing state.
 *
 *   restore   the file is verified into a directory -> it becomes state-1 ----.
 *   recover   the log is applied to its end and flushed -------------------+
 *                                                                          v
 *   the state gets the new configuration and loses its sessions; durable
 *   -> the log is emptied and begins after it -> the identity is saved
 *
 * The data directory has the file `unfinished` meanwhile (unfinished_file.h).
 * An interrupted recovery is repeated. A restoration that fails leaves the
 * directory empty or missing, as it was. An interrupted one has changed nothing
 * else, so the directory can be removed.
 *
 * On failure, problem receives one line for the user. */
#ifndef KV_BACKUP_NEW_CLUSTER_H
#define KV_BACKUP_NEW_CLUSTER_H

#include "kv/kv_internal.h"

/* Open kv only to change it. kv_drop() closes it. Errors as for kv_open(). */
[[nodiscard]] int new_cluster_open(const struct kv_config *config,
				   const struct kv_backend *backend,
				   struct kv **kv, struct buffer *problem);
/* Make the opened kv the only member of a new cluster. kv->state_file must
 * describe the present state. address is where others will find the node; nullptr:
 * the old one. */
[[nodiscard]] int new_cluster_found(struct kv *kv, const char *address,
				    struct buffer *problem);
/* Return the address that the options give to this node; nullptr: they give
 * none. */
const char *new_cluster_address(const struct kv_config *config);

#endif
