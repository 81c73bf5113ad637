/* SPDX-License-Identifier: Apache-2.0 */
/* watchdog.h - tells systemd that the daemon is alive, and has the sentry kill a frozen
 * daemon if systemd does not.
 *
 * Process 1 reads files of the tree for its units, so it may be waiting for the very
 * daemon that it should kill. After the kill, the holder ends that wait,
 * and systemd starts the next daemon.
 *
 *   WD1  The sentry acts only on a unit with WatchdogSec=, and later than systemd would.
 *   WD2  It counts its own turns and not the time, so a machine that was paused or
 *        starved has lost one turn.
 *   WD3  Nothing between two feedings waits for systemd. So if PID 1 hangs for another
 *        reason, that does not get a healthy daemon killed.
 *
 * Without systemd these functions do nothing. One thread at a time. */
#ifndef FS_DAEMON_GUARD_WATCHDOG_H
#define FS_DAEMON_GUARD_WATCHDOG_H

/* Call it in the daemon's process, before the sentry is started. */
void watchdog_init(void);
/* The longest time between two feedings. */
int watchdog_gap_ms(void);
/* The daemon is alive. The first call arms the sentry. */
void watchdog_feed(void);
void watchdog_disarm(void);
/* This one may wait for systemd, because the message must not be lost. */
void watchdog_report_ready(void);
/* Set the line that `systemctl status` shows. It may be called at any time. */
[[gnu::format(printf, 1, 2)]]
void watchdog_set_status(const char *format, ...);

/* In the sentry: watch the daemon until its socket can be read. It may return earlier
 * if there is nothing to watch. */
void watchdog_watch(int socket);

#endif
