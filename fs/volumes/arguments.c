/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/volumes/arguments.h"

#include <err.h>
#include <getopt.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text/duration.h"
#include "fs/control/config_file.h"
#include "fs/volumes/listener.h"
#include "fs/volumes/request.h"
#include "fs/volumes/timed_call.h"

/* /var/lib/raftfs-volumes would be the data directory of raftfs@volumes.service. */
#define STATE_DEFAULT "/var/lib/raftfs.volumes"

enum { EXIT_USAGE = 2 };

static const char usage[] =
	"usage: raftfs-volumes [options] [MOUNTPOINT]\n"
	"Serve directories of a raftfs mount as Docker volumes.\n"
	"\n"
	"  --config FILE     take MOUNTPOINT from it (" CONFIG_FILE_DEFAULT
	")\n"
	"  --directory NAME  the volumes' directory in MOUNTPOINT (volumes)\n"
	"  --socket PATH     listen there (" LISTENER_DEFAULT ")\n"
	"  --state DIR       this machine's own records (" STATE_DEFAULT ")\n"
	"  --wait DURATION   how long a container's start waits for the node "
	"(90s)\n"
	"  --help, --version\n"
	"\n"
	"Example:\n"
	"    raftfs-volumes --directory volumes /mnt/raftfs\n";

static const struct option options[] = {
	{"config", required_argument, nullptr, 'c'},
	{"directory", required_argument, nullptr, 'd'},
	{"socket", required_argument, nullptr, 's'},
	{"state", required_argument, nullptr, 't'},
	{"wait", required_argument, nullptr, 'w'},
	{"help", no_argument, nullptr, 'h'},
	{"version", no_argument, nullptr, 'V'},
	{},
};

static uint64_t parse_wait(const char *text)
{
	uint64_t ms;

	if (!duration_parse(text, &ms) ||
	    ms > TIMED_CALL_WAIT_S_MAX * UINT64_C(1000)) {
		errx(EXIT_USAGE,
		     "--wait takes 0 to %d seconds, such as 30s or 1m, and not "
		     "'%s'",
		     TIMED_CALL_WAIT_S_MAX, text);
	}
	return ms;
}

/* Return the configuration file, or nullptr. */
static const char *parse_options(struct arguments *a, int argc, char **argv)
{
	const char *config = nullptr;
	int option;

	while ((option = getopt_long(argc, argv, "hV", options, nullptr)) !=
	       -1) {
		switch (option) {
		case 'c':
			config = optarg;
			break;
		case 'd':
			a->place.directory = optarg;
			break;
		case 's':
			a->socket = optarg;
			break;
		case 't':
			a->state = optarg;
			break;
		case 'w':
			a->wait_ms = parse_wait(optarg);
			break;
		case 'h':
			fputs(usage, stdout);
			exit(EXIT_SUCCESS);
		case 'V':
			puts("raftfs-volumes " RAFTFS_VERSION);
			exit(EXIT_SUCCESS);
		default:
			exit(EXIT_USAGE);
		}
	}
	return config;
}

static char *mountpoint_in(const char *config)
{
	const struct config_setting *setting;
	CLEANUP(buffer_deinit) struct buffer problem = {};
	struct config_file file;
	char *mountpoint;

	if (config_file_read(&file, config, &problem) != 0) {
		errx(EXIT_USAGE, "%s", buffer_text(&problem));
	}
	setting = config_file_find(&file, "mountpoint");
	if (setting == nullptr) {
		errx(EXIT_USAGE, "%s: no mount point; add 'mountpoint = PATH'",
		     config);
	}
	mountpoint = mem_strdup(setting->value);
	config_file_deinit(&file);
	return mountpoint;
}

/* The path is not resolved: that would ask the mount, and Docker gets it as it is. */
static char *checked_mountpoint(char *path)
{
	json_t *text = json_string(path);
	size_t size = strlen(path);

	if (path[0] != '/' || text == nullptr) {
		errx(EXIT_USAGE,
		     "the mount point must be an absolute path in UTF-8");
	}
	json_decref(text);
	while (size > 1 && path[size - 1] == '/') {
		path[--size] = '\0';
	}
	return path;
}

static void require_local(const struct arguments *a, const char *option,
			  const char *path)
{
	if (layout_contains(&a->place, path)) {
		errx(EXIT_USAGE,
		     "%s %s is in the tree; give a path on this machine's own "
		     "disk",
		     option, path);
	}
}

void arguments_parse(struct arguments *a, int argc, char **argv)
{
	const char *config;

	*a = (struct arguments){.place.directory = "volumes",
				.socket = LISTENER_DEFAULT,
				.state = STATE_DEFAULT,
				.wait_ms =
					TIMED_CALL_WAIT_S_MAX * UINT64_C(1000)};
	config = parse_options(a, argc, argv);
	if (argc - optind > (config == nullptr ? 1 : 0)) {
		errx(EXIT_USAGE,
		     "give one mount point or --config; see --help");
	}
	if (!volume_name_is_valid(a->place.directory)) {
		errx(EXIT_USAGE, "--directory takes a single name of letters, "
				 "digits, '_', '.' and '-'");
	}
	a->place.mount = checked_mountpoint(
		optind < argc ? argv[optind]
			      : mountpoint_in(config != nullptr
						      ? config
						      : CONFIG_FILE_DEFAULT));
	require_local(a, "--state", a->state);
	require_local(a, "--socket", a->socket);
}
