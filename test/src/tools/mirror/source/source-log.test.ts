import assert from 'node:assert/strict'
import { test } from 'node:test'
import { batchPositions, producerId } from '#protocol/records/batch.js'
import type { SourceLog } from '#src/tools/mirror/source/source-log.js'
import { listBatches } from '../../../../support/copied-batches.js'
import { batchesOf } from '../../transfer/batches.js'
import { logAt, type Start, take } from './sources.js'

test('a transaction is at risk if a gap or an emptied marker comes before its own marker', () => {
  for (const [words, expected] of [
    ['10 11p7 12', []],
    ['11', [7, 8]],
    ['10p7 12', [7, 8]],
    ['10p7C 12', [8]],
    ['10p7A 11p9E', [8]],
  ] as const) {
    const parts = logAt(10, { isCompacted: true, open: [7, 8] }).findTransactionsAtRisk(
      { records: batchesOf(words), gaps: [] },
      500,
    )
    assert.deepEqual(
      parts.map(part => part.producerId),
      expected,
      words,
    )
  }
})

test('markers may be gone only if the log may be compacted, and was read too long ago or from another replica', () => {
  const table = { isCompacted: true }
  const moved = { ...table, history: { firstLeader: 2 } }
  const cases: [string, Start, (log: SourceLog) => unknown, number, boolean][] = [
    ['no mirror ran', {}, () => {}, 500, true],
    ['the clock went back', {}, () => {}, -500, true],
    ['watched', {}, log => log.seeEnd(10, 0), 500, false],
    ['not caught up', table, log => log.seeEnd(11, 400), 500, true],
    ['just caught up', table, log => log.seeEnd(10, 1), 500, false],
    ['all deleted', table, log => log.skipTo(11, new Map()), 500, false],
    ['same replica', table, () => {}, 0, false],
    ['other replica', moved, () => {}, 0, true],
    ['complete before', { ...moved, wasComplete: true }, () => {}, 0, false],
    ['caught up as a plain topic', { history: { firstLeader: 2 } }, log => log.seeEnd(10, 0), 0, false],
  ]
  for (const [name, start, change, nowMs, expected] of cases) {
    const log = logAt(10, { ...start, open: [7] })
    change(log)
    if (name.endsWith('plain topic')) log.compaction = { isOn: true, tombstoneMs: 1000 }
    assert.equal(log.findTransactionsAtRisk({ records: batchesOf('20'), gaps: [] }, nowMs).length > 0, expected, name)
  }
})

test('a gap raises doubts about tombstones only if the copy may have their keys', () => {
  const table = { isCompacted: true }
  // The string in each case lists steps, separated by commas. A step is one of these:
  // - the batches of one fetch response, each named by its offset
  // - `!`: the mirror has caught up
  // - `>`: the source's log start offset moves to 5
  const cases: [number, Start, string, number, number][] = [
    [0, {}, '0,2', 0, 0],
    [0, {}, '!,2', 0, 0],
    [0, {}, '0,!,2', 0, 1],
    [1, {}, '2', 0, 1],
    [1, {}, '>,6', 0, 0],
    [1, {}, '1p7C 3p7', 0, 0],
    [1, table, '1p7C 3p7', 0, 1],
    [1, { history: { wasCompacted: true } }, '1p7C 3p7', 0, 1],
    [1, { history: { wasCompacted: true } }, '!,1p7C 3p7', 0, 0],
    [0, table, '0,2', 499, 0],
    [0, table, '0,2', 500, 1],
    [0, table, '2', 500, 0],
  ]
  for (const [endOffset, start, steps, lastMs, expected] of cases) {
    const log = logAt(endOffset, start)
    for (const step of steps.split(',')) {
      if (step === '!') log.seeEnd(log.endOffset, 0)
      else if (step === '>') log.skipTo(5, new Map())
      else take(log, step, steps.endsWith(step) ? lastMs : 0)
    }
    assert.deepEqual([log.gapCounts.suspect, log.history.mayLackTombstones], [expected, expected > 0], steps)
  }
  const withTail = logAt(1)
  withTail.seeEmptyTail(5, 0)
  assert.equal(withTail.history.mayLackTombstones, true)
})

test('a copy that begins, or whose records are all deleted in the source, forgets its doubts', () => {
  const history = { firstLeader: 2, caughtUpOffset: 3, mayLackTombstones: true }
  const after = (endOffset: number) => {
    const log = logAt(endOffset, { history })
    take(log, `${endOffset}`)
    return [log.history.firstLeader, log.history.caughtUpOffset, log.history.mayLackTombstones]
  }
  assert.deepEqual([after(0), after(1)], [[1, null, false], Object.values(history)])
})

test('the end of the source counts unless it is behind the copy', () => {
  const log = logAt(10, { isCompacted: true })
  const see = (end: number, timeMs: number) => {
    log.seeEnd(end, timeMs)
    return [log.sourceEndOffset, log.freshness.currentMs(10), log.hasCaughtUp, log.history.caughtUpOffset]
  }
  assert.deepEqual(see(9, 1), [10, 0, false, undefined])
  assert.deepEqual(see(10, 2), [10, 2, true, 10])
  take(log, '10')
  assert.deepEqual(see(11, 3), [11, 2, true, 10])
  const plain = logAt(10)
  plain.seeEnd(10, 0)
  assert.equal(plain.history.caughtUpOffset, undefined)
})

test('staged chunks are replayed from the end of the log on, unless batches before them are lost', () => {
  const replay = (endOffset: number, afterOffset: number, words: string) => {
    const log = logAt(endOffset)
    log.replay({ copy: log.copy, afterOffset, endOffset: 3, records: batchesOf(words) })
    return [log.endOffset, log.storedOffset, log.sourceEndOffset, log.lastBatch?.endOffset, log.transactions.open.size]
  }
  assert.deepEqual(replay(1, 0, '0p8 1p7 2'), [3, 3, 3, 3, 1])
  assert.deepEqual(replay(1, 1, '1p7 2F'), [3, 3, 3, undefined, 1])
  assert.deepEqual(replay(1, 2, '2'), [1, 1, 1, undefined, 0])
})

test('transactions whose markers may be deleted are aborted in the gap, those of idle producers first', () => {
  const skip = (start: number, words: string) => {
    const log = logAt(10, { open: [7, 8] })
    const { generation } = log
    log.skipTo(start, new Map([[7, Infinity]]))
    assert.deepEqual([log.fetchOffset, log.generation], [start, generation + 1])
    const { records, hasCommit } = take(log, words)!
    return [listBatches(records), [...batchPositions(records)].map(at => producerId(records, at)), hasCommit].join(' ')
  }
  assert.equal(skip(11, '10 11'), '10 ABORT,11 8,-1 false')
  assert.equal(skip(20, '20p9C 21'), '10 ABORT,11 ABORT,20 COMMIT,21 8,7,9,-1 true')
  assert.equal(skip(20, '10-20'), '10 -1 false')
  assert.deepEqual(listBatches(take(logAt(10, { open: [7, 8] }), '12')!.records), [12])
})

test('the history keeps the latest leader epochs, and drops those of records that the target has lost', () => {
  const log = logAt(0)
  take(log, '0 1 2e1 3e2 4e3 5e4')
  const { history, generation } = log
  take(log, '6e4')
  assert.equal(log.history, history)
  take(log, '7e5')
  assert.deepEqual([log.history.epochs.join(' '), log.lastEpoch], ['1,2 2,3 3,4 4,5 5,7', 5])
  assert.deepEqual([log.lastBatch?.leaderEpoch, log.generation], [5, generation])
  const shorter = logAt(3, { history })
  assert.deepEqual([shorter.lastEpoch, shorter.hasOldLeader], [1, true])
  take(shorter, '3e1')
  assert.equal(shorter.history.epochs.join(' '), '0,0 1,2')
})

test('the row of the history is replaced only by a change, so that nothing is stored in vain', () => {
  const log = logAt(0)
  const { history } = log
  log.remember({ stopped: null })
  assert.equal(log.history, history)
})

test('each change of the leader or its epoch needs a check, and only a missing leader is an outage', () => {
  for (const [id, epoch] of [
    [2, 0],
    [1, 1],
    [null, 0],
  ] as const) {
    const log = logAt(10)
    log.setLeader(id, epoch, 0)
    assert.deepEqual([log.stage.name, log.outage !== null], ['checking', id === null])
  }
})

test('fetched batches are passed on without a copy', () => {
  const records = Buffer.from(new Uint8Array(batchesOf('0')).buffer)
  assert.equal(logAt(0).take({ records, gaps: [] }, 0, 0)!.records.buffer, records.buffer)
})

test('a batch at the end of an empty tail voids no checkpoint by itself', () => {
  const log = logAt(10)
  log.seeEmptyTail(12, 0)
  const { generation } = log
  log.take({ records: batchesOf('12'), gaps: [] }, 0, 0)
  assert.equal(log.generation, generation)
})
