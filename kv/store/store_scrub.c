/* SPDX-License-Identifier: Apache-2.0 */
/* store_scrub.c - finds the live files of the database and reads them.
 *
 * RocksDB goes on deleting files meanwhile. So a file counts as damaged only if
 * the database still needs it after it has failed. */
#include "kv/store/store_scrub.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "kv/store/store_internal.h"

enum { CURRENT_BYTES_MAX = 64 };

/* --- Checksums ------------------------------------------------------------ */

static uint32_t crc_table[256];

static void fill_crc_table(void)
{
	for (uint32_t i = 0; i < COUNT_OF(crc_table); i++) {
		uint32_t crc = i;

		for (int bit = 0; bit < 8; bit++) {
			crc = (crc >> 1) ^ ((crc & 1) ? 0x82f63b78 : 0);
		}
		crc_table[i] = crc;
	}
}

uint32_t scrub_crc(uint32_t crc, struct bytes more)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, fill_crc_table);
	crc = ~crc;
	for (size_t i = 0; i < more.size; i++) {
		crc = crc_table[(uint8_t)crc ^ more.data[i]] ^ (crc >> 8);
	}
	return ~crc;
}

uint32_t scrub_masked(uint32_t crc)
{
	return ((crc >> 15) | (crc << 17)) + 0xa282ead8;
}

/* --- Files ---------------------------------------------------------------- */

/* As rocks_status_of_read(). */
static int status_of_read(int error)
{
	return error == ENOENT || error == EIO ? STATUS_CORRUPT : STATUS_IO;
}

int scrub_read(struct scrubbed_file *f, uint64_t offset, uint64_t size)
{
	f->offset = offset;
	buffer_reset(&f->data);
	if (offset > f->size || size > f->size - offset) {
		return STATUS_CORRUPT;
	}
	while (f->data.size < size) {
		size_t rest = size - f->data.size;
		ssize_t got = pread(f->fd, buffer_reserve(&f->data, rest), rest,
				    (off_t)(offset + f->data.size));

		if (got > 0) {
			buffer_grow(&f->data, (size_t)got);
		} else if (got == 0 || errno != EINTR) {
			return got == 0 ? STATUS_CORRUPT
					: status_of_read(errno);
		}
	}
	return f->pace == nullptr || f->pace(f->context, size) ? 0
							       : STATUS_ENDED;
}

/* The pages of the file are dropped from the cache first, so that the disk is
 * read. Afterwards they are cached again, for a scan that follows. */
static int scrub_file(struct rocks *r, const char *name,
		      struct scrubbed_file *f,
		      int (*verify)(struct scrubbed_file *f))
{
	struct stat status;
	int rc;

	f->offset = 0;
	f->fd = openat(r->directory, name, O_RDONLY | O_CLOEXEC);
	if (f->fd < 0) {
		return status_of_read(errno);
	}
	if (fstat(f->fd, &status) == 0) {
		f->size = (uint64_t)status.st_size;
		(void)posix_fadvise(f->fd, 0, 0, POSIX_FADV_DONTNEED);
		rc = verify(f);
	} else {
		rc = status_of_read(errno);
	}
	(void)close(f->fd);
	return rc;
}

static int report(const char *name, const struct scrubbed_file *f, int rc)
{
	if (rc == STATUS_CORRUPT) {
		log_error("state database: a file is damaged or missing "
			  "file=%s offset=%" PRIu64,
			  name, f->offset);
	} else if (rc == STATUS_IO) {
		log_warn("state database: cannot read a file to verify its "
			 "checksums file=%s",
			 name);
	} else if (rc == STATUS_VERSION) {
		log_info("state database: a table has another format, so only "
			 "reads verify its checksums file=%s",
			 name);
		return 0;
	}
	return rc;
}

/* --- Tables --------------------------------------------------------------- */

static const char *table_name(const rocksdb_livefiles_t *tables, int i)
{
	const char *name = rocksdb_livefiles_name(tables, i);

	return name + strspn(name, "/");
}

static bool is_live(struct rocks *r, const char *name)
{
	const rocksdb_livefiles_t *tables = rocksdb_livefiles(r->db);
	bool is_found = false;

	for (int i = 0; i < rocksdb_livefiles_count(tables) && !is_found; i++) {
		is_found = strcmp(table_name(tables, i), name) == 0;
	}
	rocksdb_livefiles_destroy(tables);
	return is_found;
}

static int scrub_tables(struct rocks *r, struct scrubbed_file *f)
{
	const rocksdb_livefiles_t *tables = rocksdb_livefiles(r->db);
	int rc = 0;

	for (int i = 0; i < rocksdb_livefiles_count(tables) && rc == 0; i++) {
		const char *name = table_name(tables, i);

		rc = scrub_file(r, name, f, scrub_table);
		if (rc == 0 && f->size != rocksdb_livefiles_size(tables, i)) {
			rc = STATUS_CORRUPT;
		}
		if (rc == STATUS_CORRUPT && !is_live(r, name)) {
			rc = 0;
		}
		rc = report(name, f, rc);
	}
	rocksdb_livefiles_destroy(tables);
	return rc;
}

/* --- The manifest --------------------------------------------------------- */

/* The file CURRENT has one line, the name of the manifest. */
static int read_current(struct scrubbed_file *f)
{
	static const char head[] = "MANIFEST-";
	int rc = f->size < CURRENT_BYTES_MAX ? scrub_read(f, 0, f->size)
					     : STATUS_CORRUPT;
	const char *text = buffer_text(&f->data);
	size_t end = sizeof head - 1;

	if (rc != 0 || strncmp(text, head, end) != 0) {
		return rc != 0 ? rc : STATUS_CORRUPT;
	}
	end += strspn(text + end, "0123456789");
	return end + 1 == f->size && text[end] == '\n' ? 0 : STATUS_CORRUPT;
}

static int find_manifest(struct rocks *r, struct scrubbed_file *f,
			 char name[CURRENT_BYTES_MAX])
{
	int rc = scrub_file(r, "CURRENT", f, read_current);

	if (rc == 0) {
		memcpy(name, f->data.data, f->data.size - 1);
		name[f->data.size - 1] = '\0';
	}
	return report("CURRENT", f, rc);
}

static int scrub_current_manifest(struct rocks *r, struct scrubbed_file *f)
{
	char name[CURRENT_BYTES_MAX];
	char now[CURRENT_BYTES_MAX];
	uint64_t offset;
	int rc = find_manifest(r, f, name);

	if (rc != 0) {
		return rc;
	}
	rc = scrub_file(r, name, f, scrub_manifest);
	if (rc != STATUS_CORRUPT) {
		return report(name, f, rc);
	}
	offset = f->offset;
	rc = find_manifest(r, f, now);
	f->offset = offset;
	return rc == 0 && strcmp(name, now) == 0
		       ? report(name, f, STATUS_CORRUPT)
		       : rc;
}

int rocks_scrub(struct store *s, store_pace pace, void *context)
{
	struct scrubbed_file f = {.pace = pace, .context = context};
	int rc = scrub_current_manifest(rocks_of(s), &f);

	if (rc == 0) {
		rc = scrub_tables(rocks_of(s), &f);
	}
	buffer_deinit(&f.data);
	return rc;
}
