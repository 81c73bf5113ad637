# SPDX-License-Identifier: Apache-2.0
# Three nodes of raftfs, each with its own mount at /mnt/raftfs.
#
#   (umask 077; head -c 32 /dev/urandom | base64 >secret)
#   docker compose up --build --detach        (or docker-compose)
#   docker compose exec n1 sh -c 'echo v >/mnt/raftfs/key'
#   docker compose exec n2 cat /mnt/raftfs/key
#
# The secret lets the nodes found an encrypted cluster; RAFTFS_SECRET may name another
# file. SYS_PTRACE is for some kinds of appends: see raftfs(7), DETAILS.
# With AppArmor, mounting also needs security_opt apparmor:unconfined.

x-node: &node
  image: raftfs
  build:
    context: ..
    dockerfile: docker/Dockerfile
  devices:
    - /dev/fuse
  cap_add:
    - SYS_ADMIN
    - SYS_PTRACE
  networks:
    - raftfs
  secrets:
    - raftfs
  restart: unless-stopped
  stop_grace_period: 15s

services:
  n1:
    <<: *node
    hostname: n1
    command: --id n1 --listen 0.0.0.0:7000 --secret /run/secrets/raftfs --peers n1=n1:7000,n2=n2:7000,n3=n3:7000 /mnt/raftfs
    volumes:
      - n1:/var/lib/raftfs
  n2:
    <<: *node
    hostname: n2
    command: --id n2 --listen 0.0.0.0:7000 --secret /run/secrets/raftfs --peers n1=n1:7000,n2=n2:7000,n3=n3:7000 /mnt/raftfs
    volumes:
      - n2:/var/lib/raftfs
  n3:
    <<: *node
    hostname: n3
    command: --id n3 --listen 0.0.0.0:7000 --secret /run/secrets/raftfs --peers n1=n1:7000,n2=n2:7000,n3=n3:7000 /mnt/raftfs
    volumes:
      - n3:/var/lib/raftfs

networks:
  raftfs:

volumes:
  n1:
  n2:
  n3:

secrets:
  raftfs:
    file: ${RAFTFS_SECRET:-./secret}
