# SPDX-License-Identifier: Apache-2.0
# random.mk - the program that random.sh runs; included by the Makefile.
programs: $(BUILD)/tests/posix/random
$(BUILD)/tests/posix/random: $(call objects,$(wildcard tests/posix/random*.c))
	$(call link,-lxxhash)
