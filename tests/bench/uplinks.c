/* SPDX-License-Identifier: Apache-2.0 */
/* uplinks.c - joins network namespaces by emulated home lines, since not every kernel has netem.
 *
 *   uplinks KBIT,BUFFER_MS,TRIP_MS,LOSS_PERCENT NAMESPACE_FILE...
 *
 * Each namespace gets a TUN device named "uplink". An IPv4 packet whose destination ends in N
 * goes to the Nth namespace. All packets of a sender share one queue, which drops those that
 * would wait longer than BUFFER_MS. Downlinks have no limit.
 *
 * The program prints 0 when the devices exist. Then it prints each new maximum of the
 * milliseconds by which a packet was late, which shows a busy machine. It runs until killed. */
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>
#include <utlist.h>

#include "tests/bench/measure.h"

enum { NODES_MAX = 9, PACKET_BYTES_MAX = 1500, IP_HEADER_BYTES = 20 };
constexpr long long MS = 1000000;

struct packet {
	struct packet *prev, *next;
	int64_t due_ns;
	int to;
	ssize_t size;
	uint8_t data[PACKET_BYTES_MAX];
};

struct uplink {
	int fd;
	int64_t busy_until_ns;
	struct packet *packets; /* by due_ns */
};

static struct uplink uplinks[NODES_MAX];
static int node_count;
static unsigned kbit, buffer_ms, trip_ms, loss_percent;

static int open_device(const char *namespace_path)
{
	struct ifreq request = {.ifr_name = "uplink",
				.ifr_flags = IFF_TUN | IFF_NO_PI};
	int fd = open(namespace_path, O_RDONLY);

	if (fd < 0 || setns(fd, CLONE_NEWNET) != 0) {
		die(namespace_path);
	}
	close(fd);
	fd = open("/dev/net/tun", O_RDWR);
	if (fd < 0 || ioctl(fd, TUNSETIFF, &request) != 0) {
		die("/dev/net/tun");
	}
	return fd;
}

/* Return the index of the receiver, or -1. */
static int destination_of(const struct packet *p)
{
	int number;

	if (p->size < IP_HEADER_BYTES || p->data[0] >> 4 != 4) {
		return -1;
	}
	number = p->data[IP_HEADER_BYTES - 1];
	return number <= node_count ? number - 1 : -1;
}

static void take_packet(struct uplink *u)
{
	struct packet *p = allocated(malloc(sizeof *p));
	int64_t now = clock_ns();

	p->size = read(u->fd, p->data, sizeof p->data);
	if (p->size < 0) {
		die("read");
	}
	p->to = destination_of(p);
	if (p->to < 0 || u->busy_until_ns - now > buffer_ms * MS) {
		free(p);
		return;
	}
	u->busy_until_ns = MAX(u->busy_until_ns, now) + 8 * MS * p->size / kbit;
	p->due_ns = u->busy_until_ns + trip_ms * MS / 2;
	DL_APPEND(u->packets, p);
}

static void report_lateness(long long ms)
{
	static long long worst_ms = -1;

	if (ms > worst_ms) {
		worst_ms = ms;
		printf("%lld\n", ms);
		fflush(stdout);
	}
}

/* Return when the next packet is due. */
static int64_t deliver_packets(struct uplink *u, int64_t now)
{
	while (u->packets != nullptr && u->packets->due_ns <= now) {
		struct packet *p = u->packets;

		report_lateness((now - p->due_ns) / MS);
		if (100 * drand48() >= loss_percent &&
		    write(uplinks[p->to].fd, p->data, (size_t)p->size) < 0) {
			die("write");
		}
		DL_DELETE(u->packets, p);
		free(p);
	}
	return u->packets != nullptr ? u->packets->due_ns : INT64_MAX;
}

static void forward(void)
{
	struct pollfd fds[NODES_MAX] = {};
	int64_t now = clock_ns();
	int64_t next = now + 500 * MS;

	for (int i = 0; i < node_count; i++) {
		int64_t due = deliver_packets(&uplinks[i], now);

		next = MIN(next, due);
		fds[i] = (struct pollfd){.fd = uplinks[i].fd, .events = POLLIN};
	}
	if (ppoll(fds, (nfds_t)node_count,
		  &(struct timespec){.tv_nsec = next - now}, nullptr) < 0) {
		die("ppoll");
	}
	for (int i = 0; i < node_count; i++) {
		if (fds[i].revents != 0) {
			take_packet(&uplinks[i]);
		}
	}
}

int main(int argc, char **argv)
{
	node_count = argc - 2;
	if (node_count < 2 || node_count > NODES_MAX ||
	    sscanf(argv[1], "%u,%u,%u,%u", &kbit, &buffer_ms, &trip_ms,
		   &loss_percent) != 4 ||
	    kbit == 0) {
		fputs("usage: uplinks KBIT,BUFFER_MS,TRIP_MS,LOSS_PERCENT "
		      "NAMESPACE_FILE...\n",
		      stderr);
		return 2;
	}
	for (int i = 0; i < node_count; i++) {
		uplinks[i].fd = open_device(argv[2 + i]);
	}
	srand48(getpid());
	report_lateness(0);
	for (;;) {
		forward();
	}
}
