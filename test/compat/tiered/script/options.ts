import { ask, type Step } from '../../ask/step.js'
import { alter, BROKER, configsOf, type Options, repeatStep, TOPIC, Topic } from './topic.js'

export const METADATA_TOPIC = '__remote_log_metadata'

/** Options of a tiered topic, valid and invalid. */
const TOPIC_CASES: readonly Options[] = [
  {},
  { 'remote.storage.enable': 'maybe' },
  { 'cleanup.policy': 'compact' },
  { 'cleanup.policy': 'compact,delete' },
  { 'cleanup.policy': 'delete,delete' },
  { 'cleanup.policy': '' },
  { 'local.retention.ms': -3 },
  { 'local.retention.ms': -1 },
  { 'local.retention.ms': -1, 'retention.ms': -1 },
  { 'local.retention.ms': 1000, 'retention.ms': 1000 },
  { 'local.retention.ms': 1001, 'retention.ms': 1000 },
  { 'local.retention.ms': 30 * 24 * 3_600_000 },
  { 'local.retention.bytes': -3 },
  { 'local.retention.bytes': -1 },
  { 'local.retention.bytes': -1, 'retention.bytes': 1000 },
  { 'local.retention.bytes': 1001, 'retention.bytes': 1000 },
  { 'local.retention.bytes': 0, 'retention.bytes': 0 },
  { 'local.retention.bytes': 2, 'retention.bytes': 1, 'local.retention.ms': 2, 'retention.ms': 1 },
  { 'remote.copy.lag.ms': -2 },
  { 'remote.copy.lag.ms': -1 },
  { 'remote.copy.lag.ms': 1000, 'local.retention.ms': 1000 },
  { 'remote.copy.lag.ms': 1001, 'local.retention.ms': 1000 },
  { 'remote.copy.lag.ms': 1001, 'retention.ms': 1000 },
  { 'remote.copy.lag.ms': 1001, 'retention.ms': -1 },
  { 'remote.copy.lag.bytes': -2 },
  { 'remote.copy.lag.bytes': 1001 },
  { 'remote.copy.lag.bytes': 1001, 'local.retention.bytes': 1000 },
  { 'remote.copy.lag.bytes': 1001, 'retention.bytes': 1000 },
  { 'remote.log.copy.disable': true },
  { 'remote.log.copy.disable': true, 'local.retention.ms': 1000 },
  { 'remote.log.copy.disable': true, 'local.retention.ms': 1000, 'retention.ms': 1000 },
  { 'remote.log.copy.disable': true, 'local.retention.bytes': 1000 },
  { 'remote.storage.enable': false },
  { 'remote.storage.enable': false, 'remote.log.delete.on.disable': true },
  { 'remote.storage.enable': false, 'local.retention.ms': 1001, 'retention.ms': 1000 },
]

const BROKER_CASES: readonly Options[] = [
  { 'remote.log.storage.system.enable': false },
  { 'remote.log.manager.task.interval.ms': 1000 },
  { 'remote.log.reader.max.pending.tasks': 10 },
  { 'remote.log.metadata.custom.metadata.max.bytes': 10 },
  ...['copier', 'expiration', 'follower'].flatMap(pool =>
    [0, 4, 5, 21].map(size => ({ [`remote.log.manager.${pool}.thread.pool.size`]: size })),
  ),
  ...[0, 4, 20, 21].map(threads => ({ 'remote.log.reader.threads': threads })),
  ...[
    'remote.fetch.max.wait.ms',
    'remote.list.offsets.request.timeout.ms',
    'remote.log.index.file.cache.total.size.bytes',
    'remote.log.manager.copy.max.bytes.per.second',
    'remote.log.manager.fetch.max.bytes.per.second',
  ].flatMap(name => [{ [name]: 0 }, { [name]: 1_000_000 }]),
  { 'follower.fetch.last.tiered.offset.enable': true },
  { 'follower.fetch.last.tiered.offset.enable': 'maybe' },
  { 'log.local.retention.ms': -3 },
  { 'log.local.retention.ms': -1 },
  { 'log.local.retention.ms': 1000 },
  { 'log.local.retention.ms': 1001, 'log.retention.ms': 1000 },
  { 'log.local.retention.bytes': -1, 'log.retention.bytes': 1000 },
  { 'log.local.retention.bytes': 1001, 'log.retention.bytes': 1000 },
  { 'log.remote.copy.lag.ms': -2 },
  { 'log.remote.copy.lag.ms': 1001, 'log.local.retention.ms': 1000 },
  { 'log.remote.copy.lag.bytes': 1001, 'log.local.retention.bytes': 1000 },
]

function describe(resourceType: number, resourceName: string, configurationKeys: readonly string[] | null): Step {
  const request = { resources: [{ resourceType, resourceName, configurationKeys }], includeSynonyms: true }
  return ask('DescribeConfigs', 4, request, { about: resourceName, ignore: ['documentation'], sort: ['configs'] })
}

function validateCreation(options: Options): Step {
  const configs = configsOf({ 'remote.storage.enable': true, ...options })
  const topics = [{ name: 'validated', numPartitions: 1, replicationFactor: 1, configs }]
  return ask('CreateTopics', 4, { timeoutMs: 10_000, validateOnly: true, topics })
}

/** The description of the metadata topic, and the validation of options. */
export function optionSteps(): Step[] {
  const metadata = ask('Metadata', 12, { topics: [{ name: METADATA_TOPIC }], allowAutoTopicCreation: false })
  const topic = new Topic('options')
  const brokerOptions = [...new Set(BROKER_CASES.flatMap(Object.keys))]
  const resources = [{ resourceType: TOPIC, resourceName: topic.name, configs: [] }]
  return [
    repeatStep(metadata, '/topics/0/partitions/2/leaderId', 1),
    ask('DescribeTopicPartitions', 0, { topics: [{ name: METADATA_TOPIC }] }),
    ...['cleanup.policy', 'retention.ms', 'remote.storage.enable', 'min.insync.replicas'].map(name =>
      describe(TOPIC, METADATA_TOPIC, [name]),
    ),
    describe(TOPIC, METADATA_TOPIC, ['flush.messages']),
    describe(TOPIC, METADATA_TOPIC, ['unclean.leader.election.enable']),
    ...TOPIC_CASES.map(validateCreation),
    ...topic.create(),
    describe(TOPIC, topic.name, null),
    ...topic.offsets('an empty log'),
    topic.fetch(0),
    ...TOPIC_CASES.map(options => alter(TOPIC, topic.name, options, true)),
    alter(TOPIC, topic.name, { 'remote.storage.enable': null }, true),
    ask('AlterConfigs', 2, { resources, validateOnly: true }, { about: 'all options are deleted' }),
    ...brokerOptions.map(name => describe(BROKER, '1', [name])),
    ...BROKER_CASES.flatMap(options => ['1', ''].map(broker => alter(BROKER, broker, options, true))),
    // The defaults of the brokers count as values of a topic.
    alter(BROKER, '', { 'log.local.retention.ms': 6 * 24 * 3_600_000 }),
    describe(TOPIC, topic.name, ['local.retention.ms']),
    validateCreation({ 'retention.ms': 1000 }),
    validateCreation({ 'remote.log.copy.disable': true }),
    alter(BROKER, '', { 'log.local.retention.ms': null }),
  ]
}
