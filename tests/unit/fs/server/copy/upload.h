/* SPDX-License-Identifier: Apache-2.0 */
/* upload.h - the client of an apply to the server of server_fixture.h, which a test drives
 * one pass or one step at a time. Each step is a batch of its own. */
#ifndef TESTS_UNIT_FS_SERVER_COPY_UPLOAD_H
#define TESTS_UNIT_FS_SERVER_COPY_UPLOAD_H

#include "fs/control/copy_step.h"
#include "tests/unit/fs/server/server_fixture.h"

struct upload {
	struct client *client;
	struct message_request request;
	struct buffer steps;		  /* encoded, without COMMIT */
	struct message_response response; /* the last one */
};

/* The first step, BEGIN, is added here. option may be nullptr. */
void upload_open(struct upload *u, const struct server_fixture *w,
		 const char *path, const char *option);
void upload_close(struct upload *u);
void upload_add(struct upload *u, struct copy_step step);
/* Add names such as "a=text d/ d/b=text", where those of a directory follow it. */
void upload_add_names(struct upload *u, const char *names);

void upload_send(struct upload *u, struct copy_step step);
/* These return the error of the last response. */
int upload_receive(struct upload *u);
int upload_ask(struct upload *u, struct copy_step step);
int upload_steps(struct upload *u); /* a pass without its COMMIT */
int upload_commit(struct upload *u);
int upload_pass(struct upload *u);
/* Send passes as long as the server asks for them, and then close the upload. */
int upload_finish(struct upload *u);

/* All of an apply. */
int upload_apply(const struct server_fixture *w, const char *path,
		 const char *names);

#endif
