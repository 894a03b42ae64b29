/**
 * Events in a cluster of three Kafka nodes (4.4), and the records that its active controller wrote. The same events
 * must lead to the same records here. Topic a has three replicas, b one, and u two with unclean leader election;
 * min.insync.replicas is 2. Broker epochs are left out, and so are Kafka's records about empty lists of cordoned
 * directories.
 */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { alterPartition } from '#src/controller/partitions/alter-partition.js'
import { electLeaders } from '#src/controller/partitions/elect-leaders.js'
import { alterPartitionReassignments } from '#src/controller/partitions/reassignment.js'
import { createTopics } from '#src/controller/topics/create-topics.js'
import { ResourceType } from '#src/metadata/image.js'
import { asKafkaShowsIt, type Json, ordered, type ShownRecord, withoutStrangers } from './kafka-records.js'
import { directoryOf, TestController } from './support.js'

interface KafkaEvent {
  readonly event: string
  readonly broker?: number
  readonly topic?: string
  readonly partition?: number
  /** The ISR that the leader proposes. */
  readonly isr?: readonly number[]
  /** The broker proves a clean shutdown. */
  readonly clean?: boolean
  readonly records: readonly ShownRecord[]
}

const file = new URL('three-kafka-nodes.jsonl', import.meta.url.replace('/dist/test/', '/test/'))

test('the controller writes the same records as that of three Kafka nodes', () => {
  const controller = new TestController({ options: { 'min.insync.replicas': '2' } })
  const minIsr = { resourceType: ResourceType.BROKER, resourceName: '', name: 'min.insync.replicas', value: '2' }
  controller.append([{ type: 'ConfigRecord', version: 0, value: minIsr }])
  controller.addBrokers(1, 2, 3)
  const lines = readFileSync(file, 'utf8').trimEnd().split('\n')
  for (const [number, line] of lines.entries()) {
    const event = JSON.parse(line) as KafkaEvent
    const from = controller.log.length
    happens(controller, event)
    const written = controller.log.slice(from).map(record => asNoted(controller, asKafkaShowsIt(record)))
    assert.deepEqual(ordered(written), ordered(event.records.map(withoutStrangers)), `${number + 1}: ${event.event}`)
  }
})

function happens(controller: TestController, event: KafkaEvent): void {
  const { broker = 0, topic = '', partition = 0, isr = [], clean = false } = event
  switch (event.event) {
    case 'topics are created':
      return create(controller)
    case 'killed':
      controller.controller.sessions.expire(broker)
      controller.tick()
      return
    case 'registers':
      controller.register(broker, clean ? { previousBrokerEpoch: controller.image.cluster.broker(broker)!.epoch } : {})
      return
    case 'is let in':
      controller.heartbeat(broker)
      return
    case 'wants to stop':
      controller.heartbeat(broker, { wantShutDown: true })
      return
    case 'may stop':
      for (const id of [1, 3]) controller.heartbeat(id)
      controller.heartbeat(broker, { wantShutDown: true })
      return
    case 'preferred leaders are elected':
      controller.run(electLeaders({ electionType: 0, topicPartitions: null, timeoutMs: 1 }))
      return
    case 'partitions are moved':
      return move(controller)
    case 'leader proposes':
      return propose(controller, topic, partition, isr)
    default:
      throw new Error(`what is '${event.event}'?`)
  }
}

function create(controller: TestController): void {
  const topic = (name: string, assignments: readonly number[][], configs: { name: string; value: string }[] = []) => ({
    ...{ name, numPartitions: -1, replicationFactor: -1, configs },
    assignments: assignments.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds })),
  })
  const unclean = [{ name: 'unclean.leader.election.enable', value: 'true' }]
  const topics = [
    topic('a', [
      [1, 2, 3],
      [2, 3, 1],
      [3, 1, 2],
    ]),
    topic('b', [[1], [2], [3]]),
    topic(
      'u',
      [
        [1, 2],
        [2, 3],
        [3, 1],
      ],
      unclean,
    ),
  ]
  controller.run(createTopics({ topics, timeoutMs: 1, validateOnly: false }))
}

function move(controller: TestController): void {
  const b = [
    { partitionIndex: 0, replicas: [2, 3] },
    { partitionIndex: 1, replicas: [3] },
  ]
  const a = [{ partitionIndex: 0, replicas: [3, 2] }]
  const topics = [
    { name: 'b', partitions: b },
    { name: 'a', partitions: a },
  ]
  controller.run(alterPartitionReassignments({ timeoutMs: 1, allowReplicationFactorChange: true, topics }))
}

function propose(controller: TestController, name: string, partitionIndex: number, isr: readonly number[]): void {
  const { cluster, topics } = controller.image
  const topic = topics.byName(name)!
  const { leader, leaderEpoch, partitionEpoch } = topic.partitions[partitionIndex]!
  const epochOf = (id: number): number => cluster.broker(id)!.epoch
  const newIsrWithEpochs = isr.map(brokerId => ({ brokerId, brokerEpoch: epochOf(brokerId) }))
  const proposal = { partitionIndex, leaderEpoch, partitionEpoch, newIsr: [], newIsrWithEpochs, leaderRecoveryState: 0 }
  const asked = [{ topicId: topic.id, partitions: [proposal] }]
  controller.run(alterPartition({ brokerId: leader, brokerEpoch: epochOf(leader), topics: asked }, 3))
}

/** Records in the notation of the recording: names instead of ids, no broker epochs, no details of registrations. */
function asNoted(controller: TestController, record: ShownRecord): Json {
  const { brokerEpoch: _, ...data } = record.data as Record<string, Json>
  if (record.type === 'REGISTER_BROKER_RECORD') return { ...record, data: { brokerId: data.brokerId! } }
  const named = JSON.parse(JSON.stringify(data), (key, value) => {
    if (key === 'topicId') return controller.image.topics.byId(value)!.name
    const owner = [1, 2, 3].find(id => directoryOf(id) === value)
    return owner === undefined ? value : `directory of ${owner}`
  })
  return withoutStrangers({ ...record, data: named })
}
