import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { SavedPartition } from '#src/tools/transfer/saved.js'
import { Holes } from '#src/tools/transfer/source/holes.js'

const STEPS: Record<string, (holes: Holes) => unknown> = {
  hole: holes => holes.addHole(),
  regular: holes => holes.addHole(false),
  late: holes => holes.continueAt(50),
  complete: holes => holes.complete(0),
  retry: holes => Object.assign(holes, { areNew: false }),
  election: holes => holes.changeLeader(true),
  plainElection: holes => holes.changeLeader(false),
  noRetention: holes => holes.limitTombstones(-2),
}

test('tombstones may be missing after a late hole, or after an election while values are outstanding', () => {
  const doubtful = ['late regular', 'noRetention late hole', 'election', 'hole plainElection', 'hole complete election']
  const safe = [
    'hole late',
    'noRetention',
    'plainElection',
    'regular complete election',
    'hole retry complete election',
  ]
  for (const steps of [...doubtful, ...safe]) {
    const holes = new Holes(null)
    holes.limitTombstones(100)
    holes.begin(0)
    for (const step of steps.split(' ')) STEPS[step]!(holes)
    const resumed = new Holes({ progress: holes.progress } as SavedPartition)
    assert.deepEqual([holes.mayLackTombstones, resumed.progress], [doubtful.includes(steps), holes.progress], steps)
  }
})

test('the digest tells the batches of a first copy apart, and ends with it', () => {
  const digestOf = (crcs: number[], isComplete = false) => {
    const holes = new Holes(null)
    holes.begin(0)
    if (isComplete) holes.complete(0)
    for (const crc of crcs) holes.addBatch({ endOffset: 1, leaderEpoch: 0, crc })
    return holes.digest
  }
  assert.equal(new Set([digestOf([2, 3]), digestOf([2, 3]), digestOf([3, 2]), digestOf([2])]).size, 3)
  assert.equal(digestOf([2], true), null)
})
