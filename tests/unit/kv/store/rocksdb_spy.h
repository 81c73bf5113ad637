/* SPDX-License-Identifier: Apache-2.0 */
/* rocksdb_spy.h - counts what the store asks of RocksDB, and lets writes fail. It
 * takes the place of some functions of the library in the programs that include
 * this header. */
#ifndef TESTS_UNIT_KV_STORE_ROCKSDB_SPY_H
#define TESTS_UNIT_KV_STORE_ROCKSDB_SPY_H

#include <stdatomic.h>

struct rocksdb_spy {
	atomic_uint reads; /* of a key, and iterators */
	atomic_uint steps; /* of iterators */
	atomic_uint writes;
	atomic_uint written_keys;
	atomic_bool is_full; /* each write fails for lack of space */
	/* Called before each write, on its thread; may be nullptr. */
	void (*before_write)(void);
};

extern struct rocksdb_spy rocksdb_spy;

void rocksdb_spy_reset(void);

#endif
