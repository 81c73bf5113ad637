/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/state/damaged_state.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/log.h"
#include "base/mem.h"
#include "kv/kv_internal.h"

/* --- Moving the state aside ----------------------------------------------- */

struct move {
	const char *data, *aside;
};

/* If the name is taken, an earlier part of this repair has moved something
 * there. What is damaged now is not kept. */
static int move_one(const char *from, const char *to)
{
	if (access(to, F_OK) != 0) {
		return directory_move(from, to);
	}
	if (unlink(from) == 0) { /* the state file */
		return directory_sync_name(from);
	}
	return directory_remove(from);
}

static int move_state(void *context, const char *name)
{
	const struct move *m = context;
	char *from;
	char *to;
	int rc;

	if (strcmp(name, "state") != 0 && strncmp(name, "state-", 6) != 0) {
		return 0;
	}
	from = mem_printf("%s/%s", m->data, name);
	to = mem_printf("%s/%s", m->aside, name);
	rc = move_one(from, to);
	mem_free(from);
	mem_free(to);
	return rc;
}

int kv_set_aside(struct kv *kv, struct buffer *problem)
{
	char *aside = node_aside(kv->node);
	struct move m = {kv->data, aside};
	int rc;

	if (aside == nullptr) {
		return 0;
	}
	if (directory_has(kv->data, REPAIR_TURN_EMPTY)) {
		char *empty = mem_printf("%s/" REPAIR_TURN_EMPTY, kv->data);

		(void)directory_remove(empty);
		mem_free(empty);
	}
	rc = directory_list(kv->data, move_state, &m);
	if (rc != 0) {
		buffer_printf(problem,
			      "cannot set the damaged state aside in %s: %s",
			      aside, status_text(rc));
	} else {
		rc = node_cleared(kv->node, problem);
	}
	mem_free(aside);
	return rc;
}

/* Without its state file, or with a mark already, the node cannot wait
 * (repair_turn.h, RT4). */
bool kv_record_damage(struct kv *kv, struct buffer *problem)
{
	const char *what = buffer_text(problem);

	if (kv->repair_turn.what[0] != '\0') {
		what = kv->repair_turn.what;
	} else if (kv->state_file.directory != 0 &&
		   repair_turn_mark(kv, what)) {
		return true;
	}
	return node_want_repair(kv->node, what, problem) == 0;
}

/* --- Damage found while the node runs ------------------------------------- */

void kv_repair_now(struct kv *kv, const char *what)
{
	CLEANUP(buffer_deinit) struct buffer ignored = {};

	if (node_want_repair(kv->node, what, &ignored) == 0) {
		node_exit_for_repair(kv->node, what);
	}
}

/* If a node that waits already finds damage, another wait would find it again. */
static void exit_to_wait(struct kv *kv, const char *what)
{
	if (!kv->repair_turn.is_awaited && repair_turn_mark(kv, what)) {
		node_exit_for_repair(kv->node, what);
	}
}

void kv_damaged(struct kv *kv, int rc, const char *what)
{
	if (rc == STATUS_CORRUPT && atomic_load(&kv->running)) {
		exit_to_wait(kv, what);
		kv_repair_now(kv, what);
	}
}

void kv_exit_if_damaged(struct kv *kv, int rc, const char *what)
{
	struct buffer why_not = {};

	if (rc != STATUS_CORRUPT) {
		return;
	}
	exit_to_wait(kv, what);
	if (node_want_repair(kv->node, what, &why_not) == 0) {
		node_exit_for_repair(kv->node, what);
	}
	log_fatal("%s%s; another start may still let you copy files out", what,
		  buffer_text(&why_not));
}

void kv_on_damage(void *context, const char *path)
{
	struct kv *kv = context;
	CLEANUP(mem_release) char *what =
		mem_printf("the state database in %s is damaged: it does "
			   "not read",
			   path);

	kv_damaged(kv, STATUS_CORRUPT, what);
}

/* --- Searching for damage ------------------------------------------------- */

static bool go_on(void *context, struct bytes, struct bytes)
{
	struct kv *kv = context;

	return !atomic_load(&kv->ending);
}

static bool scrub_on(void *context, size_t)
{
	struct kv *kv = context;

	return !atomic_load(&kv->ending);
}

/* The scrub finds rot in the parts of the files that a scan does not read. */
int kv_verify(struct kv *kv, struct store *copy)
{
	const struct bytes all = bytes_of("", 0);
	int rc = copy->ops->scrub(copy, scrub_on, kv);

	if (rc == 0) {
		rc = kv_scan(&copy->reader, all, all, go_on, kv);
	}
	return rc == 0 && atomic_load(&kv->ending) ? STATUS_ENDED : rc;
}
