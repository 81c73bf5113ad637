/* SPDX-License-Identifier: Apache-2.0 */
/* Each text is made from one call of kv_status(), so its lines agree with each
 * other. */
#include "fs/status/files.h"

#include <limits.h>
#include <pthread.h>
#include <string.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "fs/status/health/health_check.h"
#include "fs/status/metrics.h"
#include "fs/status/node/status.h"

/* Global, because the callback for a text gets only the kv, which knows no
 * sockets. A process serves at most one. */
static char socket_path[PATH_MAX];
static pthread_mutex_t socket_lock = PTHREAD_MUTEX_INITIALIZER;

void status_set_socket(const char *path)
{
	CHECK(strlen(path) < sizeof socket_path);
	pthread_mutex_lock(&socket_lock);
	strcpy(socket_path, path);
	pthread_mutex_unlock(&socket_lock);
}

static void file_status(struct kv *kv, enum kv_reads reads, struct buffer *out)
{
	CLEANUP(mem_release) struct kv_status *status =
		mem_zalloc(sizeof *status);

	kv_status(kv, status);
	status_text_lines(status, reads, out);
}

static void file_status_json(struct kv *kv, enum kv_reads reads,
			     struct buffer *out)
{
	CLEANUP(mem_release) struct kv_status *status =
		mem_zalloc(sizeof *status);

	kv_status(kv, status);
	status_json(status, reads, out);
}

static void file_health(struct kv *kv, enum kv_reads, struct buffer *out)
{
	CLEANUP(mem_release) struct kv_status *status =
		mem_zalloc(sizeof *status);
	CLEANUP(mem_release) struct health *health = mem_zalloc(sizeof *health);

	kv_status(kv, status);
	health_of_daemon(kv, status, nullptr, health);
	health_text(health, out);
	health_deinit(health);
}

static void file_leader(struct kv *kv, enum kv_reads, struct buffer *out)
{
	CLEANUP(mem_release) struct kv_status *status =
		mem_zalloc(sizeof *status);

	kv_status(kv, status);
	if (status->leader[0]) {
		buffer_printf(out, "%s\n", status->leader);
	}
}

static void file_socket(struct kv *, enum kv_reads, struct buffer *out)
{
	pthread_mutex_lock(&socket_lock);
	if (socket_path[0]) {
		buffer_printf(out, "%s\n", socket_path);
	}
	pthread_mutex_unlock(&socket_lock);
}

static void append_name(struct kv *kv, struct buffer *out)
{
	CLEANUP(mem_release) struct kv_status *status =
		mem_zalloc(sizeof *status);

	kv_status(kv, status);
	buffer_printf(out, "%s", status->name);
}

static void file_name(struct kv *kv, enum kv_reads, struct buffer *out)
{
	append_name(kv, out);
	buffer_printf(out, "\n");
}

/* The target is relative, so that it holds at any mount point. */
static void link_local(struct kv *kv, enum kv_reads, struct buffer *out)
{
	buffer_printf(out, "../nodes/");
	append_name(kv, out);
}

const struct control_file *control_files(size_t *count)
{
	enum { TEXT = S_IFREG | 0444, LINK = S_IFLNK | 0777 };
	static const struct control_file files[] = {
		{"status", TEXT, file_status},
		{"status.json", TEXT, file_status_json},
		{"health", TEXT, file_health},
		{"leader", TEXT, file_leader},
		{"socket", TEXT, file_socket},
		{"metrics", TEXT, metrics_file},
		{"name", TEXT, file_name},
		{"local", LINK, link_local},
	};

	*count = COUNT_OF(files);
	return files;
}
