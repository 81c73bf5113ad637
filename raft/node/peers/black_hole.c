/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/node/peers/black_hole.h"

#include <linux/tcp.h> /* the tcp_info of glibc lacks the byte counts */
#include <netinet/in.h>
#include <sys/socket.h>

enum {
	SMALL_BYTES = 536, /* TCP's default segment, which any path carries */
	FAR_BYTES = 16 << 10, /* far more than a handshake and a greeting */
};

struct black_hole_sample black_hole_sample(int socket)
{
	struct tcp_info info = {};
	socklen_t size = sizeof info;
	uint64_t sent, acked;

	if (getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) {
		return (struct black_hole_sample){};
	}
	sent = info.tcpi_bytes_sent - info.tcpi_bytes_retrans;
	acked = info.tcpi_bytes_acked; /* this counts the SYN, too */
	return (struct black_hole_sample){
		.acked_bytes = acked,
		.flight_bytes = sent > acked ? sent - acked : 0,
		.has_gap = info.tcpi_sacked > 0,
	};
}

void black_hole_look(struct black_hole *b, struct black_hole_sample now,
		     bool is_heard)
{
	if (now.acked_bytes != b->acked_bytes) {
		if (now.acked_bytes >= FAR_BYTES) {
			b->age_sweeps = b->stuck_sweeps = 0;
		}
		b->acked_bytes = now.acked_bytes;
	} else if (now.flight_bytes > SMALL_BYTES &&
		   (is_heard || now.has_gap)) {
		if (b->age_sweeps == 0) {
			b->age_sweeps = 1;
		}
		b->stuck_sweeps = b->age_sweeps;
	}
}

void black_hole_sweep(struct black_hole *b)
{
	if (b->age_sweeps - b->stuck_sweeps >= BLACK_HOLE_FORGET_SWEEPS) {
		b->age_sweeps = b->stuck_sweeps = 0;
	} else if (b->age_sweeps > 0) {
		b->age_sweeps++;
	}
}

bool black_hole_is_found(const struct black_hole *b)
{
	return b->stuck_sweeps >= BLACK_HOLE_SWEEPS;
}
