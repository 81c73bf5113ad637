/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text/ip_typo.h"

#include <arpa/inet.h>
#include <string.h>

#include "base/address.h"

static bool is_dotted_number(const char *text)
{
	return text[strspn(text, "0123456789.")] == '\0' &&
	       strchr(text, '.') != nullptr;
}

bool ip_typo_in_address(const char *text)
{
	struct address address;
	struct in_addr four;
	struct in6_addr six;

	if (address_parse(text, &address) != 0) {
		return false;
	}
	if (strchr(address.host, ':') != nullptr) {
		address.host[strcspn(address.host, "%")] = '\0';
		return inet_pton(AF_INET6, address.host, &six) != 1;
	}
	return is_dotted_number(address.host) &&
	       inet_aton(address.host, &four) == 0;
}

bool ip_typo_warn(const char *text, struct buffer *warning)
{
	char usual[INET_ADDRSTRLEN];
	struct address address;
	struct in_addr four;

	if (text == nullptr || address_parse(text, &address) != 0 ||
	    strcmp(address.host, "0") == 0 ||
	    inet_aton(address.host, &four) == 0 ||
	    inet_ntop(AF_INET, &four, usual, sizeof usual) == nullptr ||
	    strcmp(address.host, usual) == 0) {
		return false;
	}
	buffer_printf(warning,
		      "the address %s is read as %s; write four decimal "
		      "numbers without leading zeros",
		      address.host, usual);
	return true;
}

bool ip_typo_in_name(const char *text)
{
	return is_dotted_number(text) || strchr(text, ':') != nullptr;
}
