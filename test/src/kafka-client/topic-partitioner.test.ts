import assert from 'node:assert/strict'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { after, test } from 'node:test'
import { murmur2 } from '#src/base/hashes.js'
import { folderWith } from '../../support/system/scratch-folder.js'
import { startBrokerFor, startClusterFor } from '../../support/system/started-nodes.js'
import { startProducer } from '../../support/transactional-producer.js'
import { commandsFor } from '../cli/admin/run.js'
import { callsTo } from '../services/console/api/messages/console-calls.js'

const kafka = await startBrokerFor({ after }, { console: true })
const { run, ok, fails } = commandsFor(kafka)
const page = await callsTo(kafka.consoleUrl!)

const KEYS = Array.from({ length: 60 }, (_, at) => `c${at}${'é'.repeat(at % 5)}`)
/** Each digit is the partition, out of 6, that the client's own code has chosen for one of the keys. */
const CLIENTS = {
  'kafkajs 2.2.4 with its LegacyPartitioner': '413451023322332224133433521513501010144120302442111251141332',
  '@platformatic/kafka 2.20.0': '250405413105544513031414025023535043333255101031521104452544',
}
/** The same for CRC-32, which librdkafka uses. */
const CRC32 = '355534051234025434022203035051111102431300305333443322540020'
const COMPACTED = { 'cleanup.policy': 'compact' }

type Choose = (key: string) => number
const like = (digits: string) => (key: string) => Number(digits[KEYS.indexOf(key)])
const javaWith = (count: number) => (key: string) => (murmur2(Buffer.from(key)) & 0x7fffffff) % count
const [java, librdkafka] = [javaWith(6), like(CRC32)]
const custom: Choose = key => (KEYS.indexOf(key) * 5) % 6
const [OLD, NEW] = [KEYS.slice(0, 30), KEYS.slice(30)]

const put = (topic: string, keys: readonly string[], choose: Choose) =>
  kafka.produce(
    topic,
    keys.map(key => ({ key, value: 'old', partition: choose(key) })),
  )

let topics = 0
async function filled(keys: readonly string[], choose: Choose, config = {}, partitions = 6): Promise<string> {
  const topic = `t${++topics}`
  await kafka.createTopics({ [topic]: { partitions, config } })
  await put(topic, keys, choose)
  return topic
}

const linesOf = (keys: readonly string[]) => ({ input: keys.map(key => `${key}:new\n`).join('') })
const produce = (topic: string, keys: readonly string[]) => ok(`produce ${topic} --key-separator :`, linesOf(keys))

async function expectPlaces(topic: string, keys: readonly string[], choose: Choose): Promise<void> {
  const written = (await kafka.records(topic, { metadata: true })).filter(({ value }) => value === 'new')
  const places = new Map(written.map(({ key, partition }) => [key, partition]))
  assert.deepEqual(places, new Map(keys.map(key => [key, choose(key)])))
}

async function sourceOf(keys: readonly string[]): Promise<string> {
  const source = `source${++topics}`
  await kafka.produce(
    source,
    keys.map(key => ({ key, value: 'new' })),
  )
  return source
}

const WRITERS: Record<string, (topic: string, keys: readonly string[]) => Promise<unknown>> = {
  'produce --key-separator': produce,
  async 'produce --key'(topic, keys) {
    for (const key of keys) await ok(`produce ${topic} --key ${key}`, { input: 'new\n' })
  },
  'produce --json --repartition': (topic, keys) =>
    ok(`produce ${topic} --json --repartition`, {
      input: keys.map(key => JSON.stringify({ key, value: 'new', partition: 0 })).join('\n'),
    }),
  replay: async (topic, keys) => ok(`replay ${await sourceOf(keys)} --to ${topic} -g ${topic}`),
  async "the console's Send"(topic, keys) {
    const value = { format: 'text', text: 'new' }
    for (const text of keys) await page.ok(`POST /messages?topic=${topic}`, { key: { format: 'text', text }, value })
  },
  async "the console's Resend"(topic, keys) {
    const source = { topic: await sourceOf(keys), partition: 0 }
    for (const offset of keys.keys()) await page.ok(`POST /messages?topic=${topic}`, { source: { ...source, offset } })
  },
  async 'the test API'(topic, keys) {
    for (const key of keys) await kafka.produce(topic, { key, value: 'new' })
  },
}

for (const [name, write] of Object.entries(WRITERS)) {
  test(`${name} puts old and new keys where librdkafka does, in a table that it has filled`, async () => {
    const topic = await filled(OLD, librdkafka, COMPACTED)
    const keys = KEYS.slice(27, 33)
    await write(topic, keys)
    await expectPlaces(topic, keys, librdkafka)
  })
}

for (const [client, digits] of Object.entries(CLIENTS)) {
  test(`a replay places keys like ${client}`, async () => {
    const topic = await filled(OLD, like(digits))
    await WRITERS.replay!(topic, KEYS)
    await expectPlaces(topic, KEYS, like(digits))
  })
}

test("an empty topic gets its keys one by one as from Java's client, without a warning", async () => {
  const topic = await filled([], java, COMPACTED)
  for (const key of OLD.slice(0, 8)) await fails(`produce ${topic} --key-separator :`, 0, /^$/, linesOf([key]))
  await expectPlaces(topic, OLD.slice(0, 8), java)
})

test('a busy key that fits several partitioners does not hide the older keys', async () => {
  const topic = await filled(OLD, librdkafka)
  const busy = [0, 1, 2, 3, 4, 5].flatMap(at => KEYS.find(key => java(key) === at && librdkafka(key) === at) ?? [])
  const fillers = [0, 1, 2, 3, 4, 5].flatMap(partition => Array(25).fill({ value: 'old', partition }))
  await kafka.produce(topic, fillers)
  await put(topic, busy, librdkafka)
  await produce(topic, NEW)
  await expectPlaces(topic, NEW, librdkafka)
})

test('a stray key does not hide the partitioner of the others', async () => {
  const topic = await filled(OLD, librdkafka, COMPACTED)
  const stray = OLD.find(key => java(key) !== librdkafka(key))!
  await put(topic, [stray], java)
  await produce(topic, [stray, ...NEW])
  await expectPlaces(topic, [stray, ...NEW], librdkafka)
})

test('with a custom partitioner, a key stays in its partition', async () => {
  const topic = await filled(OLD, custom, COMPACTED)
  await produce(topic, OLD)
  await expectPlaces(topic, OLD, custom)
})

test('with two kinds of producers, a key stays in its partition', async () => {
  const mixed: Choose = key => (OLD.includes(key) ? java(key) : librdkafka(key))
  const topic = await filled(KEYS, mixed)
  await produce(topic, KEYS)
  await expectPlaces(topic, KEYS, mixed)
})

test('a table with a custom partitioner refuses a new key, until the user chooses', async () => {
  const topic = await filled(OLD, custom, COMPACTED)
  await fails(`produce ${topic} --key-separator :`, 1, /no known partitioner.*--partitioner/, linesOf(NEW))
  await page.fails(409, /Enter a partition/, `POST /messages?topic=${topic}`, { key: { format: 'text', text: 'x' } })
  await expectPlaces(topic, [], java)
  await ok(`produce ${topic} --key-separator : --partitioner crc32`, linesOf(NEW))
  await expectPlaces(topic, NEW, librdkafka)
})

test('a stream that surely lacks a key takes it, with one warning', async () => {
  const topic = await filled(OLD, custom)
  await fails(`produce ${topic} --key-separator :`, 0, /^Warning: .*no known partitioner.*\n$/, linesOf(NEW))
  await expectPlaces(topic, NEW, java)
})

/** Adds more records to partition 0 than are ever read of it. */
const bury = (topic: string) => kafka.produce(topic, Array(9000).fill({ value: 'old', partition: 0 }))

test('a stream refuses a key that may be among the records that were not read', async () => {
  const topic = await filled(OLD, custom)
  await bury(topic)
  await fails(`produce ${topic} --key-separator :`, 1, /no known partitioner/, linesOf([OLD[0]!]))
})

test("a table's busy key, which fits Java by chance, does not hide its old keys", async () => {
  const busy = KEYS.find(key => java(key) === librdkafka(key))!
  const neighbours = KEYS.filter(key => librdkafka(key) === java(busy))
  const topic = await filled([...neighbours, ...Array(9000).fill(busy)], librdkafka, COMPACTED)
  await produce(topic, neighbours)
  await expectPlaces(topic, neighbours, librdkafka)
})

test('a long stream whose producers ignore the keys takes any key', async () => {
  let next = 0
  const topic = await filled([...OLD.slice(1), ...OLD.slice(1)], () => next++ % 6)
  await bury(topic)
  await produce(topic, NEW)
})

test('after partitions were added, keys of a stream go where its producers now send them', async () => {
  const topic = await filled(OLD, key => librdkafka(key) % 3, {}, 3)
  await kafka.createTopics({ [topic]: 6 })
  await fails(`produce ${topic} --key-separator :`, 0, /^$/, linesOf(KEYS))
  await expectPlaces(topic, KEYS, librdkafka)
})

test('after partitions were added, a key of a table replaces its value', async () => {
  const topic = await filled(OLD, javaWith(3), COMPACTED, 3)
  await kafka.createTopics({ [topic]: 6 })
  await produce(topic, KEYS)
  await expectPlaces(topic, KEYS, key => javaWith(OLD.includes(key) ? 3 : 6)(key))
})

test('a flag is obeyed, whatever the records show', async () => {
  const topic = await filled(OLD, librdkafka)
  await ok(`produce ${topic} --key-separator : --partitioner murmur2`, linesOf(OLD))
  await ok(`produce ${topic} --key-separator : --partition 4`, linesOf(NEW))
  await expectPlaces(topic, KEYS, key => (OLD.includes(key) ? java(key) : 4))
})

test('the console warns of a chosen partition only if the key belongs elsewhere', async () => {
  const topic = await filled(OLD, librdkafka)
  const text = NEW.find(key => java(key) !== librdkafka(key))!
  const send = (partition: number) =>
    page.ok(`POST /messages?topic=${topic}`, { key: { format: 'text', text }, partition })
  assert.equal((await send(librdkafka(text))).warning, undefined)
  assert.match((await send(java(text))).warning, /loses its order/)
})

test('a user who may not read the topic can write, and is told what is assumed', async t => {
  const topic = await filled(OLD, java, COMPACTED)
  const fault = kafka.fault({ api: 'Fetch', topic, error: 'TOPIC_AUTHORIZATION_FAILED' })
  t.after(() => fault.remove())
  await fails(`produce ${topic} --key-separator :`, 0, /^Warning: .*may not read.*--partitioner/, linesOf(NEW))
  await expectPlaces(topic, NEW, java)
})

test('a topic that fails to be read refuses a key', async t => {
  const topic = await filled(OLD, librdkafka)
  const fault = kafka.fault({ api: 'Fetch', topic, error: 'UNKNOWN_SERVER_ERROR' })
  t.after(() => fault.remove())
  await fails(`produce ${topic} --key-separator :`, 1, /UNKNOWN_SERVER_ERROR.*--partitioner/, linesOf(NEW))
})

test('records without a key or with a partition are written without a look at the topic', async t => {
  const topic = await filled(OLD, custom)
  const fault = kafka.fault({ api: 'ListOffsets', topic, error: 'UNKNOWN_SERVER_ERROR' })
  t.after(() => fault.remove())
  assert.equal((await run(`produce ${topic}`, { input: 'a\n' })).stderr, '')
  assert.equal((await run(`produce ${topic} -k a -p 1`, { input: 'a\n' })).stderr, '')
})

test('the test API notices the records that a client writes between its calls', async () => {
  const topic = await filled([], java)
  await kafka.produce(topic, { key: 'first', value: 'old' })
  await ok(`produce ${topic} --key-separator : --partitioner crc32`, { input: OLD.map(key => `${key}:old\n`).join('') })
  await WRITERS['the test API']!(topic, NEW)
  await expectPlaces(topic, NEW, librdkafka)
})

test('the test API forgets the records of a topic at a reset', async t => {
  const own = await startBrokerFor(t, { topics: { table: 6 } })
  const fill = async (choose: Choose) => {
    await own.produce(
      'table',
      OLD.map(key => ({ key, value: 'old', partition: choose(key) })),
    )
    const positions = await own.produce(
      'table',
      NEW.map(key => ({ key, value: 'new' })),
    )
    assert.deepEqual(
      positions.map(({ partition }) => partition),
      NEW.map(choose),
    )
  }
  await fill(librdkafka)
  await own.reset()
  await fill(java)
})

test('records without a key do not hide the older keys', async () => {
  const topic = await filled(OLD, librdkafka)
  await kafka.produce(
    topic,
    [0, 1, 2, 3, 4, 5].flatMap(partition => Array(25).fill({ value: 'old', partition })),
  )
  await produce(topic, NEW)
  await expectPlaces(topic, NEW, librdkafka)
})

const OTHERS = Array.from({ length: 240 }, (_, at) => `other${at}`)

test('a key of a table replaces its value, although another tool has written the newest records', async () => {
  const topic = await filled(OLD, librdkafka, COMPACTED)
  await put(topic, OTHERS, java)
  await produce(topic, OLD)
  await expectPlaces(topic, OLD, librdkafka)
})

async function transact(topic: string, keys: readonly string[], choose: Choose) {
  const producer = await startProducer(() => [kafka.bootstrapServers], topic, 2)
  for (const key of keys) {
    producer.recordKey = Buffer.from(key)
    await producer.send(topic, choose(key), Array(10).fill('old'))
  }
  return producer
}

test('aborted records have no say', async () => {
  const topic = await filled(OLD, librdkafka)
  await (await transact(topic, OTHERS.slice(0, 30), java)).end(false)
  await produce(topic, NEW)
  await expectPlaces(topic, NEW, librdkafka)
})

test('an open transaction hides no keys', async () => {
  const topic = await filled([], java)
  const producer = await transact(topic, OLD, librdkafka)
  await produce(topic, NEW)
  await producer.end(true)
  await expectPlaces(topic, NEW, librdkafka)
})

test('a key that fits other partitioners by chance is called too little evidence', async () => {
  const key = KEYS.find(
    one => librdkafka(one) > 0 && [1, 2, 3, 4, 5, 6].every(n => javaWith(n)(one) !== librdkafka(one)),
  )!
  const topic = await filled([key], librdkafka)
  await fails(`produce ${topic} --key-separator :`, 0, /^Warning: .*too few.*murmur2 is used/, linesOf(OTHERS))
})

for (const [name, text] of Object.entries({
  'lines.txt --key-separator :': `${OLD[0]}:new\nfresh:new\n`,
  'rows.csv': `key,value\n${OLD[0]},new\nfresh,new\n`,
})) {
  test(`${name} is refused as a whole if a later key has no partition`, async t => {
    const topic = await filled(OLD, custom, COMPACTED)
    const file = join(folderWith(t, { [name.split(' ')[0]!]: text }), name)
    await fails(`produce ${topic} --force --file ${file}`, 1, /nothing was written.*no known partitioner/)
    await expectPlaces(topic, [], custom)
  })
}

test('a pipe that was opened on an empty topic follows the producers that came meanwhile', async t => {
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() })
  const topic = await filled([], java)
  const input = new PassThrough()
  const isReading = new Promise(resolve => input.on('newListener', name => name === 'readable' && resolve(name)))
  const writing = ok(`produce ${topic} --key-separator :`, { input })
  await isReading
  await put(topic, OLD, librdkafka)
  t.mock.timers.tick(2000)
  input.end(linesOf(NEW).input)
  await writing
  await expectPlaces(topic, NEW, librdkafka)
})

test('a quota for consumers does not hold up a key', { timeout: 25_000 }, async t => {
  const own = await startBrokerFor(t, { topics: { table: { partitions: 6, config: COMPACTED } } })
  const records = KEYS.map(key => ({ key, value: 'x'.repeat(50_000), partition: librdkafka(key) }))
  await own.produce('table', records)
  const { ok } = commandsFor(own)
  await ok('configs set --user ANONYMOUS consumer_byte_rate=20000')
  const key = KEYS.find(one => java(one) !== librdkafka(one))!
  await ok(`produce table --key ${key}`, { input: 'new\n' })
  const written = (await own.records('table', { metadata: true })).find(({ value }) => value === 'new')
  assert.equal(written?.partition, librdkafka(key))
})

test('a node that hangs does not hold up the key of another node', { timeout: 25_000 }, async t => {
  const cluster = await startClusterFor(t, { brokers: 2 })
  const { ok } = commandsFor({ bootstrapServers: cluster.bootstrapServers.split(',')[0]! })
  await ok('topics create table --partitions 6 -r 1 -c cleanup.policy=compact')
  await cluster.produce(
    'table',
    KEYS.map(key => ({ key, value: 'old', partition: librdkafka(key) })),
  )
  const { partitions } = JSON.parse(await ok('topics describe table --json'))[0]
  const key = KEYS.find(one => java(one) !== librdkafka(one) && partitions[librdkafka(one)].leader === 1)!
  const fault = cluster.fault({ api: 'ListOffsets', nodeId: 2, noResponse: true })
  await ok(`produce table --key ${key}`, { input: 'new\n' })
  fault.remove()
  const written = (await cluster.records('table', { metadata: true })).find(({ value }) => value === 'new')
  assert.equal(written?.partition, librdkafka(key))
})

test('a topic whose records do not arrive refuses a key, and tells why', { timeout: 25_000 }, async t => {
  const topic = await filled(OLD, librdkafka)
  const fault = kafka.fault({ api: 'Fetch', topic, noResponse: true })
  t.after(() => fault.remove())
  await fails(`produce ${topic} --key-separator :`, 1, /not read within 3 s.*--partitioner/, linesOf(NEW))
})
