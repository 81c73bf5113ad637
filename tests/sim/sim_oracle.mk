# SPDX-License-Identifier: Apache-2.0
# sim_oracle.mk - builds the simulator's oracles and its program. The Makefile
# includes this file.
UNIT_SIM = sim_linear sim_linear_long sim_linear_order
UNITS += $(UNIT_SIM)
$(call unit_bins,$(UNIT_SIM)): $(call objects,$(call room,tests/sim,linear linear_model linear_order)) \
	$(A_RAFT) $(A_BASE)
$(call unit_bins,$(UNIT_SIM)): UNIT_LIBS = -lxxhash

# The program consists of the simulator, its oracles and the seed runner.
SIM = $(BUILD)/tests/sim/sim
ORACLE = $(call objects,$(call room,tests/sim,replica_agreement client leader_contact seed_runner history raft_invariants linear linear_model linear_order workload \
	main oracle html_report final_checks text_report read_tickets durable_log \
	entry_record vote_record lock_client lock_history lease_safety name_record \
	kernel_model mount_model stat_client) tests/lib/raft_properties.c)
SIM_MOUNT = $(call objects,$(wildcard fs/mount/locker*.c) fs/mount/errmap.c \
	fs/mount/attr_cache.c fs/mount/name_cache.c fs/mount/ledger.c)
$(ORACLE): | $(PROTO_H)
# Each line "@INCLUDE FILE" of the page is replaced by that file. The linker names its
# symbols after the path of its input, so it runs in the build folder.
$(BUILD)/tests/sim/html_report_html.o: tests/sim/html_report.html $(wildcard tests/sim/*.js)
	@mkdir -p $(@D)
	$(Q)awk '$$1 != "@INCLUDE" { print; next } system("cat " $$2) { exit 1 }' $< >$(BUILD)/$<
	$(Q)cd $(BUILD) && $(LD) -z noexecstack --relocatable --format=binary --output=$(abspath $@) $<
$(SIM): $(ORACLE) $(BUILD)/tests/sim/html_report_html.o $(SIM_MOUNT) $(SIM_OBJECTS) $(SIM_ROOMS)
	$(call link,$(SIM_LINK))

# SEED=n runs one seed and prints its events. HTML=file writes them as a chart
# instead, and WINDOW=ms-ms limits the chart's messages to that time.
# Without SEED, the seeds of tests/sim/SEEDS run, and then COUNT seeds from FROM on.
# Unless COUNT is given, the counters must reach their minimums.
build-sim: $(SIM)
sim: $(SIM) ## play the simulator: 3,000 seeds; SEED=, HTML=, FROM=, COUNT=
ifneq ($(SEED),)
	@$(SIM) --seed $(SEED) $(if $(HTML),--html $(HTML),--tell) $(if $(WINDOW),--window $(WINDOW))
else
	@$(SIM) --kept tests/sim/SEEDS --from $(or $(FROM),1) --count $(or $(COUNT),3000) \
		--workers $(or $(WORKERS),$(shell nproc)) $(if $(COUNT),,--floors)
endif
sim-long: $(SIM) ## new seeds for an hour, noted in tests/sim/LEDGER; SECONDS_ALL=
	@BUILD=$(BUILD) tests/sim/long.sh
.PHONY: build-sim sim sim-long
