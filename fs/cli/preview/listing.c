/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/preview/listing.h"

#include <errno.h>
#include <fts.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/os/trusted_links.h"

static int by_path(const void *a, const void *b)
{
	return strcmp(((const struct inventory_entry *)a)->path,
		      ((const struct inventory_entry *)b)->path);
}

/* False: the end is malformed. */
static bool decode(struct listing *l)
{
	struct bytes rest = buffer_bytes(&l->encoded);
	struct inventory_entry entry;

	while (inventory_decode(&rest, &entry)) {
		l->count++;
		l->flags |= entry.flags;
	}
	l->entries = mem_zalloc((l->count + 1) * sizeof entry);
	rest = buffer_bytes(&l->encoded);
	for (size_t i = 0; i < l->count; i++) {
		(void)inventory_decode(&rest, &l->entries[i]);
	}
	qsort(l->entries, l->count, sizeof entry, by_path);
	return rest.size == 0;
}

void listing_deinit(struct listing *l)
{
	mem_free(l->entries);
	buffer_deinit(&l->encoded);
}

int listing_fetch(struct listing *l, const struct run *run, bool is_for_restore)
{
	struct message_request request = {.command = "inventory",
					  .args = {"restore"},
					  .arg_count = is_for_restore};
	struct message_response response = {};
	int rc;

	memcpy(request.path, run->request.path, sizeof request.path);
	rc = client_ask(run->socket, run->timeout_s, &request, &response,
			&l->encoded);
	if (rc != 0) {
		return run_fail_absent(run, -rc);
	}
	if (response.error != 0) {
		const char *hint = response.error == ENOENT
					   ? run_explain_absence(run)
					   : nullptr;

		return run_fail(run, response.error,
				hint != nullptr ? hint : response.reason);
	}
	return decode(l) ? EXIT_SUCCESS : run_fail(run, EPROTO, "");
}

/* As with cp -p, only root gives files away, and a file with another owner loses its
 * privileges. */
struct inventory_entry listing_entry_of(const struct stat *st)
{
	bool is_root = geteuid() == 0;
	struct inventory_entry entry = {
		.mode = st->st_mode,
		.uid = is_root ? st->st_uid : geteuid(),
		.gid = is_root || group_member(st->st_gid) ? st->st_gid
							   : getegid(),
		.size = (uint64_t)st->st_size,
	};

	if (entry.uid != st->st_uid || entry.gid != st->st_gid) {
		entry.mode &= ~(uint32_t)(S_ISUID | S_ISGID);
	}
	return entry;
}

/* Return why the file cannot be copied, or nullptr. */
static const char *add_local(struct listing *l, const FTSENT *file,
			     size_t top_size)
{
	char target[LIMIT_PATH_BYTES] = "";
	struct inventory_entry entry;

	if (file->fts_errno != 0) {
		return strerror(file->fts_errno);
	}
	if (file->fts_info == FTS_DP) {
		return nullptr;
	}
	if (file->fts_info == FTS_DEFAULT) {
		return "only files, directories and symbolic links are copied";
	}
	if (file->fts_level > LIMIT_REPLACE_DEPTH) {
		return "directories nest too deeply";
	}
	if (file->fts_info == FTS_SL
		    ? readlink(file->fts_accpath, target, sizeof target - 1) < 0
		    : eaccess(file->fts_accpath, R_OK) != 0) {
		return strerror(errno);
	}
	entry = listing_entry_of(file->fts_statp);
	entry.path = file->fts_path + top_size;
	entry.target = target;
	inventory_encode(&entry, &l->encoded);
	return nullptr;
}

static void walk(struct listing *l, const char *directory,
		 struct buffer *problem)
{
	char *tops[] = {mem_printf("%s/.", directory), nullptr};
	size_t top_size = strlen(tops[0]);
	FTS *files = fts_open(tops, FTS_PHYSICAL, nullptr);
	const char *reason = nullptr;
	const FTSENT *file = nullptr;

	while (files != nullptr && reason == nullptr &&
	       (file = fts_read(files)) != nullptr) {
		reason = add_local(l, file, top_size);
	}
	if (reason != nullptr) {
		buffer_printf(problem, "%s%s: %s", directory,
			      file->fts_path + top_size, reason);
	} else if (errno != 0) {
		buffer_printf(problem, "%s: %s", directory, strerror(errno));
	}
	if (files != nullptr) {
		(void)fts_close(files);
	}
	mem_free(tops[0]);
}

bool listing_read(struct listing *l, const char *directory,
		  struct buffer *problem)
{
	struct buffer refusal = {};
	int fd = trusted_links_open(directory, &refusal);

	if (fd < 0) {
		buffer_printf(problem, "%s: %s", directory,
			      refusal.size > 0 ? buffer_text(&refusal)
					       : strerror(-fd));
	} else {
		close(fd);
		walk(l, directory, problem);
	}
	buffer_deinit(&refusal);
	return problem->size == 0 && decode(l);
}
