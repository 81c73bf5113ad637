/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/paths/old_reads.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log_limit.h"
#include "base/mem.h"
#include "base/thread.h"
#include "base/wait.h"
#include "fs/mount/kernel/caller.h"
#include "fs/mount/paths/link_target.h"
#include "fs/mount/paths/old_judgement.h"
#include "fs/tree/records/backlink.h"

enum { ROUND_MS = 50, SWEEP_MS = 1000, HIDDEN_PROGRAM_MS = 600'000 };

struct old_reads {
	struct kv *kv;
	bool has_foreign_pids;
	pthread_mutex_t lock; /* protects the rest */
	pthread_cond_t changed;
	struct old_notes notes;
	uint64_t answer_count, judged_count; /* from the old copy */

	pthread_t thread; /* it starts with the first note */
	bool has_thread, is_stopping;
	bool awaits_barrier;
	int barrier_status;
};

bool old_reads_is_empty(const struct old_reads *o)
{
	return o->notes.program_count == 0;
}

/* --- Programs (RS1) ------------------------------------------------------- */

static pid_t id_of(const struct old_reads *o, struct old_reader reader)
{
	pid_t session = reader.thread > 0 && !o->has_foreign_pids
				? getsid(reader.thread)
				: 0;

	return caller_id(MAX(session, 0), reader.uid);
}

/* Step through the programs whose notes bind the reader. A daemon in another PID namespace
 * can tell those of its predecessor only by their users. */
static bool next_program(const struct old_reads *o, struct old_reader reader,
			 struct old_program **p)
{
	pid_t id = id_of(o, reader);

	while ((*p = old_notes_next_program(&o->notes, *p)) != nullptr) {
		if ((*p)->id == id || (*p)->id == OLD_PROGRAM_SHARED ||
		    (o->has_foreign_pids && (*p)->uid == reader.uid)) {
			return true;
		}
	}
	return false;
}

/* A session outlives its leader. F_SETOWN accepts any number that is in use, even if only as
 * that of a session. */
static bool has_ended(pid_t session)
{
	int fd = eventfd(0, EFD_CLOEXEC);
	bool has =
		fd >= 0 && fcntl(fd, F_SETOWN, session) != 0 && errno == ESRCH;

	if (fd >= 0) {
		close(fd);
	}
	return has;
}

static bool is_over(void *context, const struct old_program *p)
{
	const struct old_reads *o = context;

	if (!p->is_unjudged && p->note_count == 0 &&
	    p->doubts[0].until_index == 0) {
		return true;
	}
	if (p->id < 0 || p->id == OLD_PROGRAM_SHARED || o->has_foreign_pids) {
		return !p->is_unjudged &&
		       clock_ms() >= p->judged_ms + HIDDEN_PROGRAM_MS;
	}
	return has_ended(p->id);
}

/* --- The thread ----------------------------------------------------------- */

static void on_barrier(void *context, int status, bool)
{
	struct old_reads *o = context;

	pthread_mutex_lock(&o->lock);
	o->barrier_status = status;
	o->awaits_barrier = false;
	pthread_cond_signal(&o->changed);
	pthread_mutex_unlock(&o->lock);
}

/* While the node is cut off, a strict barrier fails at once. The lock is held, but not all
 * the time. */
static bool catch_up(struct old_reads *o)
{
	uint64_t barrier;

	o->awaits_barrier = true;
	pthread_mutex_unlock(&o->lock);
	barrier = kv_barrier(o->kv, KV_READS_STRICT, on_barrier, o);
	pthread_mutex_lock(&o->lock);
	while (o->awaits_barrier) {
		if (o->is_stopping && barrier != 0) {
			pthread_mutex_unlock(&o->lock);
			kv_barrier_interrupt(o->kv, barrier);
			pthread_mutex_lock(&o->lock);
			barrier = 0;
		} else {
			pthread_cond_wait(&o->changed, &o->lock);
		}
	}
	return o->barrier_status == 0;
}

static void *run(void *context)
{
	struct old_reads *o = context;
	uint64_t sweep_ms = 0;

	pthread_mutex_lock(&o->lock);
	while (!o->is_stopping) {
		uint64_t count = o->answer_count;

		if (count != o->judged_count && catch_up(o) &&
		    count == o->answer_count) {
			old_judgement_run(&o->notes, o->kv);
			o->judged_count = count;
			sweep_ms = 0;
		}
		if (clock_ms() >= sweep_ms) {
			old_notes_sweep(&o->notes, is_over, o);
			sweep_ms = clock_ms() + SWEEP_MS;
		}
		if (o->is_stopping) {
			break;
		}
		if (old_reads_is_empty(o)) {
			o->judged_count = o->answer_count;
			pthread_cond_wait(&o->changed, &o->lock);
		} else {
			wait_at_most(&o->changed, &o->lock,
				     o->judged_count != o->answer_count
					     ? ROUND_MS
					     : SWEEP_MS);
		}
	}
	pthread_mutex_unlock(&o->lock);
	return nullptr;
}

/* The lock is held. */
static void want_judgement(struct old_reads *o)
{
	if (o->answer_count++ == o->judged_count) {
		pthread_cond_signal(&o->changed);
	}
	if (!o->has_thread) {
		o->has_thread = true;
		thread_start(&o->thread, "raftfs-outage", run, o);
	}
}

/* --- Answers -------------------------------------------------------------- */

/* Note an answer from the old copy. nullptr: there is no room. The lock is held. */
static struct old_note *note(struct old_reads *o, struct old_reader reader,
			     struct note_key key, const struct old_note *fields)
{
	struct old_program *p =
		old_notes_program(&o->notes, id_of(o, reader), reader.uid);
	struct old_note *n;

	if (!p->is_unjudged) {
		p->since_index = kv_applied(o->kv);
		p->is_unjudged = true;
	}
	want_judgement(o);
	n = old_notes_add(&o->notes, p, key, fields);
	if (n == nullptr) {
		p->lost_knowledge = MAX(p->lost_knowledge, fields->knowledge);
		p->has_lost_notes = true;
	}
	return n;
}

static struct old_note *note_file(struct old_reads *o, struct old_reader reader,
				  const struct fs_attr *file,
				  enum knowledge knowledge)
{
	return note(o, reader, (struct note_key){NOTE_FILE, file->ino, {}},
		    &(struct old_note){.knowledge = knowledge,
				       .offset = UINT64_MAX,
				       .rights = old_note_rights(file),
				       .version = file->version,
				       .mtime_ns = file->mtime_ns});
}

static void count_look(struct old_note *n)
{
	if (n != nullptr && n->look_count < UINT16_MAX) {
		n->look_count++;
	}
}

void old_reads_look_up(struct old_reads *o, struct old_reader reader,
		       uint64_t dir, struct bytes name,
		       const struct fs_attr *attr)
{
	struct old_note fields = {.knowledge = KNOWS_ATTRIBUTES}, *n;

	if (attr != nullptr) {
		fields.found = attr->ino;
		fields.target = link_target(kv_newest(o->kv), dir, attr).ino;
	}
	pthread_mutex_lock(&o->lock);
	n = note(o, reader, (struct note_key){NOTE_NAME, dir, name}, &fields);
	if (fields.target == 0) {
		count_look(n);
	}
	if (attr != nullptr && !S_ISDIR(attr->mode)) {
		count_look(note_file(o, reader, attr, KNOWS_ATTRIBUTES));
	}
	pthread_mutex_unlock(&o->lock);
}

void old_reads_list(struct old_reads *o, struct old_reader reader, uint64_t dir,
		    uint64_t last_cookie)
{
	pthread_mutex_lock(&o->lock);
	(void)note(o, reader, (struct note_key){NOTE_LISTING, dir, {}},
		   &(struct old_note){.knowledge = KNOWS_LISTING,
				      .last_cookie = last_cookie});
	pthread_mutex_unlock(&o->lock);
}

void old_reads_open(struct old_reads *o, struct old_reader reader,
		    const struct fs_attr *file)
{
	struct old_note *n;

	pthread_mutex_lock(&o->lock);
	n = note_file(o, reader, file, KNOWS_ATTRIBUTES);
	if (n != nullptr) {
		n->was_opened = true;
	}
	pthread_mutex_unlock(&o->lock);
}

static struct stale_files files_of(struct old_reads *o, struct old_program *p)
{
	return (struct stale_files){&o->notes, p, kv_newest(o->kv)};
}

/* The old copy of a later outage has all that an earlier judgement has found. */
void old_reads_read(struct old_reads *o, struct old_reader reader,
		    const struct fs_attr *file, uint64_t offset, bool is_old)
{
	struct old_note *n = nullptr;

	pthread_mutex_lock(&o->lock);
	for (struct old_program *p = nullptr; next_program(o, reader, &p);) {
		stale_files_read(files_of(o, p), file, offset, is_old);
	}
	if (is_old) {
		n = note_file(o, reader, file, KNOWS_CONTENT);
	}
	if (n != nullptr) {
		n->offset = MIN(n->offset, offset);
		n->knowledge = KNOWS_CONTENT;
	}
	pthread_mutex_unlock(&o->lock);
}

void old_reads_copy(struct old_reads *o, struct old_reader reader,
		    const struct fs_attr *file, uint64_t offset)
{
	pthread_mutex_lock(&o->lock);
	for (struct old_program *p = nullptr; next_program(o, reader, &p);) {
		stale_files_copy(files_of(o, p), file, offset);
	}
	pthread_mutex_unlock(&o->lock);
}

/* Take the next name from *path. It is empty at the end. */
static struct bytes next_name(const char **path)
{
	const char *start = *path + strspn(*path, "/");

	*path = start + strcspn(start, "/");
	return bytes_of(start, (size_t)(*path - start));
}

void old_reads_resolve(struct old_reads *o, struct old_reader reader,
		       struct kv_reader *state, const char *path,
		       bool has_content, bool is_old)
{
	struct fs_attr attr = {.ino = FS_ROOT, .mode = S_IFDIR};
	struct bytes name;
	uint64_t end;

	if (!is_old && (!has_content || old_reads_is_empty(o))) {
		return;
	}
	while ((name = next_name(&path)).size > 0) {
		uint64_t dir = attr.ino;
		int rc = fs_lookup(state, dir, name, &attr);

		if (is_old && (rc == 0 || rc == -ENOENT)) {
			old_reads_look_up(o, reader, dir, name,
					  rc == 0 ? &attr : nullptr);
		}
		if (rc != 0) {
			return;
		}
	}
	if (has_content && S_ISREG(attr.mode)) {
		old_reads_read(o, reader, &attr, 0, is_old);
	} else if (has_content && is_old &&
		   fs_dir_end(state, attr.ino, &end) == 0) {
		old_reads_list(o, reader, attr.ino, end);
	}
}

/* --- Changes -------------------------------------------------------------- */

static int find_file(struct old_reads *o, uint64_t ino, struct bytes name,
		     struct fs_attr *attr)
{
	return name.size > 0 ? fs_lookup(kv_newest(o->kv), ino, name, attr)
			     : fs_getattr(kv_newest(o->kv), ino, attr);
}

void old_reads_take_back(struct old_reads *o, struct old_reader reader,
			 uint64_t ino, struct bytes name)
{
	struct note_key key = {NOTE_NAME, ino, name};
	struct fs_attr attr;

	if (find_file(o, ino, name, &attr) == 0) {
		key = (struct note_key){NOTE_FILE, attr.ino, {}};
	}
	pthread_mutex_lock(&o->lock);
	for (struct old_program *p = nullptr; next_program(o, reader, &p);) {
		struct old_note *n = old_notes_find(&o->notes, p, key);

		if (n != nullptr && n->look_count > 0) {
			n->look_count--;
			break;
		}
	}
	pthread_mutex_unlock(&o->lock);
}

void old_reads_set_draft(struct old_reads *o, struct old_reader reader,
			 bool has_draft)
{
	pthread_mutex_lock(&o->lock);
	for (struct old_program *p = nullptr; next_program(o, reader, &p);) {
		p->has_draft = has_draft;
	}
	pthread_mutex_unlock(&o->lock);
}

bool old_reads_is_unjudged(struct old_reads *o, struct old_reader reader,
			   uint64_t ino)
{
	struct note_key key = {NOTE_FILE, ino, {}};
	struct old_program *p = nullptr;
	bool is = false;

	if (old_reads_is_empty(o)) {
		return false;
	}
	pthread_mutex_lock(&o->lock);
	while (!is && next_program(o, reader, &p)) {
		is = p->is_unjudged &&
		     (ino == 0 || p->has_lost_notes ||
		      old_notes_find(&o->notes, p, key) != nullptr);
	}
	pthread_mutex_unlock(&o->lock);
	return is;
}

/* The path comes last, because a long line is cut. */
static int refuse(struct old_reads *o, struct old_reader reader,
		  struct stale_verdict verdict)
{
	static struct log_limit limit;
	char name[FS_PROCESS_BYTES + 1];
	struct kv_reader *tree = kv_newest(o->kv);
	CLEANUP(buffer_deinit) struct buffer path = {};
	pid_t process;
	int rc;

	if (!verdict.is_news) {
		return verdict.error;
	}
	process = caller_process(reader.thread);
	caller_name(process, name, sizeof name);
	rc = verdict.name.size > 0
		     ? fs_path(tree, verdict.ino, verdict.name, &path)
		     : fs_display_path(tree, verdict.ino, &path);
	if (rc != 0) {
		buffer_printf(&path, "?");
	}
	(void)log_limit_warn(
		&limit, clock_ms(),
		"refused to destroy a file that has changed since the program "
		"%s: pid=%d process=%s path=%s",
		verdict.error == ESTALE
			? "read it in an outage; read it again, or use a new "
			  "session"
			: "looked for it in an outage; check it, and repeat "
			  "the "
			  "command",
		(int)process, name, buffer_text(&path));
	return verdict.error;
}

static int check(struct old_reads *o, struct old_reader reader, uint64_t ino,
		 struct bytes name, enum harm harm, bool is_recursive)
{
	struct stale_change change = {reader.thread, reader.unique, harm};
	struct stale_verdict verdict = {};
	struct old_program *p = nullptr;
	struct fs_attr attr;

	pthread_mutex_lock(&o->lock);
	while (next_program(o, reader, &p)) {
		struct stale_files files = files_of(o, p);

		if (find_file(o, ino, name, &attr) != 0) {
			stale_files_check_absent(files, ino, name, change,
						 &verdict);
		} else if (!S_ISDIR(attr.mode)) {
			stale_files_check(files, &attr, change, &verdict);
			if (S_ISLNK(attr.mode)) { /* `sed -i` replaces a link */
				attr = link_target(files.state, ino, &attr);
				stale_files_check(files, &attr, change,
						  &verdict);
			}
		} else if (is_recursive) {
			stale_files_check_below(files, attr.ino, change,
						&verdict);
		}
	}
	pthread_mutex_unlock(&o->lock);
	return refuse(o, reader, verdict);
}

int old_reads_check(struct old_reads *o, struct old_reader reader, uint64_t ino,
		    struct bytes name, enum harm harm)
{
	return check(o, reader, ino, name, harm, false);
}

int old_reads_check_path(struct old_reads *o, struct old_reader reader,
			 const char *path, enum harm harm)
{
	struct fs_attr dir = {.ino = FS_ROOT};
	struct bytes name = next_name(&path), next;

	if (old_reads_is_empty(o)) {
		return 0;
	}
	for (; (next = next_name(&path)).size > 0; name = next) {
		if (fs_lookup(kv_newest(o->kv), dir.ino, name, &dir) != 0) {
			return 0;
		}
	}
	return check(o, reader, dir.ino, name, harm, harm == HARM_OVERWRITE);
}

/* --- Life cycle ----------------------------------------------------------- */

struct old_reads *old_reads_new(struct kv *kv, struct takeover_state *state,
				bool has_foreign_pids)
{
	struct old_reads *o = mem_zalloc(sizeof *o);

	o->kv = kv;
	o->has_foreign_pids = has_foreign_pids;
	pthread_mutex_init(&o->lock, nullptr);
	wait_init(&o->changed);
	old_notes_init(&o->notes, state);
	if (!old_reads_is_empty(o)) {
		pthread_mutex_lock(&o->lock);
		want_judgement(o);
		pthread_mutex_unlock(&o->lock);
	}
	return o;
}

void old_reads_free(struct old_reads *o)
{
	if (o == nullptr) {
		return;
	}
	pthread_mutex_lock(&o->lock);
	o->is_stopping = true;
	pthread_cond_signal(&o->changed);
	pthread_mutex_unlock(&o->lock);
	if (o->has_thread) {
		pthread_join(o->thread, nullptr);
	}
	old_notes_deinit(&o->notes);
	pthread_cond_destroy(&o->changed);
	pthread_mutex_destroy(&o->lock);
	mem_free(o);
}
