/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/takeover_records.h"

#include <string.h>

#include "tests/sim/sim_internal.h"

enum { SLOTS = 1024, RECORD_BYTES = 56, ATTACHMENT_BYTES = 8 };

struct cell {
	bool is_used;
	size_t attachment_size;
	uint64_t record[RECORD_BYTES / 8];
	uint8_t attachment[ATTACHMENT_BYTES];
};

struct takeover_state {
	struct takeover_state_head *head;
	bool is_frozen;
	struct cell (*cells)[SLOTS]; /* holders, and unlocks */
};

static struct takeover_state_head heads[SIM_NODES_MAX];
static struct cell cells[SIM_NODES_MAX][2][SLOTS];
static struct takeover_state states[SIM_NODES_MAX];

struct takeover_state *takeover_records_of(int node)
{
	return &states[node];
}

void takeover_records_clear(int node)
{
	memset(&heads[node], 0, sizeof heads[node]);
	memset(cells[node], 0, sizeof cells[node]);
	states[node] = (struct takeover_state){.head = &heads[node],
					       .cells = cells[node]};
}

void takeover_records_thaw(int node)
{
	states[node].is_frozen = false;
}

void takeover_state_freeze(struct takeover_state *state)
{
	state->is_frozen = true;
}

bool takeover_state_is_frozen(const struct takeover_state *state)
{
	return state != nullptr && state->is_frozen;
}

struct takeover_state_head *
takeover_state_head(const struct takeover_state *state)
{
	return state->head;
}

static struct cell *cell_at(const struct takeover_state *state,
			    enum takeover_state_table table, uint32_t slot)
{
	CHECK(table == TAKEOVER_STATE_HOLDERS ||
	      table == TAKEOVER_STATE_UNLOCKS);
	CHECK(slot >= 1 && slot <= SLOTS);
	return &state->cells[table == TAKEOVER_STATE_UNLOCKS][slot - 1];
}

static bool may_write(const struct takeover_state *state)
{
	if (state != nullptr) {
		task_point();
	}
	return state != nullptr && !state->is_frozen;
}

void *takeover_state_add(struct takeover_state *state,
			 enum takeover_state_table table, uint32_t *slot,
			 struct bytes record, struct bytes attachment)
{
	struct cell *c;

	if (!may_write(state)) {
		return nullptr;
	}
	CHECK(record.size <= RECORD_BYTES &&
	      attachment.size <= ATTACHMENT_BYTES);
	for (*slot = 1; cell_at(state, table, *slot)->is_used;) {
		++*slot;
	}
	c = cell_at(state, table, *slot);
	*c = (struct cell){.is_used = true, .attachment_size = attachment.size};
	if (attachment.size > 0) {
		memcpy(c->attachment, attachment.data, attachment.size);
	}
	return memcpy(c->record, record.data, record.size);
}

void takeover_state_put(struct takeover_state *state,
			enum takeover_state_table table, uint32_t *slot,
			struct bytes record)
{
	if (*slot == 0) {
		(void)takeover_state_add(state, table, slot, record,
					 bytes_of(nullptr, 0));
	} else if (may_write(state)) {
		CHECK(record.size <= RECORD_BYTES);
		memcpy(cell_at(state, table, *slot)->record, record.data,
		       record.size);
	}
}

void takeover_state_remove(struct takeover_state *state,
			   enum takeover_state_table table, uint32_t slot)
{
	if (slot != 0 && may_write(state)) {
		cell_at(state, table, slot)->is_used = false;
	}
}

void *takeover_state_next(const struct takeover_state *state,
			  enum takeover_state_table table, uint32_t *slot)
{
	while (++*slot <= SLOTS) {
		if (cell_at(state, table, *slot)->is_used) {
			return cell_at(state, table, *slot)->record;
		}
	}
	return nullptr;
}

void takeover_state_attachment(const struct takeover_state *state,
			       enum takeover_state_table table, uint32_t slot,
			       struct buffer *out)
{
	const struct cell *c = cell_at(state, table, slot);

	buffer_reset(out);
	buffer_append(out, c->attachment, c->attachment_size);
}
