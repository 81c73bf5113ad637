# SPDX-License-Identifier: Apache-2.0
# cross.mk - builds for arm64 on another machine. The Makefile includes this file.

# CROSS_ARCH is empty unless ARCH= names another architecture than that of this machine.
CROSS_ARCH = $(and $(GIVEN_ARCH),$(filter-out $(shell dpkg --print-architecture),\
	$(subst aarch64,arm64,$(subst x86_64,amd64,$(GIVEN_ARCH)))))
ARCH_BUILD = $(BUILD:/=)$(CROSS_ARCH:%=-%)
# With this variable, a further make compiles for that architecture.
SYSROOT_OF_ARCH = $(if $(CROSS_ARCH),RAFTFS_SYSROOT=$(ARCH_BUILD)/sysroot/root)

ifneq ($(CROSS_ARCH),)
deb dist: sysroot
endif
sysroot: $(if $(filter dist sbom,$(MAKECMDGOALS)),dist-platform)
	@$(if $(filter arm64,$(CROSS_ARCH)),,\
		$(error cannot build for ARCH=$(ARCH): give arm64, or leave ARCH out))
	@packaging/deps.sh build arm64
	@packaging/sysroot.sh arm64 $(ARCH_BUILD)/sysroot
.PHONY: sysroot

# The path is relative where it can be, because that of the sources may have a space.
ifdef RAFTFS_SYSROOT
TRIPLET = aarch64-linux-gnu
override AR = $(TRIPLET)-ar
override CC = $(DEBIAN_CLANG) --target=$(TRIPLET) --sysroot=$(RAFTFS_SYSROOT) \
	-ffile-prefix-map=$(RAFTFS_SYSROOT)= -isystem $(RAFTFS_SYSROOT)/usr/include/nanopb
ALL_LDFLAGS += $(foreach d,/usr/lib /lib,-Wl,-rpath-link,$(RAFTFS_SYSROOT)$(d)/$(TRIPLET))
FUSE_CFLAGS = -isystem $(RAFTFS_SYSROOT)/usr/include/fuse3
endif
