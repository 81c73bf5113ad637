# SPDX-License-Identifier: Apache-2.0
# The configuration for `make site`. The pages work from local files and in any directory of a web
# server, and load nothing from other hosts.
site_name: raftfs
docs_dir: assets # hooks.py adds the pages
use_directory_urls: false
theme:
  name: null
  custom_dir: theme
plugins: [] # assets/site.js has the search
hooks: [hooks.py]

extra:
  version: !ENV VERSION
  playground: !ENV PLAYGROUND
  # An item is a pattern of paths, with an optional label that replaces the page's title.
  # A new guide appears under "More" until it is listed here.
  menu:
    Start:
      - Overview: README.md
      - Tutorial: docs/tutorial.md
      - Installation: docs/install.md
    Use:
      - docs/guarantees.md
      - Comparison: docs/comparison.md
      - docs/programs.md
      - docs/recipes.md
      - Key-value store: docs/key-value.md
      - docs/docker.md
      - The Compose files: docker/README.md
      - docs/kubernetes.md
    Operate:
      - docs/nodes.md
      - docs/members.md
      - docs/upgrades.md
      - docs/backups.md
      - docs/sites.md
      - docs/slow-lines.md
      - docs/monitoring.md
      - docs/troubleshooting.md
      - docs/security.md
      - Reporting a vulnerability: SECURITY.md
      - docs/performance.md
    Reference:
      - man/raftfs.7
      - man/*.7
      - man/raftfs.8
      - man/*.5
      - man/raftfsctl.8
      - man/raftfsctl*.8
      - man/*.[0-9]
      - CHANGELOG.md
    Develop:
      - CONTRIBUTING.md
      - Architecture: ARCHITECTURE.md
      - Design decisions: docs/design.md
      - docs/formats.md
      - Learning Raft: docs/learn-raft.md
      - docs/testing.md
      - Writing and running tests: tests/README.md
      - Pitfalls: tests/PITFALLS.md
      - tests/*/README.md
      - tests/bench/*.md
      - packaging/README.md
    More:
      - docs/*.md
