# Three nodes, each broker and controller in one.
#
#   docker compose up -d --build     clients on this machine: 127.0.0.1:9192,127.0.0.1:9292,127.0.0.1:9392
#   docker compose down              stops them; with -v their data goes too
#
# On a running cluster, `up --build` restarts all nodes at once. To upgrade them one at a time, follow
# docs/operate/docker.md#upgrade-and-roll-back.
#
# Containers of the same network find them at node-1:9092, node-2:9092 and node-3:9092. The nodes require no
# authentication, so their ports are published only on 127.0.0.1. To let other machines in, set OTTLA_HOST_IP to an IP
# address of this machine. All variables: docs/operate/docker.md.
#
# Publishing on ::1 too would fail on hosts without IPv6. The nodes therefore advertise 127.0.0.1 instead of localhost,
# which some clients resolve only to ::1.

x-node: &node
  image: ottla
  # node-1 builds the image. A registry's image of that name would not be ours.
  pull_policy: never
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
  # The same for all nodes: the cluster id and the KRaft voters.
  CLUSTER_ID: ${CLUSTER_ID:-eS0PFeKVQqyUm5wZqnI2Ug}
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@node-1:9093,2@node-2:9093,3@node-3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT
  KAFKA_LOG_DIRS: /var/lib/kafka/data
  # Each broker has a replica of every partition. acks=all needs two replicas, so any one broker may be lost.
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2

services:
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
      KAFKA_LISTENERS: INSIDE://:9092,OUTSIDE://:9192,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: INSIDE://node-1:9092,OUTSIDE://${OTTLA_HOST_IP:-127.0.0.1}:9192
    ports: ["${OTTLA_HOST_IP:-127.0.0.1}:9192:9192"]
    volumes: ["node-1:/var/lib/kafka/data"]

  node-2:
    <<: *node
    environment:
      <<: *options
      KAFKA_NODE_ID: 2
      KAFKA_LISTENERS: INSIDE://:9092,OUTSIDE://:9292,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: INSIDE://node-2:9092,OUTSIDE://${OTTLA_HOST_IP:-127.0.0.1}:9292
    ports: ["${OTTLA_HOST_IP:-127.0.0.1}:9292:9292"]
    volumes: ["node-2:/var/lib/kafka/data"]

  node-3:
    <<: *node
    environment:
      <<: *options
      KAFKA_NODE_ID: 3
      KAFKA_LISTENERS: INSIDE://:9092,OUTSIDE://:9392,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: INSIDE://node-3:9092,OUTSIDE://${OTTLA_HOST_IP:-127.0.0.1}:9392
    ports: ["${OTTLA_HOST_IP:-127.0.0.1}:9392:9392"]
    volumes: ["node-3:/var/lib/kafka/data"]

volumes:
  node-1:
  node-2:
  node-3:
