/**
 * Shows by example which transactions `findCut` includes in a backup. cut.test.ts checks only that it never includes a
 * transaction that must be left out.
 *
 * Time is measured in slots: a backup samples the end offsets repeatedly, and a batch is in slot N if sample N is the
 * first to include it.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findCut, type Marker, type TxnPart } from '#src/tools/transfer/source/cut.js'

const PRODUCER = 1
/** A result without late commits, and without a producer for which the cut lacks proof. */
const PROVEN = { late: [], guessed: [], assumed: [] }

/** What a transaction has written to one partition. It is open unless `changes` has a marker. */
function part(partition: string, changes: Partial<TxnPart> & Pick<TxnPart, 'slots'>): TxnPart {
  return { partition, producerId: PRODUCER, firstOffset: 0, epoch: 0, marker: null, consumed: [], ...changes }
}

function commitIn(slot: number, timestamp = 0): Marker {
  return { isCommit: true, offset: 0, slot, timestamp }
}

/** `idleBefore` is a sample just before which the producer's coordinator was known not to be writing markers. */
function cut(parts: TxnPart[], { lastSlot, idleBefore }: { lastSlot: number; idleBefore?: number }) {
  const samples = idleBefore === undefined ? [] : [{ producerId: PRODUCER, slot: idleBefore }]
  const { late, guessed, assumed } = findCut(parts, samples, lastSlot)
  return { late: [...late], guessed, assumed }
}

test('a silent open transaction is only assumed to be uncommitted, unless its coordinator was idle later', () => {
  const parts = [part('a', { slots: [0] })]
  assert.deepEqual(cut(parts, { lastSlot: 1 }), { ...PROVEN, assumed: [PRODUCER] })
  assert.deepEqual(cut(parts, { lastSlot: 1, idleBefore: 0 }), { ...PROVEN, assumed: [PRODUCER] })
  assert.deepEqual(cut(parts, { lastSlot: 1, idleBefore: 1 }), PROVEN)
})

test('an aborted transaction needs no proof', () => {
  const aborted = part('a', { slots: [0], marker: { ...commitIn(1), isCommit: false } })
  assert.deepEqual(cut([aborted], { lastSlot: 1 }), PROVEN)
})

test('a record two slots later proves that a transaction was still open', () => {
  assert.deepEqual(cut([part('a', { slots: [0, 2] })], { lastSlot: 2 }), PROVEN)
})

test('a later record in another partition is proof only after one more sample', () => {
  const parts = [part('a', { slots: [0] }), part('b', { slots: [2] })]
  assert.deepEqual(cut(parts, { lastSlot: 2 }), { ...PROVEN, assumed: [PRODUCER] })
  assert.deepEqual(cut(parts, { lastSlot: 3 }), PROVEN)
})

test('a commit before the last slot is kept', () => {
  assert.deepEqual(cut([part('a', { slots: [0], marker: commitIn(1) })], { lastSlot: 2 }), PROVEN)
})

test('a commit in the last slot is late, which is proven only if the coordinator was idle before that slot', () => {
  const early = part('a', { slots: [0], marker: commitIn(1) })
  assert.deepEqual(cut([early], { lastSlot: 1, idleBefore: 1 }), { ...PROVEN, late: [early], guessed: [PRODUCER] })
  const later = part('a', { slots: [0], marker: commitIn(2) })
  assert.deepEqual(cut([later], { lastSlot: 2, idleBefore: 1 }), { ...PROVEN, late: [later] })
})

test('a pause of two slots separates two transactions', () => {
  const first = part('a', { slots: [0], marker: commitIn(1) })
  const second = part('a', { slots: [3], marker: commitIn(3) })
  assert.deepEqual(cut([first, second], { lastSlot: 3 }), { ...PROVEN, late: [second] })
})

const EPOCHS_0_AND_1 = [
  part('a', { slots: [0], marker: commitIn(1) }),
  part('a', { epoch: 1, slots: [1, 2], marker: commitIn(2) }),
]

test('a record of a newer epoch before the last slot separates transactions', () => {
  const late = [
    part('b', { epoch: 2, slots: [2], marker: commitIn(3) }),
    part('a', { epoch: 2, slots: [3], marker: commitIn(3) }),
  ]
  assert.deepEqual(cut([...EPOCHS_0_AND_1, ...late], { lastSlot: 3 }), { ...PROVEN, late })
})

test('a newer epoch that begins in the last slot proves nothing', () => {
  const parts = [
    ...EPOCHS_0_AND_1,
    part('b', { epoch: 1, slots: [2], marker: commitIn(3) }),
    part('a', { epoch: 2, slots: [3], marker: commitIn(3) }),
  ]
  assert.deepEqual(cut(parts, { lastSlot: 3 }), { ...PROVEN, guessed: [PRODUCER] })
})

test('epochs prove nothing without a committed record in slot 2 or later', () => {
  const parts = [
    part('a', { slots: [0], marker: commitIn(1) }),
    part('a', { epoch: 1, slots: [1], marker: commitIn(2) }),
    part('b', { epoch: 2, slots: [1], marker: commitIn(2) }),
  ]
  assert.deepEqual(cut(parts, { lastSlot: 2 }), { ...PROVEN, guessed: [PRODUCER] })
})

test('without proof, the cut guesses a pause that follows a marker before the last slot', () => {
  const kept = [part('a', { slots: [0], marker: commitIn(1, 1) }), part('b', { slots: [0], marker: commitIn(1, 2) })]
  const late = [part('a', { slots: [1], marker: commitIn(2, 9) }), part('b', { slots: [1], marker: commitIn(2, 20) })]
  assert.deepEqual(cut([...kept, ...late], { lastSlot: 2 }), { ...PROVEN, late, guessed: [PRODUCER] })
})

test('among three pauses, the guess is the second longest', () => {
  const kept = [part('a', { slots: [0], marker: commitIn(1, 10) }), part('a', { slots: [1], marker: commitIn(1, 40) })]
  const late = [part('a', { slots: [1], marker: commitIn(1, 60) }), part('a', { slots: [1], marker: commitIn(2, 70) })]
  assert.deepEqual(cut([...kept, ...late], { lastSlot: 2 }), { ...PROVEN, late, guessed: [PRODUCER] })
})

test('among two pauses, the guess is the longer', () => {
  const kept = [part('a', { slots: [0], marker: commitIn(1, 10) }), part('a', { slots: [1], marker: commitIn(1, 20) })]
  const late = [part('a', { slots: [1], marker: commitIn(2, 40) })]
  assert.deepEqual(cut([...kept, ...late], { lastSlot: 2 }), { ...PROVEN, late, guessed: [PRODUCER] })
})

const AT_OFFSET_5 = part('a', { firstOffset: 5, slots: [2], marker: commitIn(2) })
const IN_LAST_SLOT = part('a', { firstOffset: 8, slots: [4], marker: commitIn(4) })

/** Cuts while another producer's kept transaction has consumed partition a up to `offset`. */
function cutWithConsumer(offset: number) {
  const consumer = part('c', { producerId: 2, slots: [0], marker: commitIn(1), consumed: [{ partition: 'a', offset }] })
  const { late, isCausal } = findCut([consumer, AT_OFFSET_5, IN_LAST_SLOT], [], 4)
  return { late: [...late], isCausal }
}

test('a cut keeps the fewest transactions that it can prove', () => {
  assert.deepEqual(cutWithConsumer(5), { late: [AT_OFFSET_5, IN_LAST_SLOT], isCausal: true })
})

test('a cut also keeps a transaction whose records a kept one has consumed', () => {
  assert.deepEqual(cutWithConsumer(6), { late: [IN_LAST_SLOT], isCausal: true })
})

test('a cut is not causal if a consumed transaction cannot be kept', () => {
  assert.deepEqual(cutWithConsumer(9), { late: [IN_LAST_SLOT], isCausal: false })
})
