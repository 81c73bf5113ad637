/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/suggest.h"

#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text/typo.h"
#include "fs/cli/commands/table.h"

enum { NEAREST_MAX = 3 };

#define START_OVER                                                             \
	"to start over, remove this node from any cluster that goes on, stop " \
	"it, move /var/lib/raftfs and /etc/raftfs/raftfs.conf away, and run "  \
	"raftfsctl init or join; with Docker: docker compose down --volumes"
#define FROM_BACKUP                                                            \
	"to restore a backup: raftfs --restore FILE; for single files: "       \
	"raftfsctl snapshot extract"

/* Names that other tools use, and the second words of commands that have two. Spaces
 * separate the words of a row. A word that only asks never leads to a change. */
static const struct {
	const char *words;
	const char *command;
} others[] = {
	{"read cat", "get"},
	{"put write create touch", "set"},
	{"list dir tree keys find", "ls"},
	{"del delete unlink remove rmdir", "rm"},
	{"remove leave force-leave kick", "member remove"},
	{"list members node nodes peers ps operator raft catalog remote",
	 "member list"},
	{"add token join-token", "invite"},
	{"add", "member add"},
	{"promote", "member promote"},
	{"demote", "member demote"},
	{"replace", "member replace"},
	{"address", "member address"},
	{"mark cordon drain maint", "member mark"},
	{"unmark uncordon", "member unmark"},
	{"save backup export dump archive", "snapshot save"},
	{"leader info cluster cluster-info state describe inspect endpoint "
	 "whoami",
	 "status"},
	{"describe inspect", "stat"},
	{"endpoint alarm check ping doctor ready is-active is-failed",
	 "health"},
	{"move-leader transfer-leader step-down stepdown failover", "transfer"},
	{"stats monitor dashboard", "top"},
	{"events event tail follow", "watch"},
	{"blame reflog audit", "log"},
	{"versions revisions rollout", "history"},
	{"undo revert rollback checkout", "restore"},
	{"lock elect exec", "run"},
	{"lease session services", "register"},
	{"edit patch txn cas", "update"},
	{"quota quotas df du usage", "limits"},
	{"fsck scrub hashkv", "verify"},
	{"bootstrap setup swarm", "init"},
	{"clone connect", "join"},
	{"keygen", "secret"},
};

/* Words for which raftfsctl has no single command. */
static const struct {
	const char *words;
	const char *advice;
} tasks[] = {
	{"logs journal", "the daemon's log is in journalctl -u raftfs, docker "
			 "logs, or raftfs.log in the data directory; for "
			 "changes of files: raftfsctl log"},
	{"reset wipe destroy purge clean teardown reinit uninit deinit "
	 "start-over",
	 START_OVER},
	{"start up enable agent serve server mount",
	 "to start the node: systemctl start raftfs, or raftfs MOUNTPOINT; to "
	 "set one up: raftfsctl init"},
	{"stop down disable kill shutdown umount unmount",
	 "to stop the node: systemctl stop raftfs, or umount MOUNTPOINT"},
	{"restart reload daemon-reload",
	 "to restart the node with new settings: systemctl restart raftfs"},
	{"config configure validate",
	 "the settings are in /etc/raftfs/raftfs.conf; to check them: raftfs "
	 "--check-config FILE"},
	{"kv", "use get, set, ls and rm; keys are files, with paths such as "
	       "/app/key"},
	{"cp copy mv move rename import",
	 "use cp or mv on the mount; raftfsctl apply replaces a whole "
	 "directory"},
	{"diff plan",
	 "to compare with a local directory: raftfsctl apply --dry-run; old "
	 "versions are in MOUNTPOINT/.raftfs/history"},
	{"commit push pull fetch sync",
	 "each write to the mount is replicated by itself; raftfsctl status "
	 "shows any lag"},
	{"compact compaction defrag gc prune",
	 "space is freed automatically; raftfsctl limits shows its use"},
	{"auth user role acl login chmod chown",
	 "file permissions control access: use chmod, chown or setfacl on the "
	 "mount"},
	{"volume volumes", "use docker volume with the plugin raftfs-volumes"},
};

/* Arguments that other tools give to a command of the same name. The first row that
 * fits is used. */
static const struct {
	const char *commands; /* nullptr: any, or none */
	const char *words;
	const char *advice;
} habits[] = {
	{"snapshot", "restore load", FROM_BACKUP},
	{"snapshot", "status inspect info check",
	 "did you mean snapshot verify?"},
	{"member", "rm del delete leave", "did you mean member remove?"},
	{"tag", "delete del", "did you mean tag remove?"},
	{"tag", "create add", "give only the directory and the name"},
	{"member", "update", "did you mean member address?"},
	{"get", "node nodes members", "did you mean member list?"},
	{"get ls", "--prefix -recurse --recursive -r -R",
	 "ls lists one directory; for more, use find or grep -r on the mount"},
	{"rm", "--prefix -recurse --recursive -r -R -rf",
	 "use rm -r on the mount"},
	{"watch", "--prefix -r --recursive",
	 "a watch always includes everything below its path"},
	{"log get ls", "-f --follow --watch", "did you mean watch?"},
	{"log", "-n --tail --lines --max-count", "did you mean --count?"},
	{"apply", "-f --filename -r -R",
	 "give the directory without an option: apply DIRECTORY PATH"},
	{"apply", "-n --check --diff", "did you mean --dry-run?"},
	{"apply restore recover", "-y --force", "did you mean --yes?"},
	{"init", "-f --force --reset", START_OVER},
	{"status health member stat locks limits history log watch verify "
	 "trace",
	 "-o -ojson --output -w --write-out -format --format",
	 "did you mean --json?"},
	{nullptr, "--endpoints -http-addr -H --host --server --context",
	 "raftfsctl talks only to the node of this machine; use ssh for "
	 "another"},
};

static bool is_same(const char *typed, const char *word)
{
	return bytes_equal(bytes_of(typed, strcspn(typed, "=")),
			   bytes_of_text(word));
}

static bool has_word(const char *words, const char *typed,
		     bool (*fits)(const char *typed, const char *word))
{
	CLEANUP(mem_release) char *copy = mem_strdup(words);
	char *rest = copy;
	bool has = false;

	while (!has && rest != nullptr) {
		has = fits(typed, strsep(&rest, " "));
	}
	return has;
}

/* With so many words, almost any text is near one. So the first letters must agree. */
static bool is_near(const char *typed, const char *word)
{
	return strncmp(typed, word, 2) == 0 && typo_is_near(typed, word);
}

static const char *advice_on_task(const char *name)
{
	for (size_t i = 0; i < COUNT_OF(tasks); i++) {
		if (has_word(tasks[i].words, name, is_same)) {
			return tasks[i].advice;
		}
	}
	return nullptr;
}

bool suggest_knows(const char *name)
{
	for (size_t i = 0; i < COUNT_OF(others); i++) {
		if (has_word(others[i].words, name, is_same)) {
			return true;
		}
	}
	return advice_on_task(name) != nullptr;
}

const char *suggest_for_arguments(const struct arguments *a, char **argv)
{
	const char *name = a->command != nullptr ? a->command->name : "";

	for (size_t i = 0; i < COUNT_OF(habits); i++) {
		bool applies = habits[i].commands == nullptr ||
			       has_word(habits[i].commands, name, is_same);

		for (char **at = argv;
		     applies && *at != nullptr && strcmp(*at, "--") != 0;
		     at++) {
			if (has_word(habits[i].words, *at, is_same)) {
				return habits[i].advice;
			}
		}
	}
	if (a->command == &cli_restore && a->arg_count > 0 &&
	    strchr(a->args[0], '@') == nullptr) {
		return "raftfsctl history lists the versions; " FROM_BACKUP;
	}
	return nullptr;
}

/* One that begins with the typed name is best. nullptr: none is near. */
static const char *nearest_command(const char *typed)
{
	const char *nearest = nullptr;

	for (size_t i = 0; cli_commands[i] != nullptr; i++) {
		const char *name = cli_commands[i]->name;

		if (typo_is_near(typed, name) &&
		    strncmp(typed, name, strlen(typed)) == 0) {
			return name;
		}
		nearest = nearest == nullptr && typo_is_near(typed, name)
				  ? name
				  : nearest;
	}
	return nearest;
}

/* The best match comes first: a word of `others` that was typed exactly, then
 * what is near. */
void suggest_command(const char *name, struct buffer *out)
{
	const char *found[NEAREST_MAX];
	size_t count = 0;

	buffer_printf(out, "no such command: %s", name);
	if (advice_on_task(name) != nullptr) {
		buffer_printf(out, " (%s)", advice_on_task(name));
		return;
	}

	for (size_t i = 0; i < COUNT_OF(others) && count < NEAREST_MAX; i++) {
		if (has_word(others[i].words, name, is_same)) {
			found[count++] = others[i].command;
		}
	}
	if (count == 0 && (found[0] = nearest_command(name)) != nullptr) {
		count++;
	}
	for (size_t i = 0; i < COUNT_OF(others) && count == 0; i++) {
		if (has_word(others[i].words, name, is_near)) {
			found[count++] = others[i].command;
		}
	}
	for (size_t i = 0; i < count; i++) {
		buffer_printf(out, "%s%s%s", i > 0 ? " or " : " (did you mean ",
			      found[i], i + 1 == count ? "?)" : "");
	}
}
