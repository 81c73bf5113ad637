/* SPDX-License-Identifier: Apache-2.0 */
#include "base/os/lookups.h"

#include <poll.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/param.h>

#include "base/address.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/thread.h"

struct lookup {
	struct lookup *next;
	char address[LIMIT_ADDRESS_BYTES + 1];
	struct addrinfo *list; /* valid once the error is 0 */
	atomic_int error;
	atomic_int user_count; /* the caller, and the thread */
};

static void release(struct lookup *l)
{
	if (--l->user_count > 0) {
		return;
	}
	if (l->error == 0) {
		freeaddrinfo(l->list);
	}
	mem_free(l);
}

static int resolve(struct lookup *l, int flags)
{
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = flags};
	struct address address;

	CHECK(address_parse(l->address, &address) == 0);
	return getaddrinfo(address.host, address.port, &hints, &l->list);
}

static void *run(void *context)
{
	struct lookup *l = context;

	l->error = resolve(l, 0);
	release(l);
	return nullptr;
}

static struct lookup *begin(const char *address, struct lookup *next)
{
	struct lookup *l = mem_zalloc(sizeof *l);
	pthread_t thread;

	name_copy(l->address, sizeof l->address, address);
	l->next = next;
	l->user_count = 1;
	if (resolve(l, AI_NUMERICHOST) == 0) {
		return l;
	}
	l->error = EAI_INPROGRESS;
	l->user_count++;
	if (thread_try_start(&thread, "raftfs-lookup", run, l) == 0) {
		pthread_detach(thread);
	} else {
		l->error = EAI_AGAIN;
		l->user_count--;
	}
	return l;
}

int lookups_find(struct lookups *all, const char *address,
		 const struct addrinfo **list)
{
	struct lookup *l = all->first;
	int error;

	while (l != nullptr && strcmp(l->address, address) != 0) {
		l = l->next;
	}
	if (l == nullptr) {
		l = all->first = begin(address, all->first);
	}
	while ((error = l->error) == EAI_INPROGRESS && all->wait_ms > 0) {
		uint64_t began_ms = clock_ms(), took_ms;

		(void)poll(nullptr, 0, 1);
		took_ms = clock_ms() - began_ms;
		all->wait_ms -= (uint32_t)MIN(all->wait_ms, took_ms);
	}
	*list = error == 0 ? l->list : nullptr;
	return error;
}

void lookups_forget(struct lookups *all)
{
	while (all->first != nullptr) {
		struct lookup *l = all->first;

		all->first = l->next;
		release(l);
	}
}
