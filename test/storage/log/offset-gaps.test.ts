/** Gaps that are too large for the relative offsets of one segment. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LogError } from '#storage/log-error.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { checkLog } from '../check.js'
import { append, batchOf, type Rig, records, rig, startMs } from '../support.js'

const FAR = 2 ** 32
/** A first offset beyond a segment's reach, a gap within a segment, a gap that only a new segment holds, and a jump. */
const OFFSETS = [FAR, FAR + 1, FAR + 2 ** 31 - 10, FAR + 2 ** 31 + 10, 5 * FAR, 5 * FAR + 1]

function appendAt({ log }: Rig, baseOffset: number): void {
  const leaderEpoch = OFFSETS.indexOf(baseOffset) >> 1
  append(log, batchOf({ values: ['x'], baseOffset, partitionLeaderEpoch: leaderEpoch }), {
    origin: 'replication',
    leaderEpoch,
  })
}

/** Checks that a recovered log has the first batches without a hole, ends with the last of them, and takes the rest. */
function checkRecovered(disk: SimDisk, countMin: number, what: string): void {
  const next = rig({}, disk)
  const found = records(next.log).map(({ offset }) => offset)
  assert.deepEqual(found, OFFSETS.slice(0, Math.max(countMin, found.length)), what)
  assert.equal(next.log.logEndOffset, (found.at(-1) ?? -1) + 1, what)
  for (const offset of OFFSETS.slice(found.length)) appendAt(next, offset)
  checkLog(next.log, { isContiguous: false })
}

for (const mode of ['inline', 'queued'] as const) {
  test(`a crash at any point leaves neither a hole nor a log that ends in a gap (${mode})`, async () => {
    for (let point = 1, written = 0; written < OFFSETS.length; point++) {
      const first = rig({}, new SimDisk(), startMs, mode)
      await first.log.sync()
      first.disk.failAt(point, 'crash')
      try {
        for (written = 0; written < OFFSETS.length; written++) {
          appendAt(first, OFFSETS[written]!)
          await first.log.whenWritten()
        }
      } catch (error) {
        if (!(error instanceof LogError)) throw error
      }
      checkRecovered(first.disk.killed(), written, `killed at ${point}`)
      for (let seed = 0; seed < 4; seed++)
        checkRecovered(first.disk.crashed(4 * point + seed), 0, `power ${point}/${seed}`)
    }
  })
}

test('the recovery point passes a gap only together with the batch after it', async () => {
  const first = rig()
  await first.log.sync()
  appendAt(first, FAR)
  await new Promise(setImmediate)
  assert.ok([0, FAR + 1].includes(first.log.recoveryPoint), String(first.log.recoveryPoint))
})
