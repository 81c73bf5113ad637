/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/control/health.h"

#include <string.h>

#include "base/check.h"
#include "base/mem.h"

const struct health_check health_checks[] = {
	{"quorum", "a leader with a majority answers", false},
	{"member", "all members answer", true},
	{"session", "this node has a session for its writes", true},
	{"lag", "no lag of 5 s or more is known", true},
	{"disk", "the data disk has room", false},
	{"tree", "the tree is well within its limits", false},
	{"repair", "no member reports a repair", false},
	{"clock", "no wall clock is known to be wrong", true},
	{"level", "no upgrade is held up", true},
	{"address", "this node listens where it is called", true},
	{"guard", NULL, false}, /* not every daemon has one */
	{NULL, NULL, false},
};

bool health_has(const struct health *h, const char *about)
{
	for (size_t i = 0; i < h->count; i++) {
		if (strcmp(h->problems[i].about, about) == 0) {
			return true;
		}
	}
	return false;
}

void health_add(struct health *h, enum health_severity severity,
		const char *about, const char *action, char *what)
{
	if (h->count == HEALTH_PROBLEMS) {
		mem_free(what);
		return;
	}
	h->problems[h->count++] = (struct health_problem){
		.severity = severity,
		.about = about,
		.what = what,
		.action = action,
	};
}

void health_deinit(struct health *h)
{
	for (size_t i = 0; i < h->count; i++) {
		mem_free(h->problems[i].what);
	}
	mem_free(h->summary);
	*h = (struct health){0};
}

enum health_severity health_severity(const struct health *h)
{
	enum health_severity worst = HEALTH_OK;

	for (size_t i = 0; i < h->count; i++) {
		if (h->problems[i].severity > worst) {
			worst = h->problems[i].severity;
		}
	}
	return worst;
}
