/* SPDX-License-Identifier: Apache-2.0 */
/* registration_client.h - services that register files through
 * fs/mount/registrar/registrar.h, and programs that look for them. They run on all
 * nodes if the plan has registrations.
 *
 * In each round a service opens a handle, registers a name, waits for a while, and
 * closes the handle. Sometimes it removes, renames or sets a name instead. The
 * programs call stat through kernel_model.h. registration_history.h checks the
 * outcomes. No round begins in the recovery phase.
 *
 *   RC1  The services of healed nodes finish their rounds. A service whose file is
 *        gone waits until it is told so.
 *   RC2  After that, no registration is left. */
#ifndef TESTS_SIM_REGISTRATION_CLIENT_H
#define TESTS_SIM_REGISTRATION_CLIENT_H

#include "tests/sim/sim.h"

void registration_client_begin(void);
void registration_client_up(int node);
bool registration_client_busy(int node); /* may they still call kv? */
void registration_client_died(int node, enum sim_death why);
/* Do RC1 and RC2 hold yet? All healed nodes must be up. */
bool registration_client_is_done(struct buffer *problem);

#endif
