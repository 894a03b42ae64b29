import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { PartitionLog } from '#storage/log/log.js'
import type { QueuedIo } from '#storage/queue/queued-io.js'
import { put, startMs } from '../support.js'
import type { Watched } from './support.js'
import { diskError, inTransaction, offline, reopened, segmentsOf, takeOffline } from './support.js'

/** Returns a reopened log with three segments, leader epochs and a producer. None of its files is cached yet. */
async function cold(): Promise<Watched> {
  const made = await segmentsOf([0, 1, 2], { indexIntervalBytes: 0 })
  for (const sequence of [0, 1, 2]) put(made.log, ['a'], { ...inTransaction(1, sequence), timestamp: startMs + 9 }, 2)
  return reopened(made, 'queued')
}

function evict(log: PartitionLog): void {
  const { cache } = log.io as QueuedIo
  cache.clear()
}

test('callers share one preparation, after which an append reads nothing', async () => {
  const { log, device } = await cold()
  const preparing = log.prepare()
  assert.ok(preparing !== null)
  assert.equal(log.prepare(), preparing)
  await preparing
  assert.deepEqual([log.prepare(), log.isHistoryLoaded], [null, true])
  evict(log)
  device.takeReads()
  put(log, ['b'], inTransaction(1, 3), 2)
  assert.deepEqual(device.takeReads(), [])
})

test('a log is prepared again after a roll, a truncation or the loss of its producers, and only then', async context => {
  const { log } = await cold()
  await log.prepare()
  const { mock } = context.mock.method(log.io, 'withoutWaiting')
  const truncate = () => {
    log.truncateTo(5)
    log.loadHistory()
  }
  for (const [what, change, isRepeated] of [
    ['an append', () => put(log, ['b'], {}, 2), false],
    ['a truncation', truncate, true],
    ['a roll', () => log.roll(startMs), true],
    ['lost producers', () => log.state.forgetProducers(), true],
  ] as const) {
    change()
    mock.resetCalls()
    await log.prepare()
    assert.equal(mock.callCount() > 0, isRepeated, what)
  }
})

test('the epochs can be prepared without the producers', async () => {
  const { log, device } = await cold()
  await log.prepareEpochs()
  assert.deepEqual([log.areEpochsLoaded, log.isHistoryLoaded, log.prepareEpochs()], [true, false, null])
  assert.deepEqual(device.takeReads(), ['leader-epoch-checkpoint'])
})

test('a truncation reads only files that were prepared, and one at the log end needs only the epochs', async () => {
  const { log, device } = await cold()
  await log.prepareTruncation(6)
  assert.deepEqual([device.takeReads(), log.prepareTruncation(7)], [['leader-epoch-checkpoint'], null])
  await log.prepareTruncation(4)
  const prepared = device.takeReads()
  log.truncateTo(4)
  assert.deepEqual(
    device.takeReads().filter(name => !prepared.includes(name)),
    [],
  )
})

test('a truncation that makes a segment too small for its index finds its start prepared', async () => {
  const made = await segmentsOf([0], { indexIntervalBytes: 0 })
  for (let at = 1; at < 100; at++) put(made.log, ['x'.repeat(1000)], { timestamp: startMs + at })
  const { log } = await reopened(made, 'queued')
  await log.prepareTruncation(7)
  const segment = log.state.active
  log.io.withoutWaiting(() => segment.cursorAt(0).next())
  log.truncateTo(7)
  assert.ok(segment.size < log.state.environment.scratch.length)
})

test('a truncation may proceed once after its preparation, even if the data has left the cache again', async () => {
  const { log } = await cold()
  await log.prepareTruncation(4)
  evict(log)
  assert.equal(log.prepareTruncation(4), null)
  const again = log.prepareTruncation(4)
  assert.ok(again !== null)
  await again
})

test('nothing is prepared in the inline mode, for a closed log or in an offline directory', async () => {
  const all = [await reopened(await segmentsOf([0])), await cold(), await cold()] as const
  all[1].log.release()
  takeOffline(all[2].log)
  for (const { log } of all) assert.deepEqual([log.prepare(), log.state.epochFile.isLoaded], [null, false])
})

test('a disk error in a preparation takes the directory offline, whether the data was cold or not', async context => {
  const first = await cold()
  first.device.fail(/read/)
  await assert.rejects(first.log.prepare()!, offline)

  const { log } = await cold()
  log.loadHistory()
  const { mock } = context.mock.method(log.state.active, 'loadEnds')
  mock.mockImplementationOnce(() => assert.fail(diskError('EIO')))
  await assert.rejects(log.prepare()!, offline)
})

test('a preparation ends when its log is closed, and a failed read of that log harms nobody', async () => {
  const first = await cold()
  first.device.before(/read/, () => first.log.release())
  await first.log.prepare()
  assert.equal(first.log.state.epochFile.isLoaded, false)

  const { log, device } = await cold()
  device.before(/read/, () => {
    log.release()
    throw diskError('EBADF')
  })
  await assert.rejects(log.prepare()!, { code: 'UNKNOWN_TOPIC_OR_PARTITION' })
  assert.equal(log.failure, null)
})
