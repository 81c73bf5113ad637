# SPDX-License-Identifier: Apache-2.0
# bench.mk - the benchmarks (docs/performance.md). tests.mk includes this file.
BENCH := $(call mains_in,tests/bench)
$(BENCH): %: %.o
	$(call link,-lfuse3)
programs: $(BENCH)

bench: all $(BENCH) ## measure raftfs and others against the targets; ROUNDS= SYSTEMS= ROWS=
	@BUILD=$(BUILD) tests/bench/run.sh
bench-docs: all $(BENCH) ## measure every figure of the README, docs/performance.md and tests/bench/figures.md
	@BUILD=$(BUILD) tests/bench/run.sh .
	@BUILD=$(BUILD) PAGE=docs/performance.md tests/bench/wear.sh
	@BUILD=$(BUILD) PAGE=tests/bench/figures.md tests/bench/costs.sh
	@BUILD=$(BUILD) PAGE=tests/bench/figures.md tests/bench/scale.sh
	@BUILD=$(BUILD) PAGE=tests/bench/figures.md tests/bench/locks.sh
bench-wear: all ## bytes that reach the disk on an aged tree; WEAR_SECONDS= ROWS= PAGE=
	@BUILD=$(BUILD) tests/bench/wear.sh
bench-costs: all $(BENCH) ## failover, memory and the cost of features; PARTS= PAGE=
	@BUILD=$(BUILD) tests/bench/costs.sh
bench-compare: all $(BENCH) ## name what is slower than in another commit; AGAINST= (HEAD)
	@BUILD=$(BUILD) CFLAGS='$(CFLAGS)' tests/bench/compare.sh
bench-install: all $(BENCH) ## install a state of 1 GiB on a node while clients write
	@BUILD=$(BUILD) tests/bench/install.sh
bench-verify: all $(BENCH) ## time and memory of a round of verification, and its cost for writes
	@BUILD=$(BUILD) tests/bench/verify.sh
bench-tls: all $(BENCH) ## processor time with encryption against without; ROUNDS=
	@BUILD=$(BUILD) tests/bench/overhead.sh encryption
bench-inotify: all $(BENCH) ## the same for inotify while nobody watches
	@BUILD=$(BUILD) tests/bench/overhead.sh inotify
bench-scale: all ## costs against the size of the state, a directory and the cluster; PAGE=
	@BUILD=$(BUILD) tests/bench/scale.sh
bench-lines: all $(BENCH) ## a copy and a snapshot on home lines, beside etcd and TCP; PAGE=
	@BUILD=$(BUILD) tests/bench/lines.sh
bench-locks: all ## processor time against the number of locks and open files; ROWS= PAGE=
	@BUILD=$(BUILD) tests/bench/locks.sh
.PHONY: bench bench-scale bench-docs bench-compare bench-install bench-tls bench-inotify
.PHONY: bench-verify bench-costs bench-lines bench-locks bench-wear
