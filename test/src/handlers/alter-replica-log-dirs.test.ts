import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { AlterReplicaLogDirs } from '#protocol/messages/alter-replica-log-dirs.js'
import { DeleteRecords } from '#protocol/messages/delete-records.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { Produce } from '#protocol/messages/produce.js'
import type { PartitionConfig } from '#src/replication/partition/partition-config.js'
import { LogError } from '#storage/log-error.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import type { TopicOptions } from '../../support/replica-broker.js'
import type { WireClient } from '../../support/wire-client.js'
import {
  type BrokerSettingOptions,
  batchOf,
  breakDirectory,
  fetchRequest,
  logDirsOf,
  produceRequest,
  produceTo,
  replicaSetting,
  restartBroker,
  settingWithTopic,
} from './replica-support.js'

function move(client: WireClient, path: string, topic: string, partitions: number[], version = 2): [number, string][] {
  const request = { dirs: [{ path, topics: [{ name: topic, partitions }] }] }
  const { results } = client.ask(AlterReplicaLogDirs, version, request)
  assert.equal(results[0]!.topicName, topic)
  return results[0]!.partitions.map(({ partitionIndex, errorCode }) => [partitionIndex, errorName(errorCode)])
}

/** The directory of each partition of a topic; `future` for the target of a move. */
function places(client: WireClient): string[] {
  return logDirsOf(client)
    .flatMap(({ logDir, topics }) =>
      topics.flatMap(({ name, partitions }) =>
        partitions.map(each => `${name}-${each.partitionIndex} in ${logDir}${each.isFutureKey ? ' (future)' : ''}`),
      ),
    )
    .sort()
}

/** The topic `t` on a broker with several log directories. t-0 is in `from`, and `to` is another directory. */
async function twoDirectories(topic: TopicOptions = {}, options: BrokerSettingOptions = {}) {
  const setting = await settingWithTopic(1, topic, { logDirs: ['/one', '/two'], ...options })
  const from = setting.partition.directory
  return { ...setting, from, to: setting.broker.directories.find(directory => directory !== from)! }
}

async function filled() {
  const setting = await twoDirectories()
  for (let i = 0; i < 50; i++) produceTo(setting.client, batchOf([`value ${i}`, 'x'.repeat(100_000)]))
  return { ...setting, from: setting.from.path, to: setting.to.path }
}

/** A partition with these records, which is being moved to the other directory. */
async function moving(values: readonly string[], config: Partial<PartitionConfig> = {}) {
  const setting = await twoDirectories({ config })
  if (values.length > 0) produceTo(setting.client, batchOf(values))
  move(setting.client, setting.to.path, 't', [0])
  return { ...setting, to: setting.to.path, copy: setting.partition.future!.log }
}

test('a replica moves to another directory during writes, and loses nothing', async () => {
  const { broker, client, clock, from, to } = await filled()
  assert.deepEqual(places(client), [`t-0 in ${from}`])
  assert.deepEqual(move(client, to, 't', [0]), [[0, 'NONE']])
  assert.deepEqual(places(client), [`t-0 in ${from}`, `t-0 in ${to} (future)`].sort())
  for (let i = 0; i < 5; i++) {
    await Promise.resolve()
    assert.equal(produceTo(client, batchOf([`during ${i}`])).errorCode, 0)
  }
  await clock.settle()
  assert.deepEqual(places(client), [`t-0 in ${to}`])
  const partition = broker.replicas.partitionOf('t', 0)
  assert.equal(partition.directory.path, to)
  assert.equal(partition.log.logEndOffset, 105)
  assert.equal(produceTo(client, batchOf(['after'])).baseOffset, 105)
  const request = fetchRequest([{ maxBytes: 20_000_000 }])
  const { records } = client.ask(Fetch, 12, request).responses[0]!.partitions[0]!
  const text = Buffer.from(records!).toString('latin1')
  for (let i = 0; i < 50; i++) assert.ok(text.includes(`value ${i}`), `value ${i}`)
  for (let i = 0; i < 5; i++) assert.ok(text.includes(`during ${i}`), `during ${i}`)
})

/** Sets up a throttled move between two log directories, which has copied 20 of 30 records. */
async function throttledMove(topic: TopicOptions = {}, logDirs = ['/one', '/two']) {
  const setting = await twoDirectories(topic, { logDirs, config: { moveBytesPerSecondMax: 1_500_000 } })
  const { client, clock, to } = setting
  for (let i = 0; i < 30; i++) produceTo(client, batchOf(['x'.repeat(100_000)]))
  move(client, to.path, 't', [0])
  await clock.settle()
  return setting
}

test('a replica moves although each sync of the future replica overlaps with a write', async () => {
  const { client, clock, partition, to, copy } = await moving(['0'])
  const sync = copy.sync.bind(copy)
  let writes = 0
  copy.sync = async () => {
    await sync()
    if (partition.log !== copy && writes < 100) assert.equal(produceTo(client, batchOf([`${++writes}`])).errorCode, 0)
  }
  await clock.settle()
  assert.equal(partition.directory.path, to)
  assert.ok(writes < 10, `${writes} were written before it moved`)
  assert.deepEqual([partition.log.logEndOffset, partition.highWatermark], [writes + 1, writes + 1])
})

test('a replica moves although each turn writes to it, and a sync overlaps with many writes', async () => {
  const { client, clock, partition, to, copy } = await moving(['0'])
  let turns = 0
  const write = () => {
    if (partition.log === copy || turns >= 1000) return
    turns++
    produceTo(client, batchOf([`${turns}`]))
    clock.soon(write)
  }
  write()
  const sync = copy.sync.bind(copy)
  copy.sync = async () => {
    await sync()
    if (partition.log === copy || turns >= 1000) return
    for (let i = 0; i < 5; i++) produceTo(client, batchOf(['x'.repeat(500_000)]))
  }
  await clock.settle()
  assert.equal(partition.directory.path, to)
  assert.ok(turns < 100, `it moved after ${turns} turns`)
  assert.equal(partition.log.logEndOffset, partition.highWatermark)
})

test('a replica with flush.messages=1 moves, and its records are synced in the new directory', async () => {
  const { client, clock, partition, to, copy } = await moving([], { flushMessages: 1 })
  const sync = copy.sync.bind(copy)
  let writes = 0
  copy.sync = async () => {
    await sync()
    if (partition.log !== copy && writes < 100) client.send(Produce, 9, produceRequest(batchOf([`${++writes}`])))
  }
  await clock.settle()
  assert.equal(partition.directory.path, to)
  assert.ok(writes < 10, `${writes} were written before it moved`)
  assert.deepEqual([copy.recoveryPoint, copy.logEndOffset, partition.highWatermark], [writes, writes, writes])
})

test('a power failure does not undo a move that has acknowledged records of the copy', async () => {
  const { client, clock, disk, partition, to, copy } = await moving([], { flushMessages: 1 })
  partition.log.sync = () => new Promise(() => {})
  client.send(Produce, 9, produceRequest(batchOf(['only synced in the copy'])))
  await clock.settle()
  assert.deepEqual([partition.directory.path, partition.highWatermark], [to, 1])
  for (let seed = 0; seed < 20; seed++) {
    assert.equal(disk.crashed(seed).fileSize(`${to}/t-0/00000000000000000000.log`), copy.size, `seed ${seed}`)
  }
})

test('a log that starts within a batch moves, and so does an empty one', async () => {
  const { broker, client, clock, to } = await filled()
  broker.replicas.partitionOf('t', 0).deleteRecords(7)
  move(client, to, 't', [0])
  await clock.settle()
  const { log, directory } = broker.replicas.partitionOf('t', 0)
  assert.deepEqual([directory.path, log.logStartOffset, log.logEndOffset], [to, 7, 100])
  broker.createTopic('empty', 1)
  const target = broker.replicas.partitionOf('empty', 0).directory.path === '/one' ? '/two' : '/one'
  move(client, target, 'empty', [0])
  await clock.settle()
  assert.equal(broker.replicas.partitionOf('empty', 0).directory.path, target)
})

test('errors are those of Kafka, and a move to the current directory changes nothing', async () => {
  const { broker, client, clock, from, to } = await filled()
  broker.createTopic('elsewhere', 1, { replicas: [2] })
  for (const version of [1, 2]) {
    assert.deepEqual(move(client, '/nowhere', 't', [0], version), [[0, 'LOG_DIR_NOT_FOUND']])
    assert.deepEqual(move(client, 'two', 't', [0], version), [[0, 'LOG_DIR_NOT_FOUND']])
    assert.deepEqual(move(client, from, 't', [0, 9], version), [
      [0, 'NONE'],
      [9, 'UNKNOWN_TOPIC_OR_PARTITION'],
    ])
    assert.deepEqual(move(client, to, 'nope', [0], version), [[0, 'UNKNOWN_TOPIC_OR_PARTITION']])
    assert.deepEqual(move(client, to, 'elsewhere', [0], version), [[0, 'REPLICA_NOT_AVAILABLE']])
    assert.deepEqual(move(client, to, 'x'.repeat(230), [0], version), [[0, 'INVALID_TOPIC_EXCEPTION']])
  }
  await clock.settle()
  assert.deepEqual(places(client), [`t-0 in ${from}`])
})

test('directories with relative paths in log.dirs are named by absolute paths', async () => {
  const disk = new SimDisk()
  disk.makeDirectory('.')
  const { client, clock } = await settingWithTopic(1, {}, { logDirs: ['one', './two'], disk })
  const [at] = logDirsOf(client)
    .filter(({ topics }) => topics.length > 0)
    .map(({ logDir }) => logDir)
  const absolute = ['/here/one', '/here/./two']
  assert.deepEqual(
    logDirsOf(client)
      .map(({ logDir }) => logDir)
      .sort(),
    absolute.sort(),
  )
  const to = absolute.find(path => path !== at)!
  for (const path of ['one', './two', '/here/two']) {
    assert.deepEqual(move(client, path, 't', [0]), [[0, 'LOG_DIR_NOT_FOUND']])
  }
  assert.deepEqual(move(client, to, 't', [0]), [[0, 'NONE']])
  await clock.settle()
  assert.deepEqual(places(client), [`t-0 in ${to}`])
})

test('if the move completes during a sync, producers that wait for the sync still receive their response', async () => {
  const { client, dial, clock, disk, partition, to } = await twoDirectories({ config: { flushMessages: 1 } })
  client.send(Produce, 9, produceRequest(batchOf(['a'])))
  await clock.settle()
  client.receive(Produce, 9)
  const old = partition.log
  const releaseCopy = disk.holdSyncs()
  move(dial(), to.path, 't', [0])
  await clock.settle()
  const releaseOld = disk.holdSyncs()
  client.send(Produce, 9, produceRequest(batchOf(['b'])))
  client.send(Produce, 9, produceRequest(batchOf(['c'])))
  releaseCopy()
  await clock.settle()
  assert.notEqual(partition.log, old)
  const codes = ['b', 'c'].map(() => client.receive(Produce, 9).responses[0]!.partitionResponses[0]!.errorCode)
  assert.deepEqual([codes, partition.highWatermark, partition.log.logEndOffset], [[0, 0], 3, 3])
  releaseOld()
  await clock.settle()
  assert.equal(partition.isOffline, false)
})

test('a future replica is dropped when its directory fails, and the log no longer waits for it', async () => {
  const { client, disk, logger, partition, from, to } = await throttledMove()
  assert.equal(partition.future?.directory, to)
  breakDirectory(disk, to)
  assert.deepEqual([partition.future, partition.isOffline], [null, false])
  const told = logger.lines.find(({ message }) => /cancelling the move of a replica/.test(message))
  assert.deepEqual(told?.fields, { partition: 't-0', from: from.path, to: to.path, failed: to.path })
  partition.deleteRecords(20)
  await partition.storeStart()
  assert.equal(partition.lowWatermark, 20)
  assert.deepEqual(move(client, to.path, 't', [0]), [[0, 'KAFKA_STORAGE_ERROR']])
})

test('a failure while the future replica is truncated delays neither the replica nor its high watermark', async () => {
  const { broker, disk, partition, to } = await throttledMove({ replicas: [1, 2], isr: [1] })
  assert.deepEqual([partition.future!.log.logEndOffset, partition.highWatermark], [20, 30])
  broker.changePartition('t', 0, { leader: 2 })
  disk.failAt(3, 'EIO')
  partition.truncateTo(7)
  assert.deepEqual([partition.log.logEndOffset, partition.highWatermark], [7, 7])
  assert.deepEqual([partition.future, partition.isOffline, to.offline === null], [null, false, false])
})

test('records can be deleted during a move, whether or not they are copied', async () => {
  const { client, clock, partition, to } = await throttledMove()
  assert.equal(partition.future!.log.logEndOffset, 20)
  for (const offset of [5, 25]) {
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset }] }]
    client.send(DeleteRecords, 2, { topics, timeoutMs: 3000 })
    await clock.settle()
    const [answer] = client.receive(DeleteRecords, 2).topics[0]!.partitions
    assert.deepEqual(answer, { partitionIndex: 0, lowWatermark: offset, errorCode: 0 })
  }
  await clock.advance(10_000)
  const { directory, log } = partition
  assert.deepEqual([directory.path, log.logStartOffset, log.logEndOffset], [to.path, 25, 30])
})

test('a move stops with a log line when the directory of the log fails', async () => {
  const { clock, disk, logger, partition, from, to } = await throttledMove()
  breakDirectory(disk, from)
  await clock.advance(5000)
  assert.deepEqual([partition.future?.directory.path, partition.isOffline], [to.path, true])
  const told = logger.lines.find(({ message }) => /stopping the move of a replica/.test(message))
  assert.deepEqual(told?.fields, { partition: 't-0', from: from.path, to: to.path, failed: from.path })
})

test('a copy that fails for another reason is retried with growing pauses, and each failure is logged', async () => {
  const { client, clock, logger, partition, from, to } = await twoDirectories()
  produceTo(client, batchOf(['a', 'b']))
  const { log } = partition
  const read = log.read.bind(log)
  log.read = () => {
    throw new LogError('CORRUPT_MESSAGE', 'nothing to be read')
  }
  move(client, to.path, 't', [0])
  const failures = () => logger.lines.filter(({ level, message }) => level === 'error' && /retrying/.test(message))
  const pauses = () => failures().map(({ fields }) => (fields as { readonly retryMs: number }).retryMs)
  await clock.advance(6999)
  assert.deepEqual(pauses(), [1000, 2000, 4000])
  const [{ err, ...names }] = failures().map(({ fields }) => fields as { readonly err: Error }) as [{ err: Error }]
  assert.equal(err.message, 'nothing to be read')
  assert.deepEqual(names, { partition: 't-0', from: from.path, to: to.path, retryMs: 1000 })
  assert.equal(partition.future?.directory, to)
  log.read = read
  await clock.advance(1)
  assert.deepEqual([partition.directory.path, partition.log.logEndOffset, partition.future], [to.path, 2, null])
})

test('a complete copy that cannot be synced is logged and retried', async () => {
  const { clock, logger, partition, to, copy } = await moving(['a'])
  const sync = copy.sync.bind(copy)
  copy.sync = () => Promise.reject(new LogError('KAFKA_STORAGE_ERROR', 'not now'))
  await clock.settle()
  assert.ok(logger.lines.some(({ level, message }) => level === 'error' && /retrying/.test(message)))
  copy.sync = sync
  await clock.advance(1000)
  assert.deepEqual([partition.directory.path, partition.log.logEndOffset], [to, 1])
})

test('a move has a rate limit, and can be reversed', async () => {
  const { client, clock, partition, from, to } = await twoDirectories(
    {},
    { config: { moveBytesPerSecondMax: 1_000_000 } },
  )
  for (let i = 0; i < 50; i++) produceTo(client, batchOf(['x'.repeat(100_000)]))
  move(client, to.path, 't', [0])
  await clock.advance(1500)
  assert.equal(partition.directory, from, 'five megabytes take five seconds')
  for (const { path } of [from, to]) {
    move(client, path, 't', [0])
    await clock.advance(10_000)
    assert.deepEqual(places(client), [`t-0 in ${path}`])
  }
})

test('a move continues after a restart', async () => {
  const setting = await filled()
  const { client, clock, to } = setting
  move(client, to, 't', [0])
  const again = await restartBroker(setting)
  await clock.settle()
  const partition = again.broker.replicas.partitionOf('t', 0)
  assert.equal(partition.directory.path, to)
  assert.equal(partition.log.logEndOffset, 100)
})

test('a move does not continue if the partition was reassigned while the broker was down', async () => {
  const setting = await filled()
  const { client, clock, to } = setting
  move(client, to, 't', [0])
  const again = await restartBroker(setting, { replicas: [2] })
  await clock.settle()
  const folders = (path: string) => again.disk.list(path).filter(({ name }) => name.startsWith('t-'))
  for (const path of ['/one', '/two']) assert.match(folders(path)[0]!.name, /^t-0\.[0-9a-f]{32}-stray$/)
  again.broker.changePartition('t', 0, { replicas: [2, 1] })
  await clock.settle()
  const { log, future } = again.broker.replicas.partitionOf('t', 0)
  assert.deepEqual([log.logEndOffset, future], [0, null])
})

test('a future replica does not restore records that the log lost in a crash and has replaced since', async () => {
  const { broker, client, clock, disk } = await settingWithTopic(2, {}, { logDirs: ['/one', '/two'] })
  for (let i = 0; i < 30; i++) produceTo(client, batchOf(['x'.repeat(100_000)]))
  for (const value of ['a', 'b', 'lost', 'lost']) produceTo(client, batchOf([value]), { partition: 1 })
  const { directory, log } = broker.replicas.partitionOf('t', 1)
  disk.holdSyncs()
  // The large one is also the first in the queue after the restart.
  for (const index of [0, 1]) {
    const from = broker.replicas.partitionOf('t', index).directory.path
    move(client, from === '/one' ? '/two' : '/one', 't', [index])
  }
  await clock.settle()
  const left = disk.killed()
  left.open(`${log.directoryPath}/00000000000000000000.log`).truncate(log.size / 2)
  const id = broker.topicIds.get('t')!
  const again = await replicaSetting({
    logDirs: ['/one', '/two'],
    config: { moveBytesPerSecondMax: 1_500_000 },
    disk: left,
    clock,
    prepare: renewed => renewed.createTopic('t', 2, { id, leaderEpoch: 1 }),
  })
  const partition = again.broker.replicas.partitionOf('t', 1)
  assert.equal(partition.log.logEndOffset, 2)
  for (const value of ['kept', 'kept', 'kept']) produceTo(again.client, batchOf([value]), { partition: 1 })
  await clock.advance(60_000)
  assert.notEqual(partition.directory.path, directory.path)
  const text = partition.log.read(0, 10_000, 5, true)!.buffer.toString('latin1')
  assert.deepEqual([text.includes('lost'), text.match(/kept/g)?.length], [false, 3])
})

for (const [earlier, later] of [
  ['/two', '/three'],
  ['/three', '/two'],
]) {
  test(`of two future replicas, a restart resumes the later one in ${later}, and removes the other`, async () => {
    const logDirs = ['/one', '/two', '/three']
    const setting = await twoDirectories({}, { logDirs, config: { moveBytesPerSecondMax: 1_500_000 } })
    const { broker, client, clock, disk } = setting
    for (let i = 0; i < 30; i++) produceTo(client, batchOf(['x'.repeat(100_000)]))
    const [failing, other] = [earlier, later].map(path => broker.directories.find(each => each.path === path))
    move(client, failing!.path, 't', [0])
    await clock.settle()
    breakDirectory(disk, failing!)
    move(client, other!.path, 't', [0])
    await clock.settle()
    const again = await restartBroker(setting)
    assert.equal(places(again.client).length, 2)
    await clock.settle()
    const moved = again.broker.replicas.partitionOf('t', 0)
    assert.deepEqual([moved.log.logEndOffset, moved.future, moved.directory.path], [30, null, other!.path])
    assert.deepEqual(places(again.client), [`t-0 in ${moved.directory.path}`])
  })
}

/** Fails the target of a move, replaces records that were already copied, and restarts the broker with both disks. */
async function restartWithStaleCopy(isCancellationRecorded: boolean) {
  const config = { moveBytesPerSecondMax: 1_500_000 }
  const setting = await twoDirectories({ replicas: [1, 2], isr: [1] }, { config })
  const { broker, client, clock, disk, partition, to } = setting
  for (let i = 0; i < 30; i++) produceTo(client, batchOf([`old ${i} ${'x'.repeat(100_000)}`]))
  move(client, to.path, 't', [0])
  await clock.settle()
  assert.equal(partition.future!.log.logEndOffset, 20)
  breakDirectory(disk, to)
  broker.changePartition('t', 0, { leader: 2 })
  partition.truncateTo(7)
  broker.changePartition('t', 0, { leader: 1 })
  for (let i = 0; i < 30; i++) produceTo(client, batchOf([`new ${i}`]))
  if (!isCancellationRecorded) disk.remove(`${partition.log.directoryPath}/move-to.nowhere`)
  const again = await restartBroker(setting, { leaderEpoch: 3 })
  await clock.settle()
  return { again, from: partition.directory, to }
}

test('the copy of a cancelled move is set aside if it has records that the log lacks', async () => {
  const { again, from, to } = await restartWithStaleCopy(true)
  assert.deepEqual(places(again.client), [`t-0 in ${from.path}`])
  assert.ok(again.disk.list(to.path).some(({ name }) => name.includes('set-aside')))
})

test('a future replica in a directory that had failed does not restore records that were truncated since', async () => {
  // Kafka and older releases do not record the cancellation, so their moves continue.
  const { again, to } = await restartWithStaleCopy(false)
  const { directory, log } = again.broker.replicas.partitionOf('t', 0)
  assert.deepEqual([directory.path, log.logEndOffset], [to.path, 37])
  const text = log.read(0, 10_000_000, 37, true)!.buffer.toString('latin1')
  assert.deepEqual([text.match(/old/g)?.length, text.match(/new/g)?.length], [7, 30])
})

test('if a replica is named twice, the last directory wins, and topics without partitions are not in the response', async () => {
  const { client, clock, from, to } = await filled()
  const at = (path: string, topic: string, partitions: number[]) => ({ path, topics: [{ name: topic, partitions }] })
  const dirs = [at('/nowhere', 't', [0, 0]), at(from, 'empty', []), at(to, 't', [0])]
  assert.deepEqual(client.ask(AlterReplicaLogDirs, 2, { dirs }).results, [
    { topicName: 't', partitions: [{ partitionIndex: 0, errorCode: 0 }] },
  ])
  await clock.settle()
  assert.deepEqual(places(client), [`t-0 in ${to}`])
})

test('a rate below the size of a chunk holds', async () => {
  const { client, clock, partition, to } = await twoDirectories({}, { config: { moveBytesPerSecondMax: 100_000 } })
  for (let i = 0; i < 50; i++) produceTo(client, batchOf(['x'.repeat(100_000)]))
  move(client, to.path, 't', [0])
  await clock.advance(15_000)
  assert.equal(partition.future?.log.logEndOffset, 20)
  await clock.advance(40_000)
  assert.equal(partition.directory, to)
})

test('a replica that arrives later is created in the directory that was named for it', async () => {
  const { broker, client } = await replicaSetting({ logDirs: ['/one', '/two'] })
  for (const [, error] of move(client, '/two', 't', [0, 1, 2])) assert.equal(error, 'UNKNOWN_TOPIC_OR_PARTITION')
  broker.createTopic('t', 4)
  assert.deepEqual(places(client), ['t-0 in /two', 't-1 in /two', 't-2 in /two', 't-3 in /one'])
})

/** A move that has copied a part of its log. `restart` starts the broker again on the given disk. */
async function halfMoved() {
  const logDirs = ['/one', '/two', '/three']
  const setting = await throttledMove({}, logDirs)
  const { broker, clock, from, to } = setting
  const restart = async (disk: SimDisk, before = (_renewed: typeof broker) => {}) => {
    const prepare = (renewed: typeof broker) => {
      before(renewed)
      renewed.createTopic('t', 1, { id: broker.topicIds.get('t')! })
    }
    const again = await replicaSetting({ logDirs, disk, clock, prepare })
    await clock.settle()
    assert.equal(again.broker.replicas.partitionOf('t', 0).log.logEndOffset, 30)
    return again
  }
  return { ...setting, other: broker.directories.find(each => each !== from && each !== to)!, restart }
}

test('a move whose target failed stays cancelled when that disk is back', async () => {
  const { disk, clock, from, to, restart } = await halfMoved()
  breakDirectory(disk, to)
  await clock.settle()
  assert.deepEqual(places((await restart(disk.killed())).client), [`t-0 in ${from.path}`])
})

test('a disk that is back does not take a replica that has moved elsewhere since', async () => {
  const { disk, client, clock, to, other, restart } = await halfMoved()
  breakDirectory(disk, to)
  move(client, other.path, 't', [0])
  await clock.advance(60_000)
  assert.deepEqual(places(client), [`t-0 in ${other.path}`])
  assert.deepEqual(places((await restart(disk.killed())).client), [`t-0 in ${other.path}`])
})

test('a move is cancelled if its target is offline when the node starts', async () => {
  const { disk, from, to, restart } = await halfMoved()
  const left = disk.killed()
  await restart(left, renewed => breakDirectory(left, renewed.directories.find(({ path }) => path === to.path)!))
  assert.deepEqual(places((await restart(left.killed())).client), [`t-0 in ${from.path}`])
})
