# docker build --file deploy/Dockerfile --tag stanchion .      (in the root of the repository)

FROM rust:1.95-bookworm AS build
WORKDIR /build
# Build tools of libjpeg-turbo.
RUN apt-get update && apt-get install --yes --no-install-recommends cmake nasm && rm -rf /var/lib/apt/lists/*
COPY . .
# The cache mounts are not part of the image, so the binary is copied to another directory.
RUN --mount=type=cache,target=/usr/local/cargo/registry \
    --mount=type=cache,target=/build/target \
    cargo build --profile dist --locked --package stanchion --features full \
    && install -D target/dist/stanchion /out/stanchion \
    && cargo xtask notices --features full > /out/THIRD-PARTY.txt \
    && install -d --owner 10001 --group 10001 /out/data

FROM debian:bookworm-slim
# The image contains the base system, the root certificates and one binary.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /out/stanchion /usr/local/bin/stanchion
COPY --from=build --chown=10001:10001 /out/data /var/lib/stanchion
COPY --from=build /out/THIRD-PARTY.txt /usr/share/doc/stanchion/THIRD-PARTY.txt
COPY LICENSE /usr/share/doc/stanchion/LICENSE

# A numeric id, so that an orchestrator can verify that it is not root.
USER 10001:10001
WORKDIR /var/lib/stanchion
VOLUME /var/lib/stanchion
ENV STANCHION_SERVER__LISTEN=0.0.0.0:8080
EXPOSE 8080
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=3s --start-period=10s --retries=3 \
    CMD ["stanchion", "health"]
ENTRYPOINT ["stanchion"]
CMD ["serve"]
