/* SPDX-License-Identifier: Apache-2.0 */
/* dispatch.h - finds the command of a request and runs its steps
 * (command_call.h). Any thread, but one at a time for each call.
 *
 * While a call waits it can be interrupted, but it must not be freed before it
 * has been woken. */
#ifndef FS_SERVER_DISPATCH_H
#define FS_SERVER_DISPATCH_H

#include "fs/server/command_call.h"

/* The request is copied, and env is lent until dispatch_free(). uid, gid: the
 * user who asks. */
struct command_call *dispatch_new(const struct call_env *env,
				  const struct message_request *request,
				  uint32_t uid, uint32_t gid);
/* Ask this before dispatch_free(). True: the call has proposals in flight. It waits
 * now, runs no more steps, and is asked again when it has been woken. */
bool dispatch_lingers(struct command_call *call);
void dispatch_free(struct command_call *call);

/* Run the next step. After CALL_ANSWERS, call->response is lent until the next
 * call of a function here. */
enum call_progress dispatch_step(struct command_call *call);
/* Pass the next request to a call with wants_request. A step must follow. */
void dispatch_take_request(struct command_call *call,
			   const struct message_request *request);
/* Only while the call waits: have it woken soon. That takes up to about a second
 * for a change that was already sent to the leader. */
void dispatch_interrupt(struct command_call *call);

#endif
