/* SPDX-License-Identifier: Apache-2.0 */
/* The two functions that the C++ runtime of Debian 12 takes from a glibc newer than 2.34.
 * Only the daemon of `make dist` has them, because it contains that runtime for RocksDB. */
#include <dlfcn.h>
#include <errno.h>
#include <link.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/random.h>

/* The shared libraries of the system keep using those of its glibc. */
#define HIDDEN [[gnu::visibility("hidden")]]

/* For std::random_device. Like the function of glibc, it aborts if the kernel refuses. */
HIDDEN uint32_t arc4random(void)
{
	uint32_t value;

	while (getrandom(&value, sizeof value, 0) != sizeof value) {
		if (errno != EINTR) {
			abort();
		}
	}
	return value;
}

struct search {
	uintptr_t address;
	uintptr_t eh_frame;
};

static int examine(struct dl_phdr_info *object, size_t, void *context)
{
	struct search *s = context;
	bool is_inside = false;

	s->eh_frame = 0;
	for (size_t i = 0; i < object->dlpi_phnum; i++) {
		const Elf64_Phdr *segment = &object->dlpi_phdr[i];
		uintptr_t start = object->dlpi_addr + segment->p_vaddr;

		if (segment->p_type == PT_LOAD) {
			is_inside |= s->address - start < segment->p_memsz;
		} else if (segment->p_type == PT_GNU_EH_FRAME) {
			s->eh_frame = start;
		}
	}
	return is_inside;
}

/* For exceptions. The unwinder of libgcc reads only dlfo_eh_frame. */
HIDDEN int _dl_find_object(void *address, struct dl_find_object *result)
{
	struct search s = {.address = (uintptr_t)address};

	if (dl_iterate_phdr(examine, &s) == 0) {
		return -1;
	}
	*result = (struct dl_find_object){.dlfo_eh_frame = (void *)s.eh_frame};
	return 0;
}
