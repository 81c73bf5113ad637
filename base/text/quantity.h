/* SPDX-License-Identifier: Apache-2.0 */
/* quantity.h - sizes and counts, as users type them. Pure. */
#ifndef BASE_TEXT_QUANTITY_H
#define BASE_TEXT_QUANTITY_H

/* Read "4096", "500M" or, if it is a size, "1.5 GiB". As in truncate(1), "M" and "MiB"
 * are powers of 1024 and "MB" is a power of 1000. -1: the text is none of these. A
 * double holds every valid limit exactly, and does not wrap around. */
double quantity_parse(const char *text, bool is_size);

#endif
