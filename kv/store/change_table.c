/* SPDX-License-Identifier: Apache-2.0 */
/* change_table.c - a treap: a search tree by the keys, and a heap by random
 * priorities, which keep its depth logarithmic. A sealed node is copied before it
 * is changed, together with the path that leads to it. */
#include "kv/store/change_table.h"

#include <string.h>

#include "base/check.h"
#include "base/mem.h"

struct change_node {
	struct change_node *child[2]; /* with lower keys, with higher keys */
	uint64_t priority;	      /* no child has a higher one */
	struct key_change change;
};

struct change_overflow {
	struct change_overflow *next;
	alignas(struct change_node) uint8_t data[];
};

/* --- The arena ------------------------------------------------------------ */

void change_arena_init(struct change_arena *a)
{
	memset(a, 0, offsetof(struct change_arena, block));
}

void change_arena_seal(struct change_arena *a)
{
	CHECK(a->overflow == nullptr); /* a sealed arena cannot grow (CT3) */
	a->sealed_bytes = a->used_bytes;
}

void change_arena_rewind(struct change_arena *a)
{
	while (a->overflow != nullptr) {
		struct change_overflow *o = a->overflow;

		a->overflow = o->next;
		mem_free(o);
	}
	a->used_bytes = a->sealed_bytes;
}

static void *allocate(struct change_arena *a, size_t size)
{
	struct change_overflow *o;

	size += -size % alignof(struct change_node);
	if (size <= sizeof a->block - a->used_bytes) {
		a->used_bytes += size;
		return a->block + a->used_bytes - size;
	}
	o = mem_alloc(sizeof *o + size);
	o->next = a->overflow;
	a->overflow = o;
	return o->data;
}

static struct bytes copy_bytes(struct change_arena *a, struct bytes b)
{
	return b.size == 0
		       ? bytes_of("", 0)
		       : bytes_of(memcpy(allocate(a, b.size), b.data, b.size),
				  b.size);
}

/* Return the node itself, or a copy if it is sealed (CT1). */
static struct change_node *writable(struct change_arena *a,
				    struct change_node *n)
{
	bool is_sealed = (uintptr_t)n - (uintptr_t)a->block < a->sealed_bytes;

	return is_sealed ? memcpy(allocate(a, sizeof *n), n, sizeof *n) : n;
}

/* --- Changing ------------------------------------------------------------- */

static struct change_node *node_new(struct change_arena *a, struct bytes key)
{
	struct change_node *n = allocate(a, sizeof *n);

	a->random = a->random * 6364136223846793005U + 1442695040888963407U;
	*n = (struct change_node){.priority = a->random,
				  .change.key = copy_bytes(a, key)};
	return n;
}

/* Return the writable node of the key in the subtree at *link. A new node begins
 * as a leaf, and is rotated upwards to the place of its priority. */
static struct change_node *place(struct change_table *t, struct change_arena *a,
				 struct change_node **link, struct bytes key)
{
	struct change_node *n, *found;
	int order;

	if (*link == nullptr) {
		t->count++;
		t->bytes += key.size;
		return *link = node_new(a, key);
	}
	n = *link = writable(a, *link);
	order = bytes_compare(key, n->change.key);
	if (order == 0) {
		return n;
	}
	found = place(t, a, &n->child[order > 0], key);
	if (n->child[order > 0] == found && found->priority > n->priority) {
		n->child[order > 0] = found->child[order < 0];
		found->child[order < 0] = n;
		*link = found;
	}
	return found;
}

void change_table_set(struct change_table *t, struct change_arena *a,
		      struct key_change change)
{
	struct key_change *own = &place(t, a, &t->root, change.key)->change;

	t->bytes = t->bytes - own->value.size + change.value.size;
	own->value = copy_bytes(a, change.value);
	own->exists = change.exists;
}

/* --- Reading -------------------------------------------------------------- */

const struct key_change *change_table_find(const struct change_table *t,
					   struct bytes key)
{
	const struct change_node *n = t->root;

	while (n != nullptr) {
		int order = bytes_compare(key, n->change.key);

		if (order == 0) {
			return &n->change;
		}
		n = n->child[order > 0];
	}
	return nullptr;
}

static bool each(const struct change_node *n, struct bytes from,
		 change_visit visit, void *context)
{
	for (; n != nullptr; n = n->child[1]) {
		if (bytes_compare(n->change.key, from) >= 0 &&
		    !(each(n->child[0], from, visit, context) &&
		      visit(context, &n->change))) {
			return false;
		}
	}
	return true;
}

bool change_table_each(const struct change_table *t, struct bytes from,
		       change_visit visit, void *context)
{
	return each(t->root, from, visit, context);
}
