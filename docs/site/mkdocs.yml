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
    Getting started:
      - Overview: README.md
      - Tutorial: docs/tutorial.md
      - Installation: docs/install.md
      - docs/programs.md
      - docs/guarantees.md
      - Comparison: docs/comparison.md
      - docs/performance.md
    Using raftfs:
      - docs/recipes.md
      - docs/docker.md
      - The Compose files: docker/README.md
      - docs/kubernetes.md
    Running a cluster:
      - docs/nodes.md
      - docs/members.md
      - docs/upgrades.md
      - docs/backups.md
      - docs/sites.md
      - docs/slow-lines.md
      - docs/monitoring.md
      - docs/security.md
      - docs/troubleshooting.md
      - CHANGELOG.md
    "Manuals: the mount":
      - man/raftfs.7
      - man/*.7
      - man/*.2
    "Manuals: raftfsctl":
      - man/raftfsctl.8
      - man/raftfsctl*.8
    "Manuals: the daemon":
      - man/raftfs.8
      - man/*.5
      - man/*.[0-9]
    Learning Raft:
      - Lessons: docs/learn-raft.md
    Changing raftfs:
      - CONTRIBUTING.md
      - ARCHITECTURE.md
      - Design decisions: docs/design.md
      - docs/formats.md
      - docs/testing.md
      - Writing and running tests: tests/README.md
      - tests/*/README.md
      - Pitfalls: tests/PITFALLS.md
      - packaging/README.md
      - Reporting a vulnerability: SECURITY.md
    More:
      - docs/*.md
