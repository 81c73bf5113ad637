/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text/ip_typo.h"

#include <arpa/inet.h>
#include <string.h>

#include "base/address.h"

static bool is_dotted_number(const char *text)
{
	return text[strspn(text, "0123456789.")] == '\0' &&
	       strchr(text, '.') != NULL;
}

bool ip_typo_in_address(const char *text)
{
	struct address address;
	struct in_addr four;
	struct in6_addr six;

	if (address_parse(text, &address) != 0) {
		return false;
	}
	if (strchr(address.host, ':') != NULL) {
		address.host[strcspn(address.host, "%")] = '\0';
		return inet_pton(AF_INET6, address.host, &six) != 1;
	}
	return is_dotted_number(address.host) &&
	       inet_aton(address.host, &four) == 0;
}

bool ip_typo_in_name(const char *text)
{
	return is_dotted_number(text) || strchr(text, ':') != NULL;
}
