# SPDX-License-Identifier: Apache-2.0
# replay.mk - one log, applied by today's sources; released.sh builds the same
# program with those of each release. Included by the Makefile.
REPLAY = $(BUILD)/tests/lib/replay
$(REPLAY).o $(REPLAY)_ops.o: | $(PROTO_H)
$(REPLAY): $(REPLAY).o $(REPLAY)_ops.o $(A_TESTLIB) $(A_TREE) $(A_KV) $(A_NODE) $(A_RAFT) $(A_PROTO) $(A_BASE)
	$(call link,$(LIBS))
programs: $(REPLAY)
