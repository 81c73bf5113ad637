/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/explore/opening.h"

#include <string.h>

#include "tests/explore/print_step.h"

static const char *const none[] = {nullptr};

/* A leads term 1. B votes for C in term 2, and may forget that. */
static const char *const replaced_leader[] = {
	"A has heard no leader",
	"B hears A: vote T1",
	"A hears B: vote-reply T1 yes",
	"C hears A: vote T1",
	"C has heard no leader",
	"B's disk is copied; B hears C: vote T2",
	nullptr,
};

/* B commits entry 2 early and loses it. No acked index covers it. */
static const char *const lost_early_commit[] = {
	"A has heard no leader",
	"A's disk takes",
	"B hears A: vote T1",
	"B's disk takes",
	"A hears B: vote-reply T1 yes",
	"A's disk takes",
	"B hears A: append T1 after (0,0)",
	"B's disk takes",
	"A hears B: append-reply T1 saved 1",
	"A takes a proposal",
	"A's disk takes",
	"B hears A: append T1 after (1,1) entries",
	"B's disk is copied; B's disk takes",
	"B hears A: append T1 after (1,2) commit 1 round 1 offer 2",
	"B starts again from the copy",
	nullptr,
};

/* B loses entry 1. It gets it again with entry 2 of term 2, and has saved
 * neither when A leads term 3 with another entry 2. */
static const char *const unsaved_entries[] = {
	"A has heard no leader",
	"A's disk takes",
	"B hears A: vote T1",
	"B's disk takes",
	"A hears B: vote-reply T1 yes",
	"A's disk takes",
	"B hears A: append T1 after (0,0)",
	"B's disk is copied; B's disk takes",
	"A hears B: append-reply T1 saved 1",
	"B starts again from the copy",
	"B hears A: it is",
	"B hears C: it is",
	"A has no answers",
	"A has heard no leader",
	"A's disk takes",
	"C hears A: vote T2",
	"C's disk takes",
	"A hears C: vote-reply T2 yes",
	"B hears A: append T2 after (1,1)",
	"B's disk takes",
	"A hears B: append-reply T2 no",
	"B hears A: append T2 after (0,0) entries 1..2",
	"A crashes",
	"A has heard no leader",
	"A's disk takes",
	"C hears A: vote T3",
	"C's disk takes",
	"A hears C: vote-reply T3 yes",
	"A's disk takes",
	nullptr,
};

/* B loses entries 1 and 2 of term 1. C, which has entry 1, knows only of that
 * loss. B learns of it, and restarts in term 2. */
static const char *const partly_known_loss[] = {
	"A has heard no leader",
	"B hears A: vote T1",
	"A hears B: vote-reply T1 yes",
	"B's disk is copied; B hears A: append T1 after (0,0)",
	"C hears A: append T1 after (0,0)",
	"A hears C: append-reply T1 saved 1",
	"A hears B: append-reply T1 saved 1",
	"C hears A: append T1 after (1,1) commit 1 round 1\n    B had",
	"A takes a proposal",
	"B hears A: append T1 after (1,1) entries",
	"A hears B: append-reply T1 saved 2",
	"A has no answers",
	"B starts again from the copy",
	"B hears C: it is",
	"C has heard no leader",
	"B hears C: vote T2",
	"B crashes",
	nullptr,
};

/* B loses entry 1. C does not know that, and stands in term 2. */
static const char *const unknown_loss[] = {
	"A has heard no leader",
	"B hears A: vote T1",
	"A hears B: vote-reply T1 yes",
	"B's disk is copied; B hears A: append T1 after (0,0)",
	"A hears B: append-reply T1 saved 1",
	"C hears A: vote T1",
	"B starts again from the copy",
	"C has heard no leader",
	nullptr,
};

/* B is under repair. A has sent it entry 2 of term 1 and lost that entry, so
 * the target of term 2 is another entry 2. */
static const char *const replaced_target[] = {
	"A has heard no leader",
	"B hears A: vote T1",
	"A hears B: vote-reply T1 yes",
	"B hears A: append T1 after (0,0)",
	"A hears B: append-reply T1 saved 1",
	"B loses its log",
	"A takes a proposal\n    and crashes",
	"A has heard no leader",
	"C hears A: vote T2",
	"A hears C: vote-reply T2 yes",
	nullptr,
};

/* A has added C with entry 1. B elects C, and goes back to a disk without that entry. */
static const char *const forgotten_voter[] = {
	"A has heard no leader",
	"B hears A: vote T1",
	"A hears B: vote-reply T1 yes",
	"B's disk is copied; B hears A: append T1 after (0,0)",
	"C hears A: append T1 after (0,0)",
	"A hears C: append-reply T1 saved 1",
	"C hears A: append T1 after (1,1) commit 1",
	"C has heard no leader",
	"B hears C: vote T2",
	"C hears B: vote-reply T2 yes",
	"B starts again from the copy",
	nullptr,
};

const char *const *opening_steps(uint32_t number)
{
	static const char *const *const all[] = {
		[0] = none,
		[1] = replaced_leader,
		[2] = lost_early_commit,
		[3] = unsaved_entries,
		[4] = partly_known_loss,
		[5] = unknown_loss,
		[6] = replaced_target,
		[7] = forgotten_voter,
	};

	return number < COUNT_OF(all) ? all[number] : nullptr;
}

bool opening_names(struct model *m, const char *step, raft_id node,
		   uint32_t choice)
{
	char text[512] = "";

	m->say = fmemopen(text, sizeof(text), "w");
	CHECK(m->say != nullptr);
	print_choice(m, node, choice);
	CHECK(fclose(m->say) == 0);
	m->say = nullptr;
	return strncmp(text, step, strlen(step)) == 0;
}
