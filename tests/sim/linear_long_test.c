/* SPDX-License-Identifier: Apache-2.0 */
/* Long histories are decided within the checker's bounds, and one wrong line in
 * them is found. */
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "raft/core/random.h"
#include "tests/lib/unit.h"
#include "tests/sim/linear.h"

/* Several clients use one correct file. Each operation takes effect at a
 * distinct moment. One in ten has an unknown outcome. */

enum { LONG = 400, CLIENTS = 6 };

struct history {
	struct linear_op ops[LONG + CLIENTS];
	char texts[LONG + CLIENTS][1024]; /* of each operation */
	size_t count;
};

struct pending {
	struct linear_op op;
	char text[1024];
	bool busy, done;
};

struct file {
	char text[1024];
};

static void take_effect(struct pending *p, struct file *f)
{
	size_t size = strlen(f->text);

	if (p->op.kind == LINEAR_READ) {
		strcpy(p->text, f->text);
	} else {
		snprintf(f->text + (p->op.kind == LINEAR_SET ? 0 : size), 32,
			 "%.31s", p->text);
	}
	p->done = true;
}

static void GIVEN_CALL(struct pending *p, unsigned now, uint64_t *seed)
{
	const enum linear_kind kinds[] = {LINEAR_READ, LINEAR_READ,
					  LINEAR_APPEND, LINEAR_SET};

	*p = (struct pending){.busy = true};
	p->op.kind = kinds[random_from(seed, 0, COUNT_OF(kinds))];
	p->op.call = now;
	snprintf(p->text, sizeof p->text, "%u\n", now);
}

static void GIVEN_END(struct history *h, struct pending *p, unsigned now,
		      uint64_t *seed)
{
	bool unknown = !p->done || random_from(seed, 0, 10) == 0;
	char *text = h->texts[h->count];

	p->busy = false;
	if (p->op.kind == LINEAR_READ && !p->done) {
		return; /* the read gave up without a result */
	}
	p->op.end = now;
	if (unknown && p->op.kind != LINEAR_READ) {
		p->op.end = LINEAR_NEVER;
		p->op.outcome = LINEAR_UNKNOWN;
	}
	strcpy(text, p->text);
	p->op.text = bytes_of_text(text);
	h->ops[h->count++] = p->op;
}

static void GIVEN_HISTORY(struct history *h, uint64_t *seed)
{
	struct pending clients[CLIENTS] = {};
	struct file file = {};

	h->count = 0;
	h->ops[h->count++] =
		(struct linear_op){.kind = LINEAR_CREATE, .call = 1, .end = 2};
	for (unsigned now = 3; h->count < LONG; now++) {
		struct pending *p = &clients[random_from(seed, 0, CLIENTS)];

		if (!p->busy) {
			GIVEN_CALL(p, now, seed);
		} else if (!p->done && random_from(seed, 0, 8) != 0 &&
			   strlen(file.text) < 900) {
			take_effect(p, &file);
		} else {
			GIVEN_END(h, p, now, seed);
		}
	}
	for (size_t i = 0; i < CLIENTS; i++) {
		clients[i].done = false; /* never answered */
		if (clients[i].busy) {
			GIVEN_END(h, &clients[i], 0, seed);
		}
	}
}

/* Pick a random read, but none of the first few. */
static size_t some_read(const struct history *h, uint64_t *seed)
{
	size_t at;

	do {
		at = LONG / 2 + random_from(seed, 0, LONG / 2);
	} while (h->ops[at].kind != LINEAR_READ);
	return at;
}

TEST(long_histories_are_decided)
{
	static struct history h;
	uint64_t seed = 7;
	uint64_t steps = 0;

	for (int i = 0; i < 200; i++) {
		struct linear_report report;

		GIVEN_HISTORY(&h, &seed);
		assert_int_equal(linear_check(h.ops, h.count, &linear_limits,
					      &report),
				 LINEAR_YES);
		steps += report.steps;
	}
	assert_in_range(steps / 200, LONG / 2, 100 * LONG);
}

/* One read gets the value of a much earlier read, or one that was never
 * written. */
TEST(one_wrong_line_in_a_long_history_is_found)
{
	static struct history h;
	uint64_t seed = 8;
	size_t undecided = 0;

	for (int i = 0; i < 200; i++) {
		enum linear_verdict v;
		size_t at, old;

		GIVEN_HISTORY(&h, &seed);
		at = some_read(&h, &seed);
		for (old = 1; h.ops[old].kind != LINEAR_READ; old++)
			;
		h.ops[at].text = i % 2 ? h.ops[old].text : bytes_of_text("0\n");
		v = linear_check(h.ops, h.count, &linear_limits, nullptr);
		assert_int_not_equal(v, LINEAR_YES);
		undecided += v == LINEAR_UNDECIDED;
	}
	assert_in_range(undecided, 0, 4);
}
