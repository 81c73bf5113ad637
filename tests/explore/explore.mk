# SPDX-License-Identifier: Apache-2.0
# explore.mk - builds and runs the bounded, exhaustive search of the Raft core.
# The Makefile includes this file.
EXPLORE = $(BUILD)/tests/explore/explore
$(EXPLORE): $(call objects,$(call room,tests/explore,explore image intern model node oracle \
	packet print_step rewind search step story walk) tests/scenarios/print.c) $(A_RAFT) $(A_BASE)
	$(call link,-lxxhash)
explore: $(EXPLORE) ## every behaviour of three cores; TERMS=3 CRASHES=2 PROPOSALS=2 SECONDS= ...
	$(EXPLORE) $(strip $(foreach v,TERMS CRASHES PROPOSALS NODES HEARTBEATS ENTRIES LAG \
		PREVOTES PROMISES NOTES REWINDS SECONDS STATES NEAREST QUIET WALK SEED,$(if $($(v)),$(v)=$($(v)))))
.PHONY: explore
