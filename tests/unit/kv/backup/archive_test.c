/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a backup is read back unchanged, or refused with a line that says
 * where it is damaged. An incomplete backup never appears under its name. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/frame.h"
#include "base/mem.h"
#include "base/status.h"
#include "kv/backup/archive.h"
#include "proto/codec.h"
#include "proto/kv.pb.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/node/later_frame.h"

static char home[64];
static atomic_bool goes_on;

static int setup(void **)
{
	strcpy(home, "/tmp/test_archive.XXXXXX");
	return mkdtemp(home) == nullptr ? -1 : 0;
}

static int teardown(void **)
{
	directory_remove(home);
	return 0;
}

/* The result stays valid during three more calls. */
static const char *at(const char *name)
{
	static char paths[4][128];
	static unsigned turn;

	turn = (turn + 1) % 4;
	(void)snprintf(paths[turn], sizeof paths[turn], "%s/%s", home, name);
	return paths[turn];
}

static void GIVEN_FILE(const char *name, size_t size, unsigned seed)
{
	FILE *f = fopen(at(name), "w");

	assert_non_null(f);
	srand(seed);
	for (size_t i = 0; i < size; i++) {
		assert_true(fputc(rand() & 0xff, f) != EOF);
	}
	assert_int_equal(fclose(f), 0);
}

static void GIVEN_BACKUP_FOR(const char *requires)
{
	struct archive a = {.index = 42, .term = 7, .made_ns = 9, .name = "n1"};
	struct buffer problem = {};

	strcpy(a.requirement, requires);
	memset(a.cluster, 5, sizeof a.cluster);
	assert_int_equal(directory_make(at("state")), 0);
	GIVEN_FILE("state/CURRENT", 16, 1);
	GIVEN_FILE("state/000012.sst", 600000, 2);
	GIVEN_FILE("state/empty", 0, 3);
	assert_int_equal(archive_save(at("backup"), at("state"), &a, &goes_on,
				      &problem),
			 0);
	assert_int_equal(a.files, 3);
	assert_int_equal(a.bytes, 600016);
	assert_int_equal(problem.size, 0);
}

static void GIVEN_BACKUP(void)
{
	GIVEN_BACKUP_FOR("");
}

static int load(const char *into, struct buffer *problem)
{
	struct archive a;

	return archive_load(at("backup"), into != nullptr ? at(into) : nullptr,
			    &a, nullptr, nullptr, problem);
}

static bool there(const char *name)
{
	return access(at(name), F_OK) == 0;
}

#define ARCHIVE_TEST(name) TEST_WITH(name, setup, teardown)

ARCHIVE_TEST(a_backup_comes_back_as_it_was)
{
	struct archive a;
	struct buffer problem = {};
	struct stat s;
	char command[256];

	GIVEN_BACKUP();
	assert_int_equal(stat(at("backup"), &s), 0);
	assert_int_equal(s.st_mode & 0777, 0600);
	assert_false(there("backup.partial"));
	assert_int_equal(archive_load(at("backup"), nullptr, &a, nullptr,
				      nullptr, &problem),
			 0);
	assert_int_equal(archive_load(at("backup"), at("back"), &a, nullptr,
				      nullptr, &problem),
			 0);

	assert_int_equal(a.index, 42);
	assert_int_equal(a.term, 7);
	assert_int_equal(a.made_ns, 9);
	assert_int_equal(a.cluster[15], 5);
	assert_string_equal(a.name, "n1");
	assert_int_equal(a.files, 3);
	assert_int_equal(a.bytes, 600016);
	assert_string_equal(a.requirement, "");
	snprintf(command, sizeof command, "diff -r %s %s", at("state"),
		 at("back"));
	assert_int_equal(system(command), 0);
}

/* archive.h, AR2: a flipped bit, a missing byte or an extra byte is
 * detected. */
static void assert_any_damage_is_refused(void)
{
	struct buffer problem = {};
	struct stat s;

	assert_int_equal(stat(at("backup"), &s), 0);
	for (off_t i = 0; i < s.st_size; i += i < 2000 ? 1 : 4999) {
		bool in_directory = i % 101 == 0; /* seldom: it needs syncs */
		FILE *f = fopen(at("backup"), "r+");
		int byte;

		assert_int_equal(fseek(f, i, SEEK_SET), 0);
		byte = fgetc(f);
		assert_int_equal(fseek(f, i, SEEK_SET), 0);
		fputc(byte ^ 1 << i % 8, f);
		assert_int_equal(fclose(f), 0);

		buffer_reset(&problem);
		assert_int_equal(load(in_directory ? "back" : nullptr,
				      &problem),
				 STATUS_CORRUPT);
		assert_non_null(strstr(buffer_text(&problem), "backup"));
		assert_false(there("back"));

		f = fopen(at("backup"), "r+");
		assert_int_equal(fseek(f, i, SEEK_SET), 0);
		fputc(byte, f);
		assert_int_equal(fclose(f), 0);
	}
	assert_int_equal(load(nullptr, &problem), 0);
	assert_int_equal(truncate(at("backup"), s.st_size + 1), 0);
	assert_int_equal(load("back", &problem), STATUS_CORRUPT);
	for (off_t size = s.st_size - 1; size >= 0;
	     size -= size < 1000 ? 1 : 997) {
		assert_int_equal(truncate(at("backup"), size), 0);
		assert_int_equal(load(nullptr, &problem), STATUS_CORRUPT);
	}
	buffer_deinit(&problem);
}

ARCHIVE_TEST(any_damage_is_refused_and_leaves_nothing)
{
	GIVEN_BACKUP();
	assert_any_damage_is_refused();
}

static bool begins_with(const char *name, const char *text)
{
	char first[64] = "";
	FILE *f = fopen(at(name), "r");

	assert_non_null(f);
	assert_int_equal(fread(first, strlen(text), 1, f), 1);
	fclose(f);
	return strcmp(first, text) == 0;
}

/* archive.h, AR5: release 0.1.0 accepts only files that begin with
 * "raftfsbk". */
ARCHIVE_TEST(the_first_line_names_the_release_that_is_required)
{
	struct buffer problem = {};
	struct archive a;

	GIVEN_BACKUP_FOR("raftfs 0.2.0 or later");
	assert_true(begins_with("backup",
				"requires raftfs 0.2.0 or later\nraftfsbk"));
	assert_int_equal(archive_load(at("backup"), at("back"), &a, nullptr,
				      nullptr, &problem),
			 0);
	assert_string_equal(a.requirement, "raftfs 0.2.0 or later");
	assert_int_equal(a.bytes, 600016);
	assert_int_equal(directory_remove(at("back")), 0);
	assert_any_damage_is_refused();
	buffer_deinit(&problem);
}

/* This backup has the same file names, but other content and another time. */
static void GIVEN_SECOND_BACKUP(const char *name)
{
	struct archive a = {.index = 43, .term = 7, .made_ns = 9000000};
	struct buffer problem = {};

	GIVEN_FILE("state/CURRENT", 16, 11);
	GIVEN_FILE("state/000012.sst", 600000, 12);
	assert_int_equal(
		archive_save(at(name), at("state"), &a, &goes_on, &problem), 0);
}

static void read_file(const char *name, struct buffer *out)
{
	FILE *f = fopen(at(name), "r");

	assert_non_null(f);
	buffer_grow(out, fread(buffer_reserve(out, 1 << 20), 1, 1 << 20, f));
	fclose(f);
}

/* An interrupted copy over an older backup leaves such a file. Each of its
 * parts is valid by itself. */
ARCHIVE_TEST(a_mix_of_two_backups_is_refused)
{
	struct buffer first = {};
	struct buffer second = {};
	struct buffer problem = {};
	unsigned seams = 0;
	size_t seam = 8; /* after the name of the format */

	GIVEN_BACKUP();
	GIVEN_SECOND_BACKUP("second");
	read_file("backup", &first);
	read_file("second", &second);
	seam += FRAME_HEADER_BYTES + get_le32(second.data + seam);
	while (seam < second.size) {
		FILE *f = fopen(at("backup"), "w");

		fwrite(second.data, 1, seam, f);
		fwrite(first.data + first.size - (second.size - seam), 1,
		       second.size - seam, f);
		fclose(f);
		assert_int_equal(load(nullptr, &problem), STATUS_CORRUPT);
		seam += FRAME_HEADER_BYTES + get_le32(second.data + seam);
		seams++;
	}
	/* Three files with 1, 3 and 0 parts, and the end. */
	assert_int_equal(seams, 8);
	buffer_deinit(&first);
	buffer_deinit(&second);
	buffer_deinit(&problem);
}

ARCHIVE_TEST(a_foreign_file_is_reported_as_not_a_backup)
{
	struct buffer problem = {};

	assert_int_equal(load(nullptr, &problem), STATUS_NOT_FOUND);
	buffer_reset(&problem);
	GIVEN_FILE("backup", 5000, 4);
	assert_int_equal(load(nullptr, &problem), STATUS_CORRUPT);
	assert_non_null(
		strstr(buffer_text(&problem), "is not a raftfs backup"));
	buffer_deinit(&problem);
}

ARCHIVE_TEST(a_failed_backup_keeps_the_earlier_one)
{
	struct archive a = {.index = 1, .name = "n1"};
	struct buffer problem = {};
	atomic_bool cancelled = true;

	GIVEN_BACKUP();
	assert_int_equal(archive_save(at("backup"), at("state"), &a, &cancelled,
				      &problem),
			 STATUS_INTERRUPTED);
	assert_false(there("backup.partial"));
	assert_int_equal(archive_save(at("no/backup"), at("state"), &a,
				      &goes_on, &problem),
			 STATUS_NOT_FOUND);
	assert_int_equal(archive_save(at("backup"), at("gone"), &a, &goes_on,
				      &problem),
			 STATUS_NOT_FOUND);
	assert_int_equal(load(nullptr, &problem), 0);
	buffer_deinit(&problem);
}

static atomic_bool has_synced;
static bool fails_syncs;
static const char *made_during_sync; /* a directory; nullptr: none */

/* The linker redirects fsync() to this (tests/tests.mk). */
int __wrap_fsync(int fd);
int __wrap_fsync(int fd)
{
	has_synced = true;
	if (made_during_sync != nullptr) {
		assert_int_equal(mkdir(made_during_sync, 0700), 0);
		made_during_sync = nullptr;
	}
	if (fails_syncs) {
		errno = EIO;
		return -1;
	}
	return fdatasync(fd);
}

ARCHIVE_TEST(a_backup_can_be_cancelled_during_its_sync)
{
	struct archive a = {.index = 42, .name = "n1"};
	struct buffer problem = {};

	GIVEN_BACKUP();
	has_synced = false;
	assert_int_equal(archive_save(at("late"), at("state"), &a, &has_synced,
				      &problem),
			 STATUS_INTERRUPTED);
	assert_false(there("late"));
	assert_false(there("late.partial"));
	buffer_deinit(&problem);
}

static int save(const char *name, struct buffer *problem)
{
	struct archive a = {.index = 42, .name = "n1"};

	buffer_reset(problem);
	return archive_save(at(name), at("state"), &a, &goes_on, problem);
}

static mode_t kind_of(const char *name)
{
	struct stat s;

	assert_int_equal(lstat(at(name), &s), 0);
	return s.st_mode & S_IFMT;
}

static void GIVEN_ONE_OF_EACH_KIND(void)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	strcpy(address.sun_path, at("socket"));
	assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof address),
			 0);
	close(fd);
	assert_int_equal(mkfifo(at("pipe"), 0600), 0);
	assert_int_equal(mkdir(at("directory"), 0700), 0);
	assert_int_equal(symlink("backup", at("link")), 0);
	assert_int_equal(symlink("nowhere", at("dangling")), 0);
	if (geteuid() == 0) { /* the device has no driver, so it is harmless */
		assert_int_equal(
			mknod(at("device"), S_IFCHR | 0600, makedev(0, 0)), 0);
	}
}

/* archive.h, AR4 holds for the final name and for the temporary one. */
ARCHIVE_TEST(only_a_regular_file_is_replaced)
{
	static const struct {
		const char *name, *says;
		mode_t kind;
	} kinds[] = {
		{"directory", "is a directory:", S_IFDIR},
		{"link", "is a symbolic link:", S_IFLNK},
		{"dangling", "is a symbolic link:", S_IFLNK},
		{"pipe", "is a pipe:", S_IFIFO},
		{"socket", "is a socket:", S_IFSOCK},
		{"device", "is a device:", S_IFCHR},
	};
	struct buffer problem = {};
	char partial[32];

	GIVEN_BACKUP();
	GIVEN_ONE_OF_EACH_KIND();
	for (size_t i = 0; i < COUNT_OF(kinds) - (geteuid() != 0); i++) {
		snprintf(partial, sizeof partial, "%s.partial", kinds[i].name);
		assert_int_equal(save(kinds[i].name, &problem), STATUS_EXISTS);
		assert_non_null(strstr(buffer_text(&problem), kinds[i].says));
		assert_int_equal(kind_of(kinds[i].name), kinds[i].kind);
		assert_false(there(partial));
		assert_int_equal(rename(at(kinds[i].name), at("b.partial")), 0);
		assert_int_equal(save("b", &problem), STATUS_EXISTS);
		assert_non_null(strstr(buffer_text(&problem), kinds[i].says));
		assert_int_equal(kind_of("b.partial"), kinds[i].kind);
		assert_false(there("b"));
		assert_int_equal(remove(at("b.partial")), 0);
	}
	assert_int_equal(load(nullptr, &problem), 0); /* the link's target */
	GIVEN_FILE("b.partial", 1000, 4);
	GIVEN_FILE("b", 1000, 5);
	assert_int_equal(save("b", &problem), 0);
	assert_false(there("b.partial"));
	buffer_deinit(&problem);
}

static void add_part(FILE *f, uint64_t number, uint8_t kind,
		     const pb_msgdesc_t *fields, const void *message)
{
	struct buffer part = {};
	size_t start = frame_begin(&part);

	codec_encode(&part, fields, message, 256);
	frame_seal(&part, start, kind, number);
	assert_int_equal(fwrite(part.data, part.size, 1, f), 1);
	buffer_deinit(&part);
}

/* No release writes such a backup, but its checksums are valid. */
ARCHIVE_TEST(a_file_that_is_in_it_twice_is_named)
{
	kv_Backup begin = {.index = 9, .term = 2, .name = "n1"};
	kv_BackupFile twice = {.name = "CURRENT"};
	kv_BackupEnd end = {.files = 2};
	struct buffer problem = {};
	FILE *f = fopen(at("backup"), "w");

	assert_non_null(f);
	assert_int_equal(fwrite("raftfsbk", 8, 1, f), 1);
	add_part(f, 0, 1, kv_Backup_fields, &begin);
	add_part(f, 1, 2, kv_BackupFile_fields, &twice);
	add_part(f, 2, 2, kv_BackupFile_fields, &twice);
	add_part(f, 3, 4, kv_BackupEnd_fields, &end);
	assert_int_equal(fclose(f), 0);

	assert_int_equal(load("back", &problem), STATUS_CORRUPT);
	assert_non_null(strstr(buffer_text(&problem), "appears twice"));
	assert_false(there("back"));
	buffer_deinit(&problem);
}

/* No part is empty, so the end record has a field that it does not know. */
ARCHIVE_TEST(a_backup_without_files_is_refused)
{
	kv_Backup begin = {.index = 9, .term = 2, .name = "n1"};
	kv_Backup end = {.name = "n1"};
	struct buffer problem = {};
	FILE *f = fopen(at("backup"), "w");

	assert_non_null(f);
	assert_int_equal(fwrite("raftfsbk", 8, 1, f), 1);
	add_part(f, 0, 1, kv_Backup_fields, &begin);
	add_part(f, 1, 4, kv_Backup_fields, &end);
	assert_int_equal(fclose(f), 0);

	assert_int_equal(load("back", &problem), STATUS_CORRUPT);
	assert_non_null(strstr(buffer_text(&problem), "no files"));
	assert_false(there("back"));
	buffer_deinit(&problem);
}

/* One backup has a part of kind 9. The other has parts of version 2. */
ARCHIVE_TEST(a_newer_backup_is_reported_as_newer)
{
	kv_Backup begin = {.index = 9, .term = 2, .name = "n1"};
	kv_BackupEnd later = {.files = 2};
	struct buffer problem = {}, part = {};
	FILE *f = fopen(at("backup"), "w");

	assert_non_null(f);
	assert_int_equal(fwrite("raftfsbk", 8, 1, f), 1);
	add_part(f, 0, 1, kv_Backup_fields, &begin);
	add_part(f, 1, 9, kv_BackupEnd_fields, &later);
	assert_int_equal(fclose(f), 0);
	assert_int_equal(load("back", &problem), STATUS_VERSION);
	assert_non_null(strstr(buffer_text(&problem), "newer raftfs"));
	assert_non_null(strstr(buffer_text(&problem), "unknown kind 9"));
	assert_false(there("back"));

	buffer_reset(&problem);
	f = fopen(at("backup"), "w");
	assert_non_null(f);
	assert_int_equal(fwrite("raftfsbk", 8, 1, f), 1);
	later_frame(&part, 0);
	assert_int_equal(fwrite(part.data, part.size, 1, f), 1);
	buffer_deinit(&part);
	assert_int_equal(fclose(f), 0);
	assert_int_equal(load("back", &problem), STATUS_VERSION);
	assert_non_null(strstr(buffer_text(&problem), "newer raftfs"));
	buffer_deinit(&problem);
}

ARCHIVE_TEST(unpacking_refuses_an_existing_directory)
{
	struct buffer problem = {};

	GIVEN_BACKUP();
	assert_int_equal(directory_make(at("back")), 0);
	GIVEN_FILE("back/mine", 3, 5);
	assert_int_equal(load("back", &problem), STATUS_EXISTS);
	assert_true(there("back/mine"));
	buffer_deinit(&problem);
}

/* B is a header, F a file of nine bytes, D nine bytes of data, and E the end of a backup
 * with one such file. b and f do not decode, and / is a file outside the directory. */
static void GIVEN_PARTS(const char *parts)
{
	const struct {
		uint8_t kind;
		const pb_msgdesc_t *fields;
		const void *message;
	} known[] = {
		{1, kv_Backup_fields, &(kv_Backup){.index = 9}},
		{2, kv_BackupFile_fields,
		 &(kv_BackupFile){.name = "f", .size = 9}},
		{3, kv_BackupEnd_fields, &(kv_BackupEnd){.files = 1}},
		{4, kv_BackupEnd_fields,
		 &(kv_BackupEnd){.files = 1, .bytes = 9}},
		{1, kv_BackupFile_fields, &(kv_BackupFile){.name = "f"}},
		{2, kv_BackupEnd_fields, &(kv_BackupEnd){.files = 1}},
		{2, kv_BackupFile_fields,
		 &(kv_BackupFile){.name = "../f", .size = 9}},
	};
	static const char letters[] = "BFDEbf/";
	FILE *f = fopen(at("backup"), "w");

	assert_non_null(f);
	assert_int_equal(fwrite("raftfsbk", 8, 1, f), 1);
	for (size_t i = 0; parts[i] != '\0'; i++) {
		ptrdiff_t n = strchr(letters, parts[i]) - letters;

		add_part(f, i, known[n].kind, known[n].fields,
			 known[n].message);
	}
	assert_int_equal(fclose(f), 0);
}

ARCHIVE_TEST(wrong_parts_with_valid_checksums_are_refused)
{
	static const struct {
		const char *parts, *says;
		int status;
	} cases[] = {
		{"bFDE", "header has an unknown format", STATUS_VERSION},
		{"BfDE", "file record has an unknown format", STATUS_VERSION},
		{"B/DE", "a file record is invalid", STATUS_CORRUPT},
		{"BFE", "a file ends too early", STATUS_CORRUPT},
		{"BFFDE", "a file ends too early", STATUS_CORRUPT},
		{"BFDDE", "more content than the file has", STATUS_CORRUPT},
		{"BDE", "more content than the file has", STATUS_CORRUPT},
		{"BE", "does not match the content", STATUS_CORRUPT},
		{"BFDBE", "a second header", STATUS_CORRUPT},
		{"BFDE", "", 0},
	};

	for (size_t i = 0; i < COUNT_OF(cases); i++) {
		struct buffer problem = {};

		GIVEN_PARTS(cases[i].parts);
		if (load("back", &problem) != cases[i].status ||
		    strstr(buffer_text(&problem), cases[i].says) == nullptr) {
			fail_msg("%s: %s", cases[i].parts,
				 buffer_text(&problem));
		}
		assert_int_equal(there("back"), cases[i].status == 0);
		assert_false(there("f"));
		buffer_deinit(&problem);
	}
}

ARCHIVE_TEST(a_write_that_fails_leaves_nothing)
{
	struct buffer problem = {};
	struct rlimit was;
	int saved, loaded;

	GIVEN_BACKUP();
	(void)signal(SIGXFSZ, SIG_IGN);
	assert_int_equal(getrlimit(RLIMIT_FSIZE, &was), 0);
	assert_int_equal(setrlimit(RLIMIT_FSIZE,
				   &(struct rlimit){300000, was.rlim_max}),
			 0);
	saved = save("b", &problem);
	loaded = load("back", &problem);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &was), 0);
	assert_int_equal(saved, STATUS_IO);
	assert_int_equal(loaded, STATUS_IO);
	assert_false(there("b") || there("b.partial") || there("back"));

	fails_syncs = true;
	saved = save("b", &problem);
	fails_syncs = false;
	assert_int_equal(saved, STATUS_IO);
	assert_false(there("b") || there("b.partial"));
	buffer_deinit(&problem);
}

ARCHIVE_TEST(a_file_that_cannot_be_read_is_not_left_out)
{
	struct buffer problem = {};

	GIVEN_BACKUP();
	assert_int_equal(symlink("nowhere", at("state/gone")), 0);
	assert_int_equal(save("b", &problem), STATUS_NOT_FOUND);
	assert_non_null(strstr(buffer_text(&problem), "state/gone"));
	assert_false(there("b") || there("b.partial"));
	buffer_deinit(&problem);
}

ARCHIVE_TEST(the_name_is_checked_again_after_the_writing)
{
	struct buffer problem = {};

	GIVEN_BACKUP();
	made_during_sync = at("b");
	assert_int_equal(save("b", &problem), STATUS_EXISTS);
	assert_false(there("b.partial"));
	buffer_deinit(&problem);
}
