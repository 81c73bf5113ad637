/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/offline/verify_backup.h"

#include <errno.h>
#include <inttypes.h>

#include "base/text/escape.h"
#include "base/text/format.h"
#include "fs/control/json_writer.h"

enum { NS_PER_S = 1000000000 };

/* --- Checking ------------------------------------------------------------- */

struct scrub {
	struct progress_bar *bar;
	struct progress progress;
};

static bool on_scrubbed(void *context, size_t bytes)
{
	struct scrub *s = context;

	s->progress.done += bytes;
	progress_bar_draw(s->bar, s->progress);
	return true;
}

static int check_checksums(const struct backup_contents *c, const char *name,
			   struct progress_bar *bar, struct buffer *problem)
{
	struct scrub s = {bar, {PROGRESS_CHECK, 0, c->archive.bytes}};
	int rc = c->store->ops->scrub(c->store, on_scrubbed, &s);

	if (rc == STATUS_CORRUPT) {
		buffer_printf(
			problem,
			"%s is damaged: a checksum of its database is wrong",
			name);
	} else if (rc != 0) {
		buffer_printf(problem, "%s cannot be checked: %s", name,
			      status_text(rc));
	}
	return rc;
}

static int check_tree(struct kv_reader *r, const char *name,
		      struct buffer *problem)
{
	struct buffer violation = {0};
	int error = fs_check(r, &violation);

	if (error == -EUCLEAN && violation.size > 0) {
		buffer_printf(problem,
			      "%s is damaged: its tree is inconsistent: %s",
			      name, buffer_text(&violation));
	} else if (error != 0) {
		buffer_printf(problem,
			      "%s is damaged: its database does not read",
			      name);
	}
	buffer_deinit(&violation);
	return error == 0 ? 0 : STATUS_CORRUPT;
}

int verify_backup(const struct backup_contents *c, const char *name,
		  struct progress_bar *bar, struct tree_counts *counts,
		  struct buffer *problem)
{
	const uint64_t size = c->archive.bytes;
	struct kv_reader *r = &c->store->reader;
	int rc = check_checksums(c, name, bar, problem);

	if (rc == 0) {
		rc = check_tree(r, name, problem);
	}
	if (rc == 0) {
		rc = tree_walk_count(r, "/", counts, problem);
	}
	if (rc == 0) {
		progress_bar_draw(bar, (struct progress){PROGRESS_CHECK, size,
							 size});
	}
	return rc;
}

/* --- Describing ----------------------------------------------------------- */

static void describe_as_json(const struct backup_contents *c,
			     const struct tree_counts *counts, const char *time,
			     const char *cluster, struct buffer *out)
{
	struct json_writer w = {.out = out};

	json_begin_object(&w, NULL, JSON_INDENTED);
	json_put_text(&w, "time", time);
	json_put_name(&w, "node", bytes_of_text(c->archive.name), 0);
	json_put_text(&w, "cluster", cluster);
	json_put_uint(&w, "index", c->archive.index);
	json_put_uint(&w, "term", c->archive.term);
	json_put_uint(&w, "level", c->level);
	json_put_text(&w, "release", c->release);
	json_put_uint(&w, "files", counts->files);
	json_put_uint(&w, "directories", counts->directories);
	json_put_uint(&w, "symlinks", counts->symlinks);
	json_put_uint(&w, "special_files", counts->special_files);
	json_put_uint(&w, "bytes", counts->bytes);
	json_put_uint(&w, "database_bytes", c->archive.bytes);
	json_end(&w);
}

static void describe_as_text(const struct backup_contents *c,
			     const struct tree_counts *counts, const char *time,
			     const char *cluster, struct buffer *out)
{
	buffer_printf(out, "the backup is intact\ntime: %s\nnode: ", time);
	escape_append(out, bytes_of_text(c->archive.name), 0);
	buffer_printf(out,
		      "\ncluster: %s\nindex: %" PRIu64 "\nterm: %" PRIu64
		      "\nlevel: %" PRIu32
		      " (raftfs %s or later)\nfiles: %" PRIu64 " (",
		      cluster, c->archive.index, c->archive.term, c->level,
		      c->release, counts->files);
	format_size(out, counts->bytes, FORMAT_SIZE_SHORT);
	buffer_printf(out,
		      ")\ndirectories: %" PRIu64 "\nsymlinks: %" PRIu64
		      "\nspecial files: %" PRIu64 "\ndatabase: ",
		      counts->directories, counts->symlinks,
		      counts->special_files);
	format_size(out, c->archive.bytes, FORMAT_SIZE_SHORT);
	buffer_printf(out, "\n");
}

void verify_backup_describe(const struct backup_contents *c,
			    const struct tree_counts *counts, bool is_json,
			    struct buffer *out)
{
	char time[FORMAT_TIME_BYTES];
	struct buffer cluster = {0};

	format_time(time, (int64_t)(c->archive.made_ns / NS_PER_S));
	buffer_append_hex(&cluster, c->archive.cluster,
			  sizeof c->archive.cluster);
	if (is_json) {
		describe_as_json(c, counts, time, buffer_text(&cluster), out);
	} else {
		describe_as_text(c, counts, time, buffer_text(&cluster), out);
	}
	buffer_deinit(&cluster);
}
