/* SPDX-License-Identifier: Apache-2.0 */
/* plan_finish.c - turns the edits of a first pass (plan.h) into one list: it joins hard
 * links (PL3), and rebuilds directories until the list is short enough (PL4). */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/mem.h"
#include "fs/server/copy/plan.h"
#include "fs/tree/records/backlink.h"

/* Each directory and each name counts as at least this, so one sum checks both bounds. */
constexpr uint64_t WEIGHT_MIN = FS_EDITS_BYTES_MAX / FS_EDITS_MAX + 1;
static_assert(WEIGHT_MIN >= FS_EDITS_DIRECTORY_BYTES);

/* --- Hard links ----------------------------------------------------------- */

static int by_source(const void *a, const void *b)
{
	const struct plan_shared_name *x = a, *y = b;

	if (x->source_ino != y->source_ino) {
		return x->source_ino < y->source_ino ? -1 : 1;
	}
	return (x->node > y->node) - (x->node < y->node);
}

/* The names are those of one inode. All that are copied get the first kept inode, or else
 * the first copy. A link cannot cross a boundary of limits. */
static void join(struct plan *p, const struct plan_shared_name *names,
		 size_t count)
{
	const struct plan_node *first;
	uint32_t chosen = names[0].node;

	for (size_t i = count; i > 0; i--) {
		if (!plan_node_at(p, names[i - 1].node)->is_copied) {
			chosen = names[i - 1].node;
		}
	}
	first = plan_node_at(p, chosen);
	for (size_t i = 0; i < count; i++) {
		struct plan_node *n = plan_node_at(p, names[i].node);

		if (n != first && n->is_copied && n->quota == first->quota) {
			n->is_linked = true;
			n->ino = first->ino;
			n->twin = first->is_copied ? chosen : 0;
			p->has_twins |= first->is_copied;
			p->added.bytes -= names[i].bytes;
			plan_quota_of(p, n->quota)->added.bytes -=
				names[i].bytes;
		}
	}
}

static void join_hard_links(struct plan *p)
{
	struct plan_shared_name *all = (void *)p->shared.data;
	size_t count = p->shared.size / sizeof *all;

	if (count > 0) {
		qsort(all, count, sizeof *all, by_source);
	}
	for (size_t first = 0, end = 0; first < count; first = end) {
		while (end < count &&
		       all[end].source_ino == all[first].source_ino) {
			end++;
		}
		join(p, all + first, end - first);
	}
}

/* --- Rebuilding ----------------------------------------------------------- */

static uint64_t weight_of_name(size_t size)
{
	return MAX(FS_EDITS_NAME_BYTES + size, WEIGHT_MIN);
}

/* Mark the directories whose edits weigh more than threshold, from the bottom up, and return
 * the weight of the list that is left. weights is scratch memory for each node. */
static uint64_t mark_rebuilt(struct plan *p, uint64_t threshold,
			     uint64_t *weights)
{
	memset(weights, 0, plan_node_count(p) * sizeof *weights);
	for (size_t i = 0; i < plan_edit_count(p); i++) {
		const struct plan_edit *e = plan_edit_at(p, i);

		weights[e->dir_node] +=
			e->is_rights
				? (uint64_t)e->size - FS_EDITS_DIRECTORY_BYTES
				: weight_of_name(e->size);
	}
	for (size_t i = plan_node_count(p) - 1; i > 0; i--) {
		struct plan_node *n = plan_node_at(p, i);
		uint64_t weight = weights[i] > 0 ? weights[i] + WEIGHT_MIN : 0;

		n->is_rebuilt = weight > threshold && !n->is_pinned;
		weights[n->parent] +=
			n->is_rebuilt ? weight_of_name(n->name_size) : weight;
	}
	return weights[0] + WEIGHT_MIN;
}

/* Return whether the list is short enough then. */
static bool choose_rebuilt(struct plan *p)
{
	CLEANUP(mem_release) uint64_t *weights =
		mem_alloc(plan_node_count(p) * sizeof *weights);
	uint64_t threshold = FS_EDITS_BYTES_MAX;
	uint64_t weight;

	while ((weight = mark_rebuilt(p, threshold, weights)) >
		       FS_EDITS_BYTES_MAX &&
	       threshold > WEIGHT_MIN) {
		threshold /= 2;
	}
	return weight <= FS_EDITS_BYTES_MAX;
}

static int add_rebuilt_item(struct plan *p, uint32_t node)
{
	const struct plan_node *n = plan_node_at(p, node);
	CLEANUP(buffer_deinit) struct buffer path = {};
	struct fs_name name;
	int rc = fs_names(p->r, n->ino, fs_name_take, &name);

	if (rc == 0) {
		plan_add_edit(p,
			      (struct plan_edit){.dir = name.dir,
						 .quota = n->quota,
						 .dir_node = n->parent,
						 .item = node + 1},
			      fs_name_text(&name));
		rc = fs_display_path(p->r, n->ino, &path);
	}
	path_list_add_shown(&p->renewed, p->request.scope, buffer_text(&path),
			    PLAN_LIST_BYTES);
	return rc;
}

/* The edits in a rebuilt directory are dropped later, because that is copied now. */
static int rebuild(struct plan *p)
{
	int rc = 0;

	for (uint32_t i = 1; rc == 0 && i < plan_node_count(p); i++) {
		struct plan_node *n = plan_node_at(p, i);
		bool is_inside = plan_node_at(p, n->parent)->is_copied;

		if (n->is_copied || !(is_inside || n->is_rebuilt)) {
			continue;
		}
		rc = is_inside ? 0 : add_rebuilt_item(p, i);
		n->is_copied = true;
		n->is_linked = !n->is_dir;
		plan_add_copy(p, n->quota, 0);
		plan_quota_of(p, n->quota)->freed.inodes++;
	}
	return rc;
}

/* --- The list ------------------------------------------------------------- */

/* The rights of a directory come before its names. */
static int by_directory(const void *a, const void *b)
{
	const struct plan_edit *x = a, *y = b;

	if (x->dir != y->dir) {
		return x->dir < y->dir ? -1 : 1;
	}
	if (x->is_rights != y->is_rights) {
		return x->is_rights ? -1 : 1;
	}
	return (x->pos > y->pos) - (x->pos < y->pos);
}

/* The item 1 is the top, whose directory has no node. */
static void arrange_edits(struct plan *p)
{
	size_t count = 0;

	for (size_t i = 0; i < plan_edit_count(p); i++) {
		struct plan_edit e = *plan_edit_at(p, i);

		if (e.item != 1 && plan_node_at(p, e.dir_node)->is_copied) {
			continue;
		}
		*plan_edit_at(p, count++) = e;
		if (!e.is_rights) {
			plan_quota_of(p, e.quota)->dir = e.dir;
		}
	}
	p->edits.size = count * sizeof(struct plan_edit);
	if (count > 0) {
		qsort(p->edits.data, count, sizeof(struct plan_edit),
		      by_directory);
	}
}

int plan_finish(struct plan *p)
{
	int rc;

	join_hard_links(p);
	rc = choose_rebuilt(p) ? rebuild(p) : -E2BIG;
	if (rc == 0) {
		arrange_edits(p);
	}
	return rc;
}

static struct bytes text_of(const struct plan *p, const struct plan_edit *e)
{
	return bytes_of(p->texts.data + e->pos, e->size);
}

static uint64_t staging_of(const struct plan *p, uint64_t quota)
{
	size_t i = 0;

	while (plan_quota_at(p, i)->number != quota) {
		i++;
	}
	return plan_quota_at(p, i)->staging;
}

/* Append the edits from `first` to before `end`, which have one directory. */
static void encode_directory(const struct plan *p, size_t first, size_t end,
			     struct buffer *list)
{
	const struct plan_edit *e = plan_edit_at(p, first);
	struct bytes rights = text_of(p, e);
	struct fs_edited_directory d = {};

	if (e->is_rights) {
		CHECK(fs_edits_take_directory(&rights, &d));
		first++;
	}
	d.ino = e->dir;
	d.name_count = (uint32_t)(end - first);
	d.staging =
		first < end ? staging_of(p, plan_edit_at(p, first)->quota) : 0;
	fs_edits_add_directory(list, &d);
	for (; first < end; first++) {
		e = plan_edit_at(p, first);
		fs_edits_add(list, (struct fs_edit){e->item, text_of(p, e)});
	}
}

void plan_encode(const struct plan *p, struct buffer *list)
{
	size_t count = plan_edit_count(p);

	for (size_t first = 0, end = 0; first < count; first = end) {
		while (end < count && plan_edit_at(p, end)->dir ==
					      plan_edit_at(p, first)->dir) {
			end++;
		}
		encode_directory(p, first, end, list);
	}
	CHECK(list->size <= FS_EDITS_BYTES_MAX);
}
