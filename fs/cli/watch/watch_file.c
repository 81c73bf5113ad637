/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/watch/watch_file.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/status.h"
#include "fs/control/config_file.h"

#define BLANKS " \t"

static const char *const keys[WATCH_FILE_SETTINGS] = {
	"WATCH", "COMMAND", "CONFIG", "ONE_AT_A_TIME"};

struct reader {
	struct bytes text; /* the lines that are left */
	struct buffer line;
	int number;
	const char *at; /* in the line */
	bool has_nul;
};

static bool next_line(struct reader *r)
{
	if (r->text.size == 0) {
		return false;
	}
	config_file_take_line(&r->text, &r->line);
	r->number++;
	r->at = buffer_text(&r->line);
	r->has_nul |= strlen(r->at) < r->line.size;
	return true;
}

static bool is_comment(const char *text)
{
	return text[0] == '\0' || text[0] == '#' || text[0] == ';';
}

/* --- Values --------------------------------------------------------------- */

/* Take a backslash and what it protects. One at the end of a line joins the next line, whose
 * indentation is gone. */
static void take_escape(struct reader *r, const char *protected,
			struct buffer *value)
{
	if (r->at[1 + strspn(r->at + 1, BLANKS)] == '\0') {
		bool is_indented = r->text.size > 0 && isblank(r->text.data[0]);

		r->at = next_line(r) ? r->at : "";
		buffer_append(value, " ", is_indented);
		return;
	}
	r->at += protected == nullptr || strchr(protected, r->at[1]) != nullptr;
	buffer_append(value, r->at++, 1);
}

/* False: the closing quote is missing. */
static bool take_quoted(struct reader *r, struct buffer *value)
{
	char quote = *r->at++;

	while (*r->at != quote) {
		if (*r->at == '\\' && quote == '"') {
			take_escape(r, "\"\\`$", value);
		} else if (*r->at != '\0') {
			buffer_append(value, r->at++, 1);
		} else if (next_line(r)) {
			buffer_append(value, "\n", 1);
		} else {
			return false;
		}
	}
	r->at++;
	return true;
}

/* The shell finds the comment of a command, because only it knows the quotes there. */
static void take_plain(struct reader *r, bool is_command, struct buffer *value)
{
	size_t kept_size = 0;
	bool is_blank = false;

	while (*r->at != '\0' &&
	       (is_command || !is_blank || !is_comment(r->at))) {
		is_blank = isblank((unsigned char)*r->at);
		if (*r->at == '\\') {
			take_escape(r, nullptr, value);
		} else {
			buffer_append(value, r->at++, 1);
		}
		kept_size = is_blank ? kept_size : value->size;
	}
	value->size = kept_size;
}

/* Return why it is refused, or nullptr. */
static const char *take_value(struct reader *r, enum watch_setting setting,
			      struct buffer *value)
{
	const char *rest;

	r->at += strspn(r->at, BLANKS);
	if (*r->at != '"' && *r->at != '\'') {
		take_plain(r, setting == WATCH_FILE_COMMAND, value);
	} else if (!take_quoted(r, value)) {
		return "the closing quote is missing";
	} else if (*(rest = r->at + strspn(r->at, BLANKS)) != '\0' &&
		   *rest != '#') {
		return "text follows the closing quote; put the whole value in "
		       "quotes";
	}
	if (value->size == 0 || buffer_text(value)[0] == '#') {
		return "the value is missing; give one or remove the line";
	}
	return setting == WATCH_FILE_TURNS &&
			       config_file_switch(buffer_text(value)) < 0
		       ? "expected yes or no"
		       : nullptr;
}

/* --- Lines ---------------------------------------------------------------- */

/* Return WATCH_FILE_SETTINGS for an unknown one. */
static enum watch_setting take_key(struct reader *r)
{
	size_t size = strcspn(r->at, BLANKS "=:");
	CLEANUP(mem_release) char *name = mem_printf("%.*s", (int)size, r->at);
	enum watch_setting setting = 0;

	for (char *dash = strchr(name, '-'); dash != nullptr;
	     dash = strchr(dash, '-')) {
		*dash = '_';
	}
	while (setting < WATCH_FILE_SETTINGS &&
	       strcasecmp(name, keys[setting]) != 0) {
		setting++;
	}
	r->at += size + strspn(r->at + size, BLANKS);
	return setting;
}

static const char *take_setting(struct reader *r, struct watch_file *f)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	enum watch_setting setting;
	const char *cause;

	if (strncmp(r->at, "export ", strlen("export ")) == 0) {
		r->at += strlen("export ");
	}
	setting = take_key(r);
	if (setting == WATCH_FILE_SETTINGS ||
	    (*r->at != '=' && *r->at != ':')) {
		return "expected WATCH=, COMMAND=, CONFIG= or ONE_AT_A_TIME=";
	}
	r->at++;
	cause = take_value(r, setting, &value);
	mem_free(f->values[setting]);
	f->values[setting] = mem_strdup(buffer_text(&value));
	return cause;
}

int watch_file_parse(struct watch_file *f, const char *path, struct bytes text,
		     struct buffer *problem)
{
	struct reader r = {.text = text};
	const char *cause = nullptr;
	int number = 0;

	while (cause == nullptr && next_line(&r)) {
		number = r.number;
		cause = is_comment(r.at) ? nullptr : take_setting(&r, f);
		cause = r.has_nul ? "not plain text; save the file as UTF-8"
				  : cause;
	}
	buffer_deinit(&r.line);
	return cause != nullptr ? status_invalid(problem, "%s:%d: %s", path,
						 number, cause)
				: 0;
}

int watch_file_read(struct watch_file *f, const char *path,
		    struct buffer *problem)
{
	CLEANUP(buffer_deinit) struct buffer text = {};
	int rc;

	for (size_t i = 0; i < WATCH_FILE_SETTINGS; i++) {
		const char *value = getenv(keys[i]);

		f->values[i] = value != nullptr ? mem_strdup(value) : nullptr;
	}
	if (access(path, F_OK) != 0 && errno == ENOENT) {
		return 0;
	}
	rc = config_file_load(path, &text, problem);
	return rc != 0 ? rc
		       : watch_file_parse(f, path, buffer_bytes(&text),
					  problem);
}

void watch_file_deinit(struct watch_file *f)
{
	for (size_t i = 0; i < WATCH_FILE_SETTINGS; i++) {
		mem_free(f->values[i]);
	}
	*f = (struct watch_file){};
}
