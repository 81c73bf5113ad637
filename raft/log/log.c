/* SPDX-License-Identifier: Apache-2.0 */
/* Saving a record. It is encoded, checked against L4 (log_objection), written
 * and synced. Only then does it become part of the state that readers see.
 * Recovery (log_open.c) takes that last step, log_take(), for each record it
 * finds, so both arrive at the same state. */
#include "raft/log/log.h"

#include <string.h>
#include <sys/param.h>

#include "base/mem.h"
#include "raft/log/log_internal.h"

enum { SCRATCH_KEPT_BYTES = 1 << 20 };

int log_trouble(struct log *log, int rc, const char *name, const char *what)
{
	const char *why = disk_status_text(rc);

	buffer_reset(&log->problem);
	buffer_printf(&log->problem, "%s: %s: %s", name, what, why);
	return rc;
}

const char *log_problem(struct log *log)
{
	return buffer_text(&log->problem);
}

size_t log_record_bytes_max(const struct log *log)
{
	size_t space = log->segment_bytes - SEGMENT_HEADER_BYTES -
		       2 * SEGMENT_SECTOR_BYTES;

	return space < LOG_RECORD_BYTES_MAX ? space : LOG_RECORD_BYTES_MAX;
}

/* --- The state; the mutex is held ----------------------------------------- */

raft_index log_last(const struct log *log)
{
	return log->base.index + log->count;
}

const struct place *log_place(const struct log *log, raft_index index)
{
	CHECK(index > log->base.index && index <= log_last(log));
	return &log->places[index - log->base.index - 1];
}

static raft_term term_of(const struct log *log, raft_index index)
{
	return index == log->base.index ? log->base.term
					: log_place(log, index)->term;
}

static const char *entries_objection(const struct record *r)
{
	struct bytes rest = r->entries;
	raft_term term = r->keep.term;

	for (uint32_t i = 0; i < r->count; i++) {
		struct record_entry e;

		record_next(&rest, &e);
		if (e.term < term) {
			return "terms fall along the log";
		}
		term = e.term;
	}
	return term > r->hard.term ? "an entry's term is above the node's"
				   : nullptr;
}

static const char *objection(const struct log *log, const struct record *r,
			     bool recovering)
{
	raft_index keep = r->keep.index;

	if (r->hard.term < log->hard.term) {
		return "the term falls";
	}
	if (r->hard.term == log->hard.term && log->hard.vote != 0 &&
	    r->hard.vote != log->hard.vote) {
		return "the vote changes within a term";
	}
	if (keep > log_last(log)) {
		return "entries are missing before it";
	}
	if (keep < log->commit) {
		return "committed entries are discarded";
	}
	if (keep < log->base.index && !recovering) {
		return "entries before the log's first are discarded";
	}
	if (keep >= log->base.index && term_of(log, keep) != r->keep.term) {
		return "the term before its entries differs";
	}
	if (r->commit > keep + r->count) {
		return "the commit index is above the last entry";
	}
	return entries_objection(r);
}

const char *log_objection(struct log *log, const struct record *r,
			  bool recovering)
{
	const char *text;

	pthread_mutex_lock(&log->mutex);
	text = objection(log, r, recovering);
	pthread_mutex_unlock(&log->mutex);
	return text;
}

void log_take(struct log *log, const struct record *r)
{
	struct bytes rest = r->entries;
	uint32_t at = log->end + RECORD_HEADER_BYTES;

	pthread_mutex_lock(&log->mutex);
	if (r->keep.index < log->base.index) {
		log->base = r->keep;
		log->count = 0;
	}
	log->count = (size_t)(r->keep.index - log->base.index);
	log->places = mem_grow(log->places, &log->capacity,
			       log->count + r->count, sizeof *log->places);
	for (uint32_t i = 0; i < r->count; i++) {
		struct segment *s = log->segments[log->segment_count - 1];
		struct record_entry e;
		uint32_t size;

		record_next(&rest, &e);
		size = RECORD_ENTRY_BYTES + (uint32_t)e.data.size;
		log->places[log->count++] = (struct place){
			.term = e.term,
			.segment = (uint32_t)s->number,
			.at = at,
			.size = size,
			.kind = e.kind,
		};
		at += size;
	}
	log->hard = r->hard;
	if (r->commit > log->commit) {
		log->commit = r->commit;
	}
	pthread_mutex_unlock(&log->mutex);
	log->record++;
	log->chain = r->chain;
	log->end += r->size;
}

void log_add_segment(struct log *log, uint64_t number, uint32_t bytes,
		     struct disk_file *file)
{
	struct segment *s = mem_alloc(sizeof *s);

	*s = (struct segment){.number = number,
			      .bytes = bytes,
			      .references = 1,
			      .file = file};
	pthread_mutex_lock(&log->mutex);
	log->segments = mem_realloc(log->segments,
				    (log->segment_count + 1) * sizeof(s));
	log->segments[log->segment_count++] = s;
	pthread_mutex_unlock(&log->mutex);
}

struct segment *log_segment_unref(struct segment *s)
{
	return --s->references == 0 ? s : nullptr;
}

void log_segment_close(struct log *log, struct segment *s)
{
	if (s != nullptr) {
		log->disk->ops->close(s->file);
		mem_free(s);
	}
}

/* --- Reading the state ---------------------------------------------------- */

void log_state(const struct log *log, struct log_state *state)
{
	pthread_mutex_t *mutex = (pthread_mutex_t *)&log->mutex;

	pthread_mutex_lock(mutex);
	*state = (struct log_state){
		.hard = log->hard,
		.commit = log->commit,
		.base = log->base,
		.last = log_last(log),
		.segments = (uint32_t)log->segment_count,
	};
	for (size_t i = 0; i < log->segment_count; i++) {
		state->bytes += log->segments[i]->bytes;
	}
	pthread_mutex_unlock(mutex);
}

raft_term log_term(const struct log *log, raft_index index)
{
	pthread_mutex_t *mutex = (pthread_mutex_t *)&log->mutex;
	raft_term term = 0;

	pthread_mutex_lock(mutex);
	if (index >= log->base.index && index <= log_last(log)) {
		term = term_of(log, index);
	}
	pthread_mutex_unlock(mutex);
	return term;
}

void log_runs(const struct log *log, struct raft_run **runs, size_t *run_count,
	      uint32_t **sizes, size_t *size_count)
{
	pthread_mutex_t *mutex = (pthread_mutex_t *)&log->mutex;
	size_t count = 0;

	pthread_mutex_lock(mutex);
	for (size_t i = 0; i < log->count; i++) {
		count += i == 0 ||
			 log->places[i].term != log->places[i - 1].term;
	}
	*runs = mem_alloc((count + 1) * sizeof **runs);
	*run_count = count;
	count = 0;
	for (size_t i = 0; i < log->count; i++) {
		count += i == 0 ||
			 log->places[i].term != log->places[i - 1].term;
		(*runs)[count - 1] = (struct raft_run){
			.term = log->places[i].term,
			.last = log->base.index + i + 1,
		};
	}
	*size_count = log->count;
	*sizes = mem_alloc((*size_count + 1) * sizeof **sizes);
	for (size_t i = 0; i < *size_count; i++) {
		(*sizes)[i] = log->places[i].size - RECORD_ENTRY_BYTES;
	}
	pthread_mutex_unlock(mutex);
}

/* --- Saving --------------------------------------------------------------- */

static struct record_place next_place(struct log *log)
{
	struct record_place place = {
		.seed = log->seed,
		.number = log->record,
		.chain = log->chain,
	};

	pthread_mutex_lock(&log->mutex);
	place.segment = log->segments[log->segment_count - 1]->number;
	pthread_mutex_unlock(&log->mutex);
	return place;
}

const struct segment *log_segment_in_use(const struct log *log)
{
	return log->segments[log->segment_count - 1];
}

/* Encode the record into log->scratch, and decode the result with the checks of
 * recovery. */
static void encode(struct log *log, const struct log_record *record,
		   struct record *r)
{
	size_t size = record_size(record);
	struct record_place place = next_place(log);
	struct raft_pos keep = {.index = record->keep};
	raft_index commit;
	const char *reason;

	pthread_mutex_lock(&log->mutex);
	CHECK(keep.index >= log->base.index && keep.index <= log_last(log));
	keep.term = term_of(log, keep.index);
	commit = record->commit > log->commit ? record->commit : log->commit;
	pthread_mutex_unlock(&log->mutex);

	buffer_reset(&log->scratch);
	record_encode(&place, record, keep, commit,
		      buffer_reserve(&log->scratch, size));
	buffer_grow(&log->scratch, size);

	CHECK(record_decode(buffer_bytes(&log->scratch), 0, &place, r,
			    &reason) == RECORD_VALID);
	CHECK(log_objection(log, r, false) == nullptr);
}

static int write_zeros(struct log *log, struct disk_file *file, uint32_t at,
		       uint32_t size)
{
	CLEANUP(mem_release) uint8_t *zeros = mem_zalloc(size);
	int rc = log->disk->ops->write(file, at, zeros, size);

	return rc == 0 ? log->disk->ops->sync(file) : rc;
}

int log_erase(struct log *log, struct disk_file *file, uint32_t at,
	      uint32_t size)
{
	int rc = 0;

	if (size > RECORD_HEADER_BYTES) {
		rc = write_zeros(log, file, at + RECORD_HEADER_BYTES,
				 size - RECORD_HEADER_BYTES);
	}
	return rc == 0 ? write_zeros(log, file, at, RECORD_HEADER_BYTES) : rc;
}

/* A file system that copies on write needs space to overwrite a segment. A
 * quota, a network file system or a thin volume may refuse that space as late
 * as at the sync. The content of the disk is then unknown, whatever a read
 * returns. So the next save erases the remains first. Without that, a shorter
 * record in the same place would be followed by what looks like damage, and a
 * record in the next segment would contradict the remains. */
static int erase_remains(struct log *log)
{
	const struct segment *s = log_segment_in_use(log);
	char name[SEGMENT_NAME_BYTES];
	int rc;

	if (log->remains == 0) {
		return 0;
	}
	rc = log_erase(log, s->file, log->end, log->remains);
	if (rc != 0) {
		segment_name(s->number, name);
		return log_trouble(log, rc, name, "erase");
	}
	log->remains = 0;
	return 0;
}

/* The disk gets whole blocks, so the remains reach to the end of one. */
static int write_record(struct log *log, const struct record *r)
{
	const struct segment *s = log_segment_in_use(log);
	uint32_t to = log_block_end(log->end + r->size);
	char name[SEGMENT_NAME_BYTES];
	int rc;

	segment_name(s->number, name);
	log->remains = MIN(to, s->bytes) - log->end;
	rc = log_write(log, buffer_bytes(&log->scratch));
	if (rc != 0) {
		return log_trouble(log, rc, name, "write");
	}
	rc = log->disk->ops->sync(s->file);
	if (rc != 0) {
		return log_trouble(log, rc, name, "sync");
	}
	log->remains = 0;
	return 0;
}

int log_save(struct log *log, const struct log_record *record)
{
	struct record r;
	size_t size = record_size(record);
	int rc;

	if (log->is_poisoned) {
		return STATUS_IO;
	}
	CHECK(size <= log->segment_bytes - SEGMENT_HEADER_BYTES);
	rc = erase_remains(log);
	if (rc == 0 && size > log_segment_in_use(log)->bytes - log->end) {
		log_expect(log, size);
		rc = log_advance(log);
	}
	if (rc == 0) {
		encode(log, record, &r);
		rc = write_record(log, &r);
	}
	if (rc != 0) {
		log->is_poisoned = rc != STATUS_NO_SPACE;
		return rc;
	}
	log_take(log, &r);
	if (log->scratch.capacity > SCRATCH_KEPT_BYTES) {
		buffer_deinit(&log->scratch);
	}
	return 0;
}

void log_disown(struct log *log, raft_index keep)
{
	pthread_mutex_lock(&log->mutex);
	if (keep < log_last(log)) {
		CHECK(keep >= log->base.index && keep >= log->commit);
		log->count = (size_t)(keep - log->base.index);
	}
	pthread_mutex_unlock(&log->mutex);
}

void log_close(struct log *log)
{
	if (log == nullptr) {
		return;
	}
	log_writer_close(log);
	for (size_t i = 0; i < log->segment_count; i++) {
		CHECK(log->segments[i]->references == 1);
		log_segment_close(log, log_segment_unref(log->segments[i]));
	}
	pthread_mutex_destroy(&log->mutex);
	pthread_cond_destroy(&log->spare_settled);
	mem_free(log->segments);
	mem_free(log->places);
	buffer_deinit(&log->scratch);
	buffer_deinit(&log->problem);
	mem_free(log);
}
