/* SPDX-License-Identifier: Apache-2.0 */
/* setup.h - makes this machine a node: carries out the plan of init or join (plan.h).
 *
 * The service is enabled last. After a failure or a signal, a node that does not vote is
 * stopped. If it has left no data, the files are put back as they were. Otherwise they
 * stay, so that the same command continues. Data is never removed. */
#ifndef FS_CLI_SETUP_SETUP_H
#define FS_CLI_SETUP_SETUP_H

#include "fs/cli/arguments.h"
#include "fs/cli/setup/plan.h"

/* Print the outcome, and return the exit code. */
[[nodiscard]] int setup_run(const struct arguments *a,
			    const struct plan_request *request);

#endif
