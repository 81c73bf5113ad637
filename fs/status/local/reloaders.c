/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/local/reloaders.h"

#include <pthread.h>
#include <string.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static LIST_HEAD(, reloader) newest_first;
static _Atomic size_t unnamed_count;

void reloaders_add(struct reloader *r)
{
	pthread_mutex_lock(&lock);
	LIST_INSERT_HEAD(&newest_first, r, all);
	unnamed_count += r->name[0] == '\0';
	pthread_mutex_unlock(&lock);
}

void reloaders_remove(struct reloader *r)
{
	pthread_mutex_lock(&lock);
	LIST_REMOVE(r, all);
	unnamed_count -= r->name[0] == '\0';
	pthread_mutex_unlock(&lock);
}

bool reloaders_has_rival(const struct reloader *r)
{
	bool is_older = false, has_rival = false;
	const struct reloader *other;

	pthread_mutex_lock(&lock);
	LIST_FOREACH (other, &newest_first, all) {
		if (other == r) {
			is_older = true;
		} else if (strcmp(other->name, r->name) == 0) {
			has_rival |= other->is_admin != r->is_admin
					     ? other->is_admin
					     : is_older;
		}
	}
	pthread_mutex_unlock(&lock);
	return has_rival;
}

size_t reloaders_count_unnamed(void)
{
	return unnamed_count;
}
