/* SPDX-License-Identifier: Apache-2.0 */
/* lone_cluster.c - recognizes a cluster of one node, and begins a new one with an
 * existing state.
 *
 * The cluster id and the node's incarnation are new, so nodes of the old
 * cluster refuse this one and are refused by it. They are drawn first, because
 * the client's state must contain them, and saved last, after the log. */
#include <string.h>

#include "base/address.h"
#include "base/directory.h"
#include "base/text/shell_quote.h"
#include "raft/node/node_internal.h"

int node_name_in(const char *data, char name[LIMIT_NODE_NAME_BYTES + 1],
		 struct buffer *problem)
{
	struct identity id;
	struct disk *disk;
	int rc = disk_system(data, &disk);

	if (rc != 0) {
		buffer_printf(problem, "cannot open the directory %s: %s", data,
			      disk_status_text(rc));
		return rc;
	}
	rc = identity_load(disk, LEVEL_NEWEST, &id, problem);
	disk->ops->free(disk);
	if (rc == STATUS_NOT_FOUND) {
		buffer_printf(problem, "%s is not a data directory of a node",
			      data);
	} else if (rc != 0) {
		buffer_printf(problem, " in %s", data);
	}
	if (rc != 0) {
		return rc;
	}
	name_copy(name, LIMIT_NODE_NAME_BYTES + 1, id.name);
	if (!id.founded) {
		buffer_printf(problem,
			      "%s in %s has never been a member of a cluster: "
			      "there is nothing to recover",
			      id.name, data);
		rc = STATUS_NOT_READY;
	}
	return rc;
}

/* The file is opened only if it exists, because that would create it. */
static bool is_only_voter(const char *data, struct disk *disk)
{
	struct vote_file votes = {};
	bool is = directory_has(data, "promise") &&
		  vote_file_open(&votes, disk) == 0 && votes.known &&
		  !votes.others;

	vote_file_close(&votes);
	return is;
}

bool node_is_lone(const char *data)
{
	CLEANUP(buffer_deinit) struct buffer ignored = {};
	struct identity id;
	struct disk *disk;
	bool is;

	if (disk_system(data, &disk) != 0) {
		return false;
	}
	is = identity_load(disk, LEVEL_NEWEST, &id, &ignored) == 0 &&
	     id.founded && !id.joined && id.founding.count == 1 &&
	     is_only_voter(data, disk);
	disk->ops->free(disk);
	return is;
}

void node_describe_lone(const char *data, struct buffer *out)
{
	buffer_printf(out,
		      "the data directory %s holds a cluster of one, from an "
		      "earlier start without the others; "
		      "give another --data to join them, or move it away and "
		      "start again: ",
		      data);
	shell_quote_into(out,
			 "mv {} {}.old "
			 "(to keep its files in the cluster, see 'Growing a "
			 "single node' in raftfs-encryption(7))",
			 data);
}

void node_alone(struct node *n, uint32_t level, const char *address,
		struct buffer *record)
{
	const struct wire_member *own = peers_own(n);
	struct wire_config config = {.level = level, .count = 1};
	struct wire_member *m = &config.members[0];
	struct identity id;

	identity_make(&id, n->identity.name);
	id.boot = 1;
	random_bytes(config.cluster, sizeof config.cluster);
	name_copy(m->name, sizeof m->name, id.name);
	if (address == nullptr && own != nullptr) {
		address = own->address;
	}
	if (address != nullptr && address_is_callable(address)) {
		name_copy(m->address, sizeof m->address, address);
	}
	m->id = id.self;
	m->standing = WIRE_VOTER;
	if (n->identity.pinned.serial > 0) {
		config.serial = 1;
		m->pin = n->encryption.key.pin;
	}
	buffer_reset(record);
	wire_encode_config(record, &config);
	identity_join(&id, buffer_bytes(record), &config);
	n->identity = id;
}

/* No other node can repair this one any more, and neither a repair that was in
 * progress nor a divergence matters. */
static int forget_others(struct node *n, struct buffer *problem)
{
	const struct damage none = {.phase = REPAIR_NONE};
	struct log_state log;
	int rc;

	log_state(n->log, &log);
	rc = vote_file_save(&n->files.vote_file, log.hard, false);
	if (rc == 0) {
		rc = damage_save(n->files.disk, &none);
	}
	if (rc == 0) {
		rc = diverged_forget(n);
	}
	if (rc != 0) {
		buffer_printf(problem, "cannot write the files of %s: %s",
			      n->files.path, disk_status_text(rc));
	}
	return rc;
}

int node_begin_alone(struct node *n, struct raft_pos pos,
		     struct buffer *problem)
{
	int rc = node_reset(n, pos, problem);

	if (rc == 0 && n->identity.pinned.serial > 0) {
		rc = encryption_save_key(n, problem);
	}
	if (rc == 0) {
		rc = committed_file_reset(&n->files.committed_file, problem);
	}
	if (rc != 0) {
		return rc;
	}
	rc = identity_save(n->files.disk, &n->identity, problem);
	return rc == 0 ? forget_others(n, problem) : rc;
}
