/**
 * Shows by example which transactions `findCut` includes in a backup. cut.test.ts checks only that it never includes a
 * transaction that must be left out.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findCut, type TxnPart } from '#src/tools/transfer/source/cut.js'

/**
 * Parses a word that describes what a transaction has written to one partition. Time is measured in slots: a backup
 * reads the end offsets repeatedly, and a batch is in slot N if reading N is the first to include it.
 *
 * In `a12C3/1@7`:
 * - `a` is the partition
 * - `12` means data batches in slots 1 and 2
 * - `C3` is a COMMIT marker in slot 3. `A3` would be an ABORT marker. Without a marker, the transaction is open.
 * - `/1` is the producer epoch
 * - `@7` is the marker's timestamp
 */
function partOf(word: string, producerId = 1, firstOffset = 0): TxnPart {
  const [, partition, slots, type, slot, epoch = 0, time = 0] = /^(\w)(\d+)(?:([AC])(\d))?(?:\/(\d))?(?:@(\d+))?$/.exec(
    word,
  )!
  const marker = type ? { isCommit: type === 'C', offset: 0, slot: Number(slot), timestamp: Number(time) } : null
  const place = { partition: partition!, producerId, firstOffset, slots: [...slots!].map(Number) }
  return { ...place, epoch: Number(epoch), marker, consumed: [] }
}

test('a cut keeps the fewest transactions that it can prove, or else guesses by the pauses between markers', () => {
  // Each case has four fields:
  // - what the producer has written, in the notation of `partOf`
  // - the number of the last reading of the end offsets
  // - the readings just before which the producer's coordinator was known not to be writing markers
  // - the expected result, which lists the commits that are too late for the backup. 'guessed' means that a
  //   transaction's end was inferred from marker timestamps. 'assumed' means that an open transaction is taken to be
  //   uncommitted, without proof.
  const cases: [string, number, number[], string][] = [
    ['a0', 1, [], 'assumed'],
    ['a0', 1, [1], ''],
    ['a0', 1, [0], 'assumed'],
    ['a0A1', 1, [], ''],
    ['a02', 2, [], ''],
    ['a0 b2', 2, [], 'assumed'],
    ['a0 b2', 3, [], ''],
    ['a0C1', 2, [], ''],
    ['a0C1', 1, [1], 'guessed a0C1'],
    ['a0C2', 2, [1], 'a0C2'],
    ['a0C1 a3C3', 3, [], 'a3C3'],
    ['a0C1 a12C2/1 b2C3/2 a3C3/2', 3, [], 'b2C3/2 a3C3/2'],
    ['a0C1 a12C2/1 b2C3/1 a3C3/2', 3, [], 'guessed'],
    ['a0C1 a1C2/1 b1C2/2', 2, [], 'guessed'],
    ['a0C1@1 b0C1@2 a1C2@9 b1C2@20', 2, [], 'guessed a1C2@9 b1C2@20'],
    ['a0C1@10 a1C1@40 a1C1@60 a1C2@70', 2, [], 'guessed a1C1@60 a1C2@70'],
    ['a0C1@10 a1C1@20 a1C2@40', 2, [], 'guessed a1C2@40'],
  ]
  for (const [words, lastSlot, idle, expected] of cases) {
    const parts = new Map(words.split(' ').map(word => [partOf(word), word]))
    const samples = idle.map(slot => ({ producerId: 1, slot }))
    const { late, guessed, assumed } = findCut([...parts.keys()], samples, lastSlot)
    const doubts = [...guessed.map(() => 'guessed'), ...assumed.map(() => 'assumed')]
    assert.equal([...doubts, ...[...late].map(part => parts.get(part))].join(' '), expected, words)
  }
})

test('a cut also keeps the transactions whose records a kept one has consumed, if it can', () => {
  const after = (offset: number) => {
    const consumer = { ...partOf('c0C1', 2), consumed: [{ partition: 'a', offset }] }
    const { late, isCausal } = findCut([consumer, partOf('a2C2', 1, 5), partOf('a4C4', 1, 8)], [], 4)
    return `${late.size} ${isCausal}`
  }
  assert.deepEqual([5, 6, 9].map(after), ['2 true', '1 true', '1 false'])
})
