/* SPDX-License-Identifier: Apache-2.0 */
/* bare_fuse.c - a filesystem in memory that shows the cost of FUSE itself.
 *
 *   bare_fuse MOUNTPOINT              with all caches, and nothing durable
 *   bare_fuse MOUNTPOINT DIRECTORY    the floor, with its logs in DIRECTORY
 *
 * The kernel may cache names, absent names and attributes. OPEN, FLUSH and
 * RELEASE are served, as in any filesystem that has locks of its own. Files can
 * be made, written, read and listed, but not removed or renamed.
 *
 * In the first form, the kernel may cache listings and pages, too.
 *
 * The floor is the least that a filesystem with the promises of raftfs can
 * cost. It makes one bare commit for each change (bare_commit.h), and gets only
 * the requests that these promises need: it has no page cache and no
 * ATOMIC_O_TRUNC, and it serves GETXATTR. fs/mount/serve/init.c has the reasons. As
 * in raftfs, a truncation shares the commit of the write that follows it.
 *
 * The program stays in the foreground and has one thread. The number of an
 * inode is its address, and so is a position in a listing. */
#define FUSE_USE_VERSION 35
#include <errno.h>
#include <fuse_lowlevel.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uthash.h>

#include "tests/bench/bare_commit.h"
#include "tests/bench/measure.h"

enum { CACHE_SECONDS = 3600 };

struct inode {
	struct stat st;
	char *name, *data;
	size_t space;
	struct inode *children;
	UT_hash_handle hh;
};

static struct inode root = {.st = {.st_ino = FUSE_ROOT_ID,
				   .st_mode = S_IFDIR | 0755,
				   .st_nlink = 1}};

static bool is_floor;

static void commit(const void *data, size_t size)
{
	if (is_floor) {
		bare_commit(data, size);
	}
}

static struct inode *inode_of(fuse_ino_t ino)
{
	return ino == FUSE_ROOT_ID ? &root : (struct inode *)ino;
}

/* nullptr gives the entry of an absent name. */
static struct fuse_entry_param entry_of(const struct inode *n)
{
	struct fuse_entry_param entry = {.ino = (fuse_ino_t)n,
					 .attr_timeout = CACHE_SECONDS,
					 .entry_timeout = CACHE_SECONDS};

	if (n != nullptr) {
		entry.attr = n->st;
	}
	return entry;
}

/* The kernel has made sure that the name is free. */
static struct inode *add_child(fuse_ino_t parent, const char *name, mode_t mode)
{
	struct inode *n = allocated(calloc(1, sizeof *n)),
		     *directory = inode_of(parent);

	n->name = allocated(strdup(name));
	n->st = (struct stat){
		.st_ino = (ino_t)n, .st_mode = mode, .st_nlink = 1};
	HASH_ADD_KEYPTR(hh, directory->children, n->name,
			(unsigned)strlen(name), n);
	commit(name, strlen(name));
	return n;
}

static void resize(struct inode *n, size_t size)
{
	size_t old_size = (size_t)n->st.st_size;

	if (size > n->space) {
		n->space = 2 * size;
		n->data = allocated(realloc(n->data, n->space));
	}
	if (size > old_size) {
		memset(n->data + old_size, 0, size - old_size);
	}
	n->st.st_size = (off_t)size;
}

static void choose_caches(const struct inode *n, struct fuse_file_info *fi)
{
	fi->direct_io = is_floor && S_ISREG(n->st.st_mode);
	fi->keep_cache = !is_floor;
	fi->cache_readdir = !is_floor && S_ISDIR(n->st.st_mode);
}

static void on_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	struct fuse_entry_param entry;
	struct inode *n;

	HASH_FIND_STR(inode_of(parent)->children, name, n);
	entry = entry_of(n);
	fuse_reply_entry(req, &entry);
}

static void on_getattr(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *)
{
	fuse_reply_attr(req, &inode_of(ino)->st, CACHE_SECONDS);
}

static void on_mkdir(fuse_req_t req, fuse_ino_t parent, const char *name,
		     mode_t mode)
{
	struct fuse_entry_param entry =
		entry_of(add_child(parent, name, S_IFDIR | mode));

	fuse_reply_entry(req, &entry);
}

static void on_create(fuse_req_t req, fuse_ino_t parent, const char *name,
		      mode_t mode, struct fuse_file_info *fi)
{
	struct fuse_entry_param entry = entry_of(add_child(parent, name, mode));

	choose_caches(inode_of(entry.ino), fi);
	fuse_reply_create(req, &entry, fi);
}

static void on_open(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	if (fi->flags & O_TRUNC) {
		resize(inode_of(ino), 0);
	}
	choose_caches(inode_of(ino), fi);
	fuse_reply_open(req, fi);
}

static void on_close(fuse_req_t req, fuse_ino_t, struct fuse_file_info *)
{
	fuse_reply_err(req, 0);
}

static void on_read(fuse_req_t req, fuse_ino_t ino, size_t size, off_t pos,
		    struct fuse_file_info *)
{
	const struct inode *n = inode_of(ino);
	size_t rest = pos < n->st.st_size ? (size_t)(n->st.st_size - pos) : 0;

	fuse_reply_buf(req, rest > 0 ? n->data + pos : nullptr,
		       rest < size ? rest : size);
}

static void on_write(fuse_req_t req, fuse_ino_t ino, const char *data,
		     size_t size, off_t pos, struct fuse_file_info *)
{
	struct inode *n = inode_of(ino);

	commit(data, size);
	if (pos + (off_t)size > n->st.st_size) {
		resize(n, (size_t)pos + size);
	}
	memcpy(n->data + pos, data, size);
	fuse_reply_write(req, size);
}

static void on_readdirplus(fuse_req_t req, fuse_ino_t ino, size_t size,
			   off_t pos, struct fuse_file_info *)
{
	struct inode *n = pos == 0 ? inode_of(ino)->children
				   : inode_of((fuse_ino_t)pos)->hh.next;
	char *listing = allocated(malloc(size));
	size_t used = 0;

	for (; n != nullptr; n = n->hh.next) {
		struct fuse_entry_param entry = entry_of(n);
		size_t needed =
			fuse_add_direntry_plus(req, listing + used, size - used,
					       n->name, &entry,
					       (off_t)entry.ino);

		if (needed > size - used) {
			break;
		}
		used += needed;
	}
	fuse_reply_buf(req, listing, used);
	free(listing);
}

/* --- Only in the floor ---------------------------------------------------- */

static void on_init(void *, struct fuse_conn_info *conn)
{
	conn->want &= ~(
		unsigned)(FUSE_CAP_ATOMIC_O_TRUNC | FUSE_CAP_READDIRPLUS_AUTO |
			  FUSE_CAP_HANDLE_KILLPRIV | FUSE_CAP_SPLICE_READ);
	conn->want |= conn->capable & FUSE_CAP_POSIX_ACL;
	conn->max_write = BARE_COMMIT_BYTES_MAX;
}

static void on_setattr(fuse_req_t req, fuse_ino_t ino, struct stat *st,
		       int fields, struct fuse_file_info *fi)
{
	if (fields & FUSE_SET_ATTR_SIZE) {
		resize(inode_of(ino), (size_t)st->st_size);
	}
	on_getattr(req, ino, fi);
}

/* After EOPNOTSUPP, ls does not ask for the label of another file. */
static void on_getxattr(fuse_req_t req, fuse_ino_t, const char *name, size_t)
{
	bool is_label = strcmp(name, "security.selinux") == 0;

	fuse_reply_err(req, is_label ? EOPNOTSUPP : ENODATA);
}

/* --- The program ---------------------------------------------------------- */

static struct fuse_lowlevel_ops operations = {
	.lookup = on_lookup,
	.getattr = on_getattr,
	.mkdir = on_mkdir,
	.create = on_create,
	.open = on_open,
	.opendir = on_open,
	.flush = on_close,
	.release = on_close,
	.read = on_read,
	.write = on_write,
	.readdirplus = on_readdirplus,
};

int main(int argc, char **argv)
{
	char *words[] = {argv[0], "-o", "default_permissions,allow_other",
			 nullptr};
	struct fuse_args args = FUSE_ARGS_INIT(3, words);
	struct fuse_session *session;
	int rc;

	if (argc != 2 && argc != 3) {
		fputs("usage: bare_fuse MOUNTPOINT [DIRECTORY]\n", stderr);
		return 2;
	}
	is_floor = argc == 3;
	if (is_floor) {
		operations.init = on_init;
		operations.setattr = on_setattr;
		operations.getxattr = on_getxattr;
		bare_commit_start(argv[2]);
	}
	session = fuse_session_new(&args, &operations, sizeof operations,
				   nullptr);
	if (session == nullptr || fuse_session_mount(session, argv[1]) != 0) {
		return 1;
	}
	rc = fuse_session_loop(session);
	fuse_session_unmount(session);
	fuse_session_destroy(session);
	fuse_opt_free_args(&args);
	return rc != 0;
}
