/* SPDX-License-Identifier: Apache-2.0 */
/* inih parses the lines. It gets them from next_line(), which evens out what
 * editors do, because inih would take an indented line for a continuation and
 * silently split a long one. */
#include "fs/control/config_file.h"

#include <ctype.h>
#include <errno.h>
#include <fnmatch.h>
#include <ini.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/status.h"
#include "fs/control/default_data.h"

enum { LINE_BYTES = 8192 };

/* Only Debian's inih has this variable. Elsewhere lines are shorter. */
extern int ini_max_line __attribute__((weak));

struct parser {
	struct config_file *file;
	struct bytes rest;
	int line;
	char text
		[LINE_BYTES]; /* of this line, because inih cuts its own copy */
	const char *cause;    /* why this line is refused; nullptr: it is not */
};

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

/* Take the next byte of the line; -1 at its end. A non-breaking blank, which
 * pasted text may contain, becomes an ordinary one. */
static int next_byte(struct bytes *text)
{
	if (text->size == 0 || skip(text, "\r\n") || skip(text, "\n") ||
	    skip(text, "\r")) {
		return -1;
	}
	if (skip(text, "\xc2\xa0")) {
		return ' ';
	}
	text->size--;
	return *text->data++;
}

static char *next_line(char *line, int space, void *context)
{
	struct parser *p = context;
	int size = 0;
	int byte;

	if (p->cause != nullptr || p->rest.size == 0) {
		return nullptr;
	}
	p->line++;
	(void)skip(&p->rest, "\xef\xbb\xbf"); /* also of concatenated files */
	while ((byte = next_byte(&p->rest)) >= 0) {
		if (byte == '\0') {
			p->cause = "not plain text; save the file as UTF-8";
			return nullptr;
		}
		if (size + 3 >= space) {
			p->cause = "the line is too long";
			return nullptr;
		}
		if (size > 0 || !isspace(byte)) {
			line[size++] = (char)byte;
		}
	}
	line[size] = '\0';
	snprintf(p->text, sizeof p->text, "%s", line);
	if (line[0] == '[') {
		p->cause = "this file has no sections; remove the line";
		return nullptr;
	}
	return line;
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

static void cut_comment(char *text)
{
	char *end = text;

	for (char *at = text; *at != '\0'; at++) {
		if (*at == '#' && (at == text || at > end)) {
			break;
		}
		if (!isspace((unsigned char)*at)) {
			end = at + 1;
		}
	}
	*end = '\0';
}

/* Remove the comment, and quotes around the whole value. A list whose items are
 * quoted one by one is left to its reader. False: a quote is not closed. */
static bool unwrap(char *value)
{
	char *close;

	if (*value != '"' && *value != '\'') {
		cut_comment(value);
		return true;
	}
	close = strchr(value + 1, *value);
	if (close == nullptr) {
		return false;
	}
	cut_comment(close + 1);
	if (close[1] == '\0') {
		*close = '\0';
		memmove(value, value + 1, (size_t)(close - value));
	}
	return true;
}

/* Return what follows the unwrapped value in its line. */
static const char *find_comment(const char *line, const char *value)
{
	const char *at = line + strcspn(line, "=:");

	at += *at != '\0' ? 1 : 0;
	while (isspace((unsigned char)*at)) {
		at++;
	}
	at += strnlen(at, strlen(value) + (*at != *value ? 2 : 0));
	return at + strcspn(at, "#;");
}

static int on_setting(void *context, const char *, const char *name,
		      const char *value)
{
	struct parser *p = context;
	struct config_setting *s;

	if (p->file->count == CONFIG_FILE_SETTINGS) {
		p->cause = "too many settings";
		return 1;
	}
	s = &p->file->settings[p->file->count++];
	*s = (struct config_setting){.key = config_file_key(name),
				     .value = mem_strdup(value),
				     .line = p->line};
	if (strpbrk(name, " \t") != nullptr) { /* inih also splits at a colon */
		p->cause = "expected KEY = VALUE";
	} else if (!unwrap(s->value)) {
		p->cause = strchr(find_comment(p->text, s->value),
				  s->value[0]) != nullptr
				   ? "';' after a blank begins a comment, even "
				     "within quotes"
				   : "the closing quote is missing";
	} else if (s->value[0] == '\0') {
		p->cause = "the value is missing; give one or remove the line";
	}
	s->comment = mem_strdup(find_comment(p->text, s->value));
	return 1; /* next_line() ends the parse if there is a cause */
}

/* --- The file ------------------------------------------------------------- */

/* Add the settings of text, which follows `skipped` lines, to f. */
static int parse_lines(struct config_file *f, struct bytes text, int skipped,
		       struct buffer *problem)
{
	struct parser p = {.file = f, .rest = text, .line = skipped};
	int bad_line;

	if (&ini_max_line != nullptr) {
		ini_max_line = LINE_BYTES;
	}
	bad_line = ini_parse_stream(next_line, &p, on_setting, &p);
	if (bad_line != 0) {
		p.line = skipped + bad_line;
		p.cause = "expected KEY = VALUE";
	}
	if (p.cause != nullptr) {
		return status_invalid(problem, "%s:%d: %s", f->path, p.line,
				      p.cause);
	}
	return 0;
}

int config_file_parse(struct config_file *f, const char *path,
		      struct bytes text, struct buffer *problem)
{
	*f = (struct config_file){.path = path};
	return parse_lines(f, text, 0, problem);
}

static char *first_word_as_key(struct bytes line)
{
	struct buffer text = {};
	const char *word;
	char *key;
	int byte;

	while ((byte = next_byte(&line)) >= 0) {
		buffer_printf(&text, "%c", byte);
	}
	word = buffer_text(&text) + strspn(buffer_text(&text), " \t");
	key = config_file_key(word);
	key[strcspn(key, " \t=:")] = '\0';
	buffer_deinit(&text);
	return key;
}

static void visit_line(const char *path, struct bytes line, int number,
		       config_file_visitor visit, void *context)
{
	struct config_file f = {.path = path};
	struct buffer problem = {};

	if (parse_lines(&f, line, number - 1, &problem) != 0) {
		struct config_setting s = {.key = first_word_as_key(line),
					   .line = number};

		visit(context, &s, buffer_text(&problem));
		mem_free(s.key);
	} else if (f.count > 0) {
		visit(context, &f.settings[0], nullptr);
	}
	config_file_deinit(&f);
	buffer_deinit(&problem);
}

void config_file_visit(const char *path, struct bytes text,
		       config_file_visitor visit, void *context)
{
	for (int number = 1; text.size > 0; number++) {
		struct bytes line = text;

		while (next_byte(&text) >= 0) {
		}
		line.size -= text.size;
		visit_line(path, line, number, visit, context);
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
	struct buffer text = {};
	int rc = config_file_load(path, &text, problem);

	*f = (struct config_file){.path = path};
	if (rc == 0) {
		rc = config_file_parse(f, path, buffer_bytes(&text), problem);
	}
	buffer_deinit(&text);
	return rc;
}

void config_file_deinit(struct config_file *f)
{
	for (size_t i = 0; i < f->count; i++) {
		mem_free(f->settings[i].key);
		mem_free(f->settings[i].value);
		mem_free(f->settings[i].comment);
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
	char *directory = mem_printf("%.*s.", (int)(name - path), path);
	char real[PATH_MAX], wanted[PATH_MAX];
	bool is = realpath(directory, real) != nullptr &&
		  realpath(CONFIG_FILE_DIRECTORY, wanted) != nullptr &&
		  strcmp(real, wanted) == 0;

	mem_free(directory);
	return is;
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
