import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SavedLog } from '#src/tools/transfer/source/saved-log.js'
import { logAt, take } from '../../mirror/source/sources.js'
import { batchesOf } from '../batches.js'

for (const { title, batches, isHole, missing = null, isCompacted = false, wasCompacted = false } of [
  { title: 'unexplained gaps are one loss', batches: '2 3 5', isHole: true, missing: { startOffset: 1, endOffset: 5 } },
  { title: 'a gap in a compacted topic is no loss', batches: '2', isCompacted: true, isHole: true },
  { title: 'a gap in a topic that was compacted is no loss', batches: '2', wasCompacted: true, isHole: true },
  { title: 'a gap after a thinned batch is no loss', batches: '1-2 4', isHole: true },
  { title: 'a gap between transactions is no hole', batches: '1p7C 3p7', isHole: false },
  { title: 'any gap in a compacted topic is a hole', batches: '1p7C 3p7', isCompacted: true, isHole: true },
  { title: 'any gap in a topic that was compacted is a hole', batches: '1p7C 3p7', wasCompacted: true, isHole: true },
]) {
  test(`for a backup and a mirror, ${title}`, () => {
    const saved = Object.assign(new SavedLog({ topic: 't', partition: 0 }, null), { isCompacted, wasCompacted })
    saved.setSample(0, 9)
    saved.take(batchesOf(`0 ${batches}`), 0, 0)
    assert.deepEqual([saved.holes.areNew, saved.saved(new Set(), 0).missing ?? null], [isHole, missing])

    // The mirror resumes after offset 0, and suspects each hole from the time when it did not run.
    const mirrored = logAt(1, { isCompacted, history: wasCompacted ? { wasCompacted } : null })
    take(mirrored, batches)
    assert.deepEqual([mirrored.history.mayLackTombstones, mirrored.history.missing ?? null], [isHole, missing])
    assert.equal(mirrored.gapCounts.suspect > 0, isHole)
  })
}
