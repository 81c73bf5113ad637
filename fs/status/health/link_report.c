/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/health/link_report.h"

#include <inttypes.h>
#include <string.h>

#include "base/address.h"
#include "fs/status/health/progress_report.h"
#include "fs/status/health/reachability.h"

/* Why a member is down. A later cause tells more, and decides the advice for the
 * quorum. */
enum cause {
	CAUSE_SILENT,	    /* neither side can connect */
	CAUSE_UNRESOLVED,   /* its host name */
	CAUSE_STALLED,	    /* it keeps or accepts connections, but is silent */
	CAUSE_NO_GREETING,  /* what answers there is not accepted, or refuses */
	CAUSE_CLOSED_THERE, /* it calls, but cannot be called */
	CAUSE_CLOSED_HERE,  /* it can be called, but does not call */
	CAUSE_MTU,	    /* connections break at their first large packet */
	CAUSE_OTHER_PEERS,
	CAUSE_OTHER_SECRET,
	CAUSE_FOREIGN,
};

static bool has_wrong_mtu(const struct kv_status *s)
{
	for (size_t i = 0; i < s->node.member_count; i++) {
		if (kv_status_is_self(s, &s->node.members[i])) {
			return s->node.members[i].progress == NODE_STALLED_MTU;
		}
	}
	return false;
}

/* Such a link comes and goes. A wrong MTU does not explain a long silence. */
static bool loses_large_packets(const struct kv_status *s,
				const struct node_member *m)
{
	enum { RECONNECT_MS = 10000 };

	return (m->progress == NODE_STALLED_MTU || has_wrong_mtu(s)) &&
	       kv_status_ms_since(s, m->heard) < RECONNECT_MS;
}

static enum cause cause_of(const struct kv_status *s,
			   const struct node_member *m)
{
	bool is_founding = !s->node.founded && !s->node.joining;

	if (m->foreign) {
		return CAUSE_FOREIGN;
	}
	if (is_founding && m->is_denied) {
		return CAUSE_OTHER_SECRET;
	}
	if (is_founding && m->dial == NODE_DIAL_OTHER_PEERS) {
		return CAUSE_OTHER_PEERS;
	}
	if (loses_large_packets(s, m)) {
		return CAUSE_MTU;
	}
	if (m->dial == NODE_DIAL_UNRESOLVED) {
		return CAUSE_UNRESOLVED;
	}
	if (m->dial == NODE_DIAL_NO_GREETING) {
		return CAUSE_NO_GREETING;
	}
	if (m->calls && kv_status_ms_since(s, m->heard) < HEALTH_SILENT_MS) {
		return CAUSE_CLOSED_THERE;
	}
	/* An old connection can still look open after the machine is gone. */
	if (m->answered > m->heard && !m->calls) {
		return CAUSE_CLOSED_HERE;
	}
	return m->answered != 0 || m->dial == NODE_DIAL_NO_ANSWER
		       ? CAUSE_STALLED
		       : CAUSE_SILENT;
}

/* --- This node's address -------------------------------------------------- */

static const char *port_of(const char *address)
{
	const char *colon = strrchr(address, ':');

	return colon != nullptr ? colon + 1 : "of raftfs";
}

/* Does the node listen on a loopback address, while members on other machines fail to
 * call it? Where an invited node is, is not known. A host name suggests that it is
 * elsewhere. */
static bool is_hidden(const struct kv_status *s)
{
	bool is_named = !address_is_loopback(s->node.listens);
	bool is_needed = false;

	for (size_t i = 0; i < s->node.member_count; i++) {
		const struct node_member *m = &s->node.members[i];

		if (m->calls) {
			return false;
		}
		is_needed = is_needed || m->is_remote ||
			    (is_named && m->standing == WIRE_INVITED);
	}
	return s->node.listens_on_loopback && is_needed;
}

/* Return what helps if the others cannot call this node because of its address, or
 * nullptr. */
static const char *address_remedy(const struct kv_status *s)
{
	if (health_awaits_address(s)) {
		return "give this machine the address that it waits for";
	}
	if (!is_hidden(s)) {
		return nullptr;
	}
	return address_is_loopback(s->node.listens)
		       ? "give this node its address in the network with "
			 "--listen, and restart it"
		       : "in /etc/hosts of this machine, give its name the "
			 "address in the network (Debian has 127.0.1.1 there), "
			 "and restart this node";
}

void link_report_listener(const struct kv_status *s, struct health *h)
{
	if (is_hidden(s)) {
		health_add(h, HEALTH_WARNING, "address", address_remedy(s),
			   "this node listens on %s, which is a "
			   "loopback address here, so other "
			   "machines cannot call it",
			   s->node.listens);
	}
}

/* --- Advice --------------------------------------------------------------- */

static void offer_replacement(const struct kv_status *s,
			      const struct node_member *m, struct buffer *out)
{
	if (s->quorum) { /* a replacement needs one */
		buffer_printf(out,
			      "; only if its data is lost: raftfsctl member "
			      "replace %s",
			      m->name);
	}
}

/* A member that calls another address looks like one behind a firewall. */
static void advise_closed_here(const struct kv_status *s, struct buffer *out)
{
	if (s->node.advertised_address[0] != '\0' ||
	    s->node.listens[0] == '\0') {
		buffer_printf(
			out,
			"make this node listen where the cluster calls it");
		return;
	}
	buffer_printf(
		out, "open TCP port %s in the firewall of this machine; %s",
		port_of(s->node.listens),
		s->node.founded
			? "if it has moved, run on a member: raftfsctl member "
			  "address"
			: "if it is open, compare the --peers of all nodes");
}

/* A machine that was set up anew has another key. */
static void advise_no_greeting(const struct kv_status *s,
			       const struct node_member *m, struct buffer *out)
{
	buffer_printf(out,
		      "check that raftfs runs at %s under the name %s, and see "
		      "its log",
		      m->address, m->name);
	if (m->is_denied && !m->calls) {
		offer_replacement(s, m, out);
	}
}

static void advise_silent(const struct kv_status *s,
			  const struct node_member *m, struct buffer *out)
{
	buffer_printf(out,
		      "start raftfs there; if it runs, check that address, "
		      "and open TCP port %s in the firewalls",
		      port_of(m->address));
	offer_replacement(s, m, out);
}

static void advise(const struct kv_status *s, const struct node_member *m,
		   struct buffer *out)
{
	switch (cause_of(s, m)) {
	case CAUSE_SILENT:
		advise_silent(s, m, out);
		break;
	case CAUSE_UNRESOLVED:
		buffer_printf(out,
			      "make the host name of %s resolve on this "
			      "machine, in DNS or /etc/hosts; a container has "
			      "its name only while it runs",
			      m->name);
		if (!m->calls) {
			offer_replacement(s, m, out);
		}
		break;
	case CAUSE_STALLED:
		buffer_printf(out,
			      "see whether %s hangs or its machine is down; if "
			      "not, open TCP port %s in the firewalls of both "
			      "machines",
			      m->name, port_of(m->address));
		break;
	case CAUSE_NO_GREETING:
		advise_no_greeting(s, m, out);
		break;
	case CAUSE_CLOSED_THERE:
		buffer_printf(out,
			      "open TCP port %s in the firewall of %s; if it "
			      "is open, raftfsctl health there says whether it "
			      "listens elsewhere",
			      port_of(m->address), m->name);
		break;
	case CAUSE_CLOSED_HERE:
		advise_closed_here(s, out);
		break;
	case CAUSE_MTU:
		buffer_printf(out, PROGRESS_REPORT_MTU_REMEDY);
		break;
	case CAUSE_OTHER_PEERS:
		buffer_printf(out, "give all nodes the same --peers, and "
				   "restart those that had others");
		break;
	case CAUSE_OTHER_SECRET:
		buffer_printf(out, "give all nodes the same --secret, and "
				   "restart those that had another or none");
		break;
	case CAUSE_FOREIGN:
		buffer_printf(out,
			      "if this cluster is the one to keep, stop "
			      "that node and move its data directory "
			      "away: raftfsctl member replace %s",
			      m->name);
		break;
	}
}

/* --- Members -------------------------------------------------------------- */

static void describe_silence(const struct kv_status *s,
			     const struct node_member *m, struct buffer *out)
{
	if (m->foreign) {
		buffer_printf(
			out, "does not answer (it belongs to another cluster)");
	} else if (kv_status_ms_since(s, m->heard) < 1000) {
		buffer_printf(out, "does not answer (it has just hung up)");
	} else if (m->heard != 0) {
		buffer_printf(out,
			      "does not answer (last heard %" PRIu64 " s ago)",
			      kv_status_ms_since(s, m->heard) / 1000);
	} else {
		buffer_printf(out, "does not answer (not heard since this node "
				   "was started)");
	}
}

static void describe(const struct kv_status *s, const struct node_member *m,
		     struct buffer *out)
{
	static const char *const texts[CAUSE_FOREIGN + 1] = {
		[CAUSE_UNRESOLVED] = "has a host name that does not resolve",
		[CAUSE_NO_GREETING] =
			"accepts connections, but no link results",
		[CAUSE_CLOSED_THERE] =
			"runs and is heard, but this node cannot connect to it",
		[CAUSE_CLOSED_HERE] =
			"runs and answers, but its calls do not arrive here",
		[CAUSE_MTU] = "runs, but the link to it loses large packets",
		[CAUSE_OTHER_PEERS] = "runs, but was given other peers",
		[CAUSE_OTHER_SECRET] =
			"runs, but shares no secret with this node",
	};
	enum cause cause = cause_of(s, m);

	buffer_printf(out, "%s (%s, %s) ", m->name,
		      kv_status_standing_text(s, m),
		      m->address[0] != '\0' ? m->address : "-");
	if (texts[cause] == nullptr) {
		describe_silence(s, m, out);
	} else {
		buffer_printf(out, "%s", texts[cause]);
	}
	if (cause == CAUSE_NO_GREETING) {
		buffer_printf(out, " (%s)", m->problem);
	}
}

bool link_report_is_broken(const struct kv_status *s,
			   const struct node_member *m)
{
	return health_is_down(s, m) ||
	       (!s->node.founded && m->dial == NODE_DIAL_OTHER_PEERS);
}

/* Return the member with a broken link whose cause tells most about a lost quorum, or
 * nullptr. A learner matters only as a sign of a recovery. */
static const struct node_member *most_telling(const struct kv_status *s)
{
	const struct node_member *best = nullptr;

	for (size_t i = 0; i < s->node.member_count; i++) {
		const struct node_member *m = &s->node.members[i];

		if (link_report_is_broken(s, m) &&
		    (m->standing != WIRE_LEARNER || m->foreign) &&
		    (best == nullptr || cause_of(s, m) > cause_of(s, best))) {
			best = m;
		}
	}
	return best;
}

void link_report_member(const struct kv_status *s, const struct node_member *m,
			struct health *h)
{
	const struct node_member *telling = most_telling(s);
	CLEANUP(buffer_deinit) struct buffer what = {};
	CLEANUP(buffer_deinit) struct buffer action = {};

	if (!s->quorum && telling != nullptr && telling->foreign) {
		return; /* starting it could revive the old cluster */
	}
	describe(s, m, &what);
	if (address_remedy(s) != nullptr) {
		buffer_printf(&action, "%s", address_remedy(s));
	} else {
		advise(s, m, &action);
	}
	health_add(h, HEALTH_WARNING, "member", buffer_text(&action), "%s",
		   buffer_text(&what));
}

/* --- The quorum ----------------------------------------------------------- */

/* Does a majority of the voters run, or is a leader known? Then a recovery would
 * make a second cluster. */
static bool may_have_majority(const struct kv_status *s)
{
	size_t voters = 0, silent = 0;

	for (size_t i = 0; i < s->node.member_count; i++) {
		const struct node_member *m = &s->node.members[i];

		voters += m->voter;
		silent += m->voter && health_is_down(s, m) && !m->calls;
	}
	return 2 * silent < voters ||
	       (s->leader[0] != '\0' && strcmp(s->leader, s->name) != 0);
}

static void advise_on_silence(const struct node_member *m, struct buffer *out)
{
	buffer_printf(
		out,
		"start the members that are down; if they run, check their "
		"addresses, and open TCP port %s in the firewalls",
		port_of(m->address));
}

static void offer_recovery(const struct kv_status *s, struct buffer *out)
{
	if (s->node.founded && !may_have_majority(s)) {
		buffer_printf(out, "; only if a majority is gone for good: "
				   "raftfsctl recover");
	}
}

void link_report_quorum_remedy(const struct kv_status *s, struct buffer *out)
{
	const struct node_member *m = most_telling(s);
	const char *add = s->node.is_encrypted ? "invite" : "member add";
	const char *address = s->node.is_encrypted ? "" : " HOST:PORT";

	if (address_remedy(s) != nullptr) {
		buffer_printf(out, "%s", address_remedy(s));
	} else if (s->node.joining) {
		buffer_printf(out,
			      "see that a member runs there, that its firewall "
			      "lets that TCP port in, and that it was told: "
			      "raftfsctl %s %s%s",
			      add, s->name, address);
	} else if (strstr(s->why, NODE_COPY_WAITS_TEXT) != nullptr) {
		buffer_printf(out, "start all voters, or see the warning about "
				   "the data directory");
	} else if (m == nullptr && has_wrong_mtu(s)) {
		buffer_printf(out, PROGRESS_REPORT_MTU_REMEDY);
	} else if (m == nullptr) {
		buffer_printf(out, "wait, because all voters answer; if it "
				   "lasts, run raftfsctl health on the others");
	} else if (m->foreign) {
		buffer_printf(
			out,
			"this cluster was probably recovered elsewhere: if "
			"%s has your files, stop this node, move its data "
			"directory away, and run there: raftfsctl %s %s%s; "
			"otherwise keep this node's data, and stop %s",
			m->name, add, s->name, address, m->name);
	} else if (strstr(s->why, NODE_AWAITS_VOTERS_TEXT) != nullptr) {
		buffer_printf(out,
			      "wait, because writes resume by themselves, or "
			      "start those voters to end the wait sooner");
	} else if (cause_of(s, m) == CAUSE_SILENT) {
		advise_on_silence(m, out);
		offer_recovery(s, out);
	} else if (cause_of(s, m) == CAUSE_UNRESOLVED) {
		advise(s, m, out);
		offer_recovery(s, out);
	} else {
		advise(s, m, out);
	}
}
