import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode, errorName } from '#protocol/errors.js'
import type { Disk } from '#storage/disk.js'
import { LogError } from '#storage/log-error.js'
import { loaded } from '../../storage/support.js'
import type { TopicOptions } from '../../support/replica-broker.js'
import { batchOf, produceTo, replicaSetting, restartBroker, settingWithTopic } from '../handlers/replica-support.js'

const QUICK_RETENTION = { config: { initialTaskDelayMs: 1000, retentionCheckMs: 1000 } }

function folders(disk: Disk, pattern: RegExp): string[] {
  return disk.list('/data').flatMap(({ name }) => (pattern.test(name) ? name : []))
}

test('replicas are created and removed with the metadata', async () => {
  const { broker, client, disk, clock } = await settingWithTopic(2)
  broker.createTopic('elsewhere', 1, { replicas: [2] })
  produceTo(client, batchOf(['a']))
  assert.deepEqual(folders(disk, /^(t|elsewhere)-/), ['t-0', 't-1'])
  const partition = broker.replicas.partitionOf('t', 0)
  broker.deleteTopic('t')
  assert.equal(partition.isRemoved, true)
  assert.deepEqual(folders(disk, /^t-\d$/), [])
  assert.equal(folders(disk, /^t-\d\.[0-9a-f]{32}-delete$/).length, 2)
  assert.equal(errorName(produceTo(client, batchOf(['b'])).errorCode), 'UNKNOWN_TOPIC_OR_PARTITION')
  broker.replicas.startHousekeeping()
  await clock.advance(62_000)
  assert.deepEqual(folders(disk, /delete$/), [])
})

test('deleted files are removed soon after file.delete.delay.ms', async () => {
  const { broker, client, disk, clock } = await replicaSetting()
  broker.replicas.startHousekeeping()
  const left = (): number => folders(disk, /delete$/).length
  broker.createTopic('brief', 1, { config: { fileDeleteDelayMs: 100 } })
  broker.createTopic('long', 1, { config: { fileDeleteDelayMs: 3000 } })
  produceTo(client, batchOf(['a']), { topic: 'brief' })
  await clock.advance(10)
  broker.deleteTopic('long')
  broker.deleteTopic('brief')
  await clock.advance(99)
  assert.equal(left(), 2)
  await clock.advance(52)
  assert.equal(left(), 1)
  await clock.advance(2840)
  assert.equal(left(), 1)
  await clock.advance(70)
  assert.equal(left(), 0)
})

test('an error while removing deleted files is logged, unless the directory failed and was logged already', async () => {
  const { broker, clock, logger } = await replicaSetting()
  const [directory] = broker.directories
  const errors = [new TypeError('a bug'), new LogError('KAFKA_STORAGE_ERROR', 'the disk')]
  Object.defineProperty(directory!.removals, 'nextDueMs', { get: () => (errors.length > 0 ? 0 : Infinity) })
  directory!.removals.removeDue = () => Promise.reject(errors.shift())
  broker.replicas.startHousekeeping()
  await clock.advance(5000)
  const told = logger.lines.filter(({ message }) => message === 'deleted files could not be removed')
  assert.deepEqual(
    told.map(({ level, fields }) => [level, String((fields as { readonly err: Error }).err)]),
    [['error', 'TypeError: a bug']],
  )
})

test('requests are handled while many replicas are created, and halt() stops the creation', async () => {
  const { broker, client, clock } = await settingWithTopic()
  const passing = clock.now.bind(clock)
  let spent = 0
  // Time passes whenever the clock is read, as if creating a replica took a while.
  clock.now = () => passing() + spent++
  broker.createTopic('many', 40)
  const made = (): number => [...broker.replicas.partitions()].length
  const atOnce = made()
  assert.ok(atOnce > 1 && atOnce < 20, `${atOnce} replicas`)
  assert.equal(errorName(produceTo(client, batchOf(['a'])).errorCode), 'NONE')
  const late = { topic: 'many', partition: 39 }
  assert.equal(errorName(produceTo(client, batchOf(['a']), late).errorCode), 'NOT_LEADER_OR_FOLLOWER')
  await clock.settle()
  assert.equal(made(), 41)
  assert.equal(errorName(produceTo(client, batchOf(['a']), late).errorCode), 'NONE')
  broker.createTopic('more', 40)
  broker.replicas.halt()
  const before = made()
  await clock.settle()
  assert.equal(made(), before)
})

test('a topic that is deleted and created again is empty', async () => {
  const { broker, client } = await settingWithTopic()
  produceTo(client, batchOf(['a', 'b']))
  broker.deleteTopic('t')
  broker.createTopic('t', 1)
  assert.equal(produceTo(client, batchOf(['c'])).baseOffset, 0)
})

test('a replica is removed when it is reassigned to another broker, and created when it comes back', async () => {
  const { broker, disk } = await settingWithTopic()
  broker.changePartition('t', 0, { replicas: [2], isr: [2], leader: 2 })
  assert.deepEqual(folders(disk, /^t-\d$/), [])
  assert.throws(() => broker.replicas.partitionOf('t', 0), /NOT_LEADER_OR_FOLLOWER/)
  broker.changePartition('t', 0, { replicas: [1], isr: [1], leader: 1 })
  assert.equal(broker.replicas.partitionOf('t', 0).isLeader, true)
})

test('a new log goes to the directory with the fewest replicas, or to the one in the metadata', async () => {
  const { broker } = await settingWithTopic(9, {}, { logDirs: ['/one', '/two', '/three'] })
  const counts = broker.directories.map(directory => [...directory.logs()].length)
  assert.deepEqual(counts, [3, 3, 3])
  const { directoryId } = broker.directories[1]!.metaProperties!
  broker.createTopic('u', 1, { directories: [directoryId!] })
  assert.equal(broker.replicas.partitionOf('u', 0).directory.path, '/two')
})

test('a restart keeps log start offset, high watermark and log end offset, and a kill keeps the written records', async () => {
  const first = await settingWithTopic()
  first.broker.replicas.startHousekeeping()
  produceTo(first.client, batchOf(['a', 'b', 'c']))
  produceTo(first.client, batchOf(['d']))
  first.broker.replicas.partitionOf('t', 0).deleteRecords(2)
  await first.clock.advance(6000)
  const { clock, disk } = first
  const closing = first.broker.close()
  await clock.settle()
  await closing
  const second = await restartBroker(first, {}, { disk })
  const partition = second.broker.replicas.partitionOf('t', 0)
  assert.deepEqual([partition.log.logStartOffset, partition.highWatermark, partition.log.logEndOffset], [2, 4, 4])
  assert.equal(produceTo(second.client, batchOf(['e'])).baseOffset, 4)
  const third = await restartBroker(second)
  assert.equal(third.broker.replicas.partitionOf('t', 0).log.logEndOffset, 5)
})

test('after a restart a follower starts with the high watermark from the checkpoint', async () => {
  const first = await settingWithTopic(1, { replicas: [1, 2], isr: [1, 2] })
  first.broker.replicas.startHousekeeping()
  produceTo(first.client, batchOf(['a', 'b', 'c']), { acks: 1 })
  const leading = first.broker.replicas.partitionOf('t', 0)
  leading.leader!.onFollowerFetch(2, { fetchOffset: 2, logStartOffset: 0, brokerEpoch: 1 }, 3, first.clock.now())
  leading.advanceHighWatermark()
  await first.clock.advance(6000)
  const { broker } = await restartBroker(first, { replicas: [1, 2], isr: [2], leader: 2, leaderEpoch: 1 })
  const partition = broker.replicas.partitionOf('t', 0)
  assert.deepEqual([partition.isLeader, partition.highWatermark, partition.log.logEndOffset], [false, 2, 3])
})

test('logs that the first metadata does not assign to this broker are stray, and stay on the disk', async () => {
  const first = await replicaSetting()
  first.broker.createTopic('gone', 1)
  first.broker.createTopic('other-id', 1)
  first.broker.createTopic('kept', 1)
  const closing = first.broker.close()
  await first.clock.settle()
  await closing
  const kept = first.broker.topicIds.get('kept')!
  const { disk, logger } = await replicaSetting({
    disk: first.disk,
    clock: first.clock,
    prepare: broker => {
      broker.createTopic('kept', 1, { id: kept })
      broker.createTopic('other-id', 1)
    },
  })
  assert.equal(folders(disk, /^gone-0\.[0-9a-f]{32}-stray$/).length, 1)
  assert.equal(folders(disk, /^other-id-0\.[0-9a-f]{32}-stray$/).length, 1)
  assert.ok(disk.exists('/data/kept-0') && disk.exists('/data/other-id-0'))
  assert.equal(logger.lines.filter(({ message }) => /found a stray/.test(message)).length, 2)
})

/** Restarts a broker whose log `t-0` has two records and lost its topic id. */
async function afterLostId(options: TopicOptions, forge?: (id: string) => string) {
  const first = await settingWithTopic()
  produceTo(first.client, batchOf(['a', 'b']))
  const id = first.broker.topicIds.get('t')!
  const left = first.disk.killed()
  left.replaceFile('/data/t-0/partition.metadata', Buffer.from(forge ? `version: 0\ntopic_id: ${forge(id)}` : ''))
  const next = await restartBroker(first, options, { disk: left })
  const strays = folders(next.disk, /^t-0\.[0-9a-f]{32}-stray$/)
  const { log } = next.broker.replicas.partitionOf('t', 0)
  return { ...next, id, strays, log }
}

test('a log without a topic id keeps its records and gets the id if the replica is in the ISR', async () => {
  const { id, strays, log, client, disk, logger } = await afterLostId({})
  assert.deepEqual([strays, log.topicId, log.logEndOffset], [[], id, 2])
  assert.match(disk.readFile('/data/t-0/partition.metadata').toString(), new RegExp(`topic_id: ${id}$`))
  assert.equal(produceTo(client, batchOf(['c'])).baseOffset, 2)
  assert.ok(logger.lines.some(({ level, message }) => level === 'warn' && /has no topic id/.test(message)))
})

test('an id with one wrong character is damaged, but one with two belongs to another topic', async () => {
  const changed = (count: number) => (id: string) =>
    [...id].map((char, at) => (at >= count ? char : char === 'x' ? 'y' : 'x')).join('')
  const { id, strays, log } = await afterLostId({}, changed(1))
  assert.deepEqual([strays, log.topicId, log.logEndOffset], [[], id, 2])
  assert.equal((await afterLostId({}, changed(2))).strays.length, 1)
})

test('a log without a topic id is stray if the replica is not in the ISR, and the new log is empty', async () => {
  const { id, strays, log } = await afterLostId({ replicas: [1, 2], isr: [2], leader: 2 })
  assert.deepEqual([strays.length, log.topicId, log.logEndOffset], [1, id, 0])
})

test('after a power failure a single broker keeps all records on the disk, with or without a topic id', async () => {
  const ids = new Set<string | null>()
  for (let seed = 1; seed <= 40; seed++) {
    const first = await settingWithTopic()
    produceTo(first.client, batchOf(['a']))
    produceTo(first.client, batchOf(['b']))
    const id = first.broker.topicIds.get('t')!
    const directory = loaded(first.disk.crashed(seed))
    const left = directory.get('t', 0)
    if (left === undefined) continue
    if (left.logEndOffset > 0) ids.add(left.topicId)
    const { broker } = await restartBroker(first, {}, { disk: first.disk.crashed(seed) })
    const { log } = broker.replicas.partitionOf('t', 0)
    assert.deepEqual([log.topicId, log.logEndOffset], [id, left.logEndOffset], `seed ${seed}`)
  }
  assert.ok(ids.has(null), 'some logs with records have lost their topic id')
})

test('a replica in the ISR is not created again while an offline directory may have its log', async () => {
  const logDirs = ['/one', '/two']
  const first = await settingWithTopic(1, {}, { logDirs })
  produceTo(first.client, batchOf(['a']))
  const { path } = first.broker.replicas.partitionOf('t', 0).directory
  const id = first.broker.topicIds.get('t')!
  const newId = `${'o'.repeat(21)}A`
  let left = first.disk.killed()
  for (const [failed, end] of [
    [true, null],
    [false, 1],
  ] as const) {
    const disk = left
    const { broker } = await replicaSetting({
      logDirs,
      disk,
      clock: first.clock,
      prepare: again => {
        const directory = again.directories.find(each => each.path === path)!
        disk.failAt(failed ? 1 : Infinity, 'EIO')
        if (failed) assert.throws(() => directory.writeMetaProperties(directory.metaProperties!))
        again.createTopic('t', 1, { id })
        if (!failed) again.createTopic('new', 1, { id: newId })
      },
    })
    if (failed) broker.createTopic('new', 1, { id: newId })
    assert.equal(broker.replicas.partitionOf('new', 0).isOffline, false)
    if (end === null) assert.throws(() => broker.replicas.partitionOf('t', 0), { code: ErrorCode.KAFKA_STORAGE_ERROR })
    else assert.equal(broker.replicas.partitionOf('t', 0).log.logEndOffset, end)
    left = disk.killed()
  }
})

test('changed topic options take effect at once', async () => {
  const { broker, client, clock } = await settingWithTopic(1, {}, QUICK_RETENTION)
  broker.replicas.startHousekeeping()
  assert.equal(produceTo(client, batchOf(['x'.repeat(2000)])).errorCode, 0)
  broker.setConfig('t', { maxMessageBytes: 1000, retentionMs: 5000 })
  assert.equal(errorName(produceTo(client, batchOf(['x'.repeat(2000)])).errorCode), 'MESSAGE_TOO_LARGE')
  clock.epochMs = Date.now()
  await clock.advance(3000)
  const { log } = broker.replicas.partitionOf('t', 0)
  assert.deepEqual([log.logStartOffset, log.logEndOffset], [1, 1], 'retention deleted the old records')
})

test('a failed log directory takes its partitions offline, and the others stay online', async () => {
  const { broker, client, dial, disk, clock } = await settingWithTopic(2, {}, { logDirs: ['/one', '/two'] })
  for (const partition of [0, 1]) produceTo(client, batchOf(['a']), { partition })
  const [first, second] = [0, 1].map(index => broker.replicas.partitionOf('t', index))
  disk.failAt(1, 'EIO')
  assert.equal(errorName(produceTo(dial(), batchOf(['b'])).errorCode), 'KAFKA_STORAGE_ERROR')
  assert.deepEqual([first!.isOffline, second!.isOffline], [true, false])
  assert.equal(produceTo(dial(), batchOf(['b']), { partition: 1 }).errorCode, 0)
  broker.createTopic('u', 2)
  for (const index of [0, 1]) assert.equal(broker.replicas.partitionOf('u', index).directory, second!.directory)
  const { directoryId } = first!.directory.metaProperties!
  broker.createTopic('v', 1, { directories: [directoryId!] })
  assert.throws(() => broker.replicas.partitionOf('v', 0), /KAFKA_STORAGE_ERROR/)
  assert.equal(errorName(produceTo(dial(), batchOf(['b']), { topic: 'v' }).errorCode), 'KAFKA_STORAGE_ERROR')
  broker.deleteTopic('t')
  await clock.settle()
})

test('onLeadership reports when leadership is won, renewed and lost', async () => {
  const { broker, client, partition } = await settingWithTopic(1, { replicas: [1, 2], isr: [1] })
  produceTo(client, batchOf(['a']), { acks: 1 })
  assert.equal(partition.leaderEpochStartOffset, 0)
  broker.changePartition('t', 0, { leader: 2 })
  assert.deepEqual([partition.isLeader, partition.leaderId, partition.leaderEpoch], [false, 2, 1])
  broker.changePartition('t', 0, { leader: 1 })
  assert.deepEqual([partition.isLeader, partition.leaderEpoch, partition.leaderEpochStartOffset], [true, 2, 1])
  assert.deepEqual(partition.logWithEpoch.endOffsetOf(0), { epoch: 0, endOffset: 1 })
})

test('ten thousand partitions are created, and their chores run in slices', async () => {
  const { broker, clock, client } = await replicaSetting(QUICK_RETENTION)
  broker.createTopic('many', 10_000)
  broker.replicas.startHousekeeping()
  await clock.advance(2000)
  assert.equal(produceTo(client, batchOf(['a']), { topic: 'many', partition: 9999 }).errorCode, 0)
})
