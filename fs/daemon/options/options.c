/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the command line with getopt_long(3), joins lists that the shell has
 * split, and finds SOURCE and MOUNTPOINT. */
#include "fs/daemon/options/options.h"

#include <getopt.h>
#include <string.h>

#include "base/invitation.h"
#include "base/mem.h"
#include "base/status.h"
#include "base/text/escape.h"
#include "fs/daemon/options/file.h"
#include "fs/daemon/options/mount_options.h"
#include "fs/daemon/options/path.h"
#include "fs/daemon/options/peer_list.h"
#include "fs/daemon/options/table.h"
#include "fs/daemon/options/validate.h"

/* --- Lists that the shell has split --------------------------------------- */

static bool is_mount_option(const char *arg)
{
	return mount_options_is_setting(arg) || mount_options_is_for_fuse(arg);
}

/* Does the next argument continue the list? It does if there is a comma between
 * them and the argument reads as an item, or is only a comma. */
static bool continues(const char *list, const char *next,
		      bool (*is_item)(const char *arg))
{
	size_t size = strlen(list);
	char *item;
	bool is;

	if (*next != ',' && (size == 0 || list[size - 1] != ',')) {
		return false;
	}
	item = mem_strdup(next + strspn(next, ","));
	item[strcspn(item, ",")] = '\0';
	is = *item == '\0' || is_item(item);
	mem_free(item);
	return is;
}

/* Return the whole list of "--peers a=h:1, b=h:2"; mem_free() it. */
static char *join_list(int argc, char **argv, bool (*is_item)(const char *arg))
{
	char *list = mem_strdup(optarg);

	while (optind < argc && continues(list, argv[optind], is_item)) {
		char *longer = mem_printf("%s%s", list, argv[optind++]);

		mem_free(list);
		list = longer;
	}
	return list;
}

/* Refuse an argument that reads as an item of a list but was separated from it
 * without a comma. If it were taken for SOURCE, the shortened list would found
 * another cluster, or make a read-only mount writable. */
static int refuse_stray(const char *arg, struct buffer *problem)
{
	bool is_peer = peer_list_is_peer(arg);

	if (!is_peer && !mount_options_is_setting(arg) &&
	    strcmp(arg, "ro") != 0) {
		return 0;
	}
	return status_invalid(
		problem,
		"'%s' is not part of %s: separate %s with commas, not spaces",
		arg, is_peer ? "--peers" : "-o",
		is_peer ? "peers" : "mount options");
}

/* --- SOURCE and MOUNTPOINT ------------------------------------------------ */

static int read_operands(struct options *o, int argc, char **argv,
			 struct buffer *problem)
{
	int count = argc - optind;

	for (int i = optind; i < argc; i++) {
		if (refuse_stray(argv[i], problem) != 0) {
			return STATUS_INVALID;
		}
	}
	if (o->no_mount && count > 0) {
		return status_invalid(
			problem,
			"--no-mount takes no mount point, but '%s' was given",
			argv[optind]);
	}
	if (count == 0 && (o->no_mount || o->config != nullptr)) {
		return 0;
	}
	if (count > 2) {
		return status_invalid(problem,
				      "too many arguments from '%s' on",
				      argv[optind + 2]);
	}
	if (count == 0 || *argv[argc - 1] == '\0') {
		return status_invalid(problem,
				      "no mount point; see raftfs --help");
	}
	if (strpbrk(argv[argc - 1], "\r\n") != nullptr) {
		return status_invalid(
			problem, "bad mount point '%s': it contains a newline",
			argv[argc - 1]);
	}
	if (o->source == nullptr) {
		o->source = mem_strdup(count == 2 ? argv[optind] : "raftfs");
	}
	o->mountpoint = path_resolved(argv[argc - 1]);
	return 0;
}

/* --- The command line ----------------------------------------------------- */

/* For an option without a letter, getopt_long() returns this plus its row. */
enum { LONG_FIRST = 256 };

static int code_of(const struct setting *s)
{
	return s->letter != 0 ? s->letter
			      : LONG_FIRST + (int)(s - options_table);
}

static int refuse(int argc, char **argv, int code, struct buffer *problem)
{
	const char *arg = optind > 0 && optind <= argc ? argv[optind - 1] : "";

	if (code == ':') {
		buffer_printf(problem, "option '%s' needs a value", arg);
	} else if (optopt > 0 && optopt < LONG_FIRST) {
		buffer_printf(problem,
			      "unknown option '-%c'; see raftfs --help",
			      optopt);
	} else if (optopt >= LONG_FIRST) {
		buffer_printf(problem, "option '%s' takes no value", arg);
	} else {
		buffer_printf(problem, "unknown option '%s'; see raftfs --help",
			      arg);
	}
	return STATUS_INVALID;
}

/* code: what getopt_long() has returned. */
static int read_option(struct options *o, int argc, char **argv, int code,
		       struct buffer *problem)
{
	const struct setting *s = options_table;
	char *value;
	int rc;

	while (s->set != nullptr && code_of(s) != code) {
		s++;
	}
	if (s->set == nullptr) {
		return refuse(argc, argv, code, problem);
	}
	if ((s->flags & SETTING_LIST) != 0) {
		value = join_list(argc, argv,
				  code == 'o' ? is_mount_option
					      : peer_list_is_peer);
	} else {
		value = mem_strdup(optarg != nullptr ? optarg : "");
	}
	rc = options_table_set(o, s, value, problem);
	mem_free(value);
	return rc;
}

/* Describe the table to getopt_long(). names must be zeroed. */
static void list_options(struct buffer *letters, struct option *names)
{
	buffer_printf(letters, ":");
	for (const struct setting *s = options_table; s->set != nullptr; s++) {
		bool has_value = s->value != nullptr;

		if (s->letter != 0) {
			buffer_printf(letters, "%c%s", s->letter,
				      has_value ? ":" : "");
		}
		if (s->name != nullptr) {
			*names++ = (struct option){s->name,
						   has_value ? required_argument
							     : no_argument,
						   nullptr, code_of(s)};
		}
	}
}

static bool only_prints(const struct options *o)
{
	return o->action == OPTIONS_HELP || o->action == OPTIONS_VERSION;
}

static int parse(struct options *o, int argc, char **argv,
		 struct buffer *problem)
{
	struct option names[SETTINGS_MAX + 1] = {};
	CLEANUP(buffer_deinit) struct buffer letters = {};
	int code;
	int rc = 0;

	list_options(&letters, names);
	opterr = 0;
	optind = 0; /* makes glibc start over */
	while (rc == 0 && !only_prints(o) &&
	       (code = getopt_long(argc, argv, buffer_text(&letters), names,
				   nullptr)) != -1) {
		rc = read_option(o, argc, argv, code, problem);
	}
	if (rc != 0 || only_prints(o)) {
		return rc;
	}
	o->foreground = o->foreground || o->debug;
	if (o->action == OPTIONS_CHECK && o->config == nullptr) {
		o->config = mem_strdup(optind < argc ? argv[optind++]
						     : CONFIG_FILE_DEFAULT);
	}
	rc = read_operands(o, argc, argv, problem);
	if (rc != 0) {
		return rc;
	}
	return o->config != nullptr ? options_file_read(o, problem)
				    : options_validate(o, problem);
}

/* Escape control characters: the message repeats arguments, which may contain
 * line ends. */
static void make_one_line(struct buffer *problem)
{
	struct buffer line = {};

	escape_append(&line, buffer_bytes(problem),
		      ESCAPE_HEX | ESCAPE_KEEP_BACKSLASHES);
	buffer_deinit(problem);
	*problem = line;
}

int options_parse(struct options *o, int argc, char **argv,
		  struct buffer *problem)
{
	int rc;

	options_table_preset(o, problem);
	rc = parse(o, argc, argv, problem);
	if (rc != 0) {
		invitation_hide(problem);
		make_one_line(problem);
	}
	return rc;
}

int options_recheck(struct options *o, struct buffer *problem)
{
	int rc;

	mem_free(o->data);
	o->data = o->data_as_given;
	o->data_as_given = nullptr;
	rc = options_validate(o, problem);
	if (rc != 0) {
		invitation_hide(problem);
		make_one_line(problem);
	}
	return rc;
}

void options_deinit(struct options *o)
{
	for (size_t i = 0; i < o->peer_count; i++) {
		mem_free((void *)(uintptr_t)o->peers[i].name);
		mem_free((void *)(uintptr_t)o->peers[i].address);
	}
	mem_free(o->id);
	mem_free(o->data);
	mem_free(o->data_as_given);
	mem_free(o->listen);
	mem_free(o->join);
	mem_free(o->secret_file);
	buffer_deinit(&o->secret);
	buffer_deinit(&o->invitation);
	mem_free(o->restore);
	mem_free(o->source);
	mem_free(o->mountpoint);
	mem_free(o->fuse_options);
	mem_free(o->holder);
	mem_free(o->config);
	buffer_deinit(&o->config_text);
	buffer_deinit(&o->warnings);
	*o = (struct options){};
}
