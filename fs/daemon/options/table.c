/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/options/table.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "base/status.h"
#include "base/text/duration.h"
#include "fs/control/config_file.h"
#include "fs/control/default_data.h"
#include "fs/daemon/options/mount_options.h"
#include "fs/daemon/options/path.h"
#include "fs/daemon/options/peer_list.h"

enum { TIMEOUT_MS_MAX = 3600000, HELP_INDENT = 25, HELP_COLUMNS = 80 };

/* --- Setters -------------------------------------------------------------- */

/* What a setter gets. It returns 0, or STATUS_INVALID with one line in
 * problem. */
struct assignment {
	struct options *options;
	const struct setting *setting;
	void *field; /* the member of options, if the row has a FIELD() */
	char *value; /* the setter may change it */
	struct buffer *problem;
};

static int set_flag(const struct assignment *a)
{
	*(bool *)a->field = true;
	return 0;
}

/* The field owns the text from now on. */
static int replace(char **field, char *text)
{
	mem_free(*field);
	*field = text;
	return 0;
}

static int set_text(const struct assignment *a)
{
	return replace(a->field, mem_strdup(a->value));
}

static int set_file(const struct assignment *a)
{
	return replace(a->field, path_reachable(a->value));
}

static int set_absolute(const struct assignment *a)
{
	return replace(a->field, path_absolute(a->value));
}

static int set_restore(const struct assignment *a)
{
	return replace(&a->options->restore, a->options->is_successor
						     ? nullptr
						     : path_resolved(a->value));
}

static int set_source(const struct assignment *a)
{
	if (*a->value == '\0') {
		return status_invalid(a->problem,
				      "mount option 'fsname=' needs a value");
	}
	return set_text(a);
}

static int set_ms(const struct assignment *a, const char *what)
{
	uint64_t ms;

	if (!duration_parse(a->value, &ms) || ms == 0 || ms > TIMEOUT_MS_MAX) {
		return status_invalid(a->problem,
				      "bad %s '%s': expected a time such as 5, "
				      "30s or 2m, above 0 and up to 1h",
				      what, a->value);
	}
	*(uint32_t *)a->field = (uint32_t)ms;
	return 0;
}

static int set_timeout(const struct assignment *a)
{
	return set_ms(a, "timeout");
}

/* With a shorter timeout, each election would expire the sessions of running
 * nodes. */
static int set_session_timeout(const struct assignment *a)
{
	int rc = set_ms(a, "session timeout");

	if (rc == 0 && a->options->session_ms < LIMIT_SESSION_MS_MIN) {
		rc = status_invalid(
			a->problem,
			"bad session timeout '%s': expected at least %d "
			"seconds, longer than the election of "
			"a leader takes",
			a->value, LIMIT_SESSION_MS_MIN / 1000);
	}
	return rc;
}

static int set_snapshot_rate(const struct assignment *a)
{
	size_t digits = strspn(a->value, "0123456789");
	unsigned long mib = strtoul(a->value, nullptr, 10);

	if (digits == 0 || digits > 5 || a->value[digits] != '\0' || mib == 0) {
		return status_invalid(a->problem,
				      "bad snapshot rate '%s': expected MiB a "
				      "second, above 0",
				      a->value);
	}
	a->options->snapshot_rate = (uint64_t)mib << 20;
	return 0;
}

static int set_reads(const struct assignment *a)
{
	static const char *const modes[] = {[KV_READS_FRESH] = "fresh",
					    [KV_READS_STRICT] = "strict",
					    [KV_READS_LOCAL] = "local"};

	for (size_t i = 0; i < COUNT_OF(modes); i++) {
		if (strcasecmp(a->value, modes[i]) == 0) {
			a->options->reads = (enum kv_reads)i;
			return 0;
		}
	}
	return status_invalid(a->problem,
			      "bad reads '%s': expected fresh, strict or local",
			      a->value);
}

static int set_inotify(const struct assignment *a)
{
	static const char *const modes[] = {[MOUNT_INOTIFY_WATCHED] = "watched",
					    [MOUNT_INOTIFY_ALL] = "all",
					    [MOUNT_INOTIFY_OFF] = "off"};

	for (size_t i = 0; i < COUNT_OF(modes); i++) {
		if (strcasecmp(a->value, modes[i]) == 0) {
			a->options->inotify = (enum mount_inotify)i;
			return 0;
		}
	}
	return status_invalid(a->problem,
			      "bad inotify '%s': expected watched, all or off",
			      a->value);
}

static int set_guard(const struct assignment *a)
{
	a->options->guard = (enum options_guard)a->setting->operand;
	return 0;
}

static int set_action(const struct assignment *a)
{
	a->options->action = (enum options_action)a->setting->operand;
	return 0;
}

static int set_recover(const struct assignment *a)
{
	struct options *o = a->options;

	o->no_mount = true;
	o->again = strcmp(a->value, "look-again") == 0;
	if (strcmp(a->value, "look") == 0 || o->again) {
		o->action = OPTIONS_RECOVER_PREVIEW;
	} else if (strcmp(a->value, "go") == 0) {
		o->action = OPTIONS_RECOVER;
	} else {
		return status_invalid(a->problem,
				      "bad recover '%s': expected look or go",
				      a->value);
	}
	return 0;
}

static int set_peer(const struct assignment *a)
{
	return peer_list_add(a->options, a->value, a->problem);
}

static int set_peers(const struct assignment *a)
{
	return peer_list_add_all(a->options, peer_list_trim(a->value),
				 a->problem);
}

static int set_mount_options(const struct assignment *a)
{
	return mount_options_read(a->options, a->value, a->problem);
}

/* --- The table ------------------------------------------------------------ */

#define FIELD(name) offsetof(struct options, name)

const struct setting options_table[] = {
	{0, "id", "id", "NAME", SETTING_IN_FILE, set_text, FIELD(id),
	 "this node's name (the one in its data directory; for a new node, the "
	 "short host name)",
	 nullptr},
	{0, "data", "data", "DIR", SETTING_IN_FILE | SETTING_PATH, set_text,
	 FIELD(data),
	 "its data directory, made if missing (" DEFAULT_DATA_OF_ROOT
	 "; ~/" DEFAULT_DATA_IN_HOME " for users other than root)",
	 nullptr},
	/* With -o, the value ends at the next comma. */
	{0, "peers", "peers", "ID=HOST:PORT,...",
	 SETTING_IN_FILE | SETTING_CLUSTER | SETTING_LIST, set_peers, 0,
	 "the initial members, this one included (none: a single node)",
	 nullptr},
	{0, nullptr, "peer", "ID=HOST:PORT", SETTING_CLUSTER, set_peer, 0,
	 nullptr, nullptr},
	{0, "join", "join", "[NAME-SECRET@]HOST:PORT",
	 SETTING_IN_FILE | SETTING_CLUSTER, set_text, FIELD(join),
	 "join a cluster with the line from raftfsctl invite, or at the "
	 "address of a member after raftfsctl member add there",
	 nullptr},
	{0, "secret", "secret", "FILE", SETTING_IN_FILE | SETTING_PATH,
	 set_file, FIELD(secret_file),
	 "encrypt; all initial members have the same file, made by "
	 "raftfsctl secret",
	 nullptr},
	{0, "never-found", "never_found", nullptr, SETTING_IN_FILE, set_flag,
	 FIELD(never_founds),
	 "refuse to create a cluster if the data directory is empty", nullptr},
	{0, "restore", nullptr, "FILE", SETTING_PATH, set_restore, 0,
	 "make a new single-node cluster from a backup; the data directory "
	 "must be empty",
	 nullptr},
	{0, "listen", "listen", "HOST:PORT", SETTING_IN_FILE, set_text,
	 FIELD(listen),
	 "where to listen (this node's address in the cluster, or in --peers)",
	 nullptr},
	{0, "insecure", "insecure", nullptr, SETTING_IN_FILE, set_flag,
	 FIELD(insecure), "allow a cluster without encryption", nullptr},
	{0, "avoid-leading", "avoid_leading", nullptr, SETTING_IN_FILE,
	 set_flag, FIELD(avoids_leading),
	 "mark this node as one that leads only while no other voter can",
	 nullptr},
	{0, "reads", "reads", "MODE", SETTING_IN_FILE, set_reads, 0,
	 "fresh, strict or local", "fresh"},
	{0, "timeout", "timeout", "DURATION", SETTING_IN_FILE, set_timeout,
	 FIELD(timeout_ms), "how long a change waits for a quorum", "5s"},
	{0, "hard", "hard", nullptr, SETTING_IN_FILE, set_flag, FIELD(is_hard),
	 "let calls wait for a quorum instead of failing, for services",
	 nullptr},
	{0, "session-timeout", "session_timeout", "DURATION", SETTING_IN_FILE,
	 set_session_timeout, FIELD(session_ms),
	 "when the cluster gives up on a silent node", "10s"},
	{0, "snapshot-rate", "snapshot_rate", "MIB", SETTING_IN_FILE,
	 set_snapshot_rate, 0, "how fast snapshots are sent, MiB a second",
	 "64"},
	{0, "inotify", "inotify", "MODE", SETTING_IN_FILE, set_inotify, 0,
	 "events for changes of other nodes: watched, all or off", "watched"},
	{0, "hide-history", "hide_history", nullptr, SETTING_IN_FILE, set_flag,
	 FIELD(hides_history),
	 "leave .raftfs/history and .raftfs/tags out of this mount", nullptr},
	{0, "no-mount", nullptr, nullptr, SETTING_IN_FILE, set_flag,
	 FIELD(no_mount), "serve without a mount", nullptr},
	{0, "keep-mount", "keep_mount", nullptr, SETTING_IN_FILE, set_flag,
	 FIELD(keeps_mount),
	 "keep the mount while this node is stopped, for containers", nullptr},
	{0, "holder", "holder", "SOCKET", SETTING_IN_FILE | SETTING_PATH,
	 set_absolute, FIELD(holder),
	 "where the process listens that keeps it (in /run/raftfs)", nullptr},
	{0, "hold", nullptr, nullptr, 0, set_flag, FIELD(holds),
	 "be only that process: mount now, for a node that starts later",
	 nullptr},
	{0, "config", "config", "FILE", SETTING_PATH, set_file, FIELD(config),
	 "take further options from FILE: raftfs.conf(5)", nullptr},
	{0, "check-config", nullptr, nullptr, 0, set_action, OPTIONS_CHECK,
	 "only check that file, or the FILE given as an argument "
	 "(" CONFIG_FILE_DEFAULT ")",
	 nullptr},
	{0, "supervise", "supervise", nullptr, 0, set_guard,
	 OPTIONS_GUARD_ALWAYS, "keep the mount and restart a crashed daemon",
	 nullptr},
	{0, "no-supervise", "nosupervise", nullptr, 0, set_guard,
	 OPTIONS_GUARD_NEVER, "do not (the default with -f)", nullptr},
	{'f', nullptr, nullptr, nullptr, 0, set_flag, FIELD(foreground),
	 "stay in the foreground, log to stderr", nullptr},
	{'d', nullptr, nullptr, nullptr, 0, set_flag, FIELD(debug),
	 "like -f, and log each request", nullptr},
	{'o', nullptr, nullptr, "OPTION[,OPTION...]", SETTING_LIST,
	 set_mount_options, 0,
	 "mount options; peer=ID=HOST:PORT adds an initial member; settings of "
	 "raftfs:",
	 nullptr},
	{'h', "help", nullptr, nullptr, 0, set_action, OPTIONS_HELP,
	 "this text", nullptr},
	{'V', "version", nullptr, nullptr, 0, set_action, OPTIONS_VERSION,
	 "the release", nullptr},
	{0, nullptr, "fsname", "SOURCE", SETTING_PATH, set_source,
	 FIELD(source), nullptr, nullptr},
	/* raftfsctl recover runs raftfs with this option. */
	{0, "recover", nullptr, "STEP", 0, set_recover, 0, nullptr, nullptr},
	{},
};

static_assert(COUNT_OF(options_table) - 1 <= SETTINGS_MAX, "a bit for each");

const struct setting *options_table_find(const char *name)
{
	for (const struct setting *s = options_table; s->set != nullptr; s++) {
		if (s->name != nullptr && strcmp(s->name, name) == 0) {
			return s;
		}
	}
	return nullptr;
}

uint64_t options_table_bit(const struct setting *s)
{
	return (s->flags & SETTING_CLUSTER) != 0 ? 1
						 : 2ULL << (s - options_table);
}

/* A path may contain blanks, so it is not trimmed. A line end in it is a
 * mistake. A list is trimmed by its setter. */
int options_table_set(struct options *o, const struct setting *s,
		      const char *value, struct buffer *problem)
{
	struct assignment a = {o, s, (char *)o + s->operand, nullptr, problem};
	char *copy;
	int rc;

	if ((s->flags & SETTING_PATH) != 0 &&
	    strpbrk(value, "\r\n") != nullptr) {
		return status_invalid(
			problem, "bad path '%s': it contains a newline", value);
	}
	o->given |= options_table_bit(s);
	copy = mem_strdup(value);
	a.value = (s->flags & (SETTING_PATH | SETTING_LIST)) != 0
			  ? copy
			  : peer_list_trim(copy);
	rc = s->set(&a);
	mem_free(copy);
	return rc;
}

void options_table_preset(struct options *o, struct buffer *problem)
{
	for (const struct setting *s = options_table; s->set != nullptr; s++) {
		CHECK(s->preset == nullptr ||
		      options_table_set(o, s, s->preset, problem) == 0);
	}
	o->given = 0;
}

/* --- The text of --help --------------------------------------------------- */

static void describe_option(const struct setting *s, struct buffer *out)
{
	buffer_printf(out, "  ");
	if (s->letter != 0) {
		buffer_printf(out, "-%c%s", s->letter,
			      s->name != nullptr ? ", " : "");
	}
	if (s->name != nullptr) {
		buffer_printf(out, "--%s", s->name);
	}
	if (s->value != nullptr) {
		buffer_printf(out, " %s", s->value);
	}
}

/* Append the text from HELP_INDENT on, broken at blanks. The last line of out
 * has `column` characters so far. */
static void wrap(const char *text, size_t column, struct buffer *out)
{
	bool is_full = column >= HELP_INDENT;

	while (*text != '\0') {
		size_t size = strcspn(text, " ");
		size_t gap;

		if (is_full || column + size >= HELP_COLUMNS) {
			buffer_printf(out, "\n");
			column = 0;
		}
		gap = column < HELP_INDENT ? HELP_INDENT - column : 1;
		buffer_printf(out, "%*s%.*s", (int)gap, "", (int)size, text);
		column += gap + size;
		text += size + strspn(text + size, " ");
		is_full = false;
	}
	buffer_printf(out, "\n");
}

static void list_mount_names(struct buffer *out)
{
	for (const struct setting *s = options_table; s->set != nullptr; s++) {
		if (s->mount_name != nullptr) {
			buffer_printf(out, " %s%s", s->mount_name,
				      s->value != nullptr ? "=" : "");
		}
	}
}

void options_help(struct buffer *out)
{
	buffer_printf(out,
		      "usage: raftfs [options] [SOURCE] MOUNTPOINT\n"
		      "       raftfs [options] --no-mount\n"
		      "       raftfs [options] --config FILE\n"
		      "       raftfs [options] --hold MOUNTPOINT\n"
		      "       raftfs [options] --check-config [FILE]\n"
		      "Run one node of a raftfs cluster and mount its tree.\n"
		      "Defaults are in parentheses.\n\n");
	for (const struct setting *s = options_table; s->set != nullptr; s++) {
		struct buffer text = {};
		size_t start = out->size;

		if (s->help == nullptr) {
			continue;
		}
		buffer_printf(&text, "%s", s->help);
		if (s->preset != nullptr) {
			buffer_printf(&text, " (%s)", s->preset);
		} else if (s->set == set_mount_options) {
			list_mount_names(&text);
		}
		describe_option(s, out);
		wrap(buffer_text(&text), out->size - start, out);
		buffer_deinit(&text);
	}
	buffer_printf(out, "\nExample, a cluster of one node:\n"
			   "    raftfs --data ./data ./mnt\n");
}
