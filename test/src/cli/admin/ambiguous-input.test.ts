/** A command that finds its input ambiguous deletes and overwrites nothing, even with --yes. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { folderWith } from '../../../support/system/scratch-folder.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { valuesOf } from '../../testing/controls/data/own-nodes.js'
import { commandsFor } from './run.js'

/** Starts a broker with a day-old record in `log`, and a value for the key `a` in the compacted topic `table`. */
async function begin(t: TestContext) {
  const kafka = await startBrokerFor(t, {
    topics: { table: { config: { 'cleanup.policy': 'compact' } } },
    records: { log: [{ value: 'old', timestamp: Date.now() - 86_400_000 }], table: [{ key: 'a', value: 'old' }] },
  })
  return { ...commandsFor(kafka), values: async (topic: string) => valuesOf(await kafka.records(topic)) }
}

test('truncate refuses 6m, which may mean months, and takes 6min', async t => {
  const { ok, fails, values } = await begin(t)
  await fails('topics truncate log --before 6m --yes', 2, /write 6min, or days such as 180d/)
  assert.deepEqual(await values('log'), ['old'])
  assert.match(await ok('topics truncate log --before 6min --yes'), /Deleted 1 record/)
})

test('reset-offsets refuses 6m, and consume takes it', async t => {
  const { ok, fails } = await begin(t)
  await fails('groups reset-offsets g --topic log --to 6m --yes', 2, /write 6min/)
  assert.equal(await ok('consume table --from 6m'), 'old\n')
})

test('reset-offsets does not take an offset for a time', async t => {
  const { fails } = await begin(t)
  await fails('groups reset-offsets g --topic log --to 1700000000000 --yes', 1, /write 2023-11-14T22:13:20/)
})

test('a password with a space at its end creates a user, but replaces a password only with --force', async t => {
  const { ok, fails } = await begin(t)
  await ok('users set alice', { input: 'first ' })
  await fails('users set alice', 2, /nothing was changed: .*space.*--force/, { input: 'second ' })
  await ok('users set alice --force', { input: 'second ' })
})

test('an empty line does not replace the value of a key, except with --force', async t => {
  const { ok, fails, values } = await begin(t)
  await fails('produce table -k a', 1, /--tombstone.*--force/, { input: '\n' })
  assert.deepEqual(await values('table'), ['old'])
  await ok('produce table -k a --force', { input: '\n' })
})

const DOUBTFUL = [
  { what: 'JSON that spans lines', flags: '-k a', input: '{\n"n": 1\n}\n', explicit: '--format lines' },
  {
    what: 'an export that is read as lines',
    flags: '-k a',
    input: '{"key":"b","value":"c","offset":1,"partition":0,"timestamp":1}\n',
    explicit: '--format lines',
  },
  {
    what: 'a quoted empty cell',
    flags: '-k a --format csv',
    input: 'name\n""\nx\n',
    explicit: '--null-cells unquoted',
  },
  {
    what: 'an empty cell in the column `value`',
    flags: '--key-column key',
    input: 'key,value\na,\n',
    explicit: '--null-cells unquoted',
  },
  {
    what: 'a record of rpk without a value',
    flags: '--format records',
    input: `{"topic":"table","key":"a","timestamp":${Date.now()},"partition":0,"offset":0}\n`,
    explicit: '--force',
  },
]

for (const { what, flags, input, explicit } of DOUBTFUL) {
  test(`${what} is refused for a compacted topic until it is explicit, and only noted for another`, async t => {
    const { ok, run, fails, values } = await begin(t)
    await fails(`produce table ${flags}`, 1, /table is compacted/, { input })
    assert.deepEqual(await values('table'), ['old'])
    await ok(`produce table ${flags} ${explicit}`, { input })
    const { status, stderr } = await run(`produce log ${flags}`, { input })
    assert.deepEqual({ status, isNoted: stderr.startsWith('Note: ') }, { status: 0, isNoted: true })
  })
}

test('an export goes into a compacted topic without a flag', async t => {
  const { ok, values } = await begin(t)
  const input = await ok('consume table --json')
  await ok(`produce table --file ${join(folderWith(t, { 'export.jsonl': input }), 'export.jsonl')}`)
  assert.deepEqual(await values('table'), ['old', 'old'])
})

test('a doubt about the input does not stop the first import into a compacted topic', async t => {
  const { ok } = await begin(t)
  await ok('topics create fresh -c cleanup.policy=compact')
  assert.match(await ok('produce fresh -k a', { input: '\n' }), /Wrote 1 record/)
})

test('a file is refused before its first record is written, although the doubt comes late', async t => {
  const { fails, values } = await begin(t)
  const line = (more: object) =>
    JSON.stringify({ topic: 'table', key: 'a', ...more, timestamp: 1, partition: 0, offset: 0 })
  const text = `${`${line({ value: 'x'.repeat(1000) })}\n`.repeat(1200)}${line({})}\n`
  await fails(`produce table --file ${join(folderWith(t, { 'rpk.jsonl': text }), 'rpk.jsonl')}`, 1, /tombstones/)
  assert.deepEqual(await values('table'), ['old'])
})

test('a file with a late empty line for --key is refused before its first record is written', async t => {
  const { fails, values } = await begin(t)
  await fails(`produce table -k a --file ${join(folderWith(t, { 'a.txt': 'hello\n\n' }), 'a.txt')}`, 1, /--tombstone/)
  assert.deepEqual(await values('table'), ['old'])
})

test('the tombstone of a CSV export goes into a compacted topic without a flag', async t => {
  const { ok, values } = await begin(t)
  await ok('produce table --tombstone -k a')
  await ok('produce table --format csv', { input: await ok('consume table --csv') })
  assert.deepEqual(await values('table'), ['old', null, 'old', null])
})

const AT_LINE = [
  { what: 'an empty line', flags: '-k a', input: 'x\n\ny\n', start: /ottla: line 2: an empty value does not/ },
  {
    what: 'an empty cell',
    flags: '--key-column key',
    input: 'key,value\na,\nb,y\n',
    start: /ottla: line 2: an empty value is read as a tombstone/,
  },
  {
    what: 'a row of totals',
    flags: '--key-column id',
    input: 'id,name,n\na,x,1\nTotal,,1\n',
    start: /ottla: line 3 looks like a row of totals/,
  },
]

for (const { what, flags, input, start } of AT_LINE) {
  test(`the refusal of ${what} names its line once`, async t => {
    await (await begin(t)).fails(`produce table ${flags}`, 1, start, { input })
  })
}

test('a stream that stops at a doubtful line continues at that line', async t => {
  const { fails } = await begin(t)
  await fails('produce table -k a', 1, /continue with --start-line 2\./, { input: 'x\n\ny\n' })
})

test('a file with a late doubt about its encoding is refused for that reason, and as a whole', async t => {
  const { fails, values } = await begin(t)
  const file = join(folderWith(t, { 'a.txt': `${`${'x'.repeat(1000)}\n`.repeat(1200)}M\u00fcller\n` }), 'a.txt')
  await fails(`produce table -k a --encoding windows-1252 --file ${file}`, 1, /line 1201 seems to be .*--force/)
  assert.deepEqual(await values('table'), ['old'])
})
