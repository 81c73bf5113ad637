/* SPDX-License-Identifier: Apache-2.0 */
/* run_features.h - what a run contains besides the basic clients and faults.
 *
 * A run is of one of four kinds, and most other features need the kind "combined". The seed
 * draws each feature independently, as far as it fits those that the run already has. A user
 * may demand features, and the seed then draws the rest. */
#ifndef TESTS_SIM_RUN_FEATURES_H
#define TESTS_SIM_RUN_FEATURES_H

#include <stdint.h>
#include <stdio.h>

/* A set of features is a mask of these. */
enum feature {
	/* The kinds. */
	FEATURE_SLOW_LINES = 1 << 0, /* slow_lines.h */
	FEATURE_ROLLBACKS = 1 << 1,  /* rollbacks.h */
	FEATURE_TAKEOVERS = 1 << 2,  /* takeover_client.h */
	FEATURE_COMBINED = 1 << 3,

	FEATURE_STATE_FAULTS = 1 << 4,	  /* state_faults.h */
	FEATURE_VERIFICATION = 1 << 5,	  /* round_requests.c */
	FEATURE_LOCKS = 1 << 6,		  /* lock_client.h */
	FEATURE_HARD_MOUNTS = 1 << 7,	  /* hard_client.h */
	FEATURE_KERNEL_CACHE = 1 << 8,	  /* stat_client.h */
	FEATURE_REGISTRATION = 1 << 9,	  /* registration_client.h */
	FEATURE_MARKED_MEMBERS = 1 << 10, /* marked_leader.h */
	FEATURE_QUOTAS = 1 << 11,	  /* quota_client.h */
	FEATURE_OLD_DISKS = 1 << 12,	  /* old_disks.h */
	FEATURE_ROCKSDB = 1 << 13,	  /* the state is not in memory */
	FEATURE_OLD_LEVEL = 1 << 14,  /* the cluster begins at an old level */
	FEATURE_MEMBERS = 1 << 15,    /* they join and leave (member_churn.c) */
	FEATURE_SLOW_LINKS = 1 << 16, /* low bandwidth, beside the faults */
	FEATURE_CLOCKS = 1 << 17,     /* wall clocks are stepped often */
	FEATURE_DEFAULTS = 1 << 18,   /* times and sizes are as shipped */
	FEATURE_UNDO = 1 << 19,	      /* undo_client.h */
};

struct sim_random;

/* Parse names that are separated by commas. Return false if one is unknown, or if no run can
 * have them all. */
bool features_parse(const char *names, uint32_t *set);
void features_print(FILE *out, uint32_t set); /* in the same form */
/* Return the features of a run. `demanded` is 0, or comes from features_parse(). */
uint32_t features_draw(struct sim_random *r, uint32_t demanded);

#endif
