/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/tunnel/visitors.h"

#include <string.h>
#include <unistd.h>

#include "fs/mount/owners/foreign_owners.h"
#include "fs/mount/owners/host_program.h"
#include "fs/mount/request/caller_rights.h"
#include "fs/mount/tunnel/tunnels.h"
#include "fs/mount/virtual/status_files.h"

/* --- The caller ----------------------------------------------------------- */

static bool maps_all(pid_t pid, const char *map)
{
	return proc_maps_id(pid, map, 0) &&
	       proc_maps_id(pid, map, UINT32_MAX - 1);
}

static struct visitor *visitor_of(const struct request *r)
{
	const struct fuse_ctx *caller = fuse_req_ctx(r->req);
	struct proc_status status = proc_status(caller->pid);
	struct visitor *v = mem_alloc(sizeof *v);

	*v = (struct visitor){
		.process = status.process,
		.uid = caller->uid,
		.gid = caller->gid,
		.rights_uid = caller_rights_uid(r->req),
		.capabilities = status.capabilities,
		.maps_all_ids = maps_all(caller->pid, "uid_map") &&
				maps_all(caller->pid, "gid_map"),
		.is_admin = caller->uid == 0 ? caller_is_admin(caller->pid)
					     : caller->uid == geteuid(),
		.top = r->ino,
		.hides_history = r->mount->config.hides_history,
	};
	memcpy(v->device, r->mount->common.watch.mount.device,
	       sizeof v->device);
	caller_rights_list_groups(r->req, &v->gids);
	return v;
}

void visitors_open(struct request *r, const void *)
{
	struct tunnel_token token;
	int error = r->mount->config.serve_tunnel == nullptr
			    ? ENOTTY
			    : tunnels_open(r->mount->tunnels, r->handle->id,
					   visitor_of(r), &token);

	if (error != 0) {
		request_reply_error(r, error);
	} else {
		request_reply_ioctl(r, &token, sizeof token);
	}
}

/* --- Proofs --------------------------------------------------------------- */

static bool is_token(const char *name)
{
	return bytes_starts_with(bytes_of_text(name),
				 bytes_of_text(TUNNEL_TOKEN_PREFIX));
}

static int add_proof(struct visitor *v, const void *argument)
{
	const struct visitor_proof *new = argument;

	for (size_t i = 0; i < VISITOR_PROOFS_MAX; i++) {
		struct visitor_proof *proof = &v->proofs[i];

		if (proof->ino == new->ino || proof->ino == 0) {
			proof->ino = new->ino;
			proof->rights |= new->rights | VISITOR_REACHES;
			return EINPROGRESS;
		}
	}
	return E2BIG;
}

/* Return the errno of the answer. */
static int prove(fuse_req_t req, const char *token, uint64_t ino,
		 unsigned rights)
{
	return status_files_owns(ino)
		       ? EXDEV
		       : tunnels_amend(mount_of(req)->tunnels, token,
				       fuse_req_ctx(req)->uid, add_proof,
				       &(struct visitor_proof){ino, rights});
}

void visitors_prove_handle(struct request *r, const void *argument)
{
	struct tunnel_token token;
	unsigned rights =
		r->handle->is_writable ? VISITOR_WRITES : VISITOR_READS;

	memcpy(&token, argument, sizeof token);
	token.text[sizeof token.text - 1] = '\0';
	request_reply_error(r, is_token(token.text) ? prove(r->req, token.text,
							    r->ino, rights)
						    : EINVAL);
}

bool visitors_take_xattr(fuse_req_t req, uint64_t ino, const char *name,
			 bool sets)
{
	const size_t size = strlen(TUNNEL_XATTR);

	if (strncmp(name, TUNNEL_XATTR, size) != 0 || !is_token(name + size)) {
		return false;
	}
	fuse_reply_err(req, prove(req, name + size, ino,
				  sets ? VISITOR_HAS_WRITABLE_MOUNT : 0));
	return true;
}

bool visitors_take_lookup(fuse_req_t req, uint64_t dir, const char *name)
{
	if (!is_token(name) ||
	    prove(req, name, dir, VISITOR_SEARCHES) != EINPROGRESS) {
		return false;
	}
	fuse_reply_err(req, ENOENT);
	return true;
}

static int take_creator(struct visitor *v, const void *argument)
{
	const struct visitor *creator = argument;

	v->umask = creator->umask;
	v->is_guest = creator->is_guest;
	v->claim_error = creator->claim_error;
	buffer_reset(&v->claims);
	buffer_append_bytes(&v->claims, buffer_bytes(&creator->claims));
	return 0;
}

/* Only this request tells the umask. */
bool visitors_take_mknod(fuse_req_t req, uint64_t dir, const char *name)
{
	const struct fuse_ctx *caller = fuse_req_ctx(req);
	struct mount *m = mount_of(req);
	struct fs_op op = {.kind = FS_OP_MKNOD,
			   .dir = dir,
			   .uid = caller->uid,
			   .gid = caller->gid};
	struct visitor creator = {.umask = caller->umask};
	int error;

	if (!is_token(name)) {
		return false;
	}
	if (kv_level(m->kv) >= FS_LEVEL_UNDO) {
		creator.claim_error = foreign_owners_claim(
			m->common.owners, caller->pid, &op, &creator.claims);
	}
	creator.is_guest = !host_program_is(caller->pid);
	error = tunnels_amend(m->tunnels, name, caller->uid, take_creator,
			      &creator);
	fuse_reply_err(req, error != 0 ? error
				       : prove(req, name, dir, VISITOR_WRITES));
	buffer_deinit(&creator.claims);
	return true;
}
