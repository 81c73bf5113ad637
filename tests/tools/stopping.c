/* SPDX-License-Identifier: Apache-2.0 */
/* stopping.c - makes a daemon stop itself before it reports that a file is empty. It does so
 * if the file $STOP_ONCE exists, and removes that file. */
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

struct fuse_req;
int __real_fuse_reply_attr(struct fuse_req *req, const struct stat *attr,
			   double timeout);
int __wrap_fuse_reply_attr(struct fuse_req *req, const struct stat *attr,
			   double timeout);

int __wrap_fuse_reply_attr(struct fuse_req *req, const struct stat *attr,
			   double timeout)
{
	const char *path = getenv("STOP_ONCE");

	if (S_ISREG(attr->st_mode) && attr->st_size == 0 && path != nullptr &&
	    unlink(path) == 0) {
		raise(SIGSTOP);
	}
	return __real_fuse_reply_attr(req, attr, timeout);
}
