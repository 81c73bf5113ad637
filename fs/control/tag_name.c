/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/control/tag_name.h"

#include <string.h>

#include "base/limits.h"
#include "fs/control/revision_parse.h"

#define FIRST_LETTERS                                                          \
	"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"

static_assert(LIMIT_TAG_NAME_BYTES == 128, "the message names the limit");

const char *tag_name_problem(const char *name)
{

	if (revision_is_version(name) || revision_looks_like_date(name) ||
	    revision_parse_time(name, 0, &(struct revision_date){})) {
		return "it could be taken for a version or a time; put a word "
		       "before it";
	}
	if (strspn(name, FIRST_LETTERS) == 0 ||
	    name[strspn(name, FIRST_LETTERS ".-+:")] != '\0' ||
	    strlen(name) > LIMIT_TAG_NAME_BYTES) {
		return "expected up to 128 letters, digits and _ . - + : that "
		       "begin with a letter, a digit or _";
	}
	return nullptr;
}

bool tag_name_ends_path(const char *path)
{
	const char *at = strrchr(path, '@');

	return at != nullptr && tag_name_problem(at + 1) == nullptr;
}
