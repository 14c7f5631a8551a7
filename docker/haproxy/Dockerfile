# HAProxy as Debian packages it, with its configuration from outside (compose/haproxy.cfg).
ARG RUNTIME_IMAGE=docker.io/library/debian:bookworm-slim
FROM ${RUNTIME_IMAGE}
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends haproxy \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/* /var/log/*
USER haproxy
# Existing requests end, new ones go elsewhere; hard-stop-after in the configuration ends the wait.
STOPSIGNAL SIGUSR1
EXPOSE 9443 8405
ENTRYPOINT ["/usr/sbin/haproxy"]
CMD ["-W", "-db", "-f", "/etc/haproxy/haproxy.cfg"]
