import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { compressionTypes } from '#protocol/records/compression/compression.js'
import { startBroker, startCluster } from '#src/index.js'
import { randomFor } from '../../../../../support/random.js'
import { startBrokerFor } from '../../../../../support/system/started-nodes.js'
import { startProducer } from '../../../../../support/transactional-producer.js'
import { commandsFor } from '../../../../cli/admin/run.js'
import { callsTo } from './console-calls.js'

const kafka = await startBrokerFor({ after }, { console: true })
const { ok, fails, step, all, values } = await callsTo(kafka.consoleUrl!)
const text = (content: string, format = 'text') => ({ format, text: content })
const messageAt = (topic: string, offset: number) => `GET /message?topic=${topic}&partition=0&offset=${offset}`

test('a scan starts at either end, a time, an offset or the end of an earlier scan', async () => {
  const timeMs = Date.now()
  await kafka.createTopics({ days: 3 })
  assert.equal(await values('days'), '')
  await kafka.produce(
    'days',
    [...'abcdef'].map((value, at) => ({ value, partition: at % 2, timestamp: timeMs + at })),
  )
  assert.equal(await values('days', { limit: 2 }), 'f e d c b a')
  assert.equal(await values('days', { direction: 'newer', partitions: [1] }), 'b d f')
  assert.equal(await values('days', { direction: 'newer', timeMs: timeMs + 3 }), 'd e f')
  assert.equal(await values('days', { direction: 'newer', timeMs: timeMs + 9 }), '')
  assert.equal(await values('days', { direction: 'newer', offset: 2 }), 'e f')
  const { from: since } = await step('days')
  await kafka.createTopics({ days: 4 })
  await kafka.produce('days', [{ value: 'g' }, { value: 'h', partition: 3 }])
  assert.equal(await values('days', { since }), 'h g')
  await commandsFor(kafka).ok('topics truncate days -p 0,1 --before 1 -y')
  assert.equal(await values('days', { partitions: [1] }), 'f d')
  await fails(404, /was deleted/, messageAt('days', 0))
  await fails(404, /next message gets offset 4/, messageAt('days', 4))
})

test('aborted and open transactions are shown only on request, and marked', async () => {
  await kafka.createTopics(['money'])
  const producer = await startProducer(() => kafka.brokers, 'bank', 0)
  for (const value of 'aBc') {
    for (const digit of '12') await producer.send('money', 0, [value + digit])
    await producer.end(value === 'B')
  }
  await producer.send('money', 0, ['d'])
  assert.equal(await values('money', { limit: 1 }), 'B2 B1')
  assert.equal((await step('money')).heldBack, 1)
  const outcomes = ['aborted', 'aborted', 'committed', 'committed', 'aborted', 'aborted', 'pending']
  for (const direction of ['newer', 'older'] as const) {
    const found = (await all('money', { direction, uncommitted: true, limit: 2 })).map(one => one.transaction)
    assert.deepEqual(found, direction === 'newer' ? outcomes : outcomes.toReversed())
  }
  assert.equal((await ok(messageAt('money', 1))).transaction, 'aborted')
  await fails(404, /marker/, messageAt('money', 2))
})

test('a compacted topic shows what is left', async () => {
  const config = { 'cleanup.policy': 'compact', 'segment.ms': 1, 'min.cleanable.dirty.ratio': 0 }
  await using broker = await startBroker({
    console: true,
    options: { 'log.cleaner.backoff.ms': 10 },
    topics: { table: { config } },
  })
  const calls = await callsTo(broker.consoleUrl!)
  const timeMs = Date.now() - 1000
  for (const [at, key] of [...'abbbcz'].entries())
    await broker.produce('table', { key, value: key + at, timestamp: timeMs + 10 * at })
  while ((await broker.records('table')).length > 4) await calls.all('table')
  assert.equal(await calls.values('table', { limit: 1 }), 'z5 c4 b3 a0')
  await calls.fails(404, /compaction removed it/, messageAt('table', 1))
})

test('all compressions are read', async () => {
  for (const type of compressionTypes.slice(1)) {
    await kafka.createTopics({ [type]: { config: { 'compression.type': type } } })
    await kafka.produce(type, ['a', 'b', 'c'])
    assert.equal(await values(type, { limit: 2 }), 'c b a')
    assert.equal((await ok(messageAt(type, 1))).compression, type)
  }
})

test('formats are detected or chosen, and searched as they are shown', async () => {
  const json = '{"id":12345678901234567890,"city":"K\\u00f6ln"}'
  await kafka.produce('mixed', [
    { value: json },
    { key: 'Köln', value: '{broken' },
    { value: Buffer.from('cafe00', 'hex'), headers: { to: ['Bonn', 'Köln'] } },
    { value: null },
    { value: '' },
    { value: '\ufeff[1,\r\n2]' },
  ])
  const found = await all('mixed', { direction: 'newer' })
  assert.deepEqual(
    found.map(({ value }) => value?.format),
    ['json', 'text', 'bytes', undefined, 'text', 'json'],
  )
  assert.equal(found[0]!.value!.text, '{"id":12345678901234567890,"city":"Köln"}')
  assert.equal((await ok(`${messageAt('mixed', 1)}&valueAs=json`)).value.problem, 'It is not JSON.')
  assert.equal((await ok(`${messageAt('mixed', 1)}&keyAs=bytes`)).key.text, '4bc3b66c6e')
  for (const [search, scope, offsets] of [
    ['KÖLN', 'all', [2, 1, 0]],
    ['köln', 'key', [1]],
    ['köln', 'value', [0]],
    ['to=köln', 'headers', [2]],
    ['"id": 12345678901234567890', 'all', [0]],
    ['ca fe', 'all', [2]],
    ['.*', 'all', []],
  ] as const) {
    assert.deepEqual(
      (await all('mixed', { search, scope })).map(({ offset }) => offset),
      offsets,
      search,
    )
  }
})

test('a very large record is cut for display, but searched, downloaded and resent in full', async () => {
  await kafka.createTopics({ large: { config: { 'max.message.bytes': 8 << 20 } } })
  const value = `${'x'.repeat(5 << 20)}end`
  await kafka.produce('large', [{ value }, { value: 'small', headers: { h: Array(10_001).fill('') } }])
  assert.equal(await values('large', { search: 'xend' }), 'x'.repeat(400))
  for (const offset of [0, 1]) assert.equal((await ok(messageAt('large', offset))).isComplete, false)
  const piece = async (from: number) =>
    atob(await ok(`GET /message/bytes?topic=large&partition=0&offset=0&part=value&from=${from}`))
  assert.ok((await piece(0)) + (await piece(4 << 20)) === value)
  const source = { topic: 'large', partition: 0, offset: 0 }
  assert.deepEqual(await ok('POST /messages?topic=large', { source }), { partition: 0, offset: 2 })
  assert.ok((await kafka.records('large'))[2]!.value === value)
  await fails(422, /10000 headers/, 'POST /messages?topic=large', { source: { ...source, offset: 1 } })
  await kafka.createTopics(['small'])
  await fails(400, /max.message.bytes/, 'POST /messages?topic=small', { source })
})

test("any bytes are produced with Kafka's partitioner, and resent unchanged", async t => {
  const random = randomFor(t)
  await kafka.createTopics({ expected: 7, produced: 7, resent: 7 })
  for (let round = 0; round < 20; round++) {
    const [key, value] = [random.bytes(random.below(9)), round === 0 ? null : random.bytes(random.below(30))]
    await kafka.produce('expected', { key, value, headers: { h: ['', null, key] } })
    const hex = text(key.toString('hex').replace(/../g, '$&\r\n'), 'hex')
    const headers = [text(''), null, hex].map(content => ({ name: 'h', value: content }))
    const position = await ok('POST /messages?topic=produced', {
      key: hex,
      value: value && text(value.toString('base64'), 'base64'),
      headers,
    })
    await ok('POST /messages?topic=resent', { source: { topic: 'produced', ...position } })
  }
  const read = async (topic: string) =>
    (await kafka.records(topic, { format: 'bytes', metadata: true })).map(one => ({ ...one, timestamp: 0 }))
  for (const topic of ['produced', 'resent']) assert.deepEqual(await read(topic), await read('expected'))
})

test('a resend is refused if the offset now has another message than the one that was shown', async () => {
  const timestamp = Date.now()
  await kafka.produce('again', { value: 'shown', timestamp })
  const source = { topic: 'again', partition: 0, offset: 0, timestamp }
  await ok('POST /messages?topic=again', { source })
  await commandsFor(kafka).ok('topics delete again -y')
  await kafka.produce('again', { value: 'other', timestamp: timestamp + 1 })
  await fails(409, /another message.*Nothing was sent/, 'POST /messages?topic=again', { source })
  assert.equal(await values('again'), 'other')
})

test('JSON, hex and Base64 of one message share a limit, which plain text does not have', async () => {
  await kafka.createTopics({ bounded: { config: { 'max.message.bytes': 8 << 20 } } })
  const produce = 'POST /messages?topic=bounded'
  const headers = [text('0'.padEnd(2 << 20), 'json'), text('aa'.repeat(1 << 20), 'hex')].map(value => ({
    name: 'h',
    value,
  }))
  await ok(produce, { headers, value: text('x'.repeat(1 << 20)) })
  await fails(413, /4194304 characters/, produce, { headers, key: text('YQ==', 'base64') })
})

test('bad input is explained, and writes nothing', async () => {
  await kafka.createTopics(['strict'])
  const [produce, scan] = ['POST /messages?topic=strict', 'POST /messages/scan?topic=strict']
  await fails(400, /value: invalid JSON/, produce, { value: text('{', 'json') })
  await fails(400, /key: expected pairs/, produce, { key: text('abc', 'hex') })
  await fails(400, /expected Base64/, produce, { value: text('a!b', 'base64') })
  await fails(400, /did you mean value/, produce, { valeu: text('a') })
  await fails(404, /no schema registry/, produce, { value: text('1', 'schema') })
  await fails(404, /no partition 1/, produce, { partition: 1 })
  await fails(404, /does not exist/, 'POST /messages?topic=absent', {})
  await fails(400, /cursor\[0\]/, scan, { cursor: [-1] })
  await fails(400, /250 characters/, scan, { search: 'x'.repeat(251) })
  await fails(400, /offset: expected an integer/, messageAt('strict', 1.5))
  assert.deepEqual(await kafka.records('strict'), [])
})

test('an offline partition is named, and the others are shown', async () => {
  await using cluster = await startCluster({
    console: true,
    topics: { split: { partitions: 3, replicationFactor: 1 } },
  })
  await cluster.produce(
    'split',
    [0, 1, 2].map(partition => ({ partition, value: 'v' })),
  )
  const calls = await callsTo(cluster.nodes[0]!.consoleUrl!)
  await cluster.nodes[2]!.stop()
  const { messages, unavailable, to } = await calls.step('split', { cursor: [1, 1, 1] })
  assert.deepEqual([messages.length, unavailable.length], [2, 1])
  const { partition } = unavailable[0]!
  assert.equal(to[partition], 1)
  await calls.fails(503, /is unavailable/, `GET /message?topic=split&partition=${partition}&offset=0`)
})

test('reading and writing need the ACLs of the protocol', async () => {
  await using broker = await startBroker({
    console: true,
    users: { ann: 'ann' },
    acls: [
      { user: 'ann', allow: 'read', topic: 'in' },
      { user: 'ann', allow: 'write', topic: 'out' },
    ],
    records: { in: ['public'], out: ['secret'] },
  })
  const ann = await callsTo(broker.consoleUrl!, 'ann')
  const refused = (call: string, body?: unknown) => ann.fails(403, /AUTHORIZATION_FAILED/, call, body)
  await refused('POST /messages/scan?topic=out', {})
  await refused(messageAt('out', 0))
  await refused('GET /message/bytes?topic=out&partition=0&offset=0&part=value&from=0')
  await refused('POST /messages?topic=in', { value: text('x') })
  await refused('POST /messages?topic=out', { source: { topic: 'out', partition: 0, offset: 0 } })
  await ann.ok('POST /messages?topic=out', { source: { topic: 'in', partition: 0, offset: 0 } })
  assert.deepEqual(
    (await broker.records('out')).map(({ value }) => value),
    ['secret', 'public'],
  )
})
