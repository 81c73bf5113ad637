/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text/typo.h"

#include <string.h>
#include <sys/param.h>

enum { WORD_MAX = 15 };

/* Typing errors between two words of at most WORD_MAX letters (optimal string
 * alignment). */
static size_t errors_between(const char *a, const char *b)
{
	size_t rows[WORD_MAX + 1][WORD_MAX + 1];
	size_t a_size = strlen(a);
	size_t b_size = strlen(b);

	for (size_t i = 0; i <= a_size; i++) {
		for (size_t k = 0; k <= b_size; k++) {
			if (i == 0 || k == 0) {
				rows[i][k] = i + k;
				continue;
			}
			rows[i][k] = MIN(
				MIN(rows[i - 1][k], rows[i][k - 1]) + 1,
				rows[i - 1][k - 1] + (a[i - 1] != b[k - 1]));
			if (i > 1 && k > 1 && a[i - 1] == b[k - 2] &&
			    a[i - 2] == b[k - 1]) {
				rows[i][k] =
					MIN(rows[i][k], rows[i - 2][k - 2] + 1);
			}
		}
	}
	return rows[a_size][b_size];
}

bool typo_is_near(const char *typed, const char *word)
{
	size_t size = strlen(typed);

	if (size < 2 || size > WORD_MAX || strlen(word) > WORD_MAX) {
		return false;
	}
	return strncmp(typed, word, size) == 0 ||
	       errors_between(typed, word) <= (strlen(word) + 2) / 3;
}
