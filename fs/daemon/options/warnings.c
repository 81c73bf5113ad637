/* SPDX-License-Identifier: Apache-2.0 */
/* A comment is cut into pieces wherever its author may have meant a separator. Only
 * the beginning of a piece counts, so that prose may mention a peer or a key. */
#include "fs/daemon/options/warnings.h"

#include <string.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "fs/daemon/options/mount_options.h"
#include "fs/daemon/options/peer_list.h"
#include "fs/daemon/options/secret.h"
#include "fs/daemon/options/table.h"

static bool has_item(const char *list, const char *item)
{
	CLEANUP(mem_release) char *all =
		mem_printf(",%s,", list != nullptr ? list : "");
	CLEANUP(mem_release) char *one = mem_printf(",%s,", item);

	return strstr(all, one) != nullptr;
}

/* These return the name of what the piece would have added, or nullptr. */
static char *lost_peer(const struct options *o, const char *piece)
{
	char *word = mem_strdup(piece + strspn(piece, "\"'"));
	bool is_peer;

	word[strcspn(word, " \t\"'")] = '\0';
	is_peer = peer_list_is_peer(word);
	word[strcspn(word, "=")] = '\0';
	if (is_peer && peer_list_find(o, word) == nullptr &&
	    options_table_find(word) == nullptr) {
		return word;
	}
	mem_free(word);
	return nullptr;
}

static char *lost_mount_option(const struct options *o, const char *piece)
{
	bool is_lost = strcmp(piece, "auto_unmount") == 0
			       ? !o->auto_unmount
			       : mount_options_is_for_fuse(piece) &&
					 !has_item(o->fuse_options, piece);

	return is_lost ? mem_strdup(piece) : nullptr;
}

static char *lost_key(const struct config_file *f, const char *piece)
{
	size_t size = strcspn(piece, " \t=");
	CLEANUP(mem_release) char *name = mem_printf("%.*s", (int)size, piece);
	char *key = config_file_key(name);
	const struct setting *setting = options_table_find(key);
	bool is_key = setting != nullptr
			      ? (setting->flags & SETTING_IN_FILE) != 0
			      : strcmp(key, "mountpoint") == 0 ||
					strcmp(key, "options") == 0;

	if (is_key && piece[size + strspn(piece + size, " \t")] == '=' &&
	    config_file_find(f, key) == nullptr) {
		return key;
	}
	mem_free(key);
	return nullptr;
}

/* False: the piece is only a comment. */
static bool check_piece(struct options *o, const struct config_file *f,
			const struct config_setting *s, const char *piece)
{
	const char *remedy = "separate the items with commas";
	char *lost = nullptr;

	if (strcmp(s->key, "peers") == 0) {
		lost = lost_peer(o, piece);
	} else if (strcmp(s->key, "options") == 0) {
		lost = lost_mount_option(o, piece);
	}
	if (lost == nullptr) {
		lost = lost_key(f, piece);
		remedy = "write one setting a line";
	}
	if (lost == nullptr) {
		return false;
	}
	buffer_printf(
		&o->warnings,
		"%s:%d: '%c' begins a comment, so '%s' and the rest of the "
		"line are ignored; %s, or give the comment a line of its own%c",
		f->path, s->line, s->comment[0], lost, remedy, '\0');
	mem_free(lost);
	return true;
}

void warnings_check_comment(struct options *o, const struct config_file *f,
			    const struct config_setting *s)
{
	CLEANUP(mem_release) char *copy = mem_strdup(s->comment);
	char *rest = copy;
	char *piece;

	while ((piece = strsep(&rest, ",;#")) != nullptr &&
	       !check_piece(o, f, s, peer_list_trim(piece))) {
	}
}

void warnings_check_mode(struct options *o, const struct config_file *f)
{
	const struct config_setting *join = config_file_find(f, "join");
	struct stat st;

	if (join != nullptr && strchr(join->value, '@') != nullptr &&
	    stat(f->path, &st) == 0 && S_ISREG(st.st_mode) &&
	    (st.st_mode & (S_IRGRP | S_IROTH)) != 0 &&
	    !secret_is_managed(f->path)) {
		buffer_printf(
			&o->warnings,
			"%s:%d: other users can read this invitation (mode "
			"%04o); chmod 600 the file%c",
			f->path, join->line, st.st_mode & 07777, '\0');
	}
}
