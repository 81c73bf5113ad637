# SPDX-License-Identifier: Apache-2.0
# coverage.mk - builds programs that count the executed lines of the product, if the name of the
# build directory ends in -coverage. tests.mk includes this file.

ifneq ($(filter %-coverage,$(BUILD)),)
CFLAGS = -Og
# gcov derives most counts from a few. So if threads lost an update, a line that never ran could
# count as executed.
$(call objects,$(call sources_in,base proto raft kv fs)): \
	private CFLAGS = -O0 --coverage -fprofile-update=atomic -fdata-sections
COUNTERS = $(call objects,tests/coverage/counters.c)
$(COUNTERS): private ALL_CPPFLAGS += -DCOVERAGE_DIRECTORY='"$(abspath $(BUILD))/counters"'
COUNTED = $(addprefix $(BUILD)/,raftfs raftfsctl raftfs-volumes) $(VARIANTS) $(UNITS) $(SIM) $(SCENARIO)
$(COUNTED): $(COUNTERS) | $(BUILD)/counters
$(COUNTED): private LDFLAGS += --coverage \
	-Wl,--wrap=__gcov_exit,--script=tests/coverage/counters.ld
$(BUILD)/counters:
	@mkdir -p $@
counted: $(COUNTED)
counted-list:
	@echo $(COUNTED)
endif

coverage: ## count the lines that unit tests, simulator and daemons execute
	@$(INSTALL_FOR) deb dist more long
	@LONG= $(RUN) coverage
.PHONY: counted counted-list coverage
