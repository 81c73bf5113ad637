/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/maps/running_programs.h"

#include <elf.h>

#include "base/mem.h"
#include "fs/tree/ops/program_marks.h"

/* A file that runs here, or may still have this node's mark. */
struct program {
	struct running_programs *all;
	uint64_t ino;
	unsigned run_count;
	uint64_t version;   /* a later one is not what the runs began with */
	uint64_t marked_ms; /* when the mark was last proposed */
	bool is_elf;
	bool may_have_mark;
	bool is_proposing, is_marking; /* one operation at a time */
	UT_hash_handle hh;
};

struct running_programs {
	struct mount *mount;
	struct work tick;
	pthread_mutex_t lock;	  /* for all below, and for the programs */
	struct program *programs; /* uthash by ino */
	bool is_ticking;
	bool inherits_marks; /* those of the last daemon are not listed yet */
};

/* --- Marks ---------------------------------------------------------------- */

static void start_ticking_locked(struct running_programs *p)
{
	struct mount_common *c = &p->mount->common;

	if (!p->is_ticking && !c->stopping) {
		p->is_ticking = true;
		mount_busy(c);
		workers_submit_seldom(&c->workers, &p->tick);
	}
}

static struct program *find_locked(struct running_programs *p, uint64_t ino)
{
	struct program *program;

	HASH_FIND(hh, p->programs, &ino, sizeof ino, program);
	return program;
}

static struct program *add_locked(struct running_programs *p, uint64_t ino)
{
	struct program *program = find_locked(p, ino);

	if (program == nullptr) {
		program = mem_copy(&(struct program){.all = p, .ino = ino},
				   sizeof *program);
		HASH_ADD(hh, p->programs, ino, sizeof ino, program);
		start_ticking_locked(p);
	}
	return program;
}

/* Return the session in which a mark can be committed now, or 0. */
static uint64_t marking_session(struct mount *m)
{
	uint64_t session = kv_session_in_use(m->kv);

	return session != 0 && !m->common.stopping &&
			       kv_level(m->kv) >= FS_LEVEL_UNDO &&
			       kv_session_is_confirmed(m->kv, session)
		       ? session
		       : 0;
}

static void on_applied(void *context, int status, struct bytes)
{
	struct program *program = context;
	struct running_programs *p = program->all;

	pthread_mutex_lock(&p->lock);
	program->may_have_mark = program->is_marking || status != 0;
	program->is_proposing = false;
	pthread_mutex_unlock(&p->lock);
	mount_done(&p->mount->common);
}

/* propose() must follow, without the lock. */
static void prepare_locked(struct program *program, bool marks)
{
	program->is_proposing = true;
	program->is_marking = marks;
	program->marked_ms = marks ? clock_ms() : program->marked_ms;
}

static void propose(struct program *program)
{
	struct mount *m = program->all->mount;
	struct fs_op op = {.kind = FS_OP_EXECUTE,
			   .flags = program->is_marking ? 0 : FS_UNUSED,
			   .ino = program->ino};
	CLEANUP(buffer_deinit) struct buffer encoded = {};

	fs_op_encode(&op, &encoded);
	mount_busy(&m->common);
	(void)kv_propose(m->kv, buffer_bytes(&encoded),
			 clock_ms() + m->config.timeout_ms, on_applied,
			 program);
}

static void inherit_marks_locked(struct running_programs *p, uint64_t session)
{
	struct kv_reader *state = kv_newest(p->mount->kv);
	CLEANUP(buffer_deinit) struct buffer inos = {};
	const uint64_t *all;

	p->inherits_marks = fs_program_list(state, &inos) != 0;
	all = (void *)inos.data;
	for (size_t i = 0; i < inos.size / sizeof *all; i++) {
		if (fs_program_find_mark(state, all[i], session) == 0) {
			add_locked(p, all[i])->may_have_mark = true;
		}
	}
}

/* RP1 and RP2. Return whether an operation was prepared. */
static bool review_locked(struct program *program, uint64_t session)
{
	struct running_programs *p = program->all;
	struct kv_reader *state = kv_newest(p->mount->kv);
	bool runs = program->run_count > 0;

	if (kv_level(p->mount->kv) < FS_LEVEL_UNDO) {
		program->version = kv_newest_index(p->mount->kv);
	}
	if (!runs && !program->may_have_mark) {
		HASH_DEL(p->programs, program);
		mem_free(program);
		return false;
	}
	if (session == 0 ||
	    clock_ms() < program->marked_ms + LIMIT_PROGRAM_MARK_MS ||
	    (runs &&
	     (!program->is_elf ||
	      fs_program_find_mark(state, program->ino, session) != -ENOENT ||
	      fs_program_require_closed(state, program->ino, session) != 0))) {
		return false;
	}
	prepare_locked(program, runs);
	return true;
}

static void tick(struct work *work)
{
	struct running_programs *p =
		CONTAINER_OF(work, struct running_programs, tick);
	uint64_t session = marking_session(p->mount);
	struct program *program, *next;
	CLEANUP(buffer_deinit) struct buffer due = {};

	pthread_mutex_lock(&p->lock);
	if (p->inherits_marks && session != 0) {
		inherit_marks_locked(p, session);
	}
	HASH_ITER (hh, p->programs, program, next) {
		if (!program->is_proposing && review_locked(program, session)) {
			buffer_append(&due, &(void *){program}, sizeof(void *));
		}
	}
	p->is_ticking = false;
	if (p->programs != nullptr ||
	    (p->inherits_marks && kv_level(p->mount->kv) >= FS_LEVEL_UNDO)) {
		start_ticking_locked(p);
	}
	pthread_mutex_unlock(&p->lock);
	for (size_t i = 0; i < due.size / sizeof(void *); i++) {
		propose(((void **)(void *)due.data)[i]);
	}
	mount_done(&p->mount->common);
}

/* --- Starting and ending -------------------------------------------------- */

/* attr stays as it is if the file cannot be read. */
static bool is_elf(struct mount *m, uint64_t ino, struct fs_attr *attr)
{
	struct kv_view *view = kv_view_open(m->kv);
	CLEANUP(buffer_deinit) struct buffer head = {};
	bool is = fs_read(&view->reader, ino, 0, SELFMAG, &head, attr) == 0 &&
		  bytes_equal(buffer_bytes(&head), bytes_of_text(ELFMAG));

	kv_view_close(m->kv, view);
	return is;
}

/* A writer on this node proves that no program runs here, because the kernel has admitted it. */
static bool is_overwritten_locked(const struct program *program,
				  uint64_t version)
{
	struct mount *m = program->all->mount;

	return program->run_count > 0 && program->is_elf &&
	       version > program->version && kv_level(m->kv) >= FS_LEVEL_UNDO &&
	       !handles_has_writer(&m->handles, program->ino);
}

static bool lacks_quorum(const struct request *r)
{
	uint64_t now_ms = clock_ms();

	return r->fell_back ||
	       kv_last_outage(r->mount->kv, now_ms).ended_ms == now_ms;
}

/* Return 0 if the run is counted, EINPROGRESS if it waits for its mark, or ETXTBSY. The content
 * is read after the mark is found, so no write can come between the two. */
static int try_start_locked(struct request *r, struct program *program,
			    bool may_wait)
{
	struct mount *m = r->mount;
	struct kv_reader *state = kv_newest(m->kv);
	uint64_t session = kv_session(m->kv);
	bool is_safe = kv_level(m->kv) < FS_LEVEL_UNDO || lacks_quorum(r) ||
		       ((!program->is_proposing || program->is_marking) &&
			fs_program_find_mark(state, r->ino, session) == 0);
	bool needs_mark = is_elf(m, r->ino, &r->attr);

	if (is_overwritten_locked(program, r->attr.version) ||
	    (!is_safe && needs_mark &&
	     fs_program_require_closed(state, r->ino, session) == -ETXTBSY)) {
		return ETXTBSY;
	}
	if (!is_safe && needs_mark && may_wait) {
		return EINPROGRESS;
	}
	program->run_count++;
	program->is_elf = needs_mark;
	program->version = r->attr.version;
	return 0;
}

/* error: that of the last pause. */
static bool may_pause(const struct request *r, int error, uint64_t limit_ms)
{
	return error == 0 && clock_ms() < r->program_wait_ms + limit_ms;
}

static void start(struct request *r, int error)
{
	struct running_programs *p = r->mount->programs;
	bool may_mark = marking_session(r->mount) != 0;
	struct program *program;
	int verdict;

	if (error != 0 && error != ETIMEDOUT) {
		stages_resume(r, error);
		return;
	}
	pthread_mutex_lock(&p->lock);
	program = add_locked(p, r->ino);
	verdict = try_start_locked(r, program,
				   may_pause(r, error, LIMIT_BARRIER_MS));
	may_mark = may_mark && verdict == EINPROGRESS && !program->is_proposing;
	if (may_mark) {
		prepare_locked(program, true);
	}
	pthread_mutex_unlock(&p->lock);
	if (may_mark) {
		propose(program);
	}
	if (verdict == EINPROGRESS ||
	    (verdict != 0 && may_pause(r, error, LIMIT_PROGRAM_WAIT_MS))) {
		request_pause(r, start);
	} else {
		stages_resume(r, verdict);
	}
}

int running_programs_start(struct request *r)
{
	r->program_wait_ms = clock_ms();
	start(r, 0);
	return STAGE_WAITS;
}

void running_programs_close(struct running_programs *p,
			    const struct handle *handle)
{
	if (handle->is_for_exec) {
		pthread_mutex_lock(&p->lock);
		find_locked(p, handle->inode->ino)->run_count--;
		pthread_mutex_unlock(&p->lock);
	}
}

bool running_programs_may_fill(struct running_programs *p,
			       const struct fs_attr *attr)
{
	struct program *program;
	bool may;

	pthread_mutex_lock(&p->lock);
	program = find_locked(p, attr->ino);
	may = program == nullptr ||
	      !is_overwritten_locked(program, attr->version);
	pthread_mutex_unlock(&p->lock);
	return may;
}

/* --- Writers -------------------------------------------------------------- */

bool running_programs_runs_elsewhere(struct mount *m, uint64_t ino)
{
	return kv_level(m->kv) >= FS_LEVEL_UNDO &&
	       fs_program_require_unmarked(kv_newest(m->kv), ino,
					   kv_session(m->kv)) == -ETXTBSY;
}

/* Without a quorum, the mark may be gone. The tree then judges the change. */
static void await_end(struct request *r, int error)
{
	if (error != 0 && error != ETIMEDOUT) {
		stages_resume(r, error);
	} else if (!running_programs_runs_elsewhere(r->mount, r->ino) ||
		   lacks_quorum(r)) {
		stages_resume(r, 0);
	} else if (may_pause(r, error, LIMIT_PROGRAM_WAIT_MS)) {
		request_pause(r, await_end);
	} else {
		stages_resume(r, ETXTBSY);
	}
}

int running_programs_await_end(struct request *r)
{
	r->program_wait_ms = clock_ms();
	await_end(r, 0);
	return STAGE_WAITS;
}

/* --- Life cycle ----------------------------------------------------------- */

struct running_programs *running_programs_new(struct mount *m)
{
	struct running_programs *p = mem_zalloc(sizeof *p);

	p->mount = m;
	p->tick.run = tick;
	pthread_mutex_init(&p->lock, nullptr);
	return p;
}

void running_programs_free(struct running_programs *p)
{
	struct program *each = p->programs;

	HASH_CLEAR(hh, p->programs);
	while (each != nullptr) {
		struct program *next = each->hh.next;

		mem_free(each);
		each = next;
	}
	pthread_mutex_destroy(&p->lock);
	mem_free(p);
}

/* The last daemon has applied RP4 up to inherited_index. */
void running_programs_resume(struct running_programs *p)
{
	struct mount *m = p->mount;
	struct handle *handle;

	pthread_mutex_lock(&p->lock);
	LIST_FOREACH (handle, &m->handles.all, all_link) {
		if (handle->is_for_exec) {
			struct program *program =
				add_locked(p, handle->inode->ino);

			program->run_count++;
			program->is_elf = true;
			program->version = m->inherited_index;
		}
	}
	p->inherits_marks = true;
	start_ticking_locked(p);
	pthread_mutex_unlock(&p->lock);
}
