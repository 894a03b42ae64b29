import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compareHistory, describeBatch } from '#src/tools/transfer/source/same-history.js'
import { batchesOf } from '../batches.js'

const SOURCE = { knownTopicId: 'id' as string | null, leaderEpoch: 3, isCompacted: true, mayBeRolledBack: false }
const describe = (word: string) => describeBatch(batchesOf(word), 0)

test('a log continues a saved one if it has its last batch, or if compaction and leader epochs explain why not', () => {
  // In the backup, the partition ends at offset 2, and its last batch has leader epoch 1. When the backup last checked
  // the source's log, the source's leader epoch was 2.
  const cases: [string | null, Partial<typeof SOURCE>, string, last?: string][] = [
    ['1e1', { isCompacted: false }, 'same'],
    ['1e1=other', { leaderEpoch: 2 }, 'diverged'],
    ['1e2', {}, 'diverged'],
    ['1-2e1', {}, 'diverged'],
    ['0e1', {}, 'diverged', '0e1'],
    ['0-1e1', {}, 'same'],
    ['0-1e1', { isCompacted: false }, 'unproven'],
    ['2e1', {}, 'same'],
    ['2e2', {}, 'same'],
    ['2e3', {}, 'unproven'],
    ['2e1', {}, 'unproven', '0e1'],
    ['2e0', {}, 'same', '1e0'],
    ['2e-1', {}, 'unproven', '1e-1'],
    ['2e1', { leaderEpoch: 1 }, 'unproven'],
    [null, {}, 'unproven'],
    [null, { leaderEpoch: 2 }, 'same'],
    [null, { leaderEpoch: 2, knownTopicId: null }, 'unproven'],
    [null, { leaderEpoch: 2, mayBeRolledBack: true }, 'unproven'],
  ]
  for (const [found, source, expected, last = '1e1'] of cases) {
    const saved = { endOffset: 2, leaderEpoch: 2, lastBatch: describe(last) }
    const verdict = compareHistory(saved, { ...SOURCE, ...source }, found === null ? null : describe(found))
    assert.equal(verdict, expected, JSON.stringify([found, source, last]))
  }
})

test('a message of an old format has no leader epoch, and may have been rewritten', () => {
  const message = batchesOf('5').fill(1, 12, 17)
  const expected = { baseOffset: 5, endOffset: 6, leaderEpoch: -1, crc: 0x01010101, isRewritten: true }
  assert.deepEqual(describeBatch(message, 0), expected)
  // This bit of the attributes says that the cleaner has set a delete horizon.
  assert.equal(describeBatch(batchesOf('5').fill(0x40, 22, 23), 0).isRewritten, true)
})
