/* SPDX-License-Identifier: Apache-2.0 */
/* libfuse.h - includes the low-level interface of libfuse, in the version that is used. */
#ifndef FS_MOUNT_KERNEL_LIBFUSE_H
#define FS_MOUNT_KERNEL_LIBFUSE_H

#define FUSE_USE_VERSION 312
#include <fuse_lowlevel.h>

#endif
