/**
 * Tests how a topic restore is planned, including how it handles schemas and how it waits until a topic is deleted. All
 * tests share a broker.
 */
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { buildBatch } from '#protocol/records/build.js'
import { startBroker } from '#src/index.js'
import { createTopic, deleteTopic } from '#src/kafka-client/admin/topics.js'
import { claimCopies, createCopy, newCopyWriter } from '#src/kafka-client/copies/copy-topics.js'
import { REAL_TIME } from '#src/runtime/node/real-time.js'
import { framed } from '#src/serde/framing.js'
import { guidOfDigest } from '#src/serde/registry/state/content.js'
import { decodeRecord } from '#src/serde/registry/stored/decode.js'
import { formatIdentity, sealWriter } from '#src/tools/restore/identity.js'
import type { TopicRestoreJob } from '#src/tools/restore/job.js'
import { planTopicRestore } from '#src/tools/restore/plan.js'
import { restoreTopics } from '#src/tools/restore/restore-topics.js'
import { takeTopics } from '#src/tools/restore/take-topics.js'
import { listVersionsIn, replayRecords } from '#src/tools/transfer/schema-merge.js'
import { clientFor } from '../../../support/clients/kafka-client.js'
import { data, group, marker, THEN } from '../backup/restore/saved.js'
import { hour, memoryBackups } from './jobs.js'

const kafka = await startBroker({ options: { 'log.retention.ms': '-1' } })
const client = await clientFor({ after }, kafka.bootstrapServers)
after(() => kafka.stop())

const TOPIC = { partitions: [{ batches: [data(0, ['a']), data(1, ['b'], { timestamp: THEN + 2 })] }] }
const EARLY = { timeMs: THEN + 1, text: 'early' }
const idOf = async (name: string) => (await client.topics([name]))[0]!.id
const copy = (name: string, writer: ReturnType<typeof newCopyWriter>) =>
  createCopy(client, { name, partitions: 1, replicationFactor: 1, options: new Map() }, writer)

/** Plans a restore and creates its target topics, like a restore command that is interrupted at that point. */
async function begin(job: TopicRestoreJob) {
  const plan = await planTopicRestore(job)
  await takeTopics(job, plan.topics, newCopyWriter('restore', plan.identity, null))
  return plan
}

test('the identity of a restore has exactly the choices that shape its topics', async () => {
  const { save, job } = memoryBackups(client)
  await save({ a: TOPIC }, { groups: [group('g', 'classic', [['a', 0, 2]])] })
  for (const [changes, identity, end] of [
    [{}, /^$/, 2],
    [{ at: { timeMs: hour(1), text: 'now' } }, /^&at=now$/, 2],
    [{ at: EARLY }, new RegExp(`^&at=early&cut=${THEN + 1}&topics=\\w{16}$`), 1],
    [{ as: 'b', replicationFactor: 1, keepsOldRecords: true }, /^&from=a&factor=1&keep=true$/, 2],
  ] as const) {
    const plan = await planTopicRestore(job(['a'], changes))
    assert.match(plan.identity.replace('backup=1-0123456789ab', ''), identity)
    const ends = [plan.topics[0]!.saved.partitions[0]!.endOffset, plan.groups[0]!.offsets[0]!.offset]
    assert.deepEqual([plan.stage, ends, plan.warnings], ['new', [end, end], []])
  }
  await assert.rejects(planTopicRestore(job(['a'], { replicationFactor: 2 })), /1 broker/)
  await save({ a: TOPIC }, { selection: { topics: [], exclude: [], without: ['groups'] } })
  assert.deepEqual((await planTopicRestore(job(['a']))).warnings, ['this backup has no consumer group offsets'])
  const bare = await planTopicRestore(job(['a'], { restoresGroups: false, restoresSchemas: false }))
  assert.deepEqual([bare.warnings, bare.schemas], [[], null])
  assert.deepEqual((await planTopicRestore(job(['a'], { restoresGroups: false, backup: '1' }))).groups, [])
})

test('an unfinished restore is continued with its own choices, and flags must not contradict them', async () => {
  const { save, job, store } = memoryBackups(client)
  await save({ c1: TOPIC, c2: TOPIC, plain: TOPIC })
  const flags = { at: EARLY, replicationFactor: 1, keepsOldRecords: true }
  const { identity } = await begin(job(['c*'], flags))
  await begin(job(['plain']))
  await save({ c1: TOPIC, c2: TOPIC, plain: TOPIC })
  for (const changes of [{}, { ...flags, backup: '1', at: { ...EARLY, timeMs: hour(5) } }]) {
    const plan = await planTopicRestore(job(['c*'], changes))
    assert.deepEqual([plan.stage, plan.identity, plan.source.timeMs], ['unfinished', identity, EARLY.timeMs])
  }
  for (const [topic, changes, message] of [
    ['plain', { backup: '2' }, /unfinished, and it began without this --backup/],
    ['plain', { at: EARLY }, /without this --at/],
    ['plain', { replicationFactor: 1 }, /without this --replication-factor/],
    ['plain', { keepsOldRecords: true }, /without this --keep-old-records/],
    ['plain', { as: 'c1' }, /topic 'c1' belongs to another unfinished restore/],
    ['c1', {}, /name the same topics as before/],
    ['plain', { store: memoryBackups().store }, /is unfinished, but there is no backup 1-/],
    ['plain', { signal: AbortSignal.abort(new Error('stopped')) }, /^Error: stopped$/],
  ] as const) {
    await assert.rejects(planTopicRestore(job([topic], changes)), message)
  }
  assert.equal((await planTopicRestore(job(['plain'], { as: 'beside' }))).identity, 'backup=2-0123456789ab&from=plain')
  store.bucket.before = () => Promise.reject(new RangeError('bug'))
  await assert.rejects(planTopicRestore(job(['plain'])), RangeError)
})

test('a topic that exists is never overwritten, and the refusal says what fits the case', async () => {
  const { save, job } = memoryBackups(client)
  for (const name of ['same', 'other']) await createTopic(client, name, {})
  await copy('mirrored', newCopyWriter('mirror', 'backup=2-0123456789ab', null))
  await save({ other: { ...TOPIC, id: 'first' } })
  await save({ same: { ...TOPIC, id: await idOf('same') }, other: TOPIC, mirrored: TOPIC, free: TOPIC })
  for (const [topics, changes, message] of [
    [['same'], {}, /: topic 'same' exists, and a restore never overwrites a topic\. To restore one topic under/],
    [['same', 'free'], {}, /overwrites a topic\. To restore only the others, add --exclude/],
    [['other'], {}, /'other' is not the one in backup 2-.*Note that other was deleted and created again/],
    [['same', 'other'], {}, /: topics same, other exist/],
    [['free'], { as: 'same' }, /overwrites a topic\. Choose another name with --as$/],
    [['mirrored'], { waitsForDeletion: true }, /belongs to mirror 'backup=2-/],
  ] as const) {
    await assert.rejects(planTopicRestore(job(topics, changes)), message)
  }
})

test('a seal counts only while all topics of the restore are there', async () => {
  const { save, job } = memoryBackups(client)
  const { id: backup } = await save({ s1: TOPIC, s2: TOPIC, s3: TOPIC })
  await createTopic(client, 's1', {})
  const writer = newCopyWriter('restore', formatIdentity({ backup }), null)
  const ids = [await idOf('s1'), await copy('s2', writer)]
  await claimCopies(client, ['s2'], sealWriter({ ...writer, epoch: 2 }, ids))
  await assert.rejects(planTopicRestore(job(['s*'])), /topic 's1' exists/)
  const plan = await planTopicRestore(job(['s1', 's2']))
  assert.deepEqual([plan.stage, plan.schemas], ['sealed', null])
  await deleteTopic(client, 's1', ids[0]!)
  await assert.rejects(restoreTopics(job(['s1', 's2']), plan), /topic 's1' was deleted during the restore/)
  assert.equal((await planTopicRestore(job(['s1', 's2']))).stage, 'unfinished')
})

test('a restore that waits for a deletion asks once for each topic in its way, for ten minutes', async () => {
  const { save, job } = memoryBackups(client)
  await save({ busy: TOPIC })
  await createTopic(client, 'busy', {})
  const remove = async () => deleteTopic(client, 'busy', await idOf('busy'))
  const wait = async (stepMs: number, onPause: (count: number) => unknown, signal = new AbortController().signal) => {
    const asked: number[] = []
    let count = 0
    const clock = { now: () => count * stepMs, wallTime: () => 0, pause: async () => void (await onPause(++count)) }
    const changes = { clock, signal, waitsForDeletion: true, onObstacle: () => asked.push(count) }
    const outcome = await begin(job(['busy'], changes)).then(({ stage }) => stage, String)
    return [outcome, count, asked]
  }
  assert.deepEqual(await wait(200_000, () => {}), ["Failure: topic 'busy' was not deleted within 10 minutes", 3, [0]])
  const stop = new AbortController()
  assert.deepEqual(await wait(200_000, () => stop.abort('stopped'), stop.signal), ['stopped', 1, [0]])
  const recreate = async (count: number) => {
    if (count === 1 || count === 3) await remove()
    if (count === 1) await createTopic(client, 'busy', {})
  }
  assert.deepEqual(await wait(250, recreate), ['new', 3, [0, 2]])
  assert.equal((await planTopicRestore(job(['busy']))).stage, 'unfinished')
})

function schemaRecord(id: number, subject = `s${id}`, size = id) {
  const schema = JSON.stringify({ type: 'fixed', name: 'F', size })
  const key = JSON.stringify({ keytype: 'SCHEMA', subject, version: 1 })
  return { key, value: JSON.stringify({ subject, version: 1, id, schema }) }
}

function topicWith(records: readonly { key: string | Buffer; value: string | Buffer | null; headers?: never }[]) {
  const toBytes = (value: string | Buffer | null) => (value === null ? null : Buffer.from(value))
  const all = records.map(one => ({ ...one, timestamp: THEN, key: toBytes(one.key), value: toBytes(one.value) }))
  return { partitions: [{ batches: [buildBatch({ records: all })] }] }
}

const naming = (id: number) => framed(id, Buffer.alloc(0))

test('a restore brings the schemas that its records name, and refuses to replace one', async () => {
  const { save, job, store } = memoryBackups(client)
  const schemas = [1, 2, 3, 4, 5, 6, 7].map(id => schemaRecord(id))
  const { key, value } = schemas[3]!
  const [{ digest }] = listVersionsIn(replayRecords([decodeRecord(key, value, 0) as never]), null) as [never]
  const guid = Buffer.from(`01${guidOfDigest(digest).replaceAll('-', '')}`, 'hex')
  const { partitions } = topicWith([
    { key: naming(5), value: null },
    { key: naming(1), value: naming(77) },
    { key: 'k', value: naming(2), headers: [{ key: '__value_schema_id', value: guid }] as never },
    { key: naming(3), value: null },
    { key: naming(6), value: null },
  ])
  const noise = [
    { key: '{"keytype":"NOOP"}', value: null },
    { key: '{', value: '' },
  ]
  const _schemas = topicWith([...noise, ...schemas, schemaRecord(0, 'unused')])
  const ended = { partitions: [{ batches: [marker(0, 'ABORT', { producer: [1, 0] })] }] }
  await save({ _schemas, named: { partitions: [{ ...partitions[0], startOffset: 1, endOffset: 4 }] }, named2: ended })
  const shares: number[] = []
  const first = job(['named*'], {
    onProgress: one => one.step === 'schemas' && shares.push(one.bytes / one.totalBytes),
  })
  const plan = await planTopicRestore(first)
  assert.deepEqual(plan.schemas!.additions.map(text => /\d+/.exec(text)![0]).sort(), ['1', '3', '4'])
  assert.deepEqual([shares.length, shares.at(-1)], [2, 1])
  await restoreTopics({ ...first, clock: REAL_TIME }, plan)

  await save({ _schemas: topicWith([schemas[0]!]), again: topicWith([{ key: naming(1), value: null }]) })
  const unread = job(['again'], { onProgress: ({ step }) => assert.equal(step, 'search') })
  assert.deepEqual((await planTopicRestore(unread)).schemas!.additions, [])
  const clash = topicWith([schemaRecord(1, 'clash', 99)])
  const broken = topicWith([{ key: 'k', value: 'v' }])
  broken.partitions[0]!.batches[0]!.fill(0xff, 61)
  await save({ _schemas: clash, again: topicWith([{ key: naming(1), value: null }]), unrelated: TOPIC, broken })
  await assert.rejects(planTopicRestore(job(['again'])), /never overwrites a schema.*add --without schemas/)
  await assert.rejects(planTopicRestore(job(['broken'])), /cannot look for schemas in broken-0: .*--without schemas/)
  assert.deepEqual((await planTopicRestore(job(['unrelated']))).schemas!.additions, [])
  await store.delete(['data/3-0123456789ab-0.batches'])
  await assert.rejects(planTopicRestore(job(['unrelated'])), /does not exist\. .*add --without schemas/)
  store.bucket.before = ({ name }) => name === 'read' && Promise.reject(new RangeError('bug'))
  await assert.rejects(planTopicRestore(job(['unrelated'])), RangeError)
})
