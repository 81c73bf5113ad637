/* SPDX-License-Identifier: Apache-2.0 */
/* rewind.h - restarts a node from an old copy of its disk.
 *
 * The restore takes no time, so a leader or candidate that depends on the node's forgotten
 * promises may go on for as long as it likes. Only the messages of the node's old
 * connections are lost.
 *
 * The node then reconnects and exchanges a greeting with each other node. A
 * greeting has the sender's term, log end and acked index. The greetings of the
 * others may arrive late or never. If the node crashes, it gets the same
 * greetings again.
 *
 * By default the driver notices that the disk is old, and the node's wait for
 * the others never runs out. That wait hides the other rules of
 * raft/core/extensions/acked_index.h, so two variants take it away. Each leaves out the cases
 * that acked_index.h and voter_wait.h list as not covered.
 *
 *   expiry  The wait may run out once all nodes have greeted, so that only AI3
 *           is left. It does not if the node has committed an entry on its own
 *           since the copy, because no other node may know of that.
 *   recent  The driver notices nothing, so that AI3 and VW5 must do. Since the
 *           copy, the node has neither changed its term or vote nor committed as
 *           a leader. It does nothing until all nodes have greeted.
 *
 * The model has no changes of members, but one variant stands for an image from before one.
 * It needs an opening in which entry 1 is committed before the restore.
 *
 *   joined  Entry 1 has added the last node. A restored node does not know of that voter
 *           until it gets the entry. */
#ifndef TESTS_EXPLORE_REWIND_H
#define TESTS_EXPLORE_REWIND_H

#include "tests/explore/model.h"

/* rewind_copy() copies the disk of the current node, and rewind_begin()
 * restores the copy. Both return false if that is not possible. */
bool rewind_copy(struct rest *rest);
bool rewind_is_changed(const struct rest *rest); /* since it was copied */
bool rewind_begin(struct model *m);
/* The event has raised the commit index of the current node. */
void rewind_on_commit(struct model *m, const struct raft_event *ev);
/* End the wait of the current node. Return false if that is not possible. */
bool rewind_expire(struct model *m);
/* How many voters the current node knows when it starts. */
uint32_t rewind_known_voters(const struct model *m);
/* Add the configuration of entry 1 to a greeting, and to an append for a node that lacks it.
 * The event borrows *change. */
void rewind_add_change(const struct model *m, struct raft_event *ev,
		       struct raft_change *change);
/* Must the current node be greeted before it does anything else? */
bool rewind_is_connecting(const struct model *m);
/* Add the greetings of the current node to m->sent. */
void rewind_greet(struct model *m);
/* May the node receive this message? A restored node receives the greeting of
 * each peer once, before any other message of that peer. The other nodes get
 * greetings only from a restored node. */
bool rewind_accepts(struct model *m, const struct raft_msg *msg);

/* Connect a node that has just been restored. Return the text of a violation,
 * or nullptr. */
const char *rewind_connect(struct model *m, uint32_t *sites, uint32_t slot);

#endif
