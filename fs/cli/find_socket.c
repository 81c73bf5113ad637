/* SPDX-License-Identifier: Apache-2.0 */
/* A call into a mount whose daemon hangs never returns, and no signal interrupts it
 * once the daemon has taken the request. So a child process reads the file. It
 * can be abandoned, and it holds nothing that others wait for. */
#include "fs/cli/find_socket.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/os/mount_table.h"
#include "base/os/path_walk.h"
#include "base/os/proc.h"
#include "fs/control/config_file.h"
#include "fs/control/default_data.h"
#include "fs/control/hard_question.h"
#include "fs/control/holder_question.h"

enum {
	MOUNT_S = 10, /* for a mount to name its daemon */
	GUESS_S = 1, /* where the answer only decides what the user has meant */
	ANSWER_BYTES = 32768, /* for a path, or the lines of .raftfs/health */
};

/* The answer of the child: 0 and the content, or an errno. */
struct answer {
	int error;
	char text[ANSWER_BYTES];
};

static void read_file(const char *path, struct answer *answer)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t size = -1;

	if (fd >= 0) {
		size = read(fd, answer->text, sizeof answer->text - 1);
	}
	answer->error = size < 0 ? errno : 0;
}

/* The root of a mount is found without a request to its daemon. */
static void find_directory(const char *path, struct answer *answer)
{
	answer->error =
		open(path, O_PATH | O_DIRECTORY | O_CLOEXEC) < 0 ? errno : 0;
}

static bool is_holder_answer(int error)
{
	return error == HOLDER_NODE_STOPPED || error == HOLDER_NODE_STARTING;
}

/* A lookup may fail or wait, so the path is asked from its beginning. Return the first
 * errno that is an answer, or 0. */
static int ask_path(const char *path, const char *question,
		    bool (*is_answer)(int error))
{
	CLEANUP(mem_release) char *prefix =
		mem_printf("%s%s/", path[0] == '/' ? "" : "./", path);
	int answer = 0;

	for (char *end = strchr(prefix + 1, '/'); end != nullptr && answer == 0;
	     end = strchr(end + 1, '/')) {
		*end = '\0';
		if (getxattr(prefix, question, nullptr, 0) < 0 &&
		    is_answer(errno)) {
			answer = errno;
		}
		*end = '/';
	}
	return answer;
}

static void ask_holder(const char *path, struct answer *answer)
{
	answer->error = ask_path(path, HOLDER_QUESTION, is_holder_answer);
}

static bool is_hard_answer(int error)
{
	return error == HARD_CALLS_WAIT || error == HARD_CALLS_FAIL ||
	       error == ETIMEDOUT;
}

bool find_socket_lets_wait(const char *path)
{
	return ask_path(path, HARD_QUESTION, is_hard_answer) == HARD_CALLS_WAIT;
}

typedef void (*looker)(const char *path, struct answer *answer);

[[noreturn]] static void look_and_tell(looker look, const char *path,
				       int pipe_fd)
{
	struct answer answer = {.error = 0};

	if (dup2(pipe_fd, STDOUT_FILENO) < 0) {
		_exit(1);
	}
	close(STDIN_FILENO);
	close(STDERR_FILENO);
	closefrom(STDERR_FILENO + 1);
	look(path, &answer);
	/* One write is enough, because the parent reads the answer to its
	 * end. */
	_exit(write(STDOUT_FILENO, &answer, sizeof answer) ==
			      (ssize_t)sizeof answer
		      ? 0
		      : 1);
}

static int left_ms(uint64_t end_ms)
{
	uint64_t now_ms = clock_ms();

	return end_ms > now_ms ? (int)(end_ms - now_ms) : 0;
}

/* Read the whole answer of the child, for at most timeout_s. */
static int await(int fd, unsigned timeout_s, struct answer *answer)
{
	struct pollfd wait = {.fd = fd, .events = POLLIN};
	uint64_t end_ms = clock_ms() + 1000 * (uint64_t)timeout_s;
	size_t got = 0;

	while (got < sizeof *answer) {
		int rc = poll(&wait, 1, left_ms(end_ms));
		ssize_t size;

		if (rc == 0) {
			return -ETIMEDOUT;
		}
		size = rc < 0 ? -1
			      : read(fd, (char *)answer + got,
				     sizeof *answer - got);
		if (size == 0) {
			return -EIO; /* the child has exited */
		}
		if (size < 0 && errno != EINTR) {
			return -errno;
		}
		got += size > 0 ? (size_t)size : 0;
	}
	return -answer->error;
}

static int look_by_child(looker look, const char *path, unsigned timeout_s,
			 struct answer *answer)
{
	int ends[2];
	pid_t child;
	int rc;

	if (pipe2(ends, O_CLOEXEC) != 0) {
		return -errno;
	}
	child = fork();
	if (child == 0) {
		look_and_tell(look, path, ends[1]);
	}
	rc = child < 0 ? -errno : 0;
	close(ends[1]);
	if (rc == 0) {
		rc = await(ends[0], timeout_s, answer);
	}
	close(ends[0]);
	if (child > 0 && rc == -ETIMEDOUT) {
		kill(child, SIGKILL); /* do not wait: it may exit much later */
	} else if (child > 0) {
		(void)waitpid(child, nullptr, 0);
	}
	return rc;
}

int find_socket_ask_holder(const char *path, struct buffer *problem)
{
	struct answer answer = {};
	int rc = look_by_child(ask_holder, path, GUESS_S, &answer);

	if (!is_holder_answer(-rc)) {
		return 0;
	}
	buffer_printf(problem,
		      "%s: its node %s, and the holder keeps the mount", path,
		      rc == -HOLDER_NODE_STOPPED ? "is stopped"
						 : "is still starting");
	return rc;
}

const char *find_socket_holder_remedy(int error)
{
	if (error == -HOLDER_NODE_STOPPED) {
		return "start the node";
	}
	return error == -HOLDER_NODE_STARTING
		       ? "wait; if it lasts, see raftfsctl --data DIR health"
		       : nullptr;
}

static bool is_in_mount(const char *path)
{
	CLEANUP(mem_release) char *absolute = mem_printf(
		"%s/%s", path[0] == '/' ? "" : proc_path(PROC_SELF, "cwd").text,
		path);

	return path_walk_enters(absolute, MOUNT_TABLE_OWN_TYPE);
}

static int ask_mount(const char *mountpoint, unsigned timeout_s,
		     struct buffer *socket, struct buffer *problem)
{
	struct answer answer = {};
	CLEANUP(mem_release) char *path =
		mem_printf("%s/.raftfs/socket", mountpoint);
	int rc = look_by_child(read_file, path, timeout_s, &answer);

	answer.text[strcspn(answer.text, "\n")] = '\0';
	if (rc == -ETIMEDOUT) {
		buffer_printf(problem,
			      "%s: its daemon does not answer within %u s",
			      mountpoint, timeout_s);
	} else if (rc == -ENOTCONN) {
		buffer_printf(problem,
			      "%s: its daemon has ended: start raftfs again",
			      mountpoint);
	} else if ((rc == -ENOENT || rc == -ENOTDIR) &&
		   is_in_mount(mountpoint)) {
		buffer_printf(
			problem,
			"%s: inside a raftfs mount, but not its mount point",
			mountpoint);
		rc = -EXDEV;
	} else if (rc != 0 || answer.text[0] == '\0') {
		buffer_printf(problem, "%s: not a raftfs mount: %s", mountpoint,
			      rc != 0 ? strerror(-rc) : "it names no socket");
		rc = rc != 0 ? rc : -ENOENT;
	} else {
		buffer_printf(socket, "%s", answer.text);
	}
	return rc;
}

/* The holder is asked last, because a node that is restarted soon still answers. */
static int socket_of_mount(const struct arguments *a, struct buffer *socket,
			   struct buffer *problem)
{
	CLEANUP(buffer_deinit) struct buffer cause = {};
	int rc = ask_mount(a->mountpoint, MIN(a->command->timeout_s, MOUNT_S),
			   socket, &cause);
	int held = rc == -ETIMEDOUT || rc == -ENOMEM
			   ? find_socket_ask_holder(a->mountpoint, problem)
			   : 0;

	if (held == 0) {
		buffer_append_bytes(problem, buffer_bytes(&cause));
	}
	return held != 0 ? held : rc;
}

static char *data_of_service(void)
{
	struct config_file file;
	CLEANUP(buffer_deinit) struct buffer ignored = {};
	char *data = config_file_read(&file, CONFIG_FILE_DEFAULT, &ignored) == 0
			     ? config_file_data(&file)
			     : nullptr;

	config_file_deinit(&file);
	return data;
}

char *find_socket_default_data(const struct arguments *a)
{
	char *own = default_data_directory();
	char *data;

	if (geteuid() != 0 && own != nullptr && access(own, F_OK) == 0) {
		return own;
	}
	data = a->has_config ? nullptr : data_of_service();
	if (data == nullptr && access(DEFAULT_DATA_OF_ROOT, F_OK) == 0) {
		data = mem_strdup(DEFAULT_DATA_OF_ROOT);
	}
	if (data == nullptr) {
		return own;
	}
	mem_free(own);
	return data;
}

static int default_socket(const struct arguments *a, struct buffer *socket,
			  struct buffer *problem)
{
	char *data = find_socket_default_data(a);

	if (data == nullptr) {
		buffer_printf(problem, "no HOME: give --data or --socket");
		return -EINVAL;
	}
	buffer_printf(socket, "%s/control", data);
	mem_free(data);
	return 0;
}

int find_socket(const struct arguments *a, struct buffer *socket,
		struct buffer *problem)
{
	const char *place = a->data != nullptr ? a->data : a->socket;

	if (a->mountpoint != nullptr) {
		return socket_of_mount(a, socket, problem);
	}
	if (place == nullptr) {
		return default_socket(a, socket, problem);
	}
	buffer_printf(socket, "%s%s", place,
		      a->data != nullptr ? "/control" : "");
	/* Looking for the socket in a mount would ask its daemon, which may
	 * hang. */
	if (path_walk_enters(buffer_text(socket), MOUNT_TABLE_OWN_TYPE)) {
		buffer_printf(problem,
			      "%s is in a raftfs mount and is not a data "
			      "directory: use raftfsctl MOUNTPOINT %s",
			      place, a->command->name);
		return -EINVAL;
	}
	return 0;
}

bool find_socket_is_served(const char *mountpoint)
{
	CLEANUP(buffer_deinit) struct buffer ignored = {};

	return ask_mount(mountpoint, GUESS_S, &ignored, &ignored) == 0;
}

/* The paths are compared as texts, because the caller cannot reach the socket. */
static bool find_mount(const char *socket, unsigned timeout_s,
		       struct buffer *place)
{
	CLEANUP(buffer_deinit) struct buffer named = {};
	CLEANUP(buffer_deinit) struct buffer ignored = {};
	struct mount_table table;
	struct mount_table_line line;

	(void)mount_table_open(&table, PROC_SELF);
	while (place->size == 0 && mount_table_next(&table, &line)) {
		buffer_reset(&named);
		if (line.mount.is_own && strcmp(line.root, "/") == 0 &&
		    ask_mount(line.place, timeout_s, &named, &ignored) == 0 &&
		    strcmp(buffer_text(&named), socket) == 0) {
			buffer_printf(place, "%s", line.place);
		}
	}
	mount_table_close(&table);
	return place->size > 0;
}

bool find_socket_read_health(const struct arguments *a, const char *socket,
			     struct buffer *out)
{
	struct answer answer = {};
	unsigned timeout_s = a->command->timeout_s;
	CLEANUP(buffer_deinit) struct buffer path = {};
	bool is_read = false;

	if (a->mountpoint != nullptr) {
		buffer_printf(&path, "%s", a->mountpoint);
	}
	if (path.size > 0 || find_mount(socket, timeout_s, &path)) {
		buffer_printf(&path, "/.raftfs/health");
		is_read = look_by_child(read_file, buffer_text(&path),
					timeout_s, &answer) == 0;
	}
	if (is_read) {
		buffer_printf(out, "%s", answer.text);
	}
	return is_read;
}

bool find_socket_is_directory(const char *path)
{
	struct answer answer = {};
	int rc = look_by_child(find_directory, path, GUESS_S, &answer);

	return rc == 0 || rc == -ETIMEDOUT;
}
