/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/setup/config_edit.h"

#include <string.h>

#include "base/mem.h"
#include "fs/control/config_file.h"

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
	struct buffer kept = {0};
	size_t end = skip_line(text, pos);

	buffer_append(&kept, text->data, pos);
	buffer_append(&kept, text->data + end, text->size - end);
	buffer_deinit(text);
	*text = kept;
}

static void end_last_line(struct buffer *text)
{
	if (text->size > 0 && !is_line_end(text->data[text->size - 1])) {
		buffer_printf(text, "\n");
	}
}

/* --- Settings ------------------------------------------------------------- */

static void parse(const struct buffer *text, struct config_file *file)
{
	struct buffer ignored = {0};

	if (config_file_parse(file, "", buffer_bytes(text), &ignored) != 0) {
		buffer_deinit(&ignored);
	}
}

/* Return the value as config_edit_get() does, and where its line begins. */
static char *find(const struct buffer *text, const char *key, size_t *pos)
{
	struct config_file file;
	const struct config_setting *s;
	char *value;

	parse(text, &file);
	s = config_file_find(&file, key);
	value = s != NULL ? mem_strdup(s->value) : NULL;
	*pos = 0;
	for (int line = 1; s != NULL && line < s->line; line++) {
		*pos = skip_line(text, *pos);
	}
	config_file_deinit(&file);
	return value;
}

char *config_edit_get(const struct buffer *text, const char *key)
{
	size_t pos;

	return find(text, key, &pos);
}

bool config_edit_has(const struct buffer *text, const char *key)
{
	char *value = config_edit_get(text, key);
	bool has = value != NULL;

	mem_free(value);
	return has;
}

static bool has_value(const struct buffer *text, const char *key,
		      const char *value)
{
	char *found = config_edit_get(text, key);
	bool has = found != NULL && strcmp(found, value) == 0;

	mem_free(found);
	return has;
}

bool config_edit_set(struct buffer *text, const char *key, const char *value)
{
	const char *quote;
	size_t pos;
	char *old;

	if (value != NULL && has_value(text, key, value)) {
		return true;
	}
	while ((old = find(text, key, &pos)) != NULL) {
		remove_line_at(text, pos);
		mem_free(old);
	}
	if (value == NULL) {
		return true;
	}
	quote = strchr(value, '#') != NULL ? "\"" : "";
	end_last_line(text);
	buffer_printf(text, "%s = %s%s%s\n", key, quote, value, quote);
	return has_value(text, key, value);
}

int config_edit_first_edit(const struct buffer *text)
{
	struct config_file file;
	int line = 0;

	parse(text, &file);
	for (size_t i = 0; i < file.count && line == 0; i++) {
		const struct config_setting *s = &file.settings[i];

		if (strcmp(s->key, "mountpoint") != 0 ||
		    strcmp(s->value, CONFIG_EDIT_MOUNTPOINT) != 0) {
			line = s->line;
		}
	}
	config_file_deinit(&file);
	return line;
}

/* --- The origin ----------------------------------------------------------- */

static const uint8_t *find_origin(const struct buffer *text)
{
	return text->size > 0
		       ? memmem(text->data, text->size, ORIGIN, strlen(ORIGIN))
		       : NULL;
}

char *config_edit_get_origin(const struct buffer *text)
{
	const uint8_t *at = find_origin(text);
	char *origin;
	size_t size;

	if (at == NULL) {
		return NULL;
	}
	at += strlen(ORIGIN);
	size = text->size - (size_t)(at - text->data);
	origin = mem_printf("%.*s", (int)size, (const char *)at);
	size = strcspn(origin, "\r\n");
	while (size > 0 && strchr(" \t", origin[size - 1]) != NULL) {
		size--;
	}
	origin[size] = '\0';
	return origin;
}

void config_edit_set_origin(struct buffer *text, const char *origin)
{
	const uint8_t *at = find_origin(text);

	if (at != NULL) {
		remove_line_at(text, (size_t)(at - text->data));
	}
	end_last_line(text);
	buffer_printf(text, "%s" ORIGIN "%s\n",
		      at == NULL && text->size > 0 ? "\n" : "", origin);
}
