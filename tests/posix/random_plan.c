/* SPDX-License-Identifier: Apache-2.0 */
/* random_plan.c - makes up the steps of a run.
 *
 * Most steps are independent of each other. These seldom bring two mounts to one
 * page, or to one name at once after its change. So scenes are mixed in: a few
 * steps that share their paths, slots and page. */
#include <fcntl.h>
#include <string.h>

#include "tests/posix/random.h"

enum { STEPS_PER_SCENE = 20, LINES_MAX = 16 };

/* The roles in a scene: two slots on different mounts, and two paths. */
enum side { HERE = 1, THERE };
enum role { P, Q, CWD, BIND };

struct line {
	enum side side; /* 0 ends a scene */
	enum call call;
	enum role path; /* a rename goes from P to Q */
};

static const struct line scenes[][LINES_MAX] = {
	/* Both mounts change one page. */
	{{HERE, CALL_OPEN, P},
	 {THERE, CALL_OPEN, P},
	 {THERE, CALL_WRITE, P},
	 {HERE, CALL_STORE, P},
	 {THERE, CALL_LOCKED_WRITE, P},
	 {HERE, CALL_STORE, P},
	 {THERE, CALL_STORE, P},
	 {HERE, CALL_LOCKED_WRITE, P},
	 {THERE, CALL_LOAD, P},
	 {HERE, CALL_STORE, P},
	 {THERE, CALL_APPEND, P},
	 {HERE, CALL_LOAD, P},
	 {THERE, CALL_LOAD, P}},
	/* The same, in a file that is as it happens to be. */
	{{HERE, CALL_OPEN, P},
	 {THERE, CALL_OPEN, P},
	 {THERE, CALL_LOCKED_WRITE, P},
	 {HERE, CALL_STORE, P},
	 {THERE, CALL_STORE, P},
	 {THERE, CALL_TRUNCATE, P},
	 {HERE, CALL_STORE, P},
	 {THERE, CALL_LOCKED_WRITE, P},
	 {THERE, CALL_LOAD, P},
	 {HERE, CALL_LOAD, P}},
	/* A new directory is entered, and then moved. */
	{{THERE, CALL_UNLINK, P},
	 {THERE, CALL_MKDIR, P},
	 {HERE, CALL_CHDIR, P},
	 {HERE, CALL_GETCWD, P},
	 {THERE, CALL_UNLINK, Q},
	 {HERE, CALL_GETCWD, P},
	 {THERE, CALL_RENAME, P},
	 {HERE, CALL_PARENT, CWD},
	 {HERE, CALL_GETCWD, P},
	 {HERE, CALL_PARENT, Q},
	 {HERE, CALL_GETCWD, P},
	 {HERE, CALL_PARENT, CWD},
	 {HERE, CALL_PARENT, Q},
	 {HERE, CALL_GETCWD, P}},
	/* Something is mounted on a name that is new. */
	{{THERE, CALL_UNLINK, P},
	 {THERE, CALL_MKDIR, P},
	 {HERE, CALL_COVER, P},
	 {THERE, CALL_LIST, P},
	 {HERE, CALL_FIND_COVER, P}},
	{{THERE, CALL_RMDIR, P},
	 {THERE, CALL_OPEN, P},
	 {HERE, CALL_COVER, P},
	 {THERE, CALL_WRITE, P},
	 {HERE, CALL_FIND_COVER, P}},
	{{THERE, CALL_RENAME, P},
	 {HERE, CALL_COVER, Q},
	 {THERE, CALL_OPEN, P},
	 {HERE, CALL_FIND_COVER, P}},
	/* What is bind-mounted is deleted. */
	{{HERE, CALL_BIND, P},
	 {THERE, CALL_UNLINK, P},
	 {THERE, CALL_RMDIR, P},
	 {HERE, CALL_LSTAT, P},
	 {HERE, CALL_LSTAT, BIND},
	 {HERE, CALL_OPEN, BIND},
	 {HERE, CALL_READ, P}},
};

/* Each slot ends a run with these steps, after all have been closed. */
static const struct line inspection[] = {
	{HERE, CALL_FIND_COVER, P}, {HERE, CALL_GETCWD, P},
	{HERE, CALL_LSTAT, CWD},    {HERE, CALL_PARENT, CWD},
	{HERE, CALL_LIST, CWD},	    {HERE, CALL_LSTAT, BIND},
	{HERE, CALL_LIST, BIND},    {HERE, CALL_OPEN, BIND},
	{HERE, CALL_READ, P},
};

enum {
	SCENES = sizeof scenes / sizeof *scenes,
	INSPECTION_LINES = sizeof inspection / sizeof *inspection,
};

struct plan {
	uint64_t random;
	unsigned features;
	struct step *steps;
	size_t count, count_max;
};

static void add(struct plan *p, struct step s)
{
	if (p->count < p->count_max &&
	    (step_features(&s) & ~p->features) == 0) {
		p->steps[p->count++] = s;
	}
}

/* `cast` is a store, whose slot, paths and offset the lines of a scene share. */
static void add_line(struct plan *p, const struct line *line,
		     const struct step *cast)
{
	struct step s = step_generate(&p->random, line->call);

	s.slot = (cast->slot + (line->side == THERE)) % SLOTS;
	strcpy(s.to_path, cast->to_path);
	if (line->path == P || line->path == Q) {
		s.origin = ORIGIN_ROOT;
		strcpy(s.path, line->path == P ? cast->path : cast->to_path);
	} else {
		s.origin = line->path == CWD ? ORIGIN_CWD : ORIGIN_BIND;
		s.path[0] = 0;
	}
	if (s.call == CALL_OPEN) {
		s.flags = s.origin == ORIGIN_ROOT ? O_CREAT : 0;
	}
	if (step_features(&s) & FEATURE_MAPS) {
		s.offset = cast->offset + step_below(&p->random, 12);
	}
	add(p, s);
}

static void add_scene(struct plan *p)
{
	const struct line *scene = scenes[step_below(&p->random, SCENES)];
	struct step cast = step_generate(&p->random, CALL_STORE);

	for (int i = 0; i < LINES_MAX && scene[i].side != 0; i++) {
		add_line(p, &scene[i], &cast);
	}
}

static void add_ending(struct plan *p)
{
	for (int slot = 0; slot < SLOTS; slot++) {
		add(p, (struct step){.call = CALL_CLOSE, .slot = slot});
	}
	add(p, (struct step){.call = CALL_PAUSE});
	for (int slot = 0; slot < SLOTS; slot++) {
		for (int i = 0; i < INSPECTION_LINES; i++) {
			add_line(p, &inspection[i],
				 &(struct step){.slot = slot});
		}
	}
}

void plan_generate(uint64_t seed, unsigned features, struct step *steps)
{
	struct plan p = {seed, features, steps, 0, STEPS_MAX};

	add_ending(&p); /* only to learn its length */
	p.count_max = STEPS_MAX - p.count;
	for (p.count = 0; p.count < p.count_max;) {
		if (step_below(&p.random, STEPS_PER_SCENE) == 0) {
			add_scene(&p);
		} else {
			enum call call = step_choose_call(&p.random);

			add(&p, step_generate(&p.random, call));
		}
	}
	p.count_max = STEPS_MAX;
	add_ending(&p);
}
