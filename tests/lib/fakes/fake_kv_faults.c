/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/lib/fakes/fake_kv_faults.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/status.h"

static struct fake_kv_faults none;
static struct fake_kv_faults *faults = &none;

static void map_file(void)
{
	const char *path = getenv("FAKE_KV_FAULTS");
	int fd;

	if (path == nullptr) {
		return;
	}
	fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	CHECK(fd >= 0 && ftruncate(fd, sizeof *faults) == 0);
	faults = mmap(nullptr, sizeof *faults, PROT_READ | PROT_WRITE,
		      MAP_SHARED, fd, 0);
	CHECK(faults != MAP_FAILED);
	close(fd);
}

struct fake_kv_faults *fake_kv_faults(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, map_file);
	return faults;
}

bool fake_kv_fault_hits(struct fake_kv_fault *f)
{
	int number = ++f->count;

	return number <= f->last && number >= f->first;
}

static struct kv_reader *inner_of(struct kv_reader *r)
{
	return CONTAINER_OF(r, struct fake_kv_view, view.reader)->inner;
}

static int get(struct kv_reader *r, struct bytes key, struct buffer *value)
{
	return fake_kv_fault_hits(&fake_kv_faults()->reads)
		       ? STATUS_IO
		       : kv_get(inner_of(r), key, value);
}

static int scan(struct kv_reader *r, struct bytes from, struct bytes prefix,
		kv_visit visit, void *context)
{
	return fake_kv_fault_hits(&fake_kv_faults()->reads)
		       ? STATUS_IO
		       : kv_scan(inner_of(r), from, prefix, visit, context);
}

struct fake_kv_view fake_kv_view_of(struct kv_reader *inner)
{
	static const struct kv_reader_ops ops = {.get = get, .scan = scan};

	return (struct fake_kv_view){.view.reader.ops = &ops, .inner = inner};
}
