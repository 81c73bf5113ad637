/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/preview/preview.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text/shell_quote.h"
#include "fs/cli/person.h"
#include "fs/cli/preview/listing.h"
#include "fs/cli/preview/same_content.h"
#include "fs/control/names.h"

enum { LOSSES_SHOWN = 10 };
enum effect { ADD, CHANGE, REMOVE, EFFECTS };

struct preview {
	const struct run *run;
	const char *directory; /* nullptr: the command is restore */
	bool lists;	       /* otherwise only the losses are of interest */
	char *top;	       /* the path, without a final slash */
	struct listing old;
	struct listing new;
	size_t counts[EFFECTS];
	size_t loss_count;
	struct buffer losses; /* a line for each of the first */
};

/* --- Comparing ------------------------------------------------------------ */

static bool is_at_risk(const struct preview *p,
		       const struct inventory_entry *old)
{
	return (old->flags & INVENTORY_UNKEPT) != 0 ||
	       ((p->old.flags & INVENTORY_OVERFLOWS) != 0 &&
		!S_ISDIR(old->mode));
}

static void record(struct preview *p, enum effect effect,
		   const struct inventory_entry *entry, bool is_loss)
{
	static const char *const verbs[] = {"add", "change", "remove"};
	struct buffer name = {};

	names_escape(p->top, &name);
	names_escape(entry->path, &name);
	buffer_printf(&name, "%s", S_ISDIR(entry->mode) ? "/" : "");
	p->counts[effect]++;
	if (is_loss && p->loss_count++ < LOSSES_SHOWN) {
		buffer_printf(&p->losses, "    %s\n", buffer_text(&name));
	}
	if (p->lists) {
		printf("%-6s %s%s\n", verbs[effect], buffer_text(&name),
		       is_loss ? " (no undo)" : "");
	}
	buffer_deinit(&name);
}

static bool has_same_content(const struct preview *p,
			     const struct inventory_entry *old,
			     const struct inventory_entry *new)
{
	char *path, *local;
	bool is_same;

	if ((old->mode & S_IFMT) != (new->mode & S_IFMT)) {
		return false;
	}
	if (!S_ISREG(old->mode)) {
		return strcmp(old->target, new->target) == 0 &&
		       (old->flags & INVENTORY_UNKEPT) == 0;
	}
	path = mem_printf("%s%s", p->top, old->path);
	local = mem_printf("%s%s", p->directory, old->path);
	is_same = old->size == new->size && same_content(p->run, path, local);
	mem_free(path);
	mem_free(local);
	return is_same;
}

/* The top keeps its mode and its owner. */
static void compare_pair(struct preview *p, const struct inventory_entry *old,
			 const struct inventory_entry *new)
{
	if (old->path[0] == '\0' || (!p->lists && !is_at_risk(p, old))) {
		return;
	}
	if (!has_same_content(p, old, new)) {
		record(p, CHANGE, old, is_at_risk(p, old));
	} else if (old->mode != new->mode || old->uid != new->uid ||
		   old->gid != new->gid) {
		record(p, CHANGE, old, false);
	}
}

static void compare(struct preview *p)
{
	for (size_t i = 0, k = 0; i < p->old.count || k < p->new.count;) {
		int order = i == p->old.count ? 1
			    : k == p->new.count
				    ? -1
				    : strcmp(p->old.entries[i].path,
					     p->new.entries[k].path);

		if (order == 0) {
			compare_pair(p, &p->old.entries[i], &p->new.entries[k]);
		} else if (order > 0) {
			record(p, ADD, &p->new.entries[k], false);
		} else if ((p->old.entries[i].flags & INVENTORY_STAYS) == 0) {
			record(p, REMOVE, &p->old.entries[i],
			       is_at_risk(p, &p->old.entries[i]));
		}
		i += order <= 0;
		k += order >= 0;
	}
}

/* --- Loading -------------------------------------------------------------- */

static bool is_too_wide(const struct listing *l)
{
	size_t count = 0;

	for (size_t i = 1; i < l->count; i++) {
		count += strchr(l->entries[i].path + 1, '/') == nullptr;
	}
	return count > LIMIT_REPLACE_NAMES;
}

/* Return why the daemon is sure to refuse the apply, or nullptr. */
static const char *find_obstacle(const struct preview *p)
{
	static_assert(LIMIT_REPLACE_NAMES == 1024, "a message names it");

	if (p->directory == nullptr || p->old.count == 0) {
		return nullptr;
	}
	if (!S_ISDIR(p->old.entries[0].mode)) {
		return "it is not a directory";
	}
	for (size_t i = 1; i < p->old.count; i++) {
		if ((p->old.entries[i].flags & INVENTORY_LIMITED) != 0) {
			return "it contains a limited directory";
		}
	}
	return is_too_wide(&p->old) || is_too_wide(&p->new)
		       ? "the old and the new directory may each have 1024 "
			 "names; use subdirectories for more"
		       : nullptr;
}

/* Return an exit code. */
static int load(struct preview *p)
{
	const char *path = p->run->request.path;
	const char *end = strrchr(path, p->directory != nullptr ? '\0' : '@');
	struct buffer problem = {};

	while (end > path && end[-1] == '/') {
		end--;
	}
	p->top = mem_printf("%.*s", (int)(end - path), path);
	if (p->directory != nullptr &&
	    !listing_read(&p->new, p->directory, &problem)) {
		error_print("apply %s; " RUN_UNCHANGED, buffer_text(&problem));
		buffer_deinit(&problem);
		return EXIT_FAILURE;
	}
	return listing_fetch(&p->old, p->run, p->directory == nullptr);
}

static void deinit(struct preview *p)
{
	mem_free(p->top);
	listing_deinit(&p->old);
	listing_deinit(&p->new);
	buffer_deinit(&p->losses);
}

/* --- The dry run and the question ----------------------------------------- */

int preview_list(const struct run *run, const char *directory)
{
	struct preview p = {.run = run, .directory = directory, .lists = true};
	int exit_code = load(&p);

	if (exit_code == EXIT_SUCCESS && find_obstacle(&p) != nullptr) {
		error_print("apply %s would be refused: %s", run->path,
			    find_obstacle(&p));
		exit_code = EXIT_FAILURE;
	} else if (exit_code == EXIT_SUCCESS) {
		compare(&p);
		printf("Dry run: %zu to add, %zu to change, %zu to remove.\n",
		       p.counts[ADD], p.counts[CHANGE], p.counts[REMOVE]);
		exit_code = error_check_stdout();
	}
	deinit(&p);
	return exit_code;
}

static void describe_danger(struct preview *p, struct buffer *out)
{
	bool overflows = (p->old.flags & INVENTORY_OVERFLOWS) != 0;

	if (p->directory != nullptr && (p->old.flags & INVENTORY_ROOT) != 0) {
		shell_quote_into(
			out,
			"This replaces the whole tree with the content of "
			"{}, on all nodes.\n",
			p->directory);
		buffer_printf(out,
			      "Files and directories that would be removed: "
			      "%zu. --dry-run lists them.\n",
			      p->counts[REMOVE]);
	}
	if (p->loss_count > 0) {
		buffer_printf(out,
			      "This removes or overwrites %zu file%s that the "
			      "history %s:\n%s%s",
			      p->loss_count, p->loss_count == 1 ? "" : "s",
			      overflows ? "may not bring back,\nbecause it is "
					  "too small or turned off"
					: "cannot bring back,\nbecause it "
					  "keeps only files of up to 1 MiB",
			      buffer_text(&p->losses),
			      p->loss_count > LOSSES_SHOWN ? "    ...\n" : "");
	}
}

/* The variable is for scripts that must also work with releases that refuse --yes. */
static bool is_confirmed(const struct arguments *a)
{
	const char *variable = getenv("RAFTFS_YES");

	return arguments_option(a, "--yes") != nullptr ||
	       (variable != nullptr && strcmp(variable, "1") == 0);
}

int preview_confirm(const struct run *run, const char *directory)
{
	struct preview p = {.run = run, .directory = directory};
	struct buffer danger = {};
	enum person_presence presence = person_presence();
	int exit_code;

	if (is_confirmed(run->a) || presence == PERSON_ABSENT) {
		return EXIT_SUCCESS;
	}
	exit_code = load(&p);
	if (exit_code == EXIT_SUCCESS && find_obstacle(&p) == nullptr) {
		compare(&p);
		describe_danger(&p, &danger);
	}
	if (danger.size > 0 && !person_agrees(presence, buffer_text(&danger))) {
		error_print("%s: " RUN_UNCHANGED "; --yes skips the question",
			    run->a->command->name);
		exit_code = EXIT_FAILURE;
	}
	buffer_deinit(&danger);
	deinit(&p);
	return exit_code;
}
