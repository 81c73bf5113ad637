/* SPDX-License-Identifier: Apache-2.0 */
/* mount_model.h - the daemon's side of kernel_model.h.
 *
 * Tasks of the node answer LOOKUP, GETATTR and FORGET with the real attr_cache.h
 * and dentry_cache.h. They make the same calls in the same order as
 * fs/mount/ops/lookup.c and fs/mount/request/reply_cache.c, which need libfuse. So a change of
 * that order must be made here, too. */
#ifndef TESTS_SIM_MOUNT_MODEL_H
#define TESTS_SIM_MOUNT_MODEL_H

#include "tests/sim/kernel_model.h"

/* Serve k for the rest of the life of its node. */
void mount_model_start(struct kernel *k);
/* Return the kernel that the node has begun to serve last. */
struct kernel *mount_model_kernel(int node);
/* Begin or continue to stop. Return true once kv is no longer used. */
bool mount_model_stop(int node);

#endif
