# SPDX-License-Identifier: Apache-2.0
# One machine of a cluster: a node of raftfs, which serves a volume to an application. The node has
# the machine's host name and network, and the tree is at /run/raftfs-machine/tree.
#
# It needs /etc/raftfs/secret, and RAFTFS_PEERS in a file ".env" beside this one. See
# docs/containers.md, "On three machines".

x-mounter: &mounter
  build:
    context: ../..
    dockerfile: docker/Dockerfile
  pull_policy: never
  pid: host # the kernel names callers by the process IDs of whoever mounted
  devices: [/dev/fuse]
  cap_add: [SYS_ADMIN, SYS_PTRACE]
  security_opt: ['apparmor=unconfined'] # Docker's profile forbids mounting
  restart: unless-stopped

services:
  holder: # keeps the mount while the node's container is stopped or replaced
    <<: *mounter
    image: raftfs-holder # another name, so a new image for the node spares the holder
    network_mode: none
    entrypoint: >-
      sh -c 'mkdir /shared/tree 2>/dev/null;
      exec raftfs --hold -f --holder /shared/holder /shared/tree'
    volumes: ['/run/raftfs-machine:/shared:rshared']
    healthcheck:
      test: test -S /shared/holder && grep -q ' /shared/tree ' /proc/self/mountinfo
      interval: 2s

  node:
    <<: *mounter
    image: raftfs-node
    network_mode: host
    command: >-
      --keep-mount --holder /shared/holder --secret /run/secrets/raftfs
      --peers "${RAFTFS_PEERS:?is not set in .env}" /shared/tree
    volumes: ['/run/raftfs-machine:/shared:rshared', 'node:/var/lib/raftfs']
    secrets: [raftfs]
    stop_grace_period: 15s
    healthcheck:
      test: "raftfsctl status | grep -qx 'quorum: yes'"
      interval: 2s
      start_period: 60s
    depends_on:
      holder: {condition: service_healthy}

  directories: # makes the directories of the volumes in the tree, and exits
    image: raftfs-node
    pull_policy: never
    network_mode: none
    entrypoint: sh -c 'cd /shared/tree && test -e .raftfs && mkdir -p app'
    volumes: ['/run/raftfs-machine:/shared']
    depends_on:
      node: {condition: service_healthy}

  app: # put your own here
    image: debian:12-slim
    command: sh -c 'trap exit TERM; while :; do sleep 1; done'
    volumes: ['app:/data:nocopy']
    restart: unless-stopped
    depends_on:
      directories: {condition: service_completed_successfully}

volumes:
  node:
  # Docker never creates the directory of such a volume, so without the tree no container starts.
  app:
    driver_opts: {type: none, o: bind, device: /run/raftfs-machine/tree/app}

secrets:
  raftfs:
    file: /etc/raftfs/secret
