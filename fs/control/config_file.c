/* SPDX-License-Identifier: Apache-2.0 */
/* No library of INI files reads this syntax. inih, for example, takes an indented line for a
 * continuation, splits a long one, and knows neither quotes nor '#' after a value. */
#include "fs/control/config_file.h"

#include <ctype.h>
#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/mem.h"
#include "base/status.h"
#include "fs/control/default_data.h"

#define BLANKS " \t\v\f"

constexpr size_t LINE_BYTES_MAX = 8192;

/* --- Lines ---------------------------------------------------------------- */

static bool skip(struct bytes *text, const char *head)
{
	size_t size = strlen(head);

	if (!bytes_starts_with(*text, bytes_of(head, size))) {
		return false;
	}
	*text = bytes_of(text->data + size, text->size - size);
	return true;
}

void config_file_take_line(struct bytes *text, struct buffer *line)
{
	buffer_reset(line);
	while (text->size > 0 && !skip(text, "\r\n") && !skip(text, "\n") &&
	       !skip(text, "\r")) {
		uint8_t byte = ' ';

		if (!skip(text, "\xc2\xa0") &&
		    !(line->size == 0 && skip(text, "\xef\xbb\xbf"))) {
			byte = *text->data++;
			text->size--;
		}
		if (line->size > 0 || !isspace(byte)) {
			buffer_append(line, &byte, 1);
		}
	}
}

/* --- Keys and values ------------------------------------------------------ */

char *config_file_key(const char *name)
{
	char *key = mem_strdup(name + strspn(name, "-"));

	for (char *at = key; *at != '\0'; at++) {
		*at = (char)(*at == '_' ? '-' : tolower((unsigned char)*at));
	}
	return key;
}

/* Return the first `mark` from `at` on that follows a blank, or else the end of the text. */
static const char *find_mark(const char *at, char mark)
{
	while (*at != '\0' &&
	       !(*at == mark && isspace((unsigned char)at[-1]))) {
		at++;
	}
	return at;
}

/* Split what follows the '=' into the value and the comment. Quotes around the whole value are
 * removed. A list whose items are quoted one by one is left to its reader. */
static const char *parse_value(const char *text, struct config_setting *s)
{
	const char *start = text + strspn(text, BLANKS);
	const char *semicolon = find_mark(start, ';');
	const char *unquoted = start;
	const char *comment, *end;

	if (*start == '"' || *start == '\'') {
		unquoted = strchr(start + 1, *start);
		if (unquoted == nullptr) {
			return "the closing quote is missing";
		}
		if (unquoted++ > semicolon) {
			return "';' after a blank begins a comment, even "
			       "within quotes";
		}
	}
	comment = *unquoted == '#' ? unquoted : find_mark(unquoted, '#');
	end = comment = MIN(comment, semicolon);
	while (end > start && isspace((unsigned char)end[-1])) {
		end--;
	}
	if (end > start && end == unquoted) {
		start++;
		end--;
	}
	if (start == end) {
		return "the value is missing; give one or remove the line";
	}
	s->value = mem_printf("%.*s", (int)(end - start), start);
	s->comment = mem_strdup(comment);
	return nullptr;
}

/* Return why the line is refused, or nullptr. Its first word always becomes the key, but only
 * a setting gets a value. */
static const char *parse_line(struct buffer *line, struct config_setting *s)
{
	const char *text = buffer_text(line);
	const char *separator = text + strcspn(text, BLANKS "=:");

	s->key = config_file_key(text);
	s->key[strcspn(s->key, BLANKS "=:")] = '\0';
	separator += strspn(separator, BLANKS);
	if (strlen(text) < line->size) {
		return "not plain text; save the file as UTF-8";
	}
	if (line->size > LINE_BYTES_MAX) {
		return "the line is too long";
	}
	if (text[0] == '\0' || text[0] == '#' || text[0] == ';') {
		return nullptr;
	}
	if (text[0] == '[') {
		return "this file has no sections; remove the line";
	}
	return *separator == '=' || *separator == ':'
		       ? parse_value(separator + 1, s)
		       : "expected KEY = VALUE";
}

static void setting_deinit(struct config_setting *s)
{
	mem_free(s->key);
	mem_free(s->value);
	mem_free(s->comment);
}

/* --- The file ------------------------------------------------------------- */

int config_file_parse(struct config_file *f, const char *path,
		      struct bytes text, struct buffer *problem)
{
	CLEANUP(buffer_deinit) struct buffer line = {};
	const char *cause = nullptr;
	int number = 0;

	*f = (struct config_file){.path = path};
	while (cause == nullptr && text.size > 0) {
		struct config_setting s = {.line = ++number};

		config_file_take_line(&text, &line);
		cause = parse_line(&line, &s);
		if (s.value != nullptr && f->count < CONFIG_FILE_SETTINGS) {
			f->settings[f->count++] = s;
		} else {
			cause = s.value != nullptr ? "too many settings"
						   : cause;
			setting_deinit(&s);
		}
	}
	return cause != nullptr ? status_invalid(problem, "%s:%d: %s", path,
						 number, cause)
				: 0;
}

void config_file_visit(const char *path, struct bytes text,
		       config_file_visitor visit, void *context)
{
	CLEANUP(buffer_deinit) struct buffer line = {};

	for (int number = 1; text.size > 0; number++) {
		struct config_setting s = {.line = number};
		const char *cause;

		config_file_take_line(&text, &line);
		cause = parse_line(&line, &s);
		if (cause != nullptr) {
			char *problem =
				mem_printf("%s:%d: %s", path, number, cause);

			visit(context, &s, problem);
			mem_free(problem);
		} else if (s.value != nullptr) {
			visit(context, &s, nullptr);
		}
		setting_deinit(&s);
	}
}

/* Return 0 or an errno. */
static int read_whole(const char *path, struct buffer *text)
{
	FILE *file = fopen(path, "re");
	int error;

	if (file == nullptr) {
		return errno;
	}
	buffer_grow(text, fread(buffer_reserve(text, CONFIG_FILE_BYTES + 1), 1,
				CONFIG_FILE_BYTES + 1, file));
	error = ferror(file) ? errno : 0;
	fclose(file);
	return text->size > CONFIG_FILE_BYTES ? EFBIG : error;
}

int config_file_load(const char *path, struct buffer *text,
		     struct buffer *problem)
{
	int error = read_whole(path, text);

	if (error != 0) {
		return status_invalid(problem,
				      "%s: cannot read the configuration: %s",
				      path, status_errno_text(error));
	}
	return 0;
}

int config_file_read(struct config_file *f, const char *path,
		     struct buffer *problem)
{
	CLEANUP(buffer_deinit) struct buffer text = {};
	int rc = config_file_load(path, &text, problem);

	*f = (struct config_file){.path = path};
	return rc != 0 ? rc
		       : config_file_parse(f, path, buffer_bytes(&text),
					   problem);
}

void config_file_deinit(struct config_file *f)
{
	for (size_t i = 0; i < f->count; i++) {
		setting_deinit(&f->settings[i]);
	}
	f->count = 0;
}

const struct config_setting *config_file_find(const struct config_file *f,
					      const char *key)
{
	for (size_t i = 0; i < f->count; i++) {
		if (strcmp(f->settings[i].key, key) == 0) {
			return &f->settings[i];
		}
	}
	return nullptr;
}

/* Is the file, whose name begins at `name` in path, in
 * CONFIG_FILE_DIRECTORY? */
static bool is_of_service(const char *path, const char *name)
{
	CLEANUP(mem_release) char *directory =
		mem_printf("%.*s.", (int)(name - path), path);
	char real[PATH_MAX], wanted[PATH_MAX];

	return realpath(directory, real) != nullptr &&
	       realpath(CONFIG_FILE_DIRECTORY, wanted) != nullptr &&
	       strcmp(real, wanted) == 0;
}

char *config_file_data(const struct config_file *f)
{
	const struct config_setting *data = config_file_find(f, "data");
	const char *name = basename(f->path);
	const char *dot = strrchr(name, '.');

	if (data != nullptr) {
		return mem_strdup(data->value);
	}
	if (dot == nullptr || strcmp(dot, ".conf") != 0 ||
	    strcmp(name, "raftfs.conf") == 0 || !is_of_service(f->path, name)) {
		return nullptr;
	}
	return mem_printf(DEFAULT_DATA_OF_ROOT "-%.*s", (int)(dot - name),
			  name);
}

const char *config_file_value(const struct config_file *f, const char *key,
			      const char *absent)
{
	const struct config_setting *s = config_file_find(f, key);

	return s != nullptr ? s->value : absent;
}

int config_file_switch(const char *value)
{
	const int flags = FNM_EXTMATCH | FNM_CASEFOLD;

	if (fnmatch("@(yes|true|on|1)", value, flags) == 0) {
		return 1;
	}
	return fnmatch("@(no|false|off|0)", value, flags) == 0 ? 0 : -1;
}
