# SPDX-License-Identifier: Apache-2.0
# Builds the playground on any system that has Docker. Run this in the top directory:
#   docker build -t raftfs-playground -f docs/playground/Dockerfile .
#   docker run --rm raftfs-playground >playground.html

FROM debian:12-slim AS build
WORKDIR /src
COPY packaging/deps.sh packaging/compiler.sh packaging/
RUN packaging/deps.sh playground
COPY . .
# .dockerignore leaves out tests/tests.mk, which would include the second file.
RUN make --jobs="$(nproc)" -f Makefile -f docs/playground/playground.mk build/playground/index.html

# The container prints the page, because `docker build --output` would need BuildKit.
FROM debian:12-slim
COPY --from=build /src/build/playground/index.html /
CMD ["cat", "/index.html"]
