/* SPDX-License-Identifier: Apache-2.0 */
/* options.h - the command line of raftfs.
 *
 * The same settings can be given as long options, through -o, or in the file of
 * --config (table.h). No configuration file is read without that option.
 * Nothing outside the process is changed here. Paths are made absolute. */
#ifndef FS_DAEMON_OPTIONS_OPTIONS_H
#define FS_DAEMON_OPTIONS_OPTIONS_H

#include "base/bytes.h"
#include "base/check.h"
#include "base/limits.h"
#include "fs/mount/mount.h"
#include "kv/kv.h"

enum options_action {
	OPTIONS_RUN,
	OPTIONS_HELP,
	OPTIONS_VERSION,
	OPTIONS_CHECK, /* report that the configuration file is good */
	OPTIONS_RECOVER_PREVIEW, /* show what a recovery would start from */
	OPTIONS_RECOVER,	 /* recover, then exit */
};

enum options_guard {
	OPTIONS_GUARD_DEFAULT, /* only in the background */
	OPTIONS_GUARD_ALWAYS,
	OPTIONS_GUARD_NEVER,
};

struct options {
	enum options_action action;
	bool again; /* preview a recovery even if none is needed */
	char *id;   /* in a recovery, nullptr if the data directory decides */
	char *data; /* absolute */
	char *data_as_given; /* absolute, with its symbolic links */
	char *listen;	     /* nullptr: as in the configuration or --peers */
	char *source;	     /* first field of mtab */
	char *mountpoint;    /* absolute; nullptr with no_mount */
	struct kv_peer peers[LIMIT_PEERS];
	size_t peer_count;
	char *join;    /* address of a member, or nullptr */
	char *restore; /* absolute path of the backup to start from, or nullptr */
	enum kv_reads reads;
	enum mount_inotify inotify;
	uint32_t timeout_ms;
	uint32_t session_ms;
	uint64_t snapshot_rate; /* bytes per second */
	/* The data disk is not mounted, so id, secret and addresses are unchecked. */
	bool lacks_disk;
	/* The caller may set these five before options_parse(). */
	bool looks_for_disk;  /* otherwise lacks_disk stays false */
	bool follows_node;    /* the last daemon has just had the data open */
	bool is_successor;    /* --restore is ignored, because it is done */
	bool has_config_text; /* use config_text and do not read the file */
	struct buffer config_text;

	bool foreground;
	bool debug;
	bool no_mount;
	bool hides_history;
	bool auto_unmount;
	bool keeps_mount;
	bool is_hard;
	bool holds;   /* only the settings of the mount are valid then */
	char *holder; /* its socket; absolute; nullptr with no_mount */
	enum options_guard guard;
	bool avoids_leading;
	bool never_founds;
	bool insecure;
	bool is_encrypted;    /* the node will require TLS of every caller */
	bool is_lone;	      /* see node_is_lone() */
	bool has_wrong_data;  /* refused only for what the directory holds */
	char *secret_file;    /* as given, or nullptr */
	struct buffer secret; /* from that file or a credential; may be empty */
	struct buffer invitation; /* the secret in --join; may be empty */
	char *fuse_options; /* for libfuse, comma-separated; nullptr: none */
	char *config; /* the configuration file, as given; nullptr: none */
	bool makes_mountpoint;	 /* create it if it is missing */
	struct buffer warnings;	 /* lines for the user, each with a NUL */
	uint64_t given;		 /* the settings so far: options_table_bit() */
	const char *checked_key; /* what options_validate() checked last */
};

/* Read the command line into the zeroed o. Return 0, or STATUS_INVALID with one
 * line for the user in problem. Call options_deinit() in either case. */
[[nodiscard]] int options_parse(struct options *o, int argc, char **argv,
				struct buffer *problem);
/* Look for the data disk again, and run the skipped checks if it is there. Errors as
 * above. */
[[nodiscard]] int options_recheck(struct options *o, struct buffer *problem);
void options_deinit(struct options *o);

/* Append the line that --check-config prints about a good file, without a
 * newline. */
void options_summarize(const struct options *o, struct buffer *line);
/* Append the text of --help. */
void options_help(struct buffer *out);

/* Return the name of the node that owns this data directory; mem_free() it.
 * nullptr: none. */
char *options_owner_of(const char *data);

#endif
