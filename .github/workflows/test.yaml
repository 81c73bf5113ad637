# SPDX-License-Identifier: Apache-2.0
# Calls the targets of .ci/run in a Debian 12, where they install clang 22, and the main tests
# once more with GCC 16.
name: test

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  make:
    name: ${{ matrix.target }} in ${{ matrix.image }} on ${{ matrix.runner }}
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
        target: [lint, test, test-more]
        image: ["debian:12"]
        include:
          - { runner: ubuntu-24.04, target: test, image: "gcc:16" }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    container:
      image: ${{ matrix.image }}
      # The tests mount filesystems, make namespaces and start a Docker engine of their own.
      options: --privileged --init
      volumes:
        - /tmp # a real filesystem instead of the overlay
    steps:
      - name: Install git and make
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends ca-certificates git libatomic1 make
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # Earlier releases are built from the history.
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version-file: tests/lint/package.json
          package-manager-cache: false
      - run: make ${{ matrix.target }}
        env:
          # Some tests of test-more need amd64 or certain modules of the kernel.
          NO_SKIPS: ${{ matrix.target != 'test-more' && '1' || '' }}
      - if: failure()
        uses: actions/upload-artifact@v5
        with:
          name: logs-${{ matrix.target }}-${{ strategy.job-index }}
          path: build/test-logs
