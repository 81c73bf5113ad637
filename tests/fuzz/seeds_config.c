/* SPDX-License-Identifier: Apache-2.0 */
/* seeds_config.c - write inputs for fuzz_config that contain the keys. */
#include <stdio.h>

#include "base/check.h"

static const char *const texts[] = {
	"\xef\xbb\xbf# one\r\nid = a\r\nmountpoint = \"/m\" # here\r\n"
	"peers = a=h:1, 'b=[::1]:2'\npeers = c=h:3\ninsecure = yes\n"
	"options = ro,noexec\nreads = local\ntimeout = 1.5\n",
	"data = /d\nno-mount = on\njoin = 127.0.0.1:1\nlisten = [::1]:2\n"
	"session_timeout = 3\nsnapshot-rate = 4\n#secret = /s\n",
};

int main(int argc, char **argv)
{
	CHECK(argc == 2);
	for (size_t i = 0; i < COUNT_OF(texts); i++) {
		char path[4096];
		FILE *file;

		snprintf(path, sizeof path, "%s/config-%zu", argv[1], i);
		file = fopen(path, "w");
		CHECK(file != nullptr && fputs(texts[i], file) >= 0);
		CHECK(fclose(file) == 0);
	}
	return 0;
}
