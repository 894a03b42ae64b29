import { atLeast, int, long, oneOfIgnoringCase, short, string } from '../option.js'

const OWN = { internal: true } as const

export const COMPATIBILITY_LEVELS = [
  'NONE',
  'BACKWARD',
  'BACKWARD_TRANSITIVE',
  'FORWARD',
  'FORWARD_TRANSITIVE',
  'FULL',
  'FULL_TRANSITIVE',
] as const

export const registryOptions = {
  'registry.listener': string(
    null,
    'Address of the schema registry: a port on loopback, host:port, or :port for every interface. Empty turns it ' +
      'off. Not in Kafka.',
    OWN,
  ),
  'registry.topic': string('_schemas', 'The topic that stores the schemas. Not in Kafka.', {
    ...OWN,
    rule: { rule: 'non-empty' },
  }),
  'registry.topic.replication.factor': short(
    null,
    'Replication factor of a new schemas topic; by default that of __consumer_offsets. Nothing can be ' +
      'registered until the cluster has as many brokers as are set here. Not in Kafka.',
    { ...OWN, rule: atLeast(1) },
  ),
  'registry.compatibility.level': string(
    'BACKWARD',
    'Compatibility level of schemas, until one is set through the API of the registry. Not in Kafka.',
    { ...OWN, rule: oneOfIgnoringCase(COMPATIBILITY_LEVELS) },
  ),
  'registry.max.bytes': long(
    256 * 1024 * 1024,
    'Memory for stored schemas and their settings. Above it, the registry refuses additions. Not in Kafka.',
    { ...OWN, rule: atLeast(1) },
  ),
  'registry.timeout.ms': int(30_000, 'How long a request to the registry waits for the schemas topic. Not in Kafka.', {
    ...OWN,
    rule: atLeast(1),
  }),
}
