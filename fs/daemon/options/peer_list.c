/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/options/peer_list.h"

#include <string.h>
#include <strings.h>

#include "base/address.h"
#include "base/mem.h"
#include "base/status.h"

static const char blanks[] = " \t\r\n\v\f";
static const char quotes[] = "\"'";

static char *trim(char *text, const char *what)
{
	size_t size;

	text += strspn(text, what);
	size = strlen(text);
	while (size > 0 && strchr(what, text[size - 1]) != nullptr) {
		size--;
	}
	text[size] = '\0';
	return text;
}

char *peer_list_trim(char *text)
{
	size_t size;

	text = trim(text, blanks);
	size = strlen(text);
	if (size >= 2 && strchr(quotes, text[0]) != nullptr &&
	    strchr(text + 1, text[0]) == text + size - 1) {
		text[size - 1] = '\0';
		text = trim(text + 1, blanks);
	}
	return text;
}

/* --- Peers ---------------------------------------------------------------- */

const struct kv_peer *peer_list_find(const struct options *o, const char *name)
{
	const struct kv_peer *like = nullptr;
	size_t alike = 0;

	for (size_t i = 0; i < o->peer_count; i++) {
		if (strcmp(o->peers[i].name, name) == 0) {
			return &o->peers[i];
		}
		if (strcasecmp(o->peers[i].name, name) == 0) {
			like = &o->peers[i];
			alike++;
		}
	}
	return alike == 1 ? like : nullptr;
}

static int refuse_repeats(const struct options *o, const char *name,
			  const char *address, struct buffer *problem)
{
	for (size_t i = 0; i < o->peer_count; i++) {
		if (strcmp(o->peers[i].name, name) == 0) {
			return status_invalid(problem,
					      "peer '%s' is given twice", name);
		}
		if (strcasecmp(o->peers[i].address, address) == 0) {
			return status_invalid(
				problem,
				"peers '%s' and '%s' have the same address, %s",
				o->peers[i].name, name, address);
		}
	}
	return 0;
}

/* Return the address in item, and a copy of the name. nullptr: item has no '='. */
static const char *split(const char *item, char **name)
{
	const char *equals = strchr(item, '=');

	if (equals == nullptr) {
		return nullptr;
	}
	*name = mem_strdup(item);
	(*name)[equals - item] = '\0';
	return equals + 1;
}

bool peer_list_is_peer(const char *text)
{
	char *name = nullptr;
	const char *address = split(text, &name);
	bool is = address != nullptr && name_valid(name) &&
		  address_valid(address);

	mem_free(name);
	return is;
}

static int check_peer(const struct options *o, const char *item,
		      const char *name, const char *address,
		      struct buffer *problem)
{
	if (!name_valid(name)) {
		return status_invalid(problem,
				      "bad peer '%s': an ID has " NAME_RULE,
				      item, LIMIT_NODE_NAME_BYTES);
	}
	if (!address_valid(address)) {
		return status_invalid(problem,
				      "bad peer '%s': expected HOST:PORT or "
				      "[IPv6]:PORT after '='",
				      item);
	}
	if (o->peer_count == LIMIT_VOTERS) {
		return status_invalid(
			problem,
			"too many peers: at most %d can create a cluster",
			LIMIT_VOTERS);
	}
	return refuse_repeats(o, name, address, problem);
}

int peer_list_add(struct options *o, const char *item, struct buffer *problem)
{
	char *name = nullptr;
	const char *address = split(item, &name);
	int rc;

	if (address == nullptr) {
		return status_invalid(
			problem, "bad peer '%s': expected ID=HOST:PORT", item);
	}
	rc = check_peer(o, item, name, address, problem);
	if (rc != 0) {
		mem_free(name);
		return rc;
	}
	o->peers[o->peer_count].name = name;
	o->peers[o->peer_count].address = mem_strdup(address);
	o->peer_count++;
	return 0;
}

/* Copy the list. Non-breaking blanks, which pasted text may contain, become
 * ordinary ones. */
static char *copy_plain(const char *list)
{
	char *copy = mem_strdup(list);
	char *at = copy;

	while ((at = strstr(at, "\xc2\xa0")) != nullptr) {
		at[0] = at[1] = ' ';
	}
	return copy;
}

/* Names and addresses contain no blanks, so a blank ends an item like a comma.
 * Nothing between two commas is refused, because it is probably an empty
 * variable. */
int peer_list_add_all(struct options *o, const char *list,
		      struct buffer *problem)
{
	char *copy = copy_plain(list);
	char *rest = trim(copy, blanks);
	int rc = 0;

	do {
		size_t size = strcspn(rest, ", \t\r\n\v\f");
		char *next = rest + size + strspn(rest + size, blanks);

		if (*next == ',') {
			next += 1 + strspn(next + 1, blanks);
		}
		rest[size] = '\0';
		if (size == 0) {
			rc = status_invalid(
				problem, "bad peer list '%s': an item is empty",
				list);
		} else {
			rc = peer_list_add(o, trim(rest, quotes), problem);
		}
		rest = next;
	} while (rc == 0 && *rest != '\0');
	mem_free(copy);
	return rc;
}
