/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/node/peers/encryption.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/text/shell_quote.h"
#include "raft/membership/endorsement.h"
#include "raft/membership/key_file.h"
#include "raft/node/node_internal.h"

void encryption_init(struct encryption *e, const struct node_config *config)
{
	buffer_append_bytes(&e->secret, config->secret);
	buffer_append_bytes(&e->invitation, config->invitation);
	e->replaces_lost_key = config->idle;
	e->joins_unencrypted =
		config->joins_unencrypted && config->invitation.size == 0;
}

void encryption_deinit(struct encryption *e)
{
	buffer_deinit(&e->secret);
	buffer_deinit(&e->invitation);
	tls_context_free(e->tls);
}

static bool has_credentials(const struct encryption *e)
{
	return e->secret.size > 0 || e->invitation.size > 0;
}

enum wire_encryption encryption_mode(const struct node *n)
{
	if (!n->identity.founded) {
		return has_credentials(&n->encryption) ? WIRE_TLS_REQUIRED
						       : WIRE_PLAIN;
	}
	if (n->identity.pinned.serial > 0) {
		return WIRE_TLS_REQUIRED;
	}
	return n->encryption.tls != nullptr ? WIRE_TLS_OFFERED : WIRE_PLAIN;
}

bool node_will_encrypt(const char *data, bool has_secret)
{
	CLEANUP(buffer_deinit) struct buffer ignored = {};
	struct identity id;
	struct disk *disk;
	int rc;

	if (disk_system(data, &disk) != 0) {
		return has_secret;
	}
	rc = identity_load(disk, LEVEL_NEWEST, &id, &ignored);
	disk->ops->free(disk);
	if (rc == STATUS_CORRUPT || rc == STATUS_VERSION) {
		return true; /* node_open() refuses it with a better reason */
	}
	return rc == 0 && id.founded ? id.pinned.serial > 0 : has_secret;
}

/* --- The key -------------------------------------------------------------- */

int encryption_save_key(struct node *n, struct buffer *problem)
{
	int rc = key_file_save(n->files.disk, &n->encryption.key);

	if (rc != 0) {
		buffer_printf(problem, "cannot write %s/key: %s", n->files.path,
			      disk_status_text(rc));
	}
	return rc;
}

/* STATUS_FOREIGN: another key is pinned for this node. */
static int load_key(struct node *n)
{
	const struct wire_member *own =
		config_of(&n->identity.pinned, n->identity.self);
	int rc;

	if (n->identity.boot == 0) {
		return STATUS_NOT_FOUND; /* a new incarnation inherits no key */
	}
	rc = key_file_load(n->files.disk, &n->encryption.key);
	return rc == 0 && own != nullptr &&
			       !pin_equal(own->pin, n->encryption.key.pin)
		       ? STATUS_FOREIGN
		       : rc;
}

static void describe_lost_key(const struct node *n, int rc,
			      struct buffer *problem)
{
	buffer_printf(problem, "the file %s/key is %s; put it back, or ",
		      n->files.path,
		      rc == STATUS_NOT_FOUND ? "missing"
		      : rc == STATUS_CORRUPT ? "damaged"
					     : "not the key of this node");
	if (!atomic_load(&n->repair.has_other_voters)) {
		shell_quote_into(problem,
				 "make a new one with: raftfsctl --data {} "
				 "recover --again",
				 n->files.path);
		return;
	}
	buffer_printf(problem,
		      "empty the data directory and run on a member: raftfsctl "
		      "member replace %s",
		      n->identity.name);
}

/* There is no usable key, for the reason rc. */
static int make_key(struct node *n, int rc, struct buffer *problem)
{
	bool is_pinned = n->identity.pinned.serial > 0;
	uint8_t private_key[KEY_BYTES];

	if (rc != STATUS_NOT_FOUND && rc != STATUS_CORRUPT &&
	    rc != STATUS_FOREIGN) {
		buffer_printf(problem, "cannot read %s/key: %s", n->files.path,
			      disk_status_text(rc));
		return rc;
	}
	if (is_pinned && !n->encryption.replaces_lost_key) {
		describe_lost_key(n, rc, problem);
		return STATUS_DENIED;
	}
	random_bytes(private_key, sizeof private_key);
	node_key_init(&n->encryption.key, private_key);
	/* A recovery may stop without a change, so node_begin_alone() saves the
	 * key. */
	return is_pinned ? 0 : encryption_save_key(n, problem);
}

int encryption_open(struct node *n, struct buffer *problem)
{
	struct encryption *e = &n->encryption;
	int rc;

	if (n->identity.pinned.serial == 0 && !has_credentials(e)) {
		return 0;
	}
	if (!node_key_is_supported()) {
		buffer_printf(problem,
			      "cannot encrypt: the OpenSSL of this system "
			      "offers no Ed25519; use one that does, outside "
			      "FIPS mode");
		return STATUS_DENIED;
	}
	rc = load_key(n);
	if (rc != 0) {
		rc = make_key(n, rc, problem);
	}
	if (rc == 0) {
		e->tls = tls_context_new(&e->key);
	}
	return rc;
}

/* --- Pinning -------------------------------------------------------------- */

static bool has_proved_secret(struct node *n, const struct wire_member *m)
{
	const struct peer *p = peers_by_id(n, m->id);

	if (m->id == n->identity.self) {
		return n->encryption.secret.size > 0;
	}
	return p != nullptr && p->state == PEER_UP &&
	       p->out->trust.knows_secret;
}

/* Each other member has answered over TLS. */
static void pin_all(struct node *n, struct wire_config *c)
{
	c->serial = 1;
	for (size_t i = 0; i < c->count; i++) {
		struct wire_member *m = &c->members[i];

		m->pin = m->id == n->identity.self
				 ? n->encryption.key.pin
				 : tls_peer(peers_by_id(n, m->id)->out->tls);
	}
}

void encryption_found(struct node *n, struct wire_config *founding)
{
	if (encryption_mode(n) == WIRE_TLS_REQUIRED) {
		pin_all(n, founding);
	}
}

bool encryption_due(struct node *n, struct wire_config *draft)
{
	const struct wire_config *now = &n->configs.now;

	if (now->serial > 0 || encryption_mode(n) != WIRE_TLS_OFFERED) {
		return false;
	}
	for (size_t i = 0; i < now->count; i++) {
		if (!has_proved_secret(n, &now->members[i])) {
			return false;
		}
	}
	*draft = *now;
	pin_all(n, draft);
	return true;
}

void encryption_complete(struct node *n, struct wire_config *draft)
{
	const struct wire_config *now = &n->configs.now;

	if (now->serial == 0) {
		return;
	}
	draft->serial = now->serial + 1;
	for (size_t i = 0; i < draft->count; i++) {
		struct wire_member *m = &draft->members[i];
		const struct peer *p = peers_by_id(n, m->id);

		if (p == nullptr || config_of(now, m->id) != nullptr) {
			continue;
		}
		if (m->address[0] == 0) {
			name_copy(m->address, sizeof m->address,
				  p->member.address);
		}
		m->pin = tls_peer(p->in->tls);
		endorsement_add(draft, &n->encryption.key, m->pin);
	}
}

/* --- Following the pins --------------------------------------------------- */

static void save_pins(struct node *n)
{
	CLEANUP(buffer_deinit) struct buffer problem = {};

	n->encryption.save_due = 0;
	(void)reserve_has(&n->files.reserve, IDENTITY_SAVE_BYTES);
	if (identity_save(n->files.disk, &n->identity, &problem) != 0) {
		log_warn("cannot save the keys of the members yet: %s",
			 buffer_text(&problem));
		n->encryption.save_due = clock_ms() + LOG_AGAIN_MS;
	}
}

static void take_pins(struct node *n, const struct wire_config *committed)
{
	if (n->identity.pinned.serial == 0) {
		log_info("the cluster is encrypted from now on");
	}
	n->identity.pinned = *committed;
	n->encryption.hand_over_until = 0;
	authenticate_links(n);
	save_pins(n);
	listener_on_encrypted(n);
	if (n->encryption.tls == nullptr) {
		fail_node(n, "the cluster is encrypted now, and this node has "
			     "not loaded its key: start it again");
	}
}

/* A leader that has committed its own removal still needs its links to hand
 * over. Without them, writes would wait for an election timeout. */
static bool awaits_hand_over(struct node *n,
			     const struct wire_config *committed)
{
	struct encryption *e = &n->encryption;

	if (config_of(&n->identity.pinned, n->raft.leader) == nullptr ||
	    config_of(committed, n->raft.leader) != nullptr) {
		return false;
	}
	if (e->hand_over_until == 0) {
		e->hand_over_until =
			clock_ms() + n->options.core.lease_ms + HAND_OVER_MS;
	}
	return clock_ms() < e->hand_over_until;
}

void encryption_iterate(struct node *n)
{
	const struct wire_config *committed = n->raft.members_committed
						      ? &n->configs.now
						      : &n->configs.before;

	if (committed->serial > n->identity.pinned.serial &&
	    !awaits_hand_over(n, committed)) {
		take_pins(n, committed);
	} else if (n->encryption.save_due != 0 &&
		   clock_ms() >= n->encryption.save_due) {
		save_pins(n);
	}
}

/* --- Status --------------------------------------------------------------- */

static void describe_missing(struct node *n, struct buffer *out)
{
	const struct wire_config *c = peers_config(n);

	for (size_t i = 0; i < c->count; i++) {
		const struct wire_member *m = &c->members[i];
		const struct peer *p = peers_by_id(n, m->id);

		if (!has_proved_secret(n, m)) {
			buffer_printf(out, "%s%s (%s)",
				      out->size > 0 ? ", " : "", m->name,
				      p == nullptr || p->state != PEER_UP
					      ? "not connected"
				      : p->out->tls == nullptr
					      ? "no --secret"
					      : "another secret");
		}
	}
}

void encryption_publish(struct node *n, struct node_status *s)
{
	enum wire_encryption mode = encryption_mode(n);
	CLEANUP(buffer_deinit) struct buffer text = {};

	s->is_encrypted = mode == WIRE_TLS_REQUIRED;
	s->untrusted_callers = n->encryption.refused;
	if (mode == WIRE_TLS_OFFERED) {
		describe_missing(n, &text);
	}
	if (text.size > 0 && strncmp(s->encryption_missing, buffer_text(&text),
				     sizeof s->encryption_missing - 1) != 0) {
		log_warn("the traffic is not encrypted yet: waiting for %s",
			 buffer_text(&text));
	}
	(void)snprintf(s->encryption_missing, sizeof s->encryption_missing,
		       "%s", text.size > 0 ? buffer_text(&text) : "");
	if (s->pin[0] == 0 && n->encryption.tls != nullptr) {
		buffer_reset(&text);
		buffer_append_hex(&text, n->encryption.key.pin.bytes,
				  sizeof(struct pin));
		name_copy(s->pin, sizeof s->pin, buffer_text(&text));
	}
}
