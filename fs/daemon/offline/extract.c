/* SPDX-License-Identifier: Apache-2.0 */
/* extract.c - makes the files of a copy, and gives the copy its name. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/os/descriptors.h"
#include "fs/daemon/offline/extract_internal.h"

#define LINKS "links" /* the name of x->links in the private directory */

enum {
	OPEN_DIRECTORY = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC,
	PRIVATE_FILE = S_IRUSR | S_IWUSR,
	PIECE_BYTES = 1 << 20,
	NUMBER_BYTES = 24,
	LEFT_OUT = 1, /* in place of a status */
};

int extract_fail(struct extract *x, const struct tree_walk_entry *entry)
{
	int error = errno;

	buffer_printf(x->problem, "cannot copy %s: %s; %s was not made",
		      entry->path, strerror(error), x->destination);
	return status_of_errno(error);
}

void extract_omit(struct extract *x, const struct tree_walk_entry *entry,
		  const char *what)
{
	CLEANUP(mem_release) char *line = mem_printf(
		"%s: %s is left out: %s", entry->path, what, strerror(errno));

	x->omitted_count++;
	x->omitted(x->context, line);
}

/* EEXIST: the filesystem ignores case. ENOENT, EINVAL: it forbids a character. */
int extract_omit_or_fail(struct extract *x, const struct tree_walk_entry *entry,
			 const char *what)
{
	static const int refusals[] = {EFBIG,  ENAMETOOLONG, EMLINK, EILSEQ,
				       EEXIST, ENOENT,	     EINVAL, EPERM,
				       EACCES, EOPNOTSUPP,   ENOSYS, EOVERFLOW};

	for (size_t i = 0; i < COUNT_OF(refusals); i++) {
		if (errno == refusals[i]) {
			extract_omit(x, entry, what);
			return 0;
		}
	}
	return extract_fail(x, entry);
}

/* Return LEFT_OUT or a status. Without its top, there is no copy. */
static int leave_out(struct extract *x, const struct tree_walk_entry *entry,
		     const char *what)
{
	int rc = entry->name != nullptr ? extract_omit_or_fail(x, entry, what)
					: extract_fail(x, entry);

	return rc == 0 ? LEFT_OUT : rc;
}

static int fail_damaged(struct extract *x, const struct tree_walk_entry *entry)
{
	return tree_walk_explain(-EUCLEAN, entry->path, x->problem);
}

/* --- Content -------------------------------------------------------------- */

static int copy_range(struct extract *x, const struct tree_walk_entry *entry,
		      int fd, uint64_t start, uint64_t end)
{
	for (uint64_t at = start; at < end; at += x->data.size) {
		size_t size = end - at < PIECE_BYTES ? end - at : PIECE_BYTES;

		buffer_reset(&x->data);
		if (fs_read(x->r, entry->attr.ino, at, size, &x->data,
			    nullptr) != 0 ||
		    x->data.size != size) {
			return fail_damaged(x, entry);
		}
		if (!descriptors_write(fd, buffer_bytes(&x->data), (off_t)at)) {
			return leave_out(x, entry, "the file");
		}
		x->progress(x->context, x->done_bytes + at + size);
	}
	return 0;
}

/* Only the data is written, so the holes stay. */
static int copy_content(struct extract *x, const struct tree_walk_entry *entry,
			int fd)
{
	const struct fs_attr *attr = &entry->attr;
	uint64_t end = 0;
	int rc = 0;

	while (rc == 0 && end < attr->size) {
		uint64_t start = end;
		int error = fs_seek(x->r, attr->ino, FS_SEEK_DATA, &start);

		if (error == -ENXIO || (error == 0 && start == attr->size)) {
			return ftruncate(fd, (off_t)attr->size) == 0
				       ? 0
				       : leave_out(x, entry, "the file");
		}
		end = start;
		if (error != 0 ||
		    fs_seek(x->r, attr->ino, FS_SEEK_HOLE, &end) != 0 ||
		    end <= start) {
			return fail_damaged(x, entry);
		}
		rc = copy_range(x, entry, fd, start, end);
	}
	return rc;
}

/* --- The kinds of files --------------------------------------------------- */

static int make_file(struct extract *x, const struct tree_walk_entry *entry)
{
	int fd = openat(x->directory, extract_name(entry),
			O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, PRIVATE_FILE);
	int rc;

	if (fd < 0) {
		return leave_out(x, entry, "the file");
	}
	rc = copy_content(x, entry, fd);
	if (close(fd) != 0 && rc == 0) {
		rc = leave_out(x, entry, "the file");
	}
	if (rc == LEFT_OUT &&
	    unlinkat(x->directory, extract_name(entry), 0) != 0) {
		rc = extract_fail(x, entry);
	}
	x->done_bytes += entry->is_repeated ? 0 : entry->attr.size;
	x->progress(x->context, x->done_bytes);
	return rc;
}

static int make_symlink(struct extract *x, const struct tree_walk_entry *entry)
{
	buffer_reset(&x->data);
	if (fs_readlink(x->r, entry->attr.ino, &x->data) != 0) {
		return fail_damaged(x, entry);
	}
	return symlinkat(buffer_text(&x->data), x->directory,
			 extract_name(entry)) == 0
		       ? 0
		       : leave_out(x, entry, "the symbolic link");
}

static int make_special(struct extract *x, const struct tree_walk_entry *entry)
{
	return mknodat(x->directory, extract_name(entry),
		       (entry->attr.mode & S_IFMT) | PRIVATE_FILE,
		       entry->attr.rdev) == 0
		       ? 0
		       : leave_out(x, entry, "the special file");
}

static const char *link_name(char name[NUMBER_BYTES],
			     const struct tree_walk_entry *entry)
{
	(void)snprintf(name, NUMBER_BYTES, "%" PRIu64, entry->attr.ino);
	return name;
}

/* False: all earlier names of the file were left out, if it has any. */
static bool has_copy(const struct extract *x,
		     const struct tree_walk_entry *entry)
{
	char name[NUMBER_BYTES];
	struct stat st;

	return entry->is_repeated && (fstatat(x->links, link_name(name, entry),
					      &st, AT_SYMLINK_NOFOLLOW) == 0 ||
				      errno != ENOENT);
}

/* The file takes no more links, and a copy for each name might fill the disk. So a
 * directory stands for it in x->links, which makes link(2) fail with EPERM. */
static int end_links(struct extract *x, const struct tree_walk_entry *entry)
{
	char name[NUMBER_BYTES];

	return mkdirat(x->links, link_name(name, entry), S_IRWXU) == 0
		       ? 0
		       : extract_fail(x, entry);
}

/* The name in x->links counts against the limit of links. If that is reached, this
 * name takes its place. */
static int make_link(struct extract *x, const struct tree_walk_entry *entry)
{
	char first[NUMBER_BYTES];

	CHECK(entry->name != nullptr); /* the top is no further link */
	link_name(first, entry);
	if (linkat(x->links, first, x->directory, entry->name, 0) == 0) {
		return 0;
	}
	if (errno == EMLINK &&
	    renameat(x->links, first, x->directory, entry->name) == 0) {
		return end_links(x, entry);
	}
	errno = errno == EPERM ? EMLINK : errno;
	return extract_omit_or_fail(x, entry, "the hard link");
}

/* Only one directory is open at a time, so the depth is not limited. */
static int change_directory(struct extract *x,
			    const struct tree_walk_entry *entry,
			    const char *name)
{
	int fd = openat(x->directory, name, OPEN_DIRECTORY);

	if (fd < 0) {
		return extract_fail(x, entry);
	}
	if (entry->name == nullptr && strcmp(name, "..") == 0) {
		x->top = x->directory;
	} else {
		close(x->directory);
	}
	x->directory = fd;
	return 0;
}

static int make_directory(struct extract *x,
			  const struct tree_walk_entry *entry)
{
	if (mkdirat(x->directory, extract_name(entry), S_IRWXU) == 0) {
		return change_directory(x, entry, extract_name(entry));
	}
	x->omitted_depth = 1;
	return leave_out(x, entry, "the directory with its content");
}

static int finish_file(struct extract *x, const struct tree_walk_entry *entry)
{
	char name[NUMBER_BYTES];
	int rc = 0;

	if (entry->attr.nlink > 1 && entry->name != nullptr &&
	    linkat(x->directory, entry->name, x->links, link_name(name, entry),
		   0) != 0) {
		rc = end_links(x, entry);
	}
	return rc == 0 ? extract_attributes(x, entry) : rc;
}

static int enter(void *context, const struct tree_walk_entry *entry)
{
	struct extract *x = context;
	uint32_t mode = entry->attr.mode;
	int rc = 0;

	if (entry->name == nullptr && x->needs_directory && !S_ISDIR(mode)) {
		buffer_printf(x->problem,
			      "%s is no directory: give the name of the copy, "
			      "without a slash at its end",
			      entry->path);
		return STATUS_INVALID;
	}
	if (x->omitted_depth > 0) {
		x->omitted_depth += S_ISDIR(mode);
	} else if (has_copy(x, entry)) {
		rc = make_link(x, entry);
	} else if (S_ISDIR(mode)) {
		rc = make_directory(x, entry);
	} else {
		rc = S_ISREG(mode)   ? make_file(x, entry)
		     : S_ISLNK(mode) ? make_symlink(x, entry)
				     : make_special(x, entry);
		rc = rc == 0 ? finish_file(x, entry) : rc;
	}
	return rc == LEFT_OUT ? 0 : rc;
}

/* A directory gets its attributes last: they may forbid new entries, and these
 * would inherit its default ACL and change its time. */
static int leave(void *context, const struct tree_walk_entry *entry)
{
	struct extract *x = context;
	int rc;

	if (x->omitted_depth > 0) {
		x->omitted_depth--;
		return 0;
	}
	rc = change_directory(x, entry, "..");
	return rc == 0 ? extract_attributes(x, entry) : rc;
}

/* --- The destination ------------------------------------------------------ */

static int fail_destination(const struct extract *x, struct buffer *problem)
{
	if (errno != EEXIST && errno != ENOTEMPTY) {
		return status_failed(problem, "make", x->destination);
	}
	buffer_printf(problem,
		      "%s exists, and nothing is overwritten: give a new name "
		      "for the copy",
		      x->destination);
	return STATUS_EXISTS;
}

/* EX2. Some filesystems, such as NFS, lack RENAME_NOREPLACE. There the name is taken
 * by link(2) or mkdir(2), which replace nothing either. */
static bool move_out(const struct extract *x)
{
	const char *to = x->destination;
	int from = x->staging.fd;

	if (renameat2(from, EXTRACT_TOP, AT_FDCWD, to, RENAME_NOREPLACE) == 0) {
		return true;
	}
	if (errno != EINVAL) {
		return false;
	}
	if (x->top < 0) {
		return linkat(from, EXTRACT_TOP, AT_FDCWD, to, 0) == 0;
	}
	if (mkdir(to, S_IRWXU) != 0) {
		return false;
	}
	if (renameat(from, EXTRACT_TOP, AT_FDCWD, to) != 0) {
		int error = errno;

		(void)rmdir(to);
		errno = error;
		return false;
	}
	return true;
}

/* Only root can move a directory that its owner may not write to. */
static bool publish(const struct extract *x)
{
	struct stat top;

	if (move_out(x)) {
		return true;
	}
	return errno == EACCES && x->top >= 0 && fstat(x->top, &top) == 0 &&
	       fchmod(x->top, (top.st_mode & ALLPERMS) | S_IWUSR) == 0 &&
	       move_out(x) && fchmod(x->top, top.st_mode & ALLPERMS) == 0;
}

static char *without_last_slashes(const char *path)
{
	size_t size = strlen(path);

	while (size > 1 && path[size - 1] == '/') {
		size--;
	}
	return mem_printf("%.*s", (int)size, path);
}

int extract_open(struct extract *x, const char *destination,
		 struct buffer *problem)
{
	CLEANUP(mem_release) char *copy = mem_strdup(destination);
	struct stat existing;
	int rc;

	x->destination = without_last_slashes(destination);
	x->needs_directory = strcmp(x->destination, destination) != 0;
	x->directory = x->links = x->top = -1;
	if (lstat(x->destination, &existing) == 0) {
		errno = EEXIST;
	}
	rc = errno != ENOENT ? fail_destination(x, problem)
			     : scratch_open(&x->staging, dirname(copy),
					    ".raftfs-extract.", problem);
	if (rc != 0) {
		mem_free(x->destination);
	}
	return rc;
}

int extract_run(struct extract *x, struct kv_reader *r, const char *path,
		struct buffer *problem)
{
	const struct tree_walk_visitor visitor = {enter, leave, x};
	int rc;

	x->r = r;
	x->problem = problem;
	if (mkdirat(x->staging.fd, LINKS, S_IRWXU) == 0) {
		x->links = openat(x->staging.fd, LINKS, OPEN_DIRECTORY);
	}
	if (x->links >= 0) {
		x->directory = openat(x->staging.fd, ".", OPEN_DIRECTORY);
	}
	if (x->directory < 0) {
		return status_failed(problem, "write to", x->staging.path);
	}
	rc = tree_walk(r, path, &visitor, problem);
	return rc != 0 || publish(x) ? rc : fail_destination(x, problem);
}

void extract_close(struct extract *x)
{
	const int fds[] = {x->directory, x->links, x->top};

	for (size_t i = 0; i < COUNT_OF(fds); i++) {
		if (fds[i] >= 0) {
			close(fds[i]);
		}
	}
	scratch_close(&x->staging);
	buffer_deinit(&x->data);
	mem_free(x->destination);
}
