# The image of dstnode, in any of its roles. From the root of the checkout:
#
#   docker build -f docker/Dockerfile -t dstorage .
#   docker build -f docker/Dockerfile -t dstorage --target runtime-prebuilt .
#       with a program built outside in docker/prebuilt/dstnode
#
# Works with BuildKit and with the classic builder. The classic one runs every stage above the one
# it was asked for, which is why the prebuilt stage comes first and does nothing without its program.

# Debian 12 compiles, so that the binary also fits the older systems of packaging/systems.json. Debian 13
# runs it, because its librdkafka can log in to Kafka 4.
ARG BUILD_IMAGE=docker.io/library/swift:6.3-bookworm
ARG RUNTIME_IMAGE=docker.io/library/debian:trixie-slim

# What runs: the shared libraries, a user, a place for the data; no manuals, translations or
# character set converters. curl is for health checks.
FROM ${RUNTIME_IMAGE} AS root
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        ca-certificates curl libargon2-1 libisal2 librdkafka1 libsqlite3-0 libssl3 libstdc++6 zlib1g \
    && groupadd --gid 10001 dstorage \
    && useradd --uid 10001 --gid dstorage --no-create-home --home-dir /var/lib/dstorage \
        --shell /usr/sbin/nologin dstorage \
    # A new volume takes owner and mode from here, and any user must be able to write it. The
    # other paths are where MinIO services usually mount their volume, and those for DATA_PATHS
    # and BACKUP_TARGET.
    && install -d -o dstorage -g dstorage -m 1777 /var/lib/dstorage \
        /data /bitnami/minio/data /export /minio_data /mnt/data /storage /mnt/backups \
        $(seq -f /mnt/disk%g 16) $(seq -f /data%g 16) \
    && ln -s dstnode /usr/bin/minio \
    # As in MinIO's image: `sh -c 'mkdir … && minio server …'` then execs the node, so it gets SIGTERM.
    && ln -sf bash /bin/sh \
    # A certificate mounted at /root/.minio/certs must not go unnoticed.
    && chmod 0711 /root \
    && find /usr/share/doc -type f ! -name copyright -delete \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/* /var/cache/debconf/*-old /var/log/* \
        /usr/share/man/* /usr/share/info/* /usr/share/locale/* /usr/share/groff/* \
        /usr/lib/*/gconv/* /usr/share/zoneinfo/right /var/lib/dpkg/info/*.symbols
COPY docker/bin/ /usr/bin/
RUN chmod 0755 /usr/bin/docker-entrypoint.sh /usr/bin/mc

# As one layer: what was removed takes no room.
FROM scratch AS runtime-base
COPY --from=root / /
LABEL org.opencontainers.image.title="dstorage" \
    org.opencontainers.image.description="A distributed object store that speaks S3"
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    DEFAULT_NODE_TYPE=all \
    DATA_PATH=/var/lib/dstorage \
    LISTEN_ADDRESS=0.0.0.0:9000 \
    LOG_FORMAT=json
USER 10001:10001
WORKDIR /var/lib/dstorage
EXPOSE 9000
# Graceful: leadership is handed over, writes under way end. Give it 30 s.
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=30s --timeout=10s --start-period=30s --retries=3 \
    CMD ["/usr/bin/dstnode", "health"]
ENTRYPOINT ["/usr/bin/docker-entrypoint.sh"]
CMD ["start"]

# With a program built outside. TARGETARCH is only set by BuildKit, which comes here only if asked.
FROM runtime-base AS runtime-prebuilt
ARG TARGETARCH
ARG VERSION=unknown
ARG REVISION=unknown
LABEL org.opencontainers.image.version="${VERSION}" \
    org.opencontainers.image.revision="${REVISION}"
COPY docker/prebuilt/ /usr/bin/
RUN [ -x /usr/bin/dstnode ] || [ -z "$TARGETARCH" ] \
    || { echo "no program in docker/prebuilt/dstnode: run docker/build --prebuilt" >&2; exit 1; }

# The same build as on a host. A change to the sources compiles the dependencies again: to iterate,
# use docker/build --prebuilt.
FROM ${BUILD_IMAGE} AS build
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        libc-ares-dev libisal-dev librdkafka-dev libsqlite3-dev libssl-dev libxxhash-dev pkg-config zlib1g-dev \
    && rm -rf /var/lib/apt/lists/*
WORKDIR /build
COPY Package.swift ./
COPY scripts/lib.sh scripts/
COPY Sources Sources
ARG REVISION=unknown
RUN DST_WITHOUT_TESTS=1 bash -c \
        '. scripts/lib.sh && DST_COMMIT=$REVISION compile_optimized --product dstnode --jobs $(jobs_for_memory)' \
    && strip -o /usr/bin/dstnode .build/release/dstnode \
    && rm -rf .build /root/.cache

FROM runtime-base AS runtime
ARG VERSION=unknown
ARG REVISION=unknown
LABEL org.opencontainers.image.version="${VERSION}" \
    org.opencontainers.image.revision="${REVISION}"
COPY --from=build /usr/bin/dstnode /usr/bin/dstnode
# Fails the build if the runtime image lacks a shared library.
RUN ["/usr/bin/dstnode", "--version"]
