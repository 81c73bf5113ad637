/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/holder/mount_facts.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/os/proc.h"

/* The mount keeps its namespace alive, so no other one gets the same number. 0:
 * it is unknown. */
static uint64_t own_pid_namespace(void)
{
	struct stat st;

	return stat(proc_path(PROC_SELF, "ns/pid").text, &st) == 0 ? st.st_ino
								   : 0;
}

static void describe(const struct options *o, char *text, size_t size)
{
	snprintf(text, size, "%s",
		 o->fuse_options != nullptr ? o->fuse_options : "defaults");
}

bool mount_facts_have_request_timeout(const struct takeover_state *state)
{
	return (state != nullptr &&
		takeover_state_head(state)->has_request_timeout) ||
	       proc_sysctl_is_set("fs/fuse/default_request_timeout") ||
	       proc_sysctl_is_set("fs/fuse/max_request_timeout");
}

void mount_facts_record(struct takeover_state_head *head,
			const struct options *o)
{
	snprintf(head->mountpoint, sizeof head->mountpoint, "%s",
		 o->mountpoint);
	describe(o, head->options, sizeof head->options);
	head->pid_namespace = own_pid_namespace();
	head->has_request_timeout = mount_facts_have_request_timeout(nullptr);
}

bool mount_facts_have_other_options(const struct takeover_state_head *head,
				    const struct options *o)
{
	char own[sizeof head->options];

	describe(o, own, sizeof own);
	return head->options[0] != '\0' && strcmp(head->options, own) != 0;
}

bool mount_facts_have_other_pids(const struct takeover_state_head *head)
{
	return head->pid_namespace != 0 &&
	       head->pid_namespace != own_pid_namespace();
}
