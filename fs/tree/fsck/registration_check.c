/* SPDX-License-Identifier: Apache-2.0 */
/* registration_check.c - the part of fs_check() that compares the registrations
 * with the marked inodes and with their accounts. */
#include "fs/tree/fsck/check_internal.h"
#include "fs/tree/ops/registration.h"

struct tally {
	struct check *k;
	struct ledger accounts;
};

static bool on_record(void *context, struct bytes key, struct bytes value)
{
	struct tally *t = context;
	struct registration_record record;
	struct fs_attr attr;

	if (registration_decode(key, value, &record) != 0 ||
	    ledger_find(&t->accounts, record.account).amount == 0) {
		return check_fail_record(
			t->k, key, value,
			"RG4: a registration is bad, or is not counted");
	}
	ledger_open(&t->accounts, record.account)->amount--;
	if (fs_getattr(t->k->r, record.ino, &attr) == 0 && attr.nlink > 0) {
		balance_add(&t->k->registered, record.ino, 0, -1);
	}
	return true;
}

void registration_check(struct check *k)
{
	struct tally t = {.k = k};

	if (ledger_get(k->r, LEDGER_REGISTRATIONS, &t.accounts) != 0) {
		check_fail(k, 0, "a bad record of the registrations");
	}
	check_table(k, KEY_REGISTRATION, on_record, &t);
	check_balance(k, &k->registered, SUBJECT_INODE,
		      "RG1, RG2: a file and its registration disagree");
	if (!ledger_is_empty(&t.accounts)) {
		check_fail(k, 0, "RG4: too many registrations are counted");
	}
	ledger_deinit(&t.accounts);
}
