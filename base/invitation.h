/* SPDX-License-Identifier: Apache-2.0 */
/* invitation.h - an invitation as text: NAME-SECRET@HOST:PORT. Pure.
 *
 * NAME is the invited node, SECRET has 32 hex digits, and HOST:PORT is the
 * address of any member. */
#ifndef BASE_INVITATION_H
#define BASE_INVITATION_H

#include "base/address.h"
#include "base/bytes.h"

enum { INVITATION_SECRET_BYTES = 16 };

struct invitation {
	char name[LIMIT_NODE_NAME_BYTES + 1];
	uint8_t secret[INVITATION_SECRET_BYTES];
	char address[LIMIT_ADDRESS_BYTES + 1];
};

/* STATUS_INVALID: the text is not an invitation. */
[[nodiscard]] int invitation_parse(const char *text, struct invitation *out);
/* The same for the first invitation among the words of a text that was pasted. */
[[nodiscard]] int invitation_find(const char *text, struct invitation *out);
void invitation_print(const struct invitation *invitation, struct buffer *out);
/* Return a number that tells secrets apart, and is too short to reveal one. */
uint32_t invitation_checksum(const struct invitation *invitation);
/* Overwrite with '*' whatever looks like a secret, or like most of one. This is
 * for messages that quote a wrong argument. */
void invitation_hide(struct buffer *message);

#endif
