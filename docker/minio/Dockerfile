# The standard image with the defaults of MinIO's: docker/build --minio.
ARG IMAGE=dstorage
FROM ${IMAGE}
LABEL org.opencontainers.image.description="dstorage with the defaults of MinIO's image"
ENV DEFAULTS_PROFILE=minio
# Root owns the mounts that Docker creates, and the files that MinIO has written.
USER 0:0
WORKDIR /
# Those of MinIO's and Bitnami's images: compose hands on an anonymous volume only at a declared path.
VOLUME /data /bitnami/minio/data
# MinIO's image has no check, so proxies and CI jobs that wait for one must not wait long.
HEALTHCHECK --interval=5s --timeout=10s --start-period=30s --retries=12 \
    CMD ["/usr/bin/dstnode", "health"]
