# SPDX-License-Identifier: Apache-2.0
# async_writer.mk - a program that tests/cluster/overwrites.sh runs; included by
# the Makefile.
programs: $(BUILD)/tests/posix/async_writer
$(BUILD)/tests/posix/async_writer: $(call objects,tests/posix/async_writer.c tests/posix/async.c)
	$(call link,)
