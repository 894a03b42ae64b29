import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as batch from '#protocol/records/batch.js'
import { prepareUpload } from '#storage/integrity/upload.js'
import type { PartitionLog } from '#storage/log/log.js'
import { append, batchOf, configOf, marker, names, put, restarted, rig, startMs, values } from '../support.js'
import { tiered } from '../tiered-support.js'
import {
  batchOfSize,
  diskError,
  epochsOf,
  gather,
  inTransaction,
  isPending,
  offline,
  reopened,
  segmentsOf,
  settled,
  takeOffline,
  watched,
} from './support.js'

const folder = '/data/events-0'

test('a new log has the files that Kafka makes', () => {
  const { disk, log } = rig()
  const zero = '00000000000000000000'
  assert.deepEqual(names(disk, folder), [`${zero}.index`, `${zero}.log`, `${zero}.timeindex`, 'partition.metadata'])
  assert.equal(disk.readFile(`${folder}/partition.metadata`).toString(), 'version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAQ')
  assert.deepEqual([log.logStartOffset, log.logEndOffset, log.size, log.latestEpoch], [0, 0, 0, -1])
})

test('a leader gives offsets and its epoch, in place and in the file', () => {
  const { log } = rig()
  put(log, ['a', 'b'])
  const buffer = batchOf({ values: ['c', 'd', 'e'] })
  const info = append(log, buffer, { leaderEpoch: 4 })
  assert.deepEqual([info.baseOffset, info.lastOffset, info.byteCount, info.batchCount], [2, 4, buffer.length, 1])
  assert.equal(batch.baseOffset(buffer, 0), 2)
  assert.equal(batch.partitionLeaderEpoch(buffer, 0), 4)
  assert.equal(log.logEndOffset, 5)
  assert.deepEqual(values(log), ['a', 'b', 'c', 'd', 'e'])
  assert.deepEqual(log.endOffsetOf(0), { epoch: 0, endOffset: 2 })
  assert.deepEqual(log.endOffsetOf(3), { epoch: 0, endOffset: 2 })
  assert.deepEqual(log.endOffsetOf(4), { epoch: 4, endOffset: 5 })
  assert.deepEqual(log.endOffsetOf(5), { epoch: -1, endOffset: -1 })
  assert.equal(log.epochOf(1), 0)
  assert.equal(log.epochOf(2), 4)
})

test('what is gathered is read only when it is written, and then as one', () => {
  const { disk, log } = rig()
  put(log, ['a'])
  const before = disk.ioCount
  for (const value of ['b', 'c', 'd']) gather(log, batchOf({ values: [value] }))
  assert.equal(disk.ioCount, before)
  assert.equal(log.logEndOffset, 1)
  assert.deepEqual(values(log), ['a'])
  assert.equal(log.read(1, 1000, 100, true), null)
  log.writeGathered()
  assert.equal(disk.ioCount, before + 1)
  assert.equal(log.gatheredBytes, 0)
  assert.deepEqual(values(log), ['a', 'b', 'c', 'd'])
})

test('a clean stop and a start keep everything, and the start reads no batch twice', async () => {
  let now = rig({ indexIntervalBytes: 200, segmentBytes: 2000 })
  const expected: string[] = []
  for (let index = 0; index < 100; index++) {
    expected.push(`value ${index}`)
    put(now.log, [`value ${index}`], { timestamp: 1000 + index }, Math.floor(index / 40))
  }
  now = await restarted(now, { indexIntervalBytes: 200, segmentBytes: 2000 })
  assert.equal(now.directory.wasCleanShutdown, true)
  assert.equal(now.directory.lastBrokerEpoch, 7)
  assert.deepEqual(now.report.recoveries, [])
  assert.deepEqual(values(now.log), expected)
  assert.equal(now.log.recoveryPoint, 100)
  assert.equal(now.log.latestEpoch, 2)
  assert.deepEqual(now.log.endOffsetOf(1), { epoch: 1, endOffset: 80 })
  assert.deepEqual(await now.log.offsetForTime(1050, 1000), { timestamp: 1050, offset: 50, leaderEpoch: 1 })
  put(now.log, ['more'])
  assert.deepEqual(values(now.log, 99), ['value 99', 'more'])
})

test('a read that outlasts the removal of its log leaves the directory online', async () => {
  const { directory, log } = rig()
  put(log, ['a'])
  const segment = log.state.active
  directory.deleteLog(log, startMs)
  await directory.removals.removeDue(Infinity)
  const read = log.readWithoutBlocking(() => segment.file.read(0, 1))
  await assert.rejects(read, { code: 'UNKNOWN_TOPIC_OR_PARTITION' })
  assert.equal(directory.offline, null)
})

test('a read error is a disk failure, unless a file of a closed log is missing', async () => {
  for (const [isClosed, code] of [
    [false, 'ENOENT'],
    [true, 'EIO'],
  ] as const) {
    const { log } = rig()
    if (isClosed) log.release()
    await assert.rejects(
      log.readWithoutBlocking(() => assert.fail(diskError(code))),
      offline,
    )
  }
})

test('only a tiered log has a highest remote offset, which an update of its config keeps', () => {
  for (const [config, expected] of [
    [{}, -1],
    [tiered(), 5],
  ] as const) {
    const { log } = rig(config)
    log.noteUploaded(5)
    assert.equal(log.highestRemoteOffset, expected)
    log.updateConfig(configOf(config))
    assert.equal(log.highestRemoteOffset, expected)
  }
})

test('a log needs a sync once flush.messages records are unsynced, but never without any', async () => {
  const { log } = await segmentsOf([0], { flushMessages: 2 })
  const needs = () => [put(log, ['a']), log.needsSync]
  assert.deepEqual([...needs(), ...needs()], [1, false, 2, true])
  await log.sync()
  log.updateConfig(configOf({ flushMessages: 0 }))
  assert.equal(log.needsSync, false)
})

test('an empty log has no epoch without looking for the file, until one is assigned', () => {
  const { log } = watched({}, 'queued')
  assert.deepEqual([log.latestEpoch, log.areEpochsLoaded, log.state.epochFile.isLoaded], [-1, true, false])
  log.assignEpoch(3)
  assert.equal(log.latestEpoch, 3)
})

test('epochs and producers count as loaded when they are in memory, and always in the inline mode', async () => {
  const loaded = (log: PartitionLog) => [log.areEpochsLoaded, log.isHistoryLoaded]
  assert.deepEqual(loaded((await reopened(await segmentsOf([0]))).log), [true, true])
  const { log } = await reopened(await segmentsOf([0]), 'queued')
  assert.deepEqual(loaded(log), [false, false])
  log.activeProducers()
  assert.deepEqual(loaded(log), [false, false])
  log.loadHistory()
  assert.deepEqual(loaded(log), [true, true])
  log.state.forgetProducers()
  assert.deepEqual(loaded(log), [true, false])
})

test('gathered batches are written before a sync, a new epoch, retention, a truncation and the close', async () => {
  const operations: Record<string, (log: PartitionLog) => unknown> = {
    sync: log => log.sync(),
    syncInBackground: log => log.syncInBackground(),
    syncRest: log => log.syncRest(),
    assignEpoch: log => log.assignEpoch(1),
    deleteOldSegments: log => log.deleteOldSegments(startMs, 0),
    truncateTo: log => log.truncateTo(2),
    truncateFullyAndStartAt: log => log.truncateFullyAndStartAt(2),
    close: log => log.close(),
  }
  for (const [name, run] of Object.entries(operations)) {
    const { log } = await segmentsOf([0])
    gather(log)
    await run(log)
    assert.deepEqual([log.logEndOffset, log.gatheredBytes], [2, 0], name)
  }
})

test('an older epoch is not assigned', async () => {
  const { log } = await segmentsOf([1, 3])
  log.assignEpoch(2)
  assert.equal(epochsOf(log), '1@0 3@1')
  const empty = rig().log
  empty.assignEpoch(-1)
  assert.equal(epochsOf(empty), '')
})

test('epochs of remote segments are added from the log start on, and written only if they are new', async () => {
  const { log, device } = watched(tiered())
  log.truncateFullyAndStartAt(10, 5)
  put(log, ['a'], {}, 4)
  await log.sync()
  for (const isNew of [true, false]) {
    device.takeChanges()
    log.prependEpochs([
      [1, 0],
      [2, 3],
    ])
    assert.deepEqual([epochsOf(log), device.takeChanges().length > 0], ['2@5 4@10', isNew])
  }
})

test('the uncopied bytes are those of the closed segments that are not completely remote', () => {
  const { log } = rig(tiered())
  log.truncateFullyAndStartAt(10)
  for (const bytes of [200, 400, 800]) {
    log.roll(startMs)
    for (let count = 0; count < 2; count++) append(log, batchOfSize(bytes))
  }
  const uncopied = [-1, 10, 11, 12, 13, 15].map(offset => {
    log.noteUploaded(offset)
    return log.uncopiedBytes
  })
  assert.deepEqual([uncopied, log.activeSegmentBytes], [[1200, 1200, 800, 800, 0, 0], 1600])
})

test('a restart keeps the remote part only if the log is still tiered', async () => {
  const beginning = { ...(await rig().log.localBeginning()), offset: 10, logStartOffset: 4 }
  for (const [config, expected] of [
    [tiered(), [4, 10, 9]],
    [{}, [10, 10, -1]],
  ] as const) {
    const { log } = rig(config)
    log.restartAt(beginning)
    assert.deepEqual([log.logStartOffset, log.logEndOffset, log.highestRemoteOffset], expected)
  }
})

test('the log start only rises, and at most to the log end', async () => {
  const { log } = await segmentsOf([0, 0])
  assert.throws(() => log.advanceStart(3), { code: 'OFFSET_OUT_OF_RANGE' })
  const moves = [1, 1, 0, 2].map(offset => `${log.advanceStart(offset)} ${log.logStartOffset}`)
  assert.deepEqual(moves, ['true 1', 'false 1', 'false 1', 'true 2'])
})

test('aborted transactions are read only from the segments that can have some for the range', () => {
  const { log, device } = watched()
  for (const producerId of [1, 2, 3]) {
    log.roll(startMs)
    put(log, ['a'], inTransaction(producerId))
    marker(log, 'ABORT', producerId)
  }
  device.takeReads()
  const found = log.abortedTransactions(2, 4).map(({ producerId }) => producerId)
  assert.deepEqual([found, device.takeReads()], [[2], ['2.txnindex']])
})

test('a log takes over the verification guards and the recent batches of the log that it replaces', async () => {
  const [old, { log }] = [rig(), rig(tiered())]
  const idempotent = (baseSequence: number) => batchOf({ producerId: 1, producerEpoch: 0, baseSequence })
  for (const sequence of [0, 1]) append(old.log, idempotent(sequence))
  old.log.roll(startMs)
  const { producerSnapshot } = (await prepareUpload(old.log, 0)).indexes
  log.restartAt({ offset: 2, logStartOffset: 0, epochs: [], producerSnapshot })
  const request = { producerId: 2, producerEpoch: 0, baseSequence: 0, addsPartition: false, leaderEpoch: 0 }
  const guard = old.log.beginVerification({ ...request, nowMs: startMs })

  log.takeOver(old.log)
  assert.equal(append(log, idempotent(0)).isDuplicate, true)
  const verified = { guard, verification: { transactionVerification: true } }
  assert.equal(append(log, batchOf(inTransaction(2)), verified).baseOffset, 2)
})

test('producers are not loaded only to be expired or taken over', async () => {
  const old = watched()
  put(old.log, ['a'], { producerId: 1, producerEpoch: 0, baseSequence: 0 })
  const { log, device } = await reopened(old)
  rig().log.takeOver(log)
  assert.deepEqual([log.expireProducers(Infinity, 0), device.takeReads()], [0, []])
  log.loadHistory()
  assert.equal(log.expireProducers(Infinity, 0), 1)
})

test('the directory is told of a due flush when the config gets a flush.ms, and not before', async () => {
  const { log, directory } = await reopened(await segmentsOf([0]))
  const due: number[] = []
  directory.watchFlushes(({ nextFlushDueMs }) => due.push(nextFlushDueMs - startMs))
  put(log, ['a'])
  log.updateConfig(configOf({ flushMs: 50 }))
  assert.deepEqual([due, log.state.hasOwnStart], [[50], false])
})

test('a config without tiering does not change a log that has no remote part', async () => {
  const { log } = await reopened(await segmentsOf([0]))
  log.updateConfig(configOf())
  assert.equal(log.state.isModified, false)
})

test('a close waits for the records, the indexes, the snapshot and an epoch without records', async () => {
  for (const name of ['0.log', '0.timeindex', '1.snapshot', 'leader-epoch-checkpoint.async.tmp']) {
    const { log, device } = watched()
    put(log, ['a'])
    if (name.startsWith('leader')) await log.sync()
    await settled()
    log.assignEpoch(5)
    const release = device.hold(name)
    const closing = log.close()
    assert.deepEqual([await isPending(closing), log.isClosed], [true, false], name)
    release()
    await closing
    assert.deepEqual([log.isClosed, device.openFiles], [true, []], name)
    await log.close()
  }
})

test('a close of an unchanged log syncs only what its creation left unsynced', async () => {
  const { log, device } = watched()
  device.takeChanges()
  await log.close()
  assert.deepEqual(device.takeChanges(), ['sync partition.metadata', 'sync folder', 'sync /data'])

  const next = await reopened(await segmentsOf([0]))
  await next.log.close()
  assert.deepEqual([next.device.takeChanges(), next.device.takeReads()], [[], []])
})

test('a close fails if the directory is offline, or if an index cannot be synced', async () => {
  const unchanged = watched()
  takeOffline(unchanged.log)
  await assert.rejects(unchanged.log.close(), offline)

  const { log, device } = await segmentsOf([0])
  device.fail(/sync 0.timeindex/)
  await assert.rejects(log.close(), offline)
})

test('a copy that begins after the last batch of a producer takes that producer over, also for its next start', async () => {
  const old = rig()
  put(old.log, ['deleted'], { producerId: 7, producerEpoch: 0, baseSequence: 0 })
  const copy = rig()
  copy.log.truncateFullyAndStartAt(1)
  for (const { log } of [old, copy]) put(log, ['kept'])
  copy.log.takeOver(old.log)
  const { log } = await restarted(copy)
  const skipping = { producerId: 7, producerEpoch: 0, baseSequence: 2 }
  assert.throws(() => put(log, ['early'], skipping), { code: 'OUT_OF_ORDER_SEQUENCE_NUMBER' })
})
