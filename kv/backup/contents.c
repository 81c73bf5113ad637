/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/backup/contents.h"

#include <inttypes.h>

#include "kv/apply/record.h"
#include "raft/node/node.h"

static int open_store(struct backup_contents *c, const char *name,
		      const char *directory, struct buffer *problem)
{
	CLEANUP(buffer_deinit) struct buffer why = {};
	int rc = store_peek_rocksdb(directory, &c->store, &why);

	if (rc != 0) {
		buffer_printf(problem, "%s %s: %s", name,
			      rc == STATUS_CORRUPT ? "is damaged"
						   : "cannot be read",
			      buffer_text(&why));
	}
	return rc;
}

/* A configuration that does not decode is that of a newer release. */
static int read_level(struct backup_contents *c)
{
	CLEANUP(buffer_deinit) struct buffer members = {};
	uint64_t index;
	int rc = membership_load(&c->store->reader, &index, &members);

	c->level = members.size > 0 ? config_entry_level(buffer_bytes(&members))
				    : LEVEL_FIRST;
	c->release = c->level > 0 ? level_release(c->level) : nullptr;
	return rc == 0 && c->release == nullptr ? STATUS_VERSION : rc;
}

static int find_root(struct kv_reader *r)
{
	struct record_key key = record_has_root();
	CLEANUP(buffer_deinit) struct buffer value = {};

	return kv_get(r, record_bytes(&key), &value);
}

/* Does this build know the state, and does that match the header? */
static int check_state(struct backup_contents *c, const char *name,
		       struct buffer *problem)
{
	const struct archive *a = &c->archive;
	struct applied applied = {};
	int rc = read_level(c);

	rc = rc == 0 ? applied_load(&c->store->reader, &applied) : rc;
	rc = rc == 0 ? find_root(&c->store->reader) : rc;
	if (rc == STATUS_VERSION) {
		buffer_printf(problem,
			      "%s was made by a newer raftfs than "
			      "this, " RAFTFS_VERSION ": it needs %s",
			      name,
			      a->requirement[0] != '\0' ? a->requirement
							: "that release");
	} else if (rc == STATUS_NOT_FOUND) {
		buffer_printf(problem,
			      "%s holds no tree: its node had none yet", name);
	} else if (rc != 0) {
		buffer_printf(problem,
			      "%s is damaged: its database does not read",
			      name);
	} else if (applied.index != a->index || applied.term != a->term) {
		buffer_printf(problem,
			      "%s is damaged: it says that it ends at index "
			      "%" PRIu64 ", but its state is at %" PRIu64,
			      name, a->index, applied.index);
		rc = STATUS_CORRUPT;
	}
	return rc;
}

int backup_contents_open(struct backup_contents *c,
			 const struct archive_source *source,
			 const char *directory, struct buffer *problem)
{
	int rc = archive_unpack(source, directory, &c->archive, problem);

	if (rc == 0) {
		rc = open_store(c, source->name, directory, problem);
	}
	if (rc != 0) {
		return rc;
	}
	rc = check_state(c, source->name, problem);
	if (rc != 0) {
		backup_contents_close(c);
	}
	return rc;
}

void backup_contents_close(struct backup_contents *c)
{
	c->store->ops->close(c->store);
	c->store = nullptr;
}
