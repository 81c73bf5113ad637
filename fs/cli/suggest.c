/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/suggest.h"

#include <string.h>

#include "base/check.h"
#include "base/text/typo.h"
#include "fs/cli/commands/table.h"

enum { NEAREST_MAX = 3 };

/* Names that other tools use, and the second words of commands that have
 * two. */
static const struct {
	const char *word;
	const char *command;
} others[] = {
	{"read", "get"},
	{"cat", "get"},
	{"put", "set"},
	{"write", "set"},
	{"dir", "ls"},
	{"del", "rm"},
	{"delete", "rm"},
	{"unlink", "rm"},
	{"remove", "rm"},
	{"remove", "member remove"},
	{"list", "ls"},
	{"list", "member list"},
	{"add", "member add"},
	{"promote", "member promote"},
	{"replace", "member replace"},
	{"address", "member address"},
	{"save", "snapshot save"},
	{"backup", "snapshot save"},
	{"leader", "transfer"},
};

/* The best match comes first: a word of `others` that was typed exactly, then
 * what is near. */
void suggest_command(const char *name, struct buffer *out)
{
	const char *found[NEAREST_MAX];
	size_t count = 0;

	for (size_t i = 0; i < COUNT_OF(others) && count < NEAREST_MAX; i++) {
		if (strcmp(name, others[i].word) == 0) {
			found[count++] = others[i].command;
		}
	}
	for (size_t i = 0; cli_commands[i] != NULL && count == 0; i++) {
		if (typo_is_near(name, cli_commands[i]->name)) {
			found[count++] = cli_commands[i]->name;
		}
	}
	for (size_t i = 0; i < COUNT_OF(others) && count == 0; i++) {
		if (typo_is_near(name, others[i].word)) {
			found[count++] = others[i].command;
		}
	}
	buffer_printf(out, "no such command: %s", name);
	for (size_t i = 0; i < count; i++) {
		buffer_printf(out, "%s%s%s", i > 0 ? " or " : " (did you mean ",
			      found[i], i + 1 == count ? "?)" : "");
	}
}
