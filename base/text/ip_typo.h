/* SPDX-License-Identifier: Apache-2.0 */
/* ip_typo.h - recognizes IP addresses that were mistyped or misplaced. Pure. */
#ifndef BASE_TEXT_IP_TYPO_H
#define BASE_TEXT_IP_TYPO_H

#include "base/bytes.h"

/* Is the HOST of HOST:PORT meant as an IP address but is none, such as 10.0.0.256? */
bool ip_typo_in_address(const char *text);
/* The resolver also accepts octal, hexadecimal and short forms of IPv4: 10.0.0.010 is
 * 10.0.0.8, and 10.0.2 is 10.0.0.2. If the HOST of HOST:PORT has such a form, append a
 * warning and return true. The customary "0" gets none. The text may be nullptr. */
bool ip_typo_warn(const char *text, struct buffer *warning);
/* Does the text, which should be a name, look like an IP address or have a port? */
bool ip_typo_in_name(const char *text);

#endif
