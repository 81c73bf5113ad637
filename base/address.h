/* SPDX-License-Identifier: Apache-2.0 */
/* address.h - names of nodes, and addresses as HOST:PORT text. Pure.
 *
 * The same rules hold for command lines, messages and the data directory. */
#ifndef BASE_ADDRESS_H
#define BASE_ADDRESS_H

#include "base/check.h"
#include "base/limits.h"

#include <stddef.h>

struct address {
	char host[LIMIT_ADDRESS_BYTES + 1]; /* no brackets */
	char port[6];			    /* decimal, 1 ... 65535 */
};

/* A valid name has 1 to LIMIT_NODE_NAME_BYTES letters, digits, '-', '_' and
 * '.', and does not begin with '-' or '.'. So it can be used in log lines,
 * files and options. */
bool name_valid(const char *name);
/* That rule, for messages to the user. Its %d is LIMIT_NODE_NAME_BYTES. */
#define NAME_RULE                                                              \
	"1 to %d letters, digits, '.', '_' or '-', not beginning with '.' or " \
	"'-'"

/* Copy a text that is known to fit, for example between fields for names. */
void name_copy(char *to, size_t to_size, const char *from);

/* Split HOST:PORT or [IPv6]:PORT. STATUS_INVALID: anything else. */
[[nodiscard]] int address_parse(const char *text, struct address *address);
/* Does address_parse() accept it? */
bool address_valid(const char *text);

/* Is HOST a loopback address by its text alone: 127.0.0.0/8, ::1 or localhost?
 * Other names are not resolved. */
bool address_is_loopback(const char *text);

/* Does HOST:PORT name one machine, so that other nodes can call it? Not "", and
 * not a wildcard (0.0.0.0, [::]), on which a node can only listen. */
bool address_is_callable(const char *text);

#endif
