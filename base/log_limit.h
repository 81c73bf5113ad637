/* SPDX-License-Identifier: Apache-2.0 */
/* log_limit.h - bounds the lines that a user can cause at will, so that they do not
 * push the others out of the log. Any thread. */
#ifndef BASE_LOG_LIMIT_H
#define BASE_LOG_LIMIT_H

#include <stdint.h>

#include "base/check.h"

enum { LOG_LIMIT_LINES = 10, LOG_LIMIT_PERIOD_MS = 600000 };

/* One for each kind of line. It begins as all zeros. */
struct log_limit {
	uint64_t period; /* counted from the start of the clock */
	unsigned line_count;
};

/* As log_warn(), but at most LOG_LIMIT_LINES in a period. The last of them says
 * that further ones are left out. Return whether the line was logged. */
[[gnu::format(printf, 3, 4)]]
bool log_limit_warn(struct log_limit *limit, uint64_t now_ms,
		    const char *format, ...);

#endif
