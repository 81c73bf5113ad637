/* SPDX-License-Identifier: Apache-2.0 */
/* no_custom_io.c - for LD_PRELOAD: libfuse refuses custom I/O, as it does from 3.18.3 on unless it
 * is built with a special option. The name of the function depends on the headers. */
#include <errno.h>

int fuse_session_custom_io(void), fuse_session_custom_io_30(void),
	fuse_session_custom_io_317(void);

int fuse_session_custom_io(void)
{
	return -ENOTSUP;
}

int fuse_session_custom_io_30(void)
{
	return -ENOTSUP;
}

int fuse_session_custom_io_317(void)
{
	return -ENOTSUP;
}
