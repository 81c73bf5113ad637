# SPDX-License-Identifier: Apache-2.0
# tools.mk - the programs that test scripts run. tests.mk includes this file.
TOOLS := $(call mains_in,tests/tools) $(call mains_in,tests/posix)
$(TOOLS): %: %.o
	$(call link,$(LIBS))
$(BUILD)/tests/tools/garbage: $(call archives,base)
$(BUILD)/tests/tools/replay $(BUILD)/tests/tools/stored_inodes: $(TREE)
$(BUILD)/tests/tools/state_fault: $(TREE)
$(BUILD)/tests/posix/semantics: $(call objects,$(wildcard tests/posix/semantics_*.c) \
	tests/posix/async.c)

# Variants of the daemon. Their objects come before the archives, and so take the
# place of what those define.
VARIANT = $(BUILD)/tests/tools/raftfs
VARIANTS = $(VARIANT)-nosync $(VARIANT)-nodirectsync $(VARIANT)-nodbsync $(VARIANT)-fake-kv \
	$(VARIANT)-stopping $(VARIANT)-dying
# Its own syncs do nothing, to show that the test of power cuts would notice.
$(VARIANT)-nosync: $(call objects,tests/tools/nosync.c)
$(VARIANT)-nosync: private LDFLAGS += -Xlinker --wrap=fdatasync -Xlinker --wrap=fsync
# Only the sync after a direct write does nothing.
$(VARIANT)-nodirectsync: $(call objects,tests/tools/nodirectsync.c)
$(VARIANT)-nodirectsync: private LDFLAGS += -Xlinker --wrap=fdatasync -Xlinker --wrap=pwrite
# The syncs of RocksDB do nothing.
$(VARIANT)-nodbsync: $(call objects,tests/tools/nodbsync.c)
$(VARIANT)-nodbsync: private LDFLAGS += -Xlinker --allow-multiple-definition
# It can stop between a truncation and its reply.
$(VARIANT)-stopping: $(call objects,tests/tools/stopping.c)
$(VARIANT)-stopping: private LDFLAGS += -Xlinker --wrap=fuse_reply_attr
# It can kill itself after any step that outlives it.
DYING_WRAPS = kv_open proposals_take proposals_applied session_store syscall \
	$(addprefix takeover_state_,add put put_if_room put_content remove)
$(VARIANT)-dying: $(call objects,tests/tools/dying.c)
$(VARIANT)-dying: private LDFLAGS += $(DYING_WRAPS:%=-Xlinker --wrap=%)
# It runs over a map without Raft, whose quorum is a file.
$(VARIANT)-fake-kv: $(call objects,$(wildcard tests/lib/fakes/fake_kv*.c tests/lib/fakes/mem*.c))
# Sanitizers and the dying variant need to see the messages to the kernel.
ORDERED = $(if $(SANITIZE),$(BUILD)/raftfs $(VARIANTS),$(VARIANT)-dying)
$(ORDERED): $(call objects,tests/tools/device_order.c)
$(ORDERED): private LDFLAGS += -Xlinker --wrap=fuse_device_receive
$(VARIANTS): $(call objects,fs/daemon/raftfs.c) $(DAEMON)
	$(call link,$(LIBS))

programs: $(TOOLS) $(VARIANTS)

# A library that gives the disk of one unit test a quota.
QUOTA = $(BUILD)/tests/tools/libquota.so
$(QUOTA): tests/tools/quota.c tests/tools/quota.h
	@$(BEGIN)
	@echo LD $@
	$(Q)$(CC) $(ALL_CPPFLAGS) $(ALL_CFLAGS) $(ALL_LDFLAGS) -shared -fPIC -Xlinker -soname=$(@F) -o $@ $<
$(BUILD)/tests/unit/kv/store/store_quota_test: $(QUOTA)
$(BUILD)/tests/unit/kv/store/store_quota_test: \
	private LDFLAGS += -Xlinker -rpath='$$ORIGIN/../../../tools'
