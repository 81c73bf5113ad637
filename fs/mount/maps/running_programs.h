/* SPDX-License-Identifier: Apache-2.0 */
/* running_programs.h - marks the files that run on this node (fs/tree/ops/program_marks.h), and
 * gives ETXTBSY where a local disk does.
 *
 * The kernel keeps the handle of execve(2) open for as long as an ELF program runs. A script is
 * read by its interpreter like any other file, so it needs no mark.
 *
 *   RP1  A start waits for its mark as long as a read waits for a leader, and not at all in an
 *        outage. A program without a mark gets one as soon as possible.
 *   RP2  A mark is removed when its program has ended and it is LIMIT_PROGRAM_MARK_MS old. So a
 *        program that is started in a loop costs two commits in that time.
 *   RP3  Marks and closes are reported late. So a call that meets one waits for
 *        LIMIT_PROGRAM_WAIT_MS before it fails.
 *   RP4  A file can be overwritten while it has no mark, as in an outage. Its pages are then
 *        refused until its programs have ended. They get SIGBUS, and never run a mixture.
 *
 * Any thread. */
#ifndef FS_MOUNT_MAPS_RUNNING_PROGRAMS_H
#define FS_MOUNT_MAPS_RUNNING_PROGRAMS_H

#include "fs/mount/request/stages.h"

struct running_programs *running_programs_new(struct mount *m);
/* Call it after the workers have stopped. */
void running_programs_free(struct running_programs *p);
/* Continue with the programs and marks of the last daemon. Call it after handles_restore(). */
void running_programs_resume(struct running_programs *p);

/* A stage of an open for execve(2), after its barrier. Unless it fails, running_programs_close()
 * must follow. That takes any handle. */
int running_programs_start(struct request *r);
void running_programs_close(struct running_programs *p,
			    const struct handle *handle);
/* RP4: may pages be filled with this version of the file? */
bool running_programs_may_fill(struct running_programs *p,
			       const struct fs_attr *attr);

bool running_programs_runs_elsewhere(struct mount *m, uint64_t ino);
/* A stage of a request that opens r->ino for writing, or truncates it (RP3). */
int running_programs_await_end(struct request *r);

#endif
