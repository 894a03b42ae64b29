import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Produce } from '#protocol/messages/produce.js'
import { DirectoryId } from '#src/metadata/directory-id.js'
import { alignFutureLog } from '#src/replication/partition/future-log.js'
import { expectCompleteFutureLog, expectSpareLog } from '#src/replication/partition/move-invariants.js'
import type { Partition } from '#src/replication/partition/partition.js'
import type { PartitionConfig } from '#src/replication/partition/partition-config.js'
import type { PartitionLog } from '#storage/log/log.js'
import { append as appendTo, put, batchOf as storedBatchOf, values } from '../../../storage/support.js'
import { tiered } from '../../../storage/tiered-support.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import { StallingDisk } from '../../../support/disks/stalling-disk.js'
import { SeededRandom } from '../../../support/random.js'
import { VirtualClock } from '../../../support/virtual-clock.js'
import {
  batchOf,
  produceRequest,
  replicaSetting,
  restartBroker,
  settingWithTopic,
} from '../../handlers/replica-support.js'

const logDirs = ['/one', '/two', '/three']

/** A broker with queued directories, and the partitions t-0 in /one and t-1 in /two with `count` records each. */
async function queuedBroker(count: number, config: Partial<PartitionConfig> = {}) {
  const disk = new SimDisk('posix')
  const stalling = new StallingDisk(disk)
  const setting = await settingWithTopic(2, { config }, { logDirs, disk, ioMode: 'queued' })
  const { broker, clock } = setting
  const partitions = [0, 1].map(index => broker.replicas.partitionOf('t', index))
  for (const partition of partitions) {
    for (let at = 0; at < count; at++)
      partition.appender.appendFromCoordinator(batchOf(['x'.repeat(300_000)]), clock.wallTime())
  }
  await clock.settle()
  const move = (index: number, path: string): void =>
    broker.replicas.futures.move(partitions[index]!, broker.directories.find(each => each.path === path)!)
  return { ...setting, stalling, move, partition: partitions[0]!, other: partitions[1]! }
}

test('a move reads cold records off the event loop, and one from a stalled directory delays no other', async () => {
  const { clock, stalling, move, partition, other } = await queuedBroker(10)
  stalling.isCold = true
  stalling.stall('/one')
  move(0, '/three')
  move(1, '/three')
  await clock.settle()
  assert.deepEqual([partition.directory.path, other.directory.path], ['/one', '/three'])
  stalling.release()
  await clock.settle()
  assert.deepEqual([partition.directory.path, partition.log.logEndOffset], ['/three', 10])
  assert.deepEqual(stalling.blockingReads, [])
})

test('a move queues one chunk at a time in a stalled directory', async () => {
  const { clock, stalling, move, partition } = await queuedBroker(10)
  stalling.stall('/three')
  move(0, '/three')
  const { io } = partition.future!.directory
  for (let step = 0; step < 15; step++) {
    await clock.settle()
    assert(io.load.bytes < 1_100_000, `${io.load.bytes} bytes are queued`)
    stalling.waiting.shift()?.run()
  }
})

test('a topic that is deleted just after a move leaves no log in the old directory', async () => {
  const { broker, clock, stalling, move, partition } = await queuedBroker(1)
  const { directory: from } = partition
  stalling.stall('/three/t-0')
  move(0, '/three')
  for (await clock.settle(); partition.directory === from; await clock.settle()) stalling.waiting.shift()!.run()
  assert.notEqual(from.get('t', 0), undefined)
  broker.deleteTopic('t')
  assert.equal(from.get('t', 0), undefined)
})

/** t-0 has moved from /one to /two and got a second record there. /one stalls, so it still has the old log. */
async function movedFromStalled() {
  const setting = await queuedBroker(1)
  const { clock, stalling, move, partition } = setting
  stalling.stall('/one')
  move(0, '/two')
  await clock.settle()
  partition.appender.appendFromCoordinator(batchOf(['new']), clock.wallTime())
  await clock.settle()
  assert.deepEqual([partition.directory.path, setting.disk.exists('/one/t-0')], ['/two', true])
  return setting
}

test('a replica moves again only when no power failure can bring back its old log', async () => {
  const { clock, disk, stalling, move, partition } = await movedFromStalled()
  move(0, '/three')
  await clock.settle()
  assert.equal(partition.directory.path, '/two')
  stalling.release()
  await clock.settle()
  assert.equal(partition.directory.path, '/three')
  for (let seed = 1; seed <= 20; seed++) assert.equal(disk.crashed(seed).exists('/one/t-0'), false)
})

const CHANGES_AFTER_MOVE: Record<string, (log: PartitionLog) => unknown> = {
  'is longer': () => {},
  'is not longer, but has a later epoch': log => {
    log.truncateTo(0)
    put(log, ['other'], {}, 7)
  },
  'was truncated': log => log.truncateTo(0),
  'has deleted all its records': log => log.truncateFullyAndStartAt(2),
}

for (const [how, change] of Object.entries(CHANGES_AFTER_MOVE)) {
  test(`if the metadata names neither of two logs, the newer one stays, which ${how}`, async () => {
    const setting = await movedFromStalled()
    const { broker, clock, partition } = setting
    change(partition.log)
    await clock.settle()
    for (const assigned of [broker.directories[2]!.metaProperties!.directoryId!, DirectoryId.LOST]) {
      const next = await restartBroker(setting, { directories: [assigned] }, { clock: new VirtualClock() })
      const { directory, log } = next.broker.replicas.partitionOf('t', 0)
      assert.deepEqual([directory.path, log.logEndOffset], ['/two', partition.log.logEndOffset])
    }
  })
}

test('a log that is truncated after its move wins over the old one, after a crash at any point', async () => {
  let choices = 0
  for (let steps = 0, isOver = false; !isOver; steps++) {
    const { broker, clock, disk, stalling, move, partition } = await queuedBroker(0)
    for (const epoch of [0, 3]) put(partition.log, ['old'], {}, epoch)
    await Promise.all([partition.log.sync(), clock.settle()])
    stalling.stall()
    move(0, '/two')
    // The old directory completes nothing, so it keeps its log.
    for (let step = 0; step < steps && !isOver; step++) {
      await clock.settle()
      if (partition.directory.path === '/two' && partition.log.latestEpoch === 3) {
        partition.log.truncateTo(1)
        put(partition.log, ['new'], {}, 2)
        partition.log.syncInBackground()
        await clock.settle()
      }
      const at = stalling.waiting.findIndex(({ path }) => path.startsWith('/two'))
      if (at === -1) isOver = true
      else stalling.waiting.splice(at, 1)[0]!.run()
    }
    await clock.settle()
    const topic = { id: broker.topicIds.get('t')!, directories: [DirectoryId.LOST], leaderEpoch: 4 }
    for (const left of [disk.crashed(steps), disk.killed()]) {
      const isMoved = left.exists('/two/t-0')
      const next = await replicaSetting({ logDirs, disk: left, prepare: it => it.createTopic('t', 1, topic) })
      const { directory, log } = next.broker.replicas.partitionOf('t', 0)
      if (!isMoved || isOver) assert.deepEqual(values(log), ['old', isOver ? 'new' : 'old'], `after ${steps} steps`)
      if (!isMoved) continue
      choices++
      assert.deepEqual([directory.path, values(log)[0]], ['/two', 'old'], `after ${steps} steps`)
      assert(left.list('/one').some(({ name }) => /^t-0\..*-stray$/.test(name)))
    }
  }
  assert(choices > 4)
})

test('a move refuses to truncate or delete the replica, and to promote an incomplete copy', async () => {
  const { move, partition, other } = await queuedBroker(1)
  move(0, '/three')
  const copy = partition.future!.log
  assert.throws(() => alignFutureLog(partition.log, copy), /moves complete: .* not a copy/)
  for (const log of [copy, other.log])
    assert.throws(() => expectCompleteFutureLog(log, partition.log), /moves complete/)
  assert.throws(() => expectSpareLog(partition, partition.log), /moves complete: .* last log/)
  partition.directory.markStray(partition.log, 0)
  assert.throws(() => move(0, '/two'), /moves complete: .* last log/)
})

/** Moves t-0 while a producer writes, and crashes after `steps` disk operations. Returns false if none was left. */
async function crashAfter(steps: number, seed: number, isPowerLoss: boolean): Promise<boolean> {
  const config = isPowerLoss ? { flushMessages: 1 } : {}
  const { broker, clock, client, disk, stalling, move, partition } = await queuedBroker(0, config)
  const random = new SeededRandom(seed)
  const { directory: from } = partition
  let acknowledged = 0
  let unanswered = 0
  stalling.stall()
  move(0, '/three')
  // One directory is much faster than the other.
  const faster = seed % 2 === 0 ? '/one' : '/three'
  for (let step = 0; step < steps; step++) {
    if (from.get('t', 0) !== undefined && unanswered < 2 && random.below(2) === 0) {
      client.send(Produce, 9, produceRequest(batchOf(['v']), { timeoutMs: 60_000 }))
      unanswered++
    }
    await clock.settle()
    for (; client.receiveFrame() !== null; unanswered--) acknowledged++
    const { waiting } = stalling
    if (waiting.length === 0 && from.get('t', 0) === undefined) return false
    const preferred = random.below(4) > 0 ? waiting.findIndex(({ path }) => path.startsWith(faster)) : -1
    if (waiting.length > 0) waiting.splice(preferred === -1 ? random.below(waiting.length) : preferred, 1)[0]!.run()
  }
  await clock.settle()
  while (client.receiveFrame() !== null) acknowledged++
  const left = isPowerLoss ? disk.crashed(seed + steps) : disk.killed()
  // The controller knows the new directory before the copy replaces the log.
  const directories = [partition.directory.metaProperties!.directoryId!]
  const id = broker.topicIds.get('t')!
  const next = await replicaSetting({ logDirs, disk: left, prepare: it => it.createTopic('t', 1, { id, directories }) })
  const { logEndOffset } = next.broker.replicas.partitionOf('t', 0).log
  assert(
    logEndOffset >= acknowledged,
    `seed ${seed}, step ${steps}: ${logEndOffset} of ${acknowledged} records are left`,
  )
  return true
}

for (const isPowerLoss of [false, true]) {
  test(`a move loses no acknowledged record ${isPowerLoss ? 'with flush.messages in a power failure' : 'in a kill'} at any point`, async () => {
    for (let seed = 1; seed <= 2; seed++) {
      let steps = 1
      while (await crashAfter(steps, seed, isPowerLoss)) assert(++steps < 300, 'the move does not end')
    }
  })
}

/** The moments of a move from /one to /three at which a test deletes records. */
const MOMENTS: Record<string, (partition: Partition) => boolean> = {
  'before the copy has any': () => true,
  'after the copy has got them': ({ future }) => future?.log.logEndOffset === 5,
  'just after the switch': ({ directory }) => directory.path === '/three',
}

for (const [when, isDue] of Object.entries(MOMENTS)) {
  test(`records that are deleted during a move, ${when}, stay deleted after a crash at any point`, async () => {
    for (let steps = 1, isOver = false; !isOver; steps++) {
      const { broker, clock, disk, stalling, move, partition } = await queuedBroker(0, { flushMessages: 1 })
      for (const batch of ['01', '23', '4']) partition.appender.appendFromCoordinator(batchOf([...batch]), 0)
      await Promise.all([partition.log.sync(), clock.settle()])
      stalling.stall()
      move(0, '/three')
      let [isRequested, isAcknowledged] = [false, false]
      for (let step = 0; step < steps; step++) {
        if (!isRequested && isDue(partition)) {
          isRequested = true
          void broker.replicas.deleteRecords(partition, 3, 60_000).then(() => (isAcknowledged = true))
        }
        await clock.settle()
        // The old directory is the faster one, so that it acknowledges and deletes as early as it can.
        const first = stalling.waiting.findIndex(({ path }) => path.startsWith('/one'))
        isOver = stalling.waiting.length === 0
        stalling.waiting.splice(Math.max(0, first), 1)[0]?.run()
      }
      await clock.settle()
      if (isOver) assert.deepEqual([partition.directory.path, isAcknowledged], ['/three', true])
      if (!isAcknowledged) continue

      const topic = { id: broker.topicIds.get('t')!, directories: [partition.directory.metaProperties!.directoryId!] }
      for (const left of [disk.crashed(steps), disk.killed()]) {
        const next = await replicaSetting({ logDirs, disk: left, prepare: it => it.createTopic('t', 1, topic) })
        assert.deepEqual(values(next.broker.replicas.partitionOf('t', 0).log), ['3', '4'], `after ${steps} steps`)
      }
    }
  })
}

/** t-0 in /one has the offsets 1 to 5 only remote, and 6 to 8 local. Each record has its own producer. */
async function tieredBroker(recordBytes = 600_000) {
  const config = tiered({ localRetentionBytes: 0 })
  const setting = await queuedBroker(0, config)
  const { broker, clock, partition } = setting
  const append = (count: number): void => {
    broker.changePartition('t', 0, { leader: 1 })
    for (let left = count; left > 0; left--) {
      const producer = { producerId: partition.log.logEndOffset, producerEpoch: 0, baseSequence: 0 }
      partition.appender.appendFromCoordinator(
        storedBatchOf({ values: ['x'.repeat(recordBytes)], ...producer }),
        clock.wallTime(),
      )
    }
    partition.log.roll(clock.wallTime())
  }
  const retain = async (highestRemoteOffset: number): Promise<void> => {
    await clock.settle()
    partition.log.noteUploaded(highestRemoteOffset)
    broker.replicas.retention.enforce(partition)
    await clock.settle()
  }
  for (const count of [3, 3, 3]) append(count)
  await retain(5)
  partition.deleteRecords(1)
  return { ...setting, config, append, retain }
}

function historyOf(log: PartitionLog) {
  const producers = log.activeProducers().map(({ producerId }) => producerId)
  return { bounds: [log.logStartOffset, log.localStartOffset, log.logEndOffset], epochs: log.epochEntries(), producers }
}

test('a tiered log moves without a store, and keeps its start, its epochs and its producers', async () => {
  const { broker, clock, disk, stalling, move, partition, config } = await tieredBroker()
  const before = historyOf(partition.log)
  assert.deepEqual([before.bounds, before.epochs.length, before.producers.length], [[1, 6, 9], 3, 9])
  stalling.isCold = true
  move(0, '/three')
  await clock.settle()
  assert.deepEqual([partition.directory.path, partition.log.highestRemoteOffset], ['/three', 5])
  assert.deepEqual([historyOf(partition.log), stalling.blockingReads], [before, []])
  const id = broker.topicIds.get('t')!
  const directories = [partition.directory.metaProperties!.directoryId!]
  const prepare = (it: typeof broker) => it.createTopic('t', 1, { id, directories })
  const next = await replicaSetting({ logDirs, disk: disk.crashed(1), topicConfig: () => config, prepare })
  assert.deepEqual(historyOf(next.broker.replicas.partitionOf('t', 0).log), before)
})

test('a moved log recognizes the repetition of a batch that is only remote', async () => {
  const { clock, move, partition, retain } = await tieredBroker(10)
  const send = (baseSequence: number) => {
    const batch = storedBatchOf({ values: ['x'], producerId: 100, producerEpoch: 0, baseSequence })
    return appendTo(partition.log, batch, { leaderEpoch: partition.leaderEpoch })
  }
  for (const sequence of [0, 1]) send(sequence)
  partition.appender.appendFromCoordinator(batchOf(['v']), clock.wallTime())
  partition.log.roll(clock.wallTime())
  await retain(11)
  move(0, '/three')
  await clock.settle()
  assert.deepEqual([partition.directory.path, partition.log.localStartOffset], ['/three', 12])
  assert.equal(send(0).isDuplicate, true)
})

test('a copy without the producers of the remote records begins again', async () => {
  const { clock, move, partition } = await tieredBroker()
  const before = historyOf(partition.log)
  move(0, '/three')
  partition.future!.log.truncateFullyAndStartAt(6, 1)
  await clock.settle()
  assert.deepEqual([partition.directory.path, historyOf(partition.log)], ['/three', before])
})

test('a move that local retention overtakes begins again at the first local segment', async () => {
  const { clock, stalling, move, partition, append, retain } = await tieredBroker()
  append(2)
  stalling.stall('/three')
  move(0, '/three')
  const copy = partition.future!.log
  for (await clock.settle(); copy.logEndOffset < 7; await clock.settle()) stalling.waiting.shift()!.run()
  await retain(8)
  const before = historyOf(partition.log)
  stalling.release()
  await clock.settle()
  assert.deepEqual([partition.log === copy, historyOf(copy), before.bounds], [true, before, [1, 9, 11]])
})

test('a move of a tiered log ends with the same history after a power failure at any point', async () => {
  for (let steps = 0, isOver = false; !isOver; steps += 2) {
    const { broker, clock, disk, stalling, move, partition, config } = await tieredBroker(10)
    await Promise.all([partition.log.sync(), partition.directory.checkpointLogStartOffsets(), clock.settle()])
    const before = historyOf(partition.log)
    stalling.stall()
    move(0, '/three')
    for (let step = 0; step < steps; step++) await clock.settle().then(() => stalling.waiting.shift()?.run())
    await clock.settle()
    isOver = stalling.waiting.length === 0
    const id = broker.topicIds.get('t')!
    const directories = [partition.directory.metaProperties!.directoryId!]
    const prepare = (it: typeof broker) => it.createTopic('t', 1, { id, directories })
    const next = await replicaSetting({ logDirs, disk: disk.crashed(steps), topicConfig: () => config, prepare })
    await next.clock.settle()
    const { log } = next.broker.replicas.partitionOf('t', 0)
    assert.deepEqual(historyOf(log), before, `after ${steps} steps`)
  }
})

test('the start of a log is on the device soon after its tiering is turned off', async () => {
  const { broker, clock, disk, partition } = await tieredBroker(10)
  broker.setConfig('t', {})
  await clock.settle()
  assert.equal(partition.log.logStartOffset, 6)
  assert.match(disk.crashed(1).readFile('/one/log-start-offset-checkpoint').toString(), /^t 0 6$/m)
})
