/* SPDX-License-Identifier: Apache-2.0 */
/* rollbacks.h - rolls running machines back to an image with their memory.
 *
 * An image is taken of a follower, a leader or a learner, which then runs on for between
 * a millisecond and several sessions. Often it is cut off around that moment, so that
 * calls wait in the image, or so that no peer learns of an acknowledgment that the
 * machine will forget. Then it is switched off, and later goes on from the image.
 *
 * Raft needs voters that remember their promises. So the machine stays off until all
 * others agree on their log, and no fault is injected until it has caught up. */
#ifndef TESTS_SIM_ROLLBACKS_H
#define TESTS_SIM_ROLLBACKS_H

void rollbacks_begin(void); /* call it when the fault phase begins */
bool rollbacks_is_on(void); /* is a machine off or catching up? */

#endif
