# SPDX-License-Identifier: Apache-2.0
# Shows the tree of each node on the host, at /mnt/raftfs-nodes/n1 to n3, and gives it to a
# service. It needs Docker Engine on Linux. It cannot work with a rootless engine or with
# Docker's snap, whose mounts do not reach the host. In the top directory, run:
#
#   cp docker/host.yaml compose.override.yaml
#   docker compose up --wait
#
# Then put your own services into the copy. See docs/docker.md, "The tree on the host".

services:
  web: # an example, which you can replace or remove
    image: busybox
    command: httpd -f -h /www
    init: true
    ports: ['127.0.0.1:8080:80']
    volumes: ['/mnt/raftfs-nodes/n2/www:/www'] # Docker creates www in the tree
    depends_on:
      n2: {condition: service_healthy}
      holder2: {condition: service_healthy, restart: true} # a new holder may mount anew

  # The rest sets up the nodes and their mounts, and needs no change.
  n1:
    <<: &node
      pid: host # the daemon must see the processes that use its mount
      volumes: ['/mnt:/host:rshared'] # Compose does not create a missing source for rshared
      command: >-
        --listen 0.0.0.0:7000 --secret /run/secrets/raftfs --peers n1=n1:7000,n2=n2:7000,n3=n3:7000
        --hard --keep-mount --holder /mnt/holder /mnt/raftfs
    environment: {BIND_AT_MNT: /host/raftfs-nodes/.n1}
    depends_on: {holder1: {condition: service_healthy}}
  n2:
    <<: *node
    environment: {BIND_AT_MNT: /host/raftfs-nodes/.n2}
    depends_on: {holder2: {condition: service_healthy}}
  n3:
    <<: *node
    environment: {BIND_AT_MNT: /host/raftfs-nodes/.n3}
    depends_on: {holder3: {condition: service_healthy}}

  # A holder keeps the mount while the container of its node is stopped or replaced.
  holder1: &holder
    environment: {NODE: n1}
    image: raftfs
    pull_policy: never
    pid: host
    devices: [/dev/fuse]
    cap_add: [SYS_ADMIN, SYS_PTRACE]
    security_opt: [apparmor=unconfined, label=disable]
    network_mode: none
    tmpfs: [/var/lib/raftfs] # in place of the image's volume, which a holder does not use
    volumes: ['/mnt:/mnt:rshared']
    # The link passes through .raftfs, which exists only in a mounted tree. So nothing that uses
    # the link can write to the local disk by mistake. mkdir fails if a dead mount is left.
    entrypoint: >-
      sh -c 'at=/mnt/raftfs-nodes/.$$NODE link=/mnt/raftfs-nodes/$$NODE;
      mkdir -p $$at; mkdir $$at/raftfs 2>/dev/null;
      test -L $$link || ln -sT .$$NODE/raftfs/.raftfs/.. $$link &&
      exec raftfs --hold -f --holder $$at/holder $$at/raftfs'
    healthcheck:
      test: cd /mnt/raftfs-nodes/.$$NODE && test -S holder && grep -q " $$PWD/raftfs " /proc/mounts
      interval: 2s
      start_period: 60s
    restart: unless-stopped
  holder2:
    <<: *holder
    environment: {NODE: n2}
  holder3:
    <<: *holder
    environment: {NODE: n3}
