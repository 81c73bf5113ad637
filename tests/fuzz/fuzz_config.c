/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_config.c - a configuration file gives options with which a node can
 * start, or is refused with a cause. The input is the file. */
#include <string.h>

#include "base/address.h"
#include "base/mem.h"
#include "fs/daemon/options/file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Options read the files that they name, so keep them away from real ones. */
static void confine_paths(struct config_file *file)
{
	for (size_t i = 0; i < file->count; i++) {
		char *value = file->settings[i].value;

		CHECK(value[0] != '\0' && strpbrk(value, "\r\n") == nullptr);
		if (value[0] == '/') {
			file->settings[i].value =
				mem_printf("/dev/null%s", value);
			mem_free(value);
		}
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct options o = {.data = mem_strdup("/dev/null/data")};
	struct buffer problem = {};
	struct config_file file;
	int rc = config_file_parse(&file, "f", bytes_of(data, size), &problem);

	if (rc == 0) {
		confine_paths(&file);
		rc = options_file_apply(&o, &file, &problem);
	}
	CHECK((rc == 0) == (problem.size == 0));
	if (rc == 0) {
		CHECK(o.action == OPTIONS_RUN && o.restore == nullptr);
		CHECK(name_valid(o.id) && o.data[0] == '/');
		CHECK(o.no_mount || o.mountpoint[0] == '/');
	}
	config_file_deinit(&file);
	options_deinit(&o);
	buffer_deinit(&problem);
	return 0;
}
