/* SPDX-License-Identifier: Apache-2.0 */
/* caller.h - lets a test act as a peer that sends and receives raw bytes. */
#ifndef TESTS_LIB_FAKES_CALLER_H
#define TESTS_LIB_FAKES_CALLER_H

#include "base/frame.h"
#include "tests/unit/raft/node/node_fixture.h"

/* Connect to the port of k. The caller closes the connection. */
int caller_dial(const struct fixture_node *k);
void caller_say(int fd, struct bytes bytes);
/* Send body as frame *number. Then increment *number and empty body. */
void caller_say_frame(int fd, uint64_t *number, uint8_t kind,
		      struct buffer *body);
/* Return whether the other side ends the connection before the deadline. This
 * closes fd. */
bool caller_is_closed(int fd);
/* Connect to `to` and send the HELLO of `from`. The caller's next frame is
 * number 1. */
int caller_links(const struct fixture_node *from,
		 const struct fixture_node *to);
/* Encode the HELLO of one member of a founded cluster to another, running one,
 * as frame 0 of a connection. Both must have been started once, from an empty
 * directory. */
void caller_hello(const struct fixture_node *from,
		  const struct fixture_node *to, struct buffer *out);

/* Like caller_hello(). boot is the number of the sender's start, and config is
 * the log index of its newest configuration. */
void caller_hello_of(const struct fixture_node *from,
		     const struct fixture_node *to, uint64_t boot,
		     raft_index config, struct buffer *out);

/* Like caller_hello(), for a member that has lost its data. It has the old name
 * and a new id. */
void caller_hello_empty(const struct fixture_node *from,
			const struct fixture_node *to, struct buffer *out);

/* Like caller_hello(), for a member that is about to send a snapshot. */
void caller_hello_snapshot(const struct fixture_node *from,
			   const struct fixture_node *to, struct buffer *out);

/* Listen at the address of the stopped member k until a node connects. Return
 * the connection, which the caller closes. */
int caller_called(const struct fixture_node *k);
/* The same in two steps, so that no connection is refused between two calls. */
int caller_listen(const struct fixture_node *k);
int caller_accept(int listener);
/* The receiving side of a connection. Set fd and zero the rest. The user
 * deinitialises `in`. */
struct caller_ear {
	int fd;
	uint64_t echo_number; /* of its next frame; 0: it echoes no marks */
	uint64_t number;      /* of the next frame */
	struct buffer in;
	size_t at; /* offset of the first unparsed byte */
};

/* Read until a complete frame of this kind has arrived. Its body is lent until
 * the next call. Return false if none arrives before the deadline. */
bool caller_hears(struct caller_ear *ear, uint8_t kind, struct bytes *body);
/* Act as k: wait until the node `by` connects, and answer its HELLO. */
struct caller_ear caller_called_by(const struct fixture_node *k,
				   const struct fixture_node *by,
				   struct bytes answer);
void caller_ends(struct caller_ear *ear); /* also closes the connection */

#endif
