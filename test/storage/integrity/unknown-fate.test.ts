import assert from 'node:assert/strict'
import { test } from 'node:test'
import { rebuildDerived } from '#storage/integrity/derived.js'
import type { PartitionLog } from '#storage/log/log.js'
import { LogError } from '#storage/log-error.js'
import type { SimDisk } from '../../support/disks/sim-disk.js'
import { fileOf, folder, inTransaction } from '../log/support.js'
import { append, batchOf, marker, put, type Rig, startMs } from '../support.js'
import { examineAll, flip, open, recover, reopen } from './support.js'

const [index, checkpoint] = [fileOf(0, '.txnindex'), `${folder}/txnindex-checkpoint`]
const DATA_BYTES = batchOf(inTransaction(1)).length

/** Producer 1 aborts the record at offset 0, and commits the one at offset 2. */
function abortedThenCommitted(): Rig {
  const made = open()
  const { log } = made
  append(log, batchOf(inTransaction(1)))
  marker(log, 'ABORT', 1)
  append(log, batchOf({ ...inTransaction(1), baseSequence: 1 }))
  marker(log, 'COMMIT', 1)
  put(log, ['plain'])
  return made
}

/** What a `read_committed` consumer learns about the record at offset 0. */
function fateOfFirst(log: PartitionLog): 'aborted' | 'committed' | 'unknown' {
  try {
    if (log.lastStableOffset(log.logEndOffset) === 0) return 'unknown'
    return log.abortedTransactions(0, 1).some(({ firstOffset }) => firstOffset === 0) ? 'aborted' : 'committed'
  } catch (error) {
    if (error instanceof LogError && error.code === 'CORRUPT_MESSAGE') return 'unknown'
    throw error
  }
}

const indexFaults: Record<string, (disk: SimDisk) => void> = {
  deleted: disk => disk.remove(index),
  emptied: disk => disk.writeFile(index, Buffer.alloc(0)),
  'deleted with its checkpoint': disk => {
    for (const path of [index, checkpoint]) disk.remove(path)
  },
}

const stops: Record<string, (made: Rig, edit: (disk: SimDisk) => void) => Promise<Rig>> = {
  'a clean stop': reopen,
  'a kill after a sync': async (made, edit) => made.log.sync().then(() => recover(made, edit)),
  'a kill before the first sync': (made, edit) => recover(made, edit, { wasKilled: true, isOnlyReplica: () => true }),
}

for (const [stopName, stop] of Object.entries(stops)) {
  test(`after ${stopName}, an aborted record stays hidden if its marker and its index are both damaged`, async () => {
    for (const [faultName, fault] of Object.entries(indexFaults)) {
      for (const isClosed of [false, true]) {
        // The checksum of the marker, its length, and no damage.
        for (const at of [70, 10, -1]) {
          const made = abortedThenCommitted()
          if (isClosed) made.log.roll(startMs)
          const restarted = await stop(made, disk => {
            fault(disk)
            if (at >= 0) flip(disk, fileOf(0, '.log'), DATA_BYTES + at, 3)
          })
          const scenario = `index ${faultName}, byte ${at} of the marker, ${isClosed ? 'closed' : 'active'} segment`
          assert.equal(fateOfFirst(restarted.log), at >= 0 ? 'unknown' : 'aborted', scenario)
          assert.notEqual(fateOfFirst((await reopen(restarted)).log), 'committed', `${scenario}, second start`)
        }
      }
    }
  })
}

test('the index of another segment is not believed where the checkpoint is outdated', async () => {
  const made = abortedThenCommitted()
  made.log.roll(startMs)
  append(made.log, batchOf(inTransaction(2)))
  marker(made.log, 'ABORT', 2)
  const { log } = await reopen(made, disk => {
    const [version, , , second] = String(disk.readFile(checkpoint)).split('\n')
    disk.writeFile(checkpoint, Buffer.from(`${version}\n1\n${second}\n`))
    disk.writeFile(index, disk.readFile(fileOf(5, '.txnindex')))
  })
  assert.equal(fateOfFirst(log), 'aborted')
})

test('the index of a segment that waits for its repair is no longer believed once it is damaged too', async () => {
  const made = abortedThenCommitted()
  made.log.roll(startMs)
  await made.log.sync()
  flip(made.disk, fileOf(0, '.log'), made.log.segments[0]!.size - 2, 3)
  await examineAll(made.log)
  const waiting = await reopen(made)
  assert.equal(fateOfFirst(waiting.log), 'aborted')

  const damaged = await reopen(waiting, indexFaults.emptied)
  assert.equal(fateOfFirst(damaged.log), 'unknown')
  assert.equal(fateOfFirst((await reopen(damaged)).log), 'unknown')
})

test('a checkpoint that was written during a repair vouches for no index', async () => {
  const made = abortedThenCommitted()
  made.log.roll(startMs)
  const waiting = await reopen(made, disk => {
    indexFaults.emptied!(disk)
    flip(disk, fileOf(0, '.log'), DATA_BYTES + 70)
  })
  await waiting.log.sync()
  const duringRepair = waiting.disk.readFile(checkpoint)
  flip(waiting.disk, fileOf(0, '.log'), DATA_BYTES + 70)
  await examineAll(waiting.log)
  await rebuildDerived(waiting.log, waiting.log.state.segments[0]!)

  const { log } = await reopen(waiting, disk => {
    disk.writeFile(checkpoint, duringRepair)
    indexFaults.emptied!(disk)
  })
  assert.equal(fateOfFirst(log), 'aborted')
})
