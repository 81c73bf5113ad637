/* SPDX-License-Identifier: Apache-2.0 */
/* slow_sync.c - runs a command as if its disk were slower to sync.
 *
 *   slow_sync MICROSECONDS FILE COMMAND...
 *
 * In the command and its descendants, each fsync(2) and fdatasync(2) on the
 * filesystem of FILE first waits for that time. Concurrent calls wait side by
 * side. A call on a FUSE mount does not wait, but those of its daemon do.
 *
 * A seccomp filter stops the calls, because programs in Go bypass a preloaded
 * library. It needs root. */
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "tests/bench/measure.h"

struct delayed_call {
	uint64_t id;
	int64_t due_ns;
};

static int listener;
static int queue[2]; /* a pipe of delayed calls, in the order of their times */
static int64_t delay_ns;
static dev_t disk;

static int install_filter(void)
{
	struct sock_filter code[] = {
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS,
			 offsetof(struct seccomp_data, nr)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 2, 0),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
	};
	struct sock_fprog program = {sizeof code / sizeof *code, code};

	/* As with a real disk, a handled signal does not end the wait. */
	return (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
			    SECCOMP_FILTER_FLAG_NEW_LISTENER |
				    SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV,
			    &program);
}

/* With these arguments, statx(2) sends no request to a FUSE daemon. */
static bool is_on_disk(const struct seccomp_notif *call)
{
	struct statx st;
	char path[64];

	snprintf(path, sizeof path, "/proc/%u/fd/%d", call->pid,
		 (int)call->data.args[0]);
	return statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, 0, &st) == 0 &&
	       makedev(st.stx_dev_major, st.stx_dev_minor) == disk;
}

/* ENOENT says that the caller no longer waits. */
static bool ask_kernel(unsigned long request, void *argument)
{
	int rc = (int)TEMP_FAILURE_RETRY(ioctl(listener, request, argument));

	if (rc != 0 && errno != ENOENT) {
		die("seccomp");
	}
	return rc == 0;
}

static void resume(uint64_t id)
{
	struct seccomp_notif_resp answer = {
		.id = id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};

	ask_kernel(SECCOMP_IOCTL_NOTIF_SEND, &answer);
}

static void *receive_calls(void *unused)
{
	for (;;) {
		struct seccomp_notif call = {};
		struct delayed_call d;

		if (!ask_kernel(SECCOMP_IOCTL_NOTIF_RECV, &call)) {
			continue;
		}
		d = (struct delayed_call){call.id, clock_ns() + delay_ns};
		if (!is_on_disk(&call)) {
			resume(call.id);
		} else if (write(queue[1], &d, sizeof d) != sizeof d) {
			die("the queue");
		}
	}
	return unused;
}

static void *resume_calls(void *unused)
{
	struct delayed_call d;

	prctl(PR_SET_TIMERSLACK, 1UL);
	while (read(queue[0], &d, sizeof d) == sizeof d) {
		struct timespec due = {d.due_ns / 1000000000,
				       d.due_ns % 1000000000};

		clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &due, nullptr);
		resume(d.id);
	}
	return unused;
}

static void start_thread(void *(*run)(void *))
{
	pthread_t thread;

	errno = pthread_create(&thread, nullptr, run, nullptr);
	if (errno != 0) {
		die("thread");
	}
	pthread_detach(thread);
}

int main(int argc, char **argv)
{
	struct stat st;
	pid_t child;
	int status;

	if (argc < 4) {
		fputs("usage: slow_sync MICROSECONDS FILE COMMAND...\n",
		      stderr);
		return 2;
	}
	if (stat(argv[2], &st) != 0) {
		die(argv[2]);
	}
	disk = st.st_dev;
	delay_ns = atoll(argv[1]) * 1000;
	listener = install_filter();
	if (listener < 0 || pipe2(queue, O_CLOEXEC) != 0) {
		die("seccomp");
	}
	child = fork();
	if (child == 0) {
		execvp(argv[3], argv + 3);
	}
	if (child <= 0) {
		die(argv[3]);
	}
	/* After a signal to the group, the command syncs while it cleans up. */
	signal(SIGINT, SIG_IGN);
	signal(SIGTERM, SIG_IGN);
	signal(SIGHUP, SIG_IGN);
	/* A disk does not wait for a processor. Containers may refuse this. */
	sched_setscheduler(0, SCHED_FIFO,
			   &(struct sched_param){.sched_priority = 1});
	start_thread(receive_calls);
	start_thread(resume_calls);
	if (waitpid(child, &status, 0) != child) {
		die("wait");
	}
	return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}
