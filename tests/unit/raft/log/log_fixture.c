/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/raft/log/log_fixture.h"

#include <string.h>

#include "base/mem.h"

uint64_t log_fixture_draw(uint64_t *seed, uint64_t bound)
{
	uint64_t z = *seed += 0x9e3779b97f4a7c15u;

	z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9u;
	z = (z ^ z >> 27) * 0x94d049bb133111ebu;
	return (z ^ z >> 31) % bound;
}

void log_fixture_init(struct log_fixture *k)
{
	*k = (struct log_fixture){.disk = faultdisk_new()};
}

void log_fixture_deinit(struct log_fixture *k)
{
	log_fixture_close(k);
	buffer_deinit(&k->problem);
	faultdisk_free(k->disk);
}

int log_fixture_open(struct log_fixture *k)
{
	struct log_config config = {
		.disk = faultdisk_disk(k->disk),
		.segment_bytes = LOG_FIXTURE_SEGMENT_BYTES,
		.seed = 0x5eed,
	};

	CHECK(k->log == nullptr);
	buffer_reset(&k->problem);
	return log_open(&config, &k->log, &k->problem);
}

void log_fixture_close(struct log_fixture *k)
{
	log_close(k->log);
	k->log = nullptr;
}

const char *log_fixture_problem(struct log_fixture *k)
{
	return buffer_text(&k->problem);
}

void log_fixture_apply(struct log_fixture_model *m,
		       const struct log_fixture_save *s)
{
	CHECK(s->keep + s->count < LOG_FIXTURE_INDEX_MAX);
	m->hard = s->hard;
	m->last = s->keep;
	for (size_t i = 0; i < s->count; i++) {
		m->entries[++m->last] = (struct log_fixture_entry){
			.term = s->term,
			.salt = ++m->salt,
			.size = s->sizes[i],
		};
	}
	if (s->commit > m->commit) {
		m->commit = s->commit;
	}
}

void log_fixture_reset(struct log_fixture_model *m, struct raft_pos pos)
{
	CHECK(pos.index >= m->commit && pos.index < LOG_FIXTURE_INDEX_MAX);
	m->base = m->last = m->commit = pos.index;
	m->entries[pos.index] = (struct log_fixture_entry){.term = pos.term};
}

struct entry *log_fixture_entry(const struct log_fixture_model *m,
				raft_index index)
{
	const struct log_fixture_entry *from = &m->entries[index];
	struct entry *e = entry_new(ENTRY_COMMAND, nullptr, from->size);
	uint64_t seed = from->salt;

	for (uint32_t i = 0; i < from->size; i++) {
		e->data[i] = from->salt % 3 == 0
				     ? 0
				     : (uint8_t)log_fixture_draw(&seed, 256);
	}
	e->index = index;
	e->term = from->term;
	e->time_ns = from->salt;
	return e;
}

int log_fixture_write(struct log_fixture *k, const struct log_fixture_save *s,
		      const struct log_fixture_model *m)
{
	struct entry *entries[LOG_FIXTURE_SAVE_MAX];
	struct log_record record = {
		.hard = s->hard,
		.commit = s->commit,
		.keep = s->keep,
		.entries = entries,
		.count = s->count,
	};
	int rc;

	for (size_t i = 0; i < s->count; i++) {
		entries[i] = log_fixture_entry(m, s->keep + i + 1);
	}
	rc = log_save(k->log, &record);
	for (size_t i = 0; i < s->count; i++) {
		entry_unref(entries[i]);
	}
	return rc;
}

void log_fixture_append(struct log_fixture *k, struct log_fixture_model *m,
			raft_term term, raft_index keep, size_t count,
			uint32_t size)
{
	struct log_fixture_save s = {
		.hard = {.term = term,
			 .vote = term == m->hard.term ? m->hard.vote : 0},
		.keep = keep,
		.commit = m->commit,
		.count = count,
		.term = term,
	};

	for (size_t i = 0; i < count; i++) {
		s.sizes[i] = size;
	}
	log_fixture_apply(m, &s);
	CHECK(log_fixture_write(k, &s, m) == 0);
}

static bool is_entry(struct log *log, const struct log_fixture_model *m,
		     raft_index index)
{
	struct entry *wanted = log_fixture_entry(m, index);
	struct entry *got = nullptr;
	bool equal = false;

	if (log_read(log, index, &got) == 0) {
		equal = got->index == index && got->term == wanted->term &&
			got->time_ns == wanted->time_ns &&
			got->kind == wanted->kind &&
			bytes_equal(entry_bytes(got), entry_bytes(wanted));
	}
	entry_unref(got);
	entry_unref(wanted);
	return equal;
}

const char *log_fixture_differs(struct log *log,
				const struct log_fixture_model *m,
				raft_index base_max)
{
	struct log_state state;
	struct entry *none;

	log_state(log, &state);
	if (state.hard.term != m->hard.term ||
	    state.hard.vote != m->hard.vote) {
		return "term or vote";
	}
	if (state.last != m->last) {
		return "last index";
	}
	if (state.base.index < m->base ||
	    (state.base.index > m->base && state.base.index > base_max)) {
		return "base";
	}
	if (state.base.term != m->entries[state.base.index].term) {
		return "term of the base";
	}
	if (state.commit !=
	    (m->commit > state.base.index ? m->commit : state.base.index)) {
		return "commit index";
	}
	for (raft_index i = state.base.index + 1; i <= m->last; i++) {
		if (!is_entry(log, m, i)) {
			return "an entry";
		}
	}
	if (log_read(log, state.base.index, &none) != STATUS_NOT_FOUND ||
	    log_read(log, m->last + 1, &none) != STATUS_NOT_FOUND) {
		return "an entry that is not held";
	}
	return nullptr;
}
