/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/lock/holder_groups.h"

#include "base/check.h"
#include "base/mem.h"

enum { OF_HANDLE, OF_RECORD_OWNER, OF_FLOCK_OWNER };

struct key {
	uint64_t kind, ino, id;
};

/* It exists while it has holders. */
struct holder_group {
	struct key key;
	LIST_HEAD(, holder) holders;
	UT_hash_handle hh;
};

static struct key key_of_handle(uint64_t ino, uint64_t handle)
{
	return (struct key){OF_HANDLE, ino, handle};
}

static struct key key_of_owner(uint64_t ino, uint64_t owner, bool is_flock)
{
	return (struct key){is_flock ? OF_FLOCK_OWNER : OF_RECORD_OWNER, ino,
			    owner};
}

static struct holder_group *find(struct holder_group *groups, struct key key)
{
	struct holder_group *g;

	HASH_FIND(hh, groups, &key, sizeof key, g);
	return g;
}

static struct holder_group *find_or_add(struct holder_group **groups,
					struct key key)
{
	struct holder_group *g = find(*groups, key);

	if (g == nullptr) {
		g = mem_zalloc(sizeof *g);
		g->key = key;
		HASH_ADD(hh, *groups, key, sizeof key, g);
	}
	return g;
}

static void free_if_empty(struct holder_group **groups, struct key key)
{
	struct holder_group *g = find(*groups, key);

	CHECK(*groups != nullptr && g != nullptr);
	if (LIST_EMPTY(&g->holders)) {
		HASH_DEL(*groups, g);
		mem_free(g);
	}
}

void holder_groups_add(struct holder_group **groups, struct holder *h)
{
	struct holder_group *g =
		find_or_add(groups, key_of_handle(h->ino, h->handle));

	LIST_INSERT_HEAD(&g->holders, h, handle_link);
	g = find_or_add(groups, key_of_owner(h->ino, h->owner, h->is_flock));
	LIST_INSERT_HEAD(&g->holders, h, owner_link);
}

void holder_groups_remove(struct holder_group **groups, struct holder *h)
{
	LIST_REMOVE(h, handle_link);
	LIST_REMOVE(h, owner_link);
	free_if_empty(groups, key_of_handle(h->ino, h->handle));
	free_if_empty(groups, key_of_owner(h->ino, h->owner, h->is_flock));
}

static struct holder *first_of(const struct holder_group *g)
{
	return g != nullptr ? LIST_FIRST(&g->holders) : nullptr;
}

struct holder *holder_groups_of_handle(struct holder_group *groups,
				       uint64_t ino, uint64_t handle)
{
	return first_of(find(groups, key_of_handle(ino, handle)));
}

struct holder *holder_groups_of_owner(struct holder_group *groups, uint64_t ino,
				      uint64_t owner, bool is_flock)
{
	return first_of(find(groups, key_of_owner(ino, owner, is_flock)));
}
