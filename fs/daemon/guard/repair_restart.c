/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/guard/repair_restart.h"

#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "fs/daemon/shutdown.h"

[[noreturn]] static void give_up(const char *what)
{
	log_error("%s: this node stops, because it has been repaired %d times "
		  "in a row; check its disk and its memory, and start it again",
		  what, REPAIRS_MAX);
	log_flush();
	_exit(EXIT_DAMAGED_AGAIN);
}

static void restart(const struct fd_store *s, const char *what, bool is_counted)
{
	struct reexec next = *s->reexec;
	uint64_t now_ms = clock_ms();

	if (now_ms - next.repaired_ms >= REPAIRS_GAP_MS) {
		next.repair_count = 0;
	}
	if (!is_counted && next.repair_count++ >= REPAIRS_MAX) {
		give_up(what);
	}
	next.repaired_ms = now_ms;
	next.cause = REEXEC_RESTART;
	next.stored = s->takes_over || s->is_stored ? fd_store_descriptors(s)
						    : (struct descriptors){};
	log_error("%s: the daemon starts again, to be repaired from its peers",
		  what);
	log_flush();
	log_error("cannot start %s again: %s", next.program,
		  strerror(reexec_exec(&next)));
}

/* Whoever has started the daemon in the background must not learn of a success
 * before there is a mount, and a successor cannot tell them later. */
void repair_restart(const struct fd_store *s, struct daemonize *daemonize,
		    const char *what, bool is_counted)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

	if (!fd_store_allows_successor(s) || shutdown_wait(0)) {
		return;
	}
	pthread_mutex_lock(&lock);
	if (daemonize->in_background && !daemonize->has_reported &&
	    s->is_stored) {
		daemonize_ready(daemonize, "the node is damaged, and is being "
					   "repaired from its peers");
	}
	if (!daemonize->in_background || daemonize->has_reported) {
		restart(s, what, is_counted);
	}
	pthread_mutex_unlock(&lock);
}
