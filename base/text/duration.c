/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text/duration.h"

#include <fnmatch.h>
#include <string.h>

enum { DIGITS_MAX = 9 };

static const char digits[] = "0123456789";

/* The names are patterns of fnmatch(3). */
static const struct {
	const char *names;
	uint64_t ms;
} units[] = {
	{"", 1000},
	{"?( )@(ms|msec)", 1},
	{"?( )@(s|sec?(ond)?(s))", 1000},
	{"?( )@(m|min?(ute)?(s))", 60000},
	{"?( )@(h|hour?(s))", 3600000},
	{"?( )@(d|day?(s))", 86400000},
	{"?( )@(w|week?(s))", 604800000},
};

static uint64_t number_of(const char *text, size_t count)
{
	uint64_t number = 0;

	for (size_t i = 0; i < count; i++) {
		number = number * 10 + (uint64_t)(text[i] - '0');
	}
	return number;
}

/* The digits follow the point. */
static uint64_t fraction_of(const char *text, size_t count, uint64_t unit_ms)
{
	uint64_t ms = 0;

	while (count > 0) {
		ms = (ms + number_of(&text[--count], 1) * unit_ms + 9) / 10;
	}
	return ms;
}

bool duration_parse(const char *text, uint64_t *duration_ms)
{
	size_t whole_count = strspn(text, digits);
	const char *fraction = text + whole_count + (text[whole_count] == '.');
	size_t fraction_count = strspn(fraction, digits);

	if (whole_count + fraction_count == 0 || whole_count > DIGITS_MAX) {
		return false;
	}
	for (size_t i = 0; i < COUNT_OF(units); i++) {
		if (fnmatch(units[i].names, fraction + fraction_count,
			    FNM_EXTMATCH) == 0) {
			*duration_ms =
				number_of(text, whole_count) * units[i].ms +
				fraction_of(fraction, fraction_count,
					    units[i].ms);
			return true;
		}
	}
	return false;
}
