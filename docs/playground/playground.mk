# SPDX-License-Identifier: Apache-2.0
# playground.mk - compiles the Raft core to WebAssembly: once unchanged, and once with each bug
# that the page offers. tests/tests.mk includes this file, because the driver and the bugs are
# those of the tests.
PLAYGROUND = $(BUILD)/playground
PLAYGROUND_BUGS := $(shell sed -n 's/^\tpatch: "\(.*\)",$$/\1/p' docs/playground/bugs.js)
PLAYGROUND_PATCHES = $(PLAYGROUND_BUGS:%=tests/sim/mutants/%.patch)
WASM_SOURCES = $(SOURCES_raft) $(wildcard docs/playground/*.c) \
	$(patsubst %,tests/lib/models/core_cluster%.c,_members _network _snap _step) \
	tests/lib/models/core_cluster.c
WASM_OBJECTS = $(WASM_SOURCES:%.c=$(PLAYGROUND)/%.o)
# Debian 12's C library is found only under the deprecated name of the target.
WASM_CLANG = clang-22 --target=wasm32-wasi -Wno-deprecated
WASM_CC = $(WASM_CLANG) -std=c23 -D_GNU_SOURCE -I. -Os -mbulk-memory \
	-fno-strict-aliasing $(filter-out -Wconversion,$(WARNINGS))
# The C library supplies only malloc() and mem*(). Without -O0, clang looks for wasm-opt.
WASM_LINK = $(WASM_CLANG) -O0 -nostdlib -o $@ \
	-Wl,--no-entry,--strip-all,--stack-first,-z,stack-size=1048576

# With cores.js beside it, the page also runs from its sources, to which docs/learn-raft.md links.
playground: ## build the Raft playground, one HTML file that runs the Raft core in a browser
	@packaging/deps.sh playground
	@$(MAKE) --no-print-directory --silent $(PLAYGROUND)/index.html
	@install --compare --mode=644 $(PLAYGROUND)/cores.js docs/playground
	@echo "Open this page in a browser: file://$(abspath $(PLAYGROUND))/index.html"
picture: playground ## photograph the playground for the README, into docs/playground.png
	@packaging/deps.sh picture
	$(Q)python3 -B tests/cluster/playground/picture.py $(PLAYGROUND)/index.html $(PLAYGROUND)/picture.png
	$(Q)pngquant --force --nofs --strip --speed 1 --output docs/playground.png 128 $(PLAYGROUND)/picture.png
.PHONY: playground picture

$(WASM_OBJECTS): private FLAGS = $(strip $(WASM_CC))
$(WASM_OBJECTS): $(PLAYGROUND)/%.o: %.c
	@$(BEGIN)
	$(Q)$(WASM_CC) $(LENIENT) -MMD -MP -c -o $@ $<
$(PLAYGROUND)/correct.wasm: $(WASM_OBJECTS)
	$(Q)$(WASM_LINK) $^ -lc

# A patch must change exactly one source, which then replaces its original.
PATCHED = $(shell sed -n 's|^+++ b/||p' $<)
$(PLAYGROUND)/%.wasm: tests/sim/mutants/%.patch $(WASM_OBJECTS)
	$(if $(filter-out 1,$(words $(PATCHED))),$(error $< must change exactly one source))
	$(Q)patch --quiet --force --output=$(@:.wasm=.c) $(PATCHED) $<
	$(Q)$(WASM_CC) $(LENIENT) -c -o $(@:.wasm=.o) $(@:.wasm=.c)
	$(Q)$(WASM_LINK) $(@:.wasm=.o) $(filter-out $< $(PLAYGROUND)/$(PATCHED:.c=.o),$^) -lc

$(PLAYGROUND)/guide.html: docs/learn-raft.md
	@mkdir -p $(@D)
	$(Q)cmark $< >$@.new
	@mv $@.new $@

# A page that is opened from a local file can load scripts, but cannot fetch other files.
$(PLAYGROUND)/cores.js: $(patsubst %,$(PLAYGROUND)/%.wasm,correct $(PLAYGROUND_BUGS)) \
		$(PLAYGROUND_PATCHES) $(PLAYGROUND)/guide.html docs/playground/bugs.js
	$(Q){ echo 'const BUILT = {'; for file in $(filter-out %.js,$^); do \
		echo "\"$${file##*/}\": \"$$(base64 --wrap=0 $$file)\","; done; echo '};'; } >$@.new
	@mv $@.new $@

$(PLAYGROUND)/index.html: docs/playground/index.html $(PLAYGROUND)/cores.js \
		$(filter-out %/cores.js,$(wildcard $(addprefix docs/playground/*.,js css awk)))
	$(Q)awk -v sources=$(<D) -v built=$(@D) -f $(<D)/inline.awk $< >$@.new
	@mv $@.new $@
