/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/node/datadir/damage.h"

#include <pb_decode.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/frame.h"
#include "base/log.h"
#include "base/mem.h"
#include "proto/codec.h"
#include "proto/raft.pb.h"
#include "raft/node/transfer/snap.h"

#define FILE_NAME "repair"
#define FILE_NEW "repair.new"
/* A newer release may write a longer file. */
enum { FILE_KIND = 1, FILE_BYTES_MAX = 4096 };
static_assert(FILE_BYTES_MAX >= FRAME_HEADER_BYTES + raft_Repair_size,
	      "it is read as a whole");

/* --- The file ------------------------------------------------------------- */

/* A file with a correct checksum that cannot be understood was written by a
 * newer release. */
static int parse(struct bytes data, struct damage *d)
{
	raft_Repair message = raft_Repair_init_zero;
	pb_istream_t stream;
	struct frame frame;
	int rc = frame_parse_file(data, &frame);

	if (rc != 0) {
		return rc;
	}
	stream = pb_istream_from_buffer(frame.body.data, frame.body.size);
	if (frame.kind != FILE_KIND ||
	    !pb_decode(&stream, raft_Repair_fields, &message)) {
		return STATUS_VERSION;
	}
	if (message.what[0] == '\0') {
		return STATUS_CORRUPT;
	}
	d->phase = message.begun ? REPAIR_BEGUN : REPAIR_WANTED;
	(void)snprintf(d->what, sizeof d->what, "%s", message.what);
	return 0;
}

int damage_load(struct disk *disk, struct damage *d)
{
	uint8_t data[FILE_BYTES_MAX];
	size_t size = 0;
	int rc = disk_read_file(disk, FILE_NAME, data, sizeof data, &size);

	*d = (struct damage){.phase = REPAIR_NONE};
	if (rc == STATUS_NOT_FOUND) {
		return 0;
	}
	if (rc == 0) {
		rc = parse(bytes_of(data, size), d);
	}
	if (rc == STATUS_CORRUPT) {
		rc = 0;
		d->phase = REPAIR_WANTED;
		(void)snprintf(d->what, sizeof d->what,
			       "the file %s is damaged", FILE_NAME);
	}
	return rc;
}

int damage_save(struct disk *disk, const struct damage *d)
{
	raft_Repair message = {.begun = d->phase == REPAIR_BEGUN};
	CLEANUP(buffer_deinit) struct buffer data = {};
	size_t start;
	int rc;

	if (d->phase == REPAIR_NONE) {
		rc = disk->ops->remove(disk, FILE_NAME);
		if (rc != 0 && rc != STATUS_NOT_FOUND) {
			return rc;
		}
		return disk->ops->sync_directory(disk);
	}
	(void)snprintf(message.what, sizeof message.what, "%s", d->what);
	start = frame_begin(&data);
	codec_encode(&data, raft_Repair_fields, &message, raft_Repair_size);
	frame_seal(&data, start, FILE_KIND, 0);
	return disk_replace(disk, FILE_NAME, FILE_NEW, buffer_bytes(&data));
}

/* --- Requesting a repair -------------------------------------------------- */

static char *aside(const struct node *n)
{
	return mem_printf("%s/damaged", n->files.path);
}

static int refuse(struct node *n, struct buffer *problem)
{
	if (!n->repair.enabled || !n->identity.founded) {
		return STATUS_CORRUPT;
	}
	if (node_has_diverged(n)) {
		buffer_printf(problem, "; it is not repaired, because it has "
				       "diverged and may have the only copy of "
				       "acknowledged writes");
	} else if (!n->files.vote_file.known &&
		   (n->identity.founding.count > 1 || node_repairs(n))) {
		buffer_printf(problem,
			      "; this node's term and vote are lost too: it "
			      "cannot be repaired and must be replaced, see "
			      "raftfsctl member replace");
	} else if (!atomic_load(&n->repair.has_other_voters)) {
		buffer_printf(problem,
			      "; it has no other voters to be repaired from: "
			      "restore a backup into another data directory "
			      "(raftfs --restore FILE)");
	}
	return STATUS_CORRUPT;
}

static int want(struct node *n, const char *what, struct buffer *problem)
{
	struct damage next = {.phase = REPAIR_WANTED};
	char *directory = aside(n);
	int rc = 0;

	(void)snprintf(next.what, sizeof next.what, "%s", what);
	if (n->repair.damage.phase == REPAIR_NONE) {
		rc = directory_remove(directory);
	}
	if (rc == 0) {
		rc = damage_save(n->files.disk, &next);
	}
	if (rc != 0) {
		buffer_printf(problem, "; and its repair cannot begin: %s",
			      disk_status_text(rc));
	} else {
		n->repair.damage = next;
	}
	mem_free(directory);
	return rc;
}

bool node_may_repair(const struct node *n)
{
	return n->repair.enabled && atomic_load(&n->repair.has_other_voters) &&
	       n->files.vote_file.known && !node_has_diverged(n);
}

int damage_want(struct node *n, const char *what, struct buffer *problem)
{
	int rc;

	if (!node_may_repair(n)) {
		return refuse(n, problem);
	}
	pthread_mutex_lock(&n->repair.mutex);
	rc = want(n, what, problem);
	pthread_mutex_unlock(&n->repair.mutex);
	return rc;
}

/* --- Beginning a repair --------------------------------------------------- */

/* If a log was moved already, this one came from the peers during the repair.
 * It is not kept. */
static int move_log(struct node *n, const char *directory)
{
	CLEANUP(mem_release) char *from = mem_printf("%s/log", n->files.path);
	CLEANUP(mem_release) char *to = mem_printf("%s/log", directory);
	int rc = 0;

	if (access(from, F_OK) == 0) {
		rc = access(to, F_OK) == 0 ? directory_remove(from)
					   : directory_move(from, to);
	}
	return rc;
}

int damage_set_aside(struct node *n, struct buffer *problem)
{
	char *directory;
	int rc;

	CHECK(n->repair.damage.phase == REPAIR_WANTED && n->log == nullptr);
	/* The vote may have been lost since the request (DM2). */
	if (!n->files.vote_file.known) {
		buffer_printf(problem, "%s", n->repair.damage.what);
		return refuse(n, problem);
	}
	directory = aside(n);
	rc = directory_make(directory);
	if (rc == STATUS_EXISTS) {
		rc = 0;
	}
	if (rc == 0) {
		rc = move_log(n, directory);
	}
	if (rc == 0) {
		log_error("%s: this node does not vote until it is repaired "
			  "from its peers; what was damaged is kept in %s",
			  n->repair.damage.what, directory);
	} else {
		buffer_printf(problem,
			      "cannot set the damaged log aside in %s: %s",
			      directory, disk_status_text(rc));
	}
	mem_free(directory);
	return rc;
}

char *node_aside(const struct node *n)
{
	return n->repair.damage.phase == REPAIR_WANTED ? aside(n) : nullptr;
}

int node_cleared(struct node *n, struct buffer *problem)
{
	struct damage next = n->repair.damage;
	int rc;

	CHECK(next.phase == REPAIR_WANTED);
	/* The old log may have contradicted the cluster's (restored_machine.h,
	 * RS5). Its commit index would then cover uncommitted entries. */
	rc = committed_file_reset(&n->files.committed_file, problem);
	if (rc != 0) {
		return rc;
	}
	next.phase = REPAIR_BEGUN;
	rc = damage_save(n->files.disk, &next);
	if (rc != 0) {
		buffer_printf(problem, "cannot write %s/%s: %s", n->files.path,
			      FILE_NAME, disk_status_text(rc));
		return rc;
	}
	n->repair.damage = next;
	return 0;
}

bool node_repairs(const struct node *n)
{
	return n->repair.damage.phase != REPAIR_NONE;
}

int node_want_repair(struct node *n, const char *what, struct buffer *problem)
{
	return damage_want(n, what, problem);
}

void node_exit_for_repair(struct node *n, const char *what)
{
	if (n->client->repair_wanted != nullptr) {
		n->client->repair_wanted(n->context, what);
	}
	log_fatal("%s: this node stops; at its next start it will be repaired "
		  "from its peers",
		  what);
}

int damage_restore_vote(struct node *n, struct buffer *problem)
{
	const struct raft_hard *hard = &n->files.vote_file.hard;
	struct log_record record = {.hard = *hard};
	struct log_state log;
	int rc = 0;

	log_state(n->log, &log);
	record.keep = log.last;
	record.commit = log.commit;
	if (log.hard.term < hard->term ||
	    (log.hard.term == hard->term && log.hard.vote == 0 &&
	     hard->vote != 0)) {
		rc = log_save(n->log, &record);
	}
	if (rc != 0) {
		buffer_printf(problem, "cannot write the log: %s",
			      log_problem(n->log));
	}
	return rc;
}

/* --- Ending a repair ------------------------------------------------------ */

static void run_end(struct snap_job *job)
{
	struct node *n = CONTAINER_OF(job, struct node, repair.end.job);
	const struct damage none = {.phase = REPAIR_NONE};

	pthread_mutex_lock(&n->repair.mutex);
	n->repair.end.rc = 0;
	/* No new damage was found meanwhile. */
	if (n->repair.damage.phase == REPAIR_BEGUN) {
		n->repair.end.rc = damage_save(n->files.disk, &none);
		if (n->repair.end.rc == 0) {
			n->repair.damage = none;
		}
	}
	pthread_mutex_unlock(&n->repair.mutex);
}

/* If this failed, the next run finds out again that the node is whole. */
static void end_done(struct snap_job *job, bool ran)
{
	struct node *n = CONTAINER_OF(job, struct node, repair.end.job);

	if (ran && n->repair.end.rc != 0) {
		log_warn("cannot remove %s/%s: %s", n->files.path, FILE_NAME,
			 status_text(n->repair.end.rc));
	}
}

void damage_iterate(struct node *n)
{
	if (!n->repair.is_in_progress || n->raft.repairing) {
		return;
	}
	n->repair.is_in_progress = false;
	log_info("repaired: this node has all entries that it may have "
		 "acknowledged, and votes again saved=%llu",
		 (unsigned long long)n->raft.saved);
	n->repair.end.job = (struct snap_job){.run = run_end, .done = end_done};
	snap_work_add(n->snap->work, &n->repair.end.job);
}
