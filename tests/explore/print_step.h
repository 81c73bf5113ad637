/* SPDX-License-Identifier: Apache-2.0 */
/* print_step.h - prints what a node does to model.say, unless that is nullptr. */
#ifndef TESTS_EXPLORE_PRINT_STEP_H
#define TESTS_EXPLORE_PRINT_STEP_H

#include "tests/explore/model.h"

void print_choice(const struct model *m, raft_id node, uint32_t choice);
void print_action(const struct model *m, const struct raft_action *action);
void print_save(const struct model *m, const struct pending *p);
void print_durable(const struct model *m);

#endif
