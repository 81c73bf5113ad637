/* SPDX-License-Identifier: Apache-2.0 */
/* puppet.c - a process that makes the system calls that a script asks for
 * (puppet.sh).
 *
 * Each line of input has commands, separated by commas. The answer is one line:
 * the errno of the first command that fails, or else the last value, or "ok".
 *
 *   use SLOT                   choose the descriptor for later commands (0)
 *   open PATH [trunc]          for reading and appending; creates the file
 *   close, dup SLOT, fsync, truncate, write WORD, unlink PATH
 *   store WORD                 at the start, through a map that stays
 *   read                       value: the lines of the file, joined by spaces
 *   try KIND TYPE [START LEN]  KIND: flock, posix or ofd; TYPE: sh, ex or un
 *   wait KIND TYPE [START LEN] the same, but it blocks
 *   test KIND TYPE [START LEN] value: "un", or "TYPE START LEN" of a conflict
 *   pid                        value: the process that the last test has found
 *   time                       value: milliseconds since 1970
 *   fork                       value: a child that keeps the descriptors
 *   child COMMAND              run it in a child, which then exits
 *   repeat COMMAND             run it until it fails
 *
 * SIGUSR1 interrupts a call. SIGUSR2 has a handler with SA_RESTART, which
 * prints the line "signal". */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { SLOTS = 4, WORDS_MAX = 8, LINE_BYTES = 8192 };

static int slots[SLOTS] = {-1, -1, -1, -1};
static int *fd = slots;
static pid_t found_pid;
static char value[LINE_BYTES];

static bool is(const char *word, const char *text)
{
	return strcmp(word, text) == 0;
}

/* Return the position of a word among three choices. */
static int choice(const char *word, const char *a, const char *b, const char *c)
{
	const char *choices[] = {a, b, c};

	for (int i = 0; i < 3; i++) {
		if (is(word, choices[i])) {
			return i;
		}
	}
	fprintf(stderr, "puppet: unknown word '%s'\n", word);
	exit(2);
}

static int *slot(const char *word)
{
	return &slots[strtoul(word, nullptr, 10) % SLOTS];
}

static long give(long number)
{
	snprintf(value, sizeof value, "%ld", number);
	return number;
}

static void give_lock(const struct flock *range)
{
	found_pid = range->l_pid;
	if (range->l_type == F_UNLCK) {
		snprintf(value, sizeof value, "un");
	} else {
		snprintf(value, sizeof value, "%s %lld %lld",
			 range->l_type == F_RDLCK ? "sh" : "ex",
			 (long long)range->l_start, (long long)range->l_len);
	}
}

/* The commands return -1 and set errno if they fail. */

static long lock(const char **words)
{
	enum { TRY, WAIT, TEST };
	enum { POSIX, OFD, FLOCK };
	static const int calls[][3] = {[POSIX] = {F_SETLK, F_SETLKW, F_GETLK},
				       [OFD] = {F_OFD_SETLK, F_OFD_SETLKW,
						F_OFD_GETLK}};
	static const int flock_types[] = {LOCK_SH, LOCK_EX, LOCK_UN};
	static const short types[] = {F_RDLCK, F_WRLCK, F_UNLCK};
	int verb = choice(words[0], "try", "wait", "test");
	int kind = choice(words[1], "posix", "ofd", "flock");
	int type = choice(words[2], "sh", "ex", "un");
	struct flock range = {.l_type = types[type],
			      .l_start = strtoll(words[3], nullptr, 10),
			      .l_len = strtoll(words[4], nullptr, 10)};

	if (kind == FLOCK) {
		return flock(*fd,
			     flock_types[type] | (verb == WAIT ? 0 : LOCK_NB));
	}
	if (fcntl(*fd, calls[kind][verb], &range) != 0) {
		return -1;
	}
	if (verb == TEST) {
		give_lock(&range);
	}
	return 0;
}

static int store(const char *word)
{
	char *map =
		mmap(nullptr, 1, PROT_READ | PROT_WRITE, MAP_SHARED, *fd, 0);

	if (map == MAP_FAILED) {
		return -1;
	}
	while (*word != '\0') {
		*map++ = *word++;
	}
	return 0;
}

static long read_lines(void)
{
	ssize_t size = pread(*fd, value, sizeof value - 1, 0);

	value[size > 0 ? size - 1 : 0] = 0;
	for (char *c = value; (c = strchr(c, '\n')) != nullptr;) {
		*c = ' ';
	}
	return size;
}

static long fork_and_keep(void)
{
	pid_t pid = fork();

	if (pid == 0) {
		pause();
		_exit(0);
	}
	return give(pid);
}

static long tell_time(void)
{
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);
	return give(now.tv_sec * 1000 + now.tv_nsec / 1000000);
}

static long call(const char **words)
{
	const char *name = words[0];
	long rc = 0;

	if (is(name, "use")) {
		fd = slot(words[1]);
	} else if (is(name, "open")) {
		int flags = is(words[2], "trunc") ? O_TRUNC : O_APPEND;

		rc = *fd = open(words[1], O_RDWR | O_CREAT | flags, 0644);
	} else if (is(name, "close")) {
		rc = close(*fd);
		*fd = -1;
	} else if (is(name, "dup")) {
		rc = *slot(words[1]) = dup(*fd);
	} else if (is(name, "fsync")) {
		rc = fsync(*fd);
	} else if (is(name, "truncate")) {
		rc = ftruncate(*fd, 0);
	} else if (is(name, "write")) {
		rc = dprintf(*fd, "%s\n", words[1]);
	} else if (is(name, "store")) {
		rc = store(words[1]);
	} else if (is(name, "unlink")) {
		rc = unlink(words[1]);
	} else if (is(name, "read")) {
		rc = read_lines();
	} else if (is(name, "pid")) {
		give(found_pid);
	} else if (is(name, "time")) {
		rc = tell_time();
	} else if (is(name, "fork")) {
		rc = fork_and_keep();
	} else {
		rc = lock(words);
	}
	return rc;
}

static long call_in_child(const char **words)
{
	pid_t pid = fork();
	int status;

	if (pid == 0) {
		_exit(call(words) < 0 ? errno : 0);
	}
	if (pid < 0 || waitpid(pid, &status, 0) != pid) {
		return -1;
	}
	errno = WIFEXITED(status) ? WEXITSTATUS(status) : ECHILD;
	return errno != 0 ? -1 : 0;
}

static long run(char *command)
{
	const char *words[WORDS_MAX];
	char *rest;

	for (int i = 0; i < WORDS_MAX; i++) {
		const char *word =
			strtok_r(i == 0 ? command : nullptr, " \n", &rest);

		words[i] = word != nullptr ? word : "";
	}
	if (is(words[0], "repeat")) {
		while (call(words + 1) >= 0) {
		}
		return -1;
	}
	return is(words[0], "child") ? call_in_child(words + 1) : call(words);
}

static void on_signal(int number)
{
	if (number == SIGUSR2 && write(STDOUT_FILENO, "signal\n", 7) != 7) {
		_exit(1);
	}
}

int main(void)
{
	struct sigaction action = {.sa_handler = on_signal};
	char line[LINE_BYTES];

	sigaction(SIGUSR1, &action, nullptr);
	action.sa_flags = SA_RESTART;
	sigaction(SIGUSR2, &action, nullptr);
	setvbuf(stdout, nullptr, _IOLBF, 0);
	while (!feof(stdin)) {
		char *rest = fgets(line, sizeof line, stdin);
		long rc = 0;

		if (rest == nullptr && errno == EINTR) {
			continue; /* the call was faster than its signal */
		}
		if (rest == nullptr) {
			break;
		}
		snprintf(value, sizeof value, "ok");
		while (rest != nullptr && rc >= 0) {
			rc = run(strsep(&rest, ","));
		}
		puts(rc < 0 ? strerrorname_np(errno) : value);
	}
	return 0;
}
