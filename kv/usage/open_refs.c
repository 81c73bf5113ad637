/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/usage/open_refs.h"

#include "base/check.h"
#include "base/mem.h"

void open_refs_deinit(struct open_refs *r)
{
	struct open_ref *at;
	struct open_ref *next;

	HASH_ITER (hh, r->set, at, next) {
		HASH_DEL(r->set, at);
		mem_free(at);
	}
	*r = (struct open_refs){};
}

static struct open_ref *find(const struct open_refs *r, uint64_t id)
{
	struct open_ref *found;

	HASH_FIND(hh, r->set, &id, sizeof id, found);
	return found;
}

void open_refs_add(struct open_refs *r, uint64_t id)
{
	struct open_ref *found = find(r, id);

	if (found != nullptr) {
		found->count++;
		return;
	}
	found = mem_zalloc(sizeof *found);
	found->id = id;
	found->count = 1;
	HASH_ADD(hh, r->set, id, sizeof found->id, found);
}

void open_refs_remove(struct open_refs *r, uint64_t id)
{
	struct open_ref *found = find(r, id);

	CHECK(found != nullptr);
	if (--found->count > 0) {
		return;
	}
	HASH_DEL(r->set, found);
	mem_free(found);
}

bool open_refs_has(const struct open_refs *r, uint64_t id)
{
	return find(r, id) != nullptr;
}

void open_refs_list_maybe_staged(const struct open_refs *r, struct buffer *ids)
{
	for (const struct open_ref *at = r->set; at != nullptr;
	     at = at->hh.next) {
		if (!at->is_never_staged) {
			buffer_append(ids, &at->id, sizeof at->id);
		}
	}
}

void open_refs_set_never_staged(struct open_refs *r, uint64_t id)
{
	struct open_ref *found = find(r, id);

	if (found != nullptr) {
		found->is_never_staged = true;
	}
}
