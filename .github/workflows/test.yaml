# SPDX-License-Identifier: Apache-2.0
# Calls the targets of .ci/run in a Debian 12, whose compilers and linters the sources follow.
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
    name: ${{ matrix.target }} on ${{ matrix.runner }}
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
        target: [lint, test, test-more]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    container:
      image: debian:12
      # The tests mount filesystems, make namespaces and start a Docker engine of their own.
      options: --privileged --init
      volumes:
        - /tmp # a real filesystem instead of the overlay
    steps:
      - name: Install git and make
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends ca-certificates git make
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # Earlier releases are built from the history.
          persist-credentials: false
      - run: make ${{ matrix.target }}
        env:
          # Some tests of test-more need amd64 or certain modules of the kernel.
          NO_SKIPS: ${{ matrix.target != 'test-more' && '1' || '' }}
      - if: failure()
        uses: actions/upload-artifact@v5
        with:
          name: logs-${{ matrix.target }}-${{ matrix.runner }}
          path: build/test-logs
