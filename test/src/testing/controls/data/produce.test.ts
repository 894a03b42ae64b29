import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runInNewContext } from 'node:vm'
import { Produce } from '#protocol/messages/produce.js'
import { PeerError } from '#src/peers/peer.js'
import { createDataControls } from '#src/testing/controls/data/data-controls.js'
import { startBrokerFor, startClusterFor } from '../../../../support/system/started-nodes.js'
import { readCommitted } from '../../../../support/transactional-producer.js'
import { numbered, ownNodes, PATIENT, valuesOf } from './own-nodes.js'

test('text, bytes, JSON, null and headers are written, also from another realm', async t => {
  const kafka = await ownNodes(t, 1)
  const records = runInNewContext(`[
    'grüß',
    { key: 7, value: { a: [1] }, headers: { one: 'x', many: ['1', 2], empty: null, absent: undefined } },
    { key: new Uint8Array([0, 65, 66]).subarray(1), value: new Uint8Array([67]).buffer },
    { key: '', value: null, timestamp: new Date(1234) },
  ]`)
  await kafka.produce('t', records)
  assert.deepEqual(await kafka.records('t'), [
    { key: null, value: 'grüß' },
    { key: '7', value: '{"a":[1]}', headers: { one: 'x', many: ['1', '2'], empty: null } },
    { key: 'AB', value: 'C' },
    { key: '', value: null },
  ])
  assert.equal((await kafka.records('t', { metadata: true }))[3]!.timestamp, 1234)
})

test('the partition is the given one, that of the key, or 0', async t => {
  const kafka = await ownNodes(t, 1)
  await kafka.createTopics({ t: 10 })
  const positions = await kafka.produce('t', [
    'a',
    { key: 'abc', value: 1 },
    { key: 'abc', value: 2, partition: 3 },
    'b',
  ])
  assert.deepEqual(
    positions.map(({ partition, offset }) => `${partition}@${offset}`),
    ['0@0', '7@0', '3@0', '0@1'],
  )
})

test('one invalid record writes nothing', async t => {
  const kafka = await ownNodes(t, 1, { 'auto.create.topics.enable': false })
  await kafka.createTopics({ state: { config: { 'cleanup.policy': 'compact', 'max.message.bytes': 1000 } } })
  const cases: [object, RegExp][] = [
    [{ value: undefined }, /^records\[1\]: a record needs a value/],
    [{ vaule: 1 }, /^records\[1\].vaule: unknown name; did you mean value\?$/],
    [{ value: new Map() }, /^records\[1\].value: cannot be written as JSON/],
    [{ value: { id: new Set() } }, /cannot be written as JSON/],
    [{ headers: new Map() }, /headers: expected an object/],
    [{ key: null }, /compacted topic needs a key/],
    [{ partition: 1 }, /there is no partition 1: the topic has 1 partition$/],
    [{ timestamp: Date.now() * 2 }, /message.timestamp.after.max.ms/],
    [{ value: 'x'.repeat(930) }, /needs 1001 bytes, but max.message.bytes is 1000$/],
  ]
  const largest = { key: 'k', value: 'x'.repeat(929) }
  for (const [bad, message] of cases) {
    await assert.rejects(kafka.produce('state', [largest, { ...largest, ...bad }]), { name: 'TypeError', message })
  }
  await assert.rejects(kafka.produce('stat', 'a'), /auto.create.topics.enable is false; did you mean state\?$/)
  assert.deepEqual(await kafka.produce('state', largest), [{ partition: 0, offset: 0 }])
})

test('a large list and calls that overlap keep their order', async t => {
  const kafka = await startBrokerFor(t)
  const [many, single] = [numbered(150_000, 20), numbered(50)]
  await Promise.all([kafka.produce('t', many), ...single.map(value => kafka.produce('t', value))])
  assert.deepEqual(valuesOf(await kafka.records('t')), [...many, ...single])
})

test('a batch whose response was lost is written once', async t => {
  const kafka = await ownNodes(t, 1)
  const node = kafka.nodes[0]!
  const { call } = node
  let sent = 0
  node.call = async (nodeId, api, request) => {
    const response = await call(nodeId, api, request)
    if (api.key === Produce.key && sent++ === 0) throw new PeerError('lost')
    return response
  }
  assert.deepEqual(await kafka.produce('t', 'a'), [{ partition: 0, offset: 0 }])
  assert.equal(sent, 2)
  assert.deepEqual(await readCommitted(kafka.addresses, 't', 0), ['a'])
})

test('one node reaches the others with TLS, SASL and ACLs', async t => {
  const { nodes } = await ownNodes(t, 2, {}, { tls: true, users: { alice: 'secret' }, acls: [] })
  const second = createDataControls(() => nodes.slice(1))
  await second.createTopics({ t: 2 })
  await second.produce(
    't',
    [0, 1].map(partition => ({ partition, value: partition })),
  )
  assert.deepEqual(valuesOf(await second.records('t', PATIENT)), ['0', '1'])
})

test('writes and reads continue when the active controller is killed, and when the next one is cut off', async t => {
  const options = {
    'broker.session.timeout.ms': 1500,
    'broker.heartbeat.interval.ms': 200,
    'controller.quorum.fetch.timeout.ms': 600,
  }
  const kafka = await startClusterFor(t, { topics: { t: 3 }, options })
  const values = numbered(3000, 1000)
  const produce = (topic: string) =>
    kafka.produce(
      topic,
      values.map((value, i) => ({ value, partition: Math.floor(i / 1000) })),
      PATIENT,
    )
  const victim = kafka.nodes.find(({ nodeId }) => nodeId === kafka.activeControllerId)!
  const written = produce('t')
  await kafka.records('t', { count: 1, ...PATIENT })
  victim.kill()
  await written
  assert.deepEqual(valuesOf(await kafka.records('t', PATIENT)), values)
  await victim.start()
  const isolated = kafka.activeControllerId
  kafka.partition(
    [isolated],
    [1, 2, 3].filter(id => id !== isolated),
  )
  await kafka.createTopics({ u: 3 }, PATIENT)
  await produce('u')
  assert.deepEqual(valuesOf(await kafka.records('u', PATIENT)), values)
})

test('an object that is passed as a record gets the advice to wrap it', async t => {
  const kafka = await ownNodes(t, 1)
  await assert.rejects(kafka.produce('t', { item: 'ink' } as never), /records\[0\].item: .*wrap it: \{ value: /)
})
