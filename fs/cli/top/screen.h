/* SPDX-License-Identifier: Apache-2.0 */
/* screen.h - shows a changing page on the whole terminal, with ncurses. */
#ifndef FS_CLI_TOP_SCREEN_H
#define FS_CLI_TOP_SCREEN_H

#include "base/check.h"
#include "fs/cli/top/page.h"

struct screen_source {
	uint32_t frame_ms;
	void (*advance)(void *context); /* called once a frame */
	/* Called after that, after a key, and when the window changes its size. */
	void (*lay_out)(void *context, struct page *page);
	void *context;
};

/* Run until the user quits or the terminal is gone. ncurses also restores the
 * terminal at SIGINT and SIGTERM. False: nothing was shown, because stdin or stdout
 * is not a terminal, or for a reason that has been printed. */
[[nodiscard]] bool screen_run(const struct screen_source *source);

#endif
