/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/control/errmap.h"

#include <errno.h>

#include "base/status.h"

int errmap_status(int status)
{
	switch (status) {
	case STATUS_OK:
		return 0;
	case STATUS_TIMED_OUT:
	case STATUS_ENDED:
	case STATUS_SESSION_ENDED:
		return EROFS;
	case STATUS_UNKNOWN:
	case STATUS_NO_QUORUM:
		return ETIMEDOUT;
	case STATUS_INTERRUPTED:
		return EINTR;
	case STATUS_FULL:
		return EAGAIN;
	case STATUS_TOO_BIG:
		return EFBIG;
	case STATUS_NO_SPACE:
		return ENOSPC;
	case STATUS_NOT_FOUND:
		return ENOENT;
	case STATUS_EXISTS:
		return EEXIST;
	case STATUS_DENIED:
		return EACCES;
	case STATUS_BUSY:
		return EBUSY;
	case STATUS_INVALID:
		return EINVAL;
	default:
		return EIO;
	}
}

int errmap_admin_status(int status)
{
	switch (status) {
	case STATUS_TIMED_OUT:
		return ETIMEDOUT;
	case STATUS_FULL:
		return ENOSPC;
	case STATUS_PENDING:
		return EBUSY;
	default:
		return errmap_status(status);
	}
}
