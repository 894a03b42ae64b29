# Three nodes with TLS, authentication and ACLs on every listener.
#
#   export ADMIN_PASSWORD=$(openssl rand -hex 16) NODE_PASSWORD=$(openssl rand -hex 16) TOKEN_SECRET=$(openssl rand -hex 32)
#   docker compose -f docker-compose.secure.yml up -d --build
#   docker compose -f docker-compose.secure.yml cp node-1:/etc/kafka/secrets/ca.pem .
#
# Clients on this machine use SASL_SSL at 127.0.0.1:9192,127.0.0.1:9292,127.0.0.1:9392, or mTLS (a client certificate)
# at the ports 9194, 9294 and 9394. The user admin authenticates with PLAIN and creates all other users. The ports
# are published only on 127.0.0.1. To let other machines in, set OTTLA_HOST_IP to an IP address of this machine. See
# docs/operate/docker.md.
#
# On a running cluster, `up --build` restarts all nodes at once. To upgrade them one at a time, follow
# docs/operate/docker.md#upgrade-and-roll-back.

x-image: &image
  image: ottla
  # node-1 builds the image. A registry's image of that name would not be ours.
  pull_policy: never

x-node: &node
  <<: *image
  depends_on:
    certificates:
      condition: service_completed_successfully
  restart: unless-stopped
  stop_grace_period: 30s
  healthcheck:
    test: ["CMD", "ottla", "health"]
    interval: 5s
    timeout: 10s
    retries: 6
    # `up --wait` fails as soon as a node is unhealthy, so this must cover the recovery of its logs. It ends with the
    # first successful check.
    start_period: 10m

x-options: &options
  CLUSTER_ID: ${CLUSTER_ID:-eS0PFeKVQqyUm5wZqnI2Ug}
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@node-1:9093,2@node-2:9093,3@node-3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:SASL_SSL,INSIDE:SASL_SSL,OUTSIDE:SASL_SSL,MUTUAL:SSL
  KAFKA_LOG_DIRS: /var/lib/kafka/data
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2

  # TLS. The certificate with CN=app belongs to User:app.
  KAFKA_SSL_KEYSTORE_TYPE: PEM
  KAFKA_SSL_TRUSTSTORE_TYPE: PEM
  KAFKA_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/ca.pem
  KAFKA_LISTENER_NAME_MUTUAL_SSL_CLIENT_AUTH: required
  KAFKA_SSL_PRINCIPAL_MAPPING_RULES: RULE:^CN=([^,]+)$$/$$1/,DEFAULT

  # The nodes and admin use PLAIN, which works before the cluster has any metadata. Applications use SCRAM.
  # The spare user can log in only while it has a password: docs/operate/docker.md#rotate-the-password-of-the-nodes.
  KAFKA_SASL_ENABLED_MECHANISMS: PLAIN,SCRAM-SHA-512
  KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL: PLAIN
  KAFKA_SASL_MECHANISM_CONTROLLER_PROTOCOL: PLAIN
  KAFKA_LISTENER_NAME_CONTROLLER_SASL_ENABLED_MECHANISMS: PLAIN
  KAFKA_LISTENER_NAME_CONTROLLER_PLAIN_SASL_JAAS_CONFIG: &nodes-and-admin >-
    org.apache.kafka.common.security.plain.PlainLoginModule required
    username="${NODE_USER:-node}" password="${NODE_PASSWORD:?choose a password for the nodes}"
    user_${SPARE_USER:-node2}="${SPARE_PASSWORD:-}"
    user_${NODE_USER:-node}="${NODE_PASSWORD}" user_admin="${ADMIN_PASSWORD}";
  KAFKA_LISTENER_NAME_INSIDE_PLAIN_SASL_JAAS_CONFIG: *nodes-and-admin
  KAFKA_LISTENER_NAME_OUTSIDE_PLAIN_SASL_JAAS_CONFIG: >-
    org.apache.kafka.common.security.plain.PlainLoginModule required
    user_admin="${ADMIN_PASSWORD:?choose a password for the user admin}";
  KAFKA_LISTENER_NAME_INSIDE_SCRAM___SHA___512_SASL_JAAS_CONFIG: &scram >-
    org.apache.kafka.common.security.scram.ScramLoginModule required;
  KAFKA_LISTENER_NAME_OUTSIDE_SCRAM___SHA___512_SASL_JAAS_CONFIG: *scram
  KAFKA_DELEGATION_TOKEN_SECRET_KEY: ${TOKEN_SECRET:?choose a secret for delegation tokens}
  # A changed password stops working on open connections within an hour.
  KAFKA_CONNECTIONS_MAX_REAUTH_MS: 3600000

  # Other users may only do what an ACL allows.
  KAFKA_AUTHORIZER_CLASS_NAME: org.apache.kafka.metadata.authorizer.StandardAuthorizer
  KAFKA_SUPER_USERS: User:node;User:node2;User:admin

services:
  # Creates a CA and the certificates at the first start, and keeps them afterwards. Only this service mounts the volume
  # with all keys. It copies each node's own key to the volume of that node. Arguments go to `ottla certificates`.
  certificates:
    <<: *image
    # The volumes of the nodes belong to root when they are new.
    user: root
    network_mode: none
    entrypoint:
      - bash
      - -euc
      - |
        cd /etc/kafka/secrets
        ottla certificates --out . --client app "$$@"
        nodes=()
        for node in node-1 node-2 node-3; do nodes+=(--node "$$node=$$node,localhost,${OTTLA_HOST_IP:-127.0.0.1}"); done
        # The first command fails if a certificate has expired, or is for another address.
        ottla certificates --out . "$${nodes[@]}" "$$@" 2> /dev/null ||
          ottla certificates --out . "$${nodes[@]}" "$$@" --renew
        umask 077
        for node in node-1 node-2 node-3; do
          for file in ca.pem $$node.pem; do cat $$file > /$$node/$$file; done
        done
        chmod 644 /node-?/ca.pem
        chown 1000:1000 ./* /node-?/*.pem
      - certificates
    healthcheck:
      disable: true
    volumes: ["secrets:/etc/kafka/secrets", "key-1:/node-1", "key-2:/node-2", "key-3:/node-3"]

  node-1:
    <<: *node
    # Only one service builds, because parallel builds of one tag can fail with "already exists".
    build:
      context: .
      args:
        NODE_IMAGE: ${NODE_IMAGE:-node:26-trixie-slim}
    environment:
      <<: *options
      KAFKA_NODE_ID: 1
      KAFKA_LISTENERS: INSIDE://:9092,OUTSIDE://:9192,MUTUAL://:9194,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: >-
        INSIDE://node-1:9092,OUTSIDE://${OTTLA_HOST_IP:-127.0.0.1}:9192,MUTUAL://${OTTLA_HOST_IP:-127.0.0.1}:9194
      KAFKA_SSL_KEYSTORE_LOCATION: /etc/kafka/secrets/node-1.pem
    ports: ["${OTTLA_HOST_IP:-127.0.0.1}:9192:9192", "${OTTLA_HOST_IP:-127.0.0.1}:9194:9194"]
    volumes: ["secure-1:/var/lib/kafka/data", "key-1:/etc/kafka/secrets:ro"]

  node-2:
    <<: *node
    environment:
      <<: *options
      KAFKA_NODE_ID: 2
      KAFKA_LISTENERS: INSIDE://:9092,OUTSIDE://:9292,MUTUAL://:9294,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: >-
        INSIDE://node-2:9092,OUTSIDE://${OTTLA_HOST_IP:-127.0.0.1}:9292,MUTUAL://${OTTLA_HOST_IP:-127.0.0.1}:9294
      KAFKA_SSL_KEYSTORE_LOCATION: /etc/kafka/secrets/node-2.pem
    ports: ["${OTTLA_HOST_IP:-127.0.0.1}:9292:9292", "${OTTLA_HOST_IP:-127.0.0.1}:9294:9294"]
    volumes: ["secure-2:/var/lib/kafka/data", "key-2:/etc/kafka/secrets:ro"]

  node-3:
    <<: *node
    environment:
      <<: *options
      KAFKA_NODE_ID: 3
      KAFKA_LISTENERS: INSIDE://:9092,OUTSIDE://:9392,MUTUAL://:9394,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: >-
        INSIDE://node-3:9092,OUTSIDE://${OTTLA_HOST_IP:-127.0.0.1}:9392,MUTUAL://${OTTLA_HOST_IP:-127.0.0.1}:9394
      KAFKA_SSL_KEYSTORE_LOCATION: /etc/kafka/secrets/node-3.pem
    ports: ["${OTTLA_HOST_IP:-127.0.0.1}:9392:9392", "${OTTLA_HOST_IP:-127.0.0.1}:9394:9394"]
    volumes: ["secure-3:/var/lib/kafka/data", "key-3:/etc/kafka/secrets:ro"]

volumes:
  secrets:
  key-1:
  key-2:
  key-3:
  secure-1:
  secure-2:
  secure-3:
