import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '#protocol/records/build.js'
import { batchAt } from '../checkers/logs.js'
import { isIntactIn, Scars } from './scars.js'

const PATH = '/data/topic-0/00000000000000000000.log'

function batchOf(baseOffset: number, value = 'a'): Buffer {
  return Buffer.from(buildBatch({ baseOffset, records: [{ timestamp: 1, key: null, value: Buffer.from(value) }] }))
}

/** Builds a segment with two batches, and flips one bit in the given byte of the second batch. */
function flipped(byte: number) {
  const [first, second] = [batchOf(0), batchOf(1)]
  const before = Buffer.concat([first, second])
  const after = Buffer.from(before)
  after[first.length + byte]! ^= 4
  const hit = batchAt(before, first.length, before.length)
  const scars = new Scars()
  scars.add(1, PATH, before, after, [hit])
  return { scars, first, before, after, hit }
}

test('a flipped base offset, length, leader epoch, magic byte or value makes a batch damaged', () => {
  for (const byte of [7, 11, 15, 16, 66]) {
    const { scars, first, before, after, hit } = flipped(byte)
    assert.ok(isIntactIn(before, hit))
    assert.ok(!isIntactIn(after, hit), `byte ${byte}`)
    assert.deepEqual(scars.intactPart('topic-0', after), first, `byte ${byte}`)
    assert.deepEqual(scars.intactPart('topic-0', before), before)
    if (byte === 7) assert.deepEqual(scars.intactPart('topic-1', after), after)
  }
})

test('a scar is undone only in the file that has it, so that copied damage stays visible', () => {
  const { scars, first, before, after } = flipped(7)
  assert.deepEqual(scars.undo(1, PATH, Buffer.concat([after, batchOf(2)])), Buffer.concat([before, batchOf(2)]))
  assert.deepEqual(scars.undo(2, PATH, after), after)
  const rewritten = Buffer.concat([first, batchOf(1, 'b')])
  assert.deepEqual(scars.undo(1, PATH, rewritten), rewritten)
})

test('compaction may write the bytes of a swapped segment, but not those of a damaged batch', () => {
  const [first, second] = [batchOf(0), batchOf(1, 'b')]
  const swapped = new Scars()
  swapped.add(1, PATH, first, second, [batchAt(first, 0, first.length)])
  swapped.compacted(1, PATH, Buffer.alloc(0))
  assert.deepEqual(swapped.undo(1, PATH, second), first)
  swapped.compacted(1, PATH, second)
  assert.deepEqual(swapped.undo(1, PATH, second), second)

  const { scars, before, after } = flipped(7)
  scars.compacted(1, PATH, after)
  assert.deepEqual(scars.undo(1, PATH, after), before)
})

test('the scars of a file that was cut to a few bytes do not match the repaired file', () => {
  const intact = batchOf(0)
  const hit = [batchAt(intact, 0, intact.length)]
  const scars = new Scars()
  scars.add(1, PATH, Buffer.from([128, 0, 0]), Buffer.alloc(0), hit)
  assert.deepEqual(scars.undo(1, PATH, intact), intact)
})
