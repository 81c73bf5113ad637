/* SPDX-License-Identifier: Apache-2.0 */
#include "base/os/proc.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/check.h"

constexpr int PIECE_BYTES = 4096;

/* --- Paths ---------------------------------------------------------------- */

struct proc_path proc_path(pid_t pid, const char *name)
{
	struct proc_path path;

	if (pid == PROC_SELF) {
		snprintf(path.text, sizeof path.text, "/proc/self/%s", name);
	} else {
		snprintf(path.text, sizeof path.text, "/proc/%d/%s", pid, name);
	}
	return path;
}

struct proc_path proc_fd_path(pid_t pid, int fd)
{
	char name[16];

	snprintf(name, sizeof name, "fd/%d", fd);
	return proc_path(pid, name);
}

/* --- Any file of a process ------------------------------------------------ */

static bool can_name(pid_t pid)
{
	if (pid <= 0 && pid != PROC_SELF) {
		errno = EPERM;
		return false;
	}
	return true;
}

static void close_keeping_errno(int fd)
{
	int error = errno;

	close(fd);
	errno = error;
}

int proc_open(pid_t pid, const char *name)
{
	return can_name(pid)
		       ? open(proc_path(pid, name).text, O_RDONLY | O_CLOEXEC)
		       : -1;
}

int proc_open_memory(pid_t pid)
{
	return can_name(pid)
		       ? open(proc_path(pid, "mem").text, O_RDWR | O_CLOEXEC)
		       : -1;
}

int proc_reopen(int fd, int flags)
{
	return open(proc_fd_path(PROC_SELF, fd).text, flags | O_CLOEXEC);
}

FILE *proc_open_stream(pid_t pid, const char *name)
{
	return can_name(pid) ? fopen(proc_path(pid, name).text, "re") : nullptr;
}

/* fd is -1 if the open has failed. */
static bool read_and_close(int fd, char *text, size_t size)
{
	ssize_t count = 0;

	memset(text, 0, size);
	if (fd >= 0) {
		count = read(fd, text, size - 1);
		close_keeping_errno(fd);
	}
	return count > 0;
}

bool proc_read(pid_t pid, const char *name, char *text, size_t size)
{
	return read_and_close(proc_open(pid, name), text, size);
}

bool proc_read_link(pid_t pid, const char *name, char *text, size_t size)
{
	memset(text, 0, size);
	return can_name(pid) &&
	       readlink(proc_path(pid, name).text, text, size - 1) > 0;
}

bool proc_read_all(pid_t pid, const char *name, struct buffer *text)
{
	int fd = proc_open(pid, name);
	ssize_t count;

	if (fd < 0) {
		return false;
	}
	while ((count = read(fd, buffer_reserve(text, PIECE_BYTES),
			     PIECE_BYTES)) > 0) {
		buffer_grow(text, (size_t)count);
	}
	close(fd);
	return true;
}

static const char *after(const char *text, const char *key)
{
	const char *found = strstr(text, key);

	return found != nullptr ? found + strlen(key) : "";
}

uint64_t proc_number(const char *text, const char *key, int base)
{
	return strtoull(after(text, key), nullptr, base);
}

static int int_of(const char *text)
{
	return (int)strtol(text, nullptr, 10);
}

/* Take the next of several numbers that stand between blanks. 0: there is none. */
static uint64_t take_number(char **text, int base)
{
	return strtoull(*text, text, base);
}

/* --- Lists of processes, threads and descriptors -------------------------- */

bool proc_list_processes(struct proc_list *list)
{
	*list = (struct proc_list){.directory = opendir("/proc")};
	return list->directory != nullptr;
}

bool proc_list_open(struct proc_list *list, pid_t pid, const char *name)
{
	*list = (struct proc_list){};
	if (can_name(pid)) {
		list->directory = opendir(proc_path(pid, name).text);
	}
	return list->directory != nullptr;
}

bool proc_list_next(struct proc_list *list)
{
	const struct dirent *entry;

	while (list->directory != nullptr &&
	       (entry = readdir(list->directory)) != nullptr) {
		if (isdigit((unsigned char)entry->d_name[0])) {
			list->fd = dirfd(list->directory);
			list->name = entry->d_name;
			list->number = int_of(entry->d_name);
			return true;
		}
	}
	proc_list_close(list);
	return false;
}

void proc_list_close(struct proc_list *list)
{
	if (list->directory != nullptr) {
		(void)closedir(list->directory);
	}
	*list = (struct proc_list){};
}

/* The buffer holds only two entries, whereas readdir(3) would read far ahead. */
void proc_chase_processes(void (*visit)(void *context, pid_t pid),
			  void *context)
{
	int all = open("/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	alignas(struct dirent64) char entries[64];
	ssize_t size;

	if (all < 0) {
		return;
	}
	while ((size = getdents64(all, entries, sizeof entries)) > 0) {
		unsigned short step;

		for (const char *at = entries; at < entries + size;
		     at += step) {
			pid_t pid =
				int_of(at + offsetof(struct dirent64, d_name));

			memcpy(&step, at + offsetof(struct dirent64, d_reclen),
			       sizeof step);
			if (pid > 0) {
				visit(context, pid);
			}
		}
	}
	close(all);
}

bool proc_children(pid_t pid, pid_t thread, struct buffer *children)
{
	char name[32], number[16];
	FILE *file;

	snprintf(name, sizeof name, "task/%d/children", thread);
	file = proc_open_stream(pid, name);
	if (file == nullptr) {
		return false;
	}
	while (fscanf(file, "%15s", number) == 1) {
		pid_t child = int_of(number);

		buffer_append(children, &child, sizeof child);
	}
	(void)fclose(file);
	return true;
}

pid_t proc_own_id(void)
{
	char text[16] = "";

	return readlink("/proc/self", text, sizeof text - 1) > 0 ? int_of(text)
								 : 0;
}

pid_t proc_shown_id(pid_t process)
{
	int fd = (int)syscall(SYS_pidfd_open, process, 0);
	char name[32], text[256];

	if (fd < 0) {
		return proc_own_id() == getpid() ? process : 0;
	}
	snprintf(name, sizeof name, "fdinfo/%d", fd);
	proc_read(PROC_SELF, name, text, sizeof text);
	close(fd);
	return int_of(after(text, "\nPid:"));
}

/* --- The status of a thread ----------------------------------------------- */

/* The kernel escapes line breaks in the name of the program, so that cannot fake a key. */
static struct proc_status parse_head(const char *text)
{
	return (struct proc_status){
		.descriptor_slots = proc_number(text, "\nFDSize:", 10),
		.state = *after(text, "\nState:\t"),
		.process = (pid_t)proc_number(text, "\nTgid:", 10),
		.parent = (pid_t)proc_number(text, "\nPPid:", 10),
		.uid = (uint32_t)proc_number(text, "\nUid:", 10),
	};
}

/* Each search begins where its group of lines does, so that this takes little time. */
static struct proc_status parse_status(const char *text)
{
	struct proc_status status = parse_head(text);
	const char *memory = after(text, "\nVmSize:");
	const char *rest;

	status.has_memory = memory[0] != '\0';
	status.code_kib = proc_number(memory, "\nVmExe:", 10);
	rest = after(status.has_memory ? memory : text, "\nThreads:");
	status.thread_count = strtoull(rest, nullptr, 10);
	status.signals_pending = proc_number(rest, "\nSigPnd:", 16) |
				 proc_number(rest, "\nShdPnd:", 16);
	status.signals_diverted = proc_number(rest, "\nSigBlk:", 16) |
				  proc_number(rest, "\nSigIgn:", 16) |
				  proc_number(rest, "\nSigCgt:", 16);
	status.capabilities = proc_number(rest, "\nCapEff:", 16);
	return status;
}

/* The kernel makes the whole text at offset 0, so all pieces are of one moment, and only the
 * last one is short. */
struct proc_status proc_status_of_file(int fd)
{
	CLEANUP(buffer_deinit) struct buffer text = {};
	struct proc_status status;
	ssize_t count;

	do {
		count = pread(fd, buffer_reserve(&text, PIECE_BYTES),
			      PIECE_BYTES, (off_t)text.size);
		buffer_grow(&text, count > 0 ? (size_t)count : 0);
	} while (count == PIECE_BYTES);
	status = parse_status(count >= 0 ? buffer_text(&text) : "");
	return status;
}

struct proc_status proc_status(pid_t pid)
{
	int fd = proc_open(pid, "status");
	struct proc_status status = {};

	if (fd >= 0) {
		status = proc_status_of_file(fd);
		close_keeping_errno(fd);
	}
	return status;
}

static struct proc_status read_head(int fd)
{
	char text[512];

	read_and_close(fd, text, sizeof text);
	return parse_head(text);
}

struct proc_status proc_status_head(pid_t pid)
{
	return read_head(proc_open(pid, "status"));
}

struct proc_status proc_status_head_at(int directory)
{
	return read_head(openat(directory, "status", O_RDONLY | O_CLOEXEC));
}

/* --- Other files of a thread ---------------------------------------------- */

/* The name stands in parentheses, and may have some of its own. */
bool proc_stat(pid_t pid, struct proc_stat *out)
{
	char text[256];
	const char *name;
	char *rest;

	proc_read(pid, "stat", text, sizeof text);
	name = after(text, "(");
	rest = memrchr(text, ')', strlen(text));
	if (rest == nullptr || strlen(rest) < strlen(") S")) {
		return false;
	}
	snprintf(out->name, sizeof out->name, "%.*s", (int)(rest - name), name);
	out->state = rest[2];
	rest += strlen(") S");
	out->parent = (pid_t)take_number(&rest, 10);
	take_number(&rest, 10); /* the process group */
	out->session = (pid_t)take_number(&rest, 10);
	take_number(&rest, 10); /* the terminal */
	out->foreground = (pid_t)take_number(&rest, 10);
	return true;
}

bool proc_memory(pid_t pid, struct proc_memory *out)
{
	char text[128];
	char *rest = text;

	if (!proc_read(pid, "statm", text, sizeof text)) {
		return false;
	}
	out->size_pages = take_number(&rest, 10);
	out->resident_pages = take_number(&rest, 10);
	take_number(&rest, 10); /* those that are shared */
	out->code_pages = take_number(&rest, 10);
	return true;
}

bool proc_call(pid_t pid, struct proc_call *out)
{
	char text[256];
	char *rest = text;

	if (!proc_read(pid, "syscall", text, sizeof text)) {
		return false;
	}
	*out = (struct proc_call){.is_running = text[0] == 'r'};
	out->number = strtol(rest, &rest, 10);
	for (size_t i = 0; i < COUNT_OF(out->arguments); i++) {
		out->arguments[i] = take_number(&rest, 16);
	}
	out->stack = take_number(&rest, 16);
	out->instruction = take_number(&rest, 16);
	return true;
}

/* The auxiliary vector consists of pairs of the program's words: a small type, and a value. So
 * with 32 bits, what would be the first two types includes values. */
int proc_word_bits(pid_t pid)
{
	uint64_t words[4];

	if (!proc_read(pid, "auxv", (char *)words, sizeof words) ||
	    words[0] == 0) {
		return 0;
	}
	return (words[0] | words[2]) > UINT32_MAX ? 32 : 64;
}

uint64_t proc_run_time_ns(pid_t pid)
{
	char text[64];

	proc_read(pid, "schedstat", text, sizeof text);
	return strtoull(text, nullptr, 10);
}

/* A line has the first ID inside, the first one outside, and their number. Find *id in the
 * column `from`, and replace it by its counterpart. */
static bool translate_id(pid_t pid, const char *map, size_t from, uint32_t *id)
{
	char text[PIECE_BYTES];
	char *rest = text;
	uint64_t first[2], count;

	proc_read(pid, map, text, sizeof text);
	do {
		first[0] = take_number(&rest, 10);
		first[1] = take_number(&rest, 10);
		count = take_number(&rest, 10);
	} while (count != 0 &&
		 (*id < first[from] || *id - first[from] >= count));
	*id = (uint32_t)(*id - first[from] + first[1 - from]);
	return count != 0;
}

bool proc_maps_id(pid_t pid, const char *map, uint32_t id)
{
	return translate_id(pid, map, 1, &id);
}

bool proc_map_id_out(pid_t pid, const char *map, uint32_t *id)
{
	return translate_id(pid, map, 0, id);
}

static bool read_descriptor(int fd, struct proc_descriptor *out)
{
	char text[128];

	if (!read_and_close(fd, text, sizeof text)) {
		return false;
	}
	out->flags = (int)proc_number(text, "\nflags:", 8);
	out->ino = proc_number(text, "\nino:", 10);
	out->position = proc_number(text, "pos:", 10);
	out->mount_id = (int)proc_number(text, "\nmnt_id:", 10);
	out->has_lock = strstr(text, "\nlock:") != nullptr;
	return true;
}

bool proc_descriptor(const struct proc_list *list, struct proc_descriptor *out)
{
	return read_descriptor(
		openat(list->fd, list->name, O_RDONLY | O_CLOEXEC), out);
}

bool proc_descriptor_of(pid_t pid, int fd, struct proc_descriptor *out)
{
	char name[32];

	snprintf(name, sizeof name, "fdinfo/%d", fd);
	return read_descriptor(proc_open(pid, name), out);
}

/* The line is like "lock: 1: FLOCK  ADVISORY  WRITE 1234 00:2d:5 0 EOF". Before Linux 5.14,
 * only that has the inode number. */
bool proc_flock(pid_t pid, int fd, uint64_t ino, struct proc_flock *out)
{
	char name[32], text[PIECE_BYTES];
	const char *lock;
	uint64_t shown;

	snprintf(name, sizeof name, "fdinfo/%d", fd);
	if (!proc_read(pid, name, text, sizeof text)) {
		return false;
	}
	lock = after(text, " FLOCK  ADVISORY  ");
	*out = (struct proc_flock){.is_held = lock[0] != '\0',
				   .is_exclusive = lock[0] == 'W',
				   .taker = int_of(after(lock, " "))};
	shown = out->is_held ? proc_number(after(lock, ":"), ":", 10)
			     : proc_number(text, "\nino:", 10);
	return shown == 0 || shown == ino;
}

bool proc_flocked_inodes(uint32_t minor, struct buffer *inos)
{
	FILE *locks = fopen("/proc/locks", "re");
	char line[256], device[32];

	if (locks == nullptr) {
		return false;
	}
	snprintf(device, sizeof device, " 00:%02x:", minor);
	while (fgets(line, sizeof line, locks) != nullptr) {
		uint64_t ino = proc_number(after(line, " FLOCK "), device, 10);

		if (ino != 0) {
			buffer_append(inos, &ino, sizeof ino);
		}
	}
	fclose(locks);
	return true;
}

/* --- Settings of the kernel ----------------------------------------------- */

bool proc_sysctl(const char *name, char *text, size_t size)
{
	char path[128];

	snprintf(path, sizeof path, "/proc/sys/%s", name);
	return read_and_close(open(path, O_RDONLY | O_CLOEXEC), text, size);
}

bool proc_sysctl_is_set(const char *name)
{
	char digit[2];

	return proc_sysctl(name, digit, sizeof digit) && digit[0] > '0';
}
