/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/options/mount_options.h"

#include <fnmatch.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "base/status.h"
#include "fs/daemon/options/peer_list.h"
#include "fs/daemon/options/table.h"

/* The lists below are patterns of fnmatch(3), with FNM_EXTMATCH. */

/* Options of libfuse and the kernel. options_test.c checks them against
 * libfuse. */
static const char for_fuse[] =
	"@(rw|ro|suid|nosuid|dev|nodev|exec|noexec|async|sync|dirsync|noatime|"
	"allow_other|allow_root|default_permissions|"
	"context=*|fscontext=*|defcontext=*|rootcontext=*)";

/* Options of mount(8), fstab and systemd. Those about access times have no
 * effect, because raftfs does not update these by itself. Neither has nonempty,
 * because a mount point need not be empty. */
static const char ignored[] =
	"@(defaults|auto|noauto|user|nouser|users|owner|group|nofail|_netdev|"
	"atime|relatime|norelatime|strictatime|diratime|nodiratime|lazytime|"
	"nolazytime|iversion|noiversion|silent|loud|nonempty|"
	"x-*|X-*|comment=*)";

static const struct {
	const char *pattern;
	const char *reason;
} unsupported[] = {
	{"@(kernel_cache|auto_cache|writeback_cache|ac_attr_timeout=*|"
	 "attr_timeout=*|entry_timeout=*|negative_timeout=*)",
	 "the kernel would answer from its cache, which is stale after a "
	 "change on another node"},
	{"direct_io", "raftfs controls caching itself"},
	{"subtype=*", "it is always raftfs"},
	{"@(max_read=*|max_write=*)",
	 "raftfs negotiates sizes with the kernel itself"},
	{"@(blksize=*|blkdev)", "raftfs does not use a block device"},
	{"@(umask=*|uid=*|gid=*)",
	 "modes and numeric owners are stored in the tree, for all "
	 "nodes"},
	{"remount", "unmount and mount again"},
};

static bool matches(const char *pattern, const char *item)
{
	return fnmatch(pattern, item, FNM_EXTMATCH) == 0;
}

bool mount_options_is_for_fuse(const char *item)
{
	return matches(for_fuse, item);
}

void mount_options_pass_on(struct options *o, const char *list)
{
	char *earlier = o->fuse_options;

	if (list != nullptr) {
		o->fuse_options = earlier != nullptr
					  ? mem_printf("%s,%s", earlier, list)
					  : mem_strdup(list);
		mem_free(earlier);
	}
}

static int refuse(const char *item, struct buffer *problem)
{
	for (size_t i = 0; i < COUNT_OF(unsupported); i++) {
		if (matches(unsupported[i].pattern, item)) {
			return status_invalid(
				problem,
				"mount option '%s' is not supported: %s", item,
				unsupported[i].reason);
		}
	}
	return status_invalid(
		problem, "unknown mount option '%s'; see raftfs --help", item);
}

static bool has_key(const char *item, const char *name)
{
	size_t size = strcspn(item, "=");

	return strlen(name) == size && strncasecmp(name, item, size) == 0;
}

/* Return the setting that has the key of the item, or nullptr. Its long name will
 * do, too. */
static const struct setting *find_setting(const char *item)
{
	for (const struct setting *s = options_table; s->set != nullptr; s++) {
		if (s->mount_name != nullptr &&
		    (has_key(item, s->mount_name) ||
		     (s->name != nullptr && has_key(item, s->name)))) {
			return s;
		}
	}
	return nullptr;
}

bool mount_options_is_setting(const char *item)
{
	const struct setting *s = find_setting(item);

	return s != nullptr &&
	       (s->value != nullptr) == (strchr(item, '=') != nullptr);
}

/* A peer without a key continues the list of peers before it. */
static int read_item(struct options *o, const char *item,
		     struct buffer *problem)
{
	const struct setting *s = find_setting(item);
	const char *equals = strchr(item, '=');

	if (mount_options_is_setting(item)) {
		return options_table_set(
			o, s, equals != nullptr ? equals + 1 : "", problem);
	}
	if (s != nullptr) {
		return status_invalid(problem, "mount option '%s' %s", item,
				      equals == nullptr ? "needs a value"
							: "takes no value");
	}
	if (strcmp(item, "debug") == 0) {
		o->debug = true;
	} else if (strcmp(item, "auto_unmount") == 0) {
		o->auto_unmount = true;
	} else if (mount_options_is_for_fuse(item)) {
		mount_options_pass_on(o, item);
	} else if (o->peer_count > 0 && peer_list_is_peer(item)) {
		return peer_list_add(o, item, problem);
	} else if (!matches(ignored, item)) {
		return refuse(item, problem);
	}
	return 0;
}

int mount_options_read(struct options *o, const char *list,
		       struct buffer *problem)
{
	CLEANUP(mem_release) char *copy = mem_strdup(list);
	char *rest = peer_list_trim(copy);
	char *item;
	int rc = 0;

	while (rc == 0 && (item = strsep(&rest, ",")) != nullptr) {
		item = peer_list_trim(item);
		if (*item != '\0') {
			rc = read_item(o, item, problem);
		}
	}
	return rc;
}
