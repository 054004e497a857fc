# From the repository root: docker build -f deploy/Dockerfile -t quorate:0.7.0 .
# `cargo xtask image` makes the same image without a registry.
FROM rust:1.100-bookworm AS build
RUN apt-get update && apt-get install --yes --no-install-recommends busybox ca-certificates
WORKDIR /source
COPY . .
RUN cargo build --locked --profile dist --package quorate --package quorate-ctl
RUN cargo xtask notices >target/notices
RUN sh deploy/image/assemble.sh target/dist target/notices /image && chown 65532:65532 /image/var/lib/quorate /image/var/backups/quorate

FROM scratch
COPY --from=build /image /
# No USER: a member drops root privileges itself, unless its data or keys need root (docs/reference/image.md).
ENV PATH=/usr/local/bin:/bin ETCD_ADMIN_SOCKET=/dev/shm/quorate.sock QUORATE_UID=65532
WORKDIR /
EXPOSE 2379 2380 2381 4100
HEALTHCHECK --interval=5s --timeout=10s --start-period=60s --retries=3 CMD ["/usr/local/bin/healthcheck"]
CMD ["/usr/local/bin/boot"]
