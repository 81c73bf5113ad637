/* SPDX-License-Identifier: Apache-2.0 */
/* plan.h - decides what init or join will write, and whether anything on this machine
 * is in the way. It changes nothing.
 *
 * The configuration file has the whole state of a setup:
 *
 *   untouched  It is missing, or has only the settings that were installed.
 *   begun      It names the command (config_edit.h), and has `peers` or `join`.
 *   complete   It has `never-found` instead. The data directory has the addresses and
 *              keys by then, so a recovery or a restoration needs no edit. */
#ifndef FS_CLI_SETUP_PLAN_H
#define FS_CLI_SETUP_PLAN_H

#include <limits.h>

#include "base/invitation.h"
#include "fs/control/config_file.h"

/* Everything is borrowed. */
struct plan_request {
	const struct invitation *invitation; /* nullptr: init */
	const char *address;		     /* of init, as typed; or nullptr */
	const char *const *settings;	     /* KEY=VALUE; a nullptr follows */
};

/* It begins as all zeros, and owns everything but the name that an invitation gives. */
struct plan {
	char *config; /* the path of the file */
	struct buffer old_text;
	struct config_file old; /* its settings */
	char *origin;		/* the command that it names, or nullptr */
	struct config_file
		given;	    /* the same, and the settings of the command */
	struct buffer text; /* for the first start */
	char host[HOST_NAME_MAX + 1];
	const char *name;
	const char *data;
	const char *mountpoint; /* nullptr: the node has no mount */
	char *secret;	       /* the file to make; nullptr: it is not needed */
	struct buffer address; /* with which init founds */
	bool is_complete;      /* this command has succeeded before */
};

/* directory: of the configuration, with a final slash. Return 0, or STATUS_INVALID with
 * a line in problem. Call plan_deinit() in either case. */
[[nodiscard]] int plan_make(struct plan *p, const struct plan_request *request,
			    const char *directory, struct buffer *problem);
void plan_deinit(struct plan *p);

/* Has a node begun to use this data directory? */
bool plan_has_data(const char *data);
/* Append the command that sets it aside, and return STATUS_INVALID. */
int plan_advise_moving_data(const char *data, struct buffer *problem);

#endif
