/* SPDX-License-Identifier: Apache-2.0 */
/* commands.h - the commands of a script; scenario.c explains them. */
#ifndef TESTS_SCENARIOS_COMMANDS_H
#define TESTS_SCENARIOS_COMMANDS_H

#include "tests/scenarios/words.h"

void cmd_applied(struct stage *s, const struct words *words);
void cmd_auto(struct stage *s, const struct words *words);
void cmd_boot(struct stage *s, const struct words *words);
void cmd_change(struct stage *s, const struct words *words);
void cmd_cluster(struct stage *s, const struct words *words);
void cmd_compact(struct stage *s, const struct words *words);
void cmd_crash(struct stage *s, const struct words *words);
void cmd_cut(struct stage *s, const struct words *words);
void cmd_deliver(struct stage *s, const struct words *words);
void cmd_elect(struct stage *s, const struct words *words);
void cmd_heal(struct stage *s, const struct words *words);
void cmd_image(struct stage *s, const struct words *words);
void cmd_fork(struct stage *s, const struct words *words);
void cmd_forward(struct stage *s, const struct words *words);
void cmd_lease(struct stage *s, const struct words *words);
void cmd_leave(struct stage *s, const struct words *words);
void cmd_link(struct stage *s, const struct words *words);
void cmd_load(struct stage *s, const struct words *words);
void cmd_log(struct stage *s, const struct words *words);
void cmd_lose(struct stage *s, const struct words *words);
void cmd_manual(struct stage *s, const struct words *words);
void cmd_members(struct stage *s, const struct words *words);
void cmd_messages(struct stage *s, const struct words *words);
void cmd_pass(struct stage *s, const struct words *words);
void cmd_propose(struct stage *s, const struct words *words);
void cmd_putback(struct stage *s, const struct words *words);
void cmd_read(struct stage *s, const struct words *words);
void cmd_revoke(struct stage *s, const struct words *words);
void cmd_save(struct stage *s, const struct words *words);
void cmd_snap(struct stage *s, const struct words *words);
void cmd_start(struct stage *s, const struct words *words);
void cmd_status(struct stage *s, const struct words *words);
void cmd_timeout(struct stage *s, const struct words *words);
void cmd_transfer(struct stage *s, const struct words *words);
void cmd_wait(struct stage *s, const struct words *words);

/* Complete all saves and loads, except on nodes that do so on command. */
void disks_work(struct stage *s);

#endif
