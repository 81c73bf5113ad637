/* SPDX-License-Identifier: Apache-2.0 */
/* map_turns.h - a file that may be mapped for writing has pages on one node at a time.
 *
 * The kernel reports no store, but it asks for each page that it lacks. So a node fills pages
 * only while it holds the turn of the file (fs/tree/lock/turn.h). When another node asks, the
 * holder drops its pages, which writes them back, and passes the turn on. That gives the loads,
 * stores and atomic instructions of all nodes one order. No program takes part in passing a
 * turn, so a turn cannot deadlock with locks or with the turn of another file.
 *
 *   MT1  A node keeps the turn until another one asks or the file is closed. So a map on one
 *        node costs two commits in all.
 *   MT2  A call that changes the content also takes the turn, but only if another node has it.
 *   MT3  A program that uses the file under locks needs no turn, because these write back and
 *        drop the pages (grant_delay.h). locker_guards_maps() guesses who does. Databases with
 *        shared memory need none either, because they run on one node.
 *   MT4  A wait for the turn ends in an outage, and when the holder does not answer. The
 *        request then goes on without the turn, and never fails for lack of it.
 *   MT5  If another node stores into the file while this one has pages without the turn, these
 *        are written back only on the condition of page_copies.h, PC2.
 *
 * Whatever is guessed or has waited too long, no write-back silently replaces a byte that another
 * node has changed (dirty_pages.h). The tree has all that a takeover needs: a daemon assumes
 * that it has pages of each file in whose queue it finds its session.
 *
 * Below FS_LEVEL_UNDO there are no turns. Any thread. */
#ifndef FS_MOUNT_MAPS_MAP_TURNS_H
#define FS_MOUNT_MAPS_MAP_TURNS_H

#include "fs/mount/request/stages.h"

struct map_turns *map_turns_new(struct mount *m);
/* Begin to follow the tree. The handles of the last daemon must have been restored. */
void map_turns_start(struct map_turns *all);
/* End all waits, once the mount is `stopping`. What is still held ends with the session. */
void map_turns_stop(struct map_turns *all);
void map_turns_free(struct map_turns *all); /* after the workers have stopped */

/* A stage of a READ that fills pages. It must not be counted by handles_filling() before that,
 * or each drop would wait for it. */
int map_turns_fill(struct request *r);
/* The stages around a proposal that changes the content of r->ino (MT2). None of them fails. */
int map_turns_before_change(struct request *r);
int map_turns_after_change(struct request *r);
/* n is nullptr if anything may have changed. */
void map_turns_on_notification(struct map_turns *all,
			       const struct fs_notification *n);
/* A handle that may map the file was closed. */
void map_turns_close(struct map_turns *all, uint64_t ino);

#endif
