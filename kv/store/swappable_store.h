/* SPDX-License-Identifier: Apache-2.0 */
/* swappable_store.h - a store that passes all calls to another one, which can
 * be replaced while it is being read.
 *
 *   SS1  A call of the reader, a view, a checkpoint or a scrub continues on the
 *        store on which it began.
 *   SS2  What begins after swappable_replace() has returned uses the new store.
 *   SS3  A replaced store is closed, and its directory removed, when nothing
 *        uses it any more. swappable_sweep() does that, never a reader's
 *        thread.
 *   SS4  While nothing reads or writes, the store may be reopened. Calls
 *        that arrive meanwhile wait.
 *
 * It fulfills the contract of store.h. Only the thread that writes may replace
 * the store, and only between two batches. Only one thread at a time may
 * sweep. */
#ifndef KV_STORE_SWAPPABLE_STORE_H
#define KV_STORE_SWAPPABLE_STORE_H

#include "kv/store/store.h"

/* Called when a read of the store in the directory path returned
 * STATUS_CORRUPT, unless the store has been replaced. It runs on the reader's
 * thread and may exit the process. What a scrub finds is left to its caller. */
typedef void (*swappable_damaged)(void *context, const char *path);

/* Return a store that passes its calls to `first`, which is given and lies in
 * the directory path. Closing it closes the store behind it as well. */
struct store *swappable_new(struct store *first, const char *path,
			    swappable_damaged damaged, void *context);
/* Replace the store by `next`, which is given and lies in the directory
 * path. */
void swappable_replace(struct store *front, struct store *next,
		       const char *path);
/* Remove the replaced stores that are no longer used. Return how many remain
 * because they are in use or could not be removed. Those are tried again at the
 * next call and at the next start. */
size_t swappable_sweep(struct store *front);
/* Does the directory of a replaced store still exist? Any thread. */
bool swappable_has_replaced(struct store *front);

#endif
