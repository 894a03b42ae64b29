import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as pause } from 'node:timers/promises'
import { DeleteRecords } from '#protocol/messages/delete-records.js'
import { createMarkerSender } from '#src/coordinator/transaction/marker-sender.js'
import { createNodeClock } from '#src/runtime/node/clock.js'
import { startProducer } from '../../../../support/transactional-producer.js'
import { numbered, ownNodes, PATIENT, valuesOf } from './own-nodes.js'

type MarkerSender = ReturnType<typeof createMarkerSender>

test('count waits for the topic and its records, and hides no surplus record', async t => {
  const kafka = await ownNodes(t, 1)
  const waiting = kafka.records('t', { count: 2, ...PATIENT })
  await kafka.produce('t', 'a')
  await kafka.produce('t', ['b', 'c'])
  assert.deepEqual(valuesOf(await waiting), ['a', 'b', 'c'])
})

test('errors show the records that arrived, or the topics that exist', async t => {
  const kafka = await ownNodes(t, 1)
  await kafka.produce('t', { key: 'k', value: 'a\n\u001b' })
  await assert.rejects(kafka.records('t', { count: 2, timeout: 10 }), {
    name: 'TimeoutError',
    message:
      "records('t') timed out after 10 ms: 1 of 2 records arrived\n  partition 0, offset 0: key 'k', value 'a\\n\\u001b'",
  })
  await kafka.produce('t', numbered(29))
  await assert.rejects(kafka.records('t', { count: 99, timeout: 0 }), /value '18'\n {2}and 10 more$/)
  await assert.rejects(kafka.records('u', { count: 1, timeout: 0 }), /the topic u does not exist. Topics: t$/)
  await assert.rejects(kafka.records('u'), /the topic does not exist. Topics: t$/)
  await assert.rejects(kafka.records('t', { partition: 1 }), /there is no partition 1/)
  await assert.rejects(kafka.records('t', { format: 'json' }), /a value is not JSON: partition 0, offset 0/)
  await assert.rejects(kafka.records('t', { cuont: 1 } as never), /did you mean count\?/)
})

test('records of every compression come as text, JSON and bytes', async t => {
  const kafka = await ownNodes(t, 1)
  for (const type of ['gzip', 'snappy', 'lz4', 'zstd']) {
    await kafka.createTopics({ [type]: { config: { 'compression.type': type } } })
    await kafka.produce(type, [
      { value: { id: 1 }, headers: { h: Buffer.of(255) } },
      { key: 'k', value: null },
    ])
    assert.deepEqual(valuesOf(await kafka.records(type)), ['{"id":1}', null])
    assert.deepEqual(valuesOf(await kafka.records(type, { format: 'json' })), [{ id: 1 }, null])
    assert.deepEqual(await kafka.records(type, { format: 'bytes' }), [
      { key: null, value: Buffer.from('{"id":1}'), headers: { h: Buffer.of(255) } },
      { key: Buffer.from('k'), value: null },
    ])
  }
})

test('partition, fromOffset and deleted records limit the result', async t => {
  const kafka = await ownNodes(t, 1)
  await kafka.createTopics({ t: 2 })
  await kafka.produce('t', [{ partition: 1, value: 'd' }, 'a', 'b', 'c'])
  assert.deepEqual(valuesOf(await kafka.records('t', { partition: 1 })), ['d'])
  assert.deepEqual(valuesOf(await kafka.records('t', { fromOffset: 2 })), ['c'])
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset: 1 }] }]
  await kafka.nodes[0]!.call(1, DeleteRecords, { topics, timeoutMs: 30_000 })
  assert.deepEqual(valuesOf(await kafka.records('t')), ['b', 'c', 'd'])
})

test('records of aborted and open transactions come only on request', async t => {
  const kafka = await ownNodes(t, 1)
  await kafka.createTopics(['t'])
  const producer = await startProducer(kafka.addresses, 'id', 2)
  for (const value of ['aborted', 'committed', 'open']) {
    await producer.send('t', 0, [value])
    if (value !== 'open') await producer.end(value === 'committed')
  }
  assert.deepEqual(valuesOf(await kafka.records('t')), ['committed'])
  assert.deepEqual(valuesOf(await kafka.records('t', { uncommitted: true })), ['aborted', 'committed', 'open'])
  await assert.rejects(kafka.records('t', { count: 2, timeout: 0 }), /An open transaction holds back more records/)
})

test('records has a transaction whose commit has returned, although its markers are late', async t => {
  const kafka = await ownNodes(t, 1)
  await kafka.createTopics(['t'])
  const senders: MarkerSender = Object.getPrototypeOf(createMarkerSender({ clock: createNodeClock() } as never))
  const { send } = senders
  t.mock.method(senders, 'send', function (this: MarkerSender, ...order: Parameters<typeof send>) {
    return pause(100).then(() => send.apply(this, order))
  })
  const producer = await startProducer(kafka.addresses, 'id', 2)
  await producer.send('t', 0, ['committed'])
  await producer.end(true)
  assert.deepEqual(valuesOf(await kafka.records('t', PATIENT)), ['committed'])
})

test('a wait ends in real time under fake timers, with its signal, and when the broker stops', async t => {
  const kafka = await ownNodes(t, 1)
  t.mock.timers.enable()
  await assert.rejects(kafka.records('t', { count: 1, timeout: 20 }), { name: 'TimeoutError' })
  t.mock.timers.reset()
  const abort = new AbortController()
  const aborted = kafka.records('t', { count: 1, signal: abort.signal, ...PATIENT })
  abort.abort(new Error('enough'))
  await assert.rejects(aborted, /enough/)
  const stopped = assert.rejects(kafka.records('t', { count: 1, ...PATIENT }), /the broker was stopped or reset/)
  await kafka.nodes[0]!.stop()
  await stopped
})

test('a loop that polls for records lets the event loop turn', async t => {
  const kafka = await ownNodes(t, 1)
  await kafka.createTopics(['t'])
  let hasTurned = false
  setImmediate(() => {
    hasTurned = true
  })
  await kafka.records('t')
  assert.ok(hasTurned)
})
