/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/membership/identity.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/address.h"
#include "base/frame.h"
#include "base/mem.h"
#include "proto/codec.h"
#include "proto/raft.pb.h"

#define FILE_NAME "identity"
#define FILE_NEW "identity.new"
/* The line of I4 begins with this text. Its fifth byte is where a frame has its
 * version. */
#define NEEDS "needs "
enum {
	FILE_KIND = 1,
	LINE_BYTES_MAX = 128,
	FILE_BYTES_MAX = FRAME_HEADER_BYTES + 2 * WIRE_CONFIG_BYTES_MAX + 512
};

void random_bytes(void *data, size_t size)
{
	/* Up to 256 bytes, getrandom() is never short or interrupted. */
	CHECK(size <= 256);
	CHECK(getrandom(data, size, 0) == (ssize_t)size);
}

uint64_t random_id(void)
{
	uint64_t id = 0;

	while (id == 0) {
		random_bytes(&id, sizeof id);
	}
	return id;
}

int identity_lock(const char *directory, int *fd, struct buffer *problem)
{
	CLEANUP(mem_release) char *path = mem_printf("%s/lock", directory);
	int rc = 0;

	*fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (*fd < 0) {
		rc = status_failed(problem, "open", path);
	} else if (flock(*fd, LOCK_EX | LOCK_NB) != 0) {
		rc = status_of_errno(errno);
		if (rc == STATUS_BUSY) {
			buffer_printf(problem, "%s is in use by a running node",
				      directory);
		} else {
			rc = status_failed(problem, "lock", path);
		}
		close(*fd);
		*fd = -1;
	}
	return rc;
}

void identity_make(struct identity *id, const char *name)
{
	CHECK(name_valid(name));
	*id = (struct identity){.self = random_id(), .level = LEVEL_FIRST};
	name_copy(id->name, sizeof id->name, name);
}

void identity_start(struct identity *id, uint64_t now_ms)
{
	id->boot = now_ms > id->boot ? now_ms : id->boot + 1;
}

void identity_found(struct identity *id, struct bytes record,
		    const struct wire_config *founding)
{
	CHECK(!id->founded && record.size <= sizeof id->record);
	id->founded = true;
	id->founding = *founding;
	if (founding->serial > 0) {
		id->pinned = *founding;
	}
	memcpy(id->record, record.data, record.size);
	id->record_size = record.size;
	id->level = founding->level > id->level ? founding->level : id->level;
}

void identity_join(struct identity *id, struct bytes record,
		   const struct wire_config *config)
{
	identity_found(id, record, config);
	id->joined = true;
	id->log_begun = true;
}

const struct wire_member *identity_find(const struct wire_member *members,
					size_t count, const char *name)
{
	for (size_t i = 0; i < count; i++) {
		if (strcmp(members[i].name, name) == 0) {
			return &members[i];
		}
	}
	return nullptr;
}

const struct wire_member *identity_member(const struct wire_config *founding,
					  const char *name)
{
	return identity_find(founding->members, founding->count, name);
}

/* --- The file ------------------------------------------------------------- */

static int decode(struct bytes body, struct identity *id)
{
	raft_Identity message = raft_Identity_init_zero;
	pb_istream_t stream = pb_istream_from_buffer(body.data, body.size);
	struct wire_config founding;
	struct bytes record;
	struct codec_slice pinned;
	const struct wire_member *self;

	codec_take(&message.pinned, &pinned, body);
	if (!pb_decode(&stream, raft_Identity_fields, &message) ||
	    !name_valid(message.name) || message.id == 0 || message.boot == 0) {
		return STATUS_CORRUPT;
	}
	message.level &= ~(uint32_t)LEVEL_ENCRYPTED;
	*id = (struct identity){
		.self = message.id,
		.boot = message.boot,
		.level = message.level > LEVEL_FIRST ? message.level
						     : LEVEL_FIRST,
	};
	name_copy(id->name, sizeof id->name, message.name);
	record = bytes_of(message.founding.bytes, message.founding.size);
	if (record.size == 0) {
		return message.log_begun ? STATUS_CORRUPT : 0;
	}
	if (wire_decode_config(record, &founding) != 0) {
		return STATUS_CORRUPT;
	}
	self = identity_member(&founding, id->name);
	if (!message.joined && (self == nullptr || self->id != id->self)) {
		return STATUS_CORRUPT;
	}
	identity_found(id, record, &founding);
	id->log_begun = message.log_begun;
	id->joined = message.joined;
	if (pinned.found.size > 0 &&
	    wire_decode_config(pinned.found, &id->pinned) != 0) {
		return STATUS_CORRUPT;
	}
	return 0;
}

/* Remove the line of I4 from the front of the file. The line is empty if there
 * is none. STATUS_CORRUPT: it has no end. */
static int take_line(struct bytes *file, char line[LINE_BYTES_MAX])
{
	const size_t most =
		file->size < LINE_BYTES_MAX ? file->size : LINE_BYTES_MAX;
	const uint8_t *end;
	size_t size;

	line[0] = 0;
	if (file->size < strlen(NEEDS) ||
	    memcmp(file->data, NEEDS, strlen(NEEDS)) != 0) {
		return 0;
	}
	end = memchr(file->data, '\n', most);
	if (end == nullptr) {
		return STATUS_CORRUPT;
	}
	size = (size_t)(end - file->data);
	memcpy(line, file->data, size);
	line[size] = 0;
	*file = bytes_of(end + 1, file->size - size - 1);
	return 0;
}

static int parse(struct bytes file, struct identity *id)
{
	struct frame frame;
	int rc = frame_parse_file(file, &frame);

	if (rc == 0 && frame.kind != FILE_KIND) {
		return STATUS_CORRUPT;
	}
	return rc == 0 ? decode(frame.body, id) : rc;
}

int identity_load(struct disk *disk, uint32_t newest, struct identity *id,
		  struct buffer *problem)
{
	uint8_t data[FILE_BYTES_MAX];
	char line[LINE_BYTES_MAX] = "";
	struct bytes file;
	size_t size = 0;
	int rc = disk_read_file(disk, FILE_NAME, data, sizeof data, &size);

	if (rc == STATUS_NOT_FOUND) {
		return rc;
	}
	file = bytes_of(data, size);
	if (rc == 0) {
		rc = take_line(&file, line);
	}
	if (rc == 0) {
		rc = parse(file, id);
	}
	if (rc == 0 && id->level > newest) {
		buffer_printf(problem,
			      "this raftfs, " RAFTFS_VERSION
			      ", is too old: %s is needed for the data",
			      line + strlen(NEEDS));
		return STATUS_VERSION;
	}
	if (rc == STATUS_CORRUPT) {
		buffer_printf(problem, "the file %s is damaged", FILE_NAME);
	} else if (rc != 0) {
		buffer_printf(problem, "cannot read the file %s: %s", FILE_NAME,
			      disk_status_text(rc));
	}
	return rc;
}

static void encode(struct buffer *out, const struct identity *id)
{
	raft_Identity message = raft_Identity_init_zero;
	CLEANUP(buffer_deinit) struct buffer pinned = {};
	struct bytes pinned_bytes;
	size_t start;

	/* A file with pins is refused by builds without TLS (I5). */
	if (id->pinned.serial > 0) {
		buffer_printf(out, NEEDS);
		level_needs(id->level > LEVEL_TLS ? id->level : LEVEL_TLS, out);
		buffer_printf(out, " with TLS\n");
		message.level = id->level | LEVEL_ENCRYPTED;
		wire_encode_config(&pinned, &id->pinned);
		pinned_bytes = buffer_bytes(&pinned);
		codec_give(&message.pinned, &pinned_bytes);
	} else if (id->level > LEVEL_FIRST) {
		/* The first line names the release that is needed (I4). */
		buffer_printf(out, NEEDS);
		level_needs(id->level, out);
		buffer_printf(out, "\n");
		message.level = id->level;
	}
	start = frame_begin(out);
	name_copy(message.name, sizeof message.name, id->name);
	message.id = id->self;
	message.boot = id->boot;
	message.log_begun = id->log_begun;
	message.joined = id->joined;
	message.founding.size = (pb_size_t)id->record_size;
	memcpy(message.founding.bytes, id->record, id->record_size);

	codec_encode(out, raft_Identity_fields, &message, FILE_BYTES_MAX);
	frame_seal(out, start, FILE_KIND, 0);
	CHECK(out->size <= FILE_BYTES_MAX);
}

int identity_save(struct disk *disk, const struct identity *id,
		  struct buffer *problem)
{
	CLEANUP(buffer_deinit) struct buffer data = {};
	int rc;

	CHECK(id->self != 0 && id->boot != 0);
	encode(&data, id);
	rc = disk_replace(disk, FILE_NAME, FILE_NEW, buffer_bytes(&data));
	if (rc != 0) {
		buffer_printf(problem, "cannot write the file %s: %s",
			      FILE_NAME, disk_status_text(rc));
	}
	return rc;
}
