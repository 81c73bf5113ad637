/* SPDX-License-Identifier: Apache-2.0 */
#include "base/invitation.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "base/mem.h"
#include "base/status.h"

enum { DIGITS = 2 * INVITATION_SECRET_BYTES, HIDDEN_DIGITS_MIN = 24 };

int invitation_parse(const char *text, struct invitation *out)
{
	size_t at = strcspn(text, "@");
	size_t name_size;
	const char *digits;

	*out = (struct invitation){};
	if (text[at] != '@' || at <= DIGITS || !address_valid(text + at + 1)) {
		return STATUS_INVALID;
	}
	name_size = at - DIGITS - 1;
	digits = text + name_size + 1;
	if (name_size > LIMIT_NODE_NAME_BYTES || text[name_size] != '-' ||
	    strspn(digits, "0123456789abcdefABCDEF") != DIGITS) {
		return STATUS_INVALID;
	}
	for (size_t i = 0; i < INVITATION_SECRET_BYTES; i++) {
		const char pair[] = {digits[2 * i], digits[2 * i + 1], 0};

		out->secret[i] = (uint8_t)strtoul(pair, nullptr, 16);
	}
	memcpy(out->name, text, name_size);
	name_copy(out->address, sizeof out->address, text + at + 1);
	return name_valid(out->name) ? 0 : STATUS_INVALID;
}

/* Blanks and quotes of any kind end a word. */
static bool is_in_word(char c)
{
	return c > ' ' && c <= '~' && strchr("\"'`=<>;,", c) == nullptr;
}

int invitation_find(const char *text, struct invitation *out)
{
	int rc = STATUS_INVALID;

	while (rc != 0 && *text != '\0') {
		size_t size = 0;
		char *word;

		while (is_in_word(text[size])) {
			size++;
		}
		word = mem_printf("%.*s", (int)size, text);
		rc = invitation_parse(word, out);
		mem_free(word);
		text += size > 0 ? size : 1;
	}
	return rc;
}

void invitation_print(const struct invitation *invitation, struct buffer *out)
{
	buffer_printf(out, "%s-", invitation->name);
	buffer_append_hex(out, invitation->secret, sizeof invitation->secret);
	buffer_printf(out, "@%s", invitation->address);
}

void invitation_hide(struct buffer *message)
{
	size_t run = 0;

	for (size_t i = 0; i <= message->size; i++) {
		if (i < message->size && isxdigit(message->data[i])) {
			run++;
			continue;
		}
		if (run >= HIDDEN_DIGITS_MIN) {
			memset(message->data + i - run, '*', run);
		}
		run = 0;
	}
}

uint32_t invitation_checksum(const struct invitation *invitation)
{
	return XXH32(invitation->secret, sizeof invitation->secret, 0);
}
