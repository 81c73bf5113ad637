/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/fs/server/copy/upload.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/mem.h"

void upload_open(struct upload *u, const struct server_fixture *w,
		 const char *path, const char *option)
{
	*u = (struct upload){.client = server_fixture_connect(w),
			     .request = {.command = COPY_APPLY_COMMAND,
					 .arg_count = option != nullptr}};
	snprintf(u->request.path, sizeof u->request.path, "%s", path);
	snprintf(u->request.args[0], sizeof u->request.args[0], "%s",
		 option != nullptr ? option : "");
	upload_add(u, (struct copy_step){.kind = COPY_BEGIN,
					 .mode = S_IFDIR | 0755});
}

void upload_close(struct upload *u)
{
	client_close(u->client);
	buffer_deinit(&u->steps);
}

void upload_add(struct upload *u, struct copy_step step)
{
	struct buffer batch = {};

	CHECK(copy_step_encode(&step, &batch));
	buffer_append_bytes(&u->steps, buffer_bytes(&batch));
	buffer_deinit(&batch);
}

void upload_add_names(struct upload *u, const char *names)
{
	char *words = mem_printf("%s", names), *rest;

	for (char *word = strtok_r(words, " ", &rest); word != nullptr;
	     word = strtok_r(nullptr, " ", &rest)) {
		char *text = strchr(word, '=');
		struct copy_step step = {
			.kind = COPY_MAKE,
			.depth = 1,
			.mode = text != nullptr ? S_IFREG | 0644
						: S_IFDIR | 0755,
			.data = bytes_of_text(text != nullptr ? text + 1 : "")};

		*(text != nullptr ? text : strrchr(word, '/')) = '\0';
		for (; strchr(word, '/') != nullptr; step.depth++) {
			word = strchr(word, '/') + 1;
		}
		step.name = word;
		upload_add(u, step);
	}
	mem_free(words);
}

void upload_send(struct upload *u, struct copy_step step)
{
	struct buffer batch = {};

	CHECK(copy_step_encode(&step, &batch));
	u->request.data = buffer_bytes(&batch);
	CHECK(client_send(u->client, &u->request) == 0);
	buffer_deinit(&batch);
}

int upload_receive(struct upload *u)
{
	do {
		CHECK(client_receive(u->client, &u->response) == 0);
	} while (u->response.more);
	return u->response.error;
}

int upload_ask(struct upload *u, struct copy_step step)
{
	upload_send(u, step);
	return upload_receive(u);
}

int upload_steps(struct upload *u)
{
	struct bytes rest = buffer_bytes(&u->steps);
	struct copy_step step;
	int error = 0;

	while (error == 0 && copy_step_decode(&rest, &step) == 0) {
		error = upload_ask(u, step);
	}
	return error;
}

int upload_commit(struct upload *u)
{
	return upload_ask(u, (struct copy_step){.kind = COPY_COMMIT});
}

int upload_pass(struct upload *u)
{
	int error = upload_steps(u);

	return error != 0 ? error : upload_commit(u);
}

int upload_finish(struct upload *u)
{
	int error;

	do {
		error = upload_pass(u);
	} while (error == 0 && u->response.exit_code == COPY_WANTS_PASS);
	upload_close(u);
	return error;
}

int upload_apply(const struct server_fixture *w, const char *path,
		 const char *names)
{
	struct upload u;

	upload_open(&u, w, path, nullptr);
	upload_add_names(&u, names);
	return upload_finish(&u);
}
