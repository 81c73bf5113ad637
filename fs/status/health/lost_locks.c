/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/health/lost_locks.h"

#include <inttypes.h>
#include <pthread.h>
#include <string.h>

#include "base/os/proc.h"
#include "base/text/escape.h"
#include "fs/status/health/usage_report.h"

static pthread_rwlock_t source_lock = PTHREAD_RWLOCK_INITIALIZER;
static const struct lost_locks_source *source;
static void *source_context;

void lost_locks_set_source(const struct lost_locks_source *s, void *context)
{
	pthread_rwlock_wrlock(&source_lock);
	source = s;
	source_context = context;
	pthread_rwlock_unlock(&source_lock);
}

void lost_locks_fence_command(pid_t process, struct fs_caller_fence *fence)
{
	pthread_rwlock_rdlock(&source_lock);
	if (source != nullptr &&
	    source->stops_command(source_context, process)) {
		fs_caller_fence_add(fence, FS_RUN_LOCK_NEVER_HELD);
	}
	pthread_rwlock_unlock(&source_lock);
}

/* A program chooses its own name, and health.h reserves two characters. */
static void describe_process(pid_t process, struct buffer *out)
{
	char name[32];

	if (process == 0) {
		buffer_printf(out, "a process in another PID namespace");
		return;
	}
	buffer_printf(out, "process %d", (int)process);
	if (proc_read(process, "comm", name, sizeof name)) {
		buffer_printf(out, " (");
		escape_append(out, bytes_of(name, strcspn(name, "\n;|")),
			      ESCAPE_NON_ASCII);
		buffer_printf(out, ")");
	}
}

static void warn(struct kv_reader *names, struct lost_lock lost,
		 struct health *h)
{
	CLEANUP(buffer_deinit) struct buffer text = {};

	describe_process(lost.process, &text);
	buffer_printf(&text, " has lost its lock on ");
	if (names == nullptr || !usage_report_path(names, lost.ino, &text)) {
		buffer_printf(&text, "inode %" PRIu64, lost.ino);
	}
	health_add(h, HEALTH_WARNING, "loss",
		   "restart it, because another node may be doing its work, "
		   "and its changes fail",
		   "%s", buffer_text(&text));
}

void lost_locks_report_health(struct kv_reader *names, struct health *h)
{
	CLEANUP(buffer_deinit) struct buffer losers = {};
	struct lost_lock lost;
	size_t count;

	pthread_rwlock_rdlock(&source_lock);
	if (source != nullptr) {
		source->list(source_context, &losers);
	}
	pthread_rwlock_unlock(&source_lock);
	count = losers.size / sizeof lost;
	for (size_t i = 0; i < count && i < LOST_LOCKS_NAMED; i++) {
		memcpy(&lost, losers.data + i * sizeof lost, sizeof lost);
		warn(names, lost, h);
	}
	if (count > LOST_LOCKS_NAMED) {
		health_add(h, HEALTH_WARNING, "loss",
			   "restart those above, and ask again",
			   "further processes have lost their locks");
	}
}
