/* SPDX-License-Identifier: Apache-2.0 */
/* image.h - converts a core to a short byte string and back.
 *
 * An image holds all of struct raft except the unused tails of its arrays, so a
 * new field is included automatically. First, image_settle() normalizes the
 * values that no core or peer can observe, or can observe only through a clock.
 * Such a core is called settled here. */
#ifndef TESTS_EXPLORE_IMAGE_H
#define TESTS_EXPLORE_IMAGE_H

#include "tests/explore/model.h"

enum {
	IMAGE_BYTES_MAX = 8192,
	/* The current time of every settled core. It is far from 0. */
	IMAGE_NOW = 1 << 20,
	IMAGE_HEARTBEAT_MS = 100,
	IMAGE_ELECTION_MS = 1000,
};

struct image;

/* model is a newly started core. An image stores only the differences from
 * it. */
struct image *image_new(const struct raft *model);
void image_free(struct image *image);

/* Write the image to bytes, which has space for IMAGE_BYTES_MAX. Return its
 * size. */
size_t image_store(const struct image *image, const struct raft *r,
		   unsigned char *bytes);
/* r must already hold a core, because the unused tails are not written. */
void image_load(const struct image *image, const unsigned char *bytes,
		struct raft *r);

/* Give r the canonical form of all cores that behave like it. Saves are
 * renumbered from 0. Return the amount by which their numbers fell. */
raft_seq image_settle(struct raft *r, const struct bounds *bounds,
		      const struct disk *disk);

/* Rename the nodes according to the permutation. */
void image_reorder(struct raft *r, const struct order *order);

/* Return the terms of the log, with 4 bits for each entry. */
uint64_t image_log(const struct raft *r);

#endif
