# SPDX-License-Identifier: Apache-2.0
# explore.mk - builds and runs the bounded, exhaustive search of the Raft core.
# tests.mk includes this file.
EXPLORE = $(BUILD)/tests/explore/explore
$(EXPLORE): $(call objects,$(wildcard tests/explore/*.c)) $(CORE)
	$(call link,-lxxhash)
programs: $(EXPLORE)
explore: $(EXPLORE) ## every behaviour of three cores; TERMS=3 CRASHES=2 PROPOSALS=2 SECONDS= ...
	$(EXPLORE) $(strip $(foreach v,TERMS CRASHES PROPOSALS NODES HEARTBEATS ENTRIES LAG \
		PREVOTES PROMISES ACKED_INDEXES REWINDS EXPIRY RECENT REPAIRS NOTES RIVALS OFFERS \
		JOINED OPENING SECONDS STATES NEAREST QUIET WALK SEED,$(if $($(v)),$(v)=$($(v)))))
.PHONY: explore
