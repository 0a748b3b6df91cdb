# docker build --build-arg MUSTER_COMMIT=$(git rev-parse --short=8 HEAD) --tag muster .
FROM rust:1.95-bookworm AS build
ARG MUSTER_COMMIT
WORKDIR /checkout
COPY . .
# The binary is static, so the jobs that download it from the server need no library.
RUN cargo rustc --locked --release --package muster --bin muster --no-default-features -- -C target-feature=+crt-static

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /checkout/target/release/muster /usr/local/bin/muster
USER 65534
EXPOSE 8080
ENTRYPOINT ["/usr/local/bin/muster", "serve", "--listen", "0.0.0.0:8080"]
