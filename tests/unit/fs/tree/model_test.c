/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: in a random history, the tree answers every operation as a simple
 * model of POSIX does. Both hold the same names, attributes and bytes. */
#include <errno.h>
#include <stddef.h>

#include "tests/lib/models/treegen.h"
#include "tests/lib/models/treemodel.h"
#include "tests/lib/unit.h"

/* Chunks end at 8 MiB. */
constexpr uint64_t FILE_BYTES = 12ULL << 20;

/* Counts how often each errno has occurred. */
static unsigned seen[256];

static void run(uint32_t level, uint64_t seed, uint64_t size_max,
		unsigned count)
{
	struct tree_fixture k;
	struct treegen g;
	struct model *m;

	fixture_open(&k);
	k.batch_size = 100;
	k.level = level;
	treegen_init(&g, seed, size_max);
	g.has_quotas = level >= FS_LEVEL_QUOTAS;
	g.has_empties = level >= FS_LEVEL_EMPTYING;
	m = model_new(&k, FILE_BYTES, 70);
	for (unsigned i = 1; i <= count; i++) {
		struct fs_op op = treegen_next(&g);

		model_apply(m, &op);
		seen[k.result.error]++;
		treegen_learn(&g, &op, &k.result);
		if (i % 1000 == 0) {
			model_compare(m);
			assert_sound(&k);
		}
		if (i % 3000 == 0) {
			fixture_restart(&k);
		}
	}
	model_free(m);
	treegen_deinit(&g);
	fixture_close(&k);
}

TEST(small_files_and_many_names_agree_with_the_model)
{
	run(1, 1, 6000, 12000);
	run(FS_LEVEL_CONDITIONS, 2, 6000, 12000);
	run(FS_LEVEL_QUOTAS, 4, 6000, 12000);
	run(FS_LEVEL_EMPTYING, 6, 6000, 18000);
}

TEST(large_files_agree_with_the_model)
{
	run(1, 3, FILE_BYTES + 3000000, 8000);
}

/* This shows that the random histories were varied enough. */
TEST(every_outcome_has_come_up)
{
	static const int errors[] = {EPERM,  ENOENT,   EEXIST,	  ENOTDIR,
				     EISDIR, EINVAL,   EFBIG,	  ENOSPC,
				     EBUSY,  ESTALE,   ENOTEMPTY, ELOOP,
				     EXDEV,  ECANCELED};

	assert_true(seen[0] > 8000);
	for (size_t i = 0; i < COUNT_OF(errors); i++) {
		assert_true(seen[errors[i]] > 0);
	}
}
