/* SPDX-License-Identifier: Apache-2.0 */
/* wal_transaction.h - the SQLite transactions whose frames are kept (wal_frames.h),
 * in memory and in the takeover state.
 *
 *   write lock --> KEEPING --> IN_FLIGHT --> REFUSED --unlock--> freed
 *                   |   ^        |   |
 *                   |   '--------'   '--> freed (WF3)
 *                   '--> freed, if it has no bytes and something else happens
 *
 * A write that finds no transaction is proposed like any other. Each transaction
 * counts as a whole entry against its user, so the list is short. */
#ifndef FS_MOUNT_DATABASE_WAL_TRANSACTION_H
#define FS_MOUNT_DATABASE_WAL_TRANSACTION_H

#include <pthread.h>
#include <sys/queue.h>

#include "fs/mount/database/wal_format.h"
#include "fs/mount/request/mount_internal.h"
#include "fs/tree/tree.h"

/* The write lock, on NAME-shm. */
struct wal_lock {
	uint64_t ino, handle, owner;
};

struct wal_transaction {
	struct mount *mount;
	uint64_t number; /* in the order of their beginnings */
	struct wal_lock lock;
	uint32_t uid;
	uint64_t handle;  /* that has written the frames; 0: none has yet */
	uint64_t process; /* its caller, as an owner of locks */
	struct fs_op op;  /* the write of `bytes`, without its data */
	struct buffer bytes;
	struct wal_cursor cursor;
	bool is_in_flight;
	bool keeps_more; /* after this flight */
	bool has_ended;	 /* it is freed when the flight ends */
	int error;	 /* why the bytes were refused, or 0 */
	uint32_t slot;	 /* in the takeover state */
	struct hard_wait wait;
	LIST_ENTRY(wal_transaction) link;
};

/* The lock comes before those of the locker and of the handles. */
struct wal_transactions {
	pthread_mutex_t lock;
	LIST_HEAD(, wal_transaction) all;
	atomic_uint count; /* these two are read without the lock */
	_Atomic uint64_t last_number;
};

/* For m->wal, while no request is served. */
void wal_transactions_init(struct mount *m);
void wal_transactions_restore(struct mount *m);
void wal_transactions_deinit(struct mount *m);

/* Propose the bytes of t, which the caller has marked as in flight. They take effect
 * only while the write lock holds. m->wal->lock is not held. */
void wal_transaction_send(struct wal_transaction *t);

/* --- m->wal->lock is held -------------------------------------------------- */

/* This does nothing if the user or the node has too many. */
void wal_transaction_begin(struct mount *m, uint64_t ino, struct wal_lock lock,
			   uint32_t uid);
/* Keep more bytes. False: the takeover state cannot store them. */
[[nodiscard]] bool wal_transaction_append(struct wal_transaction *t,
					  struct bytes data);
/* The flight has ended with this errno or 0. This may free t. */
void wal_transaction_settle(struct wal_transaction *t, int error);
/* Free t, now or when its flight ends. */
void wal_transaction_end(struct wal_transaction *t);

#endif
