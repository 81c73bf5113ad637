/* SPDX-License-Identifier: Apache-2.0 */
/* packet.h - messages and sets of messages. A bundle is what one node is sent
 * at once. An inbox is all that it was ever sent. */
#ifndef TESTS_EXPLORE_PACKET_H
#define TESTS_EXPLORE_PACKET_H

#include "tests/explore/model.h"

/* Intern a message. The entries of an append come from log, the sender's
 * log. */
uint32_t packet_add(struct model *m, const struct raft_msg *msg, uint64_t log);
/* The same for a greeting, whose message has the kind RAFT_MSG_NONE. */
uint32_t packet_add_greeting(struct model *m, const struct raft_msg *msg,
			     struct raft_pos open_offer);
const struct packet *packet_at(const struct model *m, uint32_t packet);
uint32_t packet_reorder(struct model *m, uint32_t packet, uint32_t order);
/* Build the event for the packet's arrival. The event borrows runs and sizes,
 * which have LOG_MAX elements each. RAFT_MSG_NONE stands for a greeting, which
 * reports that the link to the sender is up. */
void packet_event(const struct packet *p, struct raft_event *ev,
		  struct raft_run *runs, const uint32_t *sizes);

/* Bundle the messages in m->sent that go to node `to`. Return 0 if there are
 * none. */
uint32_t bundle_of_sent(struct model *m, raft_id to);
uint32_t bundle_join(struct model *m, uint32_t a, uint32_t b);
const uint16_t *bundle_at(const struct model *m, uint32_t bundle,
			  size_t *count);

/* The numbers must be in ascending order. */
uint32_t inbox_of(struct model *m, const uint16_t *numbers, size_t count);
uint32_t inbox_add(struct model *m, uint32_t inbox, uint32_t bundle);
const uint16_t *inbox_at(const struct model *m, uint32_t inbox, size_t *count);
/* Return the inbox without the messages of node `from`. */
uint32_t inbox_without(struct model *m, uint32_t inbox, raft_id from);
uint32_t inbox_reorder(struct model *m, uint32_t inbox, uint32_t order);
bool inbox_has_all(const struct model *m, uint32_t inbox, uint32_t other);
const struct mail *inbox_mail(const struct model *m, uint32_t inbox);

/* m->ordered caches the number that a packet, inbox or node has after a
 * permutation. */
enum ordered { ORDERED_PACKET, ORDERED_INBOX, ORDERED_NODE };
uint32_t *ordered_at(struct model *m, enum ordered what, uint32_t number,
		     uint32_t order);

#endif
