/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/options/file.h"

#include <string.h>
#include <strings.h>

#include "base/invitation.h"
#include "base/mem.h"
#include "base/status.h"
#include "base/text/typo.h"
#include "fs/daemon/options/mount_options.h"
#include "fs/daemon/options/path.h"
#include "fs/daemon/options/table.h"
#include "fs/daemon/options/validate.h"
#include "fs/daemon/options/warnings.h"

/* What the command line has decided. */
struct command_line {
	uint64_t given; /* as in struct options */
	bool has_place; /* a mount point, or --no-mount */
};

static bool is_overridden(const struct command_line *line, const char *key)
{
	const struct setting *setting = options_table_find(key);

	if (strcmp(key, "mountpoint") == 0 || strcmp(key, "no-mount") == 0) {
		return line->has_place;
	}
	return setting != nullptr &&
	       (line->given & options_table_bit(setting)) != 0;
}

/* --- One setting ---------------------------------------------------------- */

/* A service and a shell have different working directories. */
static int check_path(const struct config_setting *s, struct buffer *cause)
{
	if (s->value[0] != '/') {
		return status_invalid(cause,
				      "bad %s '%s': expected an absolute path",
				      s->key, s->value);
	}
	return 0;
}

static int set_switch(struct options *o, const struct setting *setting,
		      const struct config_setting *s, struct buffer *cause)
{
	int is_on = config_file_switch(s->value);

	if (is_on >= 0) {
		return is_on ? options_table_set(o, setting, "", cause) : 0;
	}
	return status_invalid(cause, "bad %s '%s': expected yes or no", s->key,
			      s->value);
}

static int set_mountpoint(struct options *o, const struct config_setting *s,
			  struct buffer *cause)
{
	if (check_path(s, cause) != 0) {
		return STATUS_INVALID;
	}
	o->mountpoint = path_resolved(s->value);
	o->makes_mountpoint = true;
	return 0;
}

/* The file's mount options go before those of the command line, because the
 * later one of ro and rw counts. */
static int set_mount_options(struct options *o, const char *list,
			     struct buffer *cause)
{
	struct options read = {};
	int rc = mount_options_read(&read, list, cause);

	if (rc == 0 && (read.given != 0 || read.debug)) {
		rc = status_invalid(
			cause, "'options' takes only options of the kernel "
			       "and FUSE, such as ro or noexec");
	}
	mount_options_pass_on(&read, o->fuse_options);
	mem_free(o->fuse_options);
	o->fuse_options = read.fuse_options;
	read.fuse_options = nullptr;
	o->auto_unmount = o->auto_unmount || read.auto_unmount;
	options_deinit(&read);
	return rc;
}

/* Return the key that the user may have meant, or nullptr. */
static const char *key_near(const char *typed)
{
	for (const struct setting *s = options_table; s->set != nullptr; s++) {
		if (s->name != nullptr && (s->flags & SETTING_IN_FILE) != 0 &&
		    typo_is_near(typed, s->name)) {
			return s->name;
		}
	}
	return typo_is_near(typed, "mountpoint") ? "mountpoint"
	       : typo_is_near(typed, "options")	 ? "options"
						 : nullptr;
}

static int refuse_key(const struct options *o, const struct config_setting *s,
		      struct buffer *cause)
{
	const char *near = key_near(s->key);

	buffer_printf(cause, "unknown key '%s'; ", s->key);
	if (near != nullptr) {
		return status_invalid(cause, "did you mean '%s'?", near);
	}
	if (o->peer_count > 0 && strchr(s->value, ':') != nullptr) {
		buffer_printf(cause, "if it is a peer, begin the line with "
				     "'peers ='; ");
	}
	return status_invalid(cause, "see raftfs.conf(5)");
}

static int set(struct options *o, const struct config_setting *s,
	       struct buffer *cause)
{
	const struct setting *setting = options_table_find(s->key);

	if (strcmp(s->key, "mountpoint") == 0) {
		return set_mountpoint(o, s, cause);
	}
	if (strcmp(s->key, "options") == 0) {
		return set_mount_options(o, s->value, cause);
	}
	if (setting == nullptr) {
		return refuse_key(o, s, cause);
	}
	if ((setting->flags & SETTING_IN_FILE) == 0) {
		return status_invalid(
			cause, "'%s' is for the command line only", s->key);
	}
	if ((setting->flags & SETTING_PATH) != 0 && check_path(s, cause) != 0) {
		return STATUS_INVALID;
	}
	return setting->value != nullptr
		       ? options_table_set(o, setting, s->value, cause)
		       : set_switch(o, setting, s, cause);
}

/* A command that appends a line may have been run twice. */
static bool is_duplicate(const struct config_file *f,
			 const struct config_setting *s)
{
	for (const struct config_setting *e = f->settings; e < s; e++) {
		if (strcmp(e->key, s->key) == 0 &&
		    strcmp(e->value, s->value) == 0) {
			return true;
		}
	}
	return false;
}

static int refuse_repeat(const struct config_file *f,
			 const struct config_setting *s, struct buffer *cause)
{
	const struct config_setting *first = config_file_find(f, s->key);

	if (first != s && strcmp(s->key, "peers") != 0) {
		return status_invalid(cause, "'%s' is already set in line %d",
				      s->key, first->line);
	}
	return 0;
}

/* --- The whole file ------------------------------------------------------- */

/* Put the file and the line before the cause. s: nullptr if the cause is not in a
 * single line. */
static int locate(const struct config_file *f, const struct config_setting *s,
		  struct buffer *problem)
{
	struct buffer cause = *problem;

	*problem = (struct buffer){};
	buffer_printf(problem, "%s", f->path);
	if (s != nullptr) {
		buffer_printf(problem, ":%d", s->line);
	}
	buffer_printf(problem, ": %s", buffer_text(&cause));
	buffer_deinit(&cause);
	return STATUS_INVALID;
}

static int set_all(struct options *o, const struct config_file *f,
		   const struct command_line *line, struct buffer *problem)
{
	for (size_t i = 0; i < f->count; i++) {
		const struct config_setting *s = &f->settings[i];

		if (is_duplicate(f, s)) {
			continue;
		}
		if (refuse_repeat(f, s, problem) != 0 ||
		    (!is_overridden(line, s->key) && set(o, s, problem) != 0)) {
			return locate(f, s, problem);
		}
	}
	return 0;
}

static int check_place(const struct options *o, const struct config_file *f,
		       struct buffer *problem)
{
	if (o->no_mount == (o->mountpoint == nullptr)) {
		return 0;
	}
	buffer_printf(problem, "%s",
		      o->no_mount ? "no-mount takes no mount point; remove one "
				    "of the two lines"
				  : "no mount point; add 'mountpoint = PATH' "
				    "or 'no-mount = yes'");
	return locate(f, config_file_find(f, "mountpoint"), problem);
}

/* Locate a failure of options_validate(). An id or a listen address that has no
 * line of its own was checked against the peers. */
static int locate_invalid(const char *key, const struct config_file *f,
			  const struct command_line *line,
			  struct buffer *problem)
{
	const struct config_setting *s = config_file_find(f, key);

	if (s == nullptr &&
	    (strcmp(key, "id") == 0 || strcmp(key, "listen") == 0)) {
		s = config_file_find(f, "peers");
	}
	if (s == nullptr || is_overridden(line, key) ||
	    is_overridden(line, s->key)) {
		return STATUS_INVALID;
	}
	return locate(f, s, problem);
}

static struct command_line command_line_of(const struct options *o)
{
	return (struct command_line){
		.given = o->given,
		.has_place = o->no_mount || o->mountpoint != nullptr,
	};
}

int options_file_apply(struct options *o, const struct config_file *f,
		       struct buffer *problem)
{
	const struct command_line line = command_line_of(o);

	if (set_all(o, f, &line, problem) != 0 ||
	    check_place(o, f, problem) != 0) {
		return STATUS_INVALID;
	}
	if (o->data == nullptr) {
		o->data = config_file_data(f);
	}
	if (o->source == nullptr) {
		o->source = mem_strdup("raftfs");
	}
	if (options_validate(o, problem) != 0) {
		return locate_invalid(o->checked_key, f, &line, problem);
	}
	for (size_t i = 0; i < f->count; i++) {
		warnings_check_comment(o, f, &f->settings[i]);
	}
	return 0;
}

/* --- For a holder --------------------------------------------------------- */

/* No mistake may keep the mount away, because programs would then write to the
 * directory below it. So a holder warns and goes on without that setting. */

enum { WARNINGS_BYTES = 4096 }; /* later ones are dropped */

static const char *const holder_keys[] = {"mountpoint", "no-mount",   "options",
					  "timeout",	"keep-mount", "holder"};

struct holder_reader {
	struct options *options;
	struct command_line line;
	char *values[COUNT_OF(
		holder_keys)]; /* the first good one of each key */
};

/* line: 0 if the cause is not in a single line, or names its place itself. */
static void warn_holder(struct options *o, int line, const char *cause)
{
	CLEANUP(buffer_deinit) struct buffer text = {};

	if (line > 0) {
		buffer_printf(&text, "%s:%d: ", o->config, line);
	}
	buffer_printf(&text,
		      "%s; the holder goes on, but the node will not start",
		      cause);
	invitation_hide(&text);
	if (o->warnings.size < WARNINGS_BYTES) {
		buffer_printf(&o->warnings, "%s%c", buffer_text(&text), '\0');
	}
}

/* A bad item must not take ro or noexec with it. */
static void set_good_mount_options(struct options *o,
				   const struct config_setting *s)
{
	CLEANUP(buffer_deinit) struct buffer good = {}, cause = {};
	CLEANUP(mem_release) char *copy = mem_strdup(s->value);
	char *rest = copy;
	char *item;

	while ((item = strsep(&rest, ",")) != nullptr) {
		struct options trial = {};

		if (set_mount_options(&trial, item, &cause) == 0) {
			buffer_printf(&good, "%s,", item);
		} else {
			warn_holder(o, s->line, buffer_text(&cause));
		}
		buffer_reset(&cause);
		options_deinit(&trial);
	}
	(void)set_mount_options(o, buffer_text(&good), &cause);
}

/* Of a repeated key, the first line counts, because it was probably in force before
 * the other was appended. But all mount options count, and any keep-mount that does
 * not say no. first: the value so far. */
static void set_for_holder(struct options *o, const struct config_setting *s,
			   char **first)
{
	bool is_keep_mount = strcmp(s->key, "keep-mount") == 0;
	CLEANUP(buffer_deinit) struct buffer cause = {};

	if (*first != nullptr) {
		warn_holder(o, s->line, "this key is already set");
	}
	if (strcmp(s->key, "options") == 0) {
		set_good_mount_options(o, s);
	} else if ((*first == nullptr || is_keep_mount) &&
		   set(o, s, &cause) != 0) {
		warn_holder(o, s->line, buffer_text(&cause));
		o->keeps_mount = o->keeps_mount || is_keep_mount;
	}
	if (*first == nullptr && cause.size == 0) {
		*first = mem_strdup(s->value);
	}
}

static void read_for_holder(void *context, const struct config_setting *s,
			    const char *problem)
{
	struct holder_reader *r = context;
	struct options *o = r->options;

	if (problem != nullptr) {
		warn_holder(o, 0, problem);
		o->keeps_mount =
			o->keeps_mount || strcmp(s->key, "keep-mount") == 0;
		return;
	}
	for (size_t i = 0; i < COUNT_OF(holder_keys); i++) {
		if (strcmp(s->key, holder_keys[i]) == 0 &&
		    !is_overridden(&r->line, s->key) &&
		    (r->values[i] == nullptr ||
		     strcmp(r->values[i], s->value) != 0)) {
			set_for_holder(o, s, &r->values[i]);
		}
	}
}

/* Drop the settings of the file with which the mount could not be kept. */
static void drop_conflicts(struct options *o, const struct command_line *line,
			   bool had_auto_unmount)
{
	CLEANUP(buffer_deinit) struct buffer cause = {};

	if (o->no_mount && o->mountpoint != nullptr && o->keeps_mount) {
		warn_holder(o, 0, "no-mount takes no mount point");
		o->no_mount = false;
	}
	if (o->auto_unmount && !had_auto_unmount) {
		warn_holder(o, 0, "a mount with auto_unmount cannot be kept");
		o->auto_unmount = false;
	}
	if (o->mountpoint != nullptr && !is_overridden(line, "holder") &&
	    options_validate(o, &cause) != 0 &&
	    strcmp(o->checked_key, "holder") == 0) {
		warn_holder(o, 0, buffer_text(&cause));
		mem_free(o->holder);
		o->holder = nullptr;
	}
}

static int apply_for_holder(struct options *o, struct buffer *problem)
{
	struct holder_reader r = {.options = o, .line = command_line_of(o)};
	const struct config_file place = {.path = o->config};
	bool had_auto_unmount = o->auto_unmount;

	config_file_visit(o->config, buffer_bytes(&o->config_text),
			  read_for_holder, &r);
	for (size_t i = 0; i < COUNT_OF(r.values); i++) {
		mem_free(r.values[i]);
	}
	drop_conflicts(o, &r.line, had_auto_unmount);
	if (o->source == nullptr) {
		o->source = mem_strdup("raftfs");
	}
	return check_place(o, &place, problem) == 0
		       ? options_validate(o, problem)
		       : STATUS_INVALID;
}

/* --- Reading and summarizing ---------------------------------------------- */

int options_file_read(struct options *o, struct buffer *problem)
{
	CLEANUP(config_file_deinit) struct config_file file = {};
	int rc = 0;

	if (!o->has_config_text) {
		rc = config_file_load(o->config, &o->config_text, problem);
	}
	if (rc == 0 && o->holds) {
		return apply_for_holder(o, problem);
	}
	if (rc == 0) {
		rc = config_file_parse(&file, o->config,
				       buffer_bytes(&o->config_text), problem);
	}
	if (rc == 0) {
		rc = options_file_apply(o, &file, problem);
	}
	if (rc == 0 &&
	    !o->has_config_text) { /* else it may be in the own mount */
		warnings_check_mode(o, &file);
	}
	return rc;
}

void options_summarize(const struct options *o, struct buffer *line)
{
	buffer_printf(line, "%s: ok: node %s, data in %s, ", o->config, o->id,
		      o->data);
	if (o->no_mount) {
		buffer_printf(line, "no mount");
	} else {
		buffer_printf(line, "%smount at %s",
			      o->keeps_mount ? "kept " : "", o->mountpoint);
	}
	for (size_t i = 0; i < o->peer_count; i++) {
		buffer_printf(line, "%s%s=%s", i == 0 ? ", peers " : ",",
			      o->peers[i].name, o->peers[i].address);
	}
	if (o->join != nullptr) {
		buffer_printf(line, ", joins at %s", o->join);
	} else if (o->peer_count == 0) {
		buffer_printf(line, ", neither peers nor join");
	}
	buffer_printf(line, ", %sencrypted", o->is_encrypted ? "" : "not ");
}
