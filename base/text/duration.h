/* SPDX-License-Identifier: Apache-2.0 */
/* duration.h - lengths of time as users write them. Pure. */
#ifndef BASE_TEXT_DURATION_H
#define BASE_TEXT_DURATION_H

#include <stdint.h>

#include "base/check.h"

/* Read a decimal number of at most nine digits before its point, and one of the units
 * ms, s, m, h, d and w, which may follow a blank and be spelled out. Without a unit it
 * means seconds. The result is rounded up. False: the text is something else. */
[[nodiscard]] bool duration_parse(const char *text, uint64_t *duration_ms);

#endif
