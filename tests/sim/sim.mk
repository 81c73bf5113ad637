# SPDX-License-Identifier: Apache-2.0
# sim.mk - builds the simulator: the daemon's code, with its calls to the system
# replaced at link time. The Makefile includes this file.
SIM_C = $(call room,tests/sim,arena quorums bulk_writer heal member_churn clock disk fault fiber files life loop net plan random \
	old_disks corruption run events state state_disk stream system_call path_calls descriptor_calls \
	task thread upgrade)
# The functions that the simulator replaces or intercepts.
SIM_WRAPS = malloc calloc realloc free vasprintf abort exit _exit check_failed \
	pthread_create pthread_join pthread_sigmask pthread_mutex_init pthread_mutex_destroy \
	pthread_mutex_lock pthread_mutex_trylock pthread_mutex_unlock pthread_condattr_init pthread_condattr_setclock \
	pthread_condattr_destroy pthread_cond_init pthread_cond_destroy pthread_cond_wait \
	pthread_cond_timedwait pthread_cond_signal pthread_cond_broadcast setpriority \
	clock_gettime getrandom open openat close read write pread pwrite fsync fdatasync flock \
	fstat stat access mkdir rename renameat unlink unlinkat rmdir fdopendir readdir closedir opendir posix_fallocate fstatvfs statvfs syncfs \
	setsockopt options_listen raft_init raft_step wire_encode_core
SIM_LINK = $(patsubst %,-Xlinker --wrap=%,$(SIM_WRAPS)) $(filter-out -luv -ljansson,$(LIBS))
SIM_OBJECTS = $(call objects,$(SIM_C))
SIM_ROOMS = $(A_TESTLIB) $(A_TREE) $(A_KV) $(A_NODE) $(A_RAFT) $(A_PROTO) $(A_BASE)
$(SIM_OBJECTS): | $(PROTO_H)
$(BUILD)/tests/sim/try: $(BUILD)/tests/sim/try.o $(SIM_OBJECTS) $(SIM_ROOMS)
	$(call link,$(SIM_LINK))
