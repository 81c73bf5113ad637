/* SPDX-License-Identifier: Apache-2.0 */
/* inbox.c - how other threads hand work to the thread of inotify.h. */
#include "fs/mount/inotify/inotify_internal.h"

void inbox_wake(struct inotify *inotify)
{
	if (!atomic_exchange(&inotify->has_work, true) && inotify->is_idle) {
		pthread_mutex_lock(&inotify->lock);
		pthread_cond_signal(&inotify->wake);
		pthread_mutex_unlock(&inotify->lock);
	}
}

static void add_inode(struct inotify *inotify, struct buffer *list,
		      uint64_t ino)
{
	pthread_mutex_lock(&inotify->lock);
	if (list->size < NAME_DROPS_MAX * sizeof ino) {
		buffer_append(list, &ino, sizeof ino);
	}
	pthread_mutex_unlock(&inotify->lock);
	inbox_wake(inotify);
}

void inotify_drop_names(struct inotify *inotify, uint64_t ino)
{
	add_inode(inotify, &inotify->drops, ino);
}

void inotify_end_watches(struct inotify *inotify, uint64_t ino)
{
	add_inode(inotify, &inotify->new_endings, ino);
}

void inotify_add_unknown_outcome(struct inotify *inotify, uint64_t event_key,
				 uint64_t index)
{
	struct unknown_outcome outcome = {event_key, index, UINT64_MAX, 0};

	if (event_key == 0 ||
	    inotify->common->config->inotify == MOUNT_INOTIFY_OFF) {
		return;
	}
	pthread_mutex_lock(&inotify->lock);
	if (inotify->new_outcomes.size <
	    UNKNOWN_OUTCOMES_MAX * sizeof outcome) {
		buffer_append(&inotify->new_outcomes, &outcome, sizeof outcome);
	}
	pthread_mutex_unlock(&inotify->lock);
	inbox_wake(inotify);
}
