/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/control/member_args.h"

#include <string.h>

#define LEVEL_USAGE "level [now | hold | auto]"

static const struct form {
	const char *command;
	const char *action; /* the first argument; nullptr: there is no such */
	enum member_change_kind kind;
	size_t count_min, count_max; /* of the IDs and addresses */
	const char *usage;
} forms[] = {
	{"member", "add", MEMBER_ADD, 2, 2,
	 "member add ID HOST:PORT [--learner]"},
	{"member", "promote", MEMBER_PROMOTE, 1, 1, "member promote ID"},
	{"member", "demote", MEMBER_DEMOTE, 1, 1, "member demote ID"},
	{"member", "mark", MEMBER_MARK, 1, 1, "member mark ID"},
	{"member", "unmark", MEMBER_UNMARK, 1, 1, "member unmark ID"},
	{"member", "remove", MEMBER_REMOVE, 1, 1, "member remove ID"},
	{"member", "replace", MEMBER_REPLACE, 3, 3,
	 "member replace ID [HOST:PORT], or OLD ID HOST:PORT"},
	{"member", "address", MEMBER_ADDRESS, 2, 2,
	 "member address ID HOST:PORT"},
	{"invite", nullptr, MEMBER_INVITE, 1, 2,
	 "invite ID [HOST:PORT] [--learner]"},
	{"transfer", nullptr, MEMBER_TRANSFER, 0, 1, "transfer [ID]"},
	{"level", "now", MEMBER_LEVEL_NOW, 0, 0, LEVEL_USAGE},
	{"level", "hold", MEMBER_LEVEL_HOLD, 0, 0, LEVEL_USAGE},
	{"level", "auto", MEMBER_LEVEL_AUTO, 0, 0, LEVEL_USAGE},
};

static bool is_command(const struct message_request *request, const char *name)
{
	return strcmp(request->command, name) == 0;
}

static bool has_action(const struct message_request *request, const char *name)
{
	return request->arg_count > 0 && strcmp(request->args[0], name) == 0;
}

bool member_args_only_show(const struct message_request *request)
{
	if (is_command(request, "member")) {
		return request->arg_count == 0 ||
		       (request->arg_count == 1 && has_action(request, "list"));
	}
	return is_command(request, "level") && request->arg_count == 0;
}

static bool fits(const struct form *form, const struct message_request *request,
		 struct member_change *change)
{
	size_t next = form->action != nullptr ? 1 : 0;
	size_t end = request->arg_count;

	*change = (struct member_change){.kind = form->kind};
	if ((form->kind == MEMBER_ADD || form->kind == MEMBER_INVITE) &&
	    end > next && strcmp(request->args[end - 1], "--learner") == 0) {
		change->stay = true;
		end--;
	}
	if (end - next < form->count_min || end - next > form->count_max) {
		return false;
	}
	if (form->kind == MEMBER_REPLACE) {
		change->old = request->args[next++];
	}
	change->name = next < end ? request->args[next++] : nullptr;
	change->address = next < end ? request->args[next] : nullptr;
	if (form->kind == MEMBER_TRANSFER && has_action(request, "")) {
		change->name = nullptr; /* as in `transfer "$unset"` */
	}
	return true;
}

const char *member_args_parse(const struct message_request *request,
			      struct member_change *change)
{
	for (size_t i = 0; i < COUNT_OF(forms); i++) {
		const struct form *form = &forms[i];

		if (is_command(request, form->command) &&
		    (form->action == nullptr ||
		     has_action(request, form->action))) {
			return fits(form, request, change) ? nullptr
							   : form->usage;
		}
	}
	return is_command(request, "level")
		       ? LEVEL_USAGE
		       : "member list, add, promote, demote, "
			 "mark, unmark, remove, replace or address";
}
