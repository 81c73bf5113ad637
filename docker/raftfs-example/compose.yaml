# SPDX-License-Identifier: Apache-2.0
# Three nodes of raftfs on one machine, which serve a volume to two applications.
#
#   docker compose up --detach        (or docker-compose)
#   docker compose exec app1 sh -c 'echo v >/data/key'
#   docker compose exec app2 cat /data/key
#   docker compose down --volumes
#
# Node N has the tree at /mnt/raftfs-example/nN/tree on the machine. Its holder keeps that mount
# while the node's container is stopped or replaced. See docker/README.md.

x-build: &build
  context: ../..
  dockerfile: docker/Dockerfile

x-mounter: &mounter
  pull_policy: never
  pid: host # the kernel names callers by the process IDs of whoever mounted
  devices: [/dev/fuse]
  cap_add: [SYS_ADMIN, SYS_PTRACE]
  security_opt: ['apparmor=unconfined'] # Docker's profile forbids mounting
  restart: unless-stopped

# The holders have the same image under another name, so a new image for the nodes spares them.
x-holder: &holder
  <<: *mounter
  image: raftfs-holder
  volumes: ['/mnt:/mnt:rshared']
  network_mode: none
  # Without the tree, the link `volumes` leads nowhere, so no application can start on the disk.
  entrypoint: >-
    sh -c 'mkdir -p $$AT; mkdir $$AT/tree 2>/dev/null;
    test -L $$AT/volumes || ln -sT tree/volumes $$AT/volumes &&
    exec raftfs --hold -f --holder $$AT/holder $$AT/tree'
  healthcheck:
    test: test -S $$AT/holder && grep -q " $$AT/tree " /proc/self/mountinfo
    interval: 2s

x-node: &node
  <<: *mounter
  image: raftfs-node
  entrypoint: >-
    raftfs -f --supervise --keep-mount --hard --secret /secret/secret --listen 0.0.0.0:7000
    --peers n1=n1:7000,n2=n2:7000,n3=n3:7000
  stop_grace_period: 15s
  healthcheck:
    test: "raftfsctl status | grep -qx 'quorum: yes'"
    interval: 2s
    start_period: 2m # after a long stop, a node may wait a minute for missing voters

x-application: &application
  image: debian:12-slim
  command: sh -c 'trap exit TERM; while :; do sleep 1; done'
  network_mode: none
  restart: unless-stopped
  labels: [raftfs.start] # for the starter

services:
  secret: # makes the secret with which the nodes found an encrypted cluster, and exits
    image: raftfs-node
    build: *build
    pull_policy: never
    network_mode: none
    entrypoint: sh -c 'test -e /secret/secret || raftfsctl secret /secret/secret'
    volumes: ['secret:/secret']

  holder1:
    <<: *holder
    build: *build
    environment: {AT: /mnt/raftfs-example/n1}
  holder2:
    <<: *holder
    environment: {AT: /mnt/raftfs-example/n2}
  holder3:
    <<: *holder
    environment: {AT: /mnt/raftfs-example/n3}

  n1:
    <<: *node
    hostname: n1
    command: --holder /mnt/raftfs-example/n1/holder /mnt/raftfs-example/n1/tree
    volumes: ['/mnt:/mnt:rshared', 'n1:/var/lib/raftfs', 'secret:/secret:ro']
    depends_on:
      holder1: {condition: service_healthy}
      secret: {condition: service_completed_successfully}
  n2:
    <<: *node
    hostname: n2
    command: --holder /mnt/raftfs-example/n2/holder /mnt/raftfs-example/n2/tree
    volumes: ['/mnt:/mnt:rshared', 'n2:/var/lib/raftfs', 'secret:/secret:ro']
    depends_on:
      holder2: {condition: service_healthy}
      secret: {condition: service_completed_successfully}
  n3:
    <<: *node
    hostname: n3
    command: --holder /mnt/raftfs-example/n3/holder /mnt/raftfs-example/n3/tree
    volumes: ['/mnt:/mnt:rshared', 'n3:/var/lib/raftfs', 'secret:/secret:ro']
    depends_on:
      holder3: {condition: service_healthy}
      secret: {condition: service_completed_successfully}

  setup: # makes the directory of the volumes in the tree, and exits
    image: raftfs-node
    pull_policy: never
    network_mode: none
    entrypoint: sh -c 'cd /mnt/raftfs-example/n1/tree && test -e .raftfs && mkdir -p volumes'
    volumes: ['/mnt:/mnt:rslave']
    depends_on:
      n1: {condition: service_healthy}
      n2: {condition: service_healthy}
      n3: {condition: service_healthy}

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

  app1:
    <<: *application
    volumes: ['/mnt/raftfs-example/n1/volumes/app:/data']
    depends_on:
      setup: {condition: service_completed_successfully}
  app2:
    <<: *application
    volumes: ['/mnt/raftfs-example/n2/volumes/app:/data']
    depends_on:
      setup: {condition: service_completed_successfully}

volumes:
  secret:
  n1:
  n2:
  n3:
