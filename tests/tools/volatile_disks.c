/* SPDX-License-Identifier: Apache-2.0 */
/* volatile_disks.c - disks with a volatile write cache, for loop devices.
 *
 *   volatile_disks MOUNTPOINT SEED PIECE_BYTES IMAGE...
 *
 * The images appear as the files 1, 2, ... A write reaches its image only with
 * the next fsync, which the loop driver makes of a flush of the device.
 *
 * SIGUSR1 cuts the power of all disks. They seem to work on, so that their file
 * systems can be unmounted, but keep nothing more. When MOUNTPOINT is unmounted,
 * the images get a random half of what the caches held at the cut, in pieces of
 * PIECE_BYTES; with 0 they get nothing. The program then prints how many bytes
 * were kept and how many were lost.
 *
 * SIGUSR2 prepares a cut at the worst moment: one of the next flushes prints
 * "stalled", and waits for the cut.
 *
 * With DISK_MB_PER_S in the environment, all disks together write at that rate. */
#define FUSE_USE_VERSION 31
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <fuse.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/queue.h>
#include <unistd.h>

enum {
	DISKS_MAX = 9,
	/* The superblocks of ext4 and btrfs lie below this. They have checksums
	 * over several sectors, so only whole blocks are lost there. */
	SUPERBLOCKS_END = 68 << 10,
	BLOCK_BYTES = 4096,
	FLUSH_US = 500,
	STALL_FLUSHES = 10, /* for each disk; the start of a node makes more */
	STALL_MS_MAX = 60000, /* in case the test has died */
};

struct cached_write {
	STAILQ_ENTRY(cached_write) link;
	off_t at;
	size_t size;
	char data[];
};

static struct disk {
	int image;
	off_t size;
	char *content; /* what a read returns: a private map of the image */
	STAILQ_HEAD(, cached_write) cache;
} disks[DISKS_MAX];
static int disk_count;
static volatile sig_atomic_t is_cut, must_stall;
static long flushes_before_stall;
static size_t mb_per_s; /* 0: unlimited */
static size_t kept_bytes, lost_bytes;

static void disk_open(struct disk *d, const char *path)
{
	d->image = open(path, O_RDWR | O_CLOEXEC);
	if (d->image < 0) {
		err(1, "%s", path);
	}
	d->size = lseek(d->image, 0, SEEK_END);
	d->content = mmap(nullptr, (size_t)d->size, PROT_READ | PROT_WRITE,
			  MAP_PRIVATE | MAP_NORESERVE, d->image, 0);
	if (d->content == MAP_FAILED) {
		err(1, "%s", path);
	}
	STAILQ_INIT(&d->cache);
}

static struct disk *disk_of(const char *path)
{
	int i = path[1] - '1';

	return i >= 0 && i < disk_count && path[2] == '\0' ? &disks[i]
							   : nullptr;
}

static void keep(struct disk *d, const char *data, size_t size, off_t at)
{
	if (pwrite(d->image, data, size, at) != (ssize_t)size) {
		err(1, "cannot write an image");
	}
}

static void tear(struct disk *d, const struct cached_write *w, size_t piece)
{
	size_t size;

	if (piece == 0) {
		lost_bytes += w->size;
		return;
	}
	for (size_t done = 0; done < w->size; done += size) {
		off_t at = w->at + (off_t)done;
		size_t unit = at < SUPERBLOCKS_END ? BLOCK_BYTES : piece;

		size = MIN(w->size - done, unit - (size_t)at % unit);
		if (random() % 2 == 0) {
			keep(d, w->data + done, size, at);
			kept_bytes += size;
		} else {
			lost_bytes += size;
		}
	}
}

static int on_getattr(const char *path, struct stat *st,
		      struct fuse_file_info *)
{
	const struct disk *d = disk_of(path);

	st->st_nlink = 1;
	st->st_mode = d != nullptr ? S_IFREG | 0600 : S_IFDIR | 0700;
	st->st_size = d != nullptr ? d->size : 0;
	return d != nullptr || path[1] == '\0' ? 0 : -ENOENT;
}

static int on_read(const char *path, char *data, size_t size, off_t at,
		   struct fuse_file_info *)
{
	const struct disk *d = disk_of(path);

	if (d == nullptr || at + (off_t)size > d->size) {
		return -EIO;
	}
	memcpy(data, d->content + at, size);
	return (int)size;
}

static int on_write(const char *path, const char *data, size_t size, off_t at,
		    struct fuse_file_info *)
{
	struct disk *d = disk_of(path);

	if (d == nullptr || at + (off_t)size > d->size) {
		return -EIO;
	}
	if (mb_per_s != 0) {
		usleep((useconds_t)(size / mb_per_s));
	}
	memcpy(d->content + at, data, size);
	if (!is_cut) {
		struct cached_write *w = malloc(sizeof *w + size);

		if (w == nullptr) {
			err(1, "cannot cache a write");
		}
		w->at = at;
		w->size = size;
		memcpy(w->data, data, size);
		STAILQ_INSERT_TAIL(&d->cache, w, link);
	}
	return (int)size;
}

static void stall(void)
{
	puts("stalled");
	(void)fflush(stdout);
	for (int ms = 0; ms < STALL_MS_MAX && !is_cut; ms++) {
		usleep(1000);
	}
}

/* A flush takes some time, so that most cuts find writes in a cache. */
static int on_fsync(const char *path, int, struct fuse_file_info *)
{
	struct disk *d = disk_of(path);

	if (d == nullptr || STAILQ_EMPTY(&d->cache)) {
		return 0;
	}
	if (must_stall && flushes_before_stall-- == 0) {
		stall();
	}
	usleep(FLUSH_US);
	while (!is_cut && !STAILQ_EMPTY(&d->cache)) {
		struct cached_write *w = STAILQ_FIRST(&d->cache);

		STAILQ_REMOVE_HEAD(&d->cache, link);
		keep(d, w->data, w->size, w->at);
		free(w);
	}
	return 0;
}

static void on_signal(int number)
{
	if (number == SIGUSR1) {
		is_cut = 1;
	} else {
		must_stall = 1;
	}
}

static int serve(char *program, char *mountpoint)
{
	static const struct fuse_operations operations = {
		.getattr = on_getattr,
		.read = on_read,
		.write = on_write,
		.fsync = on_fsync,
	};
	char *words[] = {program, (char[]){"-f"}, (char[]){"-s"}, mountpoint,
			 nullptr};

	(void)signal(SIGUSR1, on_signal);
	(void)signal(SIGUSR2, on_signal);
	return fuse_main(4, words, &operations, nullptr);
}

int main(int argc, char **argv)
{
	const char *rate = getenv("DISK_MB_PER_S");
	const struct cached_write *w;

	mb_per_s = rate != nullptr ? strtoul(rate, nullptr, 10) : 0;
	disk_count = argc - 4;
	if (disk_count < 1 || disk_count > DISKS_MAX) {
		errx(2, "usage: MOUNTPOINT SEED PIECE_BYTES IMAGE...");
	}
	for (int i = 0; i < disk_count; i++) {
		disk_open(&disks[i], argv[4 + i]);
	}
	srandom((unsigned)strtoul(argv[2], nullptr, 10));
	flushes_before_stall = random() % ((long)disk_count * STALL_FLUSHES);
	if (serve(argv[0], argv[1]) != 0) {
		return 1;
	}
	for (int i = 0; i < disk_count; i++) {
		STAILQ_FOREACH (w, &disks[i].cache, link) {
			tear(&disks[i], w, strtoul(argv[3], nullptr, 10));
		}
	}
	printf("%zu cached bytes kept, %zu lost\n", kept_bytes, lost_bytes);
	return 0;
}
