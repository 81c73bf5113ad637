/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/backup/new_cluster.h"

#include <string.h>

#include "kv/apply/session.h"

static bool add_key(void *context, struct bytes key, struct bytes)
{
	struct buffer *keys = context;
	uint8_t size[4];

	put_le32(size, (uint32_t)key.size);
	buffer_append(keys, size, sizeof size);
	buffer_append_bytes(keys, key);
	return true;
}

/* The sessions belong to nodes that are not in the new cluster. */
static int remove_sessions(struct kv_batch *b)
{
	const struct bytes prefix = bytes_of_text("s");
	CLEANUP(buffer_deinit) struct buffer keys = {};
	int rc = kv_scan(&b->reader, prefix, prefix, add_key, &keys);

	for (size_t at = 0; at < keys.size && rc == 0;) {
		uint32_t size = get_le32(keys.data + at);

		kv_remove(b, bytes_of(keys.data + at + 4, size));
		at += 4 + (size_t)size;
	}
	return rc;
}

static bool add_session(void *context, const struct session *s)
{
	uint8_t id[8];

	put_le64(id, s->id);
	buffer_append(context, id, sizeof id);
	return true;
}

static int end_sessions(struct kv *kv, struct kv_batch *b)
{
	CLEANUP(buffer_deinit) struct buffer ids = {};
	int rc = session_each(&b->reader, add_session, &ids);

	for (size_t at = 0; at < ids.size && rc == 0; at += 8) {
		rc = applier_end_session(&kv->applier, b,
					 get_le64(ids.data + at));
	}
	if (rc == 0) {
		rc = kept_session_each(&b->reader, add_session, &ids);
	}
	if (rc == 0) {
		rc = applier_forget_sessions(&kv->applier, b,
					     buffer_bytes(&ids));
	}
	return rc == 0 ? remove_sessions(b) : rc;
}

static int change_state(struct kv *kv, struct bytes record)
{
	struct store *s = kv->store;
	struct kv_batch *b = s->ops->begin(s, nullptr, nullptr);
	int rc = end_sessions(kv, b);

	if (rc != 0) {
		s->ops->abort(s, b);
		return rc;
	}
	membership_stage(b, kv->applier.applied.index, record);
	rc = s->ops->commit(s, b);
	return rc == 0 ? s->ops->flush(s) : rc;
}

int new_cluster_found(struct kv *kv, const char *address,
		      struct buffer *problem)
{
	struct raft_pos pos = {
		.index = kv->applier.applied.index,
		.term = kv->applier.applied.term,
	};
	CLEANUP(buffer_deinit) struct buffer record = {};
	struct state_file next = kv->state_file;
	int rc;

	node_alone(kv->node, kv->applier.level, address, &record);
	rc = change_state(kv, buffer_bytes(&record));
	if (rc != 0) {
		buffer_printf(problem, "the state cannot be changed: %s",
			      status_text(rc));
	}
	if (rc == 0) {
		next.index = pos.index;
		next.term = pos.term;
		next.members_index = 0; /* the configuration is another one */
		rc = state_file_save(kv->directory, kv->data, &next, problem);
	}
	return rc != 0 ? rc : node_begin_alone(kv->node, pos, problem);
}

const char *new_cluster_address(const struct kv_config *config)
{
	for (size_t i = 0; i < config->peer_count; i++) {
		if (strcmp(config->peers[i].name, config->name) == 0) {
			return config->peers[i].address;
		}
	}
	return config->listen;
}

/* Return the options without other nodes and without a listener. */
static struct kv_config alone(const struct kv_config *config)
{
	struct kv_config c = *config;

	c.listen = nullptr;
	c.peers = nullptr;
	c.peer_count = 0;
	c.join = nullptr;
	return c;
}

int new_cluster_open(const struct kv_config *config,
		     const struct kv_backend *backend, struct kv **kv,
		     struct buffer *problem)
{
	struct kv_config single = alone(config);
	struct node_config node = backend->node != nullptr
					  ? *backend->node
					  : (struct node_config){};
	struct kv_backend idle = *backend;
	int rc;

	node.idle = true;
	idle.node = &node;
	rc = kv_prepare(&single, &idle, false, kv, problem);
	if (rc == 0) {
		(*kv)->backend.node = backend->node;
	}
	return rc;
}
