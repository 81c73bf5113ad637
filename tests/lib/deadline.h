/* SPDX-License-Identifier: Apache-2.0 */
/* deadline.h - how long any test waits for one step.
 *
 * The deadline only detects a hang, so a test that passes never reaches it.
 * tests/lib/sh/deadline.sh reads the number for scripts in shell and Python. */
#ifndef TESTS_LIB_DEADLINE_H
#define TESTS_LIB_DEADLINE_H

#include <stdlib.h>

#define DEADLINE_SECONDS_DEFAULT 180

/* The environment variable DEADLINE overrides the default. */
static inline int deadline_seconds(void)
{
	const char *text = getenv("DEADLINE");
	long seconds = text != nullptr ? strtol(text, nullptr, 10) : 0;

	return seconds > 0 ? (int)seconds : DEADLINE_SECONDS_DEFAULT;
}

static inline int deadline_ms(void)
{
	return 1000 * deadline_seconds();
}

#endif
