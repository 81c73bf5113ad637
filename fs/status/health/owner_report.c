/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/health/owner_report.h"

#include <inttypes.h>

#include "fs/status/owners/host_names.h"
#include "fs/status/owners/owner_survey.h"

enum { SHOWN_MAX = 4 }; /* `raftfsctl owners` lists them all */

static void add_conflict(const struct fs_owners *known,
			 const struct fs_owner *local, struct health *h)
{
	CLEANUP(buffer_deinit) struct buffer what = {}, remedy = {};

	host_names_conflict_text(known, local, &what);
	host_names_remedy_text(fs_owners_find(known, local->id).at->name,
			       local->name, &remedy);
	health_add(h, HEALTH_WARNING, "owners", buffer_text(&remedy),
		   "%s, so %s gets no rights from that number, and cannot "
		   "create files",
		   buffer_text(&what), local->name);
}

static void add_dispute(struct fs_owner_span span, bool is_recorded,
			struct health *h)
{
	const struct fs_owner *open = span.at;
	const struct fs_owner *other;
	CLEANUP(buffer_deinit) struct buffer what = {}, remedy = {};

	while (open->role == FS_OWNER_SAME) {
		open++;
	}
	other = open == span.at ? open + 1 : span.at;
	for (size_t i = 0; i < span.count; i++) {
		buffer_printf(&what, "%s%s", i == 0 ? "" : " and ",
			      span.at[i].name);
		owner_survey_place_text(&span.at[i], &what);
	}
	host_names_remedy_text(open->name, other->name, &remedy);
	if (is_recorded) {
		buffer_printf(&remedy,
			      "; after a renumbering, run raftfsctl "
			      "owners forget NAME %" PRIu32,
			      (uint32_t)open->id);
	}
	health_add(h, HEALTH_WARNING, "owners", buffer_text(&remedy),
		   "%s %" PRIu32 " is %s, so each can use the other's files%s",
		   fs_owner_kind(open->id), (uint32_t)open->id,
		   buffer_text(&what),
		   is_recorded ? "" : ", and the level does not rise");
}

void owner_report_health(struct kv *kv, struct health *h)
{
	bool is_recorded = kv_level(kv) >= FS_LEVEL_UNDO;
	size_t count_max = h->count + SHOWN_MAX;
	CLEANUP(fs_owners_deinit) struct fs_owners known = {};
	CLEANUP(host_names_deinit) struct host_names host = {};
	struct fs_owner_span span;

	if (owner_survey_names(kv, &known) != 0) {
		known.count = 0;
	} else if (known.count > 0 && is_recorded) {
		(void)host_names_refresh(&host);
	}
	for (size_t i = 0; i < known.count && h->count < count_max;
	     i += span.count) {
		const struct fs_owner *local =
			host_names_find(&host, known.at[i].id);

		span = fs_owners_find(&known, known.at[i].id);
		if (local != nullptr && !fs_owners_has(&known, local)) {
			add_conflict(&known, local, h);
		} else if (fs_owners_is_disputed(span)) {
			add_dispute(span, is_recorded, h);
		}
	}
}
