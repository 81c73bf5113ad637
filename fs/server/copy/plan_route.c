/* SPDX-License-Identifier: Apache-2.0 */
/* plan_route.c - picks the steps that make the items of a plan (plan.h). */
#include <xxhash.h>

#include "fs/server/copy/plan.h"

/* --- Items that are staged already ---------------------------------------- */

/* The source is the same, so two items of one node are equal if they have the same quota and
 * link the same inodes. */
struct item {
	uint32_t node;
	uint64_t hash;
};

static bool is_item(const struct plan *p, uint32_t node)
{
	const struct plan_node *n = plan_node_at(p, node);

	return n->is_copied &&
	       (node == 0 || !plan_node_at(p, n->parent)->is_copied);
}

/* The nodes of an item follow each other. */
static void describe_items(const struct plan *p, struct buffer *items)
{
	uint64_t hash = 0;

	for (uint32_t i = (uint32_t)plan_node_count(p); i > 0; i--) {
		const struct plan_node *n = plan_node_at(p, i - 1);
		const uint64_t link[] = {i, n->ino};

		if (n->is_linked) {
			hash = XXH3_64bits_withSeed(link, sizeof link, hash);
		}
		if (is_item(p, i - 1)) {
			buffer_append(items,
				      &(struct item){i - 1, hash ^ n->quota},
				      sizeof(struct item));
			hash = 0;
		}
	}
}

/* A twin needs the number of its copy, which only the plan that has staged it knows. */
bool plan_want_items(struct plan *p, struct buffer *staged, bool *is_stale)
{
	const struct item *old = (const void *)staged->data, *new;
	size_t old_count = staged->size / sizeof *old, new_count, found = 0;
	struct buffer items = {};

	describe_items(p, &items);
	new = (const void *)items.data;
	new_count = items.size / sizeof *new;
	for (size_t i = 0; i < new_count; i++) {
		bool is_staged = !p->has_twins && found < old_count &&
				 old[found].node == new[i].node &&
				 old[found].hash == new[i].hash;

		found += is_staged;
		plan_node_at(p, new[i].node)->is_wanted = !is_staged;
	}
	*is_stale = found < old_count;
	for (size_t i = 0; *is_stale && i < new_count; i++) {
		plan_node_at(p, new[i].node)->is_wanted = true;
	}
	buffer_deinit(staged);
	*staged = items;
	return new_count > (*is_stale ? 0 : found);
}

/* --- Steps ---------------------------------------------------------------- */

static void route_make(struct plan *p, struct copy_step *step)
{
	uint32_t node = p->routed_count++;
	struct plan_node *n = plan_node_at(p, node);
	struct plan_level *l = &p->levels[step->depth];

	if (step->depth > 0) {
		p->path.size = l[-1].path_size;
		buffer_printf(&p->path, "/%s", step->name);
	} else {
		buffer_reset(&p->path);
	}
	p->is_in_item = p->is_in_item && step->depth > p->item_depth;
	if (n->is_wanted) {
		p->is_in_item = true;
		p->item_depth = step->depth;
		step->kind = COPY_MAKE;
		step->name = (const char *)fs_edits_item_name(&p->item_name,
							      node + 1)
				     .data;
		step->dir = plan_quota_of(p, n->quota)->staging;
		step->path = buffer_text(&p->path);
	}
	l->path_size = p->path.size;
	l->ignores_content = !p->is_in_item || n->is_linked;
	if (n->is_linked) {
		step->data = bytes_of(nullptr, 0);
		step->linked = n->ino;
		step->twin =
			n->twin != 0 ? &plan_node_at(p, n->twin)->ino : nullptr;
	} else {
		step->made = &n->ino;
	}
}

bool plan_route(struct plan *p, struct copy_step *step)
{
	bool makes = step->kind == COPY_BEGIN || step->kind == COPY_MAKE;

	if (makes) {
		route_make(p, step);
	}
	p->ignores_content = p->levels[step->depth].ignores_content;
	if (makes ? !p->is_in_item : p->ignores_content) {
		return false;
	}
	step->depth -= p->item_depth;
	return true;
}
