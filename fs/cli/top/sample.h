/* SPDX-License-Identifier: Apache-2.0 */
/* sample.h - the health, status and metrics of a daemon at one time. */
#ifndef FS_CLI_TOP_SAMPLE_H
#define FS_CLI_TOP_SAMPLE_H

#include <jansson.h>

#include "fs/cli/arguments.h"
#include "fs/control/health.h"

struct sample {
	uint64_t taken_ms;
	enum health_severity severity;
	json_t *health; /* as from `health --json`, even if no daemon answers */
	json_t *status; /* as from `status --json`; nullptr: no daemon answers */
	char *metrics;	/* "": the daemon has none */
	/* Only after sample_add_activity(). Either may be nullptr. */
	json_t *overview; /* see fs/server/commands/cmd_overview.c */
	json_t *changes;  /* see recent_changes.h */
};

/* Fill s. Blocks for a->command->timeout_s if the daemon hangs. */
void sample_take(struct sample *s, const struct arguments *a,
		 const char *socket);
/* Add the logs of all members and the recent events, as far as the daemon has them. */
void sample_add_activity(struct sample *s, const struct arguments *a,
			 const char *socket);
void sample_deinit(struct sample *s);
bool sample_has_problem(const struct sample *s, const char *about);

/* Return a field of an object. A missing one is "", 0 or false. */
const char *sample_text(const json_t *object, const char *key);
long long sample_number(const json_t *object, const char *key);
bool sample_flag(const json_t *object, const char *key);

#endif
