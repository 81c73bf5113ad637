/* SPDX-License-Identifier: Apache-2.0 */
/* random_maps.h - the steps that use shared maps, as a database does.
 *
 * A slot maps its file when a step first needs that. A store, a load or a locked
 * write takes an OFD lock on its bytes, through a descriptor that belongs to the
 * map. The lock is kept, and a stored page stays dirty, while later steps use
 * other bytes of the file on both mounts. A step that needs the locked bytes has
 * the map unlock first, as if it had waited for that.
 *
 * Like system calls, these functions return -1 and set errno if they fail. */
#ifndef TESTS_POSIX_RANDOM_MAPS_H
#define TESTS_POSIX_RANDOM_MAPS_H

#include "tests/posix/random.h"

/* Call this before every step. slots: their descriptors, or -1. */
int maps_make_way(const int slots[SLOTS], const struct step *s);
/* fd: that of the slot. ENXIO: the bytes lie beyond the end of the file.
 * EFAULT: an access raised SIGBUS. */
long maps_call(int fd, const struct step *s, struct outcome *o);
int maps_close(int slot);

#endif
