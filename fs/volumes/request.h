/* SPDX-License-Identifier: Apache-2.0 */
/* request.h - the requests of Docker's protocol for volume plugins. Pure.
 *
 * A request is a path that names the call, and a JSON object. Unknown members are
 * ignored, because later engines may add some. Unknown options are refused. */
#ifndef FS_VOLUMES_REQUEST_H
#define FS_VOLUMES_REQUEST_H

#include <sys/types.h>

#include "base/bytes.h"
#include "base/check.h"

enum {
	VOLUME_REQUEST_BYTES = 64 << 10,
	/* A name, "@" and an ID make one file name. */
	VOLUME_NAME_BYTES = 190,
	VOLUME_ID_BYTES = 64,
};

/* Ranges of this order are tested: first the calls without the tree, then the queries,
 * the changes, and the two calls that have an ID. */
enum volume_call {
	VOLUME_ACTIVATE,
	VOLUME_CAPABILITIES,
	VOLUME_LIST,
	VOLUME_GET,
	VOLUME_PATH,
	VOLUME_CREATE,
	VOLUME_REMOVE,
	VOLUME_MOUNT,
	VOLUME_UNMOUNT,
};

/* A negative value was not given. */
struct volume_options {
	int64_t uid;
	int64_t gid;
	int64_t mode;
	int64_t size; /* in bytes */
};

struct volume_request {
	enum volume_call call;
	char name[VOLUME_NAME_BYTES + 1]; /* from VOLUME_GET on */
	char id[VOLUME_ID_BYTES + 1];	  /* of a use; it may be empty */
	struct volume_options options;	  /* of VOLUME_CREATE */
};

/* False: no call has this path. */
[[nodiscard]] bool volume_call_find(const char *path, enum volume_call *call);
/* False: the body is invalid, and the cause is appended to problem. */
[[nodiscard]] bool volume_request_parse(enum volume_call call,
					struct bytes body,
					struct volume_request *request,
					struct buffer *problem);
/* A valid name is a single file name. It has no "@" and does not begin with a dot. */
bool volume_name_is_valid(const char *name);

#endif
