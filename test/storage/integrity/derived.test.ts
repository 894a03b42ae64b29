import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compact } from '#storage/compaction/compaction.js'
import { planCompaction } from '#storage/compaction/compaction-plan.js'
import { OffsetMap } from '#storage/compaction/offset-map.js'
import { rebuildDerived } from '#storage/integrity/derived.js'
import { LogRepair } from '#storage/integrity/log-repair.js'
import { prepareUpload } from '#storage/integrity/upload.js'
import type { PartitionLog } from '#storage/log/log.js'
import { ProducerState } from '#storage/producers/producer-state.js'
import { encodeSnapshot } from '#storage/producers/snapshot.js'
import { wholeDamage } from '#storage/segment/damage.js'
import type { SimDisk } from '../../support/disks/sim-disk.js'
import { fileOf, folder, inTransaction } from '../log/support.js'
import { append, batchOf, marker, names, put, startMs } from '../support.js'
import { corrupt, damageOf, examineAll, filled, flip, open, overwrite, recover, reopen, suspectsOf } from './support.js'

/**
 * Builds a log with two offsets per segment. Producer 1 writes at offset 0 and aborts at offset 5. Producer 2 writes at
 * offset 2, and its transaction stays open.
 */
async function transactions() {
  const made = open()
  const { log } = made
  const steps = [
    () => append(log, batchOf(inTransaction(1))),
    () => append(log, batchOf(inTransaction(2))),
    () => put(log, ['x']),
    () => put(log, ['x']),
  ]
  for (const [index, step] of steps.entries()) {
    log.roll(startMs)
    step()
    if (index === 2) marker(log, 'ABORT', 1)
    else put(log, ['plain'])
  }
  await log.sync()
  return made
}

function mark(log: PartitionLog, index: number, kind: 'derived' | 'batches' = 'derived') {
  const segment = log.state.segments[index]!
  segment.changeDamage('examine', wholeDamage(segment, log.state.endOffsetOf(segment), kind, 'test'))
  return segment
}

const viewOf = (log: PartitionLog) => [
  log.abortedTransactions(0, 8).map(one => `${one.producerId}@${one.firstOffset}`),
  log.lastStableOffset(8),
]

test('a damaged transaction index is rebuilt, and no later segment is read', async context => {
  const made = await transactions()
  flip(made.disk, fileOf(4, '.txnindex'), 9)
  assert.deepEqual(await examineAll(made.log), ['derived 6-6'])
  const { mock } = context.mock.method(made.log.state.active.file, 'readIntoAsync')
  assert.equal(await rebuildDerived(made.log, made.log.state.segments[2]!), true)
  assert.deepEqual([mock.callCount(), made.log.state.integrity.isDirty], [0, true])
  const { log, restored } = await reopen(made)
  assert.deepEqual([await examineAll(log), viewOf(log), restored], [[], [['1@0'], 2], []])
})

test('state that has spread from a damaged segment is corrected up to the log end', async () => {
  for (const [first, purgedBelow] of [
    [0, 0],
    [2, 5],
  ] as const) {
    const old = await transactions()
    const made = await reopen(old, disk => {
      for (const offset of [2, 4, 6, 8])
        disk.writeFile(fileOf(offset, '.snapshot'), encodeSnapshot(new ProducerState(offset)))
    })
    made.log.state.segments[2]!.aborted.rewrite([])
    assert.deepEqual(viewOf(made.log), [[], 8])
    made.log.state.integrity.purgedBelow = purgedBelow
    assert.equal(await rebuildDerived(made.log, mark(made.log, first)), true)
    assert.deepEqual([viewOf(made.log), damageOf(made.log)], [[['1@0'], 2], []])
    assert.deepEqual(viewOf((await reopen(made)).log), [['1@0'], 2])
  }
})

test('the rebuild goes on through marked segments, and stops at other damage', async () => {
  const made = await transactions()
  const { log } = made
  mark(log, 1)
  mark(log, 2, 'batches')
  log.state.snapshots.remove(offset => offset === 4)
  assert.deepEqual([await rebuildDerived(log, mark(log, 0)), damageOf(log)], [true, ['batches 4-6']])
  overwrite(made.disk, fileOf(0, '.log'), 0, Buffer.alloc(20))
  assert.deepEqual([await rebuildDerived(log, mark(log, 0)), suspectsOf(made)], [false, [0]])
})

test('a snapshot that lacks a producer, or has a wrong sequence or an ended transaction, is replaced', async () => {
  const idempotent = { producerId: 7, producerEpoch: 0, baseSequence: 0 }
  const wrong = [
    [],
    [{ ...idempotent, baseSequence: 5 }],
    [{ ...idempotent, producerEpoch: 1 }],
    [{ ...idempotent, isTransactional: true }],
    [idempotent, inTransaction(8)],
  ]
  for (const specs of wrong) {
    const made = open()
    append(made.log, batchOf(idempotent))
    put(made.log, ['x'])
    made.log.roll(startMs)
    const state = new ProducerState(0)
    for (const [baseOffset, spec] of specs.entries()) state.apply(batchOf({ ...spec, baseOffset }), 0)
    const { log } = await reopen(made)
    log.state.snapshots.add(2, encodeSnapshot(state))
    await rebuildDerived(log, mark(log, 0))
    const found = log
      .activeProducers()
      .map(one => [one.producerId, one.producerEpoch, one.lastSequence, one.currentTransactionStartOffset])
    assert.deepEqual(found, [[7, 0, 0, -1]])
  }
})

test('a valid snapshot that contradicts the batches before it is replaced', async () => {
  const snapshotOf = (...batches: (readonly [producerId: number, baseSequence: number, baseOffset: number])[]) => {
    const state = new ProducerState(0)
    for (const [producerId, baseSequence, baseOffset] of batches)
      state.apply(batchOf({ producerId, producerEpoch: 0, baseSequence, baseOffset }), 0)
    return encodeSnapshot(state)
  }
  const load = async (snapshot: Buffer, isExpired = false) => {
    const made = open()
    for (const baseSequence of [0, 1]) append(made.log, batchOf({ producerId: 7, producerEpoch: 0, baseSequence }))
    put(made.log, ['plain'])
    const edit = (disk: SimDisk) => disk.writeFile(fileOf(3, '.snapshot'), snapshot)
    const again = await reopen(made, edit, { mayHaveExpired: () => isExpired })
    const producers = again.log.state.producers.activeProducers().map(one => `${one.producerId}@${one.lastSequence}`)
    return `${producers} ${again.restored.length} ${suspectsOf(again).length}`
  }
  assert.equal(await load(snapshotOf([7, 1, 1])), '7@1 0 0')
  assert.equal(await load(snapshotOf(), true), '7@1 0 0', 'only the clock says that the producer has expired')
  const wrong = [snapshotOf(), snapshotOf([7, 0, 0]), snapshotOf([7, 5, 1]), snapshotOf([7, 1, 1], [8, 0, 2])]
  for (const snapshot of wrong) assert.equal(await load(snapshot), '7@1 1 1')
})

test('an upload fails if its transaction index is emptied, or if an index changes before it is confirmed', async () => {
  const { log, disk } = await transactions()
  const copy = await prepareUpload(log, 4)
  await copy.confirm()
  const other = await prepareUpload(log, 0)
  other.indexes.timeIndex.fill(0)
  await assert.rejects(other.confirm(), corrupt)

  disk.open(fileOf(4, '.txnindex')).truncate(0)
  await assert.rejects(log.state.segments[2]!.aborted.readAll(), { name: 'DamageError' })
  await assert.rejects(copy.confirm(), corrupt)
  await assert.rejects(prepareUpload(log, 4), corrupt)
})

test('recovery takes the transactions after a damaged segment from its snapshot', async () => {
  const made = open()
  const { log } = made
  for (const sequence of [0, 1, 2]) {
    if (sequence === 2) log.roll(startMs)
    append(log, batchOf(inTransaction(1, sequence)))
    marker(log, sequence === 2 ? 'ABORT' : 'COMMIT', 1)
  }
  const { size } = log.state.segments[0]!
  const again = await recover(made, disk => flip(disk, fileOf(0, '.log'), size - 2), { wasKilled: true })
  const aborted = again.log.abortedTransactions(4, 6).map(({ firstOffset }) => firstOffset)
  assert.deepEqual([damageOf(again.log), aborted], [['unexamined 3-4'], [4]])
})

test('transaction indexes that are lost together with their checkpoint are rebuilt at the start', async () => {
  const made = await transactions()
  const expected = viewOf(made.log)
  const lose = (disk: SimDisk) => [fileOf(4, '.txnindex'), `${folder}/txnindex-checkpoint`].map(one => disk.remove(one))
  assert.deepEqual(viewOf((await reopen(made, lose)).log), expected)
})

test('an examination notices an abort that no index lists, even if nothing else tells of that index', async () => {
  const damageAfter = async (steps: string) => {
    const made = open()
    let sequence = 0
    for (const step of `p|${steps}`) {
      if (step === '|') made.log.roll(startMs)
      else if (step === 'p') put(made.log, ['plain'])
      else if (step === 'd') append(made.log, batchOf(inTransaction(1, sequence++)))
      else marker(made.log, step === 'a' ? 'ABORT' : 'COMMIT', 1)
    }
    await made.log.sync()
    assert.deepEqual(await examineAll(made.log), [])
    const { log } = await reopen(made, disk => {
      for (const name of names(disk, folder)) if (/txn|integrity/.test(name)) disk.remove(`${folder}/${name}`)
    })
    log.state.integrity.gapsBelow = 0
    return (await examineAll(log)).length
  }
  const cases = { da: 1, 'd|a': 1, dc: 0, dca: 0, 'dc|a': 0, 'd|ca': 0, dcda: 1 }
  for (const [steps, count] of Object.entries(cases)) assert.equal(await damageAfter(steps), count, steps)
})

test('compaction stops at an abort that no index lists, instead of keeping the aborted value', async () => {
  const { log } = open(undefined, { config: { cleanupPolicy: { compact: true, delete: false } } })
  put(log, ['committed'], { keys: ['k'] })
  append(log, batchOf({ ...inTransaction(1), keys: ['k'], values: ['aborted'] }))
  marker(log, 'ABORT', 1)
  log.roll(startMs)
  log.state.segments[0]!.aborted.rewrite([])
  const plan = planCompaction(log, undefined, 3, startMs)!
  const options = { nowMs: startMs, map: new OffsetMap(1 << 16, 0.9) }
  await assert.rejects(compact(log, plan, options), /lacks the abort at offset 2/)
})

test('a log with one segment remembers its aborts too', async () => {
  const made = open()
  append(made.log, batchOf(inTransaction(1)))
  marker(made.log, 'ABORT', 1)
  await made.log.sync()
  const lose = (disk: SimDisk) => [fileOf(0, '.txnindex'), `${folder}/txnindex-checkpoint`].map(one => disk.remove(one))
  assert.equal((await reopen(made, lose)).log.abortedTransactions(0, 2).length, 1)
})

test('an abort needs no entry if its records may be gone, or if no snapshot tells of them', async () => {
  const damageAfter = async (steps: string, change: (log: PartitionLog) => unknown) => {
    const { log } = open()
    for (const step of steps) {
      if (step === '|') log.roll(startMs)
      else if (step === 'p') put(log, ['plain'])
      else if (step === 'd') append(log, batchOf(inTransaction(1)))
      else marker(log, 'ABORT', 1)
    }
    log.state.active.aborted.rewrite([])
    change(log)
    return (await examineAll(log)).length
  }
  assert.equal(await damageAfter('d|a', () => {}), 1)
  assert.equal(await damageAfter('d|a', log => new LogRepair(log).noteGap(1)), 0)
  assert.equal(await damageAfter('d|a', log => log.state.snapshots.remove(() => true)), 0)
  assert.equal(await damageAfter('dpa', log => log.advanceStart(1)), 0)
  assert.equal(await damageAfter('pda', log => log.advanceStart(1)), 1)
})

test('a rebuild updates `txnindex-checkpoint` only in a log that has aborts', async t => {
  for (const made of [await transactions(), await filled()]) {
    const { abortedCheckpoint } = made.log.state
    const hadAborted = abortedCheckpoint.hasAborted
    const { mock } = t.mock.method(abortedCheckpoint, 'noteChange')
    await rebuildDerived(made.log, mark(made.log, 0))
    assert.equal(mock.callCount() > 0, hadAborted)
  }
})

test('a snapshot with a wrong sequence is replaced even where the log has gaps', async () => {
  const write = (baseSequence: number) => {
    const made = open()
    put(made.log, ['value'], { producerId: 7, producerEpoch: 0, baseSequence: 0 })
    if (baseSequence > 0) put(made.log, ['value'], { producerId: 7, producerEpoch: 0, baseSequence })
    else put(made.log, ['of another producer'])
    made.log.roll(startMs)
    return made
  }
  const [{ log, disk }, other] = [write(0), write(1)]
  const path = fileOf(2, '.snapshot')
  const right = Buffer.from(disk.readFile(path))
  new LogRepair(log).noteGap(2)
  log.state.snapshots.add(2, other.disk.readFile(path))
  await rebuildDerived(log, mark(log, 0))
  assert.deepEqual(disk.readFile(path), right)
})

test('a rebuild drops a producer that no batch has, unless its batch may have been removed', async () => {
  const isKept = async (change: (log: PartitionLog) => unknown) => {
    const { log } = await filled()
    const invented = new ProducerState(0)
    invented.apply(batchOf({ producerId: 9, producerEpoch: 0, baseSequence: 0, baseOffset: 1 }), 0)
    log.state.snapshots.add(8, encodeSnapshot(invented))
    change(log)
    await rebuildDerived(log, mark(log, 1))
    return log.state.snapshots.load(8)!.get(9) !== undefined
  }
  assert.equal(await isKept(log => log.advanceStart(1)), false)
  assert.equal(await isKept(log => log.advanceStart(2)), true)
  assert.equal(await isKept(log => new LogRepair(log).noteGap(2)), true)
})
