# SPDX-License-Identifier: Apache-2.0
# One machine of a cluster: a node of raftfs, which serves a volume to an application. The node has
# the machine's host name and network, and the tree is at /mnt/raftfs-machine/tree.
#
# It needs /etc/raftfs/secret, and RAFTFS_PEERS in a file ".env" beside this one. See
# docker/README.md, "On three machines".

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
    environment: {AT: /mnt/raftfs-machine}
    # Without the tree, the link `volumes` leads nowhere, so no application can start on the disk.
    entrypoint: >-
      sh -c 'mkdir -p $$AT; mkdir $$AT/tree 2>/dev/null;
      test -L $$AT/volumes || ln -sT tree/volumes $$AT/volumes &&
      exec raftfs --hold -f --holder $$AT/holder $$AT/tree'
    volumes: ['/mnt:/mnt:rshared']
    healthcheck:
      test: test -S $$AT/holder && grep -q " $$AT/tree " /proc/self/mountinfo
      interval: 2s

  node:
    <<: *mounter
    image: raftfs-node
    network_mode: host
    command: >-
      --keep-mount --hard --holder /mnt/raftfs-machine/holder --secret /run/secrets/raftfs
      --peers "${RAFTFS_PEERS:?is not set in .env}" /mnt/raftfs-machine/tree
    volumes: ['/mnt:/mnt:rshared', 'node:/var/lib/raftfs']
    secrets: [raftfs]
    stop_grace_period: 15s
    healthcheck:
      test: "raftfsctl status | grep -qx 'quorum: yes'"
      interval: 2s
      start_period: 2m # after a long stop, a node may wait a minute for missing voters
    depends_on:
      holder: {condition: service_healthy}

  setup: # makes the directory of the volumes in the tree, and exits
    image: raftfs-node
    pull_policy: never
    network_mode: none
    entrypoint: sh -c 'cd /mnt/raftfs-machine/tree && test -e .raftfs && mkdir -p volumes'
    volumes: ['/mnt:/mnt:rslave']
    depends_on:
      node: {condition: service_healthy}

  starter: # starts the applications that the engine has refused, as after a reboot
    image: raftfs-node
    pull_policy: never
    network_mode: none
    entrypoint: sh /starter.sh
    volumes: ['../starter.sh:/starter.sh:ro', '/var/run/docker.sock:/run/docker.sock']
    healthcheck: {disable: true}
    restart: unless-stopped
    depends_on:
      setup: {condition: service_completed_successfully}

  app: # put your own here
    image: debian:12-slim
    command: sh -c 'trap exit TERM; while :; do sleep 1; done'
    volumes: ['/mnt/raftfs-machine/volumes/app:/data']
    restart: unless-stopped
    labels: [raftfs.start] # for the starter
    depends_on:
      setup: {condition: service_completed_successfully}

volumes:
  node:

secrets:
  raftfs:
    file: /etc/raftfs/secret
