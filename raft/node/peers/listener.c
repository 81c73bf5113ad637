/* SPDX-License-Identifier: Apache-2.0 */
/* listener.c - decides where this node listens.
 *
 * It listens on the first of these that is known:
 * - the address of --listen,
 * - the address that the cluster has for it (raftfsctl member address),
 * - its own address in --peers. This one is also used for as long as the machine
 *   does not have the address that the cluster has.
 *
 * The address on which a node listens and the one that the others dial may
 * differ, because of a gateway or by mistake. The node logs that once and shows
 * it in its status.
 *
 * During boot a host name may not resolve yet, and the machine may lack the
 * address. A member starts nevertheless and tries again with each sweep. So does
 * an empty node, unless the machine has other addresses. Then it refuses to
 * start, because it might found or join a cluster under a wrong name.
 *
 * A member does not wait for a slow lookup either, because its mount would wait too.
 * A sweep completes the attempt when the answers are there. */
#include "raft/node/peers/listener.h"

#include <string.h>

#include "base/address.h"
#include "base/log.h"
#include "raft/node/node_internal.h"
#include "raft/node/options.h"
#include "raft/transport/local_address.h"

/* With a sound resolver, a port that is in use still fails the start. */
enum { LOOKUP_MS = 500 };

/* "": it does not listen, or the address is not known yet. */
static const char *wanted(const struct node *n)
{
	const struct wire_member *own = peers_own(n);

	return !n->listener.given && own != nullptr && own->address[0] != 0
		       ? own->address
		       : n->listener.wanted;
}

/* --- Explanations of errors ----------------------------------------------- */

static const char *peer_at(const struct node *n, const char *address)
{
	for (size_t i = 0; i < n->options.founder_count; i++) {
		if (strcmp(n->options.founders[i].address, address) == 0) {
			return n->options.founders[i].name;
		}
	}
	return nullptr;
}

/* Return the node whose address in --peers this machine has. If an fstab or a
 * service file was copied from another node, --id still names that one. */
static const char *name_here(const struct node *n)
{
	for (size_t i = 0; i < n->options.founder_count; i++) {
		if (n->options.founders[i].address[0] != 0 &&
		    local_address_is_here(n->options.founders[i].address)) {
			return n->options.founders[i].name;
		}
	}
	return nullptr;
}

/* Explain that the address of this new node in --peers belongs to another
 * machine. */
static void describe_not_this_one(const struct node *n, const char *own,
				  const char *address, struct buffer *problem)
{
	const char *here = name_here(n);

	buffer_printf(problem,
		      "this machine does not have the address %s that --peers "
		      "gives to node %s: ",
		      address, own);
	if (here != nullptr) {
		buffer_printf(problem,
			      "it has the address of %s, so it is probably %s; "
			      "start it with --id %s (in fstab, id=%s)",
			      here, here, here, here);
	} else {
		buffer_printf(problem,
			      "its --id is probably that of another node; if "
			      "not, correct --peers, or give --listen if the "
			      "others reach it through a gateway");
	}
}

static void describe_not_here(const struct node *n, const char *address,
			      struct buffer *problem)
{
	const char *own = peer_at(n, address);

	if (n->listener.given && strcmp(address, n->listener.wanted) == 0) {
		buffer_printf(problem,
			      "cannot listen on %s: this machine does not have "
			      "that address; %sgive another --listen",
			      address,
			      n->identity.founded ? "if it has moved, " : "");
	} else if (n->identity.founded) {
		buffer_printf(
			problem,
			"this machine does not have the address %s, which the "
			"cluster had for node %s; if it has moved, start it "
			"with --listen HOST:PORT and, unless already done, run "
			"on a member: raftfsctl member address %s HOST:PORT",
			address, n->identity.name, n->identity.name);
	} else if (own != nullptr) {
		describe_not_this_one(n, own, address, problem);
	} else {
		buffer_printf(problem,
			      "this machine does not have the address %s",
			      address);
	}
}

static bool has_network_address(const struct addrinfo *list)
{
	while (list != nullptr && local_address_is_loopback(list->ai_addr)) {
		list = list->ai_next;
	}
	return list != nullptr;
}

/* Set *is_named if the options name a node on another machine. False: that is not known
 * yet. */
static bool find_other_machine(struct node *n, bool *is_named)
{
	bool is_known = true;

	for (size_t i = 0; i <= n->options.founder_count && !*is_named; i++) {
		const char *address = i < n->options.founder_count
					      ? n->options.founders[i].address
					      : n->options.join;
		const struct addrinfo *list = nullptr;

		if (address[0] != 0 &&
		    lookups_find(&n->listener.lookups, address, &list) ==
			    EAI_INPROGRESS) {
			is_known = false;
		}
		*is_named = has_network_address(list);
	}
	return is_known || *is_named;
}

void listener_describe_hidden(const struct node *n, struct buffer *out)
{
	buffer_printf(out,
		      "%s is a loopback address on this machine, "
		      "where the other nodes cannot call it: correct "
		      "/etc/hosts or give --listen, and start it again",
		      n->listener.bound);
}

/* Some systems give the host's own name a loopback address in /etc/hosts
 * (127.0.1.1). Other nodes cannot connect to that. */
static void warn_if_hidden(struct node *n)
{
	CLEANUP(buffer_deinit) struct buffer line = {};

	if (n->listener.is_hidden) {
		listener_describe_hidden(n, &line);
		log_warn("%s", buffer_text(&line));
	}
}

/* --- Binding -------------------------------------------------------------- */

/* The only member of a cluster needs no connection to encrypt it. */
static int defer_or_refuse(struct node *n, const char *address,
			   struct buffer *problem)
{
	n->listener.awaits_encryption = n->identity.founded &&
					n->encryption.secret.size > 0 &&
					peers_config(n)->count == 1;
	if (n->listener.awaits_encryption) {
		return 0;
	}
	buffer_printf(problem,
		      "the cluster has this node at %s, which is open "
		      "to the network and not encrypted; to encrypt it, give "
		      "each member the same --secret FILE, "
		      "as raftfs-encryption(7) describes; use --insecure only "
		      "if that network is trusted",
		      address);
	return STATUS_DENIED;
}

/* STATUS_NOT_FOUND: it may work later, because names and addresses may be
 * missing during boot. STATUS_PENDING: a name is still being resolved. */
static int bind_to(struct node *n, const char *address, struct buffer *problem)
{
	const struct addrinfo *list;
	int error = lookups_find(&n->listener.lookups, address, &list);
	bool is_loopback = error == 0 && !has_network_address(list);
	bool is_hidden = false;
	size_t start = problem->size;
	int rc;

	if (error == EAI_INPROGRESS ||
	    (is_loopback && !address_is_loopback(address) &&
	     !find_other_machine(n, &is_hidden))) {
		return STATUS_PENDING;
	}
	if (error != 0) {
		buffer_printf(problem, "cannot listen on %s: %s", address,
			      gai_strerror(error));
		return STATUS_NOT_FOUND;
	}
	if (n->options.only_loopback && !is_loopback) {
		return defer_or_refuse(n, address, problem);
	}
	rc = options_listen(address, &n->listener.fd, problem, list);
	if (rc == 0) {
		name_copy(n->listener.bound, sizeof n->listener.bound, address);
		n->listener.is_fallback = false;
		n->listener.advertised_address[0] = 0;
		n->listener.is_loopback =
			address_is_loopback(address) || is_loopback;
		n->listener.is_hidden = is_hidden;
		warn_if_hidden(n);
	}
	if (rc == STATUS_INVALID && !local_address_has_network()) {
		rc = STATUS_NOT_FOUND;
	} else if (rc == STATUS_INVALID) {
		problem->size = start;
		describe_not_here(n, address, problem);
		rc = n->identity.founded ? STATUS_NOT_FOUND : rc;
	}
	return rc;
}

/* Is the node still waiting for its address? */
static bool is_late(const struct node *n)
{
	return n->listener.bound[0] == 0 &&
	       n->listener.advertised_address[0] != 0;
}

static void explain_once(struct node *n, const char *why)
{
	if (!n->listener.has_explained) {
		log_warn("%s; trying again", why);
	}
	n->listener.has_explained = true;
}

/* The next attempt needs fresh answers, because a name may get another address. */
static void end_attempt(struct node *n, int rc)
{
	n->listener.lookups.wait_ms = 0;
	if (rc != STATUS_PENDING) {
		lookups_forget(&n->listener.lookups);
	}
}

/* If it may work later, log that once and continue without an error. */
static int wait_if_late(struct node *n, int rc, size_t start,
			struct buffer *problem)
{
	end_attempt(n, rc);
	if (rc == STATUS_NOT_FOUND) {
		explain_once(n, buffer_text(problem) + start);
	} else if (rc != STATUS_PENDING) {
		return rc;
	} else if (!is_late(n)) {
		log_warn("host names resolve slowly, so this node will listen "
			 "on %s later",
			 wanted(n));
	}
	if (!is_late(n)) {
		name_copy(n->listener.advertised_address,
			  sizeof n->listener.advertised_address, wanted(n));
	}
	problem->size = start;
	return 0;
}

int listener_bind(struct node *n, const char *address, bool is_empty,
		  struct buffer *problem)
{
	size_t start = problem->size;

	n->listener.lookups.wait_ms = is_empty ? UINT32_MAX : LOOKUP_MS;
	return wait_if_late(n, bind_to(n, address, problem), start, problem);
}

static int bind_known(struct node *n, struct buffer *problem)
{
	const char *at = wanted(n);
	size_t start = problem->size;
	int rc = at[0] != 0 ? bind_to(n, at, problem) : 0;

	if ((rc == STATUS_INVALID || rc == STATUS_NOT_FOUND) &&
	    n->listener.wanted[0] != 0 && strcmp(at, n->listener.wanted) != 0) {
		if (!is_late(n)) {
			log_warn("%s", buffer_text(problem) + start);
		}
		problem->size = start;
		rc = bind_to(n, n->listener.wanted, problem);
		n->listener.is_fallback = rc == 0;
	}
	return wait_if_late(n, rc, start, problem);
}

int listener_bind_known(struct node *n, struct buffer *problem)
{
	int rc = 0;

	if (n->listener.fd < 0 && !is_late(n)) {
		n->listener.lookups.wait_ms = LOOKUP_MS;
		rc = bind_known(n, problem);
	}
	if (rc == 0 && n->options.only_loopback && n->identity.founded &&
	    peers_config(n)->count > 1) {
		buffer_printf(problem, NODE_NEEDS_INSECURE);
		return STATUS_DENIED;
	}
	return rc;
}

void listener_on_encrypted(struct node *n)
{
	CLEANUP(buffer_deinit) struct buffer problem = {};

	if (!n->listener.awaits_encryption || n->listener.bound[0] != 0) {
		return;
	}
	n->listener.awaits_encryption = n->options.only_loopback = false;
	if (listener_bind_known(n, &problem) != 0) {
		fail_node(n, buffer_text(&problem));
	} else if (n->listener.fd >= 0) {
		inbound_listen(n);
	}
}

/* --- Trying again --------------------------------------------------------- */

/* Does the node listen elsewhere only for want of the cluster's address? */
static bool wants_to_move(const struct node *n)
{
	return n->listener.is_fallback &&
	       n->listener.advertised_address[0] != 0;
}

/* If the machine has moved, its name may still resolve to the old address. A running
 * node then keeps trying. */
void listener_sweep(struct node *n)
{
	CLEANUP(buffer_deinit) struct buffer problem = {};

	if (!(is_late(n) || wants_to_move(n)) || n->ending.stopped ||
	    n->ending.failed) {
		return;
	}
	if (wants_to_move(n)) {
		end_attempt(n, bind_to(n, wanted(n), &problem));
	} else if (bind_known(n, &problem) != 0) {
		explain_once(n, buffer_text(&problem));
	}
	if (n->listener.fd >= 0) {
		inbound_listen(n);
		log_info("listening on %s", n->listener.bound);
		listener_compare(n);
	}
}

/* --- Comparing with the cluster's address --------------------------------- */

/* Compare only the ports if --listen is given, because a host has many names
 * and --listen may be any of its addresses. */
static bool is_elsewhere(const struct node *n, const char *called)
{
	struct address own, other;

	if (!n->listener.given) {
		return strcmp(n->listener.bound, called) != 0;
	}
	return address_parse(n->listener.bound, &own) != 0 ||
	       address_parse(called, &other) != 0 ||
	       strcmp(own.port, other.port) != 0;
}

void listener_compare(struct node *n)
{
	const struct wire_member *own = peers_own(n);
	const char *called = own != nullptr ? own->address : "";

	if (is_late(n)) {
		return; /* it is logged once the node listens */
	}
	if (n->listener.bound[0] == 0 || called[0] == 0 ||
	    !is_elsewhere(n, called)) {
		n->listener.advertised_address[0] = 0;
		n->listener.is_fallback = false;
		return;
	}
	if (strcmp(n->listener.advertised_address, called) == 0) {
		return;
	}
	name_copy(n->listener.advertised_address,
		  sizeof n->listener.advertised_address, called);
	if (n->listener.is_fallback) {
		return; /* bind_known() has logged why */
	}
	log_warn("listening on %s, but the cluster has this node at %s: start "
		 "it again to listen there (change --listen if you gave it), "
		 "or run: raftfsctl member address %s HOST:PORT",
		 n->listener.bound, called, n->identity.name);
}
