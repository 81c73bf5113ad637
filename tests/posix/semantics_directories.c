/* SPDX-License-Identifier: Apache-2.0 */
/* semantics_directories.c - directories, and their listings under change. */
#include <dirent.h>
#include <stdlib.h>

#include "tests/posix/posix.h"

enum { ENTRIES = 1500 };

static DIR *open_here(void)
{
	DIR *d = opendir(".");

	if (d == nullptr) {
		perror("opendir");
		exit(1);
	}
	return d;
}

static void mkdir_and_rmdir_count_links(void)
{
	EXPECT(0, mkdir("d", 0755));
	EXPECT(0, mkdir("d/a", 0755));
	EXPECT(0, mkdir("d/b", 0755));
	GIVEN_FILE("d/f", "x");

	TRUE(stat_of("d").st_nlink == 4);
	EXPECT(ENOTEMPTY, rmdir("d"));
	EXPECT(0, rmdir("d/a"));
	TRUE(stat_of("d").st_nlink == 3);
	EXPECT(EINVAL, rmdir("d/."));
	EXPECT(ENOTEMPTY, rmdir("d/.."));
	EXPECT(EEXIST, mkdir("d", 0755));
	EXPECT(ENOENT, mkdir("absent/x", 0755));
	EXPECT(0, rmdir("d/b"));
	EXPECT(0, unlink("d/f"));
	EXPECT(0, rmdir("d"));
}

static void a_removed_directory_takes_no_names(void)
{
	int fd;

	EXPECT(0, mkdir("d", 0755));
	fd = open("d", O_RDONLY | O_DIRECTORY);
	TRUE(fd >= 0);
	EXPECT(0, rmdir("d"));

	EXPECT(ENOENT, openat(fd, "x", O_CREAT | O_WRONLY, 0644));
	EXPECT(ENOENT, mkdirat(fd, "x", 0755));
	close(fd);
}

static bool differs(struct timespec a, struct timespec b)
{
	return a.tv_sec != b.tv_sec || a.tv_nsec != b.tv_nsec;
}

/* A directory's times change whenever one of its entries does. */
static void a_change_of_names_shows_in_the_times(void)
{
	struct stat before, after;

	EXPECT(0, mkdir("d", 0755));
	before = stat_of("d");
	GIVEN_FILE("d/f", "x");
	after = stat_of("d");
	TRUE(differs(before.st_mtim, after.st_mtim));
	TRUE(differs(before.st_ctim, after.st_ctim));

	before = after;
	EXPECT(0, rename("d/f", "d/g"));
	after = stat_of("d");
	TRUE(differs(before.st_mtim, after.st_mtim));

	before = after;
	GIVEN_FILE("d/g", "content only");
	after = stat_of("d");
	TRUE(!differs(before.st_mtim, after.st_mtim));

	EXPECT(0, unlink("d/g"));
	after = stat_of("d");
	TRUE(differs(before.st_mtim, after.st_mtim));
}

/* The names are too long to fit into fs/mount/handle/listing_head.h. */
static void GIVEN_ENTRIES(const char *prefix)
{
	char name[64];
	int fd;

	for (int i = 0; i < ENTRIES; i++) {
		snprintf(name, sizeof name, "%s%030d", prefix, i);
		fd = open(name, O_CREAT | O_WRONLY, 0644);
		TRUE(fd >= 0);
		close(fd);
	}
}

static void a_listing_is_whole_while_names_come_and_go(void)
{
	unsigned char seen[ENTRIES] = {};
	int repeated = 0, skipped = 0, count = 0, i;
	char name[64];
	struct dirent *e;
	DIR *d;

	GIVEN_ENTRIES("f");
	d = open_here();
	while ((e = readdir(d)) != nullptr) {
		if (sscanf(e->d_name, "f%d", &i) != 1) {
			continue;
		}
		repeated += seen[i]++;
		/* During the listing, the odd names are removed and others are
		 * added. */
		if (++count % 10 == 0 && count < ENTRIES) {
			snprintf(name, sizeof name, "f%030d", count | 1);
			unlink(name);
			snprintf(name, sizeof name, "new%d", count);
			GIVEN_FILE(name, "");
		}
	}
	closedir(d);
	for (i = 0; i < ENTRIES; i += 2) {
		skipped += !seen[i];
	}
	TRUE(repeated == 0);
	TRUE(skipped == 0);
}

static int count_files(DIR *d)
{
	int count = 0;

	for (struct dirent *e = readdir(d); e != nullptr; e = readdir(d)) {
		count += e->d_name[0] != '.';
	}
	return count;
}

static void a_listing_begins_at_its_first_read(void)
{
	DIR *d;

	GIVEN_FILE("old", "");
	d = open_here();
	EXPECT(0, rename("old", "new"));
	TRUE(count_files(d) == 1);
	closedir(d);
}

/* These names fill several replies of the daemon, but not the buffer of glibc. */
static void a_listing_has_each_renamed_file_once(void)
{
	char name[16];
	int count;
	DIR *d;

	for (int i = 0; i < 900; i++) {
		snprintf(name, sizeof name, "f%d", i);
		GIVEN_FILE(name, "");
	}
	d = open_here();
	count = readdir(d)->d_name[0] != '.';
	EXPECT(0, rename("f0", "first"));
	EXPECT(0, rename("f899", "last"));
	EXPECT(0, access("f1", F_OK)); /* the kernel now wants attributes */
	TRUE(count + count_files(d) == 900);
	EXPECT(ENOENT, access("f899", F_OK));
	closedir(d);
}

static void a_listing_can_be_taken_up_again(void)
{
	char second[256] = "";
	struct dirent *e;
	DIR *d;
	long at;

	GIVEN_ENTRIES("f");
	d = open_here();
	for (int i = 0; i < ENTRIES / 2; i++) {
		TRUE(readdir(d) != nullptr);
	}
	at = telldir(d);
	e = readdir(d);
	TRUE(e != nullptr);
	if (e != nullptr) {
		snprintf(second, sizeof second, "%s", e->d_name);
	}
	while (readdir(d) != nullptr)
		;
	seekdir(d, at);
	e = readdir(d);
	TRUE(e != nullptr && strcmp(e->d_name, second) == 0);
	rewinddir(d);
	at = 0;
	while (readdir(d) != nullptr) {
		at++;
	}
	TRUE(at == ENTRIES + 2);
	closedir(d);
}

static void a_listing_tells_kinds_and_numbers(void)
{
	struct dirent *e;
	DIR *d;

	GIVEN_FILE("file", "x");
	EXPECT(0, mkdir("dir", 0755));
	EXPECT(0, symlink("x", "link"));
	d = open_here();
	while ((e = readdir(d)) != nullptr) {
		struct stat st = stat_of(e->d_name);

		TRUE(IFTODT(st.st_mode) == e->d_type);
		TRUE(st.st_ino == e->d_ino);
	}
	closedir(d);
}

static void everything_can_be_removed_while_listed(void)
{
	struct dirent *e;
	int left = 0;
	DIR *d;

	GIVEN_ENTRIES("f");
	d = open_here();
	while ((e = readdir(d)) != nullptr) {
		if (e->d_name[0] == 'f') {
			EXPECT(0, unlink(e->d_name));
		}
	}
	rewinddir(d);
	while ((e = readdir(d)) != nullptr) {
		left += e->d_name[0] == 'f';
	}
	closedir(d);
	TRUE(left == 0);
}

const struct promise promises_directories[] = {
	{"mkdir and rmdir count links", mkdir_and_rmdir_count_links},
	{"a removed directory takes no names",
	 a_removed_directory_takes_no_names},
	{"a change of names shows in the times",
	 a_change_of_names_shows_in_the_times},
	{"a listing is whole while names come and go",
	 a_listing_is_whole_while_names_come_and_go},
	{"a listing begins at its first read",
	 a_listing_begins_at_its_first_read},
	{"a listing has each renamed file once",
	 a_listing_has_each_renamed_file_once},
	{"a listing can be taken up again", a_listing_can_be_taken_up_again},
	{"a listing tells kinds and numbers",
	 a_listing_tells_kinds_and_numbers},
	{"everything can be removed while listed",
	 everything_can_be_removed_while_listed},
	{nullptr, nullptr},
};
