/* SPDX-License-Identifier: Apache-2.0 */
/* known_names.h - the names of the volumes that this machine has last seen, as empty
 * files in a directory on its own disk.
 *
 * Docker takes every error of Get for "no such volume", and `-v NAME:/data` then makes
 * a local one. So while the tree cannot be read, Get and List answer from these names,
 * and only Mount fails. To claim every name instead would break the local volumes, and
 * Docker would skip Create and report success.
 *
 * Changes are durable on return. Failures are logged. Any thread. */
#ifndef FS_VOLUMES_KNOWN_NAMES_H
#define FS_VOLUMES_KNOWN_NAMES_H

#include "fs/volumes/listing.h"

bool known_names_has(int directory, const char *name);
void known_names_set(int directory, const char *name, bool exists);
/* Replace all names with the valid ones of the listing. */
void known_names_replace(int directory, const struct listing *volumes);

#endif
