/* SPDX-License-Identifier: Apache-2.0 */
/* open_data.c - opens what a node has in its data directory: lock, identity, a
 * repair in progress, and the log. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "raft/node/node_internal.h"
#include "raft/node/options.h"

enum {
	START_BYTES = 4 << 20
}; /* on the disk, for the identity and the state's own files */

#define GONE "the log of a member is gone: it must be replaced, not restarted"

static int open_disk(const char *path, struct disk **disk,
		     struct buffer *problem)
{
	int rc = disk_system(path, disk);

	if (rc != 0) {
		buffer_printf(problem, "cannot open the directory %s: %s", path,
			      disk_status_text(rc));
	}
	return rc;
}

static int open_identity(struct node *n, const char *name,
			 struct buffer *problem)
{
	int rc = open_disk(n->files.path, &n->files.disk, problem);
	size_t start = problem->size;

	if (rc != 0) {
		return rc;
	}
	rc = identity_load(n->files.disk, n->options.levels.newest,
			   &n->identity, problem);
	if (rc == STATUS_NOT_FOUND) {
		identity_make(&n->identity, name);
		return 0;
	}
	if (rc == 0 && strcmp(n->identity.name, name) != 0) {
		buffer_printf(problem, "%s belongs to node %s, not %s",
			      n->files.path, n->identity.name, name);
		return STATUS_FOREIGN;
	}
	if (rc != 0 && problem->size > start) {
		buffer_printf(problem, " in %s", n->files.path);
	}
	return rc;
}

void open_data_close(struct node *n)
{
	if (n->log != nullptr) {
		log_close(n->log);
		n->log = nullptr;
	}
	if (n->files.log_disk != nullptr) {
		n->files.log_disk->ops->free(n->files.log_disk);
		n->files.log_disk = nullptr;
	}
}

/* The log has no damage, but is its end missing? The file `promise` is never
 * ahead of the log (vote_file.h, VF1). */
static int check_end(struct node *n, struct buffer *problem)
{
	const struct vote_file *p = &n->files.vote_file;
	struct log_state log;

	log_state(n->log, &log);
	if (n->repair.damage.phase == REPAIR_NONE && p->known &&
	    (log.hard.term < p->hard.term ||
	     (log.hard.term == p->hard.term && p->hard.vote != 0 &&
	      log.hard.vote != p->hard.vote))) {
		buffer_printf(problem,
			      "the log lost its tail: it ends in term %llu, "
			      "but this node has been in term %llu",
			      (unsigned long long)log.hard.term,
			      (unsigned long long)p->hard.term);
		return STATUS_CORRUPT;
	}
	if (n->repair.damage.phase == REPAIR_NONE && log.last == 0 &&
	    n->identity.log_begun && !n->identity.joined) {
		buffer_printf(problem, GONE);
		return STATUS_CORRUPT;
	}
	return 0;
}

static void describe_where(struct node *n, int rc, struct buffer *problem)
{
	const uint64_t need = START_BYTES + n->options.segment_bytes;
	uint64_t free, total;

	buffer_printf(problem, " (in %s/log", n->files.path);
	if (rc == STATUS_NO_SPACE &&
	    n->files.disk->ops->space(n->files.disk, &free, &total) == 0) {
		buffer_printf(
			problem,
			"; a start takes %llu MiB there, and %llu MiB are "
			"free)",
			(unsigned long long)need >> 20,
			(unsigned long long)free >> 20);
	} else {
		buffer_printf(problem, ")");
	}
}

static int try_log(struct node *n, struct buffer *problem)
{
	CLEANUP(mem_release) char *path = mem_printf("%s/log", n->files.path);
	struct log_config config = {.segment_bytes = n->options.segment_bytes};
	bool made = false;
	int rc = options_directory(path, &made, problem);

	if (rc == 0) {
		rc = open_disk(path, &n->files.log_disk, problem);
	}
	if (rc == 0) {
		config.disk = n->files.log_disk;
		rc = log_open(&config, &n->log, problem);
		if (rc == 0 && problem->size > 0) {
			log_warn("%s", buffer_text(problem));
			buffer_reset(problem);
		}
	}
	if (rc == 0) {
		rc = check_end(n, problem);
	}
	if (rc != 0) {
		describe_where(n, rc, problem);
	}
	return rc;
}

/* Close the log and request a repair. `problem` describes the damage. */
static int want_repair(struct node *n, struct buffer *problem)
{
	int rc;

	open_data_close(n);
	rc = damage_want(n, buffer_text(problem), problem);
	if (rc == 0) {
		buffer_reset(problem);
	}
	return rc;
}

static int open_log(struct node *n, struct buffer *problem)
{
	int rc = 0;

	if (n->repair.damage.phase != REPAIR_WANTED) {
		rc = try_log(n, problem);
	}
	if (rc == STATUS_CORRUPT) {
		rc = want_repair(n, problem);
	}
	if (rc == 0 && n->repair.damage.phase == REPAIR_WANTED) {
		rc = damage_set_aside(n, problem);
		if (rc == 0) {
			rc = try_log(n, problem);
		}
	}
	return rc != 0 || n->repair.damage.phase == REPAIR_NONE
		       ? rc
		       : damage_restore_vote(n, problem);
}

/* A node without peers founds its cluster at once. */
static void found_alone(struct node *n)
{
	uint8_t cluster[WIRE_CLUSTER_BYTES];
	struct wire_config founding;
	CLEANUP(buffer_deinit) struct buffer record = {};

	if (n->identity.founded || n->options.founder_count != 1 ||
	    !founding_ready(&n->founding)) {
		return;
	}
	random_bytes(cluster, sizeof cluster);
	founding_make(&n->founding, cluster, &founding);
	encryption_found(n, &founding);
	wire_encode_config(&record, &founding);
	identity_found(&n->identity, buffer_bytes(&record), &founding);
}

/* Refuse a directory that has a log but no identity, and one whose log is
 * missing. The node may have voted and acknowledged entries there. */
static int check_new(struct node *n, struct buffer *problem)
{
	CLEANUP(mem_release) char *path = mem_printf("%s/log", n->files.path);
	int rc = 0;

	if (n->identity.boot == 0 && access(path, F_OK) == 0) {
		buffer_printf(problem,
			      "%s has a log, but its file identity is "
			      "missing; put it back, or move the directory "
			      "away and see raftfsctl member replace",
			      n->files.path);
		rc = STATUS_CORRUPT;
	}
	if (n->identity.log_begun && access(path, F_OK) != 0 &&
	    n->repair.damage.phase != REPAIR_WANTED) {
		buffer_printf(problem, GONE);
		rc = damage_want(n, GONE, problem);
		if (rc == 0) {
			buffer_reset(problem);
		}
	}
	return rc;
}

/* Open the files that a repair needs, and see whether one is in progress. */
static int open_repair(struct node *n, struct buffer *problem)
{
	int rc = vote_file_open(&n->files.vote_file, n->files.disk);

	if (rc == 0) {
		atomic_store(&n->repair.has_other_voters,
			     n->files.vote_file.others);
		rc = damage_load(n->files.disk, &n->repair.damage);
	}
	if (rc == 0) {
		rc = diverged_load(n);
	}
	if (node_has_diverged(n) && n->repair.damage.phase == REPAIR_WANTED) {
		n->repair.damage.phase =
			REPAIR_NONE; /* it is never repaired (damage.h, DM4) */
	}
	if (rc == STATUS_VERSION) {
		buffer_printf(problem,
			      "%s/repair was written by a newer raftfs than "
			      "this, " RAFTFS_VERSION
			      ": install the newer release on this node and "
			      "start it again",
			      n->files.path);
	} else if (rc != 0) {
		buffer_printf(problem, "cannot open the files of %s: %s",
			      n->files.path, disk_status_text(rc));
	} else if (n->repair.damage.phase == REPAIR_WANTED &&
		   !n->repair.enabled) {
		buffer_printf(problem,
			      "%s: this node waits to be repaired from its "
			      "peers",
			      n->repair.damage.what);
		rc = STATUS_CORRUPT;
	} else if (n->repair.damage.phase == REPAIR_BEGUN) {
		log_info("the repair continues: %s", n->repair.damage.what);
	}
	return rc;
}

static int begin_log(struct node *n, bool is_new, struct buffer *problem)
{
	int rc = open_log(n, problem);

	if (rc == 0) {
		rc = copied_data_open(n, problem);
	}
	if (rc == 0 && !is_new) {
		rc = identity_save(n->files.disk, &n->identity, problem);
	}
	if (rc == 0) {
		rc = committed_file_open(&n->files.committed_file,
					 n->files.disk);
		if (rc != 0) {
			buffer_printf(problem, "cannot open %s/committed: %s",
				      n->files.path, disk_status_text(rc));
		}
	}
	if (rc == 0) {
		rc = start_log(n, problem);
	}
	return rc;
}

/* The configurations are read a second time after the log has been verified. A
 * failing disk may show its damage only then. */
static int begin_sound_log(struct node *n, bool is_new, struct buffer *problem)
{
	int rc = begin_log(n, is_new, problem);

	if (rc != STATUS_CORRUPT || !n->identity.founded ||
	    n->files.committed_file.file == nullptr) { /* it failed earlier */
		return rc;
	}
	committed_file_close(&n->files.committed_file);
	rc = want_repair(n, problem);
	return rc == 0 ? begin_log(n, is_new, problem) : rc;
}

int open_data(struct node *n, const char *name, struct buffer *problem)
{
	bool is_new;
	uint64_t now_ms;
	int rc = identity_lock(n->files.path, &n->files.lock_fd, problem);

	if (rc == 0) {
		rc = open_identity(n, name, problem);
	}
	if (rc == 0) {
		rc = open_repair(n, problem);
	}
	if (rc == 0) {
		rc = check_new(n, problem);
	}
	if (rc == 0) {
		rc = encryption_open(n, problem);
	}
	if (rc != 0) {
		return rc;
	}
	is_new = n->identity.boot == 0;
	if (n->options.founder_count > 0) {
		founding_init(&n->founding, name, n->identity.self,
			      n->options.levels, n->options.founders,
			      n->options.founder_count);
	}
	found_alone(n);
	reserve_open(&n->files.reserve, n->files.disk, false);
	reserve_begin(&n->files.reserve, START_BYTES);
	now_ms = clock_wall_ns() / 1000000;
	restored_date_disk(n, now_ms);
	identity_start(&n->identity, now_ms);
	if (is_new) { /* first, because a log without it counts as damage */
		rc = identity_save(n->files.disk, &n->identity, problem);
	}
	if (rc == 0) {
		rc = begin_sound_log(n, is_new, problem);
	}
	if (rc == 0 && n->identity.founded) { /* else it may be unused */
		reserve_want(&n->files.reserve);
		reserve_look(&n->files.reserve, clock_ms());
	}
	return rc;
}
