/**
 * What the Kafka modules of Testcontainers for Python (4.16) and Go (0.45) ask of an image: the variables that they
 * set, the steps of the script that they copy into it, and the log line that they wait for.
 */

export interface Place {
  /** The image's /etc/confluent/docker. */
  readonly scripts: string
  /** The host of the inter-broker listener, as a word of the shell. */
  readonly host: string
  readonly ports: { readonly client: number; readonly broker: number; readonly controller: number }
}

export interface TestcontainersStart {
  readonly variables: Readonly<Record<string, string>>
  readonly shell: 'sh' | 'bash'
  readonly steps: readonly string[]
  readonly awaited: RegExp
}

export const TESTCONTAINERS_MODULES = ['Python', 'Python with KRaft', 'Go'] as const

/** The modules listen on all interfaces. These listeners stay on loopback. */
export function testcontainersStart(
  module: (typeof TESTCONTAINERS_MODULES)[number],
  { scripts, host, ports }: Place,
): TestcontainersStart {
  const common = {
    KAFKA_BROKER_ID: '1',
    KAFKA_LISTENERS: `PLAINTEXT://127.0.0.1:${ports.client},BROKER://127.0.0.1:${ports.broker}`,
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
    KAFKA_INTER_BROKER_LISTENER_NAME: 'BROKER',
    KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '1',
    KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: '1',
    KAFKA_LOG_FLUSH_INTERVAL_MESSAGES: '10000000',
    KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0',
  }
  const kraft = {
    ...common,
    KAFKA_NODE_ID: '1',
    KAFKA_PROCESS_ROLES: 'broker,controller',
    KAFKA_LISTENERS: `${common.KAFKA_LISTENERS},CONTROLLER://127.0.0.1:${ports.controller}`,
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: `${common.KAFKA_LISTENER_SECURITY_PROTOCOL_MAP},CONTROLLER:PLAINTEXT`,
    KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
    KAFKA_CONTROLLER_QUORUM_VOTERS: `1@localhost:${ports.controller}`,
  }
  const advertised = `PLAINTEXT://127.0.0.1:${ports.client},BROKER://${host}:${ports.broker}`
  const formatting = (id: string) => [
    `sed -i /KAFKA_ZOOKEEPER_CONNECT/d ${scripts}/configure`,
    `echo 'kafka-storage format --ignore-formatted -t ${id} -c /etc/kafka/kafka.properties' >> ${scripts}/configure`,
  ]
  const launching = [
    `export KAFKA_ADVERTISED_LISTENERS=${advertised}`,
    `. ${scripts}/bash-config`,
    `${scripts}/configure`,
    `${scripts}/launch`,
  ]

  if (module === 'Python') {
    const zooKeeper = [
      'echo clientPort=2181 > zookeeper.properties',
      'zookeeper-server-start zookeeper.properties &',
      'export KAFKA_ZOOKEEPER_CONNECT=localhost:2181',
    ]
    const awaited = /\[KafkaServer id=\d+\] started/
    return { variables: common, shell: 'sh', steps: [...zooKeeper, ...launching], awaited }
  }
  if (module === 'Python with KRaft') {
    const variables = { ...kraft, CLUSTER_ID: 'MkU3OEVBNTcwNTJENDM2Qk' }
    const steps = [...formatting(variables.CLUSTER_ID), ...launching]
    return { variables, shell: 'sh', steps, awaited: /Kafka Server started/ }
  }
  const variables = {
    ...kraft,
    KAFKA_REST_BOOTSTRAP_SERVERS: kraft.KAFKA_LISTENERS,
    KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: '1',
    KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: '1',
    KAFKA_LOG_FLUSH_INTERVAL_MESSAGES: '9223372036854775807',
  }
  const steps = [...formatting('"$(kafka-storage random-uuid)"'), `echo > ${scripts}/ensure`, ...launching]
  return { variables, shell: 'bash', steps, awaited: /Transitioning from RECOVERY to RUNNING/ }
}
