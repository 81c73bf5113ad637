/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_invitation.c - a text is refused, or is an invitation that is printed as
 * it was read and whose secret can be hidden. */
#include <string.h>
#include <strings.h>

#include "base/invitation.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buffer text = {}, printed = {};
	struct invitation invitation;
	int rc;

	buffer_append(&text, data, size);
	rc = invitation_parse(buffer_text(&text), &invitation);
	if (rc == 0) {
		CHECK(name_valid(invitation.name));
		CHECK(address_valid(invitation.address));
		invitation_print(&invitation, &printed);
		CHECK(strcasecmp(buffer_text(&text), buffer_text(&printed)) ==
		      0);
	}
	invitation_hide(&text);
	CHECK(rc != 0 || strstr(buffer_text(&text), "********@") != nullptr);
	buffer_deinit(&text);
	buffer_deinit(&printed);
	return 0;
}
