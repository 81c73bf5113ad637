# SPDX-License-Identifier: Apache-2.0
# The build of raftfs. `make help` lists the targets. BUILD=, CC= and CFLAGS= can be set,
# and V=1 shows every command.
BUILD ?= build
Q = $(if $(V),,@)
CC = gcc
CFLAGS ?= -O2 -g
VERSION = 0.3.0
PREFIX ?= /usr/local
WARNINGS = -Wall -Wextra -Wpedantic -Wshadow -Wconversion \
	-Wstrict-prototypes -Wmissing-prototypes -Wvla -Wundef -Wformat=2 -Werror
# -isystem turns off warnings about headers of libraries. Debian 13 has nanopb's in a folder.
ALL_CPPFLAGS = -I. -I$(BUILD) -isystem /usr/include/nanopb -D_GNU_SOURCE -DPB_ENABLE_MALLOC \
	$(CPPFLAGS)
ALL_CFLAGS = -std=c11 $(WARNINGS) -fno-strict-aliasing -pthread -MMD -MP $(CFLAGS) $(SANITIZE)
FUSE_CFLAGS = $(patsubst -I%,-isystem %,$(shell pkg-config --cflags fuse3 2>/dev/null))
FUSE_LIBS = -lfuse3 -lsystemd
LIBS = -lrocksdb -luv -lssl -lcrypto -lprotobuf-nanopb -lxxhash -ljansson -linih -pthread

# The folders of sources, lowest layer first. The sources of each become one archive.
room = $(patsubst %,$(1)/%.c,$(2))
PROTO = $(basename $(notdir $(wildcard proto/*.proto)))
BASE = $(wildcard base/*.c)
RAFT = $(wildcard raft/*.c)
NODE = $(foreach r,log transport membership snapshot node,$(wildcard raft/$(r)/*.c))
KV = $(wildcard kv/*.c kv/backup/*.c)
TREE = $(wildcard fs/tree/*.c)
MOUNT = $(wildcard fs/mount/*.c)
CONTROL = $(wildcard fs/control/*.c fs/display/*.c)
DAEMON = $(call room,fs,raftfs launch options options_path options_words)
CLI = fs/raftfsctl.c fs/recover.c fs/new_secret.c
TESTLIB = $(call room,tests/lib,caller faultdisk faultdisk_file faultdisk_ops logkit logtest \
	memstore saverkit memstore_copy memversion nodekit nodekit_snap nodekit_wait nodetest snaptest toy treegen treekit \
	tlskit treemodel treemodel_ops)

# Unit tests: tests/unit/test_<folder>_<file>.c, linked with what that folder may include.
unit_tests = $(patsubst tests/unit/test_%.c,%,$(foreach r,$(1),$(wildcard tests/unit/test_$(r)_*.c)))
UNIT_BASE = $(call unit_tests,base)
UNIT_PROTO = $(call unit_tests,proto)
UNIT_RAFT = $(call unit_tests,raft)
UNIT_NODE = $(call unit_tests,log transport membership snapshot node)
UNIT_KV = $(call unit_tests,kv)
UNIT_TREE = $(call unit_tests,tree)
UNIT_MOUNT = $(call unit_tests,fs mount)
UNIT_CONTROL = $(call unit_tests,control display)

# $(call link,LIBRARIES) is the recipe that links a program.
define link
@echo LD $@
$(Q)$(CC) $(ALL_CFLAGS) $(LDFLAGS) -o $@ $^ $(1)
endef
objects = $(patsubst %.c,$(BUILD)/%.o,$(1))
LIB = $(BUILD)/lib
ROOMS = BASE RAFT NODE KV TREE MOUNT CONTROL TESTLIB
$(foreach r,$(ROOMS) PROTO,$(eval A_$(r) = $(LIB)/$(shell echo $(r) | tr A-Z a-z).a))
PROTO_C = $(patsubst %,$(BUILD)/proto/%.pb.c,$(PROTO))
PROTO_H = $(PROTO_C:.c=.h)

all: $(BUILD)/raftfs $(BUILD)/raftfsctl ## build raftfs and raftfsctl

$(A_PROTO): $(PROTO_C:.c=.o) $(BUILD)/proto/codec.o
$(foreach r,$(ROOMS),$(eval $(A_$(r)): $(call objects,$($(r)))))

$(LIB)/%.a:
	@mkdir -p $(@D)
	@rm -f $@
	@$(AR) rcs $@ $^
$(call objects,$(MOUNT) $(DAEMON)): ALL_CPPFLAGS += $(FUSE_CFLAGS)
$(call objects,$(NODE) $(KV) $(TREE) $(MOUNT) $(CONTROL) $(DAEMON) $(CLI) $(TESTLIB)): | $(PROTO_H)

$(BUILD)/%.o: %.c | $(BUILD)/deps
	@mkdir -p $(@D)
	@echo CC $<
	$(Q)$(CC) $(ALL_CPPFLAGS) $(ALL_CFLAGS) -c -o $@ $<
# Before the first build, say in one line what this system lacks: 64 bits, programs and
# headers, or newer libraries.
NEEDED = $(firstword $(CC)) protoc protoc-gen-nanopb
NEEDED_H = curses.h fuse_lowlevel.h ini.h jansson.h openssl/ssl.h pb.h rocksdb/c.h systemd/sd-daemon.h \
	uthash.h uv.h xxhash.h
# The oldest releases that work, each with a header and a word that is new in it. RocksDB and
# nanopb have no version that C can compare. libfuse 3.13 installs faulty headers, and the
# hashes of xxHash 0.7 differ from those in the files of raftfs.
OLDEST = 'glibc 2.34 unistd.h closefrom' \
	'libfuse 3.14 fuse_lowlevel.h FUSE_SET_ATTR_OPEN' \
	'libuv 1.44 uv.h uv_available_parallelism' \
	'nanopb 0.4 pb_decode.h pb_decode_ex' \
	'OpenSSL 3.0 openssl/evp.h EVP_PKEY_get_id' \
	'RocksDB 7.7 rocksdb/c.h rocksdb_block_based_options_set_checksum' \
	'xxHash 0.8 xxhash.h XXH3_64bits'
PREPROCESS = $(CC) $(ALL_CPPFLAGS) $(FUSE_CFLAGS) $(CFLAGS) -DFUSE_USE_VERSION=31 -E -P 2>/dev/null
$(BUILD)/deps:
	@mkdir -p $(@D)
	@! echo __SIZEOF_POINTER__ | $(PREPROCESS) - | grep -qx 4 || \
		{ echo "raftfs needs a 64-bit system, but $(CC) builds for 32 bits" >&2; exit 1; }
	@missing=$$(for p in $(NEEDED); do command -v $$p >/dev/null || echo $$p; done; \
		printf '#if !__has_include(<%s>)\n%s\n#endif\n' $(foreach h,$(NEEDED_H),$(h) $(h)) | \
		$(PREPROCESS) - | grep -v '^#'); \
	[ -z "$$missing" ] || { echo "missing:" $$missing; \
		echo "To install what building needs, type: make deps"; exit 1; } >&2
	@old=$$(printf '%s\n' $(OLDEST) | while read -r name version header word; do \
		echo "#include <$$header>" | $(PREPROCESS) -dD - | grep -qw "$$word" || \
			printf '%s %s, ' "$$name" "$$version"; done); \
	[ -z "$$old" ] || { echo "libraries are too old: raftfs needs at least $${old}as in" \
		"Debian 12 and Ubuntu 24.04" >&2; exit 1; }
	@touch $@
# Sources that contain the version are compiled again when VERSION changes: the file
# version/$(VERSION) is missing then.
VERSIONED = $(call objects,$(shell grep -rl --include='*.c' RAFTFS_VERSION base raft kv fs tests))
$(VERSIONED): ALL_CPPFLAGS += -DRAFTFS_VERSION='"$(VERSION)"'
$(VERSIONED): $(BUILD)/version/$(VERSION)
$(BUILD)/version/$(VERSION):
	@rm -rf $(BUILD)/version
	@mkdir -p $(@D)
	@touch $@
# Generated code is compiled with fewer warnings.
$(BUILD)/proto/%.pb.c $(BUILD)/proto/%.pb.h: proto/%.proto proto/%.options | $(BUILD)/deps
	@mkdir -p $(@D)
	$(Q)protoc -Iproto -I/usr/lib/python3/dist-packages/proto --nanopb_opt=-Iproto --nanopb_out=$(BUILD)/proto $<
$(BUILD)/proto/%.pb.o: $(BUILD)/proto/%.pb.c
	$(Q)$(CC) $(ALL_CPPFLAGS) -std=c11 -pthread $(CFLAGS) $(SANITIZE) -c -o $@ $<
.SECONDARY: $(PROTO_C) $(PROTO_H)

DAEMON_LIBS = $(A_MOUNT) $(A_CONTROL) $(A_TREE) $(A_KV) $(A_NODE) $(A_RAFT) $(A_PROTO) $(A_BASE)
$(BUILD)/raftfs: $(call objects,$(DAEMON)) $(DAEMON_LIBS)
	$(call link,$(FUSE_LIBS) $(LIBS))
$(BUILD)/raftfsctl: $(call objects,$(CLI)) $(A_CONTROL) $(A_PROTO) $(A_BASE)
	$(call link,-lprotobuf-nanopb -lxxhash -ljansson -lncurses -ltinfo -linih -pthread)

# --- Unit tests: no network or FUSE device; without root one is skipped -------
UNITS = $(UNIT_BASE) $(UNIT_PROTO) $(UNIT_RAFT) $(UNIT_NODE) $(UNIT_KV) $(UNIT_TREE) $(UNIT_MOUNT) $(UNIT_CONTROL)
# These take longest, so they start first.
SLOW_UNITS = $(patsubst %,$(BUILD)/tests/unit/test_%,node_snap_cut node_snap node_member_request node_refuse node_snap_send \
	node_damage node_cluster kv_cluster node_listener)
UNIT_BINS = $(patsubst %,$(BUILD)/tests/unit/test_%,$(UNITS))
unit_bins = $(patsubst %,$(BUILD)/tests/unit/test_%,$(1))
$(BUILD)/tests/unit/test_%: $(BUILD)/tests/unit/test_%.o
	$(call link,-lcmocka $(UNIT_LIBS))
$(patsubst %,%.o,$(call unit_bins,$(UNIT_PROTO) $(UNIT_NODE) $(UNIT_KV) $(UNIT_TREE) $(UNIT_MOUNT) $(UNIT_CONTROL))): | $(PROTO_H)
$(call unit_bins,$(UNIT_BASE)): $(A_BASE)
$(call unit_bins,$(UNIT_BASE)): UNIT_LIBS = -lxxhash
$(call unit_bins,$(UNIT_PROTO)): $(A_PROTO) $(A_BASE)
$(call unit_bins,$(UNIT_PROTO)): UNIT_LIBS = -lprotobuf-nanopb -lxxhash
WORLD = $(call objects,$(call room,tests/lib,raft_properties world world_checks world_members world_network world_snap world_step))
$(call unit_bins,raft_random): $(WORLD)
$(call unit_bins,$(filter-out raft_random,$(UNIT_RAFT))): $(BUILD)/tests/lib/solo.o
$(call unit_bins,$(UNIT_RAFT)): $(A_RAFT) $(A_BASE)
$(call unit_bins,$(UNIT_NODE)): $(A_TESTLIB) $(A_NODE) $(A_RAFT) $(A_PROTO) $(A_BASE)
$(call unit_bins,$(UNIT_NODE)): UNIT_LIBS = -luv -lssl -lcrypto -lprotobuf-nanopb -lxxhash
# These tests have a fake node and clock, which are linked before the real ones.
FAKENODE = $(call objects,$(call room,tests/lib,fakenode fakenode_api kvkit otherkit))
$(call unit_bins,kv_cluster_trace kv_member_change kv_node_events kv_snapshot kv_snapshot_crash kv_keeper kv_kv kv_open_state kv_space kv_succession kv_worker): $(FAKENODE)
$(FAKENODE): | $(PROTO_H)
$(call unit_bins,kv_apply kv_apply_batch kv_apply_level): $(call objects,tests/lib/applykit.c)
$(BUILD)/tests/lib/applykit.o: | $(PROTO_H)
$(call unit_bins,kv_restore kv_recover): $(BUILD)/tests/lib/backupkit.o
$(BUILD)/tests/lib/backupkit.o: | $(PROTO_H)
$(call unit_bins,kv_store kv_store_checkpoint): $(BUILD)/tests/lib/storekit.o
$(BUILD)/tests/lib/storekit.o: | $(PROTO_H)
$(call unit_bins,$(UNIT_KV)): $(A_TESTLIB) $(A_KV) $(A_NODE) $(A_RAFT) $(A_PROTO) $(A_BASE)
$(call unit_bins,$(UNIT_TREE)): $(A_TESTLIB) $(A_TREE) $(A_KV) $(A_NODE) $(A_RAFT) $(A_PROTO) $(A_BASE)
$(call unit_bins,$(UNIT_KV) $(UNIT_TREE)): UNIT_LIBS = $(LIBS)
$(call unit_bins,control_control control_copy control_job): $(call objects,tests/lib/controlkit.c tests/lib/fake_kv.c)
$(call unit_bins,fs_options fs_options_file fs_options_secret): $(filter-out %/raftfs.o,$(call objects,$(DAEMON)))
$(patsubst %,%.o,$(call unit_bins,$(UNIT_MOUNT))): ALL_CPPFLAGS += $(FUSE_CFLAGS)
$(call unit_bins,mount_gate mount_gate_hidden): $(BUILD)/tests/lib/gatekit.o
$(BUILD)/tests/lib/gatekit.o: ALL_CPPFLAGS += $(FUSE_CFLAGS)
$(BUILD)/tests/lib/gatekit.o: | $(PROTO_H)
$(call unit_bins,$(UNIT_MOUNT) $(UNIT_CONTROL)): $(A_TESTLIB) $(DAEMON_LIBS)
$(call unit_bins,$(UNIT_MOUNT) $(UNIT_CONTROL)): UNIT_LIBS = $(FUSE_LIBS) $(LIBS)

# The simulator, the scenarios, the explorer, and the programs that test scripts run.
include $(wildcard tests/*/*.mk)
$(SOLO): $(A_RAFT) # the node's archive calls the core for its status

# --- Tests: tests/run.sh does the work -----------------------------------------
RUN = BUILD=$(BUILD) tests/run.sh
programs: $(PROGRAMS) $(NOSYNC) $(NODBSYNC) $(SOLO) $(EXPLORE) $(SCENARIO)
unit-list:
	@echo $(SLOW_UNITS) $(filter-out $(SLOW_UNITS),$(UNIT_BINS))
units: $(UNIT_BINS)
check: ## unit tests, scenarios and checks of the sources: about two minutes, without root
	@packaging/deps.sh build check
	@$(RUN) check
test: ## the main tests of each kind: check, sim, sanitizers, cluster, posix, docker, fuzz
	@packaging/deps.sh build run deb test
	@LONG= $(RUN) check sim asan tsan docker posix fuzz cluster timed
long: ## the long tests: clusters under sanitizers, many seeds and rounds, known bugs; hours
	@packaging/deps.sh build run deb test long
	@LONG=1 $(RUN) check timed sim posix cluster tsan asan fuzz docker systemd mutants
asan: ## tests under the address and undefined-behaviour sanitizers
tsan: ## tests under the thread sanitizer
cluster: all programs ## real daemons that are killed, stopped, cut off or lose power
	@$(RUN) timed $@
posix: all programs ## everyday tools and POSIX semantics on the mount
docker: ## the image, the compose file, three containers
systemd: all ## the package and its service, on machines that boot
	@packaging/deps.sh build run deb test long
	@LONG=1 $(RUN) $@
asan tsan posix docker:
	@$(RUN) $@
released: ## build the first release, for tests with old and new nodes
	@BUILD=$(BUILD) tests/lib/released.sh || [ $$? = 77 ]
powercut: all programs ## acknowledged writes survive a power cut of all nodes
	@BUILD=$(BUILD) tests/cluster/powercut.sh
bounded: all programs ## disk use and restarts stay bounded over 2,000,000 overwrites
	@BUILD=$(BUILD) LONG=1 tests/cluster/bounded.sh
fuzz: ## feed random input to every decoder; SECONDS_EACH=
	@BUILD=$(BUILD) tests/fuzz/run.sh
headers: ## check that every header compiles by itself
	@BUILD=$(BUILD) tests/check/headers.sh
tidy: ## run clang-tidy over the sources
	@BUILD=$(BUILD) tests/lib/tidy.sh

# --- Install and try -------------------------------------------------------------
deps: ## install the packages for building and running (Debian, Ubuntu)
	@packaging/deps.sh build run deb
demo: ## three nodes on this machine write, read and lose the leader; KEEP=1 leaves them up
	@packaging/deps.sh build run
	@$(MAKE) --no-print-directory --jobs=$$(nproc) all
	@BUILD=$(BUILD) docs/demo.sh
install: all ## install into DESTDIR and PREFIX (/usr/local)
uninstall: ## remove what was installed, but not the data or a changed configuration
install uninstall:
	@DESTDIR="$(DESTDIR)" PREFIX="$(patsubst ~/%,$(HOME)/%,$(PREFIX))" packaging/install.sh $@ $(BUILD)
deb: ## build the Debian package into the build folder
	@packaging/deb.sh $(BUILD) $(VERSION)

# --- Sources ----------------------------------------------------------------------
pure: ## check that the Raft core calls nothing outside but check_failed() and mem*
	tests/check/purity.sh $(CC) $(RAFT)
help: ## print this list
	@grep -hE '^[a-z][a-z-]*:.*## ' $(MAKEFILE_LIST) | sed 's/:.*## /\t/' | expand -t 16
fmt: ## format the sources in place
	clang-format -i $$(git ls-files '*.c' '*.h')
clean: ## remove everything built
	rm -rf build build-*
.PHONY: all help fmt clean programs units unit-list check test long asan tsan \
	cluster posix released powercut bounded fuzz headers tidy deps demo docker systemd install uninstall deb pure
-include $(shell find $(BUILD) -type f -name '*.d' 2>/dev/null)
