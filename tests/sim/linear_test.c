/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the checker rejects exactly the histories that are not
 * linearizable. */
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "raft/core/random.h"
#include "tests/lib/unit.h"
#include "tests/sim/linear.h"

/* One operation of a history: its kind, name and content, and the times of its
 * call and end. If end is 0, the outcome is unknown. */
struct line {
	enum linear_kind kind;
	unsigned cell;
	const char *text;
	uint64_t call, end;
	enum linear_outcome outcome;
	unsigned to;
};

#define LINE(what, name, content, from, until, ...)                            \
	{.kind = LINEAR_##what,                                                \
	 .cell = (name),                                                       \
	 .text = (content),                                                    \
	 .call = (from),                                                       \
	 .end = (until),                                                       \
	 __VA_ARGS__}
#define READ(...) LINE(READ, __VA_ARGS__, )
#define SET(...) LINE(SET, __VA_ARGS__, )
#define APPEND(...) LINE(APPEND, __VA_ARGS__, )
#define CREATE(...) LINE(CREATE, __VA_ARGS__, )
#define REMOVE(...) LINE(REMOVE, __VA_ARGS__, )
#define RENAME(...) LINE(RENAME, __VA_ARGS__, )
#define RENAME_NEW(...) LINE(RENAME_NEW, __VA_ARGS__, )
#define EXCHANGE(...) LINE(EXCHANGE, __VA_ARGS__, )
#define MISSING .outcome = LINEAR_MISSING
#define EXISTS .outcome = LINEAR_EXISTS

/* Each letter becomes a line. The result stays valid for a few hundred
 * calls. */
static struct bytes GIVEN_TEXT(const char *letters) {
	static char ring[512][64];
	static size_t next;
	char *text = ring[next++ % COUNT_OF(ring)];
	size_t size = 0;

	for (; letters != nullptr && *letters != '\0'; letters++) {
		text[size++] = *letters;
		text[size++] = '\n';
	}
	return bytes_of(text, size);
}

static struct linear_op
GIVEN_OP(const struct line *l) {
	return (struct linear_op){.kind = l->kind,
				  .outcome = l->end == 0 ? LINEAR_UNKNOWN
							 : l->outcome,
				  .cell = l->cell,
				  .to = l->to,
				  .call = l->call,
				  .end = l->end == 0 ? LINEAR_NEVER : l->end,
				  .text = GIVEN_TEXT(l->text)};
}

static enum linear_verdict
verdict(const struct line *lines, size_t count, struct linear_report *report)
{
	struct linear_op ops[64];

	assert_true(count <= COUNT_OF(ops));
	for (size_t i = 0; i < count; i++) {
		ops[i] = GIVEN_OP(&lines[i]);
	}
	return linear_check(ops, count, &linear_limits, report);
}

#define HISTORY(...)                                                           \
	((const struct line[]){__VA_ARGS__}),                                  \
		COUNT_OF(((const struct line[]){__VA_ARGS__})), nullptr
#define LEGAL(...) assert_int_equal(verdict(HISTORY(__VA_ARGS__)), LINEAR_YES)
#define ILLEGAL(...) assert_int_equal(verdict(HISTORY(__VA_ARGS__)), LINEAR_NO)

/* --- Legal ---------------------------------------------------------------- */

TEST(one_after_the_other_is_legal)
{
	LEGAL(READ(0, nullptr, 1, 2, MISSING), SET(0, "a", 3, 4),
	      READ(0, "a", 5, 6), APPEND(0, "b", 7, 8), READ(0, "ab", 9, 10),
	      REMOVE(0, nullptr, 11, 12), READ(0, nullptr, 13, 14, MISSING),
	      CREATE(0, "", 15, 16), READ(0, "", 17, 18));
}

TEST(a_read_beside_a_write_sees_either)
{
	LEGAL(SET(0, "a", 1, 2), SET(0, "b", 3, 9), READ(0, "a", 4, 5),
	      READ(0, "b", 6, 7), READ(0, "b", 10, 11));
	LEGAL(SET(0, "a", 1, 2), SET(0, "b", 3, 9), READ(0, "b", 4, 5));
}

/* The first to return need not be the first to take effect. */
TEST(writes_side_by_side_take_any_order)
{
	LEGAL(SET(0, "a", 1, 9), SET(0, "b", 1, 3), SET(0, "c", 1, 5),
	      READ(0, "b", 6, 8), READ(0, "a", 7, 9));
}

TEST(an_unknown_write_shows_late_or_never)
{
	LEGAL(SET(0, "a", 1, 2), SET(0, "b", 3, 0), READ(0, "a", 4, 5),
	      READ(0, "a", 6, 7), READ(0, "b", 8, 9));
	LEGAL(SET(0, "a", 1, 2), SET(0, "b", 3, 0), SET(0, "c", 4, 5),
	      READ(0, "c", 6, 7), READ(0, "c", 8, 9));
	LEGAL(SET(0, "a", 1, 2), SET(0, "b", 3, 0), SET(0, "c", 4, 5),
	      READ(0, "c", 6, 7), READ(0, "b", 8, 9));
}

TEST(an_unknown_change_explains_a_refusal)
{
	LEGAL(SET(0, "a", 1, 0), CREATE(0, "", 2, 3, EXISTS),
	      READ(0, "a", 4, 5));
	LEGAL(SET(0, "a", 1, 2), REMOVE(0, nullptr, 3, 0), CREATE(0, "", 4, 5),
	      READ(0, "", 6, 7));
	LEGAL(CREATE(0, "", 1, 0), REMOVE(0, nullptr, 2, 3),
	      CREATE(0, "", 4, 5));
}

/* Two appends have an unknown outcome, and the second becomes visible first. */
TEST(unknown_appends_show_in_any_order)
{
	LEGAL(CREATE(0, "", 1, 2), APPEND(0, "x", 3, 0), APPEND(0, "y", 4, 0),
	      APPEND(0, "z", 5, 6), READ(0, "z", 7, 8), READ(0, "zy", 9, 10),
	      READ(0, "zyx", 11, 12));
}

TEST(an_append_to_what_is_gone_has_no_effect)
{
	LEGAL(SET(0, "a", 1, 2), APPEND(0, "b", 3, 0), REMOVE(0, nullptr, 4, 5),
	      READ(0, nullptr, 6, 7, MISSING), APPEND(0, "c", 8, 9, MISSING));
}

TEST(a_file_moves_between_names)
{
	LEGAL(SET(0, "a", 1, 2), RENAME(0, nullptr, 3, 4, .to = 1),
	      READ(0, nullptr, 5, 6, MISSING), READ(1, "a", 5, 6),
	      SET(0, "b", 7, 8), EXCHANGE(0, nullptr, 9, 10, .to = 1),
	      READ(0, "a", 11, 12), READ(1, "b", 11, 12),
	      RENAME_NEW(0, nullptr, 13, 14, EXISTS, .to = 1),
	      RENAME(2, nullptr, 13, 14, MISSING, .to = 1),
	      RENAME(0, nullptr, 15, 16, .to = 1), READ(1, "a", 17, 18));
}

/* Both names seem missing: one is read before the rename, the other after
 * it. */
TEST(a_move_hides_from_two_reads)
{
	LEGAL(SET(0, "a", 1, 2), RENAME(0, nullptr, 3, 9, .to = 1),
	      READ(1, nullptr, 4, 5, MISSING), READ(0, nullptr, 6, 7, MISSING));
}

TEST(equal_times_are_concurrent)
{
	LEGAL(SET(0, "a", 1, 2), SET(0, "b", 2, 3), READ(0, "a", 3, 4));
	LEGAL(READ(0, "a", 2, 2), SET(0, "a", 2, 2));
}

/* --- Planted violations --------------------------------------------------- */

TEST(a_stale_read_is_found)
{
	ILLEGAL(SET(0, "a", 1, 2), SET(0, "b", 3, 4), READ(0, "a", 5, 6));
	ILLEGAL(SET(0, "a", 1, 2), READ(0, nullptr, 3, 4, MISSING));
	ILLEGAL(SET(0, "a", 1, 2), REMOVE(0, nullptr, 3, 4),
		READ(0, "a", 5, 6));
}

TEST(readers_do_not_go_back)
{
	ILLEGAL(SET(0, "a", 1, 2), SET(0, "b", 3, 9), READ(0, "b", 4, 5),
		READ(0, "a", 6, 7));
	ILLEGAL(SET(0, "a", 1, 2), SET(0, "b", 3, 0), READ(0, "b", 4, 5),
		READ(0, "a", 6, 7));
}

TEST(readers_agree_on_one_order)
{
	ILLEGAL(CREATE(0, "", 1, 2), APPEND(0, "x", 3, 9), APPEND(0, "y", 3, 9),
		READ(0, "x", 4, 8), READ(0, "y", 4, 8), READ(0, "xy", 10, 11));
	ILLEGAL(SET(0, "a", 1, 9), SET(0, "b", 1, 9), READ(0, "a", 2, 3),
		READ(0, "b", 4, 5), READ(0, "a", 6, 7));
}

TEST(a_lost_write_is_found)
{
	ILLEGAL(CREATE(0, "", 1, 2), APPEND(0, "x", 3, 4), APPEND(0, "y", 5, 6),
		READ(0, "y", 7, 8));
	ILLEGAL(SET(0, "a", 1, 2), SET(0, "b", 3, 4), APPEND(0, "c", 5, 6),
		READ(0, "ac", 7, 8));
}

TEST(a_double_apply_is_found)
{
	ILLEGAL(CREATE(0, "", 1, 2), APPEND(0, "x", 3, 0), READ(0, "xx", 4, 5));
	ILLEGAL(SET(0, "a", 1, 0), READ(0, "a", 2, 3), SET(0, "b", 4, 5),
		READ(0, "b", 6, 7), READ(0, "a", 8, 9));
	ILLEGAL(CREATE(0, "", 1, 2), REMOVE(0, nullptr, 3, 0),
		READ(0, nullptr, 4, 5, MISSING), CREATE(0, "", 6, 7),
		READ(0, nullptr, 8, 9, MISSING));
}

TEST(a_value_from_nowhere_is_found)
{
	ILLEGAL(SET(0, "a", 1, 2), READ(0, "b", 3, 4));
	ILLEGAL(READ(0, "a", 1, 2), SET(0, "a", 3, 4));
	ILLEGAL(SET(0, "ab", 1, 2), READ(0, "a", 3, 4));
	ILLEGAL(SET(0, "a", 1, 2), READ(1, "a", 3, 4));
}

TEST(lines_stand_in_the_order_of_time)
{
	ILLEGAL(CREATE(0, "", 1, 2), APPEND(0, "x", 3, 4), APPEND(0, "y", 5, 6),
		READ(0, "yx", 7, 8));
}

TEST(a_race_has_one_winner)
{
	ILLEGAL(CREATE(0, "", 1, 5), CREATE(0, "", 1, 5));
	ILLEGAL(CREATE(0, "", 1, 2, EXISTS), CREATE(0, "", 3, 4));
	ILLEGAL(SET(0, "a", 1, 2), REMOVE(0, nullptr, 3, 4),
		REMOVE(0, nullptr, 5, 6));
}

TEST(a_file_is_in_one_place)
{
	ILLEGAL(SET(0, "a", 1, 2), RENAME(0, nullptr, 3, 4, .to = 1),
		READ(0, "a", 5, 6));
	ILLEGAL(SET(0, "a", 1, 2), RENAME(0, nullptr, 3, 9, .to = 1),
		READ(0, nullptr, 4, 5, MISSING),
		READ(1, nullptr, 6, 7, MISSING));
	ILLEGAL(SET(0, "a", 1, 2), SET(1, "b", 1, 2),
		RENAME_NEW(0, nullptr, 3, 4, .to = 1));
	ILLEGAL(SET(0, "a", 1, 2), EXCHANGE(0, nullptr, 3, 4, .to = 1));
}

TEST(the_operation_that_fits_nowhere_is_named)
{
	const struct line lines[] = {SET(0, "a", 1, 2), SET(0, "b", 3, 4),
				     READ(0, "a", 5, 6), READ(0, "b", 7, 8)};
	struct linear_report report;

	assert_int_equal(verdict(lines, COUNT_OF(lines), &report), LINEAR_NO);
	assert_int_equal(report.stuck, 2);
}

/* --- Bounds --------------------------------------------------------------- */

/* Fourteen appends are concurrent, and a read sees an order with a gap. The
 * checker must try every subset to find that out. */
static size_t GIVEN_A_HARD_ONE(struct linear_op *ops)
{
	size_t count = 0;
	char text[8];

	ops[count++] = GIVEN_OP(&(struct line)CREATE(0, "", 1, 2));
	for (int i = 0; i < 14; i++) {
		snprintf(text, sizeof text, "%c", 'a' + i);
		ops[count++] = GIVEN_OP(&(struct line)APPEND(0, text, 3, 99));
	}
	ops[count++] = GIVEN_OP(&(struct line)READ(0, "zz", 100, 101));
	return count;
}

TEST(an_exhausted_step_budget_leaves_a_history_undecided)
{
	const struct linear_limits few = {.steps = 1000,
					  .memory_bytes = 1 << 20};
	struct linear_op ops[32];
	size_t count = GIVEN_A_HARD_ONE(ops);

	assert_int_equal(linear_check(ops, count, &few, nullptr),
			 LINEAR_UNDECIDED);
}

TEST(the_verdict_is_the_same_without_memoization)
{
	const struct linear_limits none = {.steps = 1000000};
	const struct line bad = READ(0, "a", 7, 8);
	struct linear_op ops[] = {
		GIVEN_OP(&(struct line)SET(0, "a", 1, 9)),
		GIVEN_OP(&(struct line)SET(0, "b", 1, 9)),
		GIVEN_OP(&(struct line)READ(0, "a", 3, 4)),
		GIVEN_OP(&(struct line)READ(0, "b", 5, 6)),
	};
	struct linear_op more[5];

	assert_int_equal(linear_check(ops, 4, &none, nullptr), LINEAR_YES);
	memcpy(more, ops, sizeof ops);
	more[4] = GIVEN_OP(&bad);
	assert_int_equal(linear_check(more, 5, &none, nullptr), LINEAR_NO);
}

/* --- Against every order -------------------------------------------------- */

/* A second checker judges small random histories. It tries each permutation of
 * each subset on a model with plain strings. */

enum { SMALL = 6, SMALL_CELLS = 2 };

struct small {
	struct line lines[SMALL];
	char texts[SMALL][SMALL + 1];
	size_t count;
};

struct names {
	bool exists[SMALL_CELLS];
	char text[SMALL_CELLS][64];
};

static bool plays(struct names *n, const struct line *l)
{
	unsigned c = l->cell;
	unsigned to = l->to;
	bool fits = true;

	if (l->end != 0 && l->outcome == LINEAR_MISSING) {
		return !n->exists[c] ||
		       (l->kind == LINEAR_EXCHANGE && !n->exists[to]);
	}
	if (l->end != 0 && l->outcome == LINEAR_EXISTS) {
		return n->exists[l->kind == LINEAR_RENAME_NEW ? to : c];
	}
	if (l->kind == LINEAR_CREATE) {
		fits = !n->exists[c];
	} else if (l->kind != LINEAR_SET) {
		fits = n->exists[c];
	}
	if (l->kind == LINEAR_RENAME_NEW) {
		fits = fits && !n->exists[to];
	}
	if (l->kind == LINEAR_EXCHANGE) {
		fits = fits && n->exists[to];
	}
	if (l->kind == LINEAR_READ) {
		fits = fits && strcmp(n->text[c], l->text) == 0;
	}
	if (!fits) {
		return false;
	}
	if (l->kind == LINEAR_SET || l->kind == LINEAR_CREATE) {
		strcpy(n->text[c], l->text);
	}
	if (l->kind == LINEAR_APPEND) {
		strcat(n->text[c], l->text);
	}
	if (l->kind == LINEAR_RENAME || l->kind == LINEAR_RENAME_NEW) {
		strcpy(n->text[to], n->text[c]);
	}
	if (l->kind == LINEAR_EXCHANGE) {
		char kept[64];

		strcpy(kept, n->text[to]);
		strcpy(n->text[to], n->text[c]);
		strcpy(n->text[c], kept);
	}
	if (l->kind == LINEAR_SET || l->kind == LINEAR_CREATE) {
		n->exists[c] = true;
	}
	if (l->kind == LINEAR_REMOVE || l->kind == LINEAR_RENAME ||
	    l->kind == LINEAR_RENAME_NEW) {
		n->exists[c] = false;
	}
	if (l->kind == LINEAR_RENAME || l->kind == LINEAR_RENAME_NEW) {
		n->exists[to] = true;
	}
	return true;
}

/* Does this order of the operations respect real time and give their
 * results? */
static bool order_plays(const struct small *s, const size_t *order,
			unsigned subset)
{
	struct names n = {};

	for (size_t i = 0; i < s->count; i++) {
		const struct line *l = &s->lines[order[i]];

		if (!(subset & 1U << order[i])) {
			continue;
		}
		for (size_t k = i + 1; k < s->count; k++) {
			const struct line *later = &s->lines[order[k]];

			if ((subset & 1U << order[k]) && later->end != 0 &&
			    later->end < l->call) {
				return false;
			}
		}
		if (!plays(&n, l)) {
			return false;
		}
	}
	return true;
}

static bool next_order(size_t *order, size_t count)
{
	size_t i = count, k = count, kept;

	do {
		if (i-- < 2) {
			return false;
		}
	} while (order[i - 1] > order[i]);
	do {
		k--;
	} while (order[k] < order[i - 1]);
	kept = order[i - 1];
	order[i - 1] = order[k];
	order[k] = kept;
	for (k = count - 1; i < k; i++, k--) {
		kept = order[i];
		order[i] = order[k];
		order[k] = kept;
	}
	return true;
}

static bool any_order_plays(const struct small *s)
{
	for (unsigned subset = 0; subset < 1U << s->count; subset++) {
		size_t order[SMALL] = {0, 1, 2, 3, 4, 5};
		bool whole = true;

		for (size_t i = 0; i < s->count; i++) {
			if (s->lines[i].end != 0 && !(subset & 1U << i)) {
				whole = false;
			}
		}
		if (!whole) {
			continue;
		}
		do {
			if (order_plays(s, order, subset)) {
				return true;
			}
		} while (next_order(order, s->count));
	}
	return false;
}

/* With few names, letters and times, about half of the histories are legal. */
static void GIVEN_SMALL(struct small *s, uint64_t *seed)
{
	s->count = 3 + random_from(seed, 0, SMALL - 2);
	for (size_t i = 0; i < s->count; i++) {
		struct line *l = &s->lines[i];
		size_t size;

		*l = (struct line){
			.kind = (enum linear_kind)random_from(seed, 0, 8),
			.cell = (unsigned)random_from(seed, 0, SMALL_CELLS),
			.call = 1 + random_from(seed, 0, 12),
			.text = s->texts[i]};
		if (random_from(seed, 0, 3) == 0) {
			l->kind = LINEAR_READ;
		}
		if (i == 0) {
			l->kind = LINEAR_SET;
		}
		l->to = 1 - l->cell;
		l->end = l->call + random_from(seed, 0, 6);
		if (l->kind != LINEAR_READ && random_from(seed, 0, 4) == 0) {
			l->end = 0;
		}
		if (l->kind != LINEAR_SET && l->kind != LINEAR_APPEND &&
		    random_from(seed, 0, 4) == 0) {
			l->outcome = LINEAR_MISSING;
		}
		if (l->kind == LINEAR_CREATE || l->kind == LINEAR_RENAME_NEW) {
			l->outcome = random_from(seed, 0, 2) == 0
					     ? LINEAR_EXISTS
					     : LINEAR_DONE;
		}
		size = l->kind == LINEAR_READ ? random_from(seed, 0, 3) : 1;
		for (size_t k = 0; k < size; k++) {
			s->texts[i][k] = (char)('a' + random_from(seed, 0, 2));
		}
		s->texts[i][size] = '\0';
	}
}

TEST(it_agrees_with_trying_every_order)
{
	uint64_t seed = 42;
	size_t legal = 0;

	for (int i = 0; i < 20000; i++) {
		struct small s;
		bool expected;

		GIVEN_SMALL(&s, &seed);
		expected = any_order_plays(&s);
		legal += expected;
		assert_int_equal(verdict(s.lines, s.count, nullptr),
				 expected ? LINEAR_YES : LINEAR_NO);
	}
	assert_in_range(legal, 2000, 18000);
}
