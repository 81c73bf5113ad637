/* SPDX-License-Identifier: Apache-2.0 */
/* proc.h - opens and parses the files of /proc, proc(5). No other file knows its paths
 * (tests/check/proc.sh). mount_table.h builds on this one.
 *
 * A `pid` is the ID of a process or of a thread, or PROC_SELF. Other numbers below 1 stand
 * for callers in another PID namespace, and fail with EPERM. Any call may fail because the
 * process is gone, or hidden from this one; errno then says why.
 *
 * Any thread. A read can be slow, so never hold a mutex that requests need. */
#ifndef BASE_OS_PROC_H
#define BASE_OS_PROC_H

#include <dirent.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/types.h>

#include "base/bytes.h"

constexpr pid_t PROC_SELF = INT32_MIN;

/* --- Paths ---------------------------------------------------------------- */

#define PROC_ROOT "/proc" /* for mount(2) */
/* Followed by the number of a descriptor, this names the open file. */
#define PROC_OWN_FDS "/proc/self/fd/"

/* These are for calls that follow a link, such as stat(2). To read a file, see below. */
struct proc_path {
	char text[64];
};
struct proc_path proc_path(pid_t pid, const char *name);
struct proc_path proc_fd_path(pid_t pid, int fd);

/* --- Any file of a process ------------------------------------------------ */

/* Return a descriptor, or -1. "" opens the directory. Either keeps naming this process when
 * its ID is used again. */
[[nodiscard]] int proc_open(pid_t pid, const char *name);
/* The same for the file "mem", which is opened for writing too. */
[[nodiscard]] int proc_open_memory(pid_t pid);
/* Open the file of one of our own descriptors again, with these flags. */
[[nodiscard]] int proc_reopen(int fd, int flags);
/* Like proc_open(), as a stream, or nullptr. */
[[nodiscard]] FILE *proc_open_stream(pid_t pid, const char *name);
/* Read the beginning of the file as a string, with a single read(2) and no allocation.
 * False: the text is "". */
bool proc_read(pid_t pid, const char *name, char *text, size_t size);
/* The same for the target of a link. */
bool proc_read_link(pid_t pid, const char *name, char *text, size_t size);
/* Append the whole file. False: it cannot be opened. */
bool proc_read_all(pid_t pid, const char *name, struct buffer *text);
/* Return the number after the first `key` in the text, or 0 if there is none. */
uint64_t proc_number(const char *text, const char *key, int base);

/* --- Lists of processes, threads and descriptors -------------------------- */

/* A list that is all zeros, or that could not be opened, is empty. */
struct proc_list {
	DIR *directory;
	int number;	  /* of the current entry */
	const char *name; /* the same as text; lent until the next call */
	int fd;		  /* the directory of that name */
};
bool proc_list_processes(struct proc_list *list);
/* `name` is "task", "fd" or "fdinfo". */
bool proc_list_open(struct proc_list *list, pid_t pid, const char *name);
/* Go to the next entry. False: there is none, and the list is closed. */
[[nodiscard]] bool proc_list_next(struct proc_list *list);
void proc_list_close(struct proc_list *list);

/* Visit all processes in ascending order. This is slower than a list, but it catches up with
 * a process that forks and exits again and again. */
void proc_chase_processes(void (*visit)(void *context, pid_t pid),
			  void *context);
/* Append a pid_t for each child of one thread. False: the thread is gone, or the kernel lacks
 * CONFIG_PROC_CHILDREN. */
bool proc_children(pid_t pid, pid_t thread, struct buffer *children);
/* Return the ID of this process as /proc shows it, or 0 if it does not. */
pid_t proc_own_id(void);
/* The same for another process of this PID namespace, to which /proc may not belong. */
pid_t proc_shown_id(pid_t process);

/* --- The status of a thread ----------------------------------------------- */

/* Reading this never waits for the thread. It is all zeros if the thread is hidden or gone. */
struct proc_status {
	char state;		   /* a letter, as ps(1) shows it */
	pid_t process;		   /* to which the thread belongs */
	pid_t parent;		   /* 0: it has none in this PID namespace */
	uint32_t uid;		   /* the real one */
	uint64_t descriptor_slots; /* in its table, used or not */

	/* The rest follows the groups of the process, which can take 700 KiB. */
	bool has_memory;
	uint64_t code_kib;
	uint64_t thread_count;
	uint64_t capabilities; /* the effective ones, in its user namespace */
	/* Signal 1 is the lowest bit. */
	uint64_t signals_pending;
	uint64_t signals_diverted; /* blocked, ignored or caught */
};
struct proc_status proc_status(pid_t pid);
/* The same from an open file "status", which can be read again and again. */
struct proc_status proc_status_of_file(int fd);
/* Read only the fields before the groups. This allocates nothing. */
struct proc_status proc_status_head(pid_t pid);
/* The same from the open directory of a process. */
struct proc_status proc_status_head_at(int directory);

/* --- Other files of a thread ---------------------------------------------- */

/* Unlike the status, reading this waits while the process is in execve(2). */
struct proc_stat {
	char name[16];
	char state;
	pid_t parent, session;
	pid_t foreground; /* the process group that has its terminal */
};
[[nodiscard]] bool proc_stat(pid_t pid, struct proc_stat *out);

struct proc_memory {
	uint64_t size_pages, resident_pages, code_pages;
};
[[nodiscard]] bool proc_memory(pid_t pid, struct proc_memory *out);

/* The number is that of the program's own architecture, which may have 32 bits. */
struct proc_call {
	bool is_running; /* then nothing else is known */
	bool is_32_bit;	 /* /proc does not show it, so it is left false here */
	long number; /* -1: it is in none, but for example in a page fault */
	unsigned long arguments[6];
	unsigned long stack;
	unsigned long instruction; /* the address at which it will go on */
};
[[nodiscard]] bool proc_call(pid_t pid, struct proc_call *out);
/* Return 32 or 64 for its program, or 0 if that is hidden or still being loaded. */
int proc_word_bits(pid_t pid);

/* Return for how long the thread has run on a CPU, or 0 if that is unknown. */
uint64_t proc_run_time_ns(pid_t pid);
/* Does its user namespace map this ID of ours? `map` is "uid_map" or "gid_map". */
bool proc_maps_id(pid_t pid, const char *map, uint32_t id);
/* Replace an ID of that namespace by ours. False: it is not mapped. */
[[nodiscard]] bool proc_map_id_out(pid_t pid, const char *map, uint32_t *id);

struct proc_descriptor {
	int flags;    /* of open(2) */
	uint64_t ino; /* 0 before Linux 5.14 */
	uint64_t position;
	int mount_id; /* as in mount_table.h */
	bool has_lock;
};
/* Read the current entry of a list of "fdinfo". */
[[nodiscard]] bool proc_descriptor(const struct proc_list *list,
				   struct proc_descriptor *out);
[[nodiscard]] bool proc_descriptor_of(pid_t pid, int fd,
				      struct proc_descriptor *out);

struct proc_flock {
	bool is_held, is_exclusive;
	/* It has called flock(2). Outside the first PID namespace, it is 0 once that has exited. */
	pid_t taker;
};
/* Read the flock(2) of a descriptor. False: it is closed, hidden, or not of inode `ino`. */
[[nodiscard]] bool proc_flock(pid_t pid, int fd, uint64_t ino,
			      struct proc_flock *out);
/* Append a uint64_t for each flock(2) on an inode of this unnamed device. It leaves out the locks
 * whose taker would be 0. False: the list cannot be read. */
[[nodiscard]] bool proc_flocked_inodes(uint32_t minor, struct buffer *inos);

/* --- Settings of the kernel ----------------------------------------------- */

/* Like proc_read(), for a name such as "kernel/random/boot_id". */
bool proc_sysctl(const char *name, char *text, size_t size);
/* Does the kernel have this setting, and is it above 0? */
bool proc_sysctl_is_set(const char *name);

#endif
