/* SPDX-License-Identifier: Apache-2.0 */
/* ip_typo.h - recognizes IP addresses that were mistyped or misplaced. Pure. */
#ifndef BASE_TEXT_IP_TYPO_H
#define BASE_TEXT_IP_TYPO_H

#include <stdbool.h>

/* Is the HOST of HOST:PORT meant as an IP address but is none, such as 10.0.0.256? */
bool ip_typo_in_address(const char *text);
/* Does the text, which should be a name, look like an IP address or have a port? */
bool ip_typo_in_name(const char *text);

#endif
