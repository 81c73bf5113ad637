/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text/format.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

static const char *iso_time(char text[FORMAT_TIME_BYTES], int64_t time_s,
			    const char *fraction)
{
	time_t seconds = time_s;
	struct tm utc = {};
	size_t size;

	(void)gmtime_r(&seconds, &utc);
	size = strftime(text, FORMAT_TIME_BYTES, "%Y-%m-%dT%H:%M:%S", &utc);
	snprintf(text + size, FORMAT_TIME_BYTES - size, "%sZ", fraction);
	return text;
}

const char *format_time(char text[FORMAT_TIME_BYTES], int64_t time_s)
{
	return iso_time(text, time_s, "");
}

const char *format_time_ns(char text[FORMAT_TIME_BYTES], uint64_t time_ns)
{
	char fraction[sizeof ".123"];

	snprintf(fraction, sizeof fraction, ".%03" PRIu64,
		 time_ns / 1000000 % 1000);
	return iso_time(text, (int64_t)(time_ns / 1000000000), fraction);
}

void format_size(struct buffer *out, uint64_t bytes,
		 enum format_size_style style)
{
	const char *unit = "KMGTPE"; /* 2^64 bytes are 16 EiB */
	double number = (double)bytes / 1024;

	if (style == FORMAT_SIZE_SHORT && bytes < 1024) {
		buffer_printf(out, "%" PRIu64 " B", bytes);
		return;
	}
	while (number >= 1024) {
		number /= 1024;
		unit++;
	}
	buffer_printf(out,
		      style == FORMAT_SIZE_SHORT ? "%.4g %ciB" : "%.1f %ciB",
		      number, *unit);
}

void format_age(struct buffer *out, uint64_t age_s)
{
	if (age_s < 120) {
		buffer_printf(out, "%" PRIu64 " s ago", age_s);
	} else if (age_s < 7200) {
		buffer_printf(out, "%" PRIu64 " min ago", age_s / 60);
	} else {
		buffer_printf(out, "%" PRIu64 " h ago", age_s / 3600);
	}
}
