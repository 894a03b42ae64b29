import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DeleteRecords } from '#protocol/messages/delete-records.js'
import { DescribeProducers } from '#protocol/messages/describe-producers.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { Produce } from '#protocol/messages/produce.js'
import type { Broker } from '#src/broker/create-broker.js'
import { startBroker } from '#src/index.js'
import { applySeed, type SeedTimeouts } from '#src/testing/controls/seed/apply-seed.js'
import { parseSeedFile } from '#src/testing/controls/seed/seed-file.js'
import { succeeds } from '../../../../support/assertions/outcomes.js'
import { askAddress } from '../../../../support/cluster-client.js'
import { SeededRandom, testSeed } from '../../../../support/random.js'
import { startBrokerFor } from '../../../../support/system/started-nodes.js'
import { until } from '../../../../support/wait.js'
import { numbered, type OwnNodes, ownNodes, PATIENT, valuesOf } from '../data/own-nodes.js'

const VALUES = numbered(60, 100)
/** Small batches, so that each partition needs more of them than the five that a leader remembers. */
const CONTENT = {
  topics: { t: { partitions: 2, config: { 'max.message.bytes': 1000 } } },
  records: { t: VALUES.map((value, index) => ({ value, partition: index < 30 ? 0 : 1 })) },
}
const EVERYTHING = {
  ...CONTENT,
  config: { 'log.retention.ms': 86_400_000 },
  users: { alice: 'secret' },
  acls: [{ user: 'alice', allow: 'read', topic: 't' }],
}

async function apply(nodes: readonly Broker[], content: object, timeouts?: SeedTimeouts): Promise<void> {
  await applySeed(
    await parseSeedFile('s.json', Buffer.from(JSON.stringify(content))),
    () => nodes,
    () => null,
    timeouts,
  )
}

/** Applies the seed, kills the node after a number of batches, and starts it again. */
async function crashAfter(kafka: OwnNodes, batches: number): Promise<void> {
  const node = kafka.nodes[0]!
  const { call } = node
  let left = batches
  node.call = (nodeId, api, request) => {
    if (api.key === Produce.key && left-- === 0) node.abandon()
    return call(nodeId, api, request)
  }
  await assert.rejects(apply([node], CONTENT), /stopped/)
  await kafka.start(1)
}

test('three nodes apply a seed at the same time, and again, without duplicates or changes', async t => {
  const kafka = await ownNodes(t, 3, {}, { acls: [] })
  const applyOnAll = () => Promise.all(kafka.nodes.map(node => apply([node], EVERYTHING)))
  await applyOnAll()
  const { offset, acls, scram } = kafka.image()
  assert.deepEqual([acls.entries.size, scram.users(1).size, scram.users(2).size], [1, 1, 1])
  assert.equal(kafka.nodes[2]!.parts!.config().get('log.retention.ms'), 86_400_000)
  await applyOnAll()
  assert.equal(kafka.image().offset, offset)
  assert.doesNotMatch(kafka.warnings.join(), /s\.json/)
  assert.deepEqual(valuesOf(await kafka.records('t', PATIENT)), VALUES)
  const before = scram.credential(1, 'alice')!
  await apply(kafka.nodes, { users: { alice: 'other' } })
  assert.deepEqual(kafka.image().scram.credential(1, 'alice')!.storedKey, before.storedKey)
})

test('a seed is completed after crashes, also if a client has written in between', async t => {
  const kafka = await ownNodes(t, 1)
  for (const batches of [0, 1, 4, 7]) await crashAfter(kafka, batches)
  await kafka.produce('t', 'client')
  await apply(kafka.nodes, CONTENT)
  assert.deepEqual(
    valuesOf(await kafka.records('t')).filter(value => value !== 'client'),
    VALUES,
  )
})

test('a seed is completed after a crash before any of its requests to the controller', async t => {
  const kafka = await ownNodes(t, 1, {}, { acls: [] })
  for (let requests = 0, isDone = false; !isDone; requests++) {
    const node = kafka.nodes[0]!
    const { callController } = node
    const seed = { users: { [`u${requests}`]: 'secret' }, acls: [{ user: `u${requests}`, allow: 'read', topic: 't' }] }
    let left = requests
    node.callController = (api, request) => {
      if (left-- === 0) node.abandon()
      return callController(api, request)
    }
    isDone = await succeeds(apply([node], seed))
    if (!isDone) await kafka.start(1)
    kafka.nodes[0]!.callController = isDone ? callController : kafka.nodes[0]!.callController
    await apply(kafka.nodes, seed)
    const { acls, scram } = kafka.image()
    const stored = { acls: acls.entries.size, sha256: scram.users(1).size, sha512: scram.users(2).size }
    assert.deepEqual(stored, { acls: requests + 1, sha256: requests + 1, sha512: requests + 1 })
  }
})

test('a controller that stores no marks gets topics, but no user or ACL that may have been deleted', async t => {
  const kafka = await ownNodes(t, 1, {}, { acls: [] })
  const node = kafka.nodes[0]!
  const { callController } = node
  // Kafka and older versions take the name of the marks for a wrong node id.
  node.callController = (api, request) =>
    callController(
      api,
      api.key === IncrementalAlterConfigs.key
        ? JSON.parse(JSON.stringify(request).replace('ottla.seed', 'other'))
        : request,
    )
  await apply([node], EVERYTHING)
  const { acls, scram } = kafka.image()
  assert.deepEqual({ acls: acls.entries.size, users: scram.users(1).size }, { acls: 0, users: 0 })
  assert.deepEqual(valuesOf(await kafka.records('t')), VALUES)
  assert.match(kafka.warnings.join(), /ottla users set alice/)
})

test('after the state of its producer has expired, a seed is completed but not repeated', async t => {
  const kafka = await ownNodes(t, 1, { 'producer.id.expiration.ms': 1, 'producer.id.expiration.check.interval.ms': 5 })
  const expired = () =>
    until(
      () => askAddress(kafka.addresses()[0]!, DescribeProducers, { topics: [{ name: 't', partitionIndexes: [0, 1] }] }),
      ({ topics }) => topics[0]!.partitions.every(({ activeProducers }) => activeProducers.length === 0),
    )
  await crashAfter(kafka, 5)
  await expired()
  await apply(kafka.nodes, CONTENT)
  await kafka.produce('t', { partition: 1, value: 'client' })
  await expired()
  await apply(kafka.nodes, CONTENT)
  assert.deepEqual(valuesOf(await kafka.records('t')), [...VALUES, 'client'])
})

test('a topic that has had records gets none: after an edit, more partitions or a deletion', async t => {
  const kafka = await ownNodes(t, 1)
  const records = { t: VALUES.map(key => ({ key, value: key })) }
  await apply(kafka.nodes, { records })
  await apply(kafka.nodes, { records: { t: ['new', ...records.t] } })
  await kafka.createTopics({ t: 4 })
  await apply(kafka.nodes, { topics: { t: 4 }, records })
  assert.deepEqual(valuesOf(await kafka.records('t')), VALUES)
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset: -1 }] }]
  await kafka.nodes[0]!.call(1, DeleteRecords, { topics, timeoutMs: 30_000 })
  await apply(kafka.nodes, { topics: { t: 1 }, records })
  assert.deepEqual(await kafka.records('t'), [])
  assert.match(kafka.warnings.join(), /the topic exists with 4 partitions, and none can be removed/)
})

test('a seed that the cluster would refuse changes nothing', async t => {
  const kafka = await ownNodes(t, 1)
  const { offset } = kafka.image()
  const cases: [object, RegExp][] = [
    [{ acls: EVERYTHING.acls }, /s.json:1:\d+: acls: ACLs need an authorizer/],
    [{ topics: { t: 1 } }, /s.json:1:\d+: records.t\[30\]: there is no partition 1/],
    [{ config: { 'log.cleanup.policy': 'compact' } }, /records.t\[0\]: a record of a compacted topic needs a key/],
    [{ topics: { t: 2, u: { config: { 'remote.storage.enable': true } } } }, /topics.u.config: Tiered Storage/],
    [
      { topics: { t: 2, u: { replicationFactor: 3 } } },
      /topics.u: the replication factor is 3, but the cluster has 1 broker$/,
    ],
  ]
  for (const [change, message] of cases) {
    await assert.rejects(
      apply(kafka.nodes, { ...EVERYTHING, acls: [], ...change }, { stepMs: 50, leadersMs: 50 }),
      message,
    )
  }
  assert.equal(kafka.image().offset, offset)
})

test('a new cluster waits for its brokers, and an old one starts while a partition is offline', async t => {
  const kafka = await ownNodes(t, 1)
  const content = { ...CONTENT, topics: { t: 2, safe: { replicationFactor: 2 } } }
  await Promise.all([apply(kafka.nodes.slice(), content), kafka.start(2)])
  await kafka.createTopics({ spread: 2 })
  await kafka.nodes[1]!.stop()
  await assert.rejects(kafka.records('spread', { timeout: 0 }), /spread-\d has no leader/)
  await apply(kafka.nodes, { records: { spread: ['a'] } }, { stepMs: 60_000, leadersMs: 0 })
  assert.match(kafka.warnings.join(), /skipping the seed's records for spread/)
})

test('a seed waits for the registry, but skips what needs it while the schemas topic has no leader', async t => {
  const kafka = await ownNodes(t, 2, { 'default.replication.factor': 1 })
  const content = { schemas: { 'a-value': '"int"' }, records: { a: [{ value: 1 }], b: ['plain'] } }
  const seed = await parseSeedFile('s.json', Buffer.from(JSON.stringify(content)))
  const silent = () => ({ request: () => new Promise<never>(() => {}) })
  const apply = (stepMs: number) => applySeed(seed, () => kafka.nodes, silent, { stepMs, leadersMs: 0 })
  await assert.rejects(apply(0), /the schema registry has not responded/)
  const assignments = [{ partitionIndex: 0, brokerIds: [2] }]
  const topics = [{ name: '_schemas', numPartitions: -1, replicationFactor: -1, assignments, configs: [] }]
  await kafka.nodes[0]!.callController(CreateTopics, { topics, timeoutMs: 60_000, validateOnly: false })
  await kafka.nodes[1]!.stop()
  await apply(60_000)
  assert.match(kafka.warnings.join(), /skipping the seed's schemas/)
  assert.deepEqual([await kafka.records('a'), valuesOf(await kafka.records('b'))], [[], ['plain']])
})

test('the arguments topics and records fill a broker, and mistakes in them reject its start', async t => {
  const kafka = await startBrokerFor(t, CONTENT)
  assert.deepEqual(valuesOf(await kafka.records('t')), VALUES)
  await assert.rejects(
    startBroker({ records: CONTENT.records }),
    /^TypeError: records.t\[30\]: there is no partition 1/,
  )
})

test('the other nodes complete a seed when a leader is killed while all of them write', async t => {
  const kafka = await ownNodes(t, 3)
  const records = VALUES.map((value, index) => ({ value, partition: Math.floor(index / 20) }))
  const content = { topics: { t: { ...CONTENT.topics.t, partitions: 3 } }, records: { t: records } }
  const random = new SeededRandom(testSeed())
  let left = random.below(20)
  for (const node of kafka.nodes) {
    const { call } = node
    node.call = (nodeId, api, request) => {
      const response = call(nodeId, api, request)
      if (api.key === Produce.key && left-- === 0) kafka.nodes[2]!.abandon()
      return response
    }
  }
  const outcomes = await Promise.all(kafka.nodes.map(node => apply([node], content).then(() => 'applied', String)))
  assert.deepEqual(outcomes.slice(0, 2), ['applied', 'applied'], `SEED=${random.seed}`)
  assert.equal(kafka.nodes[2]!.isServing, false)
  assert.deepEqual(valuesOf(await kafka.records('t', PATIENT)), VALUES, `SEED=${random.seed}`)
})
