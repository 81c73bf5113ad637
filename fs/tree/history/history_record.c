/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/history/history_record.h"

#include <string.h>
#include <sys/param.h>

#include "fs/tree/records/dentry.h"
#include "fs/tree/records/record.h"

enum { NUMBER_BYTES = 8, VERSION_COST = 192 };
/* In a full history, large pieces and minor versions keep so many eighths. */
enum { LARGE_EIGHTHS = 3, MINOR_EIGHTHS = 1 };

/* --- Keys ----------------------------------------------------------------- */

static struct bytes append(struct history_key *key, struct bytes more)
{
	CHECK(more.size <= sizeof key->data - key->size);
	if (more.size > 0) {
		memcpy(key->data + key->size, more.data, more.size);
	}
	key->size += more.size;
	return bytes_of(key->data, key->size);
}

struct bytes history_key(struct history_key *key, enum history_table table)
{
	const uint8_t head[HISTORY_TABLE_BYTES] = {KEY_HISTORY, (uint8_t)table};

	key->size = 0;
	return append(key, bytes_of(head, sizeof head));
}

struct bytes history_key_add(struct history_key *key, uint64_t number)
{
	uint8_t encoded[NUMBER_BYTES];

	put_be64(encoded, number);
	return append(key, bytes_of(encoded, sizeof encoded));
}

struct bytes history_key_number(struct history_key *key,
				enum history_table table, uint64_t number)
{
	history_key(key, table);
	return history_key_add(key, number);
}

struct bytes history_key_objects(struct history_key *key,
				 enum history_table table, struct bytes prefix)
{
	history_key(key, table);
	return append(key, prefix);
}

struct bytes history_key_chain(struct history_key *key, struct bytes object)
{
	return history_key_objects(key, HISTORY_CHAIN, object);
}

struct bytes history_key_version(struct history_key *key,
				 enum history_table table, struct bytes object,
				 uint64_t revision)
{
	history_key_objects(key, table, object);
	append(key, bytes_of("", 1));
	return history_key_add(key, revision);
}

int history_key_split(struct bytes key, struct bytes *object,
		      uint64_t *revision)
{
	enum { AROUND_BYTES = HISTORY_TABLE_BYTES + 1 + NUMBER_BYTES };

	if (key.size <= AROUND_BYTES + NUMBER_BYTES ||
	    key.size > AROUND_BYTES + KEY_BYTES_MAX) {
		return -EUCLEAN;
	}
	*object = bytes_of(key.data + HISTORY_TABLE_BYTES,
			   key.size - AROUND_BYTES);
	*revision = get_be64(key.data + key.size - NUMBER_BYTES);
	return 0;
}

struct bytes history_key_minor_queue(struct history_key *key, uint64_t revision,
				     struct bytes object)
{
	history_key_number(key, HISTORY_MINOR_QUEUE, revision);
	return append(key, object);
}

struct bytes history_key_owned(struct history_key *key, uint32_t uid,
			       uint64_t place)
{
	history_key_number(key, HISTORY_OWNED, uid);
	return history_key_add(key, place);
}

int history_key_listing(struct history_key *key, enum history_table table,
			struct bytes object, uint64_t revision,
			struct bytes body)
{
	struct dentry entry;
	int rc = dentry_of_name(body, &entry);

	if (rc == 0) {
		history_key_number(key, table, key_first(object));
		history_key_add(key, entry.cookie);
		history_key_add(key, revision);
	}
	return rc;
}

/* --- Records -------------------------------------------------------------- */

int history_record_decode(struct bytes value, void *fields, size_t size,
			  struct buffer *body)
{
	int rc = record_check(value, NUMBER_BYTES + size);

	if (rc != 0) {
		return rc;
	}
	for (size_t pos = 0; pos < size; pos += NUMBER_BYTES) {
		uint64_t number = get_le64(value.data + NUMBER_BYTES + pos);

		memcpy((uint8_t *)fields + pos, &number, sizeof number);
	}
	if (body != nullptr) {
		buffer_reset(body);
		buffer_append(body, value.data + NUMBER_BYTES + size,
			      value.size - NUMBER_BYTES - size);
	}
	return 0;
}

int history_record_get(struct kv_reader *r, struct bytes key, void *fields,
		       size_t size)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	int rc = record_get(r, key, 1, &value, -ENOENT);

	return rc != 0 ? rc
		       : history_record_decode(buffer_bytes(&value), fields,
					       size, nullptr);
}

void history_record_put(struct kv_batch *b, struct bytes key,
			const void *fields, size_t size, struct bytes body)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	uint8_t *at = buffer_reserve(&value, NUMBER_BYTES + size + body.size);

	put_le64(at, RECORD_VERSION);
	for (size_t pos = 0; pos < size; pos += NUMBER_BYTES) {
		uint64_t number;

		memcpy(&number, (const uint8_t *)fields + pos, sizeof number);
		put_le64(at + NUMBER_BYTES + pos, number);
	}
	buffer_grow(&value, NUMBER_BYTES + size);
	buffer_append_bytes(&value, body);
	kv_put(b, key, buffer_bytes(&value));
}

struct seek {
	struct history_key *key;
	void *fields;
	size_t size;
	struct buffer *body;
	int rc;
};

static bool on_first(void *context, struct bytes key, struct bytes value)
{
	struct seek *s = context;

	s->rc = -EUCLEAN;
	if (key.size == s->key->size) {
		memcpy(s->key->data, key.data, key.size);
		s->rc = history_record_decode(value, s->fields, s->size,
					      s->body);
	}
	return false;
}

int history_record_seek(struct kv_reader *r, struct history_key *key,
			size_t prefix_size, void *fields, size_t size,
			struct buffer *body)
{
	struct seek s = {key, fields, size, body, -ENOENT};
	struct history_key from = *key;
	int rc = kv_scan(r, bytes_of(from.data, from.size),
			 bytes_of(from.data, prefix_size), on_first, &s);

	return rc != 0 ? record_error(rc) : s.rc;
}

/* --- The tables ----------------------------------------------------------- */

/* Decode a record that lacks the fields of later levels. They stay as they are. */
static int decode_start(struct bytes value, void *fields, size_t size_min,
			size_t size)
{
	int rc = record_check(value, NUMBER_BYTES + size_min);

	return rc != 0 ? rc
		       : history_record_decode(
				 value, fields,
				 MIN(size, (value.size / NUMBER_BYTES - 1) *
						   NUMBER_BYTES),
				 nullptr);
}

int history_summary_get(struct kv_reader *r, struct history_summary *s)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct history_key key;
	int rc;

	*s = (struct history_summary){
		.days = LIMIT_HISTORY_DAYS,
		.versions_max = LIMIT_HISTORY_VERSIONS,
		.bytes_max = FS_HISTORY_TENTH,
		.interval_s = LIMIT_HISTORY_INTERVAL_S,
		.oldest = 1,
		.since_s = HISTORY_UNKNOWN_S,
		.start_s = HISTORY_UNKNOWN_S,
	};
	rc = record_get(r, history_key(&key, HISTORY_SUMMARY), 1, &value,
			-ENOENT);
	if (rc == 0) {
		rc = decode_start(buffer_bytes(&value), s,
				  offsetof(struct history_summary, clock_s),
				  sizeof *s);
	}
	if (s->minute.first_s == 0) {
		s->minute.first = s->newest;
		s->minute_first_ino = s->first_ino;
	}
	if (s->interval_s == 0 || s->oldest > s->newest + 1) {
		return -EUCLEAN;
	}
	return rc == -ENOENT ? 0 : rc;
}

void history_summary_put(struct kv_batch *b, const struct history_summary *s,
			 uint32_t level)
{
	size_t size = sizeof *s;
	struct history_key key;

	if (level < FS_LEVEL_UNDO) {
		size = s->clock_s != 0
			       ? offsetof(struct history_summary, minute)
			       : offsetof(struct history_summary, clock_s);
	}
	history_record_put(b, history_key(&key, HISTORY_SUMMARY), s, size,
			   bytes_of(nullptr, 0));
}

bool history_summary_is_on(const struct history_summary *s)
{
	return s->days > 0 && s->versions_max > 0 && s->bytes_max > 0;
}

uint64_t history_summary_limit(const struct history_summary *s,
			       uint64_t tree_bytes_max)
{
	return s->bytes_max == FS_HISTORY_TENTH ? tree_bytes_max / 10
						: s->bytes_max;
}

uint64_t history_summary_limit_now(const struct history_summary *s,
				   uint64_t tree_bytes_max)
{
	uint64_t limit = history_summary_limit(s, tree_bytes_max);

	return s->is_disk_low && limit > LIMIT_HISTORY_SQUEEZED_BYTES
		       ? LIMIT_HISTORY_SQUEEZED_BYTES
		       : limit;
}

static uint64_t rest(uint64_t limit, uint64_t used)
{
	return limit - MIN(limit, used);
}

struct history_rooms history_summary_rooms(const struct history_summary *s,
					   uint64_t tree_bytes_max)
{
	uint64_t limit = history_summary_limit_now(s, tree_bytes_max);
	uint64_t large_share = limit / 8 * LARGE_EIGHTHS;
	uint64_t minor_share = limit / 8 * MINOR_EIGHTHS;
	uint64_t minor = MIN(s->minor_bytes, minor_share);
	uint64_t ordinary = s->bytes - s->large_bytes - s->minor_bytes;

	return (struct history_rooms){
		.ordinary_bytes =
			limit - minor - MIN(s->large_bytes, large_share),
		.large_bytes = MAX(large_share, rest(limit, ordinary + minor)),
		.minor_bytes = MAX(minor_share,
				   rest(limit, ordinary + s->large_bytes)),
	};
}

int history_chain_decode(struct bytes value, struct chain *chain)
{
	*chain = (struct chain){};
	return decode_start(value, chain, offsetof(struct chain, minor_count),
			    sizeof *chain);
}

int history_chain_get(struct kv_reader *r, struct bytes object,
		      struct chain *chain)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct history_key key;
	int rc = record_get(r, history_key_chain(&key, object), 1, &value,
			    -ENOENT);

	*chain = (struct chain){};
	if (rc == 0) {
		rc = history_chain_decode(buffer_bytes(&value), chain);
	}
	return rc == -ENOENT ? 0 : rc;
}

void history_chain_put(struct kv_batch *b, struct bytes object,
		       const struct chain *chain)
{
	static const uint8_t zero[NUMBER_BYTES];
	size_t size = sizeof *chain;
	struct history_key key;

	if (chain->count == 0) {
		kv_remove(b, history_key_chain(&key, object));
		return;
	}
	while (size > offsetof(struct chain, minor_count) &&
	       memcmp((const uint8_t *)chain + size - sizeof zero, zero,
		      sizeof zero) == 0) {
		size -= sizeof zero;
	}
	history_record_put(b, history_key_chain(&key, object), chain, size,
			   bytes_of(nullptr, 0));
}

uint64_t history_chain_changed(const struct chain *chain)
{
	return MAX(chain->newest, chain->minor_newest);
}

int history_version_get(struct kv_reader *r, enum history_table table,
			struct bytes object, uint64_t revision,
			struct version *version, struct buffer *body)
{
	struct history_key key;
	int rc;

	history_key_version(&key, table, object, revision);
	rc = history_record_seek(r, &key, key.size - NUMBER_BYTES, version,
				 sizeof *version, body);
	return rc == 0 && body != nullptr && version->xattr_bytes > body->size
		       ? -EUCLEAN
		       : rc;
}

void history_version_put(struct kv_batch *b, enum history_table table,
			 struct bytes object, const struct version *version,
			 struct bytes body)
{
	struct history_key key;

	history_record_put(
		b, history_key_version(&key, table, object, version->revision),
		version, sizeof *version, body);
}

int history_version_at(struct kv_reader *r, struct bytes object,
		       uint64_t revision, struct version *version,
		       struct buffer *body)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct history_key key;
	int rc = record_get(
		r, history_key_version(&key, HISTORY_VERSION, object, revision),
		1, &value, -EUCLEAN);

	return rc != 0 ? rc
		       : history_record_decode(buffer_bytes(&value), version,
					       sizeof *version, body);
}

uint64_t history_version_cost(struct bytes object, size_t body_size)
{
	return VERSION_COST + 4 * object.size + body_size;
}

int history_share_get(struct kv_reader *r, uint64_t id, struct share *share)
{
	struct history_key key;

	return history_record_get(r,
				  history_key_number(&key, HISTORY_SHARE, id),
				  share, sizeof *share);
}
