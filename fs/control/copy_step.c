/* SPDX-License-Identifier: Apache-2.0 */
/* The numbers of a step are the arguments of the request, in decimal. */
#include "fs/control/copy_step.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/status.h"

enum { KIND, DEPTH, MODE, UID, GID, OFFSET, NUMBERS };
static_assert((int)NUMBERS <= (int)MESSAGE_ARGS, "a step fits in a request");

void copy_step_encode(const struct copy_step *step,
		      struct message_request *request)
{
	const uint64_t numbers[NUMBERS] = {step->kind, step->depth,
					   step->mode, step->uid,
					   step->gid,  step->offset};

	*request = (struct message_request){.command = "apply",
					    .arg_count = NUMBERS,
					    .data = step->data,
					    .may_defer = true};
	snprintf(request->path, sizeof request->path, "%s",
		 step->name != nullptr ? step->name : "");
	for (size_t i = 0; i < NUMBERS; i++) {
		snprintf(request->args[i], sizeof request->args[i], "%" PRIu64,
			 numbers[i]);
	}
}

int copy_step_decode(const struct message_request *request,
		     struct copy_step *step)
{
	static const uint64_t max[NUMBERS] = {COPY_COMMIT, LIMIT_REPLACE_DEPTH,
					      UINT16_MAX,  UINT32_MAX,
					      UINT32_MAX,  INT64_MAX};
	uint64_t numbers[NUMBERS];
	char *end;

	if (request->arg_count != NUMBERS) {
		return STATUS_MALFORMED;
	}
	for (size_t i = 0; i < NUMBERS; i++) {
		numbers[i] = strtoull(request->args[i], &end, 10);
		if (end == request->args[i] || *end != '\0' ||
		    numbers[i] > max[i]) {
			return STATUS_MALFORMED;
		}
	}
	*step = (struct copy_step){
		.kind = (enum copy_kind)numbers[KIND],
		.depth = (uint32_t)numbers[DEPTH],
		.mode = (uint32_t)numbers[MODE],
		.uid = (uint32_t)numbers[UID],
		.gid = (uint32_t)numbers[GID],
		.offset = numbers[OFFSET],
		.name = request->path,
		.data = request->data,
	};
	return step->kind >= COPY_BEGIN ? 0 : STATUS_MALFORMED;
}
