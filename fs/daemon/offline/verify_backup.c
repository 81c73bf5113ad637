/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/offline/verify_backup.h"

#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

#include "base/text/escape.h"
#include "base/text/format.h"
#include "fs/control/json_writer.h"

enum { NS_PER_S = 1000000000 };

/* --- Checking ------------------------------------------------------------- */

/* It is also a reader of the backup, which shows how much has been read. */
struct check {
	struct kv_reader reader;
	struct kv_reader *inner;
	struct progress_bar *bar; /* nullptr: there is no terminal */
	struct progress progress;
};

struct check_scan {
	struct check *check;
	kv_visit visit;
	void *context;
};

static bool advance(void *context, size_t bytes)
{
	struct check *c = context;

	c->progress.done += bytes;
	if (c->bar != nullptr) {
		progress_bar_draw(c->bar, c->progress);
	}
	return true;
}

static int check_get(struct kv_reader *r, struct bytes key,
		     struct buffer *value)
{
	struct check *c = CONTAINER_OF(r, struct check, reader);

	advance(c, key.size);
	return kv_get(c->inner, key, value);
}

static bool check_visit(void *context, struct bytes key, struct bytes value)
{
	const struct check_scan *scan = context;

	advance(scan->check, key.size + value.size);
	return scan->visit(scan->context, key, value);
}

static int check_scan(struct kv_reader *r, struct bytes from,
		      struct bytes prefix, kv_visit visit, void *context)
{
	struct check_scan scan = {CONTAINER_OF(r, struct check, reader), visit,
				  context};

	return kv_scan(scan.check->inner, from, prefix, check_visit, &scan);
}

static int check_checksums(struct check *c, struct store *store,
			   const char *name, struct buffer *problem)
{
	int rc = store->ops->scrub(store, advance, c);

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
	CLEANUP(buffer_deinit) struct buffer violation = {};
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
	return error == 0 ? 0 : STATUS_CORRUPT;
}

int verify_backup(const struct backup_contents *contents, const char *name,
		  struct progress_bar *bar, struct tree_counts *counts,
		  struct buffer *problem)
{
	static const struct kv_reader_ops ops = {check_get, check_scan};
	struct check c = {
		.reader.ops = &ops,
		.inner = &contents->store->reader,
		.bar = isatty(STDERR_FILENO) ? bar : nullptr,
		.progress = {PROGRESS_CHECK, 0, contents->archive.bytes},
	};
	int rc = check_checksums(&c, contents->store, name, problem);

	if (rc != 0) {
		return rc;
	}
	c.progress.done = c.progress.total;
	advance(&c, 0);
	progress_bar_end(bar);
	c.progress = (struct progress){.task = PROGRESS_CHECK_TREE};
	rc = check_tree(&c.reader, name, problem);
	return rc == 0 ? tree_walk_count(&c.reader, "/", counts, problem) : rc;
}

/* --- Describing ----------------------------------------------------------- */

static void describe_as_json(const struct backup_contents *c,
			     const struct tree_counts *counts, const char *time,
			     const char *cluster, struct buffer *out)
{
	struct json_writer w = {.out = out};

	json_begin_object(&w, nullptr, JSON_INDENTED);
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
	CLEANUP(buffer_deinit) struct buffer cluster = {};

	format_time(time, (int64_t)(c->archive.made_ns / NS_PER_S));
	buffer_append_hex(&cluster, c->archive.cluster,
			  sizeof c->archive.cluster);
	if (is_json) {
		describe_as_json(c, counts, time, buffer_text(&cluster), out);
	} else {
		describe_as_text(c, counts, time, buffer_text(&cluster), out);
	}
}
