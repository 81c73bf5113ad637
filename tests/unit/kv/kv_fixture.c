/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/kv/kv_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "kv/apply/command.h"
#include "kv/apply/record.h"
#include "kv/status/status.h"
#include "raft/transport/wire.h"
#include "tests/lib/fakes/test_machine.h"

/* Load the checkpoint in the directory `path`. */
static int load_disk(struct kv_fixture *fixture, const char *path,
		     struct memdisk **disk)
{
	int rc = memdisk_load(path, disk);

	if (rc == 0) {
		assert_true(fixture->more_count < KV_FIXTURE_DISKS);
		strcpy(fixture->more[fixture->more_count].path, path);
		fixture->more[fixture->more_count++].disk = *disk;
	}
	return rc;
}

void kv_fixture_seed_level(const struct kv_fixture *fixture,
			   struct store *store)
{
	struct wire_config config = {
		.cluster = {1},
		.level = fixture->level != 0 ? fixture->level : LEVEL_NEWEST,
		.count = 1,
		.members = {{.name = "n1", .id = FAKENODE_SELF}},
	};
	struct buffer members = {};
	struct kv_batch *b;
	uint64_t index;

	if (membership_load(&store->reader, &index, &members) == 0 &&
	    members.size == 0) {
		wire_encode_config(&members, &config);
		b = store->ops->begin(store, nullptr, nullptr);
		membership_stage(b, 0, buffer_bytes(&members));
		assert_int_equal(store->ops->commit(store, b), 0);
	}
	buffer_deinit(&members);
}

static int open_memory(void *context, const char *path, struct store **store,
		       struct buffer *problem)
{
	struct kv_fixture *fixture = context;
	struct memdisk *disk = nullptr;

	if (atomic_load(&fixture->full) > 0) {
		atomic_fetch_sub(&fixture->full, 1);
		return STATUS_NO_SPACE;
	}
	if (fixture->rocks) {
		int rc = store_open_rocksdb(path, store, problem);

		if (rc == 0) {
			kv_fixture_seed_level(fixture, *store);
		}
		return rc;
	}
	for (size_t i = 0; i < fixture->more_count; i++) {
		if (strcmp(fixture->more[i].path, path) == 0) {
			disk = fixture->more[i].disk;
		}
	}
	if (strcmp(strrchr(path, '/'), "/state-1") == 0) {
		disk = fixture->disk;
	}
	if (disk == nullptr) {
		int rc = load_disk(fixture, path, &disk);

		if (rc != 0) {
			buffer_printf(problem, "no state in %s", path);
			return rc;
		}
	}
	fixture->newest = *store = memstore_open(disk);
	kv_fixture_seed_level(fixture, *store);
	memstore_fill(*store, fixture->filled);
	return 0;
}

static int peek_memory(void *context, const char *path, struct store **store,
		       struct buffer *problem)
{
	struct kv_fixture *fixture = context;
	struct memdisk *disk;
	int rc;

	if (fixture->rocks) {
		return store_peek_rocksdb(path, store, problem);
	}
	rc = load_disk(fixture, path, &disk);
	if (rc != 0) {
		return STATUS_CORRUPT;
	}
	fixture->more[fixture->more_count - 1].path[0] =
		0; /* no later lookup finds it */
	*store = memstore_open(disk);
	return 0;
}

static void on_failed(void *, const char *line)
{
	fail_msg("%s", line);
}

int kv_fixture_open(struct kv_fixture *fixture, struct buffer *problem)
{
	struct kv_config config = {
		.name = "n1",
		.data = fixture->directory,
		.timeout_ms = KV_FIXTURE_TIMEOUT,
		.session_ms = KV_FIXTURE_SESSION,
		.machine = &fixture->machine,
		.session_resume = fixture->session_resume,
		.failed = on_failed,
		.is_shutting_down = fixture->is_shutting_down,
	};
	struct kv_backend backend = {
		.store_open = open_memory,
		.store_peek = peek_memory,
		.context = fixture,
		.usage_scan_ms =
			(uint64_t)3600 * 1000, /* tests call usage_scan_run() */
	};

	fakenode_use(&fixture->log);
	return kv_open_on(&config, &backend, &fixture->kv, problem);
}

void GIVEN_OPEN(struct kv_fixture *fixture)
{
	struct buffer problem = {};

	assert_int_equal(kv_fixture_open(fixture, &problem), 0);
	fixture->node = fixture->kv->node;
	buffer_deinit(&problem);
}

void GIVEN_FOLLOWER(struct kv_fixture *fixture)
{
	GIVEN_OPEN(fixture);
	fakenode_role(fixture->node, FAKENODE_OTHER);
	fakenode_route(fixture->node, true);
	fakenode_settle(fixture->node);
	fakenode_commit_entry(fixture->node,
			      command_init_root(bytes_of_text("skip")));
}

void GIVEN_LEADER(struct kv_fixture *fixture)
{
	GIVEN_OPEN(fixture);
	fakenode_role(fixture->node, FAKENODE_SELF);
	fakenode_route(fixture->node, true);
	fakenode_settle(fixture->node);
	fakenode_lease(fixture->node, true);
}

void kv_fixture_close(struct kv_fixture *fixture)
{
	if (fixture->kv != nullptr) {
		fakenode_route(fixture->node, false);
		kv_close(fixture->kv);
		fixture->kv = nullptr;
	}
}

int kv_fixture_setup(void **state)
{
	struct kv_fixture *fixture = calloc(1, sizeof *fixture);

	strcpy(fixture->directory, "/tmp/test_kv.XXXXXX");
	assert_non_null(mkdtemp(fixture->directory));
	fixture->disk = memdisk_new();
	fixture->machine = test_machine_new(&fixture->gc_calls);
	pthread_mutex_init(&fixture->lock, nullptr);
	fakenode_clock(1000000);
	*state = fixture;
	return 0;
}

int kv_fixture_setup_rocks(void **state)
{
	int rc = kv_fixture_setup(state);
	struct kv_fixture *fixture = *state;

	fixture->rocks = true;
	return rc;
}

int kv_fixture_teardown(void **state)
{
	struct kv_fixture *fixture = *state;
	char command[128];

	kv_fixture_close(fixture);
	fakelog_deinit(&fixture->log);
	memdisk_free(fixture->disk);
	for (size_t i = 0; i < fixture->more_count; i++) {
		memdisk_free(fixture->more[i].disk);
	}
	buffer_deinit(&fixture->told);
	pthread_mutex_destroy(&fixture->lock);
	snprintf(command, sizeof command, "rm -rf '%s'", fixture->directory);
	assert_int_equal(system(command), 0);
	free(fixture);
	return 0;
}

/* --- Requests and answers ------------------------------------------------- */

static void on_done(void *context, int status, struct bytes result)
{
	struct waiter *w = context;

	pthread_mutex_lock(&w->fixture->lock);
	buffer_printf(&w->fixture->told, "%s=%s%.*s ", w->name,
		      status == 0 ? "ok:" : status_text(status),
		      (int)result.size, (const char *)result.data);
	pthread_mutex_unlock(&w->fixture->lock);
}

static void on_ready(void *context, int status, bool fell_back)
{
	struct waiter *w = context;

	pthread_mutex_lock(&w->fixture->lock);
	buffer_printf(&w->fixture->told, "%s=%s ", w->name,
		      status != 0 ? status_text(status)
		      : fell_back ? "fell back"
				  : "fresh");
	pthread_mutex_unlock(&w->fixture->lock);
}

void kv_fixture_notified(void *context, uint64_t, struct bytes notification)
{
	struct kv_fixture *fixture = context;

	pthread_mutex_lock(&fixture->lock);
	buffer_printf(&fixture->told, "(%.*s) ", (int)notification.size,
		      (const char *)notification.data);
	pthread_mutex_unlock(&fixture->lock);
}

void kv_fixture_propose(struct kv_fixture *fixture, struct waiter *w,
			const char *name)
{
	*w = (struct waiter){.fixture = fixture, .name = name};
	w->id = kv_propose(fixture->kv, bytes_of_text(name),
			   clock_ms() + KV_FIXTURE_TIMEOUT, on_done, w);
}

void kv_fixture_propose_in(struct kv_fixture *fixture, struct waiter *w,
			   const char *name, uint64_t session,
			   struct kv_saved_result *saved)
{
	*w = (struct waiter){.fixture = fixture, .name = name};
	w->id = kv_enqueue_in(fixture->kv, session, bytes_of_text(name),
			      KV_NO_DEADLINE, on_done, w, saved);
	kv_wake(fixture->kv);
}

void kv_fixture_barrier(struct kv_fixture *fixture, struct waiter *w,
			const char *name, enum kv_reads reads)
{
	*w = (struct waiter){.fixture = fixture, .name = name};
	w->id = kv_barrier(fixture->kv, reads, on_ready, w);
}

void assert_told(struct kv_fixture *fixture, const char *expected)
{
	pthread_mutex_lock(&fixture->lock);
	assert_string_equal(buffer_text(&fixture->told), expected);
	buffer_reset(&fixture->told);
	pthread_mutex_unlock(&fixture->lock);
}

void kv_fixture_done(struct kv_fixture *fixture, const char *name,
		     const char *expected)
{
	struct waiter w;

	kv_fixture_propose(fixture, &w, name);
	fakenode_settle(fixture->node);
	assert_told(fixture, expected);
}

void assert_log(struct kv_fixture *fixture, const char *expected)
{
	struct buffer text = {};

	assert_string_equal(test_machine_log(kv_newest(fixture->kv), &text),
			    expected);
	buffer_deinit(&text);
}

bool kv_fixture_session_usable(struct kv_fixture *fixture)
{
	struct kv_status *status = malloc(sizeof *status);
	bool usable;

	kv_status(fixture->kv, status);
	usable = status->session != 0;
	free(status);
	return usable;
}
