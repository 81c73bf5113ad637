/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/handle/generated_file.h"

#include <sys/param.h>
#include <time.h>
#include <unistd.h>
#include <uthash.h>

#include "base/check.h"
#include "base/mem.h"
#include "fs/status/local/holdings.h"

enum { COST_BYTES_MIN = 4096 }; /* the smallest size of a page */
static_assert(2 * (LIMIT_STATUS_BYTES + LIMIT_STATUS_USER_BYTES) /
			      COST_BYTES_MIN <=
		      TAKEOVER_STATE_TEXTS_MAX,
	      "open status files cannot prevent a takeover");

struct open_generated_file {
	uint64_t id;
	struct generated_file *file;
	uint32_t slot;
	uint32_t uid;
	UT_hash_handle hh;
};

/* The content is the attachment. */
struct open_file_record {
	uint64_t id, node;
	int64_t made_ns;
	uint64_t uid;
};

/* A text takes at least a page of the takeover state, which has up to 64 KiB on
 * arm64. */
static uint64_t cost_of(const struct generated_file *file)
{
	return MAX(file->content.size, (size_t)getpagesize());
}

static void add_open(struct generated_files *g, struct generated_file *file,
		     uint64_t id, uint32_t slot, uint32_t uid)
{
	struct open_generated_file *opened = mem_zalloc(sizeof *opened);

	*opened = (struct open_generated_file){
		.id = id, .file = file, .slot = slot, .uid = uid};
	pthread_mutex_lock(&g->lock);
	HASH_ADD(hh, g->open, id, sizeof opened->id, opened);
	pthread_mutex_unlock(&g->lock);
}

static void restore(struct generated_files *g)
{
	const struct open_file_record *record;
	uint32_t slot = 0;

	while ((record = takeover_state_next(g->takeover_state,
					     TAKEOVER_STATE_TEXTS, &slot)) !=
	       nullptr) {
		struct buffer content = {};
		struct generated_file *file;

		takeover_state_attachment(g->takeover_state,
					  TAKEOVER_STATE_TEXTS, slot, &content);
		file = generated_files_add(g, record->node, &content);
		file->made_ns = record->made_ns;
		holding_add(HOLDING_STATUS_BYTES, (uint32_t)record->uid,
			    cost_of(file));
		add_open(g, file, record->id, slot, (uint32_t)record->uid);
	}
}

void generated_files_init(struct generated_files *g,
			  struct takeover_state *takeover_state)
{
	*g = (struct generated_files){.takeover_state = takeover_state};
	pthread_mutex_init(&g->lock, nullptr);
	TAILQ_INIT(&g->all);
	holding_set_limits(HOLDING_STATUS_BYTES,
			   (struct holding_limits){LIMIT_STATUS_BYTES,
						   LIMIT_STATUS_USER_BYTES,
						   LIMIT_STATUS_RESERVE_BYTES});
	if (takeover_state != nullptr) {
		restore(g);
	}
}

static void file_free(struct generated_files *g, struct generated_file *file)
{
	TAILQ_REMOVE(&g->all, file, link);
	buffer_deinit(&file->content);
	mem_free(file);
}

void generated_files_deinit(struct generated_files *g)
{
	struct generated_file *file;

	while (g->open != nullptr) {
		generated_files_close(g, g->open->id);
	}
	while ((file = TAILQ_FIRST(&g->all)) != nullptr) {
		file_free(g, file);
	}
	pthread_mutex_destroy(&g->lock);
}

struct generated_file *generated_files_add(struct generated_files *g,
					   uint64_t node,
					   struct buffer *content)
{
	struct generated_file *file = mem_zalloc(sizeof *file);
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);
	file->node = node;
	file->content = *content;
	*content = (struct buffer){};
	file->made_ns = (int64_t)now.tv_sec * 1000000000 + now.tv_nsec;
	file->users = 1;
	pthread_mutex_lock(&g->lock);
	TAILQ_INSERT_HEAD(&g->all, file, link);
	pthread_mutex_unlock(&g->lock);
	return file;
}

struct generated_file *generated_files_use(struct generated_files *g,
					   uint64_t node, int64_t oldest_ns)
{
	struct generated_file *file;

	pthread_mutex_lock(&g->lock);
	TAILQ_FOREACH (file, &g->all, link) {
		if (file->node == node) {
			break;
		}
	}
	if (file != nullptr && file->made_ns < oldest_ns) {
		file = nullptr;
	}
	if (file != nullptr) {
		g->idle -= file->users == 0 ? 1 : 0;
		file->users++;
	}
	pthread_mutex_unlock(&g->lock);
	return file;
}

/* Free the oldest file without users. The lock is held. */
static void forget_oldest(struct generated_files *g)
{
	struct generated_file *file;

	TAILQ_FOREACH_REVERSE(file, &g->all, generated_file_queue, link)
	{
		if (file->users == 0) {
			g->idle--;
			file_free(g, file);
			return;
		}
	}
}

void generated_files_unuse(struct generated_files *g,
			   struct generated_file *file)
{
	pthread_mutex_lock(&g->lock);
	CHECK(file->users > 0);
	file->users--;
	if (file->users == 0) {
		g->idle++;
		if (g->idle > GENERATED_FILES_IDLE) {
			forget_oldest(g);
		}
	}
	pthread_mutex_unlock(&g->lock);
}

bool generated_files_open(struct generated_files *g,
			  struct generated_file *file, uint64_t id,
			  uint32_t uid)
{
	struct open_file_record record = {id, file->node, file->made_ns, uid};
	uint32_t slot = 0;

	if (!holding_take(HOLDING_STATUS_BYTES, uid, cost_of(file))) {
		return false;
	}
	(void)takeover_state_add(g->takeover_state, TAKEOVER_STATE_TEXTS, &slot,
				 bytes_of(&record, sizeof record),
				 buffer_bytes(&file->content));
	add_open(g, file, id, slot, uid);
	return true;
}

const struct generated_file *generated_files_get(struct generated_files *g,
						 uint64_t id)
{
	struct open_generated_file *opened;

	pthread_mutex_lock(&g->lock);
	HASH_FIND(hh, g->open, &id, sizeof id, opened);
	pthread_mutex_unlock(&g->lock);
	CHECK(opened != nullptr);
	return opened->file;
}

void generated_files_close(struct generated_files *g, uint64_t id)
{
	struct open_generated_file *opened;

	pthread_mutex_lock(&g->lock);
	HASH_FIND(hh, g->open, &id, sizeof id, opened);
	if (opened != nullptr) {
		HASH_DEL(g->open, opened);
	}
	pthread_mutex_unlock(&g->lock);
	if (opened != nullptr) {
		takeover_state_remove(g->takeover_state, TAKEOVER_STATE_TEXTS,
				      opened->slot);
		holding_release(HOLDING_STATUS_BYTES, opened->uid,
				cost_of(opened->file));
		generated_files_unuse(g, opened->file);
		mem_free(opened);
	}
}
