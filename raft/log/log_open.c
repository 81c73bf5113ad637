/* SPDX-License-Identifier: Apache-2.0 */
/* Opening the log: reading its state from the directory, or finding where it is
 * damaged.
 *
 *   list -> the newest header: where the log begins, if it was ever reset
 *        -> each segment: header -> its records, each passed to log_take()
 *        -> the newest segment's tail: cut, or damage
 *        -> the last record is written and synced anew (L6)
 *        -> segments from before a reset are removed
 *
 * A segment does not say where its records end. That follows from the next
 * header, which names its own first record and the checksum of the record
 * before it. So a segment that ends too early is found there. The end of the
 * newest segment is checked by the rules of segment.h and by log.h, L1: if a
 * later record is valid, the record that fails its check had been synced
 * before. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "base/mem.h"
#include "raft/log/log_internal.h"

struct found {
	uint64_t *numbers;
	size_t count;
	size_t stale; /* so many of the first ones are older than a reset */
	size_t capacity;
	bool has_spare;
};

struct recovery {
	struct log *log;
	struct found found;
	uint8_t *bytes; /* the content of a segment */
	size_t size;
	/* The segment's file, until the log takes it over. */
	struct disk_file *file;
	char name[SEGMENT_NAME_BYTES];
	/* Why the records of the last segment that was read end where
	 * they do. */
	enum record_verdict verdict;
	const char *reason;
	/* Offset of the last record of that segment; 0: it has none. */
	uint32_t last_record;
};

static void visit(void *context, const char *name)
{
	struct found *found = context;
	uint64_t number;

	if (strcmp(name, SPARE_NAME) == 0) {
		found->has_spare = true;
	}
	if (!segment_number(name, &number)) {
		return;
	}
	found->numbers = mem_grow(found->numbers, &found->capacity,
				  found->count + 1, sizeof number);
	found->numbers[found->count++] = number;
}

static int by_number(const void *left, const void *right)
{
	uint64_t a = *(const uint64_t *)left;
	uint64_t b = *(const uint64_t *)right;

	return (a > b) - (a < b);
}

static int damage(struct log *log, const char *name, uint64_t at,
		  const char *reason)
{
	buffer_reset(&log->problem);
	buffer_printf(&log->problem, "%s: damaged at offset %" PRIu64 ": %s",
		      name, at, reason);
	return STATUS_CORRUPT;
}

/* The checksum is right but the content is not understood. This is no damage,
 * so no file is changed. */
static int newer(struct log *log, const char *name, uint64_t at)
{
	buffer_reset(&log->problem);
	buffer_printf(
		&log->problem,
		"%s: what is at offset %" PRIu64
		" was written by a newer raftfs than this, " RAFTFS_VERSION
		": install the newer release on this node and start it again",
		name, at);
	return STATUS_VERSION;
}

/* EIO means that a sector is gone, which is damage. */
static int read_failed(struct recovery *r, int rc)
{
	return rc == STATUS_IO && errno == EIO
		       ? damage(r->log, r->name, 0, strerror(EIO))
		       : log_trouble(r->log, rc, r->name, "read");
}

/* --- Finding the files ---------------------------------------------------- */

/* The newest segment says which segments count: those since the last reset. If
 * its header is damaged, read_header() reports that later. */
static int find_begin(struct recovery *r)
{
	struct found *found = &r->found;
	struct disk *disk = r->log->disk;
	uint8_t block[SEGMENT_HEADER_BYTES];
	struct segment_header h;
	struct disk_file *file;
	int rc;

	segment_name(found->numbers[found->count - 1], r->name);
	rc = disk->ops->open(disk, r->name, false, &file);
	if (rc != 0) {
		return log_trouble(r->log, rc, r->name, "read");
	}
	errno = 0;
	rc = disk->ops->read(file, 0, block, sizeof block);
	disk->ops->close(file);
	if (rc != 0 && rc != STATUS_SHORT) {
		return read_failed(r, rc);
	}
	if (rc == 0) {
		rc = segment_decode(block, &h);
	}
	if (rc != 0) {
		return rc == STATUS_VERSION ? newer(r->log, r->name, 0) : 0;
	}
	if (h.begun > found->numbers[found->count - 1]) {
		return damage(r->log, r->name, 0, "the header makes no sense");
	}
	while (found->numbers[found->stale] < h.begun) {
		found->stale++;
	}
	if (found->stale > 0 && found->numbers[found->stale] != h.begun) {
		segment_name(h.begun, r->name);
		return damage(r->log, r->name, 0, "it is missing");
	}
	return 0;
}

static int check_numbers(struct recovery *r)
{
	const struct found *found = &r->found;
	uint64_t number = found->numbers[found->stale];

	for (size_t i = found->stale; i < found->count; i++, number++) {
		segment_name(number, r->name);
		if (found->numbers[i] != number) {
			return damage(r->log, r->name, 0, "it is missing");
		}
		if (number == 0 || number > UINT32_MAX) {
			return damage(r->log, r->name, 0, "no such segment");
		}
	}
	return 0;
}

static int find(struct recovery *r)
{
	struct found *found = &r->found;
	struct disk *disk = r->log->disk;
	int rc = disk->ops->list(disk, visit, found);

	if (rc != 0) {
		return log_trouble(r->log, rc, "the directory", "list");
	}
	if (found->count == 0) {
		return 0;
	}
	qsort(found->numbers, found->count, sizeof(found->numbers[0]),
	      by_number);
	rc = find_begin(r);
	return rc == 0 ? check_numbers(r) : rc;
}

/* A spare of another size is of no use. */
static int find_spare(struct log *log)
{
	struct disk *disk = log->disk;
	struct disk_file *file;
	uint64_t size = 0;
	int rc = disk->ops->open(disk, SPARE_NAME, false, &file);

	if (rc == 0) {
		rc = disk->ops->size(file, &size);
		disk->ops->close(file);
	}
	if (rc == 0 && size == log->segment_bytes) {
		log->spare = SPARE_READY;
	} else if (rc == 0) {
		rc = disk->ops->remove(disk, SPARE_NAME);
	}
	return rc == 0 ? 0 : log_trouble(log, rc, SPARE_NAME, "open");
}

/* --- One segment ---------------------------------------------------------- */

static int load(struct recovery *r, bool is_newest)
{
	struct disk *disk = r->log->disk;
	uint64_t size = 0;
	int rc = disk->ops->open(disk, r->name, false, &r->file);

	if (rc == 0) {
		rc = disk->ops->size(r->file, &size);
	}
	if (rc != 0) {
		return log_trouble(r->log, rc, r->name, "open");
	}
	if (size < SEGMENT_BYTES_MIN || size > SEGMENT_BYTES_MAX) {
		return damage(r->log, r->name, size, "the file's size");
	}
	if (size > r->size) {
		r->bytes = mem_realloc(r->bytes, size);
	}
	r->size = size;
	if (is_newest) { /* the others were complete before it was begun */
		disk->ops->reread(r->file);
	}
	errno = 0;
	rc = disk->ops->read(r->file, 0, r->bytes, size);
	return rc == 0 ? 0 : read_failed(r, rc);
}

static bool header_continues(const struct log *log,
			     const struct segment_header *h)
{
	const struct place *last =
		log->count > 0 ? &log->places[log->count - 1] : nullptr;
	raft_term last_term = last != nullptr ? last->term : log->base.term;

	return h->seed == log->seed && h->begun == log->begun &&
	       h->hard.term == log->hard.term &&
	       h->hard.vote == log->hard.vote && h->commit >= log->commit &&
	       h->last.index == log->base.index + log->count &&
	       h->last.term == last_term;
}

/* Check the header against the segment before. The oldest segment's header
 * tells where the log begins. */
static int take_header(struct recovery *r, const struct segment_header *h)
{
	struct log *log = r->log;
	char before[SEGMENT_NAME_BYTES];

	if (log->segment_count == 0) {
		log->seed = h->seed;
		log->record = h->record;
		log->chain = h->chain;
		log->begun = h->begun;
		log->hard = h->hard;
		log->base = h->last;
	} else if (h->record != log->record || h->chain != log->chain) {
		segment_name(h->number - 1, before);
		return damage(log, before, log->end, r->reason);
	} else if (!header_continues(log, h)) {
		return damage(log, r->name, 0,
			      "the header differs from the records before");
	}
	if (h->commit > h->last.index || h->last.term > h->hard.term) {
		return damage(log, r->name, 0, "the header makes no sense");
	}
	log->commit = h->commit;
	return 0;
}

static int read_header(struct recovery *r, uint64_t number)
{
	struct segment_header h;
	int rc = segment_decode(r->bytes, &h);

	if (rc == STATUS_VERSION) {
		return newer(r->log, r->name, 0);
	}
	if (rc != 0) {
		return damage(r->log, r->name, 0, "segment header checksum");
	}
	if (h.number != number) {
		return damage(r->log, r->name, 0,
			      "the header names another segment");
	}
	if (h.bytes != r->size) {
		return damage(r->log, r->name, r->size, "the file's size");
	}
	return take_header(r, &h);
}

static int read_records(struct recovery *r, uint64_t number)
{
	struct log *log = r->log;
	struct bytes segment = bytes_of(r->bytes, r->size);

	log->end = SEGMENT_HEADER_BYTES;
	r->last_record = 0;
	for (;;) {
		struct record_place place = {
			.seed = log->seed,
			.segment = number,
			.number = log->record,
			.chain = log->chain,
		};
		struct record record;
		const char *objection;

		r->verdict = record_decode(segment, log->end, &place, &record,
					   &r->reason);
		if (r->verdict == RECORD_NEWER) {
			return newer(log, r->name, log->end);
		}
		if (r->verdict != RECORD_VALID) {
			return 0;
		}
		objection = log_objection(log, &record, true);
		if (objection != nullptr) {
			return damage(log, r->name, log->end, objection);
		}
		r->last_record = log->end;
		log_take(log, &record);
	}
}

static int read_segment(struct recovery *r, uint64_t number)
{
	struct log *log = r->log;
	int rc;

	segment_name(number, r->name);
	rc = load(r, number == r->found.numbers[r->found.count - 1]);
	if (rc == 0) {
		rc = read_header(r, number);
	}
	if (rc != 0) {
		return rc;
	}
	log_add_segment(log, number, (uint32_t)r->size, r->file);
	r->file = nullptr;
	return read_records(r, number);
}

/* --- The tail ------------------------------------------------------------- */

/* After the last record the segment must be zero. Otherwise the torn record
 * could come back or be taken for damage after the next save. */
static int truncate_tail(struct recovery *r, size_t used)
{
	struct log *log = r->log;
	struct segment *s = log->segments[log->segment_count - 1];
	int rc = log_erase(log, s->file, log->end, (uint32_t)used - log->end);

	if (rc != 0) {
		return log_trouble(log, rc, r->name, "cut");
	}
	buffer_printf(&log->problem,
		      "%s: cut a torn record at offset %" PRIu32
		      ", it was never acknowledged",
		      r->name, log->end);
	return 0;
}

/* The last record may have been read from the page cache alone: after a failed
 * sync the kernel returns data that the disk does not have, and a sync without
 * a new write succeeds. So the record is written again. All records before it
 * are durable (log.h, L1). */
static int renew_last(struct recovery *r)
{
	struct log *log = r->log;
	struct disk_file *file = log->segments[log->segment_count - 1]->file;
	int rc = 0;

	if (r->last_record > 0) {
		rc = log->disk->ops->write(file, r->last_record,
					   r->bytes + r->last_record,
					   log->end - r->last_record);
	}
	if (rc == 0) {
		rc = log->disk->ops->sync(file);
	}
	return rc == 0 ? 0 : log_trouble(log, rc, r->name, "sync");
}

static int settle_tail(struct recovery *r, uint64_t number)
{
	struct log *log = r->log;
	struct bytes segment = bytes_of(r->bytes, r->size);
	size_t used = segment_used(segment);
	struct record_place place = {
		.seed = log->seed,
		.segment = number,
		.number = log->record,
		.chain = log->chain,
	};

	if (r->verdict == RECORD_DAMAGED ||
	    record_after(segment, log->end, &place) != 0) {
		return damage(log, r->name, log->end, r->reason);
	}
	return used > log->end ? truncate_tail(r, used) : renew_last(r);
}

static int remove_stale(struct recovery *r)
{
	struct disk *disk = r->log->disk;
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < r->found.stale; i++) {
		segment_name(r->found.numbers[i], r->name);
		rc = disk->ops->remove(disk, r->name);
	}
	return rc == 0 ? 0 : log_trouble(r->log, rc, r->name, "remove");
}

static int recover(struct recovery *r)
{
	struct log *log = r->log;
	size_t count;
	int rc = find(r);

	count = r->found.count;
	if (rc == 0 && r->found.has_spare) {
		rc = find_spare(log);
	}
	for (size_t i = r->found.stale; rc == 0 && i < count; i++) {
		rc = read_segment(r, r->found.numbers[i]);
	}
	if (rc == 0 && count > 0) {
		rc = settle_tail(r, r->found.numbers[count - 1]);
	}
	if (rc == 0) {
		rc = remove_stale(r);
	}
	if (rc == 0 && count > 0) {
		rc = log->disk->ops->sync_directory(log->disk);
		if (rc != 0) {
			rc = log_trouble(log, rc, "the directory", "sync");
		}
	}
	/* A cut drops only committed entries, although the last save may have
	 * had a lower commit index. */
	if (rc == 0 && log->commit < log->base.index) {
		log->commit = log->base.index;
	}
	return rc;
}

/* --- Opening -------------------------------------------------------------- */

static struct log *log_new(const struct log_config *config)
{
	struct log *log = mem_zalloc(sizeof *log);

	CHECK(config->segment_bytes >= SEGMENT_BYTES_MIN &&
	      config->segment_bytes <= SEGMENT_BYTES_MAX &&
	      config->segment_bytes % SEGMENT_SECTOR_BYTES == 0);
	log->disk = config->disk;
	log->segment_bytes = config->segment_bytes;
	CHECK(pthread_mutex_init(&log->mutex, nullptr) == 0);
	CHECK(pthread_cond_init(&log->spare_settled, nullptr) == 0);
	return log;
}

static int create_empty(struct log *log, uint64_t seed)
{
	log->seed = seed;
	if (seed == 0 && getrandom(&log->seed, sizeof log->seed, 0) !=
				 (ssize_t)sizeof log->seed) {
		return log_trouble(log, STATUS_IO, "the system", "getrandom");
	}
	log->record = 1;
	log->chain = log->seed;
	return log_advance(log);
}

int log_open(const struct log_config *config, struct log **log,
	     struct buffer *problem)
{
	struct recovery r = {.log = log_new(config)};
	int rc = recover(&r);

	if (rc == 0 && r.found.count == 0) {
		rc = create_empty(r.log, config->seed);
	} else if (rc == 0) {
		log_writer_open(r.log, r.log->end);
	}
	buffer_append_bytes(problem, buffer_bytes(&r.log->problem));
	if (r.file != nullptr) {
		config->disk->ops->close(r.file);
	}
	mem_free(r.found.numbers);
	mem_free(r.bytes);
	if (rc != 0) {
		log_close(r.log);
		return rc;
	}
	buffer_reset(&r.log->problem);
	*log = r.log;
	return 0;
}
