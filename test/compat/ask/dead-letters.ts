import { buildBatch } from '#protocol/records/build.js'
import { findShareCoordinator, UNTIL_STATE_LOADED } from './share-state.js'
import { ask, NOW, type Step, untilLed } from './step.js'

const SOURCE = 'poisoned'
const topicId = '$poisoned'
const [BROKER, GROUP] = [4, 32]
const [ACCEPT, RELEASE, REJECT] = [1, 2, 3]
const ENABLED = { name: 'errors.deadletterqueue.group.enable', value: 'true' }

interface Case {
  /** The dead-letter topic, and the id of the group. */
  readonly name: string
  /** Null if the topic does not exist. */
  readonly configs: readonly object[] | null
  readonly copies?: boolean
}

/** Only topics that take their letters: Kafka drops a refused letter, and Ottla keeps it waiting. */
const CASES: readonly Case[] = [
  { name: 'dlq.headers', configs: [ENABLED] },
  { name: 'dlq.copies', configs: [ENABLED], copies: true },
]

function alter(resourceType: number, resourceName: string, values: Readonly<Record<string, string | null>>): Step {
  const configs = Object.entries(values).map(([name, value]) => ({
    name,
    value,
    configOperation: Number(value === null),
  }))
  return ask('IncrementalAlterConfigs', 1, { resources: [{ resourceType, resourceName, configs }] })
}

function create(name: string, numPartitions: number, configs: readonly object[], more?: Step): Step[] {
  const topics = [{ name, numPartitions, replicationFactor: 1, configs }]
  return [ask('CreateTopics', 7, { timeoutMs: 10_000, topics }, more), ...untilLed(name, numPartitions)]
}

/** Rejects offsets 0 and 1 of partition 2, accepts 2, and releases 3 until the delivery limit. */
function caseSteps({ name: groupId, configs, copies = false }: Case): Step[] {
  const on = groupId
  const stored = (fields: object) => ({ groupId, topics: [{ topicId, partitions: [{ partition: 2, ...fields }] }] })
  const session = (shareSessionEpoch: number, acknowledgementBatches: object[] = []) => ({
    groupId,
    memberId: 'AAAAAAAAAAAAAAAAAAAABw',
    shareSessionEpoch,
    topics: [{ topicId, partitions: [{ partitionIndex: 2, acknowledgementBatches }] }],
  })
  const limits = { maxWaitMs: 5000, minBytes: 1, maxRecords: 10, batchSize: 10 }
  const fetch = (epoch: number) => ask('ShareFetch', 2, { ...session(epoch), ...limits }, { on, ignore: ['records'] })
  const acknowledge = (epoch: number, offset: number, type: number) =>
    ask(
      'ShareAcknowledge',
      2,
      session(epoch, [{ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [type] }]),
      { on },
    )
  // Kafka's batches depend on timing unless each record is finished before the next.
  const untilWritten = (until: number) =>
    ask(
      'DescribeShareGroupOffsets',
      1,
      { groups: [{ groupId, topics: [{ topicName: SOURCE, partitions: [2] }] }] },
      { retry: { pointer: '/groups/0/topics/0/partitions/0/lag', until }, ignore: ['startOffset'] },
    )
  const letters = { topic: groupId, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 100_000 }] }
  return [
    alter(GROUP, groupId, {
      'errors.deadletterqueue.topic.name': groupId,
      'errors.deadletterqueue.copy.record.enable': String(copies),
      'share.delivery.count.limit': '2',
    }),
    ...(configs === null ? [] : create(groupId, 2, configs)),
    ask('InitializeShareGroupState', 0, stored({ stateEpoch: 1, startOffset: 0 }), UNTIL_STATE_LOADED),
    fetch(0),
    acknowledge(1, 0, REJECT),
    untilWritten(3),
    acknowledge(2, 1, REJECT),
    untilWritten(2),
    acknowledge(3, 2, ACCEPT),
    acknowledge(4, 3, RELEASE),
    fetch(5),
    acknowledge(6, 3, RELEASE),
    untilWritten(0),
    ask('Fetch', 12, { topics: [letters] }, { about: groupId, batches: true }),
    { close: on },
  ]
}

/** Dead-letter topics of share groups. */
export function deadLetterSteps(): Step[] {
  const headers = [{ key: 'own', value: Buffer.from('header') }]
  const records = [Buffer.from('small'), Buffer.alloc(500, 'x'), Buffer.from('good'), null].map((value, index) => ({
    timestamp: NOW,
    key: Buffer.from(`key ${index}`),
    value,
    headers,
  }))
  const partitionData = [{ index: 2, records: { hex: buildBatch({ records }).toString('hex') } }]
  const autoCreate = (value: string | null) =>
    alter(BROKER, '', { 'errors.deadletterqueue.auto.create.topics.enable': value })
  const created = {
    resourceType: 2,
    resourceName: 'dlq.created',
    configurationKeys: [ENABLED.name, 'message.timestamp.type'],
  }
  const topicNames = [SOURCE, 'dlq.created', ...CASES.map(({ name }) => name)]
  return [
    ...create(SOURCE, 3, [], { save: { poisoned: '/topics/0/topicId' } }),
    ask('Produce', 12, { acks: -1, timeoutMs: 30_000, topicData: [{ name: SOURCE, partitionData }] }),
    findShareCoordinator(),
    ask('FindCoordinator', 3, { key: 'g' }, { retry: { pointer: '/errorCode', until: 0 } }),
    ...CASES.flatMap(caseSteps),
    autoCreate('true'),
    ...caseSteps({ name: 'dlq.created', configs: null }),
    ask('DescribeConfigs', 4, { resources: [created] }),
    autoCreate(null),
    ask('DeleteTopics', 5, { timeoutMs: 10_000, topicNames }, { sort: ['/responses'] }),
  ]
}
