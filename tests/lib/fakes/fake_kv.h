/* SPDX-License-Identifier: Apache-2.0 */
/* fake_kv.h - kv.h for one node without Raft, network and disk.
 *
 * This is for tests of the layers above kv. A program that links fake_kv.o
 * gets it in place of the real kv. One thread applies proposals, in order, to a
 * store in memory.
 *
 * A unit test opens it with kv_open() and controls it with the functions below,
 * on any thread. A daemon is controlled by its environment:
 *   FAKE_KV_CUT         a path; while it exists, there is no quorum
 *   FAKE_KV_DELAY_MS    how long a commit takes
 *   FAKE_KV_ASYNC       if set, barriers are answered on another thread
 *   FAKE_KV_UNBORN      if set, the machine never gets its first state
 *   FAKE_KV_FAULTS      a path; see fake_kv_faults.h
 *   FAKE_KV_NO_SESSION  a path; while it exists, the node has no session */
#ifndef TESTS_LIB_FAKES_FAKE_KV_H
#define TESTS_LIB_FAKES_FAKE_KV_H

#include "kv/kv.h"

/* From now on there is no quorum. why: what the status says about it. */
void fake_kv_lose_quorum(struct kv *kv, const char *why);
/* From now on, answer all barriers, or all proposals, with this status. */
void fake_kv_refuse_barriers(struct kv *kv, int status);
void fake_kv_refuse_proposals(struct kv *kv, int status);

/* Hold proposals back, or no longer. They are neither applied nor answered
 * meanwhile, unless they are interrupted. */
void fake_kv_hold_proposals(struct kv *kv, bool hold);
/* Wait until exactly `count` proposals are held back. Return false at the
 * deadline. */
bool fake_kv_wait_held(struct kv *kv, size_t count);
size_t fake_kv_held_count(struct kv *kv);
/* Answer the newest or the oldest of them on this thread. It is applied if status
 * is 0. */
void fake_kv_answer_held(struct kv *kv, bool is_newest, int status);

/* Tell the latest watcher that anything may have changed. */
void fake_kv_notify(struct kv *kv);

/* Return how many views are open. */
long fake_kv_views(struct kv *kv);
long fake_kv_opened_views(struct kv *kv); /* ever */

#endif
