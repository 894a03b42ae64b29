import assert from 'node:assert/strict'
import { test } from 'node:test'
import { stampCrc } from '#protocol/records/batch.js'
import { buildFiller } from '#protocol/records/foreign-producers.js'
import { GapFinder, isThinned } from '#src/kafka-client/gaps.js'
import { data, marker } from '../tools/backup/restore/saved.js'

const [ATTRIBUTES_AT, LAST_OFFSET_DELTA_AT, DELETE_HORIZON] = [21, 23, 0x40]

function find(offset: number, batches: readonly Buffer[], finder = new GapFinder()): string {
  const gaps = finder.find(Buffer.concat(batches), offset)
  return gaps.map(({ startOffset, endOffset, cause }) => `${startOffset}..${endOffset} ${cause}`).join(', ')
}

/** Returns a batch that spans two offsets, whose second record compaction has removed. */
function thinned(offset: number): Buffer {
  const batch = data(offset, ['a'])
  batch.writeInt32BE(1, LAST_OFFSET_DELTA_AT)
  stampCrc(batch, 0)
  return batch
}

function legacyMessage(offset: number): Buffer {
  const message = Buffer.alloc(34, 0xff).fill(0, 0, 26)
  message.writeUInt32BE(offset, 4)
  message.writeInt32BE(22, 8)
  message[16] = 1
  return message
}

test('gaps lie before and between batches, but not before the fetched offset', () => {
  const batches = [data(2, ['a', 'b']), data(4, ['c']), data(6, ['d'])]
  assert.equal(find(1, batches), '1..2 unknown, 5..6 unknown')
  for (const offset of [2, 3, 5]) assert.equal(find(offset, batches), '5..6 unknown')
  assert.equal(find(6, batches), '')
  assert.equal(find(0, [0, 1, 4].map(legacyMessage)), '2..4 unknown')
})

test('a thinned batch or a delete horizon shows compaction, also for later responses', () => {
  assert.deepEqual([isThinned(thinned(0), 0), isThinned(data(0, ['a', 'b']), 0)], [true, false])
  const finder = new GapFinder()
  assert.equal(find(0, [thinned(3)], finder), '0..3 compaction, 3..5 compaction')
  assert.equal(find(5, [data(9, ['a'])], finder), '5..9 compaction')
  assert.equal(find(4, [thinned(3)]), '4..5 compaction')
  assert.equal(find(5, [thinned(3)]), '')
  assert.equal(find(4, [thinned(3), data(5, ['b'], { producer: [1, 0] })]), '4..5 compaction')
  const cleaned = data(3, ['a'])
  cleaned.writeInt16BE(DELETE_HORIZON, ATTRIBUTES_AT)
  assert.equal(find(0, [cleaned]), '0..3 compaction')
})

test('each transactional producer explains one offset of a gap, up to a limit', () => {
  const [one, two] = [{ producer: [1, 0] }, { producer: [2, 0] }] as const
  const finder = new GapFinder()
  const first = [data(1, ['a'], one), marker(2, 'COMMIT', one), data(5, ['b'], one)]
  assert.equal(find(0, first, finder), '0..1 transactions, 3..5 unknown')
  assert.equal(find(6, [data(8, ['c'], two)], finder), '6..8 transactions')
  find(
    9,
    Array.from({ length: 100 }, (_, id) => data(9 + id, ['d'], { producer: [id, 0] })),
    finder,
  )
  const causes = [64, 65].map(endOffset => finder.explain({ startOffset: 0, endOffset }).cause)
  assert.deepEqual(causes, ['transactions', 'unknown'])
})

test('between two plain batches, transactions explain only one offset', () => {
  const opened = [1, 2].map(id => data(id - 1, ['a'], { producer: [id, 0] }))
  const plain = [4, 6, 9].map(offset => data(offset, ['b']))
  assert.equal(find(0, [...opened, ...plain]), '2..4 transactions, 5..6 transactions, 7..9 unknown')
})

test('the filler of a copy explains no gap', () => {
  assert.equal(find(0, [data(0, ['a']), buildFiller(2)]), '1..2 unknown')
})
