/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/node/advice.h"

#include <string.h>

static const struct kv_peer *peers;
static size_t peer_count;

void advice_set_peers(const struct kv_peer *given, size_t count)
{
	peers = given;
	peer_count = count;
}

static const struct node_member *member_named(const struct kv_status *status,
					      const char *name)
{
	for (size_t i = 0; i < status->node.member_count; i++) {
		if (strcmp(status->node.members[i].name, name) == 0) {
			return &status->node.members[i];
		}
	}
	return nullptr;
}

/* Is this node the only one that ever joined? Invited nodes do not count. Once
 * another member has joined, the missing ones may have been removed. */
static bool is_alone(const struct kv_status *status)
{
	for (size_t i = 0; i < status->node.member_count; i++) {
		const struct node_member *m = &status->node.members[i];

		if (!kv_status_is_self(status, m) &&
		    m->standing != WIRE_INVITED) {
			return false;
		}
	}
	return true;
}

/* Append the names of the nodes in --peers that are not members. Return how
 * many there are. */
static size_t name_missing(const struct kv_status *status, struct buffer *out)
{
	size_t count = 0;

	for (size_t i = 0; i < peer_count; i++) {
		if (member_named(status, peers[i].name) == nullptr) {
			buffer_printf(out, "%s%s", count > 0 ? ", " : "",
				      peers[i].name);
			count++;
		}
	}
	return count;
}

/* A node that was first started without --peers has no address in its cluster. One that
 * is left after a recovery or a removal has. */
static bool began_unconfigured(const struct kv_status *status)
{
	return status->node.member_count == 1 &&
	       status->node.members[0].address[0] == 0;
}

/* Does the cluster encrypt, or is it about to? */
static bool has_key(const struct kv_status *status)
{
	return status->node.is_encrypted || status->node.pin[0] != '\0';
}

/* Append the commands. A node that began alone needs an address in its cluster
 * first, or the others could not connect to it. */
static void add_commands(const struct kv_status *status, struct buffer *out)
{
	for (size_t i = 0; i < peer_count; i++) {
		const struct node_member *m =
			member_named(status, peers[i].name);

		if (m != nullptr && kv_status_is_self(status, m) &&
		    m->address[0] == '\0') {
			buffer_printf(out, "raftfsctl member address %s %s; ",
				      peers[i].name, peers[i].address);
		}
	}
	for (size_t i = 0; i < peer_count; i++) {
		if (member_named(status, peers[i].name) == nullptr) {
			buffer_printf(out, "raftfsctl %s %s %s; ",
				      has_key(status) ? "invite" : "member add",
				      peers[i].name, peers[i].address);
		}
	}
}

/* The node listens on all addresses of its machine, and the cluster knows none
 * of them. */
static void advise_address(const struct kv_status *status, struct buffer *out)
{
	const struct node_member *own = member_named(status, status->name);

	if (own != nullptr && own->address[0] == '\0' && status->quorum &&
	    status->node.listens[0] != '\0') {
		buffer_printf(out,
			      "the cluster does not know where others can call "
			      "this node; before you add one, run: raftfsctl "
			      "member address %s HOST:PORT",
			      status->name);
	}
}

/* Append which nodes of --peers a lone node lacks, and return their number. */
static size_t describe_missing(const struct kv_status *status,
			       struct buffer *out)
{
	size_t count = status->quorum && is_alone(status)
			       ? name_missing(status, out)
			       : 0;

	if (count > 0) {
		buffer_printf(out, " of --peers %s not in this cluster%s",
			      count == 1 ? "is" : "are",
			      status->node.member_count == 1
				      ? ", which is this node alone"
				      : "");
	}
	return count;
}

static void advise_growth(const struct kv_status *status, size_t count,
			  struct buffer *out)
{
	if (!has_key(status)) {
		buffer_printf(out, "; it does not encrypt, so give it --secret "
				   "first unless its network is trusted");
	}
	buffer_printf(out, "; to add %s, run: ", count == 1 ? "it" : "them");
	add_commands(status, out);
	buffer_printf(
		out,
		has_key(status)
			? "then give %s its invitation with raftfsctl join"
			: "then start %s with an empty data directory",
		count == 1 ? "it" : "each");
	if (began_unconfigured(status)) {
		buffer_printf(
			out,
			"; or, if this node has no files to keep, stop it, "
			"move its data directory away and start it again");
	}
}

void advice_give(const struct kv_status *status, struct buffer *out)
{
	size_t count;

	if (status->node.raft.has_diverged) {
		node_diverged_remedy(status->name, out);
		return;
	}
	count = describe_missing(status, out);
	if (count > 0) {
		advise_growth(status, count, out);
	} else {
		advise_address(status, out);
	}
}

void advice_health(const struct kv_status *status, struct health *h)
{
	CLEANUP(buffer_deinit) struct buffer missing = {};

	if (began_unconfigured(status) &&
	    describe_missing(status, &missing) > 0) {
		health_add(h, HEALTH_WARNING, "joining",
			   "follow the line advice of raftfsctl status, or "
			   "take them out of --peers",
			   "%s", buffer_text(&missing));
	}
}
