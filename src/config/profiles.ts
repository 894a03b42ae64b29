/**
 * The defaults of `ottla start` without a properties file: one node that is both broker and controller, with the ports
 * of the apache/kafka image, but on loopback. The command adds the data directory. With a properties file, these
 * defaults do not apply, so the file must set all required options, as in Kafka.
 */
export const singleNodeProfile: Readonly<Record<string, string>> = {
  'process.roles': 'broker,controller',
  'node.id': '1',
  'controller.quorum.voters': '1@localhost:9093',
  listeners: 'PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093',
  'advertised.listeners': 'PLAINTEXT://localhost:9092',
  'inter.broker.listener.name': 'PLAINTEXT',
  'controller.listener.names': 'CONTROLLER',
  'listener.security.protocol.map':
    'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL',
}

/** The default node of the container image. Its clients come from outside the container, through a published port. */
export const imageProfile: Readonly<Record<string, string>> = {
  ...singleNodeProfile,
  listeners: 'PLAINTEXT://:9092,CONTROLLER://localhost:9093',
}

/** Shortens the waits of clients in tests and with `--dev`. See docs/testing/speed.md. */
export const noWaitingProfile: Readonly<Record<string, string>> = {
  'consumer.fetch.max.wait.ms': '100',
  'group.disconnect.timeout.ms': '500',
  'group.fast.rebalance.enable': 'true',
  'transaction.fast.restart.enable': 'true',
}

/**
 * A broker inside a test. It listens on free ports of this machine, does not wait for more group members, creates few
 * partitions for internal topics, and writes nothing while it is idle.
 */
export const embeddedProfile: Readonly<Record<string, string>> = {
  'process.roles': 'broker,controller',
  'node.id': '1',
  'controller.quorum.voters': '1@127.0.0.1:0',
  listeners: 'PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0',
  'inter.broker.listener.name': 'PLAINTEXT',
  'controller.listener.names': 'CONTROLLER',
  'default.replication.factor': '1',
  'offsets.topic.replication.factor': '1',
  'offsets.topic.num.partitions': '4',
  'share.coordinator.state.topic.replication.factor': '1',
  'share.coordinator.state.topic.num.partitions': '4',
  'share.coordinator.state.topic.min.isr': '1',
  'transaction.state.log.replication.factor': '1',
  'transaction.state.log.num.partitions': '4',
  'transaction.state.log.min.isr': '1',
  'group.initial.rebalance.delay.ms': '0',
  'group.streams.initial.rebalance.delay.ms': '0',
  'metadata.max.idle.interval.ms': '0',
  'log.dir.io.mode': 'inline',
  'log.scrub.bytes.per.second': '0',
  'clock.skew.max.ms': '-1',
  ...noWaitingProfile,
}

/** The defaults of a node in an embedded cluster. `replicas` is the replication factor of all new topics. */
export function clusterProfile(replicas: number): Readonly<Record<string, string>> {
  const { 'controller.quorum.voters': _, ...profile } = embeddedProfile
  const minInsyncReplicas = String(Math.max(1, replicas - 1))
  return {
    ...profile,
    // A test must see what an isolated broker does to its program on Kafka.
    'sick.broker.timeout.ms': '0',
    'default.replication.factor': String(replicas),
    'offsets.topic.replication.factor': String(replicas),
    'share.coordinator.state.topic.replication.factor': String(replicas),
    'share.coordinator.state.topic.min.isr': minInsyncReplicas,
    'transaction.state.log.replication.factor': String(replicas),
    'transaction.state.log.min.isr': minInsyncReplicas,
  }
}
