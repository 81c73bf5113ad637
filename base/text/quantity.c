/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text/quantity.h"

#include <ctype.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static const char units[] = "KMGTPE"; /* powers of 1024 */

/* Return what a unit stands for, or 0 if there is no such unit. */
static uint64_t factor_of(const char *unit, bool is_size)
{
	const char *letter = strchr(units, toupper((unsigned char)unit[0]));
	uint64_t base = 0;
	uint64_t factor = 1;

	if (unit[0] == '\0' || (is_size && strcasecmp(unit, "B") == 0)) {
		return 1;
	}
	if (letter == nullptr) {
		return 0;
	}
	if (unit[1] == '\0' || strcasecmp(unit + 1, "i") == 0 ||
	    (is_size && strcasecmp(unit + 1, "iB") == 0)) {
		base = 1024;
	} else if (is_size && strcasecmp(unit + 1, "B") == 0) {
		base = 1000;
	}
	for (const char *at = units; at <= letter; at++) {
		factor *= base;
	}
	return factor;
}

double quantity_parse(const char *text, bool is_size)
{
	char *end;
	double number = strtod(text, &end);
	uint64_t factor = factor_of(end + strspn(end, " "), is_size);

	if (end == text || end != text + strspn(text, "0123456789.") ||
	    factor == 0 || (factor == 1 && strchr(text, '.') != nullptr)) {
		return -1;
	}
	return number * (double)factor;
}
