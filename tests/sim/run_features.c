/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/run_features.h"

#include <string.h>

#include "tests/sim/sim.h"

/* They are drawn in this order, so `percent` refers to the runs that a feature still fits. */
static const struct {
	const char *name;
	uint32_t feature;
	unsigned percent;
	uint32_t needs;
	uint32_t excludes; /* it is enough that one of the two says so */
} features[] = {
	/* Such a run takes three times as long as the others. */
	{"slow-lines", FEATURE_SLOW_LINES, 5, 0, ~(uint32_t)FEATURE_SLOW_LINES},
	{"rollbacks", FEATURE_ROLLBACKS, 12, 0,
	 FEATURE_TAKEOVERS | FEATURE_COMBINED | FEATURE_MEMBERS |
		 FEATURE_SLOW_LINKS},
	{"takeovers", FEATURE_TAKEOVERS, 20, 0, FEATURE_COMBINED},
	{"combined", FEATURE_COMBINED, 100, 0, 0},
	/* Only a round is sure to find a state fault. hard_history.h excuses no wrong replica. */
	{"state-faults", FEATURE_STATE_FAULTS, 20,
	 FEATURE_COMBINED | FEATURE_VERIFICATION,
	 FEATURE_HARD_MOUNTS | FEATURE_OLD_DISKS},
	{"verification", FEATURE_VERIFICATION, 20, FEATURE_COMBINED, 0},
	{"locks", FEATURE_LOCKS, 40, FEATURE_COMBINED, 0},
	{"hard-mounts", FEATURE_HARD_MOUNTS, 35, FEATURE_COMBINED, 0},
	{"kernel-cache", FEATURE_KERNEL_CACHE, 30, FEATURE_COMBINED, 0},
	{"registration", FEATURE_REGISTRATION, 25, FEATURE_COMBINED, 0},
	{"marked-members", FEATURE_MARKED_MEMBERS, 25, FEATURE_COMBINED, 0},
	{"quotas", FEATURE_QUOTAS, 30, FEATURE_COMBINED, 0},
	/* An editor on a wrong replica would plan a mixture. */
	{"undo", FEATURE_UNDO, 30, FEATURE_COMBINED, FEATURE_STATE_FAULTS},
	{"old-disks", FEATURE_OLD_DISKS, 35, FEATURE_COMBINED, 0},
	/* name_record.h, reference_replica.h and old_disks.c need a state in memory. */
	{"rocksdb", FEATURE_ROCKSDB, 4, FEATURE_COMBINED,
	 FEATURE_KERNEL_CACHE | FEATURE_STATE_FAULTS | FEATURE_OLD_DISKS},
	{"old-level", FEATURE_OLD_LEVEL, 20, FEATURE_COMBINED, 0},
	{"members", FEATURE_MEMBERS, 40, 0, 0},
	{"slow-links", FEATURE_SLOW_LINKS, 20, 0, 0},
	{"clocks", FEATURE_CLOCKS, 40, 0, 0},
	{"defaults", FEATURE_DEFAULTS, 15, 0, 0},
};

static bool is_possible(uint32_t set)
{
	for (size_t i = 0; i < COUNT_OF(features); i++) {
		if ((set & features[i].feature) != 0 &&
		    (set & features[i].excludes) != 0) {
			return false;
		}
	}
	return true;
}

/* Return the feature with those that it needs, or 0. */
static uint32_t find(const char *name, size_t size)
{
	for (size_t i = 0; i < COUNT_OF(features); i++) {
		if (strlen(features[i].name) == size &&
		    memcmp(features[i].name, name, size) == 0) {
			return features[i].feature | features[i].needs;
		}
	}
	return 0;
}

bool features_parse(const char *names, uint32_t *set)
{
	*set = 0;
	do {
		size_t size = strcspn(names, ",");
		uint32_t found = find(names, size);

		if (found == 0) {
			return false;
		}
		*set |= found;
		names += size;
	} while (*names++ == ',');
	return is_possible(*set);
}

void features_print(FILE *out, uint32_t set)
{
	const char *comma = "";

	for (size_t i = 0; i < COUNT_OF(features); i++) {
		if ((set & features[i].feature) != 0) {
			fprintf(out, "%s%s", comma, features[i].name);
			comma = ",";
		}
	}
}

uint32_t features_draw(struct sim_random *r, uint32_t demanded)
{
	uint32_t set = demanded;

	for (size_t i = 0; i < COUNT_OF(features); i++) {
		uint32_t more = set | features[i].feature | features[i].needs;

		if (sim_below(r, 100) < features[i].percent &&
		    is_possible(more)) {
			set = more;
		}
	}
	return set;
}
