/* SPDX-License-Identifier: Apache-2.0 */
/* node.h - converts between the number of a node and the current node
 * (model.core and model.rest). */
#ifndef TESTS_EXPLORE_NODE_H
#define TESTS_EXPLORE_NODE_H

#include "tests/explore/model.h"

/* Make this node the current one, at the time IMAGE_NOW. */
void node_load(struct model *m, uint32_t node);
/* Settle the current node (image.h) and return its number. */
uint32_t node_store(struct model *m);
/* Boot the current node from its disk and m->notes, at the time m->now. */
void node_boot(struct model *m, raft_id self, bool fresh);
/* Return the number of a node that has just booted from the current disk. */
uint32_t node_started(struct model *m, raft_id self, bool fresh);
uint32_t node_reorder(struct model *m, uint32_t node, uint32_t order);
const struct sight *node_sight(const struct model *m, uint32_t node);

/* Fill in the config of a core, which need not belong to a model. */
void node_config(const struct bounds *bounds, raft_id self,
		 struct raft_config *config);

#endif
