/* SPDX-License-Identifier: Apache-2.0 */
/* kubelet.h - lets the kubelet of Kubernetes unmount the volumes of a node that is down.
 *
 * Before the kubelet unmounts a volume, it calls stat(2) and access(2) for it. Both send
 * GETATTR. If they fail, it goes on only after the errors that mean a broken mount to it
 * (IsCorruptedMnt() in k8s.io/mount-utils). EHOSTDOWN is one of these, and ETIMEDOUT is
 * not. Every path begins with a GETATTR, so other callers must keep their ETIMEDOUT.
 *
 * The kubelet is recognized by the name of its thread. Any thread. */
#ifndef FS_MOUNT_KERNEL_KUBELET_H
#define FS_MOUNT_KERNEL_KUBELET_H

#include <stdint.h>
#include <sys/types.h>

/* Is this request a GETATTR or STATX of the kubelet? If the thread is hidden: no. */
bool kubelet_examines(uint32_t opcode, pid_t thread);
/* Return the positive errno with which to answer a request that fails with `error`. */
int kubelet_error(uint32_t opcode, pid_t thread, int error);

#endif
