/* SPDX-License-Identifier: Apache-2.0 */
/* quota.h - simulates a disk quota. The library intercepts write(2) and similar
 * calls before they reach libc, and fails them as the kernel would. */
#ifndef TESTS_TOOLS_QUOTA_H
#define TESTS_TOOLS_QUOTA_H

/* While the quota is used up, no file can be extended or created. */
void quota_use_up(bool used_up);
/* Behave like NFS: a write succeeds, and the next sync reports the error. */
void quota_use_up_unsaid(bool used_up);

#endif
