/* SPDX-License-Identifier: Apache-2.0 */
/* restore.c - begins a new cluster with the state of a backup. */
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/mem.h"
#include "base/os/descriptors.h"
#include "kv/backup/archive.h"
#include "kv/backup/backup.h"
#include "kv/backup/new_cluster.h"
#include "kv/state/unfinished_file.h"

static void describe(const struct archive *a, struct kv_backup_info *info)
{
	*info = (struct kv_backup_info){
		.index = a->index,
		.term = a->term,
		.made_ns = a->made_ns,
		.bytes = a->bytes,
	};
	memcpy(info->name, a->name, sizeof info->name);
	kv_cluster_text(a->cluster, info->cluster);
}

/* Is this a name that the filesystem itself creates? */
static bool is_of_disk(const char *name)
{
	return strcmp(name, "lost+found") == 0;
}

static int count_name(void *context, const char *name)
{
	*(size_t *)context += is_of_disk(name) ? 0 : 1;
	return 0;
}

static int remove_name(void *context, const char *name)
{
	char *path;
	int rc;

	if (is_of_disk(name) || strcmp(name, "unfinished") == 0) {
		return 0;
	}
	path = mem_printf("%s/%s", *(const char *const *)context, name);
	rc = unlink(path) == 0 ? 0 : directory_remove(path);
	mem_free(path);
	return rc;
}

/* Empty the directory again, as it was before. If that fails, `unfinished`
 * remains and keeps daemons out. */
static void undo(const char *data, bool made)
{
	CLEANUP(buffer_deinit) struct buffer ignored = {};

	if (directory_list(data, remove_name, &data) == 0) {
		(void)unfinished_remove(data, &ignored);
		if (made) {
			(void)rmdir(data);
		}
	}
}

static int make_directory(const char *data, bool *made, struct buffer *problem)
{
	size_t count = 0;
	int rc = directory_make(data);

	*made = rc == 0;
	if (rc == STATUS_EXISTS) {
		rc = directory_list(data, count_name, &count);
	}
	if (rc != 0) {
		return status_failed(problem, "make the directory", data);
	}
	if (count > 0) {
		buffer_printf(problem,
			      "%s is not empty: a backup is restored into a "
			      "new data directory",
			      data);
		return STATUS_EXISTS;
	}
	return 0;
}

/* Write the content of the backup to state-1. The state file describes it as an
 * installed snapshot, so that the log begins after it (open_state.c). */
static int place_state(const struct kv_config *config, const char *file,
		       struct archive *a, struct buffer *problem)
{
	const char *data = config->data;
	struct state_file state_file = {.directory = 1, .installed = true};
	char *path = state_file_directory(data, &state_file);
	int rc = archive_load(file, path, a, config->restoring, config->context,
			      problem);
	int directory = -1;

	if (rc == 0) {
		directory = open(data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	}
	if (rc == 0 && directory < 0) {
		buffer_printf(problem, "cannot open the directory %s", data);
		rc = STATUS_IO;
	}
	if (rc == 0) {
		state_file.index = a->index;
		state_file.term = a->term;
		rc = state_file_save(directory, data, &state_file, problem);
	}
	descriptors_close_one(&directory);
	mem_free(path);
	return rc;
}

/* Does the state match the header of its backup? */
static int check_applied(const struct kv *kv, const struct archive *a,
			 struct buffer *problem)
{
	const struct applied *applied = &kv->applier.applied;
	struct buffer needed = {};

	if (!node_knows_level(kv->node, kv->applier.level, &needed)) {
		buffer_printf(problem, "the backup needs %s",
			      buffer_text(&needed));
		buffer_deinit(&needed);
		return STATUS_VERSION;
	}
	if (applied->index == a->index && applied->term == a->term) {
		return 0;
	}
	buffer_printf(problem,
		      "the backup says that it ends at index %" PRIu64
		      ", but its state is at %" PRIu64,
		      a->index, applied->index);
	return STATUS_CORRUPT;
}

/* Begin the new cluster with the state that place_state() has written. */
static int restore(const struct kv_config *config,
		   const struct kv_backend *backend, const struct archive *a,
		   struct buffer *problem)
{
	const char *address = new_cluster_address(config);
	struct kv *kv;
	int rc = new_cluster_open(config, backend, &kv, problem);

	if (rc != 0) {
		return rc;
	}
	rc = check_applied(kv, a, problem);
	if (rc == 0) {
		rc = new_cluster_found(kv, address != nullptr ? address : "",
				       problem);
	}
	kv_drop(kv);
	return rc == 0 ? unfinished_remove(config->data, problem) : rc;
}

int kv_restore_on(const struct kv_config *config,
		  const struct kv_backend *backend, const char *file,
		  struct kv_backup_info *info, struct buffer *problem)
{
	struct archive a = {.index = 0};
	CLEANUP(buffer_deinit) struct buffer ignored = {};
	bool made;
	int rc = make_directory(config->data, &made, problem);

	if (rc != 0) {
		return rc;
	}
	rc = unfinished_create(config->data, problem);
	if (rc == 0) {
		rc = place_state(config, file, &a, problem);
	}
	if (rc == 0) {
		rc = restore(config, backend, &a, problem);
	}
	if (rc == STATUS_EXISTS) { /* another node now uses the directory */
		(void)unfinished_remove(config->data, &ignored);
	} else if (rc != 0 && rc != STATUS_BUSY) {
		undo(config->data, made);
	}
	describe(&a, info);
	return rc;
}

int kv_restore(const struct kv_config *config, const char *file,
	       struct kv_backup_info *info, struct buffer *problem)
{
	return kv_restore_on(config, &kv_backend_rocksdb, file, info, problem);
}
