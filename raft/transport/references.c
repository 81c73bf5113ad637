/* SPDX-License-Identifier: Apache-2.0 */
/* The newer interface would load OpenSSL's providers on a node without encryption, too. */
#define OPENSSL_API_COMPAT 10101

#include "raft/transport/references.h"

#include <openssl/sha.h>
#include <string.h>

static_assert(WIRE_DIGEST_BYTES == SHA256_DIGEST_LENGTH, "RF1");

/* If an entry returns sooner than 1 Gbit/s allows, digests cost more than they save, and pause
 * (RF4). */
enum { GIGABIT_NS_PER_BYTE = 8 };
constexpr uint64_t PAUSE_NS = 10000000000;

static bool is_shared(const struct entry *e)
{
	return atomic_load(&e->references) > 1;
}

static struct reference *add(struct references *r, struct entry *e,
			     raft_id proposer)
{
	r->at[r->count] = (struct reference){.entry = entry_ref(e),
					     .proposer = proposer,
					     .is_expected = proposer == 0};
	return &r->at[r->count++];
}

/* --- The follower's side -------------------------------------------------- */

static const uint8_t *offer(struct references *r, struct entry *e)
{
	uint8_t *digest;
	SHA256_CTX sha;

	if (e->size < r->bytes_min || r->count == REFERENCES_MAX ||
	    !is_shared(e) || r->clock_ns() < r->paused_until_ns) {
		return nullptr;
	}
	digest = add(r, e, 0)->digest;
	CHECK(SHA256_Init(&sha) == 1);
	CHECK(SHA256_Update(&sha, e->data, e->size) == 1);
	CHECK(SHA256_Final(digest, &sha) == 1);
	return digest;
}

void references_offer(struct references *r, struct entry *const *entries,
		      size_t count, const uint8_t **digests)
{
	size_t first = r->count;
	uint64_t transfer_ns = 0;

	for (size_t i = 0; i < count; i++) {
		digests[i] = offer(r, entries[i]);
		transfer_ns += (uint64_t)entries[i]->size * GIGABIT_NS_PER_BYTE;
	}
	for (size_t i = first; i < r->count; i++) {
		r->at[i].fast_until_ns = r->clock_ns() + transfer_ns;
	}
}

static struct reference *find_own(struct references *r, const uint8_t *digest)
{
	for (struct reference *at = r->at; at < r->at + r->count; at++) {
		if (at->proposer == 0 && !at->is_used &&
		    memcmp(at->digest, digest, sizeof at->digest) == 0) {
			return at;
		}
	}
	return nullptr;
}

static void on_return(struct references *r, struct reference *own)
{
	own->is_expected = false;
	if (r->clock_ns() < own->fast_until_ns) {
		r->paused_until_ns = r->clock_ns() + PAUSE_NS;
	}
}

/* Return false if the payload is missing. */
static bool resolve(struct references *r, struct wire_entry *e)
{
	struct reference *own = find_own(r, e->digest);

	if (own == nullptr) {
		return false;
	}
	own->is_used = true;
	e->data = entry_bytes(own->entry);
	on_return(r, own);
	return true;
}

static void returned_in_full(struct references *r, struct bytes payload)
{
	for (struct reference *at = r->at; at < r->at + r->count; at++) {
		if (at->is_expected &&
		    bytes_equal(entry_bytes(at->entry), payload)) {
			on_return(r, at);
		}
	}
}

void references_resolve(struct references *r, struct wire_message *m)
{
	m->payload_bytes = 0;
	for (size_t i = 0; i < m->count; i++) {
		struct wire_entry *e = &m->entries[i];

		if ((e->digest != nullptr && !resolve(r, e)) ||
		    m->payload_bytes + e->data.size > LIMIT_MESSAGE_BYTES) {
			m->count = i;
			m->core.last = m->core.pos.index + i;
			return;
		}
		if (e->digest == nullptr && e->data.size >= r->bytes_min) {
			returned_in_full(r, e->data);
		}
		m->payload_bytes += e->data.size;
	}
}

void references_on_new_route(struct references *r)
{
	for (size_t i = 0; i < r->count; i++) {
		r->at[i].is_expected = false;
	}
}

/* --- The leader's side ---------------------------------------------------- */

void references_note(struct references *r, struct entry *e, raft_id proposer,
		     const uint8_t *digest)
{
	if (digest != nullptr && r->count < REFERENCES_MAX) {
		memcpy(add(r, e, proposer)->digest, digest, WIRE_DIGEST_BYTES);
	}
}

const uint8_t *references_take(struct references *r, const struct entry *e,
			       raft_id to)
{
	for (struct reference *at = r->at; at < r->at + r->count; at++) {
		if (at->entry == e && at->proposer == to && !at->is_used) {
			at->is_used =
				true; /* an entry is referred to only once (RF2) */
			return at->digest;
		}
	}
	return nullptr;
}

/* --- Both sides ----------------------------------------------------------- */

/* The oldest go first, because the leader may have refused them. */
static void limit_given_up(struct references *r)
{
	size_t bytes = 0;

	for (size_t i = r->count; i-- > 0;) {
		struct reference *at = &r->at[i];

		if (at->is_expected && !is_shared(at->entry)) {
			bytes += at->entry->size;
			at->is_expected = bytes <= REFERENCES_KEPT_BYTES;
		}
	}
}

void references_sweep(struct references *r)
{
	size_t kept = 0;

	limit_given_up(r);
	for (size_t i = 0; i < r->count; i++) {
		if (r->at[i].is_used ||
		    !(r->at[i].is_expected || is_shared(r->at[i].entry))) {
			entry_unref(r->at[i].entry);
		} else {
			r->at[kept++] = r->at[i];
		}
	}
	r->count = kept;
}

void references_deinit(struct references *r)
{
	while (r->count > 0) {
		entry_unref(r->at[--r->count].entry);
	}
}
