/* SPDX-License-Identifier: Apache-2.0 */
/* recover.c - begins a new cluster with what one node has, when the majority is
 * lost for good. */
#include <stdio.h>

#include "kv/backup/backup.h"
#include "kv/backup/new_cluster.h"
#include "kv/state/open_state.h"
#include "kv/state/unfinished_file.h"

static int inspect(struct kv *kv, struct kv_survivor *s, struct buffer *problem)
{
	struct node_state state = {.applied = kv->applier.applied.index};
	CLEANUP(buffer_deinit) struct buffer members = {};
	raft_index base;
	int rc = membership_load(&kv->store->reader, &state.members_index,
				 &members);

	*s = (struct kv_survivor){
		.applied = kv->applier.applied.index,
		.repairing =
			node_repairs(kv->node) || repair_turn_is_marked(kv),
	};
	(void)snprintf(s->name, sizeof s->name, "%s", kv->name);
	node_log(kv->node, &base, &s->commit, &s->last);
	kv_cluster_text(kv->identity.cluster, s->cluster);
	s->unfinished = unfinished_exists(kv->data);
	if (rc == 0) {
		state.members = buffer_bytes(&members);
		s->alone = node_is_alone(kv->node, &state);
	} else {
		buffer_printf(problem, "the state cannot be read: %s",
			      status_text(rc));
	}
	return rc;
}

static int recover(struct kv *kv, const char *address, struct buffer *problem)
{
	raft_index base;
	raft_index commit;
	raft_index last;
	int rc;

	node_log(kv->node, &base, &commit, &last);
	if (last == 0) {
		buffer_printf(problem, "%s holds no state to recover from",
			      kv->data);
		return STATUS_NOT_READY;
	}
	rc = unfinished_create(kv->data, problem);
	if (rc == 0) {
		/* From the first change on, everything applied counts as
		 * committed. */
		rc = kv_replay(kv, last, problem);
	}
	if (rc == 0) {
		rc = new_cluster_found(kv, address, problem);
	}
	return rc == 0 ? unfinished_remove(kv->data, problem) : rc;
}

int kv_recover_on(const struct kv_config *config,
		  const struct kv_backend *backend,
		  struct kv_survivor *survivor, bool go, struct buffer *problem)
{
	struct kv_config named = *config;
	char name[LIMIT_NODE_NAME_BYTES + 1];
	struct kv *kv;
	int rc = node_name_in(config->data, name, problem);

	if (rc == 0) {
		named.name = config->name != nullptr ? config->name : name;
		rc = new_cluster_open(&named, backend, &kv, problem);
	}
	if (rc != 0) {
		return rc;
	}
	rc = inspect(kv, survivor, problem);
	if (rc == 0 && go) {
		rc = recover(kv, new_cluster_address(&named), problem);
	}
	kv_drop(kv);
	return rc;
}

int kv_recover(const struct kv_config *config, struct kv_survivor *survivor,
	       bool go, struct buffer *problem)
{
	return kv_recover_on(config, &kv_backend_rocksdb, survivor, go,
			     problem);
}
