# SPDX-License-Identifier: Apache-2.0
# mutants.mk - the target that runs mutants.sh. The Makefile includes this file.
sim-mutants: ## each known bug, put back, is caught; ROWS="1 15"
	tests/sim/mutants.sh $(ROWS)
.PHONY: sim-mutants
