/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/control/limit_args.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/text/format.h"
#include "base/text/quantity.h"

struct limit_option {
	const char *name;
	bool is_size; /* otherwise it is a count */
	uint64_t min;
	uint64_t max;
	uint64_t *value;
	bool *is_given;
	bool is_of_directory; /* so it may be "none" */
};

static int refuse_value(const struct limit_option *o, const char *text,
			struct buffer *problem)
{
	buffer_printf(problem, "bad %s '%s': expected ", o->name, text);
	if (o->is_size) {
		buffer_printf(problem, "a size from ");
		format_size(problem, o->min, FORMAT_SIZE_SHORT);
		buffer_printf(problem, " to ");
		format_size(problem, o->max, FORMAT_SIZE_SHORT);
		buffer_printf(problem, ", such as 500M or 1.5G");
	} else {
		buffer_printf(problem, "a number from %" PRIu64 " to %" PRIu64,
			      o->min, o->max);
	}
	buffer_printf(problem, "%s", o->is_of_directory ? ", or none" : "");
	return -EINVAL;
}

/* text is nullptr if the option was the last argument. */
static int take_value(const struct limit_option *o, const char *text,
		      struct buffer *problem)
{
	double number;

	if (text == nullptr || *o->is_given) {
		buffer_printf(problem, "option %s %s", o->name,
			      text == nullptr ? "needs a value"
					      : "was given twice");
		return -EINVAL;
	}
	*o->is_given = true;
	if (strcmp(o->name, "--history-bytes") == 0 &&
	    strcmp(text, "auto") == 0) {
		*o->value = FS_HISTORY_TENTH;
		return 0;
	}
	if (o->is_of_directory && strcmp(text, "none") == 0) {
		*o->value = 0;
		return 0;
	}
	number = quantity_parse(text, o->is_size);
	if (number < (double)o->min || number > (double)o->max) {
		return refuse_value(o, text, problem);
	}
	*o->value = ((uint64_t)(2 * number) + 1) / 2; /* the nearest integer */
	return 0;
}

/* The last option has no name. */
static int take_options(const struct message_request *request,
			const struct limit_option *options,
			struct buffer *problem)
{
	int rc = 0;

	for (size_t i = 0; i < request->arg_count && rc == 0; i++) {
		const char *arg = request->args[i];
		struct bytes name = bytes_of(arg, strcspn(arg, "="));
		const struct limit_option *o = options;
		const char *value = nullptr;

		while (o->name && !bytes_equal(name, bytes_of_text(o->name))) {
			o++;
		}
		if (o->name == nullptr) {
			buffer_printf(problem, "no such option of limits%s: %s",
				      options->is_of_directory ? " with a path"
							       : "",
				      arg);
			return -EINVAL;
		}
		if (arg[name.size] == '=') {
			value = arg + name.size + 1;
		} else if (++i < request->arg_count) {
			value = request->args[i];
		}
		rc = take_value(o, value, problem);
	}
	return rc;
}

int limit_args_parse(const struct message_request *request,
		     struct fs_capacity *wanted, struct buffer *problem)
{
	uint64_t *history = wanted->history;
	bool *sets = wanted->sets_history;
	bool given[3] = {false};
	const struct limit_option options[] = {
		{"--max-file", true, LIMIT_FILE_BYTES_MIN, LIMIT_FILE_BYTES_MAX,
		 &wanted->file_bytes, &given[0], false},
		{"--bytes", true, LIMIT_TOTAL_BYTES_MIN, LIMIT_TOTAL_BYTES_MAX,
		 &wanted->bytes, &given[1], false},
		{"--inodes", false, LIMIT_INODES_MIN, LIMIT_INODES_MAX,
		 &wanted->inodes, &given[2], false},
		{"--history-days", false, 0, LIMIT_HISTORY_DAYS_MAX,
		 &history[FS_HISTORY_DAYS], &sets[FS_HISTORY_DAYS], false},
		{"--history-versions", false, 0, LIMIT_HISTORY_VERSIONS_MAX,
		 &history[FS_HISTORY_VERSIONS], &sets[FS_HISTORY_VERSIONS],
		 false},
		{"--history-bytes", true, 0, LIMIT_TOTAL_BYTES_MAX,
		 &history[FS_HISTORY_BYTES], &sets[FS_HISTORY_BYTES], false},
		{"--history-interval", false, 1, LIMIT_HISTORY_INTERVAL_S_MAX,
		 &history[FS_HISTORY_INTERVAL], &sets[FS_HISTORY_INTERVAL],
		 false},
		{},
	};

	*wanted = (struct fs_capacity){};
	return take_options(request, options, problem);
}

int limit_args_parse_directory(const struct message_request *request,
			       struct usage_part *wanted,
			       struct buffer *problem)
{
	bool given[2] = {false};
	const struct limit_option options[] = {
		{"--bytes", true, LIMIT_QUOTA_BYTES_MIN, LIMIT_QUOTA_MAX,
		 &wanted->bytes, &given[0], true},
		{"--inodes", false, 1, LIMIT_QUOTA_MAX, &wanted->inodes,
		 &given[1], true},
		{},
	};

	*wanted = (struct usage_part){FS_QUOTA_KEEP, FS_QUOTA_KEEP};
	return take_options(request, options, problem);
}
