/* SPDX-License-Identifier: Apache-2.0 */
/* fields.h - compares a struct before and after a takeover, field by field. */
#ifndef TESTS_LIB_FIELDS_H
#define TESTS_LIB_FIELDS_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

enum field_fate {
	SAVED,	  /* it has its old value */
	CAUTIOUS, /* it has the value that assumes least */
	REBUILT,  /* it only organizes the daemon's memory, as a link does */
};

struct field {
	const char *name;
	size_t pos, size;
	enum field_fate fate;
};

#define FIELD_OF(type, name, fate)                                             \
	{#name, offsetof(type, name), sizeof(typeof(((type *)0)->name)), fate}

/* Set the bytes of all fields, but not the padding. Only GCC can tell them apart. */
#if __has_builtin(__builtin_clear_padding)
#define FIELDS_FILL(object)                                                    \
	(memset(object, 0xff, sizeof *(object)),                               \
	 __builtin_clear_padding(object))
#else
#define FIELDS_FILL(object) (memset(object, 0, sizeof *(object)), skip())
#endif

/* `filled` comes from FIELDS_FILL(), and is overwritten. */
static inline void fields_assert_complete(const struct field *fields,
					  size_t count, void *filled,
					  size_t size)
{
	char *bytes = filled;

	for (size_t i = 0; i < count; i++) {
		memset(bytes + fields[i].pos, 0, fields[i].size);
	}
	for (size_t pos = 0; pos < size; pos++) {
		if (bytes[pos] != 0) {
			fail_msg("the field at byte %zu is neither saved nor "
				 "cautious",
				 pos);
		}
	}
}

/* `cautious` has the cautious values, and zeros otherwise. `before` must differ from it in each
 * field, or the comparison would prove nothing. */
static inline void fields_assert_restored(const struct field *fields,
					  size_t count, const void *before,
					  const void *cautious,
					  const void *after)
{
	for (const struct field *f = fields; f < fields + count; f++) {
		const char *old = (const char *)before + f->pos;
		const char *least = (const char *)cautious + f->pos;

		if (f->fate == REBUILT) {
			continue;
		}
		if (memcmp(old, least, f->size) == 0) {
			fail_msg("the test gives %s no value", f->name);
		}
		if (memcmp((const char *)after + f->pos,
			   f->fate == SAVED ? old : least, f->size) != 0) {
			fail_msg("%s has a wrong value after the takeover",
				 f->name);
		}
	}
}

#endif
