/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/membership/configuration_entry.h"

#include "raft/transport/wire.h"

uint32_t config_entry_level(struct bytes members)
{
	struct wire_config config;

	return wire_decode_config(members, &config) == 0 ? config.level : 0;
}

bool config_entry_has_member(struct bytes members, raft_id id)
{
	struct wire_config config;

	return wire_decode_config(members, &config) == 0 &&
	       config_of(&config, id) != nullptr;
}
