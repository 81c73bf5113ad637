/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/state/open_state.h"

#include <inttypes.h>

#include "base/log.h"
#include "base/mem.h"
#include "kv/cluster_time.h"
#include "kv/kv_internal.h"
#include "kv/state/damaged_state.h"
#include "kv/state/members_check.h"
#include "kv/state/snapshot.h"
#include "kv/store/swappable_store.h"

enum { OPEN_BYTES = 4 << 20 }; /* written at most when the state is opened */

static int load_state_file(struct kv *kv, raft_index last,
			   struct buffer *problem)
{
	const struct state_file first = {.directory = 1};
	int rc = state_file_load(kv->directory, kv->data, &kv->state_file,
				 problem);

	if (rc != STATUS_NOT_FOUND) {
		return rc;
	}
	/* Entry 1 is the founding. A node that founds alone has it before it
	 * has a state. */
	if (last > 1 || state_file_directory_exists(kv->data, &first)) {
		buffer_printf(problem,
			      "%s/state is missing, although this node has "
			      "been running: it does not know its state "
			      "database",
			      kv->data);
		return STATUS_CORRUPT;
	}
	kv->state_file = first;
	return state_file_save(kv->directory, kv->data, &kv->state_file,
			       problem);
}

static int open_store(struct kv *kv, struct buffer *problem)
{
	char *path = kv->repair_turn.is_awaited
			     ? mem_printf("%s/" REPAIR_TURN_EMPTY, kv->data)
			     : state_file_directory(kv->data, &kv->state_file);
	struct store *store;
	int rc;

	(void)node_space_has(kv->node, OPEN_BYTES);
	rc = kv->backend.store_open(kv->backend.context, path, &store, problem);
	if (rc == 0) {
		kv->store = swappable_new(store, path, kv_on_damage, kv);
		rc = applier_init(&kv->applier, kv->store, &kv->machine,
				  &kv->feed);
		if (rc != 0) {
			buffer_printf(problem,
				      "the state database in %s does not say "
				      "how far it is: %s",
				      path, status_text(rc));
		}
	}
	mem_free(path);
	return rc;
}

/* If the state was replaced by a snapshot and the log was not reset to it, do
 * that now (tests/PITFALLS.md, 53). */
static int reset_log(struct kv *kv, struct buffer *problem)
{
	const struct applied *applied = &kv->applier.applied;
	struct raft_pos pos = {.index = applied->index, .term = applied->term};

	if (!kv->state_file.installed ||
	    applied->index != kv->state_file.index ||
	    node_term(kv->node, pos.index) == pos.term) {
		return 0;
	}
	log_info("the state is an installed snapshot: beginning the log after "
		 "index=%" PRIu64,
		 pos.index);
	return node_reset(kv->node, pos, problem);
}

/* Does the database agree with the state file and the log? */
static int check_state(struct kv *kv, struct buffer *problem)
{
	char *path = state_file_directory(kv->data, &kv->state_file);
	const struct applied *at = &kv->applier.applied;
	uint64_t applied = at->index;
	raft_index base;
	raft_index commit;
	raft_index last;
	int rc = STATUS_CORRUPT;

	node_log(kv->node, &base, &commit, &last);
	if (applied < kv->state_file.index) {
		buffer_printf(problem,
			      "the state database in %s lost its tail: it ends "
			      "at index %" PRIu64 ", but %" PRIu64
			      " was durable",
			      path, applied, kv->state_file.index);
	} else if (applied > last) {
		buffer_printf(problem,
			      "the log lost its tail: it ends at index %" PRIu64
			      ", but the state database in %s is at %" PRIu64,
			      last, path, applied);
	} else if (applied < base) {
		buffer_printf(problem,
			      "the state database in %s ends at index %" PRIu64
			      ", but the log begins after %" PRIu64,
			      path, applied, base);
	} else if (applied > 0 && node_term(kv->node, applied) != at->term) {
		buffer_printf(problem,
			      "the state database in %s and the log are of "
			      "different histories: the entry at index %" PRIu64
			      " is of term %" PRIu64 " in one and of %" PRIu64
			      " in the other",
			      path, applied, at->term,
			      node_term(kv->node, applied));
	} else {
		rc = 0;
	}
	mem_free(path);
	return rc;
}

/* Read the entries that follow the applied ones, enough for one batch. */
static int read_batch(struct kv *kv, raft_index commit, struct entry **entries,
		      size_t *count, size_t *bytes)
{
	raft_index index = kv->applier.applied.index + 1;
	int rc = 0;

	*count = *bytes = 0;
	while (index <= commit && *count < LIMIT_APPLY_ENTRIES &&
	       *bytes < LIMIT_APPLY_BYTES - LIMIT_ENTRY_BYTES) {
		rc = node_read(kv->node, index, &entries[*count]);
		if (rc != 0) {
			break;
		}
		*bytes += applier_bytes(&kv->applier, entries[*count]);
		(*count)++;
		index++;
	}
	return rc;
}

static bool is_shutting_down(const struct kv *kv)
{
	return kv->is_shutting_down != nullptr &&
	       kv->is_shutting_down(kv->context);
}

int kv_replay(struct kv *kv, raft_index commit, struct buffer *problem)
{
	CLEANUP(mem_release) struct entry **entries =
		mem_alloc(LIMIT_APPLY_ENTRIES * sizeof entries[0]);
	uint64_t from = kv->applier.applied.index;
	int rc = 0;

	while (rc == 0 && kv->applier.applied.index < commit) {
		size_t count = 0, bytes = 0;

		rc = is_shutting_down(kv)
			     ? STATUS_ENDED
			     : read_batch(kv, commit, entries, &count, &bytes);
		if (rc == 0) {
			rc = kv_space_try_apply(kv, entries, count, bytes);
		}
		for (size_t i = 0; i < count; i++) {
			entry_unref(entries[i]);
		}
	}
	if (rc != 0) {
		buffer_printf(problem,
			      "the log cannot be replayed after index %" PRIu64
			      ": %s",
			      kv->applier.applied.index, status_text(rc));
		return rc;
	}
	log_info("state recovered from=%" PRIu64 " to=%" PRIu64, from,
		 kv->applier.applied.index);
	return 0;
}

/* The node starts on a full disk as well, so that it takes part and its status
 * can be read. It applies the rest when there is free space. A node that was
 * told to exit starts, too, so that it shuts down in the usual way. */
static int replay(struct kv *kv, raft_index commit, struct buffer *problem)
{
	size_t start = problem->size;
	int rc = kv_replay(kv, commit, problem);

	if (rc == STATUS_NO_SPACE) {
		log_warn("starting nevertheless: %s",
			 buffer_text(problem) + start);
	} else if (rc == STATUS_ENDED) {
		log_info("the next start recovers the state from=%" PRIu64,
			 kv->applier.applied.index);
	} else {
		return rc;
	}
	problem->size = start;
	barriers_set_shown(&kv->barriers, commit);
	return 0;
}

static int load_has_root(struct kv *kv, struct buffer *problem)
{
	struct record_key key = record_has_root();
	CLEANUP(buffer_deinit) struct buffer value = {};
	int rc = kv_get(&kv->store->reader, record_bytes(&key), &value);

	kv->has_root = rc == 0;
	if (rc != 0 && rc != STATUS_NOT_FOUND) {
		buffer_printf(problem, "the state database does not read: %s",
			      status_text(rc));
		return rc;
	}
	return 0;
}

/* A state from before this node joined may lack anything (barrier.h, B4). */
static bool has_had_state(struct kv *kv)
{
	CLEANUP(buffer_deinit) struct buffer members = {};
	uint64_t index;

	return kv->has_root &&
	       membership_load(&kv->store->reader, &index, &members) == 0 &&
	       config_entry_has_member(buffer_bytes(&members),
				       kv->identity.self);
}

static int fit_to_log(struct kv *kv, struct buffer *problem)
{
	int rc = reset_log(kv, problem);

	return rc == 0 ? check_state(kv, problem) : rc;
}

static int open_whole(struct kv *kv, struct buffer *problem)
{
	raft_index base, commit, last;
	int rc = open_store(kv, problem);

	if (rc == 0) {
		rc = fit_to_log(kv, problem);
	}
	if (rc == 0) {
		rc = members_check(kv, problem);
	}
	if (rc == 0) {
		node_log(kv->node, &base, &commit, &last);
		rc = replay(kv, commit, problem);
	}
	return rc;
}

/* Does the log fit the state file, and have a committed configuration? */
static bool has_log_enough(struct kv *kv)
{
	const struct state_file *file = &kv->state_file;
	raft_index base, commit, last;

	node_log(kv->node, &base, &commit, &last);
	return base <= file->index && file->index <= last &&
	       node_term(kv->node, file->index) == file->term &&
	       file->members_index <= last &&
	       (base == 0 || file->members_index > base);
}

/* Find what Raft needs of a damaged state, with the checks of any start. */
static int salvage(struct kv *kv, struct buffer *problem)
{
	struct repair_turn *t = &kv->repair_turn;
	int rc = open_store(kv, problem);

	t->applied = kv->state_file.index;
	if (rc == 0) {
		rc = fit_to_log(kv, problem);
		if (rc != 0) {
			return rc; /* the log may have lost entries */
		}
		t->applied = kv->applier.applied.index;
		rc = members_check(kv, problem);
	}
	if (rc == 0) {
		return membership_load(&kv->store->reader, &t->members_index,
				       &t->members);
	}
	return has_log_enough(kv) ? 0 : STATUS_CORRUPT;
}

/* Begin to wait, with an empty state (repair_turn.h, RT2). STATUS_CORRUPT: the
 * node cannot vote, so it need not wait (RT4). */
static int open_empty(struct kv *kv, struct buffer *problem)
{
	struct repair_turn *t = &kv->repair_turn;
	size_t start = problem->size;
	raft_index base, last;
	int rc = node_repairs(kv->node) ? STATUS_CORRUPT : salvage(kv, problem);

	problem->size = start;
	if (rc != 0) {
		buffer_printf(problem, "%s", t->what);
		return STATUS_CORRUPT;
	}
	applier_deinit(&kv->applier);
	if (kv->store != nullptr) {
		kv->store->ops->close(kv->store);
		kv->store = nullptr;
	}
	node_log(kv->node, &base, &t->commit, &last);
	t->is_awaited = true;
	t->obstacle = "the other voters answer";
	log_warn("%s: this node serves nothing, but keeps its log and its vote "
		 "until the other voters can do without them",
		 t->what);
	return open_store(kv, problem);
}

int kv_load(struct kv *kv, struct buffer *problem)
{
	bool is_marked = kv->repair_turn.what[0] != '\0';
	raft_index base;
	raft_index commit;
	raft_index last;
	int rc;

	node_identity(kv->node, &kv->identity);
	/* A disk that was restored from an image may count a start again. Its
	 * session must not be taken for the one of the other start. */
	kv->session.opening += kv->identity.process_nonce / 2;
	kv->session.first_opening = kv->session.opening;
	kv->began_under_repair = is_marked || node_repairs(kv->node);
	atomic_store(&kv->barriers.may_go_back, kv->began_under_repair);
	node_log(kv->node, &base, &commit, &last);
	rc = load_state_file(kv, last, problem);
	if (rc == 0) {
		kv_remove_strays(kv);
		rc = is_marked ? open_empty(kv, problem)
			       : open_whole(kv, problem);
	}
	if (rc == 0) {
		rc = load_has_root(kv, problem);
	}
	if (rc != 0) {
		return rc;
	}
	if (!has_had_state(kv)) {
		barriers_set_shown(&kv->barriers, BARRIERS_UNTIL_SESSION);
	}
	flusher_on_opened(kv);
	verifier_on_opened(kv);
	eraser_on_opened(kv);
	atomic_store(&kv->level, kv->applier.level);
	kv_publish_clock(kv);
	atomic_store(&kv->applied, kv->applier.applied.index);
	return 0;
}
