# A node of Ottla, configured as the apache/kafka image is: docs/operate/docker.md.
#
#   docker build -t ottla .
#   docker run -p 127.0.0.1:9092:9092 ottla
#
# NODE_IMAGE: any Debian or Ubuntu image with Node.js 26.1 or newer and npm. The final image gets only the programs it
# needs from there, and the libraries they load, so it is little more than Node.js itself.
ARG NODE_IMAGE=node:26-trixie-slim

FROM ${NODE_IMAGE} AS build
WORKDIR /opt/ottla
# Packages change less often than sources, so their layer comes first.
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY build.mjs tsconfig.json tsconfig.package.json rolldown.config.mjs LICENSE README.md ./
COPY protocol protocol
COPY storage storage
COPY src src
COPY web web
RUN npm run bundle && npm prune --omit=dev --ignore-scripts --no-audit --no-fund
RUN node dist/src/cli/packaging/make-image-sbom.js
COPY config config
COPY docker docker

# The file system of the final image. Native modules load libraries that Node.js itself does not.
RUN set -e; \
    bash docker/add-programs /image "$(command -v node)"; \
    find node_modules -name '*.node' -exec ldd {} ';' 2> /dev/null | sed -n 's|.* => \(/[^ ]*\).*|\1|p' | sort -u \
      | xargs -r cp -L --parents -t /image; \
    mkdir -p /image/opt/ottla/dist /image/tmp; \
    chmod 1777 /image/tmp; \
    cp -R package.json LICENSE README.md config node_modules /image/opt/ottla/; \
    cp -R dist/bundle /image/opt/ottla/dist/; \
    chmod 755 /image/opt/ottla/dist/bundle/main.*js; \
    ln -s /opt/ottla/dist/bundle/main.cjs /image/usr/local/bin/ottla; \
    chmod -R a+rX /image

FROM scratch
COPY --from=build /image /
# With OTTLA_IN_CONTAINER, `ottla start` opens its client listener on all interfaces, as `docker-start` does.
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    NODE_ENV=production \
    OTTLA_IN_CONTAINER=true \
    HOME=/home/ottla
# Folders have the owners and modes of the apache/kafka image, and a new volume inherits them. Group 0 may write, because
# OpenShift runs a container with that group and an arbitrary user id. Every user may use the data folders.
# Testcontainers edits the scripts in /etc/confluent.
RUN ["sh", "-ec", "\
    mkdir -p /home/appuser /etc/kafka/secrets /mnt/shared/config /usr/logs /var/lib/kafka/data; \
    chown -hR appuser:appuser /home/appuser /etc/confluent /mnt/shared/config /opt/kafka /usr/logs; \
    chown -hR appuser:root /home/ottla /etc/kafka /var/lib/kafka; \
    chmod 775 /home/ottla /etc/kafka /etc/kafka/secrets /var/lib/kafka; \
    chmod 1777 /var/lib/kafka/data; \
    mkdir -p -m 700 /root; \
    mkdir -p -m 1777 /tmp/kraft-combined-logs /tmp/kafka-logs /bitnami/kafka /var/lib/ottla; \
    chown appuser:appuser /tmp/kraft-combined-logs /tmp/kafka-logs"]
# The build fails here if the base image's Node.js needs files that were not copied.
RUN ["node", "-e", "os.userInfo(); new Intl.DateTimeFormat(); new Headers()"]
USER 1000:1000
WORKDIR /home/ottla
# 9404 (HTTP) is left out, so that `docker run -P` does not publish it and tools do not wait for it if it is off.
EXPOSE 9092
VOLUME ["/etc/kafka/secrets", "/mnt/shared/config", "/var/lib/kafka/data"]
STOPSIGNAL SIGTERM
# The start period covers the recovery of the logs, because Compose gives up on an unhealthy node, and Swarm replaces it.
HEALTHCHECK --interval=10s --timeout=10s --start-period=10m --retries=3 CMD ["ottla", "health"]
# The entry point replaces itself with Node.js, so that process 1 receives SIGTERM and shuts the node down.
ENTRYPOINT ["entrypoint"]
CMD ["docker-start"]
