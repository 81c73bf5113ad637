/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/volumes/driver.h"

#include <errno.h>
#include <poll.h>
#include <stdatomic.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text/escape.h"
#include "fs/volumes/known_names.h"
#include "fs/volumes/trash.h"
#include "fs/volumes/uses.h"
#include "fs/volumes/watcher.h"

enum { RETRY_MS = 200 };

static atomic_bool is_stopping;

json_t *driver_error(const char *format, ...)
{
	CLEANUP(buffer_deinit) struct buffer escaped = {};
	json_t *answer;
	va_list args;
	char *text;

	va_start(args, format);
	text = mem_vprintf(format, args);
	va_end(args);
	escape_append(&escaped, bytes_of_text(text), 0);
	answer = json_pack("{s:s}", "Err", buffer_text(&escaped));
	mem_free(text);
	return answer;
}

bool driver_is_error(const json_t *answer)
{
	return json_object_get(answer, "Err") != nullptr;
}

static json_t *describe(const struct plugin *p, const char *name)
{
	return json_pack("{s:s, s:s++++}", "Name", name, "Mountpoint",
			 p->place.mount, "/", p->place.directory, "/", name);
}

static json_t *describe_all(const struct plugin *p, const struct listing *l)
{
	json_t *volumes = json_array();

	for (size_t i = 0; i < l->count; i++) {
		if (volume_name_is_valid(l->names[i])) {
			json_array_append_new(volumes,
					      describe(p, l->names[i]));
		}
	}
	return json_pack("{s:o}", "Volumes", volumes);
}

static json_t *found(const struct plugin *p, const struct volume_request *r)
{
	json_t *volume = describe(p, r->name);

	return r->call == VOLUME_GET ? json_pack("{s:o}", "Volume", volume)
				     : volume;
}

/* --- Failures ------------------------------------------------------------- */

static json_t *list_known(const struct plugin *p, const char *cause)
{
	struct listing known;
	json_t *answer = listing_read(&known, p->known_names, LISTING_ALL) == 0
				 ? describe_all(p, &known)
				 : driver_error("%s", cause);

	listing_deinit(&known);
	return answer;
}

/* An Unmount has taken effect on this machine before it calls the mount. */
bool driver_can_do_without_tree(const struct plugin *p,
				const struct volume_request *request)
{
	if (request->call == VOLUME_GET || request->call == VOLUME_PATH) {
		return known_names_has(p->known_names, request->name);
	}
	return request->call == VOLUME_LIST || request->call == VOLUME_UNMOUNT;
}

json_t *driver_serve_without_tree(const struct plugin *p,
				  const struct volume_request *request,
				  const char *cause)
{
	if (!driver_can_do_without_tree(p, request)) {
		return driver_error("%s", cause);
	}
	if (request->call == VOLUME_LIST) {
		return list_known(p, cause);
	}
	return request->call == VOLUME_UNMOUNT ? json_object()
					       : found(p, request);
}

static json_t *tree_failure(const struct plugin *p,
			    const struct volume_request *r, int rc)
{
	CLEANUP(buffer_deinit) struct buffer cause = {};
	json_t *answer;

	layout_explain(&p->place, rc, &cause);
	answer = driver_serve_without_tree(p, r, buffer_text(&cause));
	return answer;
}

static json_t *failure(const struct plugin *p, const struct volume_request *r,
		       int rc)
{
	if (rc == -ENOENT) {
		return driver_error("no such volume: %s", r->name);
	}
	if (rc == -ENOTDIR || rc == -EXDEV) {
		return driver_error("%s/%s/%s is a file, a symbolic link or a "
				    "mount point, not a volume; remove it",
				    p->place.mount, p->place.directory,
				    r->name);
	}
	return tree_failure(p, r, rc);
}

/* --- Calls that need the tree --------------------------------------------- */

static json_t *serve_list(const struct plugin *p, const struct layout *l,
			  const struct volume_request *r)
{
	struct listing volumes;
	int rc = listing_read(&volumes, l->volumes, LISTING_DIRECTORIES);
	json_t *answer;

	if (rc == 0) {
		known_names_replace(p->known_names, &volumes);
	}
	answer = rc == 0 ? describe_all(p, &volumes) : tree_failure(p, r, rc);
	listing_deinit(&volumes);
	return answer;
}

static void add_creation_time(json_t *volume, time_t created)
{
	char text[sizeof "2000-01-01T00:00:00Z"];
	struct tm parts;

	/* Docker rejects the whole answer unless the year has four digits. */
	if (created > 0 && gmtime_r(&created, &parts) != nullptr &&
	    strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &parts) > 0) {
		json_object_set_new(volume, "CreatedAt", json_string(text));
	}
}

static void add_limit(json_t *status, const char *key, uint64_t max)
{
	if (max != 0) {
		json_object_set_new(status, key, json_integer((json_int_t)max));
	}
}

/* The tree counts the use only of a directory that has had limits. */
static void add_status(json_t *volume, const struct layout *l, const char *name)
{
	struct raftfs_limits limits = {};
	json_t *status;

	if (volume_limits(l, name, &limits) != 0) {
		return;
	}
	status = json_pack("{s:I, s:I}", "Used", (json_int_t)limits.bytes_used,
			   "InodesUsed", (json_int_t)limits.inodes_used);
	add_limit(status, "Size", limits.bytes_max);
	add_limit(status, "Inodes", limits.inodes_max);
	json_object_set_new(volume, "Status", status);
}

/* A volume with something mounted on it is still ours, although Mount refuses it. */
static json_t *serve_get(const struct plugin *p, const struct layout *l,
			 const struct volume_request *r)
{
	struct stat st;
	int rc = volume_find(l, r->name, &st);
	json_t *answer;

	if (rc == -ENOENT && uses_include(p->uses, r->name)) {
		watcher_wake(p->watcher); /* to end these uses */
	}
	if (rc != 0 && rc != -EXDEV) {
		return failure(p, r, rc);
	}
	known_names_set(p->known_names, r->name, true);
	answer = found(p, r);
	if (r->call == VOLUME_GET) {
		add_creation_time(json_object_get(answer, "Volume"),
				  volume_creation_time(l, r->name, &st));
		add_status(json_object_get(answer, "Volume"), l, r->name);
	}
	return answer;
}

static json_t *serve_create(const struct plugin *p, const struct layout *l,
			    const struct volume_request *r)
{
	int rc = volume_create(l, r->name, &r->options);

	if (rc == -EEXIST) {
		return driver_error("the volume %s exists with another owner "
				    "or mode, or another size; give the same "
				    "options, or none",
				    r->name);
	}
	if (rc == VOLUME_SIZE_IS_NESTED) {
		return driver_error(
			"%s/%s is within the limits of a directory, and limits "
			"do not nest; leave the size out",
			p->place.mount, p->place.directory);
	}
	if (rc != 0) {
		return failure(p, r, rc);
	}
	known_names_set(p->known_names, r->name, true);
	return json_object();
}

/* The uses of this machine count even while their files are lost. */
static json_t *serve_remove(const struct plugin *p, const struct layout *l,
			    const struct volume_request *r)
{
	CLEANUP(buffer_deinit) struct buffer host = {};
	json_t *answer;
	int rc = -EBUSY;

	if (uses_include(p->uses, r->name)) {
		buffer_printf(&host, "this machine");
	} else {
		rc = volume_remove(l, r->name, &host);
	}
	if (rc == 0) {
		log_info("removed a volume; it stays in .plugin/removed for "
			 "up to a day name=%s",
			 r->name);
	}
	if (rc == 0 || rc == -ENOENT) {
		known_names_set(p->known_names, r->name, false);
		trash_wake(p->trash);
		answer = json_object();
	} else if (rc == -EBUSY && host.size > 0) {
		answer =
			driver_error("the volume %s is in use on %s; stop its "
				     "containers first; if there are none, see "
				     "raftfs-volumes(8)",
				     r->name, buffer_text(&host));
	} else {
		answer = failure(p, r, rc);
	}
	return answer;
}

static int try_use(const struct plugin *p, const char *name,
		   struct volume_use *use)
{
	struct layout l;
	int rc = layout_open(&l, &p->place);

	if (rc == 0) {
		rc = volume_use_or_find(&l, name, use);
	}
	layout_close(&l);
	return rc;
}

static int await_use(const struct plugin *p, const char *name,
		     struct volume_use *use)
{
	uint64_t deadline_ms = clock_ms() + p->wait_ms;
	int rc = try_use(p, name, use);

	if (layout_is_away(rc) && clock_ms() < deadline_ms) {
		log_info(
			"the start of a container waits for the node volume=%s",
			name);
	}
	while (layout_is_away(rc) && clock_ms() < deadline_ms && !is_stopping) {
		(void)poll(nullptr, 0, RETRY_MS);
		rc = try_use(p, name, use);
	}
	return rc;
}

void driver_stop_waiting(void)
{
	is_stopping = true;
}

static json_t *serve_mount(const struct plugin *p,
			   const struct volume_request *r)
{
	struct volume_use registered = {.handle = -1};
	int rc = await_use(p, r->name, &registered);
	bool is_registered = registered.handle >= 0;

	if (rc != 0) {
		return failure(p, r, rc);
	}
	rc = uses_begin(p->uses, r, &registered);
	if (rc != 0) {
		return driver_error("cannot record the use in the state "
				    "directory of raftfs-volumes: %s",
				    strerror(-rc));
	}
	if (!is_registered) {
		log_warn("mounted the volume %s without a quorum; other "
			 "machines "
			 "can remove it until this node has one again",
			 r->name);
		watcher_wake(p->watcher);
	}
	return found(p, r);
}

static json_t *with_tree(const struct plugin *p, const struct volume_request *r,
			 json_t *(*serve)(const struct plugin *p,
					  const struct layout *l,
					  const struct volume_request *r))
{
	struct layout l;
	int rc = layout_open(&l, &p->place);
	json_t *answer = rc == 0 ? serve(p, &l, r) : tree_failure(p, r, rc);

	layout_close(&l);
	return answer;
}

json_t *driver_serve(const struct plugin *p,
		     const struct volume_request *request)
{
	switch (request->call) {
	case VOLUME_ACTIVATE:
		return json_pack("{s:[s]}", "Implements", "VolumeDriver");
	case VOLUME_CAPABILITIES:
		return json_pack("{s:{s:s}}", "Capabilities", "Scope",
				 "global");
	case VOLUME_LIST:
		return with_tree(p, request, serve_list);
	case VOLUME_GET:
	case VOLUME_PATH:
		return with_tree(p, request, serve_get);
	case VOLUME_CREATE:
		return with_tree(p, request, serve_create);
	case VOLUME_REMOVE:
		return with_tree(p, request, serve_remove);
	case VOLUME_MOUNT:
		return serve_mount(p, request);
	case VOLUME_UNMOUNT:
		uses_end(p->uses, request);
		break;
	}
	return json_object();
}
