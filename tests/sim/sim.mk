# SPDX-License-Identifier: Apache-2.0
# sim.mk - builds the simulator: the daemon's code, with its calls to the system
# replaced at link time. tests.mk includes this file.

# The functions that the simulator replaces or intercepts.
SIM_WRAPS = malloc calloc realloc free vasprintf abort exit _exit check_failed \
	XXH3_createState XXH3_freeState \
	pthread_create pthread_join pthread_sigmask pthread_setname_np \
	pthread_mutex_init pthread_mutex_destroy \
	pthread_mutex_lock pthread_mutex_trylock pthread_mutex_unlock pthread_condattr_init pthread_condattr_setclock \
	pthread_condattr_destroy pthread_cond_init pthread_cond_destroy pthread_cond_wait \
	pthread_cond_timedwait pthread_cond_signal pthread_cond_broadcast setpriority \
	clock_gettime getrandom open openat close read write pread pwrite fsync fdatasync flock \
	fstat stat statx access mkdir rename renameat unlink unlinkat rmdir fdopendir readdir closedir opendir posix_fallocate fstatvfs statvfs syncfs \
	__open_2 __openat_2 __read_chk __pread_chk __vasprintf_chk \
	setsockopt options_listen raft_init raft_step wire_encode_core bulk_queue_fill \
	applier_apply round_begin node_want_repair repair_turn_mark repair_turn_on_replaced \
	node_hand_over snap_copy_get state_marks_save verdict_judge references_resolve \
	raft_has_lagging_member wire_encode_hello founding_make malloc_trim

SIM = $(BUILD)/tests/sim/sim
SIM_SOURCES = $(filter-out %_test.c,$(wildcard tests/sim/*.c)) tests/lib/models/raft_properties.c \
	tests/tools/mutation.c tests/lib/fakes/faultdisk_file.c $(wildcard tests/lib/fakes/mem*.c)
$(SIM): $(call objects,$(SIM_SOURCES)) $(call archives,mount control) $(TREE)
	$(call link,$(filter-out -luv,$(LIBS)))
$(SIM): private LDFLAGS += $(SIM_WRAPS:%=-Xlinker --wrap=%)

# SEED=n runs one seed and prints its events. HTML=file writes them as a chart
# instead, and WINDOW=ms-ms limits the chart's messages to that time.
# Without SEED, COUNT seeds run from FROM on, or else from a seed that chance chooses.
# FEATURE=a,b demands features (run_features.h). With MARKS=yes, the seeds must reach
# the marks of coverage_marks.h.
sim: MARKS ?= $(if $(COUNT)$(FEATURE),,yes)
build-sim: $(SIM)
sim: $(SIM) ## play the simulator: 3,000 fresh seeds; SEED=, HTML=, FEATURE=, FROM=, COUNT=
ifneq ($(SEED),)
	@$(SIM) --seed $(SEED) $(FEATURE:%=--feature %) \
		$(if $(HTML),--html $(HTML),--tell) $(WINDOW:%=--window %)
else
	@$(SIM) --count $(or $(COUNT),3000) $(FROM:%=--from %) $(FEATURE:%=--feature %) \
		--workers $(or $(WORKERS),$(shell nproc)) $(if $(MARKS),--marks)
endif
sim-mutants: ## each bug of tests/PITFALLS.md, put back, is caught; ROWS="1 15"
	tests/sim/mutants.sh $(ROWS)
.PHONY: build-sim sim sim-mutants
