/* SPDX-License-Identifier: Apache-2.0 */
/* thread.h - starts the threads of a program.
 *
 * Each thread has all signals blocked, so that only the thread which waits for
 * them gets them. */
#ifndef BASE_THREAD_H
#define BASE_THREAD_H

#include <pthread.h>

#include "base/check.h"

/* name is what ps(1) shows, in at most 15 bytes; nullptr: the name of the caller's
 * thread. It is set before run() begins. Return 0, or the errno of
 * pthread_create(3). */
[[nodiscard]] int thread_try_start(pthread_t *thread, const char *name,
				   void *(*run)(void *), void *context);
/* The same, but a failure makes the process exit with one line. */
void thread_start(pthread_t *thread, const char *name, void *(*run)(void *),
		  void *context);

#endif
