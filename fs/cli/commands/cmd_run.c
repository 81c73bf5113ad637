/* SPDX-License-Identifier: Apache-2.0 */
/* The command run. */
#include "base/text/duration.h"
#include "fs/cli/commands/table.h"
#include "fs/cli/error.h"
#include "fs/cli/scripts/runner.h"
#include "fs/cli/scripts/supervise/pid_namespace.h"
#include "fs/cli/scripts/supervise/supervisor.h"

/* *duration_ms stays if the option was not given. False: a line was printed. */
static bool read_duration(const struct arguments *a, const char *name,
			  uint64_t *duration_ms)
{
	const char *text = arguments_option(a, name);

	if (text != nullptr && !duration_parse(text, duration_ms)) {
		error_usage("%s needs a time such as 10, 0.5, 90s, 5m or 23h, "
			    "and not '%s'",
			    name, text);
		return false;
	}
	return true;
}

static int run_run(const struct arguments *a)
{
	struct runner_options options = {.lock_file = a->args[0],
					 .argv = a->args + 1,
					 .wait_ms = RUNNER_FOR_EVER};
	uint64_t grace_ms = SUPERVISOR_GRACE_MS;

	if (a->dashed_count == 0 || a->arg_count != a->dashed_count + 1) {
		return error_usage("run needs LOCKFILE -- COMMAND");
	}
	if (!read_duration(a, "--wait", &options.wait_ms) ||
	    !read_duration(a, "--grace", &grace_ms) ||
	    !read_duration(a, "--cooldown", &options.cooldown_ms)) {
		return EXIT_USAGE;
	}
	if (grace_ms > RUNNER_GRACE_MS_MAX) {
		return error_usage("--grace can be at most one hour");
	}
	options.is_pid_1 = arguments_option(a, "--as-pid-1") != nullptr;
	if (options.is_pid_1 && !pid_namespace_is_permitted()) {
		error_print("run %s: --as-pid-1 needs CAP_SYS_ADMIN and "
			    "CAP_SETPCAP; "
			    "see raftfsctl-run(8)",
			    options.lock_file);
		return EXIT_FAILURE;
	}
	options.grace_ms = (uint32_t)grace_ms;
	return runner_run(&options);
}

const struct cli_command cli_run = {
	.name = "run",
	.group = CLI_FILES,
	.usage = "[--wait DURATION] [--grace DURATION] [--cooldown DURATION]\n"
		 "[--as-pid-1] LOCKFILE -- COMMAND...",
	.help = "run a command on one node at a time",
	.examples = {"run --wait 0 --cooldown 20h /mnt/raftfs/report.lock -- "
		     "report"},
	.options = {{"--wait", required_argument,
		     "give up if the lock is not free within this time; with "
		     "0, try once"},
		    {"--grace", required_argument,
		     "the time between SIGTERM and SIGKILL if the command must "
		     "be stopped (default: 2s)"},
		    {"--cooldown", required_argument,
		     "do nothing if the last run on any node began less than "
		     "this long ago"},
		    {"--as-pid-1", no_argument,
		     "make the command process 1 of a new PID namespace"}},
	.args_max = SIZE_MAX,
	.works_through_mount = true,
	.run = run_run,
};
