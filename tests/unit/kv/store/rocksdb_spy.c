/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/kv/store/rocksdb_spy.h"

#include <dlfcn.h>
#include <rocksdb/c.h>
#include <string.h>

#define REAL(name) (__extension__(typeof(&(name))) dlsym(RTLD_NEXT, #name))

struct rocksdb_spy rocksdb_spy;

void rocksdb_spy_reset(void)
{
	memset(&rocksdb_spy, 0, sizeof rocksdb_spy);
}

rocksdb_pinnableslice_t *rocksdb_get_pinned(rocksdb_t *db,
					    const rocksdb_readoptions_t *read,
					    const char *key, size_t size,
					    char **error)
{
	rocksdb_spy.reads++;
	return REAL(rocksdb_get_pinned)(db, read, key, size, error);
}

rocksdb_iterator_t *rocksdb_create_iterator(rocksdb_t *db,
					    const rocksdb_readoptions_t *read)
{
	rocksdb_spy.reads++;
	return REAL(rocksdb_create_iterator)(db, read);
}

void rocksdb_iter_next(rocksdb_iterator_t *i)
{
	rocksdb_spy.steps++;
	REAL(rocksdb_iter_next)(i);
}

void rocksdb_write(rocksdb_t *db, const rocksdb_writeoptions_t *write,
		   rocksdb_writebatch_t *batch, char **error)
{
	if (rocksdb_spy.before_write != nullptr) {
		rocksdb_spy.before_write();
	}
	if (rocksdb_spy.is_full) {
		*error = strdup("IO error: No space left on device");
		return;
	}
	rocksdb_spy.writes++;
	rocksdb_spy.written_keys += (unsigned)rocksdb_writebatch_count(batch);
	REAL(rocksdb_write)(db, write, batch, error);
}
