/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/setup/plan.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/mem.h"
#include "base/os/data_disk.h"
#include "base/os/mount_table.h"
#include "base/status.h"
#include "base/text/shell_quote.h"
#include "fs/cli/setup/config_edit.h"
#include "fs/cli/setup/network.h"
#include "fs/cli/setup/service.h"
#include "fs/control/default_data.h"

/* How the command relates to the one that the file names. */
enum precedent { NO_COMMAND, SAME_COMMAND, OTHER_INIT, OTHER_JOIN };

bool plan_has_data(const char *data)
{
	return directory_has(data, "identity");
}

static const char *data_of(const struct config_file *file)
{
	return config_file_value(file, "data", DEFAULT_DATA_OF_ROOT);
}

static const char *mountpoint_of(const struct config_file *file)
{
	return config_file_value(file, "mountpoint", CONFIG_EDIT_MOUNTPOINT);
}

/* Without an address, that of init is any init. The text stays in the file, so it has
 * only a checksum of an invitation's secret, by which a repetition is recognized. */
static void describe_command(const struct plan_request *r, const char *address,
			     struct buffer *out)
{
	if (r->invitation != nullptr) {
		buffer_printf(out, "join, as %s through %s (checksum %08x)",
			      r->invitation->name, r->invitation->address,
			      invitation_checksum(r->invitation));
		return;
	}
	buffer_printf(out, "init ");
	if (address != nullptr) {
		network_add_port(address, NETWORK_PORT, out);
	}
}

static enum precedent find_precedent(const struct plan *p,
				     const struct plan_request *r)
{
	CLEANUP(buffer_deinit) struct buffer own = {};
	enum precedent found;

	if (p->origin == nullptr) {
		return NO_COMMAND;
	}
	describe_command(r, r->address, &own);
	found = strncmp(p->origin, "init", 4) == 0 ? OTHER_INIT : OTHER_JOIN;
	if (strcmp(p->origin, buffer_text(&own)) == 0 ||
	    (found == OTHER_INIT && strcmp(buffer_text(&own), "init ") == 0)) {
		found = SAME_COMMAND;
	}
	return found;
}

/* --- What is in the way --------------------------------------------------- */

/* Append the command that moves a file or a directory to an unused name. */
static int advise_move(const char *path, struct buffer *problem)
{
	CLEANUP(buffer_deinit) struct buffer to = {};

	buffer_printf(&to, "%s.old", path);
	for (int i = 2; access(buffer_text(&to), F_OK) == 0; i++) {
		buffer_reset(&to);
		buffer_printf(&to, "%s.old%d", path, i);
	}
	shell_quote_into(problem, "mv -T {} ", path);
	shell_quote(buffer_text(&to), problem);
	return STATUS_INVALID;
}

int plan_advise_moving_data(const char *data, struct buffer *problem)
{
	struct mount_table_mount mount;

	if (mount_table_at(data, &mount)) {
		shell_quote_into(problem, "mv {}/* \"$(mktemp -d {}.XXXXXX)\"",
				 data);
		return STATUS_INVALID;
	}
	return advise_move(data, problem);
}

static int refuse_data(const struct plan *p, const char *data,
		       struct buffer *problem)
{
	struct mount_table_mount mount;
	const char *at = mountpoint_of(&p->old);

	buffer_printf(
		problem,
		"%s has the data of a node that has run here before; only to "
		"give that node up, type this and repeat the command: ",
		data);
	if (service_has_systemd()) {
		buffer_printf(problem, "systemctl disable --now raftfs; ");
	} else if (mount_table_at(at, &mount) && mount.is_own) {
		shell_quote_into(problem, "umount {} && ", at);
		shell_quote_into(problem, "flock {}/lock ", data);
	}
	return plan_advise_moving_data(data, problem);
}

/* A node with data may need its file, so the data is named first. */
static int refuse_edited(const struct plan *p, struct buffer *problem)
{
	const char *data = data_of(&p->old);

	buffer_printf(problem,
		      "%s has been edited (line %d), and is left alone",
		      p->config, config_edit_first_edit(&p->old));
	if (plan_has_data(data) || data_disk_is_missing(data, nullptr)) {
		buffer_printf(problem, ". This machine has a node already; to "
				       "add another: raftfsctl invite NAME. ");
		return refuse_data(p, data, problem);
	}
	buffer_printf(problem, "; to do without it, type this and repeat the "
			       "command, with your settings as KEY=VALUE: ");
	return advise_move(p->config, problem);
}

static int refuse_lost(const struct plan *p, struct buffer *problem)
{
	buffer_printf(problem,
		      "this machine was set up as %s, " CONFIG_FILE_DATA_IS_LOST
		      ". If the whole cluster is given up, begin anew after: ",
		      p->name, p->data, p->name);
	return advise_move(p->config, problem);
}

/* A node that was set up completely may only join again, with a new invitation. */
static int check_complete(struct plan *p, const struct plan_request *r,
			  enum precedent precedent, struct buffer *problem)
{
	if (precedent != SAME_COMMAND && r->invitation != nullptr) {
		if (plan_has_data(p->data) &&
		    strcmp(p->name, r->invitation->name) != 0) {
			buffer_printf(
				problem,
				"this machine is %s, but the invitation is for "
				"%s; type the command on that machine. Here, ",
				p->name, r->invitation->name);
			return refuse_data(p, p->data, problem);
		}
		return 0;
	}
	if (!plan_has_data(p->data)) {
		return refuse_lost(p, problem);
	}
	if (precedent != SAME_COMMAND) {
		return status_invalid(
			problem,
			"this machine is the member %s of a cluster already; "
			"%s",
			p->name,
			precedent == OTHER_INIT
				? "to move it: raftfsctl member address"
				: "to add a node: raftfsctl invite NAME");
	}
	if (!bytes_equal(buffer_bytes(&p->text), buffer_bytes(&p->old_text))) {
		return status_invalid(problem,
				      "%s is set up already, with other "
				      "settings; change them in %s",
				      p->name, p->config);
	}
	p->is_complete = true;
	return 0;
}

static int check_data(const struct plan *p, bool continues,
		      struct buffer *problem)
{
	const char *old = data_of(&p->old);
	bool is_same = strcmp(old, p->data) == 0;

	if (plan_has_data(old) && !(continues && is_same)) {
		return refuse_data(p, old, problem);
	}
	return !is_same && plan_has_data(p->data)
		       ? refuse_data(p, p->data, problem)
		       : 0;
}

static int refuse_name(void *, const char *)
{
	return STATUS_EXISTS;
}

/* The daemon would cover whatever is there. A holder may keep the mount of an earlier
 * setup. */
static int check_mountpoint(const char *path, bool may_be_kept,
			    struct buffer *problem)
{
	struct mount_table_mount mount;

	if (mount_table_at(path, &mount)) {
		return may_be_kept && mount.is_own
			       ? 0
			       : status_invalid(
					 problem,
					 "%s is mounted at %s; umount it, or "
					 "give "
					 "mountpoint=DIR",
					 mount.is_own ? "another node of raftfs"
						      : "a filesystem",
					 path);
	}
	if (directory_list(path, refuse_name, nullptr) == STATUS_EXISTS) {
		return status_invalid(problem,
				      "the mount point %s is not empty; move "
				      "its files away, or give mountpoint=DIR",
				      path);
	}
	return 0;
}

static bool was_named(const struct plan *p, const char *name)
{
	const char *old = config_file_value(&p->old, "id", nullptr);

	return old != nullptr && strcmp(old, name) == 0;
}

/* The data of a join that was begun may go on with another invitation for its name,
 * because the daemon refuses one of another cluster. */
static int check_machine(struct plan *p, const struct plan_request *r,
			 struct buffer *problem)
{
	enum precedent precedent = find_precedent(p, r);
	bool is_complete = config_file_find(&p->old, "never-found") != nullptr;
	bool continues =
		!is_complete &&
		was_named(p, r->invitation != nullptr ? r->invitation->name
						      : p->name) &&
		(precedent == SAME_COMMAND ||
		 (precedent == OTHER_JOIN && r->invitation != nullptr));
	int rc = 0;

	if (precedent == NO_COMMAND && config_edit_first_edit(&p->old) != 0) {
		return refuse_edited(p, problem);
	}
	if (data_disk_is_missing(p->data, problem)) {
		return status_invalid(problem, "; mount it first");
	}
	if (is_complete) {
		rc = check_complete(p, r, precedent, problem);
	}
	if (rc == 0 && !p->is_complete) {
		rc = check_data(p, continues, problem);
	}
	if (rc == 0 && service_runs_elsewhere(p->data)) {
		rc = status_invalid(problem,
				    "the service runs already, with other data "
				    "than %s; see: systemctl status raftfs",
				    p->data);
	}
	if (rc == 0 && !p->is_complete && p->mountpoint != nullptr) {
		rc = check_mountpoint(p->mountpoint, precedent != NO_COMMAND,
				      problem);
	}
	return rc;
}

/* --- The text ------------------------------------------------------------- */

/* Release 0.4.0 recorded the whole invitation. */
static char *read_origin(const struct buffer *text)
{
	char *origin = config_edit_get_origin(text);
	struct invitation used;
	CLEANUP(buffer_deinit) struct buffer line = {};

	if (origin != nullptr && invitation_find(origin, &used) == 0) {
		describe_command(&(struct plan_request){.invitation = &used},
				 nullptr, &line);
		mem_free(origin);
		origin = mem_strdup(buffer_text(&line));
	}
	return origin;
}

static int read_old(struct plan *p, struct buffer *problem)
{
	int rc;

	if (access(p->config, F_OK) != 0 && errno == ENOENT) {
		return 0;
	}
	rc = config_file_load(p->config, &p->old_text, problem);
	if (rc == 0 &&
	    config_file_parse(&p->old, p->config, buffer_bytes(&p->old_text),
			      problem) != 0) {
		rc = status_invalid(problem, "; correct that line first");
	}
	p->origin = read_origin(&p->old_text);
	buffer_append_bytes(&p->text, buffer_bytes(&p->old_text));
	return rc;
}

static int take_setting(struct plan *p, const char *setting,
			struct buffer *problem)
{
	int size = (int)strcspn(setting, "=");
	CLEANUP(mem_release) char *name = mem_printf("%.*s", size, setting);
	char *key = config_file_key(name);
	int rc = 0;

	if (strcmp(key, "peers") == 0 || strcmp(key, "join") == 0 ||
	    strcmp(key, "never-found") == 0) {
		rc = status_invalid(problem, "the command sets '%s' itself",
				    key);
	} else if (strpbrk(setting, "\r\n") != nullptr || size == 0 ||
		   setting[size + 1] == '\0' ||
		   !config_edit_set(&p->text, key, setting + size + 1)) {
		rc = status_invalid(problem,
				    "bad setting '%s': expected KEY=VALUE, as "
				    "one line of raftfs.conf(5) can hold it",
				    setting);
	}
	mem_free(key);
	return rc;
}

static const char *default_name(struct plan *p, const struct plan_request *r)
{
	(void)gethostname(p->host, sizeof p->host - 1);
	p->host[strcspn(p->host, ".")] = '\0';
	return r->invitation != nullptr ? r->invitation->name : p->host;
}

/* The daemon's own defaults do not suit services. A file that an earlier setup has written
 * keeps its meaning. */
static void add_mount_defaults(struct plan *p)
{
	static const char *const keys[] = {"hard", "keep-mount"};

	for (size_t i = 0; p->origin == nullptr && i < COUNT_OF(keys); i++) {
		config_edit_set(&p->text, keys[i],
				config_file_value(&p->given, keys[i], "yes"));
	}
}

static int take_settings(struct plan *p, const struct plan_request *r,
			 struct buffer *problem)
{
	for (size_t i = 0; r->settings[i] != nullptr; i++) {
		if (take_setting(p, r->settings[i], problem) != 0) {
			return STATUS_INVALID;
		}
	}
	config_edit_parse(&p->text, &p->given);
	if (config_file_switch(
		    config_file_value(&p->given, "no-mount", "no")) != 1) {
		p->mountpoint = mountpoint_of(&p->given);
		add_mount_defaults(p);
	}
	config_edit_set(&p->text, "mountpoint", p->mountpoint);
	p->data = data_of(&p->given);
	p->name = config_file_value(&p->given, "id", default_name(p, r));
	return 0;
}

/* `listen` may be given in the place of the address, or only to change the port. */
static int choose_address(struct plan *p, const char *given,
			  struct buffer *problem)
{
	const char *listen = config_file_value(&p->given, "listen", nullptr);
	struct address parts = {.port = NETWORK_PORT};
	CLEANUP(buffer_deinit) struct buffer host = {};
	int rc = 0;

	if (given == nullptr && listen != nullptr &&
	    address_parse(listen, &parts) == 0 && address_is_callable(listen)) {
		given = listen;
	}
	if (given == nullptr) {
		rc = network_own_host(&host, problem);
	}
	network_add_port(given != nullptr ? given : buffer_text(&host),
			 parts.port, &p->address);
	if (rc == 0 && !address_is_callable(buffer_text(&p->address))) {
		rc = status_invalid(problem,
				    "bad address '%s': expected HOST or "
				    "HOST:PORT, where other nodes can call "
				    "this machine",
				    given);
	}
	if (rc == 0 && listen == nullptr && !plan_has_data(p->data)) {
		rc = network_try_listen(buffer_text(&p->address), problem);
	}
	return rc;
}

/* The data of an init that was begun has its address already. */
static int find_address(struct plan *p, const char *given,
			struct buffer *problem)
{
	const char *begun = p->origin != nullptr && plan_has_data(p->data)
				    ? strchr(p->origin, ' ')
				    : nullptr;

	return choose_address(p, begun != nullptr ? begun + 1 : given, problem);
}

/* An id in the old text is that of an earlier node, so the invitation replaces it. */
static int add_cluster(struct plan *p, const struct plan_request *r,
		       struct buffer *problem)
{
	CLEANUP(buffer_deinit) struct buffer origin = {};
	CLEANUP(buffer_deinit) struct buffer invitation = {};
	CLEANUP(mem_release) char *peers =
		mem_printf("%s=%s", p->name, buffer_text(&p->address));
	bool joins = r->invitation != nullptr;

	if (joins && was_named(p, p->name)) {
		p->name = r->invitation->name;
	}
	describe_command(r, buffer_text(&p->address), &origin);
	config_edit_set_origin(&p->text, buffer_text(&origin));
	config_edit_set(&p->text, "never-found", nullptr);
	config_edit_set(&p->text, "id", p->name);
	config_edit_set(&p->text, "peers", joins ? nullptr : peers);
	if (joins) {
		invitation_print(r->invitation, &invitation);
	}
	config_edit_set(&p->text, "join",
			joins ? buffer_text(&invitation) : nullptr);
	if (!name_valid(p->name)) {
		return status_invalid(problem,
				      "'%s' cannot name a node; give id=NAME, "
				      "with " NAME_RULE,
				      p->name, LIMIT_NODE_NAME_BYTES);
	}
	return 0;
}

/* A node that joins gets a secret of its own. It needs one only to restore a backup. */
static int check_and_add_secret(struct plan *p, const char *directory,
				struct buffer *problem)
{
	CLEANUP(mem_release) char *own = mem_printf("%ssecret", directory);
	const char *path = config_file_value(&p->given, "secret", own);
	int rc;

	if (strcmp(path, own) == 0 && access(own, F_OK) != 0) {
		p->secret = mem_strdup(own);
	}
	config_edit_set(&p->text, "secret",
			p->secret != nullptr ? nullptr : path);
	rc = service_check(buffer_bytes(&p->text), problem);
	config_edit_set(&p->text, "secret", path);
	return rc;
}

int plan_make(struct plan *p, const struct plan_request *r,
	      const char *directory, struct buffer *problem)
{
	p->config = mem_printf("%sraftfs.conf", directory);
	if (read_old(p, problem) != 0 || take_settings(p, r, problem) != 0 ||
	    check_machine(p, r, problem) != 0) {
		return STATUS_INVALID;
	}
	if (p->is_complete) {
		return 0;
	}
	if ((r->invitation == nullptr &&
	     find_address(p, r->address, problem) != 0) ||
	    add_cluster(p, r, problem) != 0 ||
	    check_and_add_secret(p, directory, problem) != 0) {
		return STATUS_INVALID;
	}
	return r->invitation != nullptr
		       ? network_try_connect(r->invitation->address, problem)
		       : 0;
}

void plan_deinit(struct plan *p)
{
	mem_free(p->config);
	buffer_deinit(&p->old_text);
	buffer_deinit(&p->text);
	config_file_deinit(&p->old);
	config_file_deinit(&p->given);
	mem_free(p->origin);
	mem_free(p->secret);
	buffer_deinit(&p->address);
}
