/* SPDX-License-Identifier: Apache-2.0 */
/* reload_protocol.h - the messages about named watches (fs/tree/journal/reloads.h). All arguments
 * but names are decimal numbers.
 *
 * A watch with a name keeps a connection with the command "reloader", on which each request
 * tells its state. One without a name does that only while its command has failed. So the daemon
 * knows of both while they run. A refusal does not end that command. EEXIST: another watch of this
 * node has the name; EBUSY: it is not this node's turn.
 *
 * An answer to "reloads" has the number of the question and a newline before its text. */
#ifndef FS_CONTROL_RELOAD_PROTOCOL_H
#define FS_CONTROL_RELOAD_PROTOCOL_H

#include "fs/tree/journal/reloads.h"

enum reloader_arg {
	RELOADER_ARG_NAME,
	RELOADER_ARG_PHASE, /* FS_RELOAD_RUNNING asks for the turn */
	RELOADER_ARG_STATUS,
	RELOADER_ARG_INDEX,
	RELOADER_ARG_ANSWERED,
	RELOADER_ARG_COUNT,
};

enum reloads_arg {
	RELOADS_ARG_NAME, /* "": all */
	RELOADS_ARG_QUESTION, /* "": only list them; 0: ask; else that of the last answer */
	RELOADS_ARG_NODES,  /* so many must answer */
	RELOADS_ARG_FORGET, /* a node, or "" */
	RELOADS_ARG_COUNT,
};

/* The exit code of an answer to a question. */
enum reloads_outcome { RELOADS_DONE, RELOADS_FAILED, RELOADS_PENDING };

/* Return why this cannot be the name of a watch, or nullptr. */
const char *reload_name_problem(const char *name);
/* Append what a status other than 0 means, such as "exit code 1". */
void reload_status_text(unsigned status, struct buffer *out);

#endif
