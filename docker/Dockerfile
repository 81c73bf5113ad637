# SPDX-License-Identifier: Apache-2.0
# One node of raftfs. To build the image, run this in the top directory:
#   docker build -f docker/Dockerfile .
#
# To mount, a container needs --device /dev/fuse and --cap-add SYS_ADMIN, and
# with AppArmor also --security-opt apparmor=unconfined. Without --cap-add
# SYS_PTRACE, its callers are hidden: see raftfs-calls(7).
#
# Each step shows its output only if it fails.

FROM debian:12-slim AS build
WORKDIR /src
COPY packaging/deps.sh packaging/compiler.sh packaging/
RUN echo 'Installing the compiler'; \
    log=$(packaging/deps.sh build deb 2>&1) || { printf '%s\n' "$log"; exit 1; }
COPY . .
# The package is stripped, so debug information would only slow the build.
RUN echo 'Compiling raftfs, which takes a few minutes'; \
    log=$(DEB_BUILD_OPTIONS=noautodbgsym DEB_CFLAGS_STRIP=-g make deb 2>&1) || \
        { printf '%s\n' "$log"; exit 1; }

FROM debian:12-slim
COPY --from=build /src/build/raftfs_*.deb /tmp/
# The pods of the Helm chart serve claims with curl and jq, and their metrics with the exporter.
RUN echo 'Installing raftfs'; \
    log=$(exec 2>&1; apt-get update && \
    apt-get install --yes --no-install-recommends /tmp/raftfs_*.deb \
        curl jq prometheus-node-exporter && \
    rm -rf /tmp/raftfs_*.deb /var/lib/apt/lists/* /var/cache/apt/*.bin && \
    mkdir -p /mnt/raftfs) || { printf '%s\n' "$log"; exit 1; }
EXPOSE 7000
VOLUME /var/lib/raftfs
# The container is healthy when its daemon answers and has a quorum. After a long stop,
# a node may first wait a minute for missing voters.
HEALTHCHECK --interval=5s --timeout=5s --start-period=2m --retries=3 \
    CMD raftfsctl status | grep -q '^quorum: yes$'
# Process 1 is the guard, which restarts a daemon that has crashed. SIGTERM unmounts.
ENTRYPOINT ["raftfs", "-f", "--supervise"]
CMD ["/mnt/raftfs"]
