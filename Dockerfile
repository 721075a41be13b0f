# Build: docker build -t hedgerow .
FROM oven/bun:1.5.0 AS build
WORKDIR /app
COPY package.json bun.lock bunfig.toml ./
RUN bun install --frozen-lockfile --production
COPY LICENSE tsconfig.json ./
COPY scripts/build.ts scripts/bun.ts scripts/compile.ts scripts/
COPY scripts/release scripts/release
COPY src src
RUN bun scripts/build.ts --licenses && mkdir /data

# This base image has glibc, CA certificates and time zones, but no shell.
FROM gcr.io/distroless/base-debian13:nonroot
LABEL org.opencontainers.image.title="hedgerow" \
      org.opencontainers.image.description="Locks, semaphores, schedules, keys, messages and a leader for the pods of a service, on PostgreSQL, Cloud Spanner or SQLite" \
      org.opencontainers.image.licenses="MIT AND Apache-2.0 AND BSD-2-Clause AND BSD-3-Clause AND LGPL-2.0-or-later AND LGPL-2.1-only AND LicenseRef-THIRD-PARTY-LICENSES"
COPY --from=build /app/dist/hedgerow /hedgerow
# The binary contains Bun and packages from npm. The base has its own notices in /usr/share/doc.
COPY --from=build /app/dist/licenses /licenses
# Hedgerow writes only to /data, so the root file system can be read-only.
COPY --from=build --chown=65532:65532 /data /data
WORKDIR /data
VOLUME /data
USER 65532:65532
EXPOSE 8080 9090
ENTRYPOINT ["/hedgerow"]
CMD ["serve"]
