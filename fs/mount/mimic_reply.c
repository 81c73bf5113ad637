/* SPDX-License-Identifier: Apache-2.0 */
/* mimic_reply.c - answers the requests of the mimicking process (mimic.h).
 *
 * They are taken out before libfuse and the handlers see them, so that no handler
 * can forget MI1. */
#include <errno.h>
#include <linux/fuse.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include "fs/mount/caller.h"
#include "fs/mount/mimic_internal.h"
#include "fs/mount/refresh.h"
#include "fs/mount/request.h"

struct reply {
	int error;
	size_t size;
	union {
		struct fuse_entry_out entry;
		struct fuse_attr_out attr;
		struct fuse_open_out open;
		struct fuse_statfs_out statfs;
	};
};

/* --- Attributes ----------------------------------------------------------- */

static const struct mimic_name *name_of(const struct mimic_script *s,
					uint64_t ino)
{
	for (size_t i = 0; i < s->name_count; i++) {
		if (s->names[i].ino == ino) {
			return &s->names[i];
		}
	}
	return NULL;
}

/* These are today's attributes, because the kernel shares them with all callers.
 * A link count of 0 would end the watches of the inode too early. type is for an
 * inode that is gone; 0: as the script says. Such an inode belongs to the daemon's
 * user, so that the kernel permits the call. */
static int get_attr(struct mimic *c, uint64_t ino, uint32_t type,
		    struct fs_attr *attr)
{
	const struct mimic_name *name = name_of(&c->script, ino);

	type = name != NULL ? name->type : type;
	if (fs_getattr(kv_newest(c->mount->kv), ino, attr) != 0) {
		if (type == 0) {
			return ESTALE;
		}
		*attr = (struct fs_attr){.ino = ino,
					 .mode = type |
						 (S_ISDIR(type) ? 0700 : 0600),
					 .uid = geteuid(),
					 .gid = getegid()};
	}
	if (attr->nlink == 0 ||
	    (name != NULL && name->is_removed && !c->script.is_done)) {
		attr->nlink++;
	}
	if (S_ISREG(attr->mode)) {
		refresh_note_size(c->mount, ino, attr->size);
	}
	return 0;
}

static struct fuse_attr encode(const struct fs_attr *attr)
{
	struct stat st;

	attr_to_stat(attr, &st);
	return (struct fuse_attr){
		.ino = attr->ino,
		.size = attr->size,
		.blocks = attr->blocks,
		.atime = (uint64_t)st.st_atim.tv_sec,
		.mtime = (uint64_t)st.st_mtim.tv_sec,
		.ctime = (uint64_t)st.st_ctim.tv_sec,
		.atimensec = (uint32_t)st.st_atim.tv_nsec,
		.mtimensec = (uint32_t)st.st_mtim.tv_nsec,
		.ctimensec = (uint32_t)st.st_ctim.tv_nsec,
		.mode = attr->mode,
		.nlink = attr->nlink,
		.uid = attr->uid,
		.gid = attr->gid,
		.rdev = attr->rdev,
		.blksize = (uint32_t)st.st_blksize,
	};
}

static void give_attr(struct mimic *c, uint64_t ino, struct reply *r)
{
	struct fs_attr attr;

	r->error = get_attr(c, ino, 0, &attr);
	if (r->error == 0) {
		r->attr.attr = encode(&attr);
		r->size = sizeof r->attr;
	}
}

static void give_entry(struct mimic *c, uint64_t ino, uint32_t type,
		       struct reply *r)
{
	struct fs_attr attr;

	r->error = ino == 0 ? ENOENT : get_attr(c, ino, type, &attr);
	if (r->error == 0) {
		attr_cache_learn(c->mount->attrs, &attr, 0, bytes_of(NULL, 0));
		r->entry.nodeid = ino;
		r->entry.attr = encode(&attr);
		r->size = sizeof r->entry;
	}
}

/* --- Requests: the lock is held ------------------------------------------- */

static void look_up(struct mimic *c, uint64_t dir, const char *text,
		    struct reply *r)
{
	struct mimic_script *s = &c->script;
	struct fs_attr attr;

	for (size_t i = 0; i < s->name_count && !s->is_done; i++) {
		if (s->names[i].dir == dir &&
		    strcmp(s->names[i].text, text) == 0) {
			s->names[i].is_due = false;
			give_entry(c, s->names[i].ino, 0, r);
			return;
		}
	}
	r->error = -fs_lookup(kv_newest(c->mount->kv), dir, bytes_of_text(text),
			      &attr);
	if (r->error == 0) {
		give_entry(c, attr.ino, 0, r);
	}
}

/* With a cached name the kernel would act on today's inode. After ESTALE it looks
 * the names up and tries again. */
static void change(struct mimic *c, const struct fuse_in_header *in,
		   struct reply *r)
{
	struct mimic_script *s = &c->script;

	for (size_t i = 0; i < s->name_count; i++) {
		if (s->names[i].is_due) {
			r->error = ESTALE;
			return;
		}
	}
	s->is_done = true;
	if (in->opcode == FUSE_MKNOD) {
		give_entry(c, MIMIC_SOME_FILE, S_IFREG, r);
	} else if (in->opcode == FUSE_MKDIR) {
		give_entry(c, s->ino, S_IFDIR, r);
	} else if (in->opcode == FUSE_SETATTR) {
		give_attr(c, in->nodeid, r);
	}
}

static void answer(struct mimic *c, const struct fuse_in_header *in,
		   struct reply *r)
{
	switch (in->opcode) {
	case FUSE_LOOKUP:
		look_up(c, in->nodeid, (const char *)(in + 1), r);
		break;
	case FUSE_GETATTR:
		give_attr(c, in->nodeid, r);
		break;
	case FUSE_STATFS:
		r->statfs.st.files = c->script.token;
		r->statfs.st.ffree = in->nodeid;
		r->size = sizeof r->statfs;
		break;
	case FUSE_OPEN: /* as handle 0, whose RELEASE does nothing */
		r->open.open_flags = FOPEN_DIRECT_IO | FOPEN_KEEP_CACHE;
		r->size = sizeof r->open;
		break;
	case FUSE_FLUSH:
		break;
	default:
		change(c, in, r);
	}
}

/* --- Whose request is it? ------------------------------------------------- */

/* The others are the kernel's own. It may write back a memory map, or fetch an
 * ACL, on behalf of any process. */
static bool is_part_of_a_call(uint32_t opcode)
{
	static const uint32_t all[] = {FUSE_LOOKUP, FUSE_GETATTR, FUSE_STATFS,
				       FUSE_OPEN,   FUSE_FLUSH,	  FUSE_SETATTR,
				       FUSE_MKNOD,  FUSE_MKDIR,	  FUSE_UNLINK,
				       FUSE_RMDIR,  FUSE_RENAME,  FUSE_RENAME2};

	for (size_t i = 0; i < COUNT_OF(all); i++) {
		if (opcode == all[i]) {
			return true;
		}
	}
	return false;
}

/* Another program may have that process id by now. */
static bool is_of_earlier_daemon(const struct ledger *l, pid_t pid)
{
	const struct ledger_head *head = ledger_head(l);
	char name[sizeof MIMIC_PROCESS_NAME + 1];

	for (size_t i = 0; i < COUNT_OF(head->mimics); i++) {
		if (head->mimics[i] == pid) {
			caller_name(pid, name, sizeof name);
			return name[0] == '\0' ||
			       strcmp(name, MIMIC_PROCESS_NAME) == 0;
		}
	}
	return false;
}

static void send_reply(struct mimic *c, uint64_t unique, struct reply *r)
{
	struct fuse_out_header out = {(uint32_t)(sizeof out + r->size),
				      -r->error, unique};
	struct iovec parts[] = {{&out, sizeof out}, {&r->entry, r->size}};

	if (writev(mount_device(c->mount), parts, COUNT_OF(parts)) < 0) {
		return; /* the mount has ended */
	}
}

/* A stray call is refused with EINTR, because the kernel then keeps its names. */
bool mimic_serve(struct mimic *mimic, struct bytes request)
{
	const struct fuse_in_header *in = (const void *)request.data;
	const struct ledger *l = mimic->mount->config.ledger;
	pid_t pid = (pid_t)in->pid;
	bool is_own = pid == mimic_process_id();
	struct reply r = {0};

	if (!is_part_of_a_call(in->opcode)) {
		return false;
	}
	if (pid == 0 ||
	    !(is_own || (l != NULL && is_of_earlier_daemon(l, pid)))) {
		atomic_store_explicit(&mimic->used_ms, kv_now_ms(),
				      memory_order_relaxed);
		return false;
	}
	pthread_mutex_lock(&mimic->lock);
	if (is_own && mimic->script.token != 0) {
		answer(mimic, in, &r);
	} else {
		r.error = EINTR;
	}
	pthread_mutex_unlock(&mimic->lock);
	send_reply(mimic, in->unique, &r);
	return true;
}
