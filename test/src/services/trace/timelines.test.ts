import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import { REQUESTS_PER_SECOND, TIMELINE_ENTRIES_MAX } from '#src/services/trace/client-timeline.js'
import { Timelines, WATCH_MS, WATCHED_CLIENTS_MAX } from '#src/services/trace/timelines.js'
import { randomFor } from '../../../support/random.js'
import { startVirtualNode } from '../../../support/virtual-node.js'
import { until } from '../../../support/wait.js'

const produce = (acks: number, name = 'a') => {
  const records = buildBatch({ records: [{ timestamp: 1, key: null, value: Buffer.from('secret') }] })
  return { transactionalId: null, acks, timeoutMs: 1000, topicData: [{ name, partitionData: [{ index: 0, records }] }] }
}
const fetch = (maxWaitMs: number) => ({
  maxWaitMs,
  minBytes: 1,
  topics: [{ topic: 'a', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }] }],
})

/** A node with the empty topic `a`, and a watched client. */
async function watched(t: TestContext) {
  const node = await startVirtualNode(t)
  const { server } = node.broker.parts!
  const client = node.connect()
  await node.ask(client, CreateTopics, 7, {
    topics: [{ name: 'a', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }],
    timeoutMs: 1000,
  })
  await until(
    () => node.ask(client, Fetch, 11, fetch(0)),
    ({ responses }) => responses[0]!.partitions[0]!.errorCode === 0,
  )
  const untapped = server.frames
  const timelines = new Timelines({
    nodeId: 1,
    server,
    nameOf: () => undefined,
    clock: node.clock,
    logger: node.logger,
  })
  const read = () => timelines.watch('test')!
  assert.deepEqual(read().entries, [])
  return { ...node, server, untapped, client, timelines, read }
}

test('requests of the watched client have their topics, errors and record counts, but no secrets', async t => {
  const { ask, client, connect, read } = await watched(t)
  await ask(Object.assign(connect(), { clientId: 'test2' }), ApiVersions, 0, {})
  client.send(Produce, 9, produce(0))
  await ask(client, Produce, 9, produce(1, 'missing'))
  await ask(client, Produce, 9, produce(-1))
  await ask(client, Fetch, 11, fetch(0))
  assert.deepEqual(
    read().entries.map(entry => [entry.api, entry.state, ...entry.topics.first, entry.records, ...entry.errors]),
    [
      ['Produce', 'noResponse', 'a', 1],
      ['Produce', 'responded', 'missing', 1, 'UNKNOWN_TOPIC_OR_PARTITION'],
      ['Produce', 'responded', 'a', 1],
      ['Fetch', 'responded', 'a', 2],
    ],
  )
  const configs = [{ name: 'ssl.key.password', configOperation: 0, value: 'secret' }]
  await ask(client, IncrementalAlterConfigs, 1, {
    resources: [{ resourceType: 4, resourceName: '1', configs }],
    validateOnly: false,
  })
  assert.equal(read().entries.at(-1)!.bytes, null)
  assert.doesNotMatch(JSON.stringify(read()), /secret/)
})

test('a request waits until its response or the end of its connection', async t => {
  const { client, clock, read } = await watched(t)
  const states = () => read().entries.map(({ state }) => state)
  client.send(Fetch, 11, fetch(500))
  await clock.advance(100)
  assert.deepEqual(states(), ['waiting'])
  await clock.advance(1000)
  assert.equal(Math.floor(read().entries[0]!.durationMs! / 100), 5)
  client.send(Fetch, 11, fetch(500))
  client.transport.close(null)
  await clock.advance(0)
  assert.deepEqual(states(), ['responded', 'closed'])
})

test('recording ends when nobody reads the timeline, and leaves nothing in the path of requests', async t => {
  const { client, clock, read, server, timelines, untapped } = await watched(t)
  for (let n = 1; n < WATCHED_CLIENTS_MAX; n++) assert.notEqual(timelines.watch(`other-${n}`), null)
  assert.equal(timelines.watch('one more'), null)
  client.send(Fetch, 11, fetch(10 * WATCH_MS))
  for (let round = 0; round < 2; round++) {
    await clock.advance(WATCH_MS - 1)
    assert.equal(read().requests, 1)
  }
  await clock.advance(WATCH_MS)
  assert.equal(server.frames, untapped)
  assert.ok([...server.connections()].every(({ responses }) => responses.onWrite === null))
  assert.equal(read().requests, 0)
})

test('a busy client is sampled, and only the latest entries and the first names are kept', async t => {
  const { ask, client, clock, read } = await watched(t)
  for (let second = 0; second < 3; second++) {
    client.transport.feed(Buffer.concat(Array.from({ length: 300 }, () => client.frame(ApiVersions, 0, {}))))
    await clock.advance(1000)
    for (let n = 0; n < 300; n++) client.receive(ApiVersions, 0)
  }
  const topics = Array.from({ length: 20 }, (_, n) => ({ name: `${n}`.padEnd(5000, 'x') }))
  await ask(client, Metadata, 9, { topics, allowAutoTopicCreation: false })
  const { entries, requests, skipped } = read()
  assert.deepEqual([entries.length, requests, skipped], [TIMELINE_ENTRIES_MAX, 901, 900 - 3 * REQUESTS_PER_SECOND])
  assert.ok(entries.every(({ state }) => state === 'responded'))
  assert.equal(entries.at(-1)!.topics.count, 20)
  assert.ok(JSON.stringify(entries.at(-1)).length < 2000)
})

test('damaged requests do not end the recording', async t => {
  const random = randomFor(t)
  const { ask, client, clock, connect, read } = await watched(t)
  await ask(client, ApiVersions, 0, {})
  for (let round = 0; round < 300; round++) {
    const other = connect()
    const frame = random.pick([other.frame(Produce, 9, produce(1)), other.frame(Fetch, 11, fetch(0))])
    frame[6 + random.below(frame.length - 6)] = random.below(256)
    other.transport.feed(frame)
    await clock.advance(10)
    other.transport.close(null)
  }
  assert.equal(read().entries[0]?.api, 'ApiVersions')
})
