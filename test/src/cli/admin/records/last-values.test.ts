import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { LastValues } from '#src/cli/admin/records/last-values.js'
import { startBrokerFor } from '../../../../support/system/started-nodes.js'
import { startProducer } from '../../../../support/transactional-producer.js'
import { commandsFor } from '../run.js'

const kafka = await startBrokerFor({ after })
const { run, ok, fails } = commandsFor(kafka)

test('--table prints the last value of each key, and filters see only those', async () => {
  await ok('topics create rows')
  await ok('produce rows --key-separator = -H h=é', { input: 'a=old\nb=gone\nc=\na=new\n' })
  await ok('produce rows -k b --tombstone')
  assert.equal(await ok('consume rows --table --key-separator ='), 'c=\na=new\n')
  assert.equal(await ok('consume rows --table --grep old'), '')
  assert.equal(await ok('consume rows --table --key a --json'), await ok('consume rows --grep new --json'))
  assert.equal(await ok('consume rows --table --until 2'), 'old\ngone\n')
  await fails('consume rows --table --follow', 2, /cannot be used with/)
})

test('--table ignores aborted and open transactions', async () => {
  await ok('topics create committed')
  const producer = await startProducer(() => [kafka.bootstrapServers], 'id', 2)
  producer.recordKey = Buffer.from('k')
  for (const value of ['committed', 'aborted', 'open']) {
    await producer.send('committed', 0, [value])
    if (value !== 'open') await producer.end(value === 'committed')
  }
  assert.equal(await ok('consume committed --table'), 'committed\n')
})

test('--table warns of records without a key, and of keys in several partitions', async () => {
  await ok('topics create odd --partitions 2')
  for (const flags of ['-p 0', '-k a -p 0', '-k a -p 1']) await ok(`produce odd ${flags}`, { input: 'v' })
  const { stdout, stderr } = await run('consume odd --table')
  assert.equal(stdout, 'v\nv\n')
  assert.match(stderr, /1 record without a key\n.*1 row whose key is also in another partition/)
})

test('--table has a key whose value is replaced and compacted while the topic is read', async t => {
  const config = { 'cleanup.policy': 'compact', 'segment.ms': '600000', 'min.cleanable.dirty.ratio': '0' }
  const busy = await startBrokerFor(t, { clock: 'virtual', topics: { t: { partitions: 1, config } } })
  for (const key of ['a', 'b']) await busy.produce('t', { key, value: 'old' })
  const hold = busy.fault({ api: 'Fetch', error: 'NOT_LEADER_OR_FOLLOWER' })
  const reading = commandsFor(busy).ok('consume t --table --key-separator =')
  await hold.hit()
  for (const key of ['a', 'c']) {
    await busy.produce('t', { key, value: 'new' })
    await busy.clock.advance('1h')
  }
  hold.remove()
  assert.equal(await reading, 'b=old\na=new\nc=new\n')
})

test('only the rows that remain count for the limit of memory', () => {
  const table = new LastValues(10_000)
  const cursor = { topic: 't', partition: 0, offset: 0, end: 0 }
  const add = (key: string, value: Buffer | null) =>
    table.add(cursor, { offset: 0, timestamp: 0, sequence: -1, key: Buffer.from(key), value, headers: [] })
  const value = Buffer.alloc(4000)
  for (const key of ['a', 'a', 'a', 'b']) add(key, value)
  add('b', null)
  add('c', value)
  assert.throws(() => add('d', value), /the table needs more than .* of memory. Print one --partition/)
})
