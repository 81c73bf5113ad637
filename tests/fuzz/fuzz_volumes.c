/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_volumes.c - a request to the volume plugin is refused with a cause, or it names
 * only single files and options within their ranges. */
#include <string.h>

#include "fs/volumes/request.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_accepted(const struct volume_request *r)
{
	CHECK(r->call < VOLUME_GET ||
	      (r->name[0] != '\0' && r->name[0] != '.'));
	CHECK(strpbrk(r->name, "/@") == nullptr &&
	      strpbrk(r->id, "/@") == nullptr);
	CHECK(r->options.uid >= -1 && r->options.uid < UINT32_MAX);
	CHECK(r->options.gid >= -1 && r->options.gid < UINT32_MAX);
	CHECK(r->options.mode >= -1 && r->options.mode <= 07777);
	CHECK(r->options.size == -1 ||
	      (r->options.size >= 4096 && r->options.size <= INT64_C(1) << 50));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	for (int call = VOLUME_LIST; call <= VOLUME_UNMOUNT; call++) {
		struct volume_request request;
		struct buffer problem = {};

		if (volume_request_parse((enum volume_call)call,
					 bytes_of(data, size), &request,
					 &problem)) {
			check_accepted(&request);
		} else {
			CHECK(problem.size > 0);
		}
		buffer_deinit(&problem);
	}
	return 0;
}
