/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/setup/config_edit.h"

#include <string.h>

#include "base/mem.h"

#define ORIGIN "# This node was set up by: raftfsctl "

/* --- Lines ---------------------------------------------------------------- */

static bool is_line_end(uint8_t byte)
{
	return byte == '\n' || byte == '\r';
}

/* Return where the next line begins. Line ends are those of config_file.c. */
static size_t skip_line(const struct buffer *text, size_t pos)
{
	while (pos < text->size && !is_line_end(text->data[pos])) {
		pos++;
	}
	if (pos + 1 < text->size && memcmp(text->data + pos, "\r\n", 2) == 0) {
		pos++;
	}
	return pos < text->size ? pos + 1 : pos;
}

static void remove_line_at(struct buffer *text, size_t pos)
{
	size_t end = skip_line(text, pos);

	memmove(text->data + pos, text->data + end, text->size - end);
	text->size -= end - pos;
}

static void end_last_line(struct buffer *text)
{
	if (text->size > 0 && !is_line_end(text->data[text->size - 1])) {
		buffer_printf(text, "\n");
	}
}

/* --- Settings ------------------------------------------------------------- */

void config_edit_parse(const struct buffer *text, struct config_file *file)
{
	struct buffer ignored = {};

	if (config_file_parse(file, "", buffer_bytes(text), &ignored) != 0) {
		buffer_deinit(&ignored);
	}
}

/* Return the line of the key. 0: it is missing, or value is given and differs. */
static int find(const struct buffer *text, const char *key, const char *value)
{
	struct config_file file;
	const struct config_setting *s;
	int line;

	config_edit_parse(text, &file);
	s = config_file_find(&file, key);
	line = s != nullptr && (value == nullptr ||
				strcmp(s->value, value) == 0)
		       ? s->line
		       : 0;
	config_file_deinit(&file);
	return line;
}

bool config_edit_set(struct buffer *text, const char *key, const char *value)
{
	const char *quote;
	int line;

	if (value != nullptr && find(text, key, value) != 0) {
		return true;
	}
	while ((line = find(text, key, nullptr)) != 0) {
		size_t pos = 0;

		while (--line > 0) {
			pos = skip_line(text, pos);
		}
		remove_line_at(text, pos);
	}
	if (value == nullptr) {
		return true;
	}
	quote = strchr(value, '#') != nullptr ? "\"" : "";
	end_last_line(text);
	buffer_printf(text, "%s = %s%s%s\n", key, quote, value, quote);
	return find(text, key, value) != 0;
}

int config_edit_first_edit(const struct config_file *file)
{
	for (size_t i = 0; i < file->count; i++) {
		const struct config_setting *s = &file->settings[i];

		if (strcmp(s->key, "mountpoint") != 0 ||
		    strcmp(s->value, CONFIG_EDIT_MOUNTPOINT) != 0) {
			return s->line;
		}
	}
	return 0;
}

/* --- The origin ----------------------------------------------------------- */

static const uint8_t *find_origin(const struct buffer *text)
{
	return text->size > 0
		       ? memmem(text->data, text->size, ORIGIN, strlen(ORIGIN))
		       : nullptr;
}

char *config_edit_get_origin(const struct buffer *text)
{
	const uint8_t *at = find_origin(text);
	char *origin;
	size_t size;

	if (at == nullptr) {
		return nullptr;
	}
	at += strlen(ORIGIN);
	size = text->size - (size_t)(at - text->data);
	origin = mem_printf("%.*s", (int)size, (const char *)at);
	size = strcspn(origin, "\r\n");
	while (size > 0 && strchr(" \t", origin[size - 1]) != nullptr) {
		size--;
	}
	origin[size] = '\0';
	return origin;
}

void config_edit_set_origin(struct buffer *text, const char *origin)
{
	const uint8_t *at = find_origin(text);

	if (at != nullptr) {
		remove_line_at(text, (size_t)(at - text->data));
	}
	end_last_line(text);
	buffer_printf(text, "%s" ORIGIN "%s\n",
		      at == nullptr && text->size > 0 ? "\n" : "", origin);
}
