services:
  kafka:
    image: ottla
    pull_policy: never
    # The broker requires no authentication, so publish its ports only on this machine. OTTLA_HOST_IP opens the Kafka
    # port on another address of this machine. The console stays closed, because its token below is no secret.
    ports:
      - ${OTTLA_HOST_IP:-127.0.0.1}:9092:9092
      - 127.0.0.1:8080:8080
      - 127.0.0.1:8081:8081
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      # Clients on the host and clients in containers reach the broker by different names, so each kind has a listener.
      KAFKA_LISTENERS: HOST://0.0.0.0:9092,DOCKER://0.0.0.0:19092,CONTROLLER://localhost:9093
      KAFKA_ADVERTISED_LISTENERS: HOST://${OTTLA_HOST_IP:-127.0.0.1}:9092,DOCKER://kafka:19092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,DOCKER:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: HOST
      KAFKA_LOG_DIRS: /var/lib/kafka/data
      KAFKA_CONSOLE_LISTENER: 8080
      KAFKA_CONSOLE_TOKEN: only-for-development
      KAFKA_REGISTRY_LISTENER: 8081
      OTTLA_DEV: "true"
      OTTLA_SEED: /seed.yaml
    volumes:
      - ./seed.yaml:/seed.yaml:ro
      - data:/var/lib/kafka/data
    healthcheck:
      test: [CMD, ottla, health]
      interval: 2s
      retries: 15
      start_period: 10m

volumes:
  data:
