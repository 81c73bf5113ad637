/* SPDX-License-Identifier: Apache-2.0 */
/* semantics_signals.c - a signal that a program handles fails none of its
 * calls, as on a local disk: programs in Go, and whatever uses timers, rely on
 * it. */
#include <dirent.h>
#include <signal.h>
#include <sys/statvfs.h>
#include <sys/time.h>

#include "tests/posix/posix.h"

enum { EVERY_US = 300, ROUNDS = 60 };

static void on_alarm(int)
{
}

static void set_alarms(suseconds_t every_us)
{
	struct sigaction action = {.sa_handler = on_alarm}; /* no SA_RESTART */
	struct itimerval t = {.it_interval = {.tv_usec = every_us},
			      .it_value = {.tv_usec = every_us}};

	sigaction(SIGALRM, &action, nullptr);
	setitimer(ITIMER_REAL, &t, nullptr);
}

static void change_names(void)
{
	EXPECT(0, mkdir("d", 0755));
	EXPECT(0, rename("d", "e"));
	EXPECT(0, symlink("e", "l"));
	EXPECT(0, link("f", "g"));
	EXPECT(0, chmod("f", 0600));
	EXPECT(0, truncate("f", 3));
	EXPECT(0, unlink("g"));
	EXPECT(0, unlink("l"));
	EXPECT(0, rmdir("e"));
}

static void look(void)
{
	struct stat st;
	struct statvfs fs;
	char target[8];
	DIR *dir = opendir(".");

	TRUE(dir != nullptr);
	TRUE(dir == nullptr || readdir(dir) != nullptr);
	TRUE(dir == nullptr || closedir(dir) == 0);
	EXPECT(0, stat("f", &st));
	EXPECT(ENOENT, stat("absent", &st));
	EXPECT(0, statvfs(".", &fs));
	TRUE(readlink("link", target, sizeof target) == 1);
}

static void use_a_file(void)
{
	char buf[8];
	int fd = open("f", O_RDWR | O_TRUNC);

	TRUE(fd >= 0);
	TRUE(write(fd, "content", 7) == 7);
	TRUE(pread(fd, buf, sizeof buf, 0) == 7);
	EXPECT(0, fsync(fd));
	EXPECT(0, close(fd));
	fd = open("new", O_RDWR | O_CREAT | O_EXCL, 0644);
	TRUE(fd >= 0);
	EXPECT(0, close(fd));
	EXPECT(0, unlink("new"));
}

static void a_handled_signal_fails_no_call(void)
{
	GIVEN_FILE("f", "content");
	EXPECT(0, symlink("f", "link"));
	set_alarms(EVERY_US);
	for (int i = 0; i < ROUNDS; i++) {
		change_names();
		look();
		use_a_file();
	}
	set_alarms(0);
}

const struct promise promises_signals[] = {
	{"a handled signal fails no call", a_handled_signal_fails_no_call},
	{nullptr, nullptr},
};
