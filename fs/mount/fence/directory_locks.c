/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/fence/directory_locks.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/param.h>

#include "base/log_limit.h"
#include "base/mem.h"
#include "fs/mount/fence/ancestry.h"
#include "fs/mount/kernel/caller.h"
#include "fs/mount/kernel/flocks.h"
#include "fs/mount/kernel/relatives.h"
#include "fs/mount/mountpoint/fuse_connection.h"
#include "fs/tree/records/backlink.h"

enum {
	POLL_MS = 100, /* for an unlock */
	/* So soon after an open, the opener may have exited without having been reaped. */
	DAEMONIZING_MS = 1000,
	/* DK4. A look in vain costs a thread one of two times, of which it may owe CREDIT_MS. */
	CREDIT_MS = 150,
	LISTING_COST_MS = 100,
	OTHER_COST_MS = 2,
	STRANGER_MS = 1000,
	THREADS = 256,
	CROWD = 32, /* open directories */
};

struct moment {
	uint64_t ms, index; /* of kv_applied() */
};

/* What can be copied while the mutex is held, for a look without it. */
struct sighting {
	uint64_t id; /* of the handle */
	uint64_t passes;
	struct moment copied;
	struct flock_search search;
	bool is_active; /* it has, wants or was refused the lock in the tree */
	bool is_of_family;
	bool is_of_heir;
};

struct open_directory {
	struct directory_locks *all;
	struct handle *handle;
	struct flock_search search;
	uint64_t id;
	bool is_listing; /* it was opened as opendir(3) does */
	bool was_locked; /* so the locker may know the handle */
	bool is_closed;	 /* directory_locks_close() says why it is still here */
	bool is_calling; /* `call` is in progress */
	bool is_granted; /* perhaps, if `held` does not say so */
	enum fs_lock_type held;
	struct locker_call call;
	int error;	 /* of the last call, until a use has seen it */
	int refusal;	 /* the errno for the family, until it unlocks (DK2) */
	uint64_t passes; /* counts uses, to notice one during a look (DK3) */
	struct moment free;  /* DK4: when it last had no lock here */
	uint64_t used_index; /* DK4: when its locks last changed */
	UT_hash_handle hh;
};

/* DK4. Threads with the same remainder displace each other, which only costs looks. */
struct thread_credit {
	_Atomic pid_t thread;
	_Atomic uint64_t debt_ms;
	_Atomic pid_t process;
	/* kv_applied() at the first read since its last look, and the time of the last such read.
	 * 0: there was none. */
	_Atomic uint64_t skipped_index, skipped_ms;
	/* When it last proved to have inherited nothing. That look reads all its descriptors. */
	_Atomic uint64_t stranger_ms;
};

struct directory_locks {
	struct mount_common *common;
	struct handles *handles;
	struct locker *locker;
	struct ancestry ancestry;
	struct thread_credit credits[THREADS];
	atomic_size_t count;
	atomic_bool has_skipped; /* since the last poll */

	/* For all below. The locker is called without it. */
	pthread_mutex_t mutex;
	struct open_directory *by_id;
	bool has_ancestry; /* it may have descriptors open */
	bool is_polling;
	_Atomic uint64_t poll_ms;
	struct work poll;
};

static struct open_directory *find(const struct directory_locks *d, uint64_t id)
{
	struct open_directory *o;

	HASH_FIND(hh, d->by_id, &id, sizeof id, o);
	return o;
}

static bool is_active(const struct open_directory *o)
{
	return o->is_calling || o->is_granted || o->error != 0 ||
	       o->refusal != 0;
}

static struct moment now(const struct directory_locks *d)
{
	return (struct moment){clock_ms(), kv_applied(d->common->kv)};
}

static struct sighting sighting_of(const struct open_directory *o,
				   struct moment moment)
{
	return (struct sighting){.id = o->id,
				 .copied = moment,
				 .passes = o->passes,
				 .search = o->search,
				 .is_active = is_active(o)};
}

static enum fs_lock_type type_of(const struct flock_search *s)
{
	if (!s->lock.is_held) {
		return FS_UNLOCKED;
	}
	return s->lock.is_exclusive ? FS_EXCLUSIVE : FS_SHARED;
}

/* --- The lock in the tree; the mutex is held ------------------------------ */

static void start_polling(struct directory_locks *d)
{
	if (!d->is_polling) {
		d->is_polling = true;
		mount_busy(d->common);
		workers_submit_later(&d->common->workers, &d->poll);
	}
}

/* A conversion that fails may have freed the old lock. A directory that is gone needs none. */
static void on_done(struct locker_call *call)
{
	struct open_directory *o =
		CONTAINER_OF(call, struct open_directory, call);
	bool is_done = call->error == 0 || call->error == ESTALE;

	pthread_mutex_lock(&o->all->mutex);
	o->held = is_done ? call->lock.type : FS_UNLOCKED;
	if (call->lock.type == FS_UNLOCKED) {
		o->is_granted = false;
	} else if (is_done) {
		o->is_granted = true;
	} else {
		o->error = call->error;
	}
	o->is_calling = false;
	pthread_mutex_unlock(&o->all->mutex);
}

/* The call does not queue in the tree, so the next daemon has no request to withdraw. The mutex
 * is released meanwhile, and `o` may be gone afterwards. */
static void set_lock(struct open_directory *o, enum fs_lock_type type,
		     uint32_t uid, bool lingers)
{
	struct directory_locks *d = o->all;
	struct fs_lock *lock = &o->call.lock;

	o->call = (struct locker_call){
		.ino = o->search.ino,
		.lock = {.type = type,
			 .flags = FS_LOCK_FLOCK,
			 .last = FS_LOCK_END,
			 .owner = o->id,
			 .handle = o->id,
			 .ticket = type != FS_UNLOCKED ? clock_ns() : 0,
			 .uid = uid,
			 .pid = (uint32_t)o->search.process},
		.is_read_only = true,
		.expects_release = lingers,
		.done = on_done};
	o->is_calling = o->was_locked = true;
	o->handle->process = o->search.process;
	start_polling(d);
	pthread_mutex_unlock(&d->mutex);
	memcpy(lock->node, d->common->node_name, sizeof lock->node);
	caller_name((pid_t)lock->pid, lock->process, sizeof lock->process);
	handle_save(d->handles, o->handle);
	locker_set(d->locker, &o->call);
	pthread_mutex_lock(&d->mutex);
}

static void set_refusal(struct open_directory *o, int error)
{
	o->refusal = error;
	o->error = 0;
	if (atomic_exchange(&o->handle->is_shut_out, error != 0) !=
	    (error != 0)) {
		handle_save(o->all->handles, o->handle);
	}
}

/* /proc does not tell the handles of one process apart, so the lock may be another one's. */
static bool is_twin(const struct open_directory *t,
		    const struct open_directory *o)
{
	return t != o && !t->is_closed && t->search.ino == o->search.ino &&
	       t->search.process == o->search.process;
}

static bool has_twin(const struct open_directory *o)
{
	for (const struct open_directory *t = o->all->by_id; t != nullptr;
	     t = t->hh.next) {
		if (is_twin(t, o)) {
			return true;
		}
	}
	return false;
}

static void remove_if_unused(struct open_directory *o)
{
	struct directory_locks *d = o->all;

	if (!o->is_closed || o->is_calling || (o->is_granted && has_twin(o))) {
		return;
	}
	HASH_DEL(d->by_id, o);
	if (--d->count == 0 && d->has_ancestry) {
		d->has_ancestry = false;
		ancestry_forget(&d->ancestry);
	}
	pthread_mutex_unlock(&d->mutex);
	if (o->was_locked) {
		locker_release(d->locker, o->search.ino, o->id);
	}
	handle_unuse(d->handles, o->handle);
	mem_free(o);
	pthread_mutex_lock(&d->mutex);
}

/* --- Unlocks (DK3) -------------------------------------------------------- */

/* Read /proc, and follow an unlock or a downgrade. False: the directory has no lock at all. */
static bool look(struct directory_locks *d, struct sighting *s,
		 struct flock_scan *scan)
{
	bool may_be_locked = s->is_active || s->search.lock.is_held ||
			     flock_search_is_worthwhile(&s->search, scan);
	struct open_directory *o;
	enum fs_lock_type type;

	if (may_be_locked) {
		flock_search_run(&s->search, scan);
	}
	type = type_of(&s->search);
	pthread_mutex_lock(&d->mutex);
	o = find(d, s->id);
	if (o != nullptr && o->passes == s->passes && !o->is_calling) {
		o->search = s->search;
		if ((s->search.count > 0 || !may_be_locked) &&
		    type == FS_UNLOCKED) {
			set_refusal(o, 0);
			o->free = s->copied;
		}
		if (s->search.count > 0 && o->is_granted &&
		    (type == FS_UNLOCKED || type < o->held)) {
			set_lock(o, type, o->call.lock.uid, false);
		} else {
			remove_if_unused(o);
		}
	}
	pthread_mutex_unlock(&d->mutex);
	return may_be_locked;
}

static void poll_run(struct work *work)
{
	struct directory_locks *d =
		CONTAINER_OF(work, struct directory_locks, poll);
	struct flock_scan scan = {};
	CLEANUP(buffer_deinit) struct buffer all = {};
	struct sighting s;
	bool goes_on, has_skipped;

	if (clock_ms() < d->poll_ms && !d->common->stopping) {
		workers_submit_later(&d->common->workers, work);
		return;
	}
	d->poll_ms = clock_ms() + POLL_MS;
	pthread_mutex_lock(&d->mutex);
	has_skipped = atomic_exchange(&d->has_skipped, false);
	for (struct open_directory *o = d->by_id; o != nullptr;
	     o = o->hh.next) {
		if (is_active(o) || o->is_closed ||
		    (has_skipped && !o->is_listing)) {
			s = sighting_of(o, now(d));
			buffer_append(&all, &s, sizeof s);
			flock_scan_expect(&scan, &s.search);
		}
	}
	goes_on = all.size > 0 && !d->common->stopping &&
		  !mount_has_left(d->common);
	d->is_polling = goes_on;
	pthread_mutex_unlock(&d->mutex);
	for (size_t pos = 0; goes_on && pos < all.size; pos += sizeof s) {
		memcpy(&s, all.data + pos, sizeof s);
		look(d, &s, &scan);
	}
	flock_scan_deinit(&scan);
	if (goes_on) {
		workers_submit_later(&d->common->workers, work);
	} else {
		mount_done(d->common);
	}
}

/* --- Finding the locks of a family ---------------------------------------- */

struct inquiry {
	const struct directory_use *use;
	pid_t process;
	struct lineage lineage;
	struct moment began;
	uint64_t cost_ms;
	uint64_t stranger_ms; /* of its credit; 0: that has expired */
	bool has_looked_for_heir, has_descriptor;
	pid_t last_opener;
	bool is_last_opener_gone;
	struct sighting *sightings; /* oldest first */
	size_t count, capacity;
	struct flock_scan of_openers, of_heir;
};

static bool descends_from(const struct lineage *lineage, pid_t process)
{
	size_t i = 0;

	while (i < lineage->count && lineage->processes[i] != process) {
		i++;
	}
	return i < lineage->count;
}

/* The mutex is held, but not while the ancestors are read. Most callers need none. */
static void find_lineage(struct directory_locks *d, struct inquiry *q)
{
	const struct open_directory *o = d->by_id;

	while (o != nullptr && o->search.process == q->process) {
		o = o->hh.next;
	}
	if (o != nullptr) {
		pthread_mutex_unlock(&d->mutex);
		if (!ancestry_find(&d->ancestry, q->process, &q->lineage)) {
			q->lineage.count = 0;
		}
		pthread_mutex_lock(&d->mutex);
		d->has_ancestry = true;
	}
}

/* May a process that does not descend from the opener have the descriptor? */
static bool may_be_inherited(struct inquiry *q, const struct open_directory *o)
{
	if (o->is_closed) {
		return false;
	}
	if (q->last_opener != o->search.process) {
		q->last_opener = o->search.process;
		q->is_last_opener_gone = relatives_is_gone(q->last_opener);
	}
	return q->is_last_opener_gone ||
	       (!o->is_listing &&
		((o->search.scanned_ms != 0 && o->search.count == 0) ||
		 clock_ms() < o->search.since_ms + DAEMONIZING_MS));
}

/* The look for a newer twin finds the same descriptors. The volume plugin has one for each use. */
static bool is_redundant(const struct open_directory *o)
{
	return o->all->count > CROWD && o->hh.next != nullptr &&
	       is_twin(o->hh.next, o) && !is_active(o) && !o->was_locked &&
	       !o->search.lock.is_held;
}

static void add_sighting(struct inquiry *q, const struct open_directory *o)
{
	bool is_of_family = o->search.process == q->process ||
			    descends_from(&q->lineage, o->search.process);

	if (!is_of_family && !may_be_inherited(q, o)) {
		return;
	}
	if (is_of_family && (o->was_locked || !o->is_listing)) {
		q->cost_ms = MIN(q->cost_ms, o->was_locked ? 0 : OTHER_COST_MS);
	}
	flock_scan_expect(&q->of_openers, &o->search);
	flock_scan_expect(&q->of_heir, &o->search);
	if (!is_redundant(o)) {
		q->sightings = mem_grow(q->sightings, &q->capacity,
					q->count + 1, sizeof *q->sightings);
		q->sightings[q->count] = sighting_of(o, q->began);
		q->sightings[q->count++].is_of_family = is_of_family;
	}
}

/* If the process has the lock, it takes the opener's place. */
static void look_at_heir(struct inquiry *q, struct sighting *s, pid_t process)
{
	struct flock_search heir = {.process = process,
				    .connection = s->search.connection,
				    .ino = s->search.ino,
				    .since_ms = clock_ms()};

	if (!s->is_active && !flock_search_is_worthwhile(&heir, &q->of_heir)) {
		return;
	}
	flock_search_run(&heir, &q->of_heir);
	q->has_looked_for_heir = true;
	q->has_descriptor |= heir.count > 0;
	if (heir.lock.is_held &&
	    (!s->is_active || heir.lock.taker == s->search.lock.taker ||
	     heir.lock.taker == 0 || s->search.lock.taker == 0)) {
		s->search = heir;
		s->is_of_family = s->is_of_heir = true;
	}
}

/* The opener lacks the descriptor. The caller may have inherited it, or descend from an heir. */
static void look_for_heir(struct inquiry *q, struct sighting *s)
{
	if (s->search.since_ms < q->stranger_ms) {
		return;
	}
	look_at_heir(q, s, q->process);
	for (size_t i = 1; i < q->lineage.count &&
			   q->lineage.processes[i] > 1 && !s->is_of_heir;
	     i++) {
		look_at_heir(q, s, q->lineage.processes[i]);
	}
}

/* A caller that seems to be an heir may have locked through a handle of its own instead. */
static int rank(const struct sighting *s)
{
	return 2 * s->is_active + !s->is_of_heir;
}

/* A child that opens the directory itself shows the lock that it has inherited, too. Return the
 * sighting that stands for the lock of s in the tree. */
static struct sighting *representative(const struct inquiry *q,
				       struct sighting *s)
{
	struct sighting *best = nullptr;

	for (struct sighting *t = q->sightings; t < q->sightings + q->count;
	     t++) {
		if (t->is_of_family && t->search.ino == s->search.ino &&
		    t->search.lock.is_held &&
		    (t->search.lock.is_exclusive ||
		     t->search.lock.taker == s->search.lock.taker) &&
		    (best == nullptr || rank(t) > rank(best))) {
			best = t;
		}
	}
	return best;
}

static void find_locks(struct directory_locks *d, struct inquiry *q)
{
	pthread_mutex_lock(&d->mutex);
	find_lineage(d, q);
	for (const struct open_directory *o = d->by_id; o != nullptr;
	     o = o->hh.next) {
		add_sighting(q, o);
	}
	pthread_mutex_unlock(&d->mutex);
	for (size_t i = 0; i < q->count; i++) {
		struct sighting *s = &q->sightings[i];

		if (!look(d, s, &q->of_openers)) {
			continue;
		}
		q->has_descriptor |= s->is_of_family && s->search.count > 0;
		if (s->search.count == 0 && s->search.process != q->process) {
			look_for_heir(q, s);
		}
	}
	flock_scan_deinit(&q->of_openers);
	flock_scan_deinit(&q->of_heir);
}

/* --- Uses ----------------------------------------------------------------- */

/* The path comes last, because a long line is cut. */
static void log_refusal(struct directory_locks *d, const struct sighting *s,
			int error)
{
	static struct log_limit limit;
	char name[FS_PROCESS_BYTES + 1];
	CLEANUP(buffer_deinit) struct buffer path = {};
	int rc =
		fs_display_path(kv_newest(d->common->kv), s->search.ino, &path);

	caller_name(s->search.process, name, sizeof name);
	log_limit_warn(&limit, clock_ms(),
		       "a program has locked a directory, but %s; its calls in "
		       "the tree fail until it unlocks, so start it again "
		       "later: pid=%d process=%s path=%s",
		       error == EAGAIN
			       ? "another node has that lock"
			       : "the cluster has not granted that lock",
		       (int)s->search.process, name,
		       rc == 0 ? buffer_text(&path) : "?");
}

/* DK4. Return the index from which on a thread of the caller or the opener may have read under
 * this lock without a look, or UINT64_MAX. */
static uint64_t first_unseen_read(const struct open_directory *o,
				  const struct inquiry *q)
{
	uint64_t first = UINT64_MAX;

	for (size_t i = 0; i < THREADS; i++) {
		const struct thread_credit *c = &o->all->credits[i];

		if (c->skipped_ms >= o->free.ms &&
		    (c->process == q->process ||
		     c->process == o->search.process)) {
			first = MIN(first, c->skipped_index);
		}
	}
	return MAX(first, o->free.index);
}

/* Return the error that refuses the lock, or 0 if it is worth a call. The mutex is held. */
static int obstacle(const struct open_directory *o, const struct inquiry *q,
		    uint64_t read_index)
{
	if (read_index != UINT64_MAX &&
	    (o->used_index > read_index || o->error == EAGAIN)) {
		return EAGAIN;
	}
	switch (o->error) {
	case EAGAIN:
		return q->use->waits_for_holder ? 0 : EAGAIN;
	case EROFS:
	case ETIMEDOUT:
		return q->use->waits_for_quorum ? 0 : EROFS;
	default:
		return o->error;
	}
}

/* No thread may skip its next look, because it may be of the family. */
static void forgive_debts(struct directory_locks *d)
{
	for (size_t i = 0; i < THREADS; i++) {
		d->credits[i].debt_ms = 0;
	}
}

/* The next poll finds out whether an earlier holder here has unlocked. The mutex is held. */
static void note_new_lock(struct directory_locks *d)
{
	forgive_debts(d);
	d->poll_ms = 0;
	start_polling(d);
}

/* DK1 and DK2. A refusal is not EAGAIN, because a retry under the same lock fails again. */
static int admit_under(struct directory_locks *d, const struct inquiry *q,
		       const struct sighting *s)
{
	enum fs_lock_type type = type_of(&s->search);
	int verdict = EINPROGRESS, error = 0;
	struct open_directory *o;

	pthread_mutex_lock(&d->mutex);
	o = find(d, s->id);
	if (o == nullptr || o->is_calling) {
		pthread_mutex_unlock(&d->mutex);
		return EINPROGRESS;
	}
	o->search = s->search;
	o->passes++;
	if (o->refusal != 0 || o->held >= type) {
		verdict = o->refusal;
	} else {
		uint64_t read_index = first_unseen_read(o, q);

		note_new_lock(d);
		error = obstacle(o, q, read_index);
		set_refusal(o, error == EAGAIN ? ENOLCK : error);
		if (error == 0) {
			set_lock(o, type, q->use->uid,
				 read_index == UINT64_MAX);
		}
	}
	pthread_mutex_unlock(&d->mutex);
	if (error != 0) {
		log_refusal(d, s, error);
	}
	return verdict;
}

/* Locks are taken in the order of their opens, as the program has probably done. */
static int inquire(struct directory_locks *d, struct inquiry *q)
{
	int verdict = 0;

	q->process = caller_process(q->use->thread);
	find_locks(d, q);
	for (size_t i = 0; i < q->count && verdict == 0; i++) {
		struct sighting *s = &q->sightings[i];

		if (s->search.lock.is_held && representative(q, s) == s) {
			q->cost_ms = 0;
			verdict = admit_under(d, q, s);
		}
	}
	mem_free(q->sightings);
	return verdict;
}

static struct thread_credit *credit_of(struct directory_locks *d, pid_t thread)
{
	struct thread_credit *c = &d->credits[(size_t)thread % THREADS];

	if (c->thread != thread) {
		c->thread = thread;
		c->debt_ms = c->skipped_ms = c->stranger_ms = 0;
	}
	return c;
}

/* The next poll shows that this read was under no lock, so that a later one is not refused. */
static void skip_look(struct directory_locks *d, struct thread_credit *c,
		      uint64_t now_ms)
{
	if (c->skipped_ms == 0) {
		c->skipped_index = kv_applied(d->common->kv);
	}
	c->skipped_ms = now_ms;
	if (!atomic_exchange(&d->has_skipped, true)) {
		pthread_mutex_lock(&d->mutex);
		start_polling(d);
		pthread_mutex_unlock(&d->mutex);
	}
}

int directory_locks_admit(struct directory_locks *d,
			  const struct directory_use *use)
{
	struct thread_credit *c = credit_of(d, use->thread);
	uint64_t now_ms = clock_ms();
	struct inquiry q;
	int verdict;

	if (!use->is_change && c->debt_ms > now_ms + CREDIT_MS) {
		skip_look(d, c, now_ms);
		return 0;
	}
	q = (struct inquiry){
		.use = use, .began = now(d), .cost_ms = LISTING_COST_MS};
	if (now_ms < c->stranger_ms + STRANGER_MS) {
		q.stranger_ms = c->stranger_ms;
	}
	verdict = inquire(d, &q);
	c->process = q.process;
	if (q.has_looked_for_heir && !q.has_descriptor) {
		c->stranger_ms = now_ms;
	}
	if (verdict != EINPROGRESS) {
		c->skipped_ms = 0;
	}
	if (q.cost_ms == 0) {
		c->debt_ms = 0;
	} else if (!use->is_change) {
		c->debt_ms = MAX(c->debt_ms, now_ms) + q.cost_ms;
	}
	return verdict;
}

bool directory_locks_may_exist(const struct directory_locks *d)
{
	return d->count > 0;
}

/* DK4. A snapshot may have changed anything. */
static void on_notification(void *context, uint64_t index, struct bytes encoded)
{
	struct directory_locks *d = context;
	struct fs_notification n = {};

	if (d->count == 0 ||
	    (encoded.size > 0 && (fs_notification_decode(encoded, &n) != 0 ||
				  n.kind != FS_NOTIFICATION_LOCKS))) {
		return;
	}
	pthread_mutex_lock(&d->mutex);
	for (struct open_directory *o = d->by_id; o != nullptr;
	     o = o->hh.next) {
		if (encoded.size == 0 || o->search.ino == n.ino) {
			o->used_index = index;
		}
	}
	pthread_mutex_unlock(&d->mutex);
}

/* --- Open directories ----------------------------------------------------- */

/* The mutex is held. */
static struct open_directory *add(struct directory_locks *d,
				  struct handle *handle)
{
	struct open_directory *o = mem_zalloc(sizeof *o);

	o->all = d;
	o->handle = handle;
	o->id = handle->id;
	o->free = now(d);
	o->search = (struct flock_search){
		.process = handle->process,
		.connection = fuse_connection_of(&d->common->watch.mount),
		.ino = handle->inode->ino,
		.since_ms = clock_ms()};
	HASH_ADD(hh, d->by_id, id, sizeof o->id, o);
	d->count++;
	return o;
}

void directory_locks_open(struct directory_locks *d, struct handle *handle,
			  int flags)
{
	bool is_listing = (flags & O_NONBLOCK) && (flags & O_DIRECTORY);

	if (handle->process <= 0) {
		return;
	}
	pthread_mutex_lock(&d->mutex);
	add(d, handle)->is_listing = is_listing;
	pthread_mutex_unlock(&d->mutex);
	if (!is_listing) {
		forgive_debts(d);
	}
}

/* While a call or a twin needs the handle, the poll removes it later. */
void directory_locks_close(struct directory_locks *d, struct handle *handle)
{
	struct open_directory *o;
	bool is_known;

	pthread_mutex_lock(&d->mutex);
	o = find(d, handle->id);
	is_known = o != nullptr;
	if (is_known) {
		o->is_closed = true;
		remove_if_unused(o);
	}
	pthread_mutex_unlock(&d->mutex);
	if (!is_known) {
		handle_unuse(d->handles, handle);
	}
}

/* --- Life cycle ----------------------------------------------------------- */

struct directory_locks *directory_locks_new(struct mount_common *common,
					    struct handles *handles,
					    struct locker *locker)
{
	struct directory_locks *d = mem_zalloc(sizeof *d);

	d->common = common;
	d->handles = handles;
	d->locker = locker;
	d->poll.run = poll_run;
	pthread_mutex_init(&d->mutex, nullptr);
	kv_watch(common->kv, on_notification, d);
	return d;
}

/* An exclusive lock that is dormant counts as shared, so its next use asks for it again. */
static enum fs_lock_type restored_type(const struct open_directory *o)
{
	const struct directory_locks *d = o->all;
	struct fs_lock reader = {
		.type = FS_SHARED, .flags = FS_LOCK_FLOCK, .last = FS_LOCK_END};
	struct fs_lock writer;

	if (locker_fence(d->locker, o->search.ino, o->id) == 0) {
		return FS_UNLOCKED;
	}
	return fs_lock_test(kv_newest(d->common->kv), o->search.ino, &reader,
			    &writer) == 0 &&
			       writer.type == FS_EXCLUSIVE &&
			       writer.handle == o->id &&
			       strcmp(writer.node, d->common->node_name) == 0
		       ? FS_EXCLUSIVE
		       : FS_SHARED;
}

void directory_locks_restore(struct directory_locks *d)
{
	struct handle *handle;

	LIST_FOREACH (handle, &d->handles->all, all_link) {
		struct open_directory *o;
		uint32_t taker;

		if (!handle->is_dir || handle->process <= 0) {
			continue;
		}
		pthread_mutex_lock(&d->mutex);
		o = add(d, handle);
		pthread_mutex_unlock(&d->mutex);
		o->refusal = handle->is_shut_out ? ENOLCK : 0;
		o->is_granted = o->was_locked = locker_uses_handle(
			d->locker, o->search.ino, o->id, &taker);
		o->held = restored_type(o);
	}
	pthread_mutex_lock(&d->mutex);
	if (d->count > 0) {
		start_polling(d);
	}
	pthread_mutex_unlock(&d->mutex);
}

/* The handles end with the mount. */
void directory_locks_free(struct directory_locks *d)
{
	struct open_directory *o = d->by_id;

	kv_unwatch(d->common->kv, on_notification, d);
	HASH_CLEAR(hh, d->by_id);
	for (struct open_directory *next; o != nullptr; o = next) {
		next = o->hh.next;
		mem_free(o);
	}
	ancestry_forget(&d->ancestry);
	pthread_mutex_destroy(&d->mutex);
	mem_free(d);
}
