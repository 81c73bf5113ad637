/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/node/datadir/place_file.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>
#include <xxhash.h>

#include "base/bytes.h"
#include "base/status.h"

static const char FILE_NAME[] = "place";
static const char NEW_NAME[] = "place.new";

/* Times that are this close may belong to one write of a file. */
constexpr uint64_t SLACK_NS = 2'000'000'000;

/* What tells a file from its copy. 0: unknown. */
struct inode_facts {
	uint64_t number, generation, birth_ns, change_ns;
};

/* The file has these numbers, little-endian, and then their XXH3-64. */
union record {
	struct {
		uint64_t self, machine;
		uint64_t verdict; /* a copy stays one over restarts (PF2) */
		struct inode_facts own, committed;
		uint64_t generation;
		struct place_peer peers[LIMIT_PEERS];
	};
	uint64_t numbers[12 + 2 * LIMIT_PEERS];
};
enum { NUMBERS_BYTES = sizeof(union record), FILE_BYTES = NUMBERS_BYTES + 8 };
static_assert(NUMBERS_BYTES == sizeof((union record){}).numbers);

/* --- Machines ------------------------------------------------------------- */

/* PF4. The last one is a system container, such as LXC. */
static bool is_mobile_container(void)
{
	return getenv("KUBERNETES_SERVICE_HOST") != nullptr ||
	       getenv("NOMAD_ALLOC_ID") != nullptr ||
	       access("/run/systemd/container", F_OK) == 0;
}

/* The digest ignores the case and the order of the digits, because new kernels and new
 * firmware have changed both. */
static uint64_t machine_digest(void)
{
	int fd = open("/sys/class/dmi/id/product_uuid", O_RDONLY | O_CLOEXEC);
	uint8_t text[64];
	uint64_t digest = 0;
	ssize_t size;

	if (fd < 0) {
		return 0;
	}
	size = is_mobile_container() ? 0 : read(fd, text, sizeof text);
	(void)close(fd);
	for (ssize_t i = 0; i < size; i++) {
		uint8_t digit = (uint8_t)tolower(text[i]);

		digest += isxdigit(digit) ? XXH3_64bits(&digit, 1) : 0;
	}
	return digest;
}

/* --- Inodes --------------------------------------------------------------- */

/* Another user may still control the directory (place_file_before_reclaim()). */
static int open_to_read(int directory_fd, const char *name)
{
	return openat(directory_fd, name,
		      O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
}

static uint64_t ns_of(struct statx_timestamp t)
{
	return (uint64_t)t.tv_sec * 1'000'000'000 + t.tv_nsec;
}

static struct inode_facts facts_of(int fd)
{
	struct statx st;
	long generation = 0; /* most filesystems store only an int */

	if (statx(fd, "", AT_EMPTY_PATH, STATX_BASIC_STATS | STATX_BTIME,
		  &st) != 0 ||
	    !S_ISREG(st.stx_mode)) {
		return (struct inode_facts){};
	}
	(void)ioctl(fd, FS_IOC_GETVERSION, &generation);
	return (struct inode_facts){
		.number = st.stx_ino,
		.generation = (uint64_t)generation,
		.birth_ns = (st.stx_mask & STATX_BTIME) != 0
				    ? ns_of(st.stx_btime)
				    : 0,
		.change_ns = ns_of(st.stx_ctime),
	};
}

static struct inode_facts facts_in(int directory_fd, const char *name)
{
	int fd = open_to_read(directory_fd, name);
	struct inode_facts facts = {};

	if (fd >= 0) {
		facts = facts_of(fd);
		(void)close(fd);
	}
	return facts;
}

/* A fact counts only if it is known both then and now (PF3). */
static bool differs(uint64_t then, uint64_t now)
{
	return then != 0 && now != 0 && then != now;
}

static bool is_btrfs(int fd)
{
	struct statfs st;

	return fstatfs(fd, &st) == 0 &&
	       (uint32_t)st.f_type == (uint32_t)BTRFS_SUPER_MAGIC;
}

static bool is_other_inode(int directory_fd, const char *name,
			   struct inode_facts then)
{
	struct inode_facts now = facts_in(directory_fd, name);

	/* btrfs hardly ever reuses a number, but a file that it recovers from its log after a
	 * power cut may have another birth time. */
	if (then.number == now.number && is_btrfs(directory_fd)) {
		return false;
	}
	if (then.birth_ns != 0 && now.birth_ns != 0) {
		return then.birth_ns != now.birth_ns;
	}
	/* The time of the last change does not suffice either, because chown moves it. */
	return differs(then.generation, now.generation) ||
	       (differs(then.number, now.number) && then.change_ns != 0 &&
		now.change_ns > then.change_ns + SLACK_NS);
}

/* Without the file, the directory is a copy if `identity` was born after its last modification
 * (PF5). */
static bool is_identity_copied(int directory_fd)
{
	struct statx st;

	return statx(directory_fd, "identity", 0, STATX_MTIME | STATX_BTIME,
		     &st) == 0 &&
	       (st.stx_mask & STATX_BTIME) != 0 &&
	       ns_of(st.stx_btime) > ns_of(st.stx_mtime) + SLACK_NS;
}

/* --- The file ------------------------------------------------------------- */

static bool load(int directory_fd, union record *r)
{
	int fd = open_to_read(directory_fd, FILE_NAME);
	uint8_t data[FILE_BYTES];
	bool is_whole;

	if (fd < 0) {
		return false;
	}
	is_whole = pread(fd, data, sizeof data, 0) == sizeof data &&
		   get_le64(data + NUMBERS_BYTES) ==
			   XXH3_64bits(data, NUMBERS_BYTES);
	(void)close(fd);
	for (size_t i = 0; is_whole && i < COUNT_OF(r->numbers); i++) {
		r->numbers[i] = get_le64(data + 8 * i);
	}
	return is_whole;
}

static int write_record(int fd, const union record *r)
{
	uint8_t data[FILE_BYTES];
	ssize_t written;

	for (size_t i = 0; i < COUNT_OF(r->numbers); i++) {
		put_le64(data + 8 * i, r->numbers[i]);
	}
	put_le64(data + NUMBERS_BYTES, XXH3_64bits(data, NUMBERS_BYTES));
	written = pwrite(fd, data, sizeof data, 0);
	if (written != sizeof data) {
		return written < 0 ? status_of_errno(errno) : STATUS_NO_SPACE;
	}
	return fsync(fd) == 0 ? 0 : status_of_errno(errno);
}

/* A file that describes no inodes is valid in any copy (PF3). */
static int replace(int dir, union record *r, bool describes_inodes)
{
	int fd, rc;

	(void)unlinkat(dir, NEW_NAME, 0); /* left by a crash */
	fd = openat(dir, NEW_NAME, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
		    0600);
	if (fd < 0) {
		return status_of_errno(errno);
	}
	r->own = r->committed = (struct inode_facts){};
	if (describes_inodes) {
		r->own = facts_of(fd);
		r->committed = facts_in(dir, "committed");
		r->committed.change_ns = 0; /* each commit moves it */
	}
	rc = write_record(fd, r);
	(void)close(fd);
	if (rc == 0 &&
	    (renameat(dir, NEW_NAME, dir, FILE_NAME) != 0 || fsync(dir) != 0)) {
		rc = status_of_errno(errno);
	}
	return rc;
}

static enum place_verdict judge(int directory_fd, uint64_t machine,
				const union record *r)
{
	if (r->verdict != PLACE_ORIGINAL) {
		return (enum place_verdict)r->verdict;
	}
	if (is_other_inode(directory_fd, FILE_NAME, r->own) ||
	    is_other_inode(directory_fd, "committed", r->committed)) {
		return PLACE_OTHER_FILES;
	}
	return differs(r->machine, machine) ? PLACE_OTHER_MACHINE
					    : PLACE_ORIGINAL;
}

int place_file_open(struct place_file *f, const char *path, raft_id self,
		    struct place_state *state)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	union record r;
	bool is_whole;
	int rc = 0;

	if (fd < 0) {
		return status_of_errno(errno);
	}
	*f = (struct place_file){fd, machine_digest(), self};
	*state = (struct place_state){};
	is_whole = load(fd, &r);
	if (is_whole && r.self == self) {
		state->verdict = judge(fd, f->machine, &r);
		state->generation = r.generation;
		memcpy(state->peers, r.peers, sizeof r.peers);
	} else if (!is_whole && facts_in(fd, FILE_NAME).number != 0) {
		state->verdict = PLACE_DAMAGED;
	} else if (is_identity_copied(fd)) {
		state->verdict = PLACE_OTHER_FILES;
		rc = place_file_save(f, state); /* the evidence does not last */
	}
	if (rc != 0) {
		place_file_close(f);
	}
	return rc;
}

void place_file_close(struct place_file *f)
{
	if (f->self != 0) {
		(void)close(f->directory_fd);
	}
	*f = (struct place_file){};
}

int place_file_save(const struct place_file *f, const struct place_state *state)
{
	union record r = {
		.self = f->self,
		.machine = f->machine,
		.verdict = state->verdict,
		.generation = state->generation,
	};

	memcpy(r.peers, state->peers, sizeof r.peers);
	return replace(f->directory_fd, &r, true);
}

/* To remove the file is the second choice, because the generations are lost with it. The
 * copies have new modification times, so PF5 takes them for originals. */
void place_file_before_reclaim(int directory_fd)
{
	union record r;

	if (load(directory_fd, &r) &&
	    judge(directory_fd, machine_digest(), &r) == PLACE_ORIGINAL &&
	    replace(directory_fd, &r, false) != 0) {
		(void)unlinkat(directory_fd, FILE_NAME, 0);
	}
}
