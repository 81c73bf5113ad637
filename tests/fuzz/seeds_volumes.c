/* SPDX-License-Identifier: Apache-2.0 */
/* seeds_volumes.c - write an input for fuzz_volumes that has all members. */
#include <stdio.h>

#include "base/check.h"

static const char request[] = "{\"Name\":\"app_data.1\",\"ID\":\"0f3c\","
			      "\"Opts\":{\"uid\":\"1000\",\"gid\":"
			      "\"4294967294\",\"mode\":\"2770\"}}\n";

int main(int argc, char **argv)
{
	char path[4096];
	FILE *file;

	CHECK(argc == 2);
	snprintf(path, sizeof path, "%s/volumes-0", argv[1]);
	file = fopen(path, "w");
	CHECK(file != nullptr && fputs(request, file) >= 0);
	CHECK(fclose(file) == 0);
	return 0;
}
