import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CopyCheck } from '#storage/integrity/copy-check.js'
import { fileOf } from '../log/support.js'
import type { Rig } from '../support.js'
import { BATCH_BYTES, filled, flip, suspectsOf } from './support.js'

/** Reads one batch at a time, and returns the offsets at which the check objects, with its answers. */
function objections({ log }: Rig, offsets: readonly number[]): [number, number][] {
  const check = new CopyCheck()
  return offsets.flatMap(offset => {
    const damagedFrom = check.add(log, log.read(offset, BATCH_BYTES, log.logEndOffset, true)!)
    return damagedFrom === null ? [] : [[offset, damagedFrom] as [number, number]]
  })
}

const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, index) => from + index)

test('a copy of intact segments passes', async () => {
  const made = await filled()
  assert.deepEqual([objections(made, range(0, 16)), suspectsOf(made)], [[], []])
})

test('a damaged leader epoch shows at the end of its segment, each time that segment is read', async () => {
  const made = await filled()
  flip(made.disk, fileOf(4, '.log'), BATCH_BYTES + 15)
  const twice = [...range(0, 8), ...range(4, 8)]
  assert.deepEqual(objections(made, twice), [
    [7, 4],
    [7, 4],
  ])
  assert.ok(suspectsOf(made).includes(4))
})

test('a segment passes if its beginning was not read, or if it has no digest', async () => {
  const made = await filled()
  flip(made.disk, fileOf(4, '.log'), BATCH_BYTES + 15)
  assert.deepEqual(objections(made, range(5, 16)), [])
  const segment = made.log.state.segments[1]!
  segment.adoptRecord({ ...segment.record(), digest: null })
  assert.deepEqual(objections(made, range(0, 16)), [])
})
