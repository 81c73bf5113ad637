/* SPDX-License-Identifier: Apache-2.0 */
#include "base/log_limit.h"

#include <pthread.h>
#include <stdarg.h>

#include "base/log.h"
#include "base/mem.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

/* Return the number of this line in its period, from 1; 0: it is one too many. */
static unsigned count_line(struct log_limit *limit, uint64_t now_ms)
{
	uint64_t period = now_ms / LOG_LIMIT_PERIOD_MS;
	unsigned number;

	pthread_mutex_lock(&lock);
	if (period > limit->period) {
		*limit = (struct log_limit){.period = period};
	}
	number = limit->line_count < LOG_LIMIT_LINES ? ++limit->line_count : 0;
	pthread_mutex_unlock(&lock);
	return number;
}

bool log_limit_warn(struct log_limit *limit, uint64_t now_ms,
		    const char *format, ...)
{
	unsigned number = count_line(limit, now_ms);
	va_list arguments;
	char *text;

	if (number == 0) {
		return false;
	}
	va_start(arguments, format);
	text = mem_vprintf(format, arguments);
	va_end(arguments);
	if (number < LOG_LIMIT_LINES) {
		log_warn("%s", text);
	} else {
		log_warn("%s (further such lines are left out for up to %d s)",
			 text, LOG_LIMIT_PERIOD_MS / 1000);
	}
	mem_free(text);
	return true;
}
