/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/health/unfinished_report.h"

#include <inttypes.h>

#include "fs/status/node/level.h"

static void check_level(const struct kv_status *s, struct health *h)
{
	bool waits = s->node.level < s->node.level_newest &&
		     (s->node.level_held || s->node.level_missing[0] != '\0');
	CLEANUP(buffer_deinit) struct buffer text = {};

	if (s->node.level == 0) {
		return;
	}
	/* It lasts only under a leader of an earlier release (level.h, LV5). */
	if (s->node.level < LEVEL_SERVED && s->quorum) {
		health_add(h, HEALTH_CRITICAL, "level", "raftfsctl level now",
			   "this node makes no changes until the cluster is at "
			   "level %d",
			   LEVEL_SERVED);
		return;
	}
	if (!waits) {
		return;
	}
	level_text(s, &text);
	health_add(h, HEALTH_WARNING, "level",
		   s->node.level_held
			   ? "raftfsctl level auto"
			   : "end the upgrade: install this release on "
			     "them, or remove who is gone for good",
		   "the cluster stays at level %s", buffer_text(&text));
}

static void check_encryption(const struct kv_status *s, struct health *h)
{
	if (s->node.encryption_missing[0] != '\0') {
		health_add(
			h, HEALTH_WARNING, "encrypt",
			"start all members with the same --secret, or remove "
			"those that are gone for good",
			"the traffic is not encrypted yet, because "
			"the cluster waits for %s",
			s->node.encryption_missing);
	}
}

/* --- Members that join ---------------------------------------------------- */

bool unfinished_report_is_joining(const struct node_member *m)
{
	return m->standing == WIRE_INVITED ||
	       (m->standing == WIRE_LEARNER &&
		strcmp(m->becomes, "voter") == 0);
}

static void note_joining(const struct kv_status *s, enum wire_standing standing,
			 const char *title, struct health *h)
{
	CLEANUP(buffer_deinit) struct buffer text = {};

	for (size_t i = 0; i < s->node.member_count; i++) {
		const struct node_member *m = &s->node.members[i];

		if (m->standing == standing &&
		    unfinished_report_is_joining(m)) {
			buffer_printf(&text, "%s%s",
				      text.size == 0 ? title : ", ", m->name);
		}
	}
	if (text.size > 0) {
		health_note(h, "joining", "%s", buffer_text(&text));
	}
}

static void check_joining(const struct kv_status *s, struct health *h)
{
	for (size_t i = 0; i < s->node.member_count; i++) {
		if (s->node.members[i].is_invitation_expired) {
			health_add(
				h, HEALTH_WARNING, "joining",
				"renew it with raftfsctl invite, or withdraw "
				"it with raftfsctl member remove",
				"%s has not joined, and its "
				"invitation has expired",
				s->node.members[i].name);
		}
	}
	note_joining(s, WIRE_INVITED, "not come yet: ", h);
	note_joining(s, WIRE_LEARNER, "catching up to become a voter: ", h);
}

/* --- Erasures ------------------------------------------------------------- */

bool unfinished_report_is_erasing(const struct kv_status *s)
{
	return s->erasure.is_due || s->erasure.in_use_count > 0 ||
	       s->erasure.has_damaged;
}

static void check_erasure(const struct kv_status *s, struct health *h)
{
	if (s->erasure.has_failed) {
		health_add(h, HEALTH_WARNING, "erasure",
			   "free up space on its data disk, and see its log",
			   "forgotten content is not erased, and backups "
			   "fail: this node cannot rewrite its database");
	} else if (s->erasure.in_use_count > 0) {
		health_add(h, HEALTH_WARNING, "erasure",
			   "close them (lsof -a +L1 MOUNTPOINT on each node)",
			   "forgotten files are not erased while they "
			   "are in use (%" PRIu64 ")",
			   s->erasure.in_use_count);
	} else if (s->erasure.is_due) {
		health_note(h, "erasure",
			    "forgotten content is not erased yet");
	} else if (s->erasure.has_damaged) {
		/* It may as well have been erased before the repair. */
		health_note(h, "erasure",
			    "forgotten content may be left until "
			    "\"damaged\" is removed from the data "
			    "directory");
	}
}

void unfinished_report_health(const struct kv_status *s, struct health *h)
{
	check_level(s, h);
	check_encryption(s, h);
	check_joining(s, h);
	check_erasure(s, h);
}
