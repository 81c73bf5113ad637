/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/control/revision_parse.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/check.h"
#include "base/mem.h"

static const char digits[] = "0123456789";

static bool parse_age(const char *text, int64_t now_s,
		      struct revision_date *date)
{
	enum { DIGITS_MAX = 9 };
	static const char units[] = "smhdw";
	static const int64_t seconds[] = {1, 60, 3600, 86400, 604800};
	size_t count = strspn(text, digits);
	const char *unit = strchr(units, text[count]);

	if (count == 0 || count > DIGITS_MAX || unit == nullptr ||
	    strlen(text) != count + 1) {
		return false;
	}
	date->unit_s = seconds[unit - units];
	date->time_s = now_s - strtoll(text, nullptr, 10) * date->unit_s;
	return true;
}

/* `raftfsctl log` prints times with milliseconds. */
static const char *skip_fraction(const char *rest, const char *format)
{
	return rest != nullptr && rest[0] == '.' &&
			       strstr(format, "%T") != nullptr
		       ? rest + 1 + strspn(rest + 1, digits)
		       : rest;
}

static bool parse_date(const char *text, const char *format, int64_t *time_s)
{
	struct tm tm = {.tm_isdst = -1};
	const char *zone = skip_fraction(strptime(text, format, &tm), format);
	const char *end = zone && *zone ? strptime(zone, "%z", &tm) : zone;
	long offset_s = tm.tm_gmtoff;
	int day = tm.tm_mday;

	if (end == nullptr || *end != '\0') {
		return false;
	}
	*time_s = *zone != '\0' ? timegm(&tm) - offset_s : mktime(&tm);
	return tm.tm_mday == day; /* not the 30th of February */
}

bool revision_parse_time(const char *text, int64_t now_s,
			 struct revision_date *date)
{
	static const struct {
		const char *text;
		int64_t unit_s;
	} formats[] = {{"%FT%T", 1},
		       {"%F %T", 1},
		       {"%FT%R", 60},
		       {"%F %R", 60},
		       {"%F", 86400}};

	for (size_t i = 0; i < COUNT_OF(formats); i++) {
		if (parse_date(text, formats[i].text, &date->time_s)) {
			date->unit_s = formats[i].unit_s;
			return true;
		}
	}
	return parse_age(strcmp(text, "yesterday") == 0 ? "1d" : text, now_s,
			 date);
}

bool revision_is_version(const char *text)
{
	return text[0] != '\0' && text[strspn(text, digits)] == '\0';
}

bool revision_ends_path(const char *path)
{
	const char *at = strrchr(path, '@');
	struct revision_date date;

	return at != nullptr && (revision_is_version(at + 1) ||
				 revision_parse_time(at + 1, 0, &date));
}

bool revision_looks_like_date(const char *text)
{
	return fnmatch("[0-9][0-9][0-9][0-9]-+([0-9])-+([0-9])"
		       "?([T ]+([0-9]):[0-9][0-9]?(:[0-9][0-9]))"
		       "?(Z|[-+][0-9][0-9]:[0-9][0-9])",
		       text, FNM_EXTMATCH) == 0;
}
