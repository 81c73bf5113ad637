/* SPDX-License-Identifier: Apache-2.0 */
/* health.h - `raftfsctl health`: what is wrong with a node and its cluster, and
 * what helps. For people and for monitoring. Pure.
 *
 * A note is a remark that is no problem. It changes neither the severity nor
 * the list of problems.
 *
 * A struct health begins as all zeros. The daemon fills it in
 * (fs/status/health/health_check.h). If no daemon answers, raftfsctl does that
 * itself. */
#ifndef FS_CONTROL_HEALTH_H
#define FS_CONTROL_HEALTH_H

#include "base/bytes.h"
#include "base/check.h"
#include "base/limits.h"

/* The exit codes of monitoring plugins (Nagios, Icinga, ...). */
enum health_severity {
	HEALTH_OK = 0,
	HEALTH_WARNING = 1,  /* it serves, but something needs attention */
	HEALTH_CRITICAL = 2, /* this node does not serve, or refuses writes */
	HEALTH_UNKNOWN = 3,  /* the state could not be determined */
};

enum {
	HEALTH_PROBLEMS = LIMIT_PEERS + 32,
	HEALTH_NOTES = 16,
	HEALTH_SLOW_MS = 5000,	 /* a lag this long is a problem */
	HEALTH_SILENT_MS = 2000, /* members contact each other twice a second */
};

#define HEALTH_REPAIRED_TEXT                                                   \
	"this node was repaired, and \"damaged\" in its data directory has "   \
	"its old data"

/* One kind of problem that a daemon can find. */
struct health_check {
	const char *about;
	/* What is shown if the problem is absent; nullptr: nothing. */
	const char *passed;
	bool needs_quorum; /* without a quorum, the check proves nothing */
};
/* All checks. The last entry has no `about`. Each check becomes a metric. */
extern const struct health_check health_checks[];

struct health_problem {
	enum health_severity severity;
	const char *about; /* a keyword for programs: "quorum"; static */
	char *what;	   /* owned: what is wrong, and where */
	char *action;	   /* owned: what helps */
	const char
		*unit; /* "bytes" or "inodes" if the tree is full; or nullptr */
};

struct health_note {
	const char *about; /* a keyword for programs: "tolerance"; static */
	char *what;	   /* owned */
};

struct health {
	char *summary; /* owned: shown if there is no problem */
	/* Of the last round of verification: a keyword, which is static. nullptr:
	 * it is not known. An age of UINT64_MAX: there was no round. */
	const char *verdict;
	uint64_t verdict_age_ms;
	size_t count;
	struct health_problem problems[HEALTH_PROBLEMS];
	size_t note_count;
	struct health_note notes[HEALTH_NOTES];
};

/* Add a problem, and return it. The format gives `what`; `action` is copied. Problems
 * beyond HEALTH_PROBLEMS are dropped, and nullptr is returned. */
[[gnu::format(printf, 5, 6)]]
struct health_problem *
health_add(struct health *h, enum health_severity severity, const char *about,
	   const char *action, const char *format, ...);
/* Add a note, whose text must be ASCII. Every user can read it, so it
 * has no paths. It has no ";", which separates the notes of a line, and no "|",
 * with which the performance data of a monitoring plugin begins. Notes beyond
 * HEALTH_NOTES are dropped. */
[[gnu::format(printf, 3, 4)]]
void health_note(struct health *h, const char *about, const char *format, ...);
void health_deinit(struct health *h);

bool health_has(const struct health *h, const char *about);
/* Return the worst severity of all problems. */
enum health_severity health_severity(const struct health *h);

/* Append one line for each problem, the worst first, or one line that says that
 * all is well and ends with the notes. */
void health_text(const struct health *h, struct buffer *out);
/* Return the severity of such a text; HEALTH_UNKNOWN for any other. */
enum health_severity health_severity_of_text(const char *text);
/* Append one JSON object and a newline. */
void health_json(const struct health *h, struct buffer *out);
/* The same, but local paths keep their letters beyond ASCII, for a terminal. */
void health_json_with_letters(const struct health *h, struct buffer *out);

#endif
