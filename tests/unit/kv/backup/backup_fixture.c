/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/kv/backup/backup_fixture.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/directory.h"
#include "kv/backup/backup.h"
#include "kv/kv_internal.h"
#include "kv/status/status.h"
#include "tests/lib/deadline.h"
#include "tests/lib/fakes/test_machine.h"

int setup(void **state)
{
	struct core_cluster *w = calloc(1, sizeof *w);

	strcpy(w->home, "/tmp/test_backup.XXXXXX");
	assert_non_null(mkdtemp(w->home));
	w->machine = test_machine_new(nullptr);
	pthread_mutex_init(&w->lock, nullptr);
	pthread_cond_init(&w->changed, nullptr);
	*state = w;
	return 0;
}

int teardown(void **state)
{
	struct core_cluster *w = *state;

	if (w->kv != nullptr) {
		kv_close(w->kv);
	}
	directory_remove(w->home);
	pthread_cond_destroy(&w->changed);
	pthread_mutex_destroy(&w->lock);
	free(w);
	return 0;
}

const char *at(struct core_cluster *w, const char *name)
{
	static char paths[64][128];
	static unsigned turn;

	turn = (turn + 1) % 64;
	(void)snprintf(paths[turn], sizeof paths[turn], "%s/%s", w->home, name);
	return paths[turn];
}

struct kv_config core_cluster_config(struct core_cluster *w, const char *name,
				     const char *data)
{
	return (struct kv_config){
		.name = name,
		.data = at(w, data),
		.timeout_ms = (unsigned)deadline_ms(),
		.session_ms = LIMIT_SESSION_MS,
		.machine = &w->machine,
	};
}

int try_open(struct core_cluster *w, const char *name, const char *data,
	     struct buffer *problem)
{
	struct kv_config config = core_cluster_config(w, name, data);

	return kv_open(&config, &w->kv, problem);
}

void open_node(struct core_cluster *w, const char *name, const char *data)
{
	struct buffer problem = {};

	if (try_open(w, name, data, &problem) != 0) {
		fail_msg("%s", buffer_text(&problem));
	}
	buffer_deinit(&problem);
}

void close_node(struct core_cluster *w)
{
	kv_close(w->kv);
	w->kv = nullptr;
}

void answer(struct core_cluster *w, int status, struct bytes text)
{
	pthread_mutex_lock(&w->lock);
	w->answered++;
	w->status = status;
	snprintf(w->text, sizeof w->text, "%.*s", (int)text.size,
		 (const char *)text.data);
	pthread_cond_broadcast(&w->changed);
	pthread_mutex_unlock(&w->lock);
}

static void on_done(void *context, int status, struct bytes result)
{
	answer(context, status, result);
}

static void on_saved(void *context, int status, const char *text)
{
	answer(context, status, bytes_of_text(text));
}

void await(struct core_cluster *w, unsigned answered)
{
	pthread_mutex_lock(&w->lock);
	while (w->answered < answered) {
		pthread_cond_wait(&w->changed, &w->lock);
	}
	pthread_mutex_unlock(&w->lock);
}

void propose(struct core_cluster *w, const char *operation)
{
	unsigned before = w->answered;

	(void)kv_propose(w->kv, bytes_of_text(operation),
			 clock_ms() + (unsigned)deadline_ms(), on_done, w);
	await(w, before + 1);
	assert_int_equal(w->status, 0);
}

int save(struct core_cluster *w, const char *name)
{
	unsigned before = w->answered;

	kv_backup(w->kv, at(w, name), on_saved, w);
	await(w, before + 1);
	return w->status;
}

void assert_state(struct core_cluster *w, const char *expected)
{
	struct buffer text = {};

	assert_string_equal(test_machine_log(kv_newest(w->kv), &text),
			    expected);
	buffer_deinit(&text);
}

void get_cluster(struct core_cluster *w, char text[33])
{
	struct kv_status *status = malloc(sizeof *status);

	kv_status(w->kv, status);
	strcpy(text, status->cluster);
	assert_int_equal(status->node.member_count, 1);
	assert_string_equal(status->node.members[0].name, status->name);
	free(status);
}

static bool add_one(void *context, const struct session *)
{
	++*(unsigned *)context;
	return true;
}

unsigned sessions(struct core_cluster *w)
{
	unsigned count = 0;

	assert_int_equal(session_each(kv_newest(w->kv), add_one, &count), 0);
	return count;
}

bool there(struct core_cluster *w, const char *name)
{
	return access(at(w, name), F_OK) == 0;
}

void GIVEN_BACKUP(struct core_cluster *w, char cluster[33])
{
	open_node(w, "n1", "d1");
	propose(w, "a");
	propose(w, "b");
	assert_int_equal(save(w, "backup"), 0);
	assert_non_null(strstr(w->text, "saved up to index"));
	get_cluster(w, cluster);
	assert_false(there(w, "d1/saving"));
	propose(w, "c");
}
