/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/name_record.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "tests/sim/replica_agreement.h"

struct version {
	uint64_t ino; /* 0: the name is absent */
	uint64_t version;
	struct name_state state;
	const struct version *older;
};

static struct {
	struct version *newest[HISTORY_OBJECTS_MAX][LINEAR_CELLS];
	raft_index index;
} record;

void name_record_begin(void)
{
	const struct version absent = {.state.last = UINT64_MAX};

	record.index = 0;
	for (unsigned i = 0; i < HISTORY_OBJECTS_MAX; i++) {
		for (unsigned cell = 0; cell < LINEAR_CELLS; cell++) {
			record.newest[i][cell] =
				mem_copy(&absent, sizeof absent);
		}
	}
}

static void update(struct kv_reader *r, const char *name,
		   struct version **newest)
{
	struct version v = {.state = {.first = record.index,
				      .last = UINT64_MAX},
			    .older = *newest};
	struct buffer text = {};
	struct fs_attr attr;
	int rc = fs_lookup(r, FS_ROOT, bytes_of_text(name), &attr);

	CHECK(rc == 0 || rc == -ENOENT);
	if (rc == 0) {
		v.ino = attr.ino;
		v.version = attr.version;
	}
	if (v.ino == v.older->ino && v.version == v.older->version) {
		return;
	}
	if (rc == 0) {
		CHECK(fs_read(r, attr.ino, 0, attr.size, &text, nullptr) == 0);
		v.state.exists = true;
		v.state.text = buffer_bytes(&text);
	}
	(*newest)->state.last = record.index - 1;
	*newest = mem_copy(&v, sizeof v);
}

void name_record_applied(int node, raft_index index, struct bytes operation)
{
	const struct operation *d;
	const struct object *o;

	if (!sim_has_feature(FEATURE_KERNEL_CACHE) || index <= record.index) {
		return;
	}
	record.index = index;
	d = history_operation(agreement_number(operation));
	if (d == nullptr) {
		return;
	}
	o = history_object_of(d->object);
	for (unsigned cell = 0; cell < o->cells; cell++) {
		update(sim_batch(node), o->name[cell],
		       &record.newest[d->object][cell]);
	}
}

const struct name_state *name_record_find(const struct operation *d,
					  const struct fs_attr *attr)
{
	const struct version *v = record.newest[d->object][d->cell];

	while (v != nullptr &&
	       (v->ino != attr->ino || v->version > attr->version)) {
		v = v->older;
	}
	return v != nullptr ? &v->state : nullptr;
}
