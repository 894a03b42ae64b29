import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { startBrokerFor } from '../../../../support/system/started-nodes.js'
import { testFolder } from '../folder.js'
import { commandsFor, numbered } from '../run.js'

const DAY_MS = 86_400_000
const START = Date.now()
const OLD = START - 10 * DAY_MS
const kafka = await startBrokerFor(
  { after },
  {
    topics: {
      week: 1,
      untouched: 1,
      streamed: 1,
      renewed: 1,
      wide: 3,
      replayed: 3,
      short: { config: { 'retention.ms': 1_800_000 } },
      forever: { config: { 'retention.ms': -1, 'message.timestamp.after.max.ms': 9 * DAY_MS } },
      table: { config: { 'cleanup.policy': 'compact', 'retention.bytes': 1 } },
      both: { config: { 'cleanup.policy': 'compact,delete' } },
      stamped: { config: { 'message.timestamp.type': 'LogAppendTime' } },
      small: { partitions: 3, config: { 'retention.bytes': 1000, 'max.message.bytes': 2000 } },
    },
  },
)
const { run, ok, fails } = commandsFor(kafka)
const { file: testFile } = testFolder()
const lines = (...records: object[]) => ({
  input: records.map(one => JSON.stringify({ key: 'k', value: 'v', ...one })).join('\n'),
})

/** Returns the messages of an import, after checking that a dry run has the same. */
async function messages(target: string, ...records: object[]): Promise<string> {
  const { status, stderr } = await run(`produce ${target} --json`, lines(...records))
  assert.equal(status, 0, stderr)
  assert.equal((await run(`produce ${target} --json --dry-run`, lines(...records))).stderr, stderr)
  return stderr
}

const EXPIRED = /line 2: .*retention.ms=604800000 \(7 days\).*--new-timestamps.*--allow-expiry/

test('a file with a record that retention would delete is refused before anything is written', async () => {
  const file = testFile('old.jsonl', lines({}, { timestamp: OLD }).input)
  for (const flags of ['--json', '--json --dry-run'])
    await fails(`produce untouched --file ${file} ${flags}`, 1, EXPIRED)
  await fails('produce untouched --timestamp-column at', 1, EXPIRED, { input: 'at,n\n2020-01-31,1\n' })
  assert.equal(await ok('consume untouched'), '')
})

test('a file of plain values is refused as a whole too, for a column of times or for its size', async () => {
  const files = [
    testFile('times.csv', `at,n\n${START},1\n${OLD},2\n`),
    testFile('times.jsonl', `{"at":${START}}\n{"at":${OLD}}\n`),
  ]
  for (const file of files) {
    await fails(`produce untouched --file ${file} --timestamp-column at`, 1, /nothing was written.*retention.ms/)
  }
  const large = testFile('large.csv', `text\n${`${'x'.repeat(600)}\n`.repeat(2)}`)
  await fails(`produce small -p 2 --file ${large}`, 1, /nothing was written.*retention.bytes/)
})

test('a stream stops before its first expired record, and tells how to continue', async () => {
  const input = lines({ value: 'new' }, { timestamp: OLD }, {})
  const { stderr } = await fails('produce streamed --json', 1, EXPIRED, input)
  assert.match(stderr, /--start-line 2/)
  assert.equal(await ok('consume streamed'), 'new\n')
})

test('an import that exceeds retention.bytes is refused, but a stream of new records is not', async () => {
  const large = { key: null, value: 'x'.repeat(600), partition: 1 }
  const refusal = /line 2: .*retention.bytes=1000.*--allow-expiry/
  await fails(`produce small --json --file ${testFile('large.jsonl', lines(large, large).input)}`, 1, refusal)
  await fails('produce small --json', 1, refusal, lines(...Array(2).fill({ ...large, timestamp: START - 60_000 })))
  await fails('produce small --json', 0, /^Warning/, lines(large, large))
})

test('records near the end of their life, or whose expiry is accepted, get one warning', async () => {
  const warning = /^Warning: line 2: .*retention.ms=604800000 \(7 days\).*--new-timestamps\.\n$/
  assert.match(await messages('week --allow-expiry', {}, { timestamp: OLD }, { timestamp: OLD }), warning)
  assert.match(await messages('both', { key: 'a' }, { timestamp: START - 7 * DAY_MS + 600_000 }), warning)
  assert.equal(await messages('renewed --new-timestamps', { timestamp: OLD }), '')
  assert.ok(JSON.parse(await ok('consume renewed --json')).timestamp >= START)
})

test('records that will stay get no warning', async () => {
  for (const [topic, timestamp] of Object.entries({
    week: START - 6 * DAY_MS,
    short: START,
    forever: OLD,
    table: OLD,
  })) {
    assert.equal(await messages(topic, { timestamp }), '', topic)
  }
})

test('timestamps that have another unit, lie in the future or will be replaced get a warning', async () => {
  for (const topic of ['week --allow-expiry', 'forever'])
    assert.match(await messages(topic, { timestamp: 1738324800 }), /in seconds/)
  assert.match(await messages('forever', { timestamp: START + DAY_MS }), /in the future/)
  assert.match(await messages('stamped', {}, { timestamp: OLD }), /^Warning: line 2: .*LogAppendTime.*input\.\n$/)
})

test('a dry run fails for the records that the broker refuses, and both name the line', async () => {
  for (const flags of ['--json', '--json --dry-run']) {
    await fails(`produce week ${flags}`, 1, /line 2: .*microseconds.*--new-time/, lines({}, { timestamp: OLD * 1000 }))
    await fails(`produce week ${flags}`, 1, /line 1: .*later than/, lines({ timestamp: Number.MAX_SAFE_INTEGER }))
    await fails(`produce table ${flags}`, 1, /line 2: .*needs a key/, lines({}, { key: null }))
    const large = lines({ value: 'x'.repeat(2000) })
    await fails(`produce small ${flags}`, 1, /line 1: .*max.message.bytes/, large)
    await ok(`produce small ${flags} --compression gzip`, large)
  }
})

test('repeated keys of a compacted topic and more bytes than a partition keeps are announced', async () => {
  assert.match(await messages('table', {}, { key: 'b' }, {}, {}), /^Note: line 3: .*last record of each key\.\n$/)
  assert.equal(await messages('table', {}, { value: null }), '')
  await fails('produce table --key-separator : --dry-run', 0, /^$/, {
    input: numbered(20_000).replaceAll('\n', ':a\n'),
  })
  const half = (partition: number) => ({ key: null, value: 'x'.repeat(600), partition })
  assert.equal(await messages('small', half(0), half(1), half(2)), '')
  assert.match(await messages('small', half(1), half(1)), /line 2: .*partition 1 .*retention.bytes=1000/)
})

test('a user who may not read the options can write, and learns that the retention is unknown', async () => {
  kafka.fault({ api: 'DescribeConfigs', error: 'TOPIC_AUTHORIZATION_FAILED', times: 5 })
  assert.equal(await messages('week', { timestamp: START }), '')
  assert.match(await messages('week', { timestamp: START - 2 * DAY_MS }), /unknown.*DescribeConfigs.*--new-timestamps/)
  await fails('produce week --json', 1, /unknown.*--allow-expiry/, lines({ timestamp: OLD }))
})

test('the export of one partition gets a warning in a topic with three, unless a flag chooses', async () => {
  const records = ['anna', 'ben', 'cleo'].map(key => ({ key, partition: 0 }))
  assert.match(await messages('wide', ...records), /^Warning: .*do not fit its keys in wide.*--repartition\.\n$/)
  for (const target of ['week', 'wide -p 0', 'replayed --repartition'])
    assert.equal(await messages(target, ...records), '')
  await fails('produce wide --json', 0, /^$/, { input: await ok('consume replayed --json') })
  assert.equal(await messages('wide', { key: null, partition: 0 }, { key: null, partition: 1 }), '')
})

test('a single key that fits another partitioner by chance gets a warning too', async () => {
  assert.match(await messages('wide', { key: 'anna', partition: 0 }), /only for producers such as librdkafka/)
})

test('a missing topic names the command that creates it in the same cluster', async () => {
  const elsewhere = commandsFor(null)
  const env = { OTTLA_BOOTSTRAP_SERVER: kafka.bootstrapServers }
  const { stderr } = await elsewhere.fails('produce weak', 1, /Did you mean 'week'\? To create it/, { env })
  const command = /run: ottla (.*)/.exec(stderr)![1]!
  assert.equal(command, `topics create weak -b ${kafka.bootstrapServers}`)
  await elsewhere.ok(command)
  await ok('produce weak')
  await fails('produce absent --command-config /dev/null', 1, /exist\. To create .* --command-config \/dev\/null\n/)
})
