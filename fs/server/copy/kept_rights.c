/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/copy/kept_rights.h"

#include <errno.h>
#include <sys/stat.h>

#include "fs/tree/records/acl.h"

struct premise {
	enum { NOT_CLOSED, NOT_OPENED, NOT_WRITTEN } kind;
	uint64_t ino;
};

/* A directory guards its files by the permission to search it. */
static int load(struct kv_reader *r, uint64_t ino, struct buffer *acl,
		struct acl_rights *rights)
{
	struct fs_attr attr = {};
	int rc = fs_getattr(r, ino, &attr);

	if (rc == 0) {
		rc = fs_getxattr(r, ino, bytes_of_text(FS_ACL_ACCESS), acl);
	}
	*rights = (struct acl_rights){
		.mode = attr.mode,
		.uid = attr.uid,
		.gid = attr.gid,
		.acl = rc == 0 ? buffer_bytes(acl) : bytes_of(nullptr, 0),
		.permissions = S_ISDIR(attr.mode) ? S_IXOTH : S_IRWXO,
	};
	return rc == -ENODATA ? 0 : rc;
}

/* Might a admit a user whom b keeps out? */
static int compare(struct kv_reader *a_reader, uint64_t a,
		   struct kv_reader *b_reader, uint64_t b, bool *admits_more)
{
	struct buffer a_acl = {}, b_acl = {};
	struct acl_rights a_rights, b_rights;
	int rc = load(a_reader, a, &a_acl, &a_rights);

	if (rc == 0) {
		rc = load(b_reader, b, &b_acl, &b_rights);
	}
	*admits_more = rc == 0 && acl_admits_more(&a_rights, &b_rights);
	buffer_deinit(&a_acl);
	buffer_deinit(&b_acl);
	return rc;
}

static void rely_on(struct kept_rights *k, struct premise premise)
{
	buffer_append(&k->premises, &premise, sizeof premise);
}

void kept_rights_deinit(struct kept_rights *k)
{
	buffer_deinit(&k->premises);
}

void kept_rights_enter(struct kept_rights *k, uint32_t depth, uint64_t old,
		       uint64_t present)
{
	k->directories[depth] =
		(struct kept_directory){.old = old, .present = present};
}

static int examine(struct kept_rights *k, struct kept_directory *d)
{
	if (d->is_examined) {
		return 0;
	}
	d->is_examined = true;
	rely_on(k, (struct premise){NOT_CLOSED, d->present});
	return compare(k->old, d->old, k->present, d->present, &d->opens);
}

int kept_rights_keep(struct kept_rights *k, uint32_t depth, uint64_t file,
		     bool is_newer)
{
	bool is_uncovered = false;
	int rc = 0;

	for (uint32_t i = 0; rc == 0 && i < depth; i++) {
		struct kept_directory *d = &k->directories[i];

		rc = examine(k, d);
		if (rc == 0 && is_newer && d->opens && !d->stays) {
			rc = compare(k->present, file, k->present, d->present,
				     &d->stays);
		}
		is_uncovered = is_uncovered || (d->opens && !d->stays);
	}
	if (is_uncovered) {
		rely_on(k, (struct premise){is_newer ? NOT_OPENED : NOT_WRITTEN,
					    file});
	}
	return rc;
}

static int find_write(const struct kept_rights *k, struct kv_reader *newest,
		      uint64_t file, bool *is_written)
{
	struct fs_attr before, now;
	int rc = fs_getattr(k->present, file, &before);

	if (rc == 0) {
		rc = fs_getattr(newest, file, &now);
	}
	*is_written = rc == 0 && now.version != before.version;
	return rc;
}

int kept_rights_check(const struct kept_rights *k, struct kv_reader *newest)
{
	const struct premise *all = (const void *)k->premises.data;

	for (size_t i = 0; i < k->premises.size / sizeof *all; i++) {
		uint64_t ino = all[i].ino;
		bool is_broken;
		int rc;

		if (all[i].kind == NOT_CLOSED) {
			rc = compare(k->present, ino, newest, ino, &is_broken);
		} else if (all[i].kind == NOT_OPENED) {
			rc = compare(newest, ino, k->present, ino, &is_broken);
		} else {
			rc = find_write(k, newest, ino, &is_broken);
		}
		if (is_broken || (rc != 0 && rc != -ESTALE)) {
			return is_broken ? -EAGAIN : rc;
		}
	}
	return 0;
}
