/* SPDX-License-Identifier: Apache-2.0 */
/* moved_directory.c - gives the kernel the new path of a directory that another node
 * has moved.
 *
 * getcwd(3) and ".." send no request. They use the kernel's entry of the directory,
 * which moves only when its new name is looked up. Between two parents, that needs two
 * locks for which the kernel does not wait, so on a busy mount or within a rename it
 * fails with ESTALE. A rename does wait for them. So the injector replays each move at
 * once, whether or not anybody watches, and other callers wait for that (delay.c).
 *
 * Where that is not possible, or with `--inotify off`, the injector looks the new name
 * up. Unless a call needs it sooner (restarted_call.c), this waits until the change is
 * decided, because the rename could then no longer be replayed for a watcher (MI3). */
#include "fs/mount/inotify/inotify_internal.h"
#include "fs/tree/records/backlink.h"

enum {
	MOVES_MAX = 4096,
	FOLLOW_MS = 50, /* of each round, so that events do not wait long */
};

/* A directory, and the name that a change has given it. */
struct move {
	uint64_t number; /* of the change in the journal */
	uint64_t ino;
	struct kernel_name to;
	bool is_replayed;
};

static void add_move(struct inotify *inotify, uint64_t number,
		     struct script_name name)
{
	struct moved_directories *m = &inotify->moved;
	struct move move = {.number = number, .ino = name.ino, .to = name.at};
	struct fs_attr attr;

	if (!rules_kernel_has(inotify, name.ino) ||
	    fs_getattr(kv_newest(inotify->kv), name.ino, &attr) != 0 ||
	    !S_ISDIR(attr.mode)) {
		return;
	}
	if (move.to.text[0] == '\0' ||
	    m->moves.size >= MOVES_MAX * sizeof move) {
		m->is_incomplete = true;
	} else {
		buffer_append(&m->moves, &move, sizeof move);
	}
}

bool moved_directories_collect(struct inotify *inotify, uint64_t first,
			       uint64_t end)
{
	size_t before = inotify->moved.moves.size;
	CLEANUP(buffer_deinit) struct buffer memory = {};
	struct fs_event e;

	for (uint64_t number = first; number < end; number++) {
		if (fs_journal_get(kv_newest(inotify->kv), number, &memory,
				   &e) != 0) {
			inotify->moved.is_incomplete = true;
		} else if (e.old_dir != 0 &&
			   !mount_is_origin(inotify->common, &e.origin)) {
			add_move(inotify, number,
				 event_name_in(e.dir, e.path, e.ino, 0));
			if (e.kind == FS_EVENT_EXCHANGE) {
				add_move(inotify, number,
					 event_name_in(e.old_dir, e.old_path,
						       e.replaced, 0));
			}
		}
	}
	return inotify->moved.moves.size > before;
}

static bool is_same(const struct kernel_name *a, const struct kernel_name *b)
{
	return a->dir == b->dir && strcmp(a->text, b->text) == 0;
}

static bool is_settled(struct inotify *inotify, uint64_t ino,
		       const struct kernel_name *at)
{
	return kernel_inodes_standing(inotify->inodes,
				      &(struct fs_attr){.ino = ino,
							.mode = S_IFDIR},
				      at->dir, bytes_of_text(at->text))
		.is_settled;
}

/* If the name stayed unsettled, a refusal could detach the mounts below it (rename_race.h, RR1). */
static int follow(struct inotify *inotify, uint64_t ino,
		  const struct kernel_name *to)
{
	uint64_t claim = kernel_inodes_claim(inotify->inodes, ino, to->dir,
					     bytes_of_text(to->text));
	int error = event_follow(inotify, ino, to);

	if (error == 0) {
		kernel_inodes_settle_name(inotify->inodes, ino, claim);
	}
	return error;
}

/* May the kernel have the directory under another name than its current one, or
 * under none? */
static bool is_misplaced(struct inotify *inotify, uint64_t ino,
			 struct kernel_name *current)
{
	struct kernel_name cached;

	return !inotify->is_stopping && ino != FS_ROOT &&
	       fs_names(kv_newest(inotify->kv), ino, kernel_name_take,
			current) == 0 &&
	       !(kernel_inodes_name(inotify->inodes, ino, 0, &cached) &&
		 is_same(&cached, current) &&
		 is_settled(inotify, ino, current)) &&
	       rules_kernel_has(inotify, ino) && rules_is_in_tree(inotify, ino);
}

/* Does the kernel have the directory where this change has found it? Its name may be unknown,
 * but then an earlier daemon must not have shown the change. */
static bool can_replay(struct inotify *inotify, const struct fs_event *e,
		       uint64_t ino)
{
	struct script_name from =
		ino == e->ino
			? event_name_in(e->old_dir, e->old_path, ino, S_IFDIR)
			: event_name_in(e->dir, e->path, ino, S_IFDIR);

	return inotify->common->config->inotify != MOUNT_INOTIFY_OFF &&
	       e->index > inotify->inherited_index &&
	       rules_is_in_tree(inotify, ino) &&
	       !rules_would_move(inotify, &from);
}

enum replay moved_directories_replay(struct inotify *inotify, uint64_t number,
				     const struct fs_event *e)
{
	struct move *moves = (void *)inotify->moved.moves.data;
	size_t count = inotify->moved.moves.size / sizeof *moves;

	for (size_t i = 0; e->old_dir != 0 && i < count; i++) {
		if (moves[i].number != number) {
			continue;
		}
		if (moves[i].is_replayed) {
			return REPLAY_DONE;
		}
		if (number >= inotify->seen.event &&
		    can_replay(inotify, e, moves[i].ino)) {
			moves[i].is_replayed = true;
			return REPLAY_NOW;
		}
	}
	return REPLAY_IF_WATCHED;
}

/* If the directory has moved again, a later change leads to its name. */
static bool is_needed(struct inotify *inotify, const struct move *move)
{
	struct kernel_name current;

	return is_misplaced(inotify, move->ino, &current) &&
	       is_same(&current, &move->to);
}

/* A directory may have to wait for another: for one that still has its name and a
 * mount, or for its new parent, which the kernel still has below it. */
static void follow_all(struct inotify *inotify)
{
	CLEANUP(buffer_deinit) struct buffer all = {};
	struct kernel_name current;
	size_t before;

	kernel_inodes_directories(inotify->inodes, &all);
	do {
		uint64_t *inos = (void *)all.data;
		size_t kept = 0;

		before = all.size;
		for (size_t i = 0; i < before / sizeof *inos; i++) {
			if (is_misplaced(inotify, inos[i], &current) &&
			    follow(inotify, inos[i], &current) != 0) {
				inos[kept++] = inos[i];
			}
		}
		all.size = kept * sizeof *inos;
	} while (all.size < before);
}

bool moved_directories_follow_one(struct inotify *inotify, uint64_t ino)
{
	struct kernel_name current;

	return !is_misplaced(inotify, ino, &current) ||
	       follow(inotify, ino, &current) == 0;
}

void moved_directories_follow(struct inotify *inotify)
{
	struct moved_directories *m = &inotify->moved;
	struct move *moves = (void *)m->moves.data;
	uint64_t until_ms = clock_ms() + FOLLOW_MS;
	size_t kept = 0;

	for (size_t i = 0; i < m->moves.size / sizeof *moves; i++) {
		if (moves[i].number >= inotify->decided.event ||
		    clock_ms() >= until_ms) {
			moves[kept++] = moves[i];
		} else if (is_needed(inotify, &moves[i]) &&
			   follow(inotify, moves[i].ino, &moves[i].to) != 0) {
			m->is_incomplete |= is_needed(inotify, &moves[i]);
		}
	}
	m->moves.size = kept * sizeof *moves;
	if (m->is_incomplete && kept == 0) {
		m->is_incomplete = false;
		follow_all(inotify);
	}
}
