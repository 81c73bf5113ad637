/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/countdown.h"

#include <ctype.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <termios.h>
#include <unistd.h>

#include "base/clock.h"

enum { COUNTDOWN_SECONDS = 15, SECOND_MS = 1000, FOREVER = -1 };
/* Every other key is its byte. */
enum { NO_KEY = -1, HANG_UP = -2, END_OF_FILE = -3, INTERRUPT = -4 };

struct terminal {
	int fd;
	struct termios saved;
};

/* Ctrl-C and Ctrl-Z must arrive as keys too, because their signals might not stop the
 * countdown: PID 1 ignores both, and any session leader ignores the second. */
static bool enter_key_mode(struct terminal *t)
{
	struct termios mode;

	if (tcgetattr(t->fd, &t->saved) != 0) {
		return false;
	}
	mode = t->saved;
	mode.c_lflag &= ~(tcflag_t)(ICANON | ECHO | ISIG);
	mode.c_iflag &= ~(tcflag_t)IXON;
	mode.c_iflag |= ICRNL;
	mode.c_cc[VMIN] = 1;
	mode.c_cc[VTIME] = 0;
	return TEMP_FAILURE_RETRY(tcsetattr(t->fd, TCSANOW, &mode)) == 0;
}

static int read_key(const struct terminal *t, int timeout_ms)
{
	struct pollfd input = {.fd = t->fd, .events = POLLIN};
	long rc = TEMP_FAILURE_RETRY(poll(&input, 1, timeout_ms));
	unsigned char key;

	if (rc == 0) {
		return NO_KEY;
	}
	if (rc < 0 || read(t->fd, &key, 1) != 1) {
		return HANG_UP;
	}
	/* Linux stores a Ctrl-D that came before enter_key_mode() as a zero byte. */
	if (key == t->saved.c_cc[VEOF] || key == '\0') {
		return END_OF_FILE;
	}
	return key == t->saved.c_cc[VINTR] ? INTERRUPT : key;
}

/* script(1) and similar programs send Ctrl-D at once if their own input is empty. That
 * is not the answer of a person. */
static int read_key_in_first_second(const struct terminal *t)
{
	uint64_t end_ms = clock_ms() + SECOND_MS;
	int key;

	do {
		uint64_t now_ms = clock_ms();

		key = read_key(t, now_ms < end_ms ? (int)(end_ms - now_ms) : 0);
	} while (key == END_OF_FILE);
	return key;
}

static int count_down(const struct terminal *t, const char *question)
{
	int key = NO_KEY;

	for (int left = COUNTDOWN_SECONDS; left > 0 && key == NO_KEY; left--) {
		dprintf(t->fd,
			"\rGoing ahead in %2d s unless you press a key. %s",
			left, question);
		key = left == COUNTDOWN_SECONDS ? read_key_in_first_second(t)
						: read_key(t, SECOND_MS);
	}
	return key;
}

/* Read the line that begins with key, and return the key that has ended it. The terminal's
 * own line editing could not erase that first key. Only visible characters count, so a
 * space stops the countdown without spoiling the answer. */
static int read_line(const struct terminal *t, int key, char *line, size_t size)
{
	size_t count = 0;

	for (; key >= 0 && key != '\n'; key = read_key(t, FOREVER)) {
		if (key == t->saved.c_cc[VERASE] || key == '\b') {
			if (count > 0) {
				count--;
				dprintf(t->fd, "\b \b");
			}
		} else if (key == t->saved.c_cc[VKILL]) {
			for (; count > 0; count--) {
				dprintf(t->fd, "\b \b");
			}
		} else if (isgraph(key) && count + 2 < size) {
			line[count++] = (char)key;
			dprintf(t->fd, "%c", key);
		}
	}
	line[count++] = '\n';
	line[key == '\n' ? count : 0] = '\0';
	return key;
}

bool countdown_ask(int terminal_fd, const char *question, char *line,
		   size_t size)
{
	struct terminal t = {.fd = terminal_fd};
	int key;

	line[0] = '\0';
	if (!enter_key_mode(&t)) {
		return true;
	}
	key = count_down(&t, question);
	if (key >= 0) {
		dprintf(t.fd, "\nThe countdown has stopped. Your answer: ");
		key = read_line(&t, key, line, size);
	}
	dprintf(t.fd, "\n");
	(void)tcsetattr(t.fd, TCSANOW, &t.saved);
	if (key == INTERRUPT) {
		(void)raise(SIGINT);
	}
	return key != NO_KEY;
}
