/* SPDX-License-Identifier: Apache-2.0 */
/* scenario.c - plays a script on a small cluster of cores
 * (tests/lib/models/core_cluster.h).
 *
 * usage: scenario FILE. If the output differs from the script, the first
 * difference is printed and the exit code is 1. With GOLDEN=write in the
 * environment, the script is rewritten with what happened.
 *
 * A script consists of blocks: comments (#) and commands, a line "----", what
 * they must print, and an empty line. The nodes are called A, B, ... Each has a
 * clock of its own. Brackets enclose what may be left out.
 *
 * Nodes, time and disks:
 *   cluster 3 [learners=1] [others=1]  a new cluster; others are non-members
 *       [entries=8] [inflight=4] [uncommitted=9999]  limits, see raft/core/raft.h
 *   boot A [term=2] [vote=B] [log=1,1,2] [commit=1] [voters=AB]
 *                          A restarts with this disk
 *   crash A; start A [fresh]  A loses what is not saved
 *   lose A                 A crashes; only its term and vote are left on disk
 *   image A; putback A     copy the disk of A; A crashes and gets that copy
 *   putback A old          the same, and A notices that the copy is old
 *   fork                   from now on nodes may commit different entries
 *   timeout A              the clock of A goes to its next deadline
 *   wait A 600; pass 600   the time passes on A; on all nodes, in ms
 *   manual A; auto A       A saves and loads only on command; by itself
 *   save A [2]             A completes its oldest saves
 *   load A [crash]         A loads its snapshot, and crashes right after that
 *
 * The network:
 *   deliver [A->B] [#2]    all messages, those of one link, only the second
 *   drop A->B [#2]; copy A->B [#2]
 *   cut A B; cut A->B      from now on messages are lost, in one direction
 *   heal                   no link is cut any more
 *   link A B up|down       tell A that its connection to B is up, with B's greeting, or down
 *   snap A->B [drop|copy]  a snapshot arrives, is lost, will arrive twice
 *
 * Requests:
 *   propose A 2 [100]      two entries, of 100 bytes each
 *   forward B A [2]        A gets one or two entries that B has proposed
 *   lease A; revoke A      A has revoked its log, and wants a read lease or not
 *   read A [lease]         a read index; a lease may answer it
 *   change A voters=AB [outgoing=BC] [learners=D]
 *   leave A                leave the joint configuration
 *   transfer A [B]         A hands over to B, or to the best voter
 *   applied A; compact A 5 A has applied its entries; drop its log up to 5
 *
 * What is printed:
 *   status [A]; log [A]; members [A]; messages
 *   quietly COMMAND        do not print messages
 *   elect A                the same as "quietly timeout A" and "deliver" */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "tests/scenarios/commands.h"

/* --- Commands ------------------------------------------------------------- */

static const struct command {
	const char *name;
	void (*run)(struct stage *s, const struct words *words);
} commands[] = {
	{"applied", cmd_applied},   {"auto", cmd_auto},
	{"boot", cmd_boot},	    {"change", cmd_change},
	{"cluster", cmd_cluster},   {"compact", cmd_compact},
	{"copy", cmd_deliver},	    {"crash", cmd_crash},
	{"cut", cmd_cut},	    {"deliver", cmd_deliver},
	{"drop", cmd_deliver},	    {"elect", cmd_elect},
	{"fork", cmd_fork},	    {"heal", cmd_heal},
	{"image", cmd_image},	    {"leave", cmd_leave},
	{"putback", cmd_putback},   {"link", cmd_link},
	{"load", cmd_load},	    {"log", cmd_log},
	{"lose", cmd_lose},	    {"manual", cmd_manual},
	{"members", cmd_members},   {"messages", cmd_messages},
	{"pass", cmd_pass},	    {"propose", cmd_propose},
	{"read", cmd_read},	    {"save", cmd_save},
	{"snap", cmd_snap},	    {"start", cmd_start},
	{"status", cmd_status},	    {"timeout", cmd_timeout},
	{"transfer", cmd_transfer}, {"wait", cmd_wait},
	{"forward", cmd_forward},   {"lease", cmd_lease},
	{"revoke", cmd_revoke},
};

static void run_words(struct stage *s, struct words *words)
{
	size_t i;

	s->quiet = strcmp(words->word[0], "quietly") == 0 && words->count > 1;
	if (s->quiet) {
		memmove(&words->word[0], &words->word[1],
			--words->count * sizeof(words->word[0]));
	}
	words->word[words->count] = nullptr;
	if (s->w == nullptr && strcmp(words->word[0], "cluster") != 0) {
		s->error = "no cluster yet";
		return;
	}
	for (i = 0; i < COUNT_OF(commands); i++) {
		if (strcmp(commands[i].name, words->word[0]) != 0) {
			continue;
		}
		commands[i].run(s, words);
		disks_work(s);
		if (s->w != nullptr) {
			core_cluster_check_logs(s->w);
		}
		return;
	}
	s->error = "no such command";
}

static void run_line(struct stage *s, const char *line)
{
	char *copy = mem_strdup(line), *rest = copy, *word;
	struct words words = {};

	while ((word = strtok_r(rest, " \t", &rest)) != nullptr &&
	       words.count < WORDS_MAX - 1) {
		words.word[words.count++] = word;
	}
	if (words.count > 0 && words.word[0][0] != '#') {
		run_words(s, &words);
		if (s->error != nullptr) {
			fprintf(s->out, "error: %s: %s\n", line, s->error);
		}
		s->error = nullptr;
	}
	mem_free(copy);
}

/* --- Scripts -------------------------------------------------------------- */

struct text {
	char *bytes;
	size_t size;
	FILE *file;
};

static void text_open(struct text *t)
{
	t->file = open_memstream(&t->bytes, &t->size);
	CHECK(t->file != nullptr);
}

static void text_close(struct text *t)
{
	(void)fclose(t->file);
}

static void end_block(struct text *result, struct text *block, bool open)
{
	text_close(block);
	if (open) {
		fprintf(result->file, "----\n%s", block->bytes);
	}
	free(block->bytes);
	text_open(block);
}

/* Play the script, and rewrite it with the actual output. */
static void play(FILE *script, struct text *result)
{
	struct text block;
	struct stage s = {};
	char line[512];
	bool expected = false;

	text_open(&block);
	while (fgets(line, sizeof(line), script) != nullptr) {
		line[strcspn(line, "\n")] = '\0';
		if (strcmp(line, "----") == 0) {
			end_block(result, &block, true);
			expected = true;
		} else if (line[0] == '\0') {
			fprintf(result->file, "\n");
			expected = false;
		} else if (!expected) {
			fprintf(result->file, "%s\n", line);
			s.out = block.file;
			run_line(&s, line);
		}
	}
	end_block(result, &block, false);
	text_close(&block);
	free(block.bytes);
	if (s.w != nullptr) {
		core_cluster_free(s.w);
	}
}

static char *read_whole(const char *path)
{
	FILE *file = fopen(path, "r");
	struct text t;
	int c;

	if (file == nullptr) {
		return nullptr;
	}
	text_open(&t);
	while ((c = getc(file)) != EOF) {
		putc(c, t.file);
	}
	text_close(&t);
	(void)fclose(file);
	return t.bytes;
}

/* Print the first line that differs. */
static void print_difference(const char *path, const char *is, const char *want)
{
	size_t line = 1, start = 0, i = 0;

	while (is[i] != '\0' && is[i] == want[i]) {
		if (is[i++] == '\n') {
			line++;
			start = i;
		}
	}
	printf("%s:%zu:\n  said     %.*s\n  expected %.*s\n", path, line,
	       (int)strcspn(is + start, "\n"), is + start,
	       (int)strcspn(want + start, "\n"), want + start);
}

int main(int argc, char **argv)
{
	const char *golden = getenv("GOLDEN");
	bool rewrite = golden != nullptr && strcmp(golden, "write") == 0;
	struct text result;
	FILE *script;
	char *want;
	int rc = 0;

	if (argc != 2 || (want = read_whole(argv[1])) == nullptr) {
		fprintf(stderr, "usage: scenario FILE\n");
		return 2;
	}
	script = fmemopen(want, strlen(want), "r");
	CHECK(script != nullptr);
	text_open(&result);
	play(script, &result);
	text_close(&result);
	(void)fclose(script);

	if (rewrite) {
		script = fopen(argv[1], "w");
		CHECK(script != nullptr);
		fputs(result.bytes, script);
		(void)fclose(script);
	} else if (strcmp(result.bytes, want) != 0) {
		print_difference(argv[1], result.bytes, want);
		rc = 1;
	}
	free(result.bytes);
	free(want);
	return rc;
}
