/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/apply/session.h"

#include "base/limits.h"

/* Results lie in [low, low + LIMIT_WINDOW_PROPOSALS), because every number is
 * below that limit for the low that came with it (command_decode), and low only
 * rises. So this removes at most one window of keys. */
static void forget_results(struct kv_batch *b, const struct session *s,
			   uint64_t below)
{
	uint64_t end = s->low + LIMIT_WINDOW_PROPOSALS;

	for (uint64_t n = s->low; n < below && n < end; n++) {
		struct record_key key = record_result(s->id, n);

		kv_remove(b, record_bytes(&key));
	}
}

int session_check(struct kv_batch *b, const struct kv_command *c,
		  enum session_verdict *verdict, struct buffer *result)
{
	struct session s;
	int rc = session_load(&b->reader, c->session, &s);

	if (rc == STATUS_NOT_FOUND) {
		*verdict = SESSION_ENDED;
		return 0;
	}
	if (rc != 0) {
		return rc;
	}
	if (c->low > s.low) {
		forget_results(b, &s, c->low);
		s.low = c->low;
		session_stage(b, &s);
	}
	if (c->number < s.low) {
		*verdict = SESSION_OLD;
		return 0;
	}
	rc = result_load(&b->reader, c->session, c->number, result);
	if (rc != 0 && rc != STATUS_NOT_FOUND) {
		return rc;
	}
	*verdict = rc == 0 ? SESSION_SETTLED : SESSION_NEW;
	return 0;
}

void session_store(struct kv_batch *b, const struct kv_command *c,
		   struct bytes result)
{
	struct record_key key = record_result(c->session, c->number);

	CHECK(result.size <= LIMIT_RESULT_BYTES);
	kv_put(b, record_bytes(&key), result);
}

static void remove_session(struct kv_batch *b, const struct kv_at *at,
			   struct session *s)
{
	struct record_key key = record_session(s->id);

	if (at->level >= KV_LEVEL_KEPT_SESSIONS) {
		s->ended_ns = kv_at_stamp_ns(at);
		kept_session_stage(b, s);
	} else {
		forget_results(b, s, UINT64_MAX);
	}
	kv_remove(b, record_bytes(&key));
}

struct find {
	const struct session_owner *owner;
	struct session found;
};

static bool find_visit(void *context, const struct session *s)
{
	struct find *f = context;

	if (s->owner.incarnation != f->owner->incarnation) {
		return true;
	}
	f->found = *s; /* SE3: there is only one */
	return false;
}

/* Compare two openings of one node. */
static bool is_earlier(const struct session_owner *a,
		       const struct session_owner *b)
{
	return a->boot < b->boot ||
	       (a->boot == b->boot && a->opening < b->opening);
}

int session_open(struct kv_batch *b, const struct kv_at *at,
		 const struct session_owner *owner,
		 struct session_change *change)
{
	struct find f = {.owner = owner};
	const struct session_owner *had = &f.found.owner;
	struct session s = {.id = at->index, .owner = *owner, .low = 1};
	int rc = session_each(&b->reader, find_visit, &f);

	*change = (struct session_change){};
	if (rc != 0) {
		return rc;
	}
	if (f.found.id != 0) {
		if (had->boot == owner->boot &&
		    had->opening == owner->opening) {
			change->opened = f.found.id;
			return 0;
		}
		if (is_earlier(owner, had)) {
			change->outdated_by = had->boot;
			return 0;
		}
		remove_session(b, at, &f.found);
		change->ended = f.found.id;
	}
	session_stage(b, &s);
	change->opened = s.id;
	return 0;
}

int session_end(struct kv_batch *b, const struct kv_at *at,
		struct session_change *change)
{
	struct session s;
	int rc = session_load(&b->reader, at->session, &s);

	*change = (struct session_change){};
	if (rc == STATUS_NOT_FOUND) {
		return 0;
	}
	if (rc == 0) {
		remove_session(b, at, &s);
		change->ended = s.id;
	}
	return rc;
}

/* --- Forgetting (SE5) ----------------------------------------------------- */

struct search {
	const struct kv_command *opening;
	uint64_t now_ns;
	struct buffer *ids;
};

static bool add_if_forgotten(void *context, const struct session *s)
{
	struct search *f = context;
	const struct kv_command *c = f->opening;
	bool is_unwanted = s->owner.incarnation == c->owner.incarnation &&
			   is_earlier(&s->owner, &c->owner) &&
			   (c->keeps_from == 0 || s->id < c->keeps_from);
	uint64_t ended_ns = age_stamp_ns(f->now_ns, s->ended_ns);
	bool is_old = f->now_ns > ended_ns &&
		      f->now_ns - ended_ns > LIMIT_KEPT_SESSION_MS * 1000000ULL;

	if (is_unwanted || is_old) {
		put_le64(buffer_reserve(f->ids, sizeof s->id), s->id);
		buffer_grow(f->ids, sizeof s->id);
	}
	return true;
}

static bool pass_result(void *context, struct bytes key, struct bytes)
{
	if (key.size == RECORD_KEY_BYTES) {
		*(uint64_t *)context = get_be64(key.data + key.size - 8) + 1;
	}
	return true;
}

/* One entry may forget many sessions, so it does not remove a whole window of
 * keys for each. The scan begins at low, above the keys that were removed. */
static int remove_kept(struct kv_batch *b, const struct session *s)
{
	struct record_key key = record_kept_session(s->id);
	struct record_key first = record_result(s->id, s->low);
	uint64_t end = 0;
	int rc = kv_scan(&b->reader, record_bytes(&first),
			 bytes_of(first.data, first.size - sizeof s->low),
			 pass_result, &end);

	forget_results(b, s, end);
	kv_remove(b, record_bytes(&key));
	return rc;
}

int session_forget(struct kv_batch *b, const struct kv_command *opening,
		   uint64_t now_ns, struct buffer *ids)
{
	struct search f = {opening, now_ns, ids};
	struct session s;
	size_t at = ids->size;
	int rc = kept_session_each(&b->reader, add_if_forgotten, &f);

	for (; at < ids->size && rc == 0; at += sizeof s.id) {
		rc = kept_session_load(&b->reader, get_le64(ids->data + at),
				       &s);
		if (rc == 0) {
			rc = remove_kept(b, &s);
		}
	}
	return rc;
}
