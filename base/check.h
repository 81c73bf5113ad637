/* SPDX-License-Identifier: Apache-2.0 */
/* check.h - assertions for contracts, and the few macros that C lacks.
 *
 * CHECK states a condition that only a bug in this program can break. Every
 * build has it. If the condition is false, it prints one line and aborts. Never
 * CHECK anything that a disk, a peer, the kernel or a user can cause: return a
 * status instead. */
#ifndef BASE_CHECK_H
#define BASE_CHECK_H

#include <stddef.h>

#define CHECK(condition)                                                       \
	((condition) ? (void)0 : check_failed(#condition, __FILE__, __LINE__))

#define COUNT_OF(array) (sizeof(array) / sizeof((array)[0]))

/* The struct of this type that has `pointer` as the address of `member`. */
#define CONTAINER_OF(pointer, type, member)                                    \
	((type *)(void *)((char *)(pointer) - offsetof(type, member)))

/* Before the declaration of a local: call release() with its address when it goes out of scope.
 * That follows the evaluation of a result. The local must be initialized where it is declared. */
#define CLEANUP(release) [[gnu::cleanup(release)]]

[[noreturn]] void check_failed(const char *condition, const char *file,
			       int line);

#endif
