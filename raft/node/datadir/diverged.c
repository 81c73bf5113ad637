/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/node/datadir/diverged.h"

#include <inttypes.h>

#include "base/log.h"
#include "raft/node/node_internal.h"

#define FILE_NAME "diverged"
#define FILE_NEW "diverged.new"
enum { RECORD_AGAIN_MS = 10000 };

/* --- The file (DG1) ------------------------------------------------------- */

int diverged_load(struct node *n)
{
	struct disk *disk = n->files.disk;
	struct disk_file *file;
	int rc = disk->ops->open(disk, FILE_NAME, false, &file);

	if (rc != 0) {
		return rc == STATUS_NOT_FOUND ? 0 : rc;
	}
	disk->ops->close(file);
	n->diverged.is_recorded = true;
	atomic_store(&n->diverged.is_certain, true);
	return 0;
}

int diverged_forget(struct node *n)
{
	struct disk *disk = n->files.disk;
	int rc = disk->ops->remove(disk, FILE_NAME);

	if (rc == STATUS_NOT_FOUND) {
		return 0;
	}
	return rc == 0 ? disk->ops->sync_directory(disk) : rc;
}

/* This blocks the loop, which has nothing else to do any more. Without the
 * file, the next start would have to find the contradiction again. */
static void record(struct node *n)
{
	CLEANUP(buffer_deinit) struct buffer text = {};
	int rc;

	buffer_printf(&text, "%s\n", NODE_DIVERGED_TEXT);
	rc = disk_replace(n->files.disk, FILE_NAME, FILE_NEW,
			  buffer_bytes(&text));
	n->diverged.is_recorded = rc == 0;
	n->diverged.record_due = n->now + RECORD_AGAIN_MS;
	if (rc != 0) {
		log_error("cannot write %s/%s: %s", n->files.path, FILE_NAME,
			  disk_status_text(rc));
	}
}

/* --- The loop ------------------------------------------------------------- */

bool node_has_diverged(const struct node *n)
{
	return atomic_load(&n->diverged.is_certain);
}

void diverged_look(struct node *n)
{
	raft_id suspect = n->raft.suspect;

	if (n->raft.has_diverged) {
		atomic_store(&n->diverged.is_certain, true);
	}
	if (suspect != 0 && suspect != n->diverged.suspect_logged) {
		n->diverged.suspect_logged = suspect;
		log_warn("the committed entries of %s and of this node "
			 "contradict each other term=%" PRIu64
			 " commit=%" PRIu64,
			 peers_name_of(n, suspect), n->raft.term,
			 n->raft.commit);
	}
}

void diverged_hear(struct peer *p, const struct wire_hello *hello)
{
	struct raft_event ev = {
		.kind = RAFT_EV_LINK,
		.link = {.peer = hello->id,
			 .has_diverged = true,
			 .greeting = hello->greeting},
	};

	p->has_diverged = true;
	if (p->node->core != nullptr) {
		(void)driver_step(p->node, &ev);
	}
}

static void announce(struct node *n)
{
	struct raft_event clock = {.kind = RAFT_EV_CLOCK};
	CLEANUP(buffer_deinit) struct buffer remedy = {};

	n->diverged.is_announced = true;
	/* After a restart no other event comes, and only a step hands out the
	 * committed entries that are not applied yet. */
	(void)driver_step(n, &clock);
	node_diverged_remedy(n->identity.name, &remedy);
	log_error("%s; %s", NODE_DIVERGED_TEXT, buffer_text(&remedy));
	for (size_t i = 0; i < n->links.peer_count; i++) {
		peer_disconnect(n->links.peers[i], "this node has diverged");
	}
}

void diverged_iterate(struct node *n)
{
	struct diverged *d = &n->diverged;

	if (!node_has_diverged(n)) {
		return;
	}
	if (!d->is_recorded && n->now >= d->record_due) {
		record(n);
	}
	if (!d->is_announced) {
		announce(n);
	}
}

/* --- Texts ---------------------------------------------------------------- */

void node_diverged_remedy(const char *name, struct buffer *out)
{
	buffer_printf(out,
		      "to get the files out, run on %s: raftfsctl snapshot "
		      "save FILE, and raftfsctl snapshot extract FILE / "
		      "DIRECTORY; to rejoin, stop it, move its data directory "
		      "away, run on another member: raftfsctl member replace "
		      "%s, and start it again",
		      name, name);
}

bool diverged_explain(struct node *n, struct buffer *out)
{
	const struct peer *p = peers_by_id(n, n->raft.suspect);

	if (node_has_diverged(n)) {
		buffer_printf(out, "%s", NODE_DIVERGED_TEXT);
		return true;
	}
	if (p == nullptr || p->has_diverged || n->raft.leader != 0) {
		return false;
	}
	buffer_printf(out,
		      "no quorum: %s or this node has diverged: their "
		      "committed entries contradict each other; start the "
		      "missing voters, which decide it",
		      p->member.name);
	return true;
}
