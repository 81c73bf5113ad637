/* SPDX-License-Identifier: Apache-2.0 */
/* tables.h - lays out `raftfsctl health` and `raftfsctl top`. Pure. */
#ifndef FS_CLI_TOP_TABLES_H
#define FS_CLI_TOP_TABLES_H

#include "fs/cli/top/page.h"
#include "fs/cli/top/sample.h"

/* Append a whole page. `before` is the previous sample, or all zeros. *lag_max is
 * kept from frame to frame and begins as 0: the bar of a node that catches up
 * starts at the largest lag that was seen. */
void tables_health(struct page *p, const struct sample *s);
void tables_top(struct page *p, const struct sample *before,
		const struct sample *s, uint64_t *lag_max);

/* Append one table of those pages. The daemon must have answered. */
void member_table(struct page *p, const struct sample *s);
void address_table(struct page *p, const struct sample *s);
void log_table(struct page *p, const struct sample *s);
void event_table(struct page *p, const struct sample *s); /* fills p->rows */
void rate_table(struct page *p, const struct sample *before,
		const struct sample *s);

/* What the tables of members share. m is one of the members in s->status. */
bool member_is_up(const json_t *m);
const char *member_role(const struct sample *s, const json_t *m);
int member_name_columns(const struct sample *s); /* with the gap that follows */
/* Unless `activity` is nullptr, it is shown instead of "up". */
void member_add_state(struct page *p, const json_t *m, int columns,
		      const char *activity);

#endif
