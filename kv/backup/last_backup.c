/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/backup/last_backup.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/log.h"
#include "base/os/descriptors.h"
#include "base/status.h"
#include "kv/kv_internal.h"

#define FILE_NAME "last-backup"

void kv_last_backup_record(struct kv *kv)
{
	CLEANUP(buffer_deinit) struct buffer problem = {};
	int fd = openat(kv->directory, FILE_NAME,
			O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);

	if (fd < 0 || futimens(fd, nullptr) != 0) {
		(void)status_failed(
			&problem, "record the time of the backup in", kv->data);
		log_warn("%s", buffer_text(&problem));
	}
	descriptors_close_one(&fd);
}

uint64_t kv_last_backup_s(const struct kv *kv)
{
	struct stat st;

	return fstatat(kv->directory, FILE_NAME, &st, 0) == 0
		       ? (uint64_t)st.st_mtime
		       : 0;
}
