/* SPDX-License-Identifier: Apache-2.0 */
/* thread_start.c - the part of thread.h that logs. The log itself needs the other part. */
#include <string.h>

#include "base/log.h"
#include "base/thread.h"

void thread_start(pthread_t *thread, const char *name, void *(*run)(void *),
		  void *context)
{
	int error = thread_try_start(thread, name, run, context);

	if (error != 0) {
		log_fatal("cannot start a thread: %s", strerror(error));
	}
}
