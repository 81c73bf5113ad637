/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/recover.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "base/status.h"
#include "fs/daemon/previous_daemon.h"
#include "fs/daemon/print.h"
#include "kv/backup/backup.h"

static void print_survivor(const struct kv_survivor *s, const char *data)
{
	print_line(stdout, "%s of the cluster %s, in %s", s->name, s->cluster,
		   data);
	printf("  has a log up to index %llu; known to be committed: up to "
	       "%llu\n"
	       "A recovery makes a new cluster of this node alone, with all of "
	       "its log:\n"
	       "- writes that the others acknowledged without this node are "
	       "lost;\n"
	       "- writes in this log that are not known to be committed are "
	       "kept, even if\n"
	       "  their writers were told that they failed;\n"
	       "- this node and the nodes of the old cluster will refuse each "
	       "other.\n"
	       "Recover only one node, and only when the majority is gone for "
	       "good.\n",
	       (unsigned long long)s->last, (unsigned long long)s->commit);
}

/* Refuse a recovery that is not needed, unless --again was given. */
static int check_need(const struct options *o, const struct kv_survivor *s,
		      struct buffer *problem)
{
	if (!s->alone || s->unfinished || s->repairing) {
		return 0;
	}
	if (!o->again) {
		buffer_printf(
			problem,
			"%s is the only voter of its cluster already: start it "
			"as it is; --again makes a new cluster from it anyway",
			s->name);
		return STATUS_EXISTS;
	}
	printf("Recovery is NOT NEEDED here: %s is the only voter of its "
	       "cluster already, so\n"
	       "you can simply start it. After a recovery, learners must be "
	       "added again.\n\n",
	       s->name);
	return 0;
}

/* Print what a recovery would start from. */
static int preview(const struct options *o, const struct kv_survivor *s,
		   struct buffer *problem)
{
	int rc = check_need(o, s, problem);

	if (rc != 0) {
		return rc;
	}
	if (s->repairing) {
		printf("This node was damaged and is not repaired: it may lack "
		       "what it once had.\nRecover another one, if there is "
		       "one.\n\n");
	}
	print_survivor(s, o->data);
	if (fflush(stdout) != 0 || ferror(stdout)) {
		buffer_printf(problem, "writing stdout: %s", strerror(errno));
		rc = STATUS_IO; /* the user has not seen it */
	}
	return rc;
}

int recover_run(const struct options *o, const struct kv_config *config)
{
	bool is_confirmed = o->action == OPTIONS_RECOVER;
	struct kv_survivor s;
	CLEANUP(buffer_deinit) struct buffer problem = {};
	int rc;

	log_setup(o->id != nullptr ? o->id : "recover", LOG_LEVEL_WARN);
	rc = previous_daemon_wait(o->data, &problem); /* it may be exiting */
	if (rc == 0) {
		rc = kv_recover(config, &s, is_confirmed, &problem);
	}
	if (rc == 0 && !is_confirmed) {
		rc = preview(o, &s, &problem);
	} else if (rc == 0) {
		printf("Done. %s is a new cluster of its own, up to index "
		       "%llu: start raftfs as\n"
		       "before, without --peers, then add other nodes with "
		       "empty data directories\n"
		       "(raftfsctl invite; without encryption, raftfsctl "
		       "member add).\n",
		       s.name, (unsigned long long)s.last);
	}
	if ((rc == STATUS_NOT_FOUND || rc == STATUS_DENIED) && geteuid() != 0 &&
	    strstr(buffer_text(&problem), "sudo") == nullptr) {
		buffer_printf(&problem, " (run this with sudo?)");
	}
	if (rc != 0) {
		print_line(stderr, "raftfsctl: recover: %s",
			   buffer_text(&problem));
	}
	return rc == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
