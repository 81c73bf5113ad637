/* SPDX-License-Identifier: Apache-2.0 */
/* counters.ld - puts gcov's counters on pages of their own, for counters.c. */
SECTIONS {
	.coverage (NOLOAD) : ALIGN(65536) {
		coverage_start = .;
		*(.bss.__gcov0.*)
		. = ALIGN(65536);
		coverage_end = .;
	}
	coverage_build_id = ADDR(.note.gnu.build-id) + 16;
}
INSERT BEFORE .bss;
