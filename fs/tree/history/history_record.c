/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/history/history_record.h"

#include <string.h>
#include <sys/param.h>

#include "fs/tree/records/dentry.h"
#include "fs/tree/records/record.h"

enum { NUMBER_BYTES = 8, CLOCK_BYTES = 8, VERSION_COST = 192 };

/* --- Keys ----------------------------------------------------------------- */

static struct bytes append(struct history_key *key, struct bytes more)
{
	CHECK(more.size <= sizeof key->data - key->size);
	memcpy(key->data + key->size, more.data, more.size);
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

struct bytes history_key_chain(struct history_key *key, struct bytes object)
{
	history_key(key, HISTORY_CHAIN);
	return append(key, object);
}

struct bytes history_key_version(struct history_key *key, struct bytes object,
				 uint64_t revision)
{
	history_key(key, HISTORY_VERSION);
	append(key, object);
	append(key, bytes_of("", 1));
	return history_key_add(key, revision);
}

struct bytes history_key_owned(struct history_key *key, uint32_t uid,
			       uint64_t place)
{
	history_key_number(key, HISTORY_OWNED, uid);
	return history_key_add(key, place);
}

int history_key_listing(struct history_key *key, struct bytes object,
			uint64_t revision, struct bytes body)
{
	struct dentry entry;
	int rc = dentry_of_name(body, &entry);

	if (rc == 0) {
		history_key_number(key, HISTORY_LISTING, key_first(object));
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
	struct buffer value = {};
	int rc = record_get(r, key, 1, &value, -ENOENT);

	if (rc == 0) {
		rc = history_record_decode(buffer_bytes(&value), fields, size,
					   nullptr);
	}
	buffer_deinit(&value);
	return rc;
}

void history_record_put(struct kv_batch *b, struct bytes key,
			const void *fields, size_t size, struct bytes body)
{
	struct buffer value = {};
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
	buffer_deinit(&value);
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

static size_t summary_size(bool has_clock)
{
	return has_clock ? sizeof(struct history_summary)
			 : offsetof(struct history_summary, clock_s);
}

int history_summary_get(struct kv_reader *r, struct history_summary *s)
{
	struct buffer value = {};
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
		rc = history_record_decode(
			buffer_bytes(&value), s,
			summary_size(value.size >= NUMBER_BYTES + sizeof *s),
			nullptr);
	}
	buffer_deinit(&value);
	if (s->interval_s == 0 || s->oldest > s->newest + 1) {
		return -EUCLEAN;
	}
	return rc == -ENOENT ? 0 : rc;
}

void history_summary_put(struct kv_batch *b, const struct history_summary *s)
{
	struct history_key key;

	history_record_put(b, history_key(&key, HISTORY_SUMMARY), s,
			   summary_size(s->clock_s != 0), bytes_of(nullptr, 0));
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

int history_time_get(struct kv_reader *r, const struct history_summary *s,
		     uint64_t revision, struct history_time *time)
{
	struct buffer value = {};
	struct history_key key;
	int rc;

	if (revision < s->oldest || revision > s->newest + 1) {
		return -ERANGE;
	}
	if (revision > s->newest) {
		*time = (struct history_time){s->since_s, s->clock_s,
					      s->stretch};
		return s->since_s == HISTORY_UNKNOWN_S ? -ERANGE : 0;
	}
	*time = (struct history_time){};
	rc = record_get(r, history_key_number(&key, HISTORY_REVISION, revision),
			2 * (size_t)NUMBER_BYTES, &value, -EUCLEAN);
	if (rc == 0) {
		time->since_s = (int64_t)get_le64(value.data + NUMBER_BYTES);
	}
	if (rc == 0 && value.size >= 2 * NUMBER_BYTES + CLOCK_BYTES) {
		const uint8_t *clock = value.data + value.size - CLOCK_BYTES;

		time->clock_s = get_le32(clock);
		time->stretch = revision - MIN(get_le32(clock + 4), revision);
	}
	buffer_deinit(&value);
	return rc;
}

/* A stretch that begins further back than a revision can be read may be cut short. */
void history_time_put(struct kv_batch *b, uint64_t revision,
		      const struct history_time *time, struct bytes mark)
{
	uint8_t clock[CLOCK_BYTES];
	struct buffer body = {};
	struct history_key key;

	buffer_append_bytes(&body, mark);
	if (time->clock_s != 0) {
		put_le32(clock, (uint32_t)MIN(time->clock_s, UINT32_MAX));
		put_le32(clock + 4, (uint32_t)MIN(revision - time->stretch,
						  LIMIT_HISTORY_REVISIONS));
		buffer_append(&body, clock, sizeof clock);
	}
	history_record_put(b,
			   history_key_number(&key, HISTORY_REVISION, revision),
			   &time->since_s, sizeof time->since_s,
			   buffer_bytes(&body));
	buffer_deinit(&body);
}

int history_chain_get(struct kv_reader *r, struct bytes object,
		      struct chain *chain)
{
	struct history_key key;
	int rc;

	*chain = (struct chain){};
	rc = history_record_get(r, history_key_chain(&key, object), chain,
				sizeof *chain);
	return rc == -ENOENT ? 0 : rc;
}

int history_version_get(struct kv_reader *r, struct bytes object,
			uint64_t revision, struct version *version,
			struct buffer *body)
{
	struct history_key key;
	int rc;

	history_key_version(&key, object, revision);
	rc = history_record_seek(r, &key, key.size - NUMBER_BYTES, version,
				 sizeof *version, body);
	return rc == 0 && version->xattr_bytes > body->size ? -EUCLEAN : rc;
}

int history_version_at(struct kv_reader *r, struct bytes object,
		       uint64_t revision, struct version *version,
		       struct buffer *body)
{
	struct buffer value = {};
	struct history_key key;
	int rc = record_get(r, history_key_version(&key, object, revision), 1,
			    &value, -EUCLEAN);

	if (rc == 0) {
		rc = history_record_decode(buffer_bytes(&value), version,
					   sizeof *version, body);
	}
	buffer_deinit(&value);
	return rc;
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
