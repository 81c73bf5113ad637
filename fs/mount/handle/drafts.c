/* SPDX-License-Identifier: Apache-2.0 */
/* A token is TOKEN_PREFIX, the id of the handle and a random number, both in hex.
 * The id finds the draft. The random number keeps others from making a file of that
 * name beforehand, for which the kernel would refuse the mknod(2). */
#include "fs/mount/handle/drafts.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <uthash.h>

#include "base/limits.h"
#include "base/mem.h"
#include "fs/status/local/holdings.h"

#define TOKEN_PREFIX ".raftfs-draft-"

enum { PREFIX_BYTES = sizeof TOKEN_PREFIX - 1, TOKEN_DIGITS = 48 };

static_assert(PREFIX_BYTES + TOKEN_DIGITS < RAFTFS_TOKEN_BYTES, "and a NUL");

struct draft {
	uint64_t handle;
	uint32_t uid;
	uint64_t held_bytes; /* what its user is charged for it (DR3) */
	char token[RAFTFS_TOKEN_BYTES];
	struct buffer content;
	struct draft_permit permit; /* dir 0: there is none */
	UT_hash_handle hh;
};

struct drafts {
	pthread_mutex_t lock;
	struct draft *all; /* uthash by handle */
};

/* --- One draft, which is not in the table --------------------------------- */

static struct draft *draft_new(struct draft_caller caller)
{
	struct draft *draft = mem_zalloc(sizeof *draft);
	uint64_t secret[2];

	/* Up to 256 bytes, getrandom() is never short or interrupted. */
	CHECK(getrandom(secret, sizeof secret, 0) == sizeof secret);
	draft->handle = caller.handle;
	draft->uid = caller.uid;
	snprintf(draft->token, sizeof draft->token,
		 TOKEN_PREFIX "%016" PRIx64 "%016" PRIx64 "%016" PRIx64,
		 caller.handle, secret[0], secret[1]);
	return draft;
}

static void draft_free(struct draft *draft)
{
	if (draft == nullptr) {
		return;
	}
	if (draft->held_bytes > 0) {
		holding_release(HOLDING_DRAFT_BYTES, draft->uid,
				draft->held_bytes);
	}
	buffer_deinit(&draft->content);
	mem_free(draft);
}

static int draft_append(struct draft *draft, size_t offset, struct bytes part)
{
	uint64_t cost =
		part.size + (draft->held_bytes == 0 ? sizeof *draft : 0);

	if (offset != draft->content.size) {
		return ENODATA;
	}
	if (offset + part.size > LIMIT_WRITE_BYTES) {
		return EFBIG;
	}
	if (cost > 0 && !holding_take(HOLDING_DRAFT_BYTES, draft->uid, cost)) {
		return ENOBUFS;
	}
	draft->held_bytes += cost;
	buffer_append_bytes(&draft->content, part);
	return 0;
}

static int give_content(struct draft *draft, size_t size,
			struct buffer *content)
{
	if (draft == nullptr || draft->content.size != size) {
		return ENODATA;
	}
	buffer_deinit(content);
	*content = draft->content;
	draft->content = (struct buffer){};
	return 0;
}

/* --- The table ------------------------------------------------------------ */

/* With the lock held. */
static struct draft *find(const struct drafts *d, uint64_t handle)
{
	struct draft *draft;

	HASH_FIND(hh, d->all, &handle, sizeof handle, draft);
	return draft;
}

/* Put `next` in the place of the handle's draft, and return that. Either may be
 * nullptr. */
static struct draft *exchange(struct drafts *d, uint64_t handle,
			      struct draft *next)
{
	struct draft *draft;

	pthread_mutex_lock(&d->lock);
	draft = find(d, handle);
	if (draft != nullptr) {
		HASH_DEL(d->all, draft);
	}
	if (next != nullptr) {
		HASH_ADD(hh, d->all, handle, sizeof next->handle, next);
	}
	pthread_mutex_unlock(&d->lock);
	return draft;
}

struct drafts *drafts_new(void)
{
	struct drafts *d = mem_zalloc(sizeof *d);

	pthread_mutex_init(&d->lock, nullptr);
	holding_set_limits(HOLDING_DRAFT_BYTES,
			   (struct holding_limits){LIMIT_DRAFT_BYTES,
						   LIMIT_DRAFT_USER_BYTES,
						   LIMIT_DRAFT_RESERVE_BYTES});
	return d;
}

void drafts_free(struct drafts *d)
{
	while (d->all != nullptr) {
		drafts_discard(d, d->all->handle);
	}
	pthread_mutex_destroy(&d->lock);
	mem_free(d);
}

int drafts_add(struct drafts *d, struct draft_caller caller, size_t offset,
	       struct bytes part, char token[RAFTFS_TOKEN_BYTES])
{
	struct draft *draft = exchange(d, caller.handle, nullptr);
	int error;

	if (offset == 0) {
		draft_free(draft);
		draft = draft_new(caller);
	}
	error = draft != nullptr ? draft_append(draft, offset, part) : ENODATA;
	if (error == 0) {
		memcpy(token, draft->token, sizeof draft->token);
		draft = exchange(d, caller.handle, draft);
	}
	draft_free(draft);
	return error;
}

void drafts_discard(struct drafts *d, uint64_t handle)
{
	draft_free(exchange(d, handle, nullptr));
}

int drafts_take(struct drafts *d, uint64_t handle, size_t size,
		struct buffer *content)
{
	struct draft *draft = exchange(d, handle, nullptr);
	int error = give_content(draft, size, content);

	draft_free(draft);
	return error;
}

/* --- Permits -------------------------------------------------------------- */

bool drafts_is_token(const char *name)
{
	return strncmp(name, TOKEN_PREFIX, PREFIX_BYTES) == 0 &&
	       strspn(name + PREFIX_BYTES, "0123456789abcdef") ==
		       TOKEN_DIGITS &&
	       name[PREFIX_BYTES + TOKEN_DIGITS] == '\0';
}

static uint64_t handle_of(const char *token)
{
	char digits[16 + 1] = "";

	memcpy(digits, token + PREFIX_BYTES, sizeof digits - 1);
	return strtoull(digits, nullptr, 16);
}

int drafts_permit(struct drafts *d, const char *token,
		  const struct draft_permit *permit)
{
	struct draft *draft;
	int error = ENODATA;

	CHECK(drafts_is_token(token));
	pthread_mutex_lock(&d->lock);
	draft = find(d, handle_of(token));
	if (draft != nullptr && draft->uid == permit->uid &&
	    strcmp(draft->token, token) == 0) {
		draft->permit = *permit;
		error = 0;
	}
	pthread_mutex_unlock(&d->lock);
	return error;
}

static int check_permit(const struct draft_permit *permit, uint32_t uid,
			uint64_t now_ms)
{
	if (permit->dir == 0 || permit->uid != uid) {
		return EACCES;
	}
	return now_ms > permit->given_ms + LIMIT_PERMIT_MS ? ENODATA : 0;
}

int drafts_take_permitted(struct drafts *d, struct draft_caller caller,
			  size_t size, uint64_t now_ms, struct buffer *content,
			  struct draft_permit *permit)
{
	struct draft *draft = exchange(d, caller.handle, nullptr);
	int error = ENODATA;

	if (draft != nullptr) {
		*permit = draft->permit;
		error = check_permit(permit, caller.uid, now_ms);
	}
	if (error == 0) {
		error = give_content(draft, size, content);
	}
	draft_free(draft);
	return error;
}
