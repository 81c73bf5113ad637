/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/membership/endorsement.h"

#include <string.h>

#define PURPOSE "raftfs endorsement"

/* What is signed. */
struct statement {
	char purpose[sizeof PURPOSE];
	uint8_t cluster[WIRE_CLUSTER_BYTES];
	uint8_t serial[8];
	struct pin pin;
};

static struct statement statement_of(const uint8_t *cluster,
				     const struct wire_endorsement *e)
{
	struct statement s = {.purpose = PURPOSE, .pin = e->pin};

	memcpy(s.cluster, cluster, sizeof s.cluster);
	put_le64(s.serial, e->serial);
	return s;
}

void endorsement_add(struct wire_config *c, const struct node_key *signer,
		     struct pin pin)
{
	struct wire_endorsements *list = &c->endorsements;
	struct wire_endorsement e = {.serial = c->serial, .pin = pin};
	struct statement s = statement_of(c->cluster, &e);

	memcpy(e.signer, signer->public_key, sizeof e.signer);
	node_key_sign(signer, bytes_of(&s, sizeof s), e.signature);
	if (list->count == LIMIT_ENDORSEMENTS) {
		list->count--;
		memmove(list->at, list->at + 1, list->count * sizeof e);
	}
	list->at[list->count++] = e;
}

static bool is_among(const struct pin *pins, size_t count, struct pin pin)
{
	for (size_t i = 0; i < count; i++) {
		if (pin_equal(pins[i], pin)) {
			return true;
		}
	}
	return false;
}

bool endorsement_leads_to(const struct wire_config *pinned,
			  const struct wire_endorsements *shown, struct pin pin)
{
	struct pin trusted[LIMIT_PEERS + LIMIT_ENDORSEMENTS];
	size_t count = 0;

	for (size_t i = 0; i < pinned->count; i++) {
		trusted[count++] = pinned->members[i].pin;
	}
	for (size_t i = 0; i < shown->count; i++) {
		const struct wire_endorsement *e = &shown->at[i];
		struct statement s = statement_of(pinned->cluster, e);

		if (e->serial <= pinned->serial ||
		    !is_among(trusted, count, pin_of(e->signer))) {
			continue;
		}
		if (!node_key_verify(e->signer, bytes_of(&s, sizeof s),
				     e->signature)) {
			return false;
		}
		if (pin_equal(e->pin, pin)) {
			return true;
		}
		trusted[count++] = e->pin;
	}
	return false;
}
