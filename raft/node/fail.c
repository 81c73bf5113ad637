/* SPDX-License-Identifier: Apache-2.0 */
/* fail.c - tells the client that this node cannot continue. The node keeps
 * running until the client stops it. */
#include <stdio.h>

#include "raft/node/node_internal.h"

void fail_node(struct node *n, const char *line)
{
	if (n->ending.failed) {
		return;
	}
	n->ending.failed = true;
	n->loop.dirty = true;
	(void)snprintf(n->ending.failure, sizeof n->ending.failure, "%s", line);
	n->client->failed(n->context, n->ending.failure);
}

void fail_foreign_cluster(struct node *n, const char *address,
			  const uint8_t *cluster)
{
	CLEANUP(buffer_deinit) struct buffer line = {};
	char own[33], other[33];

	founding_cluster_text(n->identity.founding.cluster, own);
	founding_cluster_text(cluster, other);
	if (node_is_lone(n->files.path)) {
		node_describe_lone(n->files.path, &line);
	} else {
		buffer_printf(&line,
			      "the data directory %s belongs to cluster %s, "
			      "but %s to "
			      "cluster %s: remove --join to stay in this one, "
			      "or give another --data to join that cluster",
			      n->files.path, own, address, other);
	}
	fail_node(n, buffer_text(&line));
}
