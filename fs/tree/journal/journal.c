/* SPDX-License-Identifier: Apache-2.0 */
/* journal.c - the records of the journal.
 *
 *   j                              j slot
 *    0  1  version                  0  1  version     32  8  time
 *    4  4  part of the last event   1  1  kind        40  8  inode
 *    8  8  its index                2  2  type        48  8  directory
 *   16  8  first number             4  4  part        56  8  old directory
 *   24  8  next number              8  8  index       64  8  replaced inode
 *   32  8  first_pos               16  8  number      72  2  bytes of the path
 *   40  8  next_pos                24  8  pos         74  2  ... of the old one
 *                                  76  -  path, old path, origin
 *
 * The slots are a ring, so an event normally drops the oldest one without
 * reading or removing a key. The pos of an event is the total size of all
 * earlier events. The closes (closes.h) are a second such ring, under the
 * prefix q. */
#include "fs/tree/journal/journal.h"

#include "fs/tree/change.h"
#include "fs/tree/records/key.h"

enum { HEAD_BYTES = 48, EVENT_BYTES = 76, POS_POS = 24 };

struct head {
	struct fs_position last;
	struct fs_journal_span span;
	uint64_t first_pos; /* at most the pos of the first event */
	uint64_t next_pos;
};

static int head_get(struct kv_reader *r, enum key_prefix ring,
		    struct head *head)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key key;
	int rc =
		record_get(r, key_all(&key, ring), HEAD_BYTES, &value, -ENOENT);

	*head = (struct head){};
	if (rc == 0) {
		head->last.part = get_le32(value.data + 4);
		head->last.index = get_le64(value.data + 8);
		head->span.first = get_le64(value.data + 16);
		head->span.next = get_le64(value.data + 24);
		head->first_pos = get_le64(value.data + 32);
		head->next_pos = get_le64(value.data + 40);
	}
	if (head->span.next - head->span.first > LIMIT_JOURNAL_EVENTS) {
		rc = -EUCLEAN;
	}
	return rc == -ENOENT ? 0 : rc;
}

static void head_put(struct kv_batch *b, enum key_prefix ring,
		     const struct head *head)
{
	uint8_t value[HEAD_BYTES] = {RECORD_VERSION};
	struct key key;

	put_le32(value + 4, head->last.part);
	put_le64(value + 8, head->last.index);
	put_le64(value + 16, head->span.first);
	put_le64(value + 24, head->span.next);
	put_le64(value + 32, head->first_pos);
	put_le64(value + 40, head->next_pos);
	kv_put(b, key_all(&key, ring), bytes_of(value, sizeof value));
}

static struct bytes slot_key(struct key *key, enum key_prefix ring,
			     uint64_t number)
{
	return key_number(key, ring, number % LIMIT_JOURNAL_EVENTS);
}

/* --- Reading -------------------------------------------------------------- */

static int decode(struct bytes value, struct fs_event *event)
{
	const uint8_t *v = value.data;
	size_t path = get_le16(v + 72);
	size_t old_path = get_le16(v + 74);
	size_t end = EVENT_BYTES + path + old_path;

	if (end > value.size || path >= LIMIT_PATH_BYTES ||
	    old_path >= LIMIT_PATH_BYTES || v[1] < FS_EVENT_CREATE ||
	    v[1] > FS_EVENT_REPLACE) {
		return -EUCLEAN;
	}
	*event = (struct fs_event){
		.kind = (enum fs_event_kind)v[1],
		.type = get_le16(v + 2),
		.part = get_le32(v + 4),
		.index = get_le64(v + 8),
		.number = get_le64(v + 16),
		.time_ns = get_le64(v + 32),
		.ino = get_le64(v + 40),
		.dir = get_le64(v + 48),
		.old_dir = get_le64(v + 56),
		.replaced = get_le64(v + 64),
		.path = bytes_of(v + EVENT_BYTES, path),
		.old_path = bytes_of(v + EVENT_BYTES + path, old_path),
	};
	fs_origin_decode(bytes_of(v + end, value.size - end), &event->origin);
	return 0;
}

int journal_ring_span(struct kv_reader *r, enum key_prefix ring,
		      struct fs_journal_span *span)
{
	struct head head;
	int rc = head_get(r, ring, &head);

	*span = head.span;
	return rc;
}

int journal_ring_get(struct kv_reader *r, enum key_prefix ring, uint64_t number,
		     struct buffer *memory, struct fs_event *event)
{
	struct key key;
	int rc = record_get(r, slot_key(&key, ring, number), EVENT_BYTES,
			    memory, -ENOENT);

	if (rc == 0) {
		rc = decode(buffer_bytes(memory), event);
	}
	return rc == 0 && event->number != number ? -ENOENT : rc;
}

int fs_journal_span(struct kv_reader *r, struct fs_journal_span *span)
{
	return journal_ring_span(r, KEY_JOURNAL, span);
}

int fs_journal_get(struct kv_reader *r, uint64_t number, struct buffer *memory,
		   struct fs_event *event)
{
	return journal_ring_get(r, KEY_JOURNAL, number, memory, event);
}

int fs_journal_position(struct kv_reader *r, uint64_t number,
			struct fs_position *position)
{
	CLEANUP(buffer_deinit) struct buffer memory = {};
	struct fs_event event;
	int rc = fs_journal_get(r, number + 1, &memory, &event);
	bool is_last = rc != 0 || event.part == 1;

	if (rc == 0 || rc == -ENOENT) {
		rc = fs_journal_get(r, number, &memory, &event);
	}
	if (rc == 0) {
		position->index = event.index;
		position->part = is_last ? 0 : event.part;
	}
	return rc;
}

static bool is_after(const struct fs_event *event, struct fs_position p)
{
	return event->index > p.index ||
	       (event->index == p.index && p.part != 0 && event->part > p.part);
}

int fs_journal_find(struct kv_reader *r, struct fs_position position,
		    uint64_t *number)
{
	CLEANUP(buffer_deinit) struct buffer memory = {};
	struct fs_journal_span span;
	int rc = fs_journal_span(r, &span);
	uint64_t low = span.first, high = span.next;

	while (rc == 0 && low < high) {
		uint64_t middle = low + (high - low) / 2;
		struct fs_event event;

		rc = fs_journal_get(r, middle, &memory, &event);
		if (rc == 0 && is_after(&event, position)) {
			high = middle;
		} else {
			low = middle + 1;
		}
	}
	*number = low;
	return rc == 0 && low == span.first && low > 0 ? -ERANGE : rc;
}

/* --- Appending ------------------------------------------------------------ */

static void encode(const struct change *c, const struct head *head,
		   const struct fs_event *event, struct buffer *out)
{
	uint8_t origin[FS_ORIGIN_BYTES_MAX];
	uint8_t v[EVENT_BYTES] = {RECORD_VERSION, (uint8_t)event->kind};

	put_le16(v + 2, (uint16_t)event->type);
	put_le32(v + 4, head->last.part);
	put_le64(v + 8, head->last.index);
	put_le64(v + 16, head->span.next);
	put_le64(v + POS_POS, head->next_pos);
	put_le64(v + 32, c->at->time_ns);
	put_le64(v + 40, event->ino);
	put_le64(v + 48, event->dir);
	put_le64(v + 56, event->old_dir);
	put_le64(v + 64, event->replaced);
	put_le16(v + 72, (uint16_t)event->path.size);
	put_le16(v + 74, (uint16_t)event->old_path.size);
	buffer_append(out, v, sizeof v);
	buffer_append_bytes(out, event->path);
	buffer_append_bytes(out, event->old_path);
	buffer_append_bytes(out, fs_origin_encode(&c->op->origin, origin));
}

static bool may_be_too_large(const struct head *head)
{
	return head->next_pos - head->first_pos > LIMIT_JOURNAL_BYTES;
}

/* Enforce JO2. The largest event displaces about a hundred of the smallest. */
static int trim(struct change *c, enum key_prefix ring, struct head *head,
		struct buffer *memory)
{
	if (head->span.next - head->span.first > LIMIT_JOURNAL_EVENTS) {
		head->span.first++;
	}
	while (may_be_too_large(head)) {
		struct key key;
		struct bytes first = slot_key(&key, ring, head->span.first);
		int rc = record_get(c->r, first, EVENT_BYTES, memory, -EUCLEAN);

		if (rc != 0) {
			return rc;
		}
		head->first_pos = get_le64(memory->data + POS_POS);
		if (may_be_too_large(head)) {
			kv_remove(c->b, first);
			head->span.first++;
			head->first_pos += memory->size;
		}
	}
	return 0;
}

int journal_append(struct change *c, enum key_prefix ring,
		   const struct fs_event *event)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct head head;
	struct key key;
	int rc = head_get(c->r, ring, &head);

	if (rc != 0) {
		return rc;
	}
	if (head.last.index != c->at->index) {
		head.last = (struct fs_position){c->at->index, 0};
	}
	head.last.part++;
	encode(c, &head, event, &value);
	kv_put(c->b, slot_key(&key, ring, head.span.next++),
	       buffer_bytes(&value));
	head.next_pos += value.size;
	rc = trim(c, ring, &head, &value);
	head_put(c->b, ring, &head);
	return rc;
}

/* --- Checking ------------------------------------------------------------- */

struct tally {
	enum key_prefix ring;
	struct head head;
	uint64_t count;
	uint64_t bytes;
	bool is_wrong;
};

static bool count(void *context, struct bytes key, struct bytes value)
{
	struct tally *s = context;
	struct fs_event event;
	struct key slot;

	if (key.size == 1) {
		return true;
	}
	s->count++;
	s->bytes += value.size;
	s->is_wrong =
		record_check(value, EVENT_BYTES) != 0 ||
		decode(value, &event) != 0 ||
		!bytes_equal(key, slot_key(&slot, s->ring, event.number)) ||
		event.number < s->head.span.first ||
		event.number >= s->head.span.next ||
		is_after(&event, s->head.last);
	return !s->is_wrong;
}

int journal_check(struct kv_reader *r, enum key_prefix ring,
		  struct buffer *problem)
{
	struct tally s = {.ring = ring};
	const struct fs_journal_span *span = &s.head.span;
	struct key key;
	struct bytes all = key_all(&key, ring);
	int rc = head_get(r, ring, &s.head);

	if (rc == 0) {
		rc = record_error(kv_scan(r, all, all, count, &s));
	}
	if (rc == 0 && (s.is_wrong || s.count != span->next - span->first ||
			s.bytes > LIMIT_JOURNAL_BYTES)) {
		buffer_printf(
			problem,
			"JO1, JO2: the journal is not the %lu events from %lu",
			span->next - span->first, span->first);
		return -EUCLEAN;
	}
	return rc;
}
