/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/control/member.h"

#include <errno.h>
#include <string.h>

static const struct {
	const char *word;
	const char *usage;
	size_t words; /* after it */
	enum member_change_kind kind;
} actions[] = {
	{"add", "add ID HOST:PORT [--learner]", 2, MEMBER_ADD},
	{"promote", "promote ID", 1, MEMBER_PROMOTE},
	{"remove", "remove ID", 1, MEMBER_REMOVE},
	{"replace", "replace OLD ID HOST:PORT", 3, MEMBER_REPLACE},
	{"address", "address ID HOST:PORT", 2, MEMBER_ADDRESS},
};

static int take(const struct message_request *request, size_t action,
		struct member_change *change, struct buffer *problem)
{
	size_t count = request->word_count - 1;
	const char(*words)[MESSAGE_WORD_BYTES + 1] = request->words + 1;

	change->kind = actions[action].kind;
	if (change->kind == MEMBER_ADD && count > 0 &&
	    strcmp(words[count - 1], "--learner") == 0) {
		change->stay = true;
		count--;
	}
	if (count != actions[action].words) {
		buffer_printf(problem, "member %s", actions[action].usage);
		return -EINVAL;
	}
	if (change->kind == MEMBER_REPLACE) {
		change->old = words[0];
		words++;
		count--;
	}
	change->name = words[0];
	change->address = count > 1 ? words[1] : NULL;
	return 0;
}

static int parse_level(const struct message_request *request, bool *list,
		       struct member_change *change, struct buffer *problem)
{
	static const struct {
		const char *word;
		enum member_change_kind kind;
	} words[] = {
		{"now", MEMBER_LEVEL_NOW},
		{"hold", MEMBER_LEVEL_HOLD},
		{"auto", MEMBER_LEVEL_AUTO},
	};

	*list = request->word_count == 0;
	for (size_t i = 0; i < COUNT_OF(words); i++) {
		if (request->word_count == 1 &&
		    strcmp(request->words[0], words[i].word) == 0) {
			change->kind = words[i].kind;
			return 0;
		}
	}
	if (!*list) {
		buffer_printf(problem, "level [now | hold | auto]");
	}
	return *list ? 0 : -EINVAL;
}

static int parse_invite(const struct message_request *request,
			struct member_change *change, struct buffer *problem)
{
	size_t count = request->word_count;

	change->kind = MEMBER_INVITE;
	change->stay = count > 0 &&
		       strcmp(request->words[count - 1], "--learner") == 0;
	count -= change->stay ? 1 : 0;
	if (count < 1 || count > 2) {
		buffer_printf(problem, "invite %s",
			      command_table[COMMAND_INVITE].usage);
		return -EINVAL;
	}
	change->name = request->words[0];
	change->address = count > 1 ? request->words[1] : NULL;
	return 0;
}

int member_parse(enum command_id command, const struct message_request *request,
		 bool *list, struct member_change *change,
		 struct buffer *problem)
{
	const char *word = request->word_count > 0 ? request->words[0] : "";

	*list = false;
	*change = (struct member_change){.kind = MEMBER_TRANSFER};
	if (command == COMMAND_LEVEL) {
		return parse_level(request, list, change, problem);
	}
	if (command == COMMAND_INVITE) {
		return parse_invite(request, change, problem);
	}
	if (command == COMMAND_TRANSFER) {
		if (request->word_count > 1) {
			buffer_printf(problem, "transfer [ID]");
			return -EINVAL;
		}
		change->name = word[0] != 0 ? word : NULL;
		return 0;
	}
	*list = request->word_count == 0 ||
		(strcmp(word, "list") == 0 && request->word_count == 1);
	if (*list) {
		return 0;
	}
	for (size_t i = 0; i < COUNT_OF(actions); i++) {
		if (strcmp(word, actions[i].word) == 0) {
			return take(request, i, change, problem);
		}
	}
	buffer_printf(problem, "member list, add, promote, remove, replace or "
			       "address");
	return -EINVAL;
}
