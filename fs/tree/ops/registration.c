/* SPDX-License-Identifier: Apache-2.0 */
/* registration.c - the record of a registration:
 *
 *   v session registrant
 *    0  1  version
 *    1  3  zero
 *    4  4  account
 *    8  8  inode
 *   16  8  place */
#include "fs/tree/ops/registration.h"

#include <string.h>
#include <xxhash.h>

#include "fs/tree/change.h"
#include "fs/tree/journal/journal.h"
#include "fs/tree/ops/staging.h"
#include "fs/tree/records/backlink.h"
#include "fs/tree/records/key.h"
#include "fs/tree/records/ledger.h"

enum { KEY_BYTES = 17, RECORD_BYTES = 24 };

static const struct ledger_limit limit = {LIMIT_REGISTRATIONS,
					  LIMIT_REGISTRATIONS_RESERVE,
					  LIMIT_REGISTRATIONS_FEW};

/* --- Records -------------------------------------------------------------- */

int registration_decode(struct bytes key, struct bytes value,
			struct registration_record *record)
{
	if (key.size != KEY_BYTES || value.size != RECORD_BYTES ||
	    record_check(value, RECORD_BYTES) != 0) {
		return -EUCLEAN;
	}
	record->account = get_le32(value.data + 4);
	record->ino = get_le64(value.data + 8);
	record->place = get_le64(value.data + 16);
	return 0;
}

static int get(struct kv_reader *r, uint64_t session, uint64_t registrant,
	       struct registration_record *record)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key memory;
	struct bytes key =
		key_pair(&memory, KEY_REGISTRATION, session, registrant);
	int rc = record_get(r, key, RECORD_BYTES, &value, -ENOENT);

	return rc != 0 ? rc
		       : registration_decode(key, buffer_bytes(&value), record);
}

static void put(struct change *c, const struct registration_record *record)
{
	uint8_t value[RECORD_BYTES] = {RECORD_VERSION};
	struct key key;

	put_le32(value + 4, record->account);
	put_le64(value + 8, record->ino);
	put_le64(value + 16, record->place);
	kv_put(c->b,
	       key_pair(&key, KEY_REGISTRATION, c->at->session, c->op->holder),
	       bytes_of(value, sizeof value));
}

/* --- Reading -------------------------------------------------------------- */

/* If the path is not known yet (backlink.h), the directory and the name stand for it.
 * -ENOENT: dir is not in the tree. -ENAMETOOLONG: RG5. */
static int find_place(struct kv_reader *r, uint64_t dir, struct bytes name,
		      uint64_t *place)
{
	CLEANUP(buffer_deinit) struct buffer path = {};
	uint64_t top = FS_ROOT;
	int rc = fs_shallow_path(r, dir, name, LIMIT_REGISTRATION_DEPTH, &path);

	*place = rc == 0 ? XXH3_64bits(path.data, path.size)
			 : XXH3_64bits_withSeed(name.data, name.size, dir);
	if (rc == -EAGAIN) {
		rc = staging_find_top(r, dir, &top);
	}
	if (top != FS_ROOT && rc == 0) {
		return -ENOENT;
	}
	return rc == -ELOOP ? 0 : rc;
}

/* The file got its backlink when it was made, so it needs no backfill. */
static int find(struct kv_reader *r, uint64_t session, uint64_t registrant,
		struct registration_record *record,
		struct fs_registration *found)
{
	int rc = get(r, session, registrant, record);

	*found = (struct fs_registration){.registrant = registrant};
	if (rc != 0) {
		return rc;
	}
	found->ino = record->ino;
	rc = fs_names(r, record->ino, fs_name_take, &found->name);
	return rc == -ENOENT || rc == -EAGAIN ? 0 : rc;
}

int fs_registration_get(struct kv_reader *r, uint64_t session,
			uint64_t registrant, struct fs_registration *found)
{
	struct registration_record record;
	uint64_t place;
	int rc = find(r, session, registrant, &record, found);

	if (rc != 0 || found->name.dir == 0) {
		return rc;
	}
	rc = find_place(r, found->name.dir, fs_name_text(&found->name), &place);
	found->is_in_place = rc == 0 && place == record.place;
	return rc == -ENOENT || rc == -ENAMETOOLONG ? 0 : rc;
}

static bool add_registrant(void *context, struct bytes key, struct bytes)
{
	uint64_t registrant = key_second(key);

	buffer_append(context, &registrant, sizeof registrant);
	return true;
}

int fs_registration_registrants(struct kv_reader *r, uint64_t session,
				struct buffer *registrants)
{
	struct key key;
	struct bytes prefix = key_number(&key, KEY_REGISTRATION, session);

	return record_error(
		kv_scan(r, prefix, prefix, add_registrant, registrants));
}

/* An operation with OP_HAS_NAME needs a name, even if the file has none. */
struct fs_op fs_registration_end(const struct fs_registration *registration)
{
	return (struct fs_op){
		.kind = FS_OP_UNREGISTER,
		.holder = registration->registrant,
		.ino = registration->ino,
		.dir = registration->name.dir,
		.name = registration->name.dir != 0
				? fs_name_text(&registration->name)
				: bytes_of_text(".")};
}

/* --- Registering ---------------------------------------------------------- */

static int require_free_name(struct change *c)
{
	CLEANUP(inode_deinit) struct inode dir = {};
	struct dentry entry;
	int rc = change_dir(c, c->op->dir, c->op->name, &dir);

	if (rc != 0 || name_is_dots(c->op->name)) {
		return rc != 0 ? rc : -EEXIST;
	}
	rc = dentry_get(c->r, c->op->dir, c->op->name, &entry);
	if (rc == 0) {
		return entry.is_registered ? -EBUSY : -EEXIST;
	}
	return rc == -ENOENT ? 0 : rc;
}

static int require_new_registrant(struct change *c)
{
	struct registration_record record;
	int rc = get(c->r, c->at->session, c->op->holder, &record);

	if (rc == 0) {
		return -EALREADY;
	}
	return rc == -ENOENT ? 0 : rc;
}

/* Count one more registration in memory, and find its account. */
static int admit(struct change *c, struct ledger *accounts, uint32_t *account)
{
	uint64_t count = 1;
	int rc = ledger_get(c->r, LEDGER_REGISTRATIONS, accounts);

	if (rc != 0) {
		return rc;
	}
	for (size_t i = 0; i < accounts->count; i++) {
		count += accounts->at[i].amount;
	}
	*account = ledger_admit(accounts, c->op->uid);
	return ledger_fits(&limit, count, *account,
			   ++ledger_open(accounts, *account)->amount)
		       ? 0
		       : -EDQUOT;
}

int op_register(struct change *c)
{
	struct registration_record record = {};
	CLEANUP(ledger_deinit) struct ledger accounts = {};
	int rc = require_new_registrant(c);

	if (rc == 0) {
		rc = require_free_name(c);
	}
	if (rc == 0) {
		rc = find_place(c->r, c->op->dir, c->op->name, &record.place);
	}
	if (rc == 0) {
		rc = admit(c, &accounts, &record.account);
	}
	if (rc == 0) {
		rc = op_set(c); /* change_make() marks the inode */
	}
	if (rc == 0) {
		record.ino = c->result->attr.ino;
		put(c, &record);
		ledger_put(c->b, &accounts);
		notification_add_registration(c);
	}
	return rc;
}

/* --- Ending --------------------------------------------------------------- */

/* Remove the file that c->op names, if it has a name, and the registration. */
static int end(struct change *c, const struct registration_record *record,
	       struct ledger *accounts)
{
	struct account *account = ledger_open(accounts, record->account);
	struct key key;
	int rc = c->op->dir != 0 ? op_unlink(c) : 0;

	if (rc != 0 || account->amount == 0) {
		return record_failed(rc) ? rc : -EUCLEAN;
	}
	account->amount--;
	kv_remove(c->b, key_pair(&key, KEY_REGISTRATION, c->at->session,
				 c->op->holder));
	return 0;
}

static bool describes(const struct fs_op *op,
		      const struct fs_registration *found)
{
	struct fs_op right = fs_registration_end(found);

	return op->ino == right.ino && op->dir == right.dir &&
	       bytes_equal(op->name, right.name);
}

int op_unregister(struct change *c)
{
	struct registration_record record;
	struct fs_registration found;
	CLEANUP(ledger_deinit) struct ledger accounts = {};
	int rc = find(c->r, c->at->session, c->op->holder, &record, &found);

	if (rc != 0) {
		return rc == -ENOENT ? 0 : rc;
	}
	if (!describes(c->op, &found)) {
		return -EAGAIN;
	}
	rc = ledger_get(c->r, LEDGER_REGISTRATIONS, &accounts);
	if (rc == 0) {
		rc = end(c, &record, &accounts);
	}
	if (rc == 0) {
		ledger_put(c->b, &accounts);
	}
	return rc;
}

/* Do what the registrant's own operation would do, but without an origin. */
static int end_for_session(struct change *c, uint64_t registrant,
			   struct ledger *accounts)
{
	struct registration_record record;
	struct fs_registration found;
	struct fs_result result = {};
	int rc = find(c->r, c->at->session, registrant, &record, &found);
	struct fs_op op = fs_registration_end(&found);

	if (rc != 0) {
		return rc == -ENOENT ? -EUCLEAN : rc;
	}
	c->op = &op;
	c->result = &result;
	c->has_changed = false;
	rc = end(c, &record, accounts);
	if (rc == 0) {
		journal_operation(c, FS_EVENT_DELETE);
	}
	c->op = nullptr;
	c->result = nullptr;
	return rc != 0 ? rc : c->failure;
}

int registration_end_session(struct change *c)
{
	CLEANUP(buffer_deinit) struct buffer registrants = {};
	CLEANUP(ledger_deinit) struct ledger accounts = {};
	uint64_t registrant;
	int rc =
		fs_registration_registrants(c->r, c->at->session, &registrants);

	/* Each name costs the entry a read (RG5). */
	c->path_depth_max = LIMIT_REGISTRATION_DEPTH;
	if (rc == 0 && registrants.size > 0) {
		rc = ledger_get(c->r, LEDGER_REGISTRATIONS, &accounts);
	}
	for (size_t pos = 0; rc == 0 && pos < registrants.size;
	     pos += sizeof registrant) {
		memcpy(&registrant, registrants.data + pos, sizeof registrant);
		rc = end_for_session(c, registrant, &accounts);
	}
	if (rc == 0 && registrants.size > 0) {
		ledger_put(c->b, &accounts);
	}
	if (rc == 0) {
		change_stage_sums(c);
	}
	return rc;
}
