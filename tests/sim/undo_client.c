/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/undo_client.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/tree/ops/edits.h"
#include "fs/tree/tags/tag.h"
#include "fs/tree/tags/tag_record.h"
#include "kv/apply/record.h"
#include "tests/sim/oracle.h"

/* The content of a directory is a number with one digit of this base for each name.
 * An EDIT or a TAG carries the content that it must give in its unused field `gid`. */
enum item { ITEM_NONE, ITEM_RED, ITEM_BLUE, ITEM_DIRECTORY, ITEM_KINDS };
enum {
	NAMES = 3,
	CONTENTS = ITEM_KINDS * ITEM_KINDS * ITEM_KINDS,
	NO_CONTENT = CONTENTS, /* of a tag that does not exist */
	TAGS = 2,
	OWNER = 8000, /* marks the operations of these clients */
};

static const char *const names[NAMES] = {"a", "b", "c"};
static const char *const tag_names[TAGS] = {"x", "y"};

/* What the entries up to `index` must have left. */
static struct {
	raft_index index;
	uint32_t site;
	uint32_t tags[TAGS];
} expected;

void undo_client_begin(void)
{
	expected = (typeof(expected)){.tags = {NO_CONTENT, NO_CONTENT}};
}

static enum item item_of(uint32_t content, unsigned name)
{
	return (enum item)(content >> 2 * name & 3);
}

static enum item read_item(struct kv_reader *r, uint64_t dir, const char *name)
{
	struct fs_attr attr;

	if (fs_lookup(r, dir, bytes_of_text(name), &attr) != 0) {
		return ITEM_NONE;
	}
	if (S_ISDIR(attr.mode)) {
		return ITEM_DIRECTORY;
	}
	return attr.size == strlen("red") ? ITEM_RED : ITEM_BLUE;
}

static uint32_t read_content(struct kv_reader *r, uint64_t dir)
{
	uint32_t content = 0;

	for (unsigned i = 0; i < NAMES; i++) {
		content |= (uint32_t)read_item(r, dir, names[i]) << 2 * i;
	}
	return content;
}

/* --- Clients -------------------------------------------------------------- */

/* What a client has seen on its node. An inode number is 0 if the name does not exist. */
struct seen {
	raft_index index;
	uint64_t site, large;
	uint32_t content;
};

static bool look(struct client *c, struct seen *seen)
{
	struct fs_attr site = {}, large = {};
	struct applied applied = {};
	struct kv_view *view;

	if (!client_enter(c)) {
		return false;
	}
	view = kv_view_open(sim_kv(c->node));
	CHECK(applied_load(&view->reader, &applied) == 0);
	(void)!fs_lookup(&view->reader, FS_ROOT, bytes_of_text("site"), &site);
	(void)!fs_lookup(&view->reader, FS_ROOT, bytes_of_text("large"),
			 &large);
	*seen = (struct seen){applied.index, site.ino, large.ino,
			      read_content(&view->reader, site.ino)};
	kv_view_close(sim_kv(c->node), view);
	client_leave(c);
	return true;
}

/* Return the inode that the operation has made or changed, or 0. */
static uint64_t propose(struct client *c, struct fs_op op)
{
	op.uid = OWNER;
	return client_propose(c, &op);
}

/* A directory gets a file, so that the leader has something to empty. */
static uint64_t make_item(struct client *c, struct fs_op op, enum item item)
{
	uint64_t ino;

	op.kind = item == ITEM_DIRECTORY ? FS_OP_MKDIR : FS_OP_SET;
	if (item != ITEM_DIRECTORY) {
		op.data = bytes_of_text(item == ITEM_RED ? "red" : "blue");
	}
	ino = propose(c, op);
	if (ino != 0 && item == ITEM_DIRECTORY) {
		op.kind = FS_OP_SET;
		op.dir = ino;
		(void)propose(c, op);
	}
	return ino;
}

/* Stage what differs, and append the edits. */
static bool plan(struct client *c, const struct seen *seen, uint32_t wanted,
		 struct fs_edited_directory *d, struct buffer *edits)
{
	for (unsigned i = 0; i < NAMES; i++) {
		enum item item = item_of(wanted, i);
		struct fs_edit edit = {item == ITEM_NONE ? 0 : i + 1,
				       bytes_of_text(names[i])};
		struct fs_staged_name memory;
		struct fs_op op = {.dir = d->staging,
				   .name = fs_edits_item_name(&memory, i + 1)};

		if (item == item_of(seen->content, i)) {
			continue;
		}
		if (item != ITEM_NONE && make_item(c, op, item) == 0) {
			return false;
		}
		fs_edits_add(edits, edit);
		d->name_count++;
	}
	return true;
}

/* The state is read after the STAGE, so that every later edit counts as a rival. */
static void edit(struct client *c, uint64_t site, uint32_t wanted)
{
	struct fs_edited_directory d = {
		.ino = site,
		.staging = propose(c, (struct fs_op){.kind = FS_OP_STAGE})};
	struct buffer edits = {}, list = {};
	struct seen seen;

	if (d.staging != 0 && look(c, &seen) &&
	    plan(c, &seen, wanted, &d, &edits)) {
		fs_edits_add_directory(&list, &d);
		buffer_append_bytes(&list, buffer_bytes(&edits));
		(void)propose(c, (struct fs_op){.kind = FS_OP_EDIT,
						.dir = site,
						.staging_dir = d.staging,
						.version = seen.index,
						.gid = wanted,
						.data = buffer_bytes(&list)});
	}
	buffer_deinit(&edits);
	buffer_deinit(&list);
}

static bool fill_tag(struct client *c, const struct seen *seen, uint64_t top)
{
	struct buffer mark = {};

	for (unsigned i = 0; i < NAMES; i++) {
		enum item item = item_of(seen->content, i);
		struct fs_op op = {.flags = FS_IN_TAG,
				   .dir = top,
				   .name = bytes_of_text(names[i])};

		if (item != ITEM_NONE && make_item(c, op, item) == 0) {
			return false;
		}
	}
	tag_mark_encode(&(struct tag_mark){.copy = top, .source = seen->site},
			&mark);
	(void)propose(c, (struct fs_op){.kind = FS_OP_MARK_COPIES,
					.flags = FS_IN_TAG,
					.staging_dir = top,
					.data = buffer_bytes(&mark)});
	buffer_deinit(&mark);
	return true;
}

static void tag(struct client *c, const struct seen *seen, struct bytes name)
{
	uint64_t top = propose(c, (struct fs_op){.kind = FS_OP_STAGE,
						 .flags = FS_IN_TAG});

	if (top != 0 && fill_tag(c, seen, top)) {
		(void)propose(c,
			      (struct fs_op){.kind = FS_OP_TAG,
					     .name = name,
					     .staging_dir = top,
					     .gid = seen->content,
					     .data = bytes_of_text("/site")});
	}
}

/* Its size crosses 1 MiB in both directions. It stays sparse, because entries are small. */
static void change_large(struct client *c, uint64_t ino)
{
	uint64_t pos = sim_below(&c->random, 4) * (1 << 19) +
		       sim_below(&c->random, 8192);

	(void)propose(c,
		      sim_chance(&c->random, 250000)
			      ? (struct fs_op){.kind = FS_OP_SETATTR,
					       .ino = ino,
					       .valid = FS_SET_SIZE,
					       .size = pos}
			      : (struct fs_op){.kind = FS_OP_WRITE,
					       .ino = ino,
					       .offset = pos,
					       .data = bytes_of_text("text")});
}

void undo_client_play(struct client *c)
{
	struct bytes name =
		bytes_of_text(tag_names[sim_below(&c->random, TAGS)]);
	uint64_t choice = sim_below(&c->random, 8);
	struct seen seen;

	if (!look(c, &seen)) {
		return;
	}
	if (seen.site == 0 || seen.large == 0) {
		(void)propose(
			c, (struct fs_op){.kind = seen.site == 0 ? FS_OP_MKDIR
								 : FS_OP_CREATE,
					  .dir = FS_ROOT,
					  .name = bytes_of_text(
						  seen.site == 0 ? "site"
								 : "large")});
	} else if (choice < 2) {
		change_large(c, seen.large);
	} else if (!client_has_level(c, FS_LEVEL_UNDO)) {
		return;
	} else if (choice == 2) {
		tag(c, &seen, name);
	} else if (choice == 3) {
		(void)propose(c, (struct fs_op){.kind = FS_OP_UNTAG,
						.name = name});
	} else {
		edit(c, seen.site, (uint32_t)sim_below(&c->random, CONTENTS));
	}
}

/* --- Checks --------------------------------------------------------------- */

static void learn(const struct fs_op *op, int error)
{
	if (op->kind == FS_OP_EDIT && error == EAGAIN) {
		mark_hit(MARK_EDITS_OVERTAKEN);
	}
	if (error != 0) {
		return;
	}
	if (op->kind == FS_OP_EDIT) {
		mark_hit(MARK_EDITS);
		expected.site = op->gid;
	} else if (op->kind == FS_OP_TAG) {
		expected.tags[op->name.data[0] - 'x'] = op->gid;
	} else if (op->kind == FS_OP_UNTAG) {
		mark_hit(MARK_TAGS_REMOVED);
		expected.tags[op->name.data[0] - 'x'] = NO_CONTENT;
	}
}

static void check_contents(struct kv_reader *r)
{
	struct fs_attr site;
	struct fs_tag tag;

	if (fs_resolve(r, "/site", &site) == 0 &&
	    read_content(r, site.ino) != expected.site) {
		sim_fail("UC1 at %lu, the directory has the content %u, not %u",
			 (unsigned long)expected.index,
			 read_content(r, site.ino), expected.site);
	}
	for (size_t i = 0; i < TAGS; i++) {
		uint32_t content = fs_tag_get(r, tag_names[i], &tag) == 0
					   ? read_content(r, tag.top)
					   : NO_CONTENT;

		if (content != expected.tags[i]) {
			sim_fail("UC2 at %lu, the tag %s has the content %u, "
				 "not %u",
				 (unsigned long)expected.index, tag_names[i],
				 content, expected.tags[i]);
		}
	}
}

static void check_tree(struct kv_reader *r)
{
	struct buffer problem = {};

	if (fs_check(r, &problem) != 0) {
		sim_fail("UC3 the tree at %lu is broken: %s",
			 (unsigned long)expected.index, buffer_text(&problem));
	}
	buffer_deinit(&problem);
}

void undo_client_applied(int node, const struct kv_at *at,
			 struct bytes operation, struct bytes result)
{
	struct kv_reader *r = sim_batch(node);
	struct fs_result outcome;
	struct fs_op op;

	if (!sim_has_feature(FEATURE_UNDO) || at->index <= expected.index) {
		return;
	}
	expected.index = at->index;
	if (fs_op_decode(operation, &op) == 0 && op.uid == OWNER &&
	    fs_result_decode(result, &outcome) == 0) {
		learn(&op, outcome.error);
	}
	if (r != nullptr) {
		check_contents(r);
	}
	if (r != nullptr && at->index % 64 == 0) {
		check_tree(r);
	}
}
