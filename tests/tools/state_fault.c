/* SPDX-License-Identifier: Apache-2.0 */
/* state_fault.c - reads and changes a state database that no daemon has open.
 * The checksums stay valid. Keys and values are in hexadecimal.
 *
 *   state_fault DATABASE get KEY          print the value, or "absent"
 *   state_fault DATABASE put KEY VALUE
 *   state_fault DATABASE draw SEED        plant a random fault, and print it
 *   state_fault DATABASE hash             print the applied index and a hash of
 *                                         all keys and values
 *   state_fault DATABASE unpack BACKUP    create the database */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "kv/apply/record.h"
#include "kv/backup/archive.h"
#include "kv/store/store.h"
#include "tests/tools/mutation.h"

static void parse_hex(const char *text, struct buffer *out)
{
	uint8_t byte;

	(void)buffer_reserve(out, 1);
	for (; *text != '\0'; text += 2) {
		CHECK(text[1] != '\0' && sscanf(text, "%2hhx", &byte) == 1);
		buffer_append(out, &byte, 1);
	}
}

static int get(struct store *store, char **words)
{
	struct buffer key = {}, value = {};
	int rc;

	parse_hex(words[0], &key);
	rc = kv_get(&store->reader, buffer_bytes(&key), &value);
	for (size_t i = 0; rc == 0 && i < value.size; i++) {
		printf("%02x", value.data[i]);
	}
	puts(rc == STATUS_NOT_FOUND ? "absent" : "");
	buffer_deinit(&key);
	buffer_deinit(&value);
	return rc == STATUS_NOT_FOUND ? 0 : rc;
}

static int plant(struct store *store, struct mutation *m)
{
	struct kv_batch *b = store->ops->begin(store, nullptr, nullptr);
	int rc;

	mutation_stage(m, b);
	mutation_deinit(m);
	rc = store->ops->commit(store, b);
	return rc == 0 ? store->ops->flush(store) : rc;
}

static int put(struct store *store, char **words)
{
	struct mutation m = {.kind = MUTATION_CHANGE};

	parse_hex(words[0], &m.key);
	parse_hex(words[1], &m.value);
	return plant(store, &m);
}

static int draw(struct store *store, char **words)
{
	uint64_t seed = strtoull(words[0], nullptr, 10);
	struct buffer text = {};
	struct mutation m;

	mutation_draw(&m, &store->reader, seed % MUTATION_KINDS, seed);
	mutation_describe(&m, &text);
	puts(buffer_text(&text));
	buffer_deinit(&text);
	return plant(store, &m);
}

static bool mix(void *context, struct bytes key, struct bytes value)
{
	uint64_t *hash = context;

	*hash = XXH3_64bits_withSeed(key.data, key.size, *hash);
	*hash = XXH3_64bits_withSeed(value.data, value.size, *hash);
	return true;
}

static int hash(struct store *store, char **)
{
	struct bytes all = bytes_of("", 0);
	struct applied applied;
	uint64_t sum = 0;
	int rc = applied_load(&store->reader, &applied);

	if (rc == 0) {
		rc = kv_scan(&store->reader, all, all, mix, &sum);
		printf("%" PRIu64 " %016" PRIx64 "\n", applied.index, sum);
	}
	return rc;
}

static const struct command {
	const char *name;
	int word_count;
	int (*run)(struct store *store, char **words);
} commands[] = {
	{"get", 1, get},
	{"put", 2, put},
	{"draw", 1, draw},
	{"hash", 0, hash},
};

static int run(int argc, char **argv, struct buffer *problem)
{
	struct archive archive = {};
	struct store *store;

	if (argc == 4 && strcmp(argv[2], "unpack") == 0) {
		return archive_load(argv[3], argv[1], &archive, nullptr,
				    nullptr, problem);
	}
	for (size_t i = 0; i < COUNT_OF(commands); i++) {
		if (argc == 3 + commands[i].word_count &&
		    strcmp(argv[2], commands[i].name) == 0) {
			int rc = store_open_rocksdb(argv[1], &store, problem);

			if (rc == 0) {
				rc = commands[i].run(store, argv + 3);
				store->ops->close(store);
			}
			return rc;
		}
	}
	return status_invalid(problem, "see the first comment of its source");
}

int main(int argc, char **argv)
{
	struct buffer problem = {};
	int rc = run(argc, argv, &problem);

	if (rc != 0) {
		fprintf(stderr, "state_fault: %s: %s\n", status_text(rc),
			buffer_text(&problem));
	}
	buffer_deinit(&problem);
	return rc == 0 && fflush(stdout) == 0 ? 0 : 1;
}
