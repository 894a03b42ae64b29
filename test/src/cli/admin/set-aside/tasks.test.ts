import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { type TestContext, test } from 'node:test'
import { buildBatch } from '#protocol/records/build.js'
import { compressionTypes } from '#protocol/records/compression/compression.js'
import { startBroker } from '#src/index.js'
import { openLogDirectory } from '#storage/directory/log-directory.js'
import type { SetAsideCause } from '#storage/set-aside/entry.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { append, configOf, load, marker, put, startMs, topicId } from '../../../../storage/support.js'
import { testFolder } from '../folder.js'
import { commandsFor } from '../run.js'

const { ok, fails, json } = commandsFor(null)
const folder = testFolder()
const cause: SetAsideCause = { kind: 'loss', reason: 'a test', timeMs: startMs }

/** A log directory that is locked, as by a running node. */
function open(t: TestContext, name: string) {
  const path = dirname(folder.file(`${name}/meta.properties`, `version=1\nnode.id=1\ncluster.id=${topicId}\n`))
  const directory = openLogDirectory({ disk: nodeDisk(), path })
  t.after(() => directory.abandon())
  load(directory, configOf())
  const create = (topic: string) =>
    directory.create({ topic, partition: 0, topicId, config: configOf(), nowMs: startMs })
  return { path, directory, create, log: create('events') }
}

const valuesIn = (text: string) =>
  text
    .trim()
    .split('\n')
    .map(line => JSON.parse(line).value)
    .join(' ')

test('an export of compressed and binary records is what `consume --json` prints after its import', async t => {
  const { path, log } = open(t, 'formats')
  const headers = [{ key: 'h', value: Buffer.of(0xfe) }]
  const records = [Buffer.alloc(300_000, 0xff), null].map(value => ({
    timestamp: startMs,
    key: Buffer.from('k'),
    value,
    headers,
  }))
  for (const compression of [...compressionTypes, 'none', 'none', 'none'] as const) {
    append(log, buildBatch({ records, compression }))
  }
  log.truncateTo(0, cause)
  const exported = await ok(`set-aside export ${path}`)
  assert.equal(exported.match(/"key":"k","value(":null|Base64":"\/+"),"headersBase64":\{"h":"\/g=="\}/g)?.length, 16)
  await using kafka = await startBroker({ topics: { events: { config: { 'retention.ms': -1 } } } })
  await commandsFor(kafka).ok('produce events --json', { input: exported })
  assert.ok((await commandsFor(kafka).ok('consume events --json')) === exported)
})

test('transactions end across the steps of a truncation, and what is left out is said', async t => {
  const { path, log } = open(t, 'transactions')
  const write = (value: string, producerId: number, baseSequence: number) =>
    put(log, [value], { producerId, producerEpoch: 0, baseSequence, isTransactional: true })
  write('aborted', 1, 0)
  write('committed', 2, 0)
  marker(log, 'ABORT', 1)
  marker(log, 'COMMIT', 2)
  write('again', 1, 1)
  write('open', 2, 1)
  marker(log, 'COMMIT', 1)
  put(log, ['plain'])
  log.truncateTo(2, cause)
  log.truncateTo(0, cause)
  const { stdout, stderr } = await fails(`set-aside export ${path}`, 1, /may lack committed records.*--no-open/)
  assert.equal(valuesIn(stdout), 'committed again plain')
  assert.equal(await ok(`set-aside export ${path} --no-open`), stdout)
  assert.match(stderr, /Exported 3 records.*1 record of aborted.*1 record of transactions whose end is not known/s)
  assert.equal(valuesIn(await ok(`set-aside export ${path} --open`)), 'committed again open plain')
  assert.equal(valuesIn(await ok(`set-aside export ${path} --uncommitted`)), 'aborted committed again open plain')
})

test('records of two replicas appear once, those of another epoch too, and deleted ones not at all', async t => {
  const [one, two] = [open(t, 'one'), open(t, 'two')]
  for (const { log } of [one, two]) {
    put(log, ['deleted', 'a'])
    log.advanceStart(1)
  }
  put(one.log, ['b'])
  put(two.log, ['c'], {}, 1)
  for (const { log } of [one, two]) log.truncateTo(0, cause)
  assert.equal(valuesIn(await ok(`set-aside export ${one.path} ${two.path}`)), 'a b c')
})

test('recovery keeps the records behind a damaged batch, but not a torn end', async t => {
  const { path, log, directory } = open(t, 'damaged')
  for (const value of ['first', 'rotten', 'third', 'fourth', 'torn']) put(log, [value])
  directory.abandon()
  const file = `${path}/events-0/${'0'.repeat(20)}.log`
  writeFileSync(file, readFileSync(file).subarray(0, -3))
  open(t, 'damaged').directory.abandon()
  assert.deepEqual(await json(`set-aside list ${path}`), [])
  writeFileSync(file, readFileSync(file, 'latin1').replace('rotten', 'ROTTEN'), 'latin1')
  assert.equal(open(t, 'damaged').log.logEndOffset, 1)
  const { stdout } = await fails(`set-aside export ${path}`, 1, /skipped damaged bytes in 1 file/)
  assert.equal(valuesIn(stdout), 'third fourth')
})

test('strays are listed and exported, and only what is chosen and confirmed is deleted', async t => {
  const { path, log, directory, create } = open(t, 'deletion')
  put(log, ['a'])
  log.truncateTo(0, cause)
  put(create('old'), ['b'])
  directory.markStray(create('old'), startMs)
  await fails(`set-aside export ${path}`, 2, /--topic: events, old/)
  await fails(`set-aside export ${path} --topic evnts`, 1, /no records/)
  await fails(`set-aside list ${folder.path}`, 1, /is not a log directory/)
  await fails(`set-aside delete ${path} --id events-0 --yes`, 1, /there is no entry events-0/)
  await fails(`set-aside delete ${path}`, 2, /last copy.*add --yes/s)
  await fails(`set-aside delete ${path}`, 1, /nothing was changed/, { isTTY: true, input: 'n\n' })
  assert.match(await ok(`set-aside delete ${path} --dry-run --yes`), /would delete 2 folders/)
  assert.match(await ok(`set-aside list ${path}`), /events-0\.\d+ +loss +0-0 .*\nold-0\.\w+-stray +stray +0-\?/)
  await ok(`set-aside delete ${path} --kind loss`, { isTTY: true, input: 'y\n' })
  assert.equal(valuesIn(await ok(`set-aside export ${path}`)), 'b')
  await ok(`set-aside delete ${path} --yes`)
  assert.deepEqual(await json(`set-aside list ${path}`), [])
})

test('an export that leaves out only aborted records is complete', async t => {
  const { path, log } = open(t, 'aborted')
  put(log, ['aborted'], { producerId: 1, producerEpoch: 0, baseSequence: 0, isTransactional: true })
  marker(log, 'ABORT', 1)
  put(log, ['plain'])
  log.truncateTo(0, cause)
  assert.equal(valuesIn(await ok(`set-aside export ${path}`)), 'plain')
})
