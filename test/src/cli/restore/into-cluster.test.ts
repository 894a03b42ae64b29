import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { buildBatch } from '#protocol/records/build.js'
import { startBroker } from '#src/index.js'
import { CopyAppender } from '#src/kafka-client/copies/copy-appender.js'
import { createCopy, newCopyWriter, releaseCopies } from '#src/kafka-client/copies/copy-topics.js'
import { topicNames } from '#src/kafka-client/partitions.js'
import { framed } from '#src/serde/framing.js'
import { dataKey, manifestKey } from '#src/tools/backup/format/keys.js'
import { findBackup, readManifest } from '#src/tools/backup/format/manifest.js'
import { readTargetOffsets } from '#src/tools/transfer/group-offsets.js'
import { joinIdle } from '../../../support/idle-member.js'
import { numberedSchema, registryJson } from '../../../support/registry/registry-request.js'
import { readCommitted, startProducer } from '../../../support/transactional-producer.js'
import { data, group, marker, THEN } from '../../tools/backup/restore/saved.js'
import { commandsFor } from '../admin/run.js'
import { runRestore, startTarget } from './running.js'

const { kafka, client, readLog, newBackups, ok, json, fails } = await startTarget()
const holding = (value: string, id: string | null = null) => ({ id, partitions: [{ batches: [data(0, [value])] }] })
const only = (...topics: string[]) => ({ selection: { topics, exclude: [], without: [] } })
const exists = async (topic: string) => (await topicNames(client)).includes(topic)
const offsetsOf = async (id: string, type = 'classic') =>
  (await readTargetOffsets(client, { id, type })).map(one => `${one.topic}-${one.partition}:${one.offset}`).join(' ')

/** A share group that has acknowledged nothing after its start offset. */
function shareGroup(id: string, topic: string, offset: number) {
  const saved = group(id, 'share', [[topic, 0, offset]])
  return { ...saved, offsets: saved.offsets.map(one => ({ ...one, deliveries: [] })) }
}

test('a topic returns with its gaps, start and end, options and groups, after a plan and a question', async () => {
  const backups = await newBackups()
  const [late, open] = [{ producer: [1, 0] }, { producer: [2, 0] }] as const
  const batches = [data(4, ['gone', 'a']), data(9, ['b'], late), marker(10, 'COMMIT', late), data(11, ['c'], open)]
  const partitions = [{ batches, startOffset: 5, endOffset: 14, lateCommits: [10] }, { startOffset: 2 ** 33 }, {}]
  const groups = [group('g', 'consumer', [['t', 0, 99]]), shareGroup('queue', 't', 9)]
  await backups.save({ t: { partitions, options: { 'max.message.bytes': '1234' } }, other: holding('x') }, { groups })
  await backups.expect(
    '--topics t --dry-run',
    0,
    /Topic t: 3 partitions.*\nConsumer group offsets: g, queue\.\n(.*\n)*Dry run/,
  )
  await backups.expect('--topics t', 2, /add --yes/)
  await backups.expect('--topics t', 1, /nothing was changed/, { isTTY: true, input: 'n\n' })
  assert.equal(await exists('t'), false)
  await backups.expect('--topics t', 0, /Restored t, with the offsets of 2 groups/, { isTTY: true, input: 'y\n' })
  assert.equal(await readLog('t'), 'from 5 5:a 9:b 10:ABORT 11:c 13:ABORT 14:ABORT')
  assert.deepEqual([await readLog('t', 1), await readLog('t', 2)], [`from ${2 ** 33}`, 'from 0'])
  assert.deepEqual([await offsetsOf('g'), await offsetsOf('queue', 'share')], ['t-0:14', 't-0:9'])
  assert.match(await ok('configs list --topic t'), /max.message.bytes +topic +1234/)
  assert.equal(await exists('other'), false)
  await kafka.produce('t', [{ value: 'new', partition: 0 }])
  await backups.expect('--topics t --yes', 1, /never overwrites a topic/)
  assert.deepEqual(await readCommitted(() => kafka.brokers, 't', 0, undefined, 5), ['a', 'new'])
})

test('the newest backup that has all topics is chosen, and the others that matter are named', async () => {
  const backups = await newBackups()
  const plan = (flags: string, message: RegExp, status = 0) =>
    backups.expect(`--dry-run --topics ${flags}`, status, message)
  await plan('a1', /no completed backup/, 1)
  const x = holding('x')
  await backups.save({ a1: x, a2: x, deleted: x })
  await backups.save({ a1: x, a2: x, young: x })
  const { id, timeMs } = await backups.save({ a1: x }, only('a1'))
  assert.equal((await plan('a1', /^Backup 3-/)).stderr, '')
  await plan('a2', /^Backup 2-/)
  await plan('a*', /^Backup 2-.*backup 3-\w+ has a newer state of a1/s)
  await plan('* --exclude a*', /^Backup 2-.*deleted is not in this backup, but in backup 1-/s)
  await plan('a2,deleted', /^Backup 1-/)
  await plan('a1 --backup 2', /^Backup 2-/)
  await plan('a1 --at 2020-01-01T01:30Z', /^Backup 1-.*add --backup 2-/s)
  await plan('young --at 2020-01-01T01:30Z', /^Backup 2-.*records are cut/s)
  await plan('deleted,young', /no single backup/, 1)
  await plan('deleted --backup 2', /backup 2 has no topic 'deleted'/, 1)
  await plan('a1 --backup 9', /there is no backup 9/, 1)
  await plan('a11', /has a topic 'a11'. Did you mean 'a1'/, 1)
  writeFileSync(join(backups.folder, manifestKey(id, timeMs)), 'damaged')
  await plan('a1', /is damaged.*add --backup 2-/, 1)
})

test('a topic that clients have created again is named, and the restore takes its name when it is deleted', async () => {
  const backups = await newBackups()
  await ok('topics create again')
  await backups.save({ again: holding('old', 'first') })
  await backups.expect('--topics again --yes', 1, /is not the one in backup 1-.*--as NAME.*--wait-for-delete/)
  await backups.save({ again: holding('new', (await client.topics(['again']))[0]!.id) })
  await backups.expect('--topics again --yes', 1, /deleted and created again after backup 1-.*add --backup 1-/)
  let deletion: Promise<unknown> | undefined
  const onOutput = (text: string) => {
    if (text.includes('ottla topics delete again')) deletion = ok('topics delete again --yes')
  }
  await backups.expect('--topics again --yes --backup 1 --wait-for-delete', 0, /Restored again/, { onOutput })
  await deletion
  assert.equal(await readLog('again'), 'from 0 0:old')
})

test('a running group keeps its offsets, and the printed commands set the saved ones later', async () => {
  const backups = await newBackups()
  const groups = ['busy', 'idle'].map(id => group(id, 'classic', [['read', 0, 1]]))
  await backups.save({ read: holding('x') }, { groups })
  await ok('topics create elsewhere')
  const leave = await joinIdle(client, 'consumer', 'busy', 'elsewhere')
  const { stdout } = await backups.expect('--topics read --yes', 4, /Warning: group 'busy' has members/)
  await ok('groups reset-offsets idle --to 0 --yes')
  const beside = await backups.expect(
    '--topics read --as beside --yes --json',
    4,
    /no offsets for beside.*--without groups/,
  )
  assert.deepEqual(
    JSON.parse(beside.stdout).groups.map((one: { skipped: unknown }) => one.skipped),
    ['it has members', null],
  )
  await backups.expect('--topics read --as bare --without groups --yes')
  assert.deepEqual([await offsetsOf('busy'), await offsetsOf('idle')], ['', 'beside-0:1 read-0:0'])
  await leave()
  await commandsFor(null).ok(/^ {2}ottla (.*)/m.exec(stdout)![1]!)
  assert.equal(await offsetsOf('busy'), 'read-0:1')
})

test('a group of another type is reported, and does not hold back the topic', async () => {
  const backups = await newBackups()
  await backups.save({ typed: holding('x') }, { groups: [shareGroup('changed', 'typed', 1)] })
  await ok('topics create plain')
  await ok('groups reset-offsets changed --topic plain --to 0 --yes')
  await backups.expect('--topics typed --yes', 4, /Group 'changed' did not get its offsets: GROUP_ID_NOT_FOUND/)
  assert.equal(await readLog('typed'), 'from 0 0:x')
})

test('a cut keeps transactions across topics whole, and stays the same when the restore continues', async () => {
  const backups = await newBackups()
  const committedAt = (ms: number) => ({
    partitions: [
      {
        batches: [
          data(0, ['x'], { producer: [1, 0] }),
          marker(1, 'COMMIT', { producer: [1, 1], timestamp: THEN + ms }),
        ],
      },
    ],
  })
  await backups.save(
    { cut1: committedAt(1), cut2: committedAt(9) },
    { groups: [group('far', 'classic', [['cut2', 0, 2]])] },
  )
  await backups.interrupt(['cut*'], { at: { timeMs: THEN + 5, text: '2h' } })
  for (const flag of ['--at 3h', '--backup 2', '--keep-old-records', '--replication-factor 1']) {
    await backups.expect(`--topics cut* ${flag} --yes`, 1, /is unfinished, and it began without this --/)
  }
  await backups.expect('--topics cut1 --yes', 1, /name the same topics/)
  await backups.expect('--topics cut1 --as cut2 --yes', 1, /belongs to another unfinished restore/)
  await backups.expect('--topics cut* --at 2h --yes', 4, /continues an unfinished restore.*their input \(far\)/s)
  for (const topic of ['cut1', 'cut2']) assert.equal(await readLog(topic), 'from 0 0:x 1:ABORT')
  assert.equal(await offsetsOf('far'), 'cut2-0:1')
})

test('after a damaged object, the other topics are finished, and the damaged one is given up', async () => {
  const backups = await newBackups()
  await backups.save({ bad: holding('early') })
  const { id } = await backups.save({ bad: holding('late'), good: holding('x') })
  const path = join(backups.folder, dataKey(id, 0))
  writeFileSync(path, readFileSync(path).reverse())
  await backups.expect('--topics bad,good --yes', 1, /has not finished.*is damaged.*--exclude/s)
  await fails('produce bad', 1, /being restored/, { input: 'x\n' })
  await backups.expect('--topics bad,good --exclude bad --yes')
  await ok('topics delete bad --yes')
  await backups.expect('--topics bad --backup 1 --yes')
  assert.deepEqual([await readLog('bad'), await readLog('good')], ['from 0 0:early', 'from 0 0:x'])
})

test('old records cause a warning, unless retention is turned off', async () => {
  const backups = await newBackups()
  await backups.save({ old: { ...holding('x'), inherited: { 'retention.ms': '60000' } } })
  await backups.expect(
    '--topics old --as aged --dry-run --allow-expiry',
    0,
    /retention will soon delete old records of aged/,
  )
  assert.equal((await backups.expect('--topics old --keep-old-records --yes')).stderr, '')
  assert.match(await ok('configs list --topic old'), /retention.ms +topic +-1/)
})

test('the schemas that prefixes and headers name return with their ids, but never over others', async () => {
  const backups = await newBackups()
  await using source = await startBroker({ registry: true, topics: { framed: {} } })
  const register = (number: number) =>
    registryJson<{ guid: string }>(`${source.registryUrl}/subjects/s${number}/versions`, {
      schema: numberedSchema(number),
    })
  for (const number of [1, 2, 3]) await register(number)
  const guid = Buffer.from(`01${(await register(4)).guid.replaceAll('-', '')}`, 'hex')
  const naming = (id: number) => framed(id, Buffer.alloc(0))
  await source.produce('framed', [
    { key: naming(1), value: naming(77) },
    { key: 'k', value: naming(2), headers: { __key_schema_id: naming(3), __value_schema_id: guid } },
  ])
  await commandsFor(source).ok(`backup ${backups.folder}`)
  await backups.expect('--topics * --yes', 0, /Restored framed\./)
  assert.deepEqual((await readLog('_schemas')).match(/"id":\d+/g)?.sort(), ['"id":1', '"id":3', '"id":4'])

  const others = await newBackups()
  const topicWith = (key: string, value: Buffer) => ({
    partitions: [
      { batches: [buildBatch({ compression: 'gzip', records: [{ timestamp: THEN, key: Buffer.from(key), value }] })] },
    ],
  })
  const version = { subject: 'other', version: 1 }
  const stored = Buffer.from(JSON.stringify({ ...version, id: 1, schema: numberedSchema(9) }))
  const _schemas = topicWith(JSON.stringify({ keytype: 'SCHEMA', ...version }), stored)
  await others.save({ _schemas, clash: topicWith('k', naming(1)), unrelated: holding('x') })
  await others.expect('--topics clash --yes', 1, /never overwrites a schema.*--without schemas/)
  assert.equal(await exists('clash'), false)
  await others.expect('--topics unrelated --yes')
  await others.expect('--topics clash --without schemas --yes')
})

test('a restored topic matches its backup, and is saved and restored again like any other', async () => {
  const { folder, store, expect, interrupt } = await newBackups()
  await ok('topics create round')
  const producer = await startProducer(() => kafka.brokers, 'round', 2)
  for (const [value, isCommitted] of [
    ['a', true],
    ['b', false],
  ] as const) {
    await producer.send('round', 0, [value])
    await producer.end(isCommitted)
  }
  await producer.send('round', 0, ['open'])
  await ok(`backup ${folder} --topics round --exclude _schemas`)
  await ok('topics delete round --yes')
  await producer.init()
  await interrupt(['round'])
  assert.match((await fails(`backup verify ${folder} --against`, 1, /incomplete/)).stdout, /restore has not finished/)
  await expect('--topics round --yes')
  const { comparison } = await json(`backup verify ${folder} --against`)
  assert.deepEqual(
    [comparison.records, comparison.changed],
    [3, ["Topic 'round' was deleted, and restored or created again."]],
  )

  await producer.send('round', 0, ['later'])
  await ok(`backup ${folder} --topics round --exclude _schemas`)
  await ok(`backup verify ${folder} --against --strict`)
  const { producerIdMax } = await readManifest(store, (await findBackup(store, () => true))!)
  assert.equal(producerIdMax, producer.identity.producerId)
  await using restored = await startBroker({ restore: folder })
  assert.deepEqual(await readCommitted(() => restored.brokers, 'round', 0), ['a'])
})

test('a backup leaves out unfinished restores and the state of mirrors, and doubts mirrored transactions', async () => {
  const unfinished = await newBackups()
  await unfinished.save({ 'copy-half': holding('x') })
  await unfinished.interrupt(['copy-half'])
  const writer = newCopyWriter('mirror', 'copy-m', null)
  const create = (name: string) =>
    createCopy(client, { name, partitions: 1, replicationFactor: 1, options: new Map() }, writer)
  await create('__ottla_mirror.copy-m')
  const place = { topic: 'copy-live', topicId: await create('copy-live'), partition: 0, afterOffset: 0 }
  const append = (records: Buffer) => new CopyAppender(client, writer).append([{ ...place, records }])
  const { folder, store } = await newBackups()
  const backup = `backup ${folder} --topics *copy-* --exclude _schemas`
  await append(data(0, ['x'], { producer: [1, 0] }))
  await ok(backup)
  const { topics, notes } = await readManifest(store, (await findBackup(store, () => true))!)
  assert.deepEqual(
    topics.map(({ name, options }) => [name, options]),
    [['copy-live', {}]],
  )
  assert.match(String(notes), /'copy-half' is left out, because its restore has not finished/)
  await ok(`backup verify ${folder} --against --strict`)
  await append(marker(1, 'COMMIT', { producer: [1, 0] }))
  await ok(`backup verify ${folder} --against`)
  for (const _ of ['with a new commit', 'without one']) await fails(backup, 4, /mirrored topics are not proven/)
  await releaseCopies(client, ['copy-live'])
  await ok(backup)
})

test('the documented permissions are enough, and a forbidden group is reported', async () => {
  const { folder, save } = await newBackups()
  await save({ t: holding('x') }, { groups: ['own', 'foreign'].map(id => group(id, 'classic', [['t', 0, 1]])) })
  const user = 'ANONYMOUS'
  await using guarded = await startBroker({
    acls: [
      { user, cluster: true, allow: ['alter', 'describeConfigs'] },
      { user, topic: 't', allow: ['create', 'read', 'write', 'alterConfigs'] },
      { user, group: 'own', allow: 'read' },
    ],
  })
  const { status, text } = await runRestore(`${folder} -b ${guarded.bootstrapServers} --topics t --yes --allow-expiry`)
  assert.match(text, /Restored t, with the offsets of 1 group\.\nGroup 'foreign' .*GROUP_AUTHORIZATION_FAILED/)
  assert.equal(status, 4)
})

test('only a flag chooses a running cluster, and flags of the other mode are refused', async () => {
  const backups = await newBackups()
  await backups.save({ offline: holding('x') })
  const env = { OTTLA_BOOTSTRAP_SERVER: kafka.bootstrapServers, OTTLA_PROFILE: 'prod' }
  const directory = `--data ${backups.folder}-data`
  for (const [flags, status, message] of [
    [`${directory} --dry-run --allow-expiry`, 0, /New cluster/],
    ['', 2, /-b or --profile for a running cluster/],
    ['--yes', 2, /--yes is for a restore into a running cluster/],
    [`${directory} --as x`, 2, /--as is for/],
    [`${directory} --profile prod`, 2, /--data is for the directories of new nodes, but --profile/],
  ] as const) {
    const result = await runRestore(`${backups.folder} --topics offline ${flags}`, { env })
    assert.match(result.text, message)
    assert.equal(result.status, status)
  }
  for (const [flags, message] of [
    ['--json', /^\{"error":.*add --topics/],
    ['--topics a --override a=b', /--override is for/],
    ['--topics a --no-initial-controllers', /--no-initial-controllers is for/],
    ['--topics a,b --as c', /--as needs one topic/],
    ['--topics a --as a/b', /--as 'a\/b' is invalid/],
    ['--topics a --as __consumer_offsets', /needs this name/],
    ['--topics _schemas', /add --as/],
    ['--topics a --exclude a', /leaves no topic/],
    ['--topics a --without acls', /Allowed are groups, schemas/],
    ['--topics a --throttle 5', /--throttle '5' is invalid/],
    ['--topics offline --replication-factor 2', /has 1 broker/],
  ] as const)
    await backups.expect(flags, 2, message)
})
