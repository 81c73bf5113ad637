/* SPDX-License-Identifier: Apache-2.0 */
/* race.c - two threads write one variable without a lock. The thread sanitizer
 * must report that, or its silence about our own code would prove nothing. */
#include <pthread.h>
#include <stdio.h>

static long shared;

static void *writer(void *arg)
{
	for (int i = 0; i < 100000; i++) {
		shared += *(const int *)arg;
	}
	return nullptr;
}

int main(void)
{
	int one = 1, two = 2;
	pthread_t thread;

	if (pthread_create(&thread, nullptr, writer, &two) != 0) {
		return 2;
	}
	writer(&one);
	pthread_join(thread, nullptr);
	printf("%ld\n", shared);
	return 0;
}
