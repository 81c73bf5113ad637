/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/owners/foreign_owners.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>

#include "base/log_limit.h"
#include "base/mem.h"
#include "fs/mount/kernel/caller.h"
#include "fs/mount/owners/host_program.h"
#include "fs/status/owners/host_names.h"
#include "fs/tree/records/backlink.h"

enum { HOST_CHECK_MS = 10, GUEST_MEMORY_MS = 1000 };

struct foreign_owners {
	struct kv *kv;
	struct attr_cache *attrs;
	atomic_bool is_stale; /* the record may have changed */
	/* When the next look is due; UINT64_MAX: the record is empty. */
	_Atomic uint64_t due_ms;
	atomic_bool exist;
	pthread_mutex_t lock; /* protects all below */
	struct fs_owners record;
	struct host_names host;
	/* The last caller that was not of this machine, so that not each of its changes has to
	 * read its mounts. */
	pid_t guest;
	uint64_t guest_until_ms;
};

struct foreign_owners *foreign_owners_new(struct kv *kv,
					  struct attr_cache *attrs)
{
	struct foreign_owners *f = mem_zalloc(sizeof *f);

	f->kv = kv;
	f->attrs = attrs;
	f->is_stale = true;
	pthread_mutex_init(&f->lock, nullptr);
	return f;
}

void foreign_owners_free(struct foreign_owners *f)
{
	fs_owners_deinit(&f->record);
	host_names_deinit(&f->host);
	pthread_mutex_destroy(&f->lock);
	mem_free(f);
}

/* --- Which numbers are foreign -------------------------------------------- */

/* The lock is held. */
static bool is_foreign(const struct foreign_owners *f, fs_owner_id id)
{
	const struct fs_owner *local = host_names_find(&f->host, id);

	return local != nullptr && fs_owners_contradicts(&f->record, local);
}

/* The lock is held. */
static bool reload_record(struct foreign_owners *f)
{
	struct fs_owners record = {};

	if (!atomic_exchange(&f->is_stale, false)) {
		return false;
	}
	if (fs_owners_get(kv_newest(f->kv), &record) != 0) {
		fs_owners_deinit(&record);
		f->is_stale = true;
		return false;
	}
	fs_owners_deinit(&f->record);
	f->record = record;
	return true;
}

/* Until the end, due_ms makes other threads wait for the result. */
static void refresh(struct foreign_owners *f)
{
	bool has_changed, exist = false;

	pthread_mutex_lock(&f->lock);
	f->due_ms = 0;
	has_changed = reload_record(f);
	has_changed |= host_names_refresh(&f->host);
	if (has_changed) {
		for (size_t i = 0; i < f->record.count && !exist; i++) {
			exist = is_foreign(f, f->record.at[i].id);
		}
		f->exist = exist;
	}
	f->due_ms =
		f->record.count > 0 ? clock_ms() + HOST_CHECK_MS : UINT64_MAX;
	pthread_mutex_unlock(&f->lock);
	if (exist) {
		attr_cache_revoke_all(f->attrs);
	}
}

void foreign_owners_on_notification(struct foreign_owners *f,
				    const struct fs_notification *notification)
{
	if (notification == nullptr ||
	    notification->kind == FS_NOTIFICATION_OWNERS) {
		f->is_stale = true;
	}
}

bool foreign_owners_exist(struct foreign_owners *f)
{
	uint64_t due_ms = f->is_stale ? 0 : f->due_ms;

	if (due_ms != UINT64_MAX && clock_ms() >= due_ms) {
		refresh(f);
	}
	return f->exist;
}

bool foreign_owners_has(struct foreign_owners *f, fs_owner_id id)
{
	bool has;

	pthread_mutex_lock(&f->lock);
	has = is_foreign(f, id);
	pthread_mutex_unlock(&f->lock);
	return has;
}

/* --- Refusals ------------------------------------------------------------- */

static void log_refusal(struct foreign_owners *f, pid_t caller, uint64_t ino,
			struct bytes name, const char *problem)
{
	static struct log_limit limit;
	char process[FS_PROCESS_BYTES + 1];
	CLEANUP(buffer_deinit) struct buffer path = {};

	caller_name(caller, process, sizeof process);
	if (fs_path(kv_newest(f->kv), ino, name, &path) != 0) {
		buffer_printf(&path, "a file without a path");
	}
	(void)log_limit_warn(&limit, clock_ms(),
			     "refused %s to process %d (%s): %s",
			     buffer_text(&path), caller, process, problem);
}

void foreign_owners_log(struct foreign_owners *f, pid_t caller, uint64_t ino,
			fs_owner_id id)
{
	CLEANUP(fs_owners_deinit) struct fs_owners claims = {};
	CLEANUP(buffer_deinit) struct buffer problem = {};

	pthread_mutex_lock(&f->lock);
	(void)!host_names_claim(&f->host, &f->record, id, &claims, &problem);
	pthread_mutex_unlock(&f->lock);
	log_refusal(f, caller, ino, bytes_of("", 0), buffer_text(&problem));
}

/* --- Claims --------------------------------------------------------------- */

struct claiming {
	struct foreign_owners *owners;
	bool is_fresh;
	struct fs_owners claims;
	struct buffer problem;
	int rc;
};

static bool is_recorded(struct foreign_owners *f, fs_owner_id id)
{
	bool is;

	(void)foreign_owners_exist(f);
	pthread_mutex_lock(&f->lock);
	is = fs_owners_find(&f->record, id).count > 0;
	pthread_mutex_unlock(&f->lock);
	return is;
}

/* A user that useradd has just made must not get a file without a record. */
static void on_id(void *context, fs_owner_id id)
{
	struct claiming *c = context;
	struct foreign_owners *f = c->owners;

	if (c->rc != 0 || host_names_is_exempt(id) ||
	    kv_level(f->kv) < FS_LEVEL_UNDO) {
		return;
	}
	if (!c->is_fresh && !is_recorded(f, id)) {
		refresh(f);
		c->is_fresh = true;
	}
	pthread_mutex_lock(&f->lock);
	c->rc = host_names_claim(&f->host, &f->record, id, &c->claims,
				 &c->problem);
	pthread_mutex_unlock(&f->lock);
}

static bool is_guest(struct foreign_owners *f, pid_t caller)
{
	bool is;

	pthread_mutex_lock(&f->lock);
	is = f->guest == caller && clock_ms() < f->guest_until_ms;
	pthread_mutex_unlock(&f->lock);
	if (is || host_program_is(caller)) {
		return is;
	}
	pthread_mutex_lock(&f->lock);
	f->guest = caller;
	f->guest_until_ms = clock_ms() + GUEST_MEMORY_MS;
	pthread_mutex_unlock(&f->lock);
	return true;
}

int foreign_owners_claim(struct foreign_owners *f, pid_t caller,
			 const struct fs_op *op, struct buffer *claims)
{
	struct claiming c = {.owners = f};

	fs_owners_of_op(op, on_id, &c);
	if (c.rc == 0 && c.claims.count == 0) {
		return 0;
	}
	if (is_guest(f, caller)) {
		c.rc = 0;
	} else if (c.rc == 0) {
		fs_owners_encode(&c.claims, claims);
	} else {
		log_refusal(f, caller, op->dir != 0 ? op->dir : op->ino,
			    op->dir != 0 ? op->name : bytes_of("", 0),
			    buffer_text(&c.problem));
	}
	fs_owners_deinit(&c.claims);
	buffer_deinit(&c.problem);
	return -c.rc;
}
