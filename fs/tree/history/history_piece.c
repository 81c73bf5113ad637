/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/history/history_piece.h"

#include <string.h>
#include <sys/param.h>

#include "fs/tree/content/block.h"
#include "fs/tree/history/history_minor.h"
#include "fs/tree/history/history_owner.h"

/* A block of a small file is copied so often in a minute, because some editors save in
 * place. */
enum { SMALL_COPIES_MAX = 1 + HISTORY_MINOR_FEW };

static const struct bytes nothing;

/* Which versions need the present state of a block or a chunk? */
enum need { NEED_NONE, NEED_MINOR, NEED_MAJOR };

/* A piece that may be due. */
struct due {
	const struct inode *inode;
	struct key key;
	struct bytes object;
	struct chain chain; /* of the piece */
	enum need need;
};

/* --- The file ------------------------------------------------------------- */

struct minor_search {
	struct history_file *file;
	int rc;
};

static bool on_minor(void *context, struct bytes, struct bytes value)
{
	struct minor_search *s = context;
	struct chain *chain = &s->file->chain;
	CLEANUP(buffer_deinit) struct buffer body = {};
	struct version version;

	s->rc = history_record_decode(value, &version, sizeof version, &body);
	if (s->rc == 0 && body.size > 0) {
		s->file->has_minor = true;
		chain->minor_id_end =
			chain->count > 0 ? chain->minor_id_end : version.id_end;
	}
	return s->rc == 0 && !(s->file->has_minor && chain->count > 0);
}

/* Look for minor versions with a body since the newest major one. A file without a chain has
 * only these to tell which chunks they need. The last one decides, and a busy file has that in the
 * newest revision. A scan costs far more than that look-up. */
static int find_minors(struct history *h, struct bytes object)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct minor_search s = {.file = &h->file};
	struct history_key key;
	struct bytes from = history_key_version(&key, HISTORY_MINOR_VERSION,
						object, h->summary.newest);
	int rc = record_get(h->c->r, from, 1, &value, -ENOENT);

	if (rc == 0) {
		(void)on_minor(&s, from, buffer_bytes(&value));
		rc = s.rc;
	}
	if (record_failed(rc) || h->file.has_minor) {
		return rc;
	}
	from = history_key_version(&key, HISTORY_MINOR_VERSION, object,
				   h->file.chain.newest);
	rc = kv_scan(h->c->r, from,
		     bytes_of(from.data, from.size - sizeof(uint64_t)),
		     on_minor, &s);
	return rc != 0 ? record_error(rc) : s.rc;
}

/* Save the version of the inode that is due, and fill in h->file. -ENOENT: no version
 * needs its content. */
static int open_file(struct history *h, const struct inode *inode)
{
	struct history_file *f;
	struct key key;
	struct bytes object = key_number(&key, KEY_INODE, inode->attr.ino);
	int rc = 0;

	if (h == nullptr || !history_is_at_level_undo(h)) {
		return -ENOENT;
	}
	f = &h->file;
	if (f->ino != inode->attr.ino) {
		*f = (struct history_file){.ino = inode->attr.ino};
		rc = inode->attr.nlink == 0 ? history_load(h)
					    : history_keep(h, object, nothing);
		if (rc != 0 || f->ino >= h->summary.first_ino ||
		    h->summary.oldest > h->summary.newest) {
			return rc != 0 ? rc : -ENOENT;
		}
		rc = history_chain_get(h->c->r, object, &f->chain);
		if (f->chain.newest < h->summary.oldest) {
			f->chain = (struct chain){};
		}
		if (rc == 0 && h->summary.newest >= h->summary.minor_first &&
		    (f->chain.count == 0 || f->chain.minor_count > 0)) {
			rc = find_minors(h, object);
		}
	}
	return record_failed(rc)			   ? rc
	       : f->chain.pieces_from != 0 || f->has_minor ? 0
							   : -ENOENT;
}

static bool is_lost(const struct history_file *f)
{
	return f->chain.count > 0 && f->chain.lost_through >= f->chain.newest;
}

/* Record that the major versions up to `revision`, or only the minor ones, lack a piece. */
static int record_loss(struct history *h, uint64_t ino, uint64_t revision,
		       enum need need)
{
	struct key key;
	struct bytes object = key_number(&key, KEY_INODE, ino);
	struct chain chain;
	uint64_t *through = need == NEED_MAJOR ? &chain.lost_through
					       : &chain.minor_lost_through;
	int rc = history_chain_get(h->c->r, object, &chain);

	if (rc == 0 && chain.count > 0 && *through < revision) {
		*through = revision;
		history_chain_put(h->b, object, &chain);
	}
	if (h->file.ino == ino) {
		h->file.chain.lost_through = chain.lost_through;
	}
	return rc;
}

/* PC3. The minor versions after this revision lack a piece. */
static int add_gap(struct history *h, uint64_t after)
{
	struct key key;
	struct bytes object =
		history_piece_key(&key, h->file.ino, 0, HISTORY_PIECE_GAP);
	struct version gap = {.revision = h->summary.newest, .previous = after};
	struct version known;
	int rc = history_minor_at(h->c->r, object, gap.revision, &known,
				  nullptr);

	h->summary.thinned[HISTORY_SECONDS] = gap.revision;
	if (rc == 0 && after < known.previous) {
		history_version_put(h->b, HISTORY_MINOR_VERSION, object, &gap,
				    nothing);
	}
	return rc == -ENOENT ? history_minor_add(h, object, &gap, nothing) : rc;
}

/* Give up the versions that need a piece. */
static int lose(struct history *h, enum need need)
{
	if (need == NEED_MAJOR) {
		return record_loss(h, h->file.ino, h->summary.newest, need);
	}
	h->file.has_minor = false;
	return add_gap(h, 0);
}

/* Which versions can have the chunk `id`? */
static enum need need_of_chunk(const struct history *h, uint64_t id)
{
	const struct history_file *f = &h->file;

	if (f->chain.pieces_from != 0 && id < f->chain.id_end) {
		return NEED_MAJOR;
	}
	return f->has_minor && id < f->chain.minor_id_end ? NEED_MINOR
							  : NEED_NONE;
}

/* --- One piece ------------------------------------------------------------ */

/* Lower d->need if the piece has been saved since the newest major version, or in this
 * interval. -ENOENT: nothing is to be saved. */
static int check_due(struct history *h, struct due *d)
{
	const struct history_file *f = &h->file;
	int rc;

	if (d->need == NEED_NONE) {
		return -ENOENT;
	}
	if (is_lost(f)) {
		rc = f->chain.lost_through < h->summary.newest
			     ? lose(h, NEED_MAJOR)
			     : 0;
		return rc != 0 ? rc : -ENOENT;
	}
	rc = f->chain.count > 0
		     ? history_chain_get(h->c->r, d->object, &d->chain)
		     : 0;
	if (rc != 0 ||
	    (d->need == NEED_MAJOR && d->chain.newest < f->chain.newest)) {
		return rc;
	}
	d->need = NEED_MINOR;
	if (!f->has_minor || d->chain.newest == h->summary.newest) {
		return -ENOENT;
	}
	rc = history_minor_at(h->c->r, d->object, h->summary.newest,
			      &(struct version){}, nullptr);
	return rc == -ENOENT ? 0 : rc != 0 ? rc : -ENOENT;
}

static int save_major(struct history *h, struct due *d,
		      const struct piece *piece, struct bytes body)
{
	uint64_t cost = history_version_cost(d->object, body.size) +
			piece->chunk.stored;
	uint64_t place = history_add_version(h, d->object, &d->chain, body, 0);
	struct history_key key;
	int rc = 0;

	h->summary.bytes += piece->chunk.stored;
	if (piece->is_large) {
		history_record_put(h->b,
				   history_key_number(&key, HISTORY_LARGE_QUEUE,
						      place),
				   nullptr, 0, nothing);
		h->summary.large_bytes += cost;
	} else {
		rc = history_owner_add(h, history_owner_of(&d->inode->attr),
				       place, cost);
	}
	return rc != 0 ? rc : history_thin(h, d->object, &d->chain);
}

static int save(struct history *h, struct due *d, struct piece piece)
{
	CLEANUP(buffer_deinit) struct buffer body = {};

	piece.is_large = d->need == NEED_MAJOR &&
			 MAX(h->file.chain.size, piece.chunk.stored) >
				 LIMIT_HISTORY_SMALL_BYTES;
	history_piece_encode(&piece, &body);
	return d->need == NEED_MAJOR
		       ? save_major(h, d, &piece, buffer_bytes(&body))
		       : history_minor_add(
				 h, d->object,
				 &(struct version){.revision =
							   h->summary.newest},
				 buffer_bytes(&body));
}

/* --- Blocks --------------------------------------------------------------- */

struct ration {
	unsigned left_count;
	uint64_t last; /* the revision of the last copy */
};

static bool on_copy(void *context, struct bytes key, struct bytes)
{
	struct ration *ration = context;

	ration->last = get_be64(key.data + key.size - sizeof ration->last);
	return --ration->left_count > 0;
}

/* PC3. -ENOENT: a gap takes the place of a minor copy. */
static int ration_copies(struct history *h, const struct due *d)
{
	const struct history_summary *s = &h->summary;
	bool has_major = d->chain.newest >= s->minute.first;
	unsigned count_max = d->inode->attr.size > LIMIT_HISTORY_SMALL_BYTES
				     ? 1
				     : SMALL_COPIES_MAX;
	struct ration ration = {count_max - has_major,
				has_major ? d->chain.newest
					  : s->minute.first - 1};
	struct history_key key;
	struct bytes from = history_key_version(&key, HISTORY_MINOR_VERSION,
						d->object, ration.last + 1);
	int rc = 0;

	if (d->inode->attr.nlink == 0) {
		rc = lose(h, NEED_MINOR);
		return rc != 0 ? rc : -ENOENT;
	}
	if (ration.left_count > 0) {
		rc = record_error(kv_scan(
			h->c->r, from,
			bytes_of(from.data, from.size - sizeof ration.last),
			on_copy, &ration));
	}
	if (rc != 0 || ration.left_count > 0) {
		return rc;
	}
	rc = add_gap(h, ration.last);
	return rc != 0 ? rc : -ENOENT;
}

static int keep_block(struct history *h, const struct inode *inode, uint64_t id,
		      uint64_t number, bool is_bounded)
{
	uint64_t offset = number * LIMIT_BLOCK_BYTES;
	struct due d = {.inode = inode};
	CLEANUP(buffer_deinit) struct buffer block = {};
	int rc = offset < inode->attr.size ? open_file(h, inode) : -ENOENT;

	if (rc != 0) {
		return rc;
	}
	d.object = history_piece_key(&d.key, inode->attr.ino, id,
				     number % CHUNK_BLOCKS);
	d.need = need_of_chunk(h, id);
	if (d.need == NEED_MAJOR && offset >= h->file.chain.size) {
		d.need = NEED_MINOR;
	}
	rc = check_due(h, &d);
	if (rc == 0 && d.need == NEED_MINOR) {
		rc = ration_copies(h, &d);
	}
	if (rc == 0) {
		rc = block_get(h->c->r, &(struct chunk){.id = id},
			       number % CHUNK_BLOCKS, &block);
	}
	return rc != 0 ? rc
	       : is_bounded && !history_share_allows_copy(h, inode, block.size)
		       ? lose(h, d.need)
		       : save(h, &d,
			      (struct piece){.block = buffer_bytes(&block)});
}

/* The write stages the block anyway, so the copy at most doubles its work. */
void history_piece_before_write(struct change *c, const struct inode *inode,
				uint64_t id, uint64_t number)
{
	change_keep_failure(c,
			    keep_block(c->history, inode, id, number, false));
}

void history_piece_before_cut(struct change *c, const struct inode *inode,
			      uint64_t id, uint64_t number)
{
	change_keep_failure(c, keep_block(c->history, inode, id, number, true));
}

/* --- Chunks --------------------------------------------------------------- */

/* piece.chunk leaves the file or, if its id is 0, one arrives. -ENOENT: it was not saved. */
static int keep_chunk(struct history *h, const struct inode *inode, uint64_t n,
		      struct piece piece)
{
	struct due d = {.inode = inode};
	int rc = open_file(h, inode);

	if (rc == 0) {
		d.object = history_piece_key(&d.key, inode->attr.ino, 0, n);
		d.need = need_of_chunk(h, piece.chunk.id);
		rc = check_due(h, &d);
	}
	/* A minor version tells a later chunk by its id. */
	return rc != 0 ? rc
	       : d.need == NEED_MINOR && piece.chunk.id == 0
		       ? -ENOENT
		       : save(h, &d, piece);
}

/* The record of an inode tells whether it has chunk 0. */
void history_piece_before_new_chunk(struct change *c, const struct inode *inode,
				    uint64_t n)
{
	if (n > 0) {
		change_keep_failure(c, keep_chunk(c->history, inode, n,
						  (struct piece){}));
	}
}

bool history_piece_inherit(struct change *c, const struct inode *inode,
			   uint64_t n, const struct chunk *chunk,
			   uint64_t blocks)
{
	int rc = keep_chunk(c->history, inode, n,
			    (struct piece){.chunk = *chunk, .blocks = blocks});

	change_keep_failure(c, rc);
	return rc == 0;
}

/* Content that cannot fit would first evict all other content of its kind, and then itself. */
static int check_room(struct history *h, const struct inode *inode,
		      const struct chunk_list *list)
{
	uint64_t bytes[NEED_MAJOR + 1] = {};
	struct history_rooms rooms;
	struct chunk chunk = {};
	int rc = change_counters(h->c);

	for (size_t i = 0; i < list->count && rc == 0; i++) {
		rc = chunk_get(h->c->r, inode, list->numbers[i], &chunk);
		bytes[need_of_chunk(h, chunk.id)] += chunk.stored;
	}
	rooms = history_summary_rooms(&h->summary,
				      h->c->counters.usage.bytes_max);
	if (rc == 0 && bytes[NEED_MAJOR] > MAX(rooms.large_bytes,
					       LIMIT_HISTORY_SMALL_BYTES)) {
		return lose(h, NEED_MAJOR);
	}
	return rc == 0 && bytes[NEED_MINOR] > rooms.minor_bytes
		       ? lose(h, NEED_MINOR)
		       : rc;
}

void history_piece_before_detach(struct change *c, const struct inode *inode,
				 const struct chunk_list *list)
{
	int rc = list->count > 0 ? open_file(c->history, inode) : -ENOENT;

	change_keep_failure(c,
			    rc != 0 ? rc : check_room(c->history, inode, list));
}

/* --- Dropping ------------------------------------------------------------- */

void history_piece_free(struct history *h, struct bytes object,
			struct bytes body)
{
	struct piece piece = {};

	if (object.data[0] == HISTORY_PIECE_PREFIX) {
		change_keep_failure(h->c,
				    history_piece_decode(object, body, &piece));
	}
	if (piece.chunk.id != 0) {
		(void)chunk_free(h->b, &piece.chunk, piece.blocks);
	}
}

int history_piece_find_user(struct kv_reader *r, struct bytes object,
			    const struct version *version)
{
	struct version user;
	struct key key;
	int rc = history_version_get(r, HISTORY_VERSION,
				     key_number(&key, KEY_INODE,
						key_first(object)),
				     version->previous + 1, &user, nullptr);

	return rc == 0 && user.revision > version->revision ? -ENOENT : rc;
}

int history_piece_release(struct history *h, struct bytes object,
			  const struct version *version, struct bytes body)
{
	struct history_key key;
	struct piece piece;
	int rc = history_piece_decode(object, body, &piece);

	if (rc != 0) {
		return rc;
	}
	h->summary.bytes -= piece.chunk.stored;
	if (piece.is_large) {
		kv_remove(h->b, history_key_number(&key, HISTORY_LARGE_QUEUE,
						   version->place));
		h->summary.large_bytes -=
			history_version_cost(object, body.size) +
			piece.chunk.stored;
	}
	history_piece_free(h, object, body);
	rc = history_piece_find_user(h->c->r, object, version);
	return record_failed(rc)
		       ? rc
		       : record_loss(h, key_first(object), version->revision,
				     rc == 0 ? NEED_MAJOR : NEED_MINOR);
}

static bool take_key(void *context, struct bytes key, struct bytes)
{
	struct history_key *first = context;

	first->size = MIN(key.size, sizeof first->data);
	memcpy(first->data, key.data, first->size);
	return false;
}

int history_piece_drop_first(struct history *h, enum history_table table,
			     uint64_t ino)
{
	struct history_key all, first = {};
	struct bytes object, prefix;
	uint64_t revision;
	struct key key;
	int rc;

	prefix = history_key_objects(
		&all, table,
		bytes_of(history_piece_key(&key, ino, 0, 0).data,
			 1 + sizeof ino));
	rc = record_error(kv_scan(h->c->r, prefix, prefix, take_key, &first));
	if (rc != 0 || first.size == 0) {
		return rc != 0 ? rc : -ENOENT;
	}
	rc = history_key_split(bytes_of(first.data, first.size), &object,
			       &revision);
	if (rc != 0) {
		return rc;
	}
	return table == HISTORY_VERSION
		       ? history_expiry_drop(h, object, revision)
		       : history_minor_drop(h, object, revision);
}

/* An older version of the piece may be a small one. That goes first (history_record.h, HR1). */
int history_piece_evict(struct history *h)
{
	struct history_summary *s = &h->summary;
	CLEANUP(buffer_deinit) struct buffer object = {};
	struct history_key key;
	uint64_t revision = 0;
	int rc;

	history_key_number(&key, HISTORY_LARGE_QUEUE, s->large_first);
	rc = history_record_seek(h->c->r, &key, HISTORY_TABLE_BYTES, nullptr, 0,
				 nullptr);
	if (rc == 0) {
		s->large_first = get_be64(key.data + HISTORY_TABLE_BYTES);
		history_key_number(&key, HISTORY_QUEUE, s->large_first);
		rc = history_record_seek(h->c->r, &key, key.size, &revision,
					 sizeof revision, &object);
	}
	if (rc == 0) {
		rc = object.size == 0 || object.size > KEY_BYTES_MAX ||
				     object.data[0] != HISTORY_PIECE_PREFIX
			     ? -EUCLEAN
			     : history_expiry_drop(h, buffer_bytes(&object), 0);
	}
	return rc == -ENOENT ? -EUCLEAN : rc;
}
