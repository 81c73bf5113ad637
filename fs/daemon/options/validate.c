/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/options/validate.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/address.h"
#include "base/directory.h"
#include "base/mem.h"
#include "base/os/data_disk.h"
#include "base/status.h"
#include "base/text/ip_typo.h"
#include "fs/control/config_file.h"
#include "fs/control/default_data.h"
#include "fs/daemon/holder/holder_socket.h"
#include "fs/daemon/options/path.h"
#include "fs/daemon/options/peer_list.h"
#include "fs/daemon/options/secret.h"
#include "raft/node/node.h"

/* Where the id comes from. */
enum source { GIVEN, FROM_DIRECTORY, FROM_HOST };

static int check_id(const struct options *o, struct buffer *problem)
{
	if (!name_valid(o->id)) {
		return status_invalid(problem, "bad id '%s': " NAME_RULE, o->id,
				      LIMIT_NODE_NAME_BYTES);
	}
	return 0;
}

/* The data directory contains the name of its node, even if the machine was
 * renamed. Errors are ignored here, because opening the directory reports
 * them. */
char *options_owner_of(const char *data)
{
	char name[LIMIT_NODE_NAME_BYTES + 1] = "";
	CLEANUP(buffer_deinit) struct buffer ignored = {};
	int rc = node_name_in(data, name, &ignored);

	return (rc == 0 || rc == STATUS_NOT_READY) && name[0] != '\0'
		       ? mem_strdup(name)
		       : nullptr;
}

static char *name_of_host(void)
{
	char name[HOST_NAME_MAX + 1];

	if (gethostname(name, sizeof name) != 0) {
		name[0] = '\0';
	}
	name[sizeof name - 1] = '\0';
	name[strcspn(name, ".")] = '\0';
	return mem_strdup(name);
}

static int refuse_unlisted(const struct options *o, enum source source,
			   struct buffer *problem)
{
	if (source == FROM_DIRECTORY) {
		return status_invalid(
			problem,
			"the data directory %s belongs to node "
			"%s, which is not in --peers; give it that ID there",
			o->data, o->id);
	}
	if (source == FROM_HOST) {
		return status_invalid(problem,
				      "this host's name '%s' is not an ID in "
				      "--peers; give --id",
				      o->id);
	}
	return status_invalid(
		problem,
		"this node's id '%s' is not in --peers; correct one of the two",
		o->id);
}

/* Find this node in --peers and use its name as written there: the case of host
 * names varies. */
static int find_own(struct options *o, enum source source,
		    struct buffer *problem)
{
	const struct kv_peer *own = peer_list_find(o, o->id);

	if (o->peer_count == 0) {
		return 0;
	}
	if (own == nullptr ||
	    (source == FROM_DIRECTORY && strcmp(own->name, o->id) != 0)) {
		return refuse_unlisted(o, source, problem);
	}
	mem_free(o->id);
	o->id = mem_strdup(own->name);
	return 0;
}

static int default_id(struct options *o, struct buffer *problem)
{
	enum source source = GIVEN;

	o->checked_key = "id";
	if (o->id == nullptr) {
		source = FROM_DIRECTORY;
		o->id = options_owner_of(o->data);
	}
	if (o->id == nullptr) {
		source = FROM_HOST;
		o->id = name_of_host();
	}
	if (source == FROM_HOST && !name_valid(o->id)) {
		return status_invalid(problem,
				      "this host has no name that can be "
				      "used; give --id");
	}
	return check_id(o, problem) == 0 ? find_own(o, source, problem)
					 : STATUS_INVALID;
}

static int default_data(struct options *o, struct buffer *problem)
{
	char *path = o->data != nullptr ? o->data : default_data_directory();

	o->checked_key = "data";
	o->data = path != nullptr && *path != '\0' ? path_resolved(path)
						   : nullptr;
	o->data_as_given = o->data != nullptr ? path_absolute(path) : nullptr;
	mem_free(path);
	if (o->data == nullptr) {
		return status_invalid(problem,
				      "no data directory: give --data");
	}
	return 0;
}

/* The cluster decides where a node that joins will listen. The check assumes
 * that it is in the same network as the member that is asked. */
static int check_join(const struct options *o, struct buffer *problem)
{
	if (o->join == nullptr) {
		return 0;
	}
	if (o->peer_count > 0) {
		return status_invalid(
			problem, "a node creates a cluster with --peers or "
				 "joins one with --join, not both");
	}
	if (!address_valid(o->join)) {
		return status_invalid(
			problem,
			"bad address to join at '%s': expected HOST:PORT "
			"or [IPv6]:PORT",
			o->join);
	}
	if (!address_is_callable(o->join)) {
		return status_invalid(
			problem,
			"no node can be reached at %s: give --join the "
			"address of a member's machine",
			o->join);
	}
	return secret_check_address(o, "joining at", o->join, problem);
}

/* A cluster that is restored from a backup begins with one node. */
static int check_restore(const struct options *o, struct buffer *problem)
{
	if (o->restore != nullptr &&
	    (o->join != nullptr || o->peer_count > 1)) {
		return status_invalid(
			problem,
			"--restore makes a cluster of this node alone; "
			"the others are added to it afterwards "
			"(raftfsctl member add)");
	}
	return 0;
}

static int check_address(const char *listen, struct buffer *problem)
{
	if (!address_valid(listen)) {
		return status_invalid(
			problem,
			"bad listen address '%s': expected HOST:PORT or "
			"[IPv6]:PORT",
			listen);
	}
	return 0;
}

/* The address in --peers is checked like --listen, but not copied to it. It is
 * used only until the cluster has another address for this node. */
static int check_listen(struct options *o, struct buffer *problem)
{
	const struct kv_peer *own = peer_list_find(o, o->id);
	const char *at = o->listen != nullptr ? o->listen
			 : own != nullptr     ? own->address
					      : nullptr;

	o->checked_key = "join";
	if (check_restore(o, problem) != 0 || check_join(o, problem) != 0) {
		return STATUS_INVALID;
	}
	o->checked_key = "listen";
	if (at == nullptr) {
		return 0;
	}
	if (check_address(at, problem) != 0) {
		return STATUS_INVALID;
	}
	return secret_check_address(o, "listening on", at, problem);
}

static void warn_of_ip(struct options *o, const char *address)
{
	if (ip_typo_warn(address, &o->warnings)) {
		buffer_append(&o->warnings, "", 1);
	}
}

/* A recovery needs no id, because the data directory has it, and no --insecure,
 * because nothing listens yet. */
static int check_recovery(struct options *o, struct buffer *problem)
{
	int rc = default_data(o, problem);

	if (rc == 0 && o->id != nullptr) {
		rc = check_id(o, problem);
	}
	if (rc == 0 && o->listen != nullptr) {
		rc = check_address(o->listen, problem);
	}
	if (rc == 0 && o->listen != nullptr &&
	    (!address_is_callable(o->listen) ||
	     ip_typo_in_address(o->listen))) {
		rc = status_invalid(
			problem,
			"other nodes could not reach this node at %s: "
			"give --listen the address of this machine",
			o->listen);
	}
	warn_of_ip(o, o->listen);
	if (rc == 0 && (o->peer_count > 0 || o->join != nullptr)) {
		rc = status_invalid(
			problem, "--recover makes a cluster of this node alone "
				 "and takes neither --peers nor --join");
	}
	return rc;
}

/* The socket has a default even without --keep-mount, because the daemon then
 * ends a holder that it finds. */
static int check_holder(struct options *o, struct buffer *problem)
{
	o->checked_key = "keep-mount";
	o->keeps_mount = o->keeps_mount && !o->no_mount;
	if (o->no_mount) {
		return o->holds && o->action != OPTIONS_CHECK
			       ? status_invalid(problem,
						"--hold needs a mount point")
			       : 0;
	}
	if ((o->keeps_mount || o->holds) && o->auto_unmount) {
		return status_invalid(problem, "a mount with auto_unmount "
					       "cannot be kept; remove that "
					       "option");
	}
	o->checked_key = "holder";
	if (o->holder == nullptr) {
		o->holder = holder_socket_default(o->mountpoint);
		if (!o->keeps_mount && !o->holds) {
			return 0;
		}
	}
	if (strlen(o->holder) >= HOLDER_SOCKET_BYTES ||
	    o->holder[strlen(o->holder) - 1] == '/') {
		return status_invalid(problem,
				      "bad holder '%s': expected the path of a "
				      "socket, of at most %d bytes",
				      o->holder, HOLDER_SOCKET_BYTES - 1);
	}
	if (path_is_within(o->holder, o->mountpoint)) {
		return status_invalid(problem,
				      "the holder's socket %s is inside the "
				      "mount point; give --holder another",
				      o->holder);
	}
	return 0;
}

/* A successor goes on where its node is, even if /etc/fstab has changed. */
static bool continues_node(const struct options *o)
{
	char *name = o->follows_node ? options_owner_of(o->data) : nullptr;
	bool is_there = name != nullptr;

	mem_free(name);
	return is_there;
}

/* Only a daemon that will run can wait for the disk. A restoration cannot, because the
 * successor would skip it. */
static int check_disk(struct options *o, struct buffer *problem)
{
	CLEANUP(buffer_deinit) struct buffer what = {};
	int rc = 0;

	o->lacks_disk = o->looks_for_disk && o->action == OPTIONS_RUN &&
			!continues_node(o) &&
			data_disk_is_missing(o->data_as_given, &what);
	if (o->lacks_disk && o->restore != nullptr) {
		rc = status_invalid(problem, "%s; mount it first",
				    buffer_text(&what));
	}
	return rc;
}

/* Other errors of the directory are reported when it is opened. */
static int check_founding(struct options *o, struct buffer *problem)
{
	char name[LIMIT_NODE_NAME_BYTES + 1];
	CLEANUP(buffer_deinit) struct buffer ignored = {};
	int rc;

	if (!o->never_founds || o->action != OPTIONS_RUN ||
	    o->join != nullptr || o->restore != nullptr) {
		return 0;
	}
	rc = node_name_in(o->data, name, &ignored);
	if (rc != STATUS_NOT_FOUND && rc != STATUS_NOT_READY) {
		return 0;
	}
	o->checked_key = "never-found";
	return status_invalid(
		problem,
		"%s is a member of a cluster, " CONFIG_FILE_DATA_IS_LOST, o->id,
		o->data, o->id);
}

static bool may_meet_others(const struct options *o, const char *name)
{
	const struct kv_peer *own = peer_list_find(o, name);
	const char *at = own != nullptr ? own->address : o->join;

	if (own != nullptr && o->listen != nullptr) {
		at = o->listen;
	}
	return at != nullptr &&
	       (!address_valid(at) || secret_allows_address(o, at));
}

/* A node that was started once without --peers and --join has founded a cluster of its
 * own. With --peers it may grow that one, if it keeps its name and may listen.
 * rc: the result of the other checks, whose message this one replaces. */
static int check_lone(struct options *o, int rc, struct buffer *problem)
{
	char *owner;
	bool may_start;

	if (!o->is_lone || (o->join == nullptr && o->peer_count < 2)) {
		return rc;
	}
	owner = options_owner_of(o->data);
	may_start = owner != nullptr && o->invitation.size == 0 &&
		    (o->id == nullptr || strcasecmp(o->id, owner) == 0) &&
		    may_meet_others(o, owner);
	mem_free(owner);
	if (may_start) {
		return rc;
	}
	o->has_wrong_data = rc == 0 && o->action == OPTIONS_RUN;
	buffer_reset(problem);
	o->checked_key = o->join != nullptr ? "join" : "peers";
	node_describe_lone(o->data, problem);
	return STATUS_INVALID;
}

/* A node that has run before only gets a warning. Its cluster may have the right address
 * by now, and earlier releases have started with the wrong one. */
static int check_ip(struct options *o, const char *key, const char *address,
		    struct buffer *problem)
{
	bool has_run;

	warn_of_ip(o, address);
	if (address == nullptr || !ip_typo_in_address(address)) {
		return 0;
	}
	has_run = directory_has(o->data, "identity");
	buffer_printf(has_run ? &o->warnings : problem,
		      "bad address '%s' in %s: that is not a valid IP address",
		      address, key);
	if (has_run) {
		buffer_append(&o->warnings, "", 1);
		return 0;
	}
	o->checked_key = key;
	return STATUS_INVALID;
}

static int check_ips(struct options *o, struct buffer *problem)
{
	int rc = check_ip(o, "listen", o->listen, problem);

	for (size_t i = 0; rc == 0 && i < o->peer_count; i++) {
		rc = check_ip(o, "peers", o->peers[i].address, problem);
	}
	return rc != 0 ? rc : check_ip(o, "join", o->join, problem);
}

/* These depend on what the data directory contains. */
static int check_node(struct options *o, struct buffer *problem)
{
	int rc = check_ips(o, problem);

	if (rc == 0) {
		rc = secret_read(o, problem);
	}
	if (rc != 0) {
		return rc;
	}
	o->is_lone = o->restore == nullptr && node_is_lone(o->data);
	rc = default_id(o, problem);
	if (rc == 0) {
		rc = check_founding(o, problem);
	}
	return check_lone(o, rc == 0 ? check_listen(o, problem) : rc, problem);
}

/* The mount point must not be inside the data directory, nor the reverse,
 * because the daemon would then wait for itself. */
int options_validate(struct options *o, struct buffer *problem)
{
	int rc;

	if (o->action == OPTIONS_RECOVER_PREVIEW ||
	    o->action == OPTIONS_RECOVER) {
		return check_recovery(o, problem);
	}
	rc = check_holder(o, problem);
	if (rc != 0 || o->holds) {
		return rc;
	}
	rc = default_data(o, problem);
	if (rc == 0) {
		rc = check_disk(o, problem);
	}
	if (rc == 0 && !o->lacks_disk) {
		rc = check_node(o, problem);
	}
	if (rc != 0 || o->no_mount) {
		return rc;
	}
	o->checked_key = "mountpoint";
	if (path_is_within(o->mountpoint, o->data)) {
		return status_invalid(
			problem,
			"mount point %s is inside the data directory %s; give "
			"a mount point outside it",
			o->mountpoint, o->data);
	}
	if (path_is_within(o->data, o->mountpoint)) {
		return status_invalid(
			problem,
			"data directory %s is inside the mount point %s; give "
			"--data a directory on a local disk",
			o->data, o->mountpoint);
	}
	return 0;
}
