# SPDX-License-Identifier: Apache-2.0
# stored_inodes.mk - the program that inodes.sh runs; included by the Makefile.
programs: $(BUILD)/tests/cluster/stored_inodes
$(BUILD)/tests/cluster/stored_inodes: $(BUILD)/tests/cluster/stored_inodes.o $(DAEMON_LIBS)
	$(call link,$(LIBS))
