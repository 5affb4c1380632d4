# In the root of the repository:      docker build --file deploy/Dockerfile --tag stanchion .
# In an unpacked release archive:     docker build --file deploy/Dockerfile --tag stanchion --build-arg BINARY=archive .
ARG BINARY=source
ARG BASE=debian:bookworm-slim

FROM rust:1.95-bookworm AS source
WORKDIR /build
# Build tools of libjpeg-turbo.
RUN apt-get update && apt-get install --yes --no-install-recommends cmake nasm && rm -rf /var/lib/apt/lists/*
COPY . .
# The commit that `stanchion --version` shows.
ARG STANCHION_COMMIT=unknown
# The cache mounts are not part of the image, so the binary is copied to another directory.
RUN --mount=type=cache,target=/usr/local/cargo/registry \
    --mount=type=cache,target=/build/target \
    cargo build --release --locked --package stanchion --features full \
    && install -D target/release/stanchion /out/stanchion \
    && cargo xtask notices --features full > /out/THIRD-PARTY.txt \
    && cp LICENSE /out/

FROM scratch AS archive
COPY stanchion LICENSE THIRD-PARTY.txt /out/

FROM ${BINARY} AS binary

FROM ${BASE} AS certificates
RUN apt-get update && apt-get install --yes --no-install-recommends ca-certificates

FROM ${BASE}
# The image contains the base system, the root certificates and one binary.
COPY --from=certificates /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=binary /out/stanchion /usr/local/bin/stanchion
COPY --from=binary /out/LICENSE /out/THIRD-PARTY.txt /usr/share/doc/stanchion/
# OpenShift and `--user ID` run the container with another user id, which is in group 0.
RUN install -d --owner 10001 --group 0 --mode 775 /var/lib/stanchion

# A numeric id, so that an orchestrator can verify that it is not root.
USER 10001:10001
WORKDIR /var/lib/stanchion
VOLUME /var/lib/stanchion
ENV STANCHION_SERVER__LISTEN=0.0.0.0:8080
EXPOSE 8080
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=5s --start-period=10s --retries=3 \
    CMD ["stanchion", "health", "--pid", "1"]
ENTRYPOINT ["stanchion"]
CMD ["serve"]
