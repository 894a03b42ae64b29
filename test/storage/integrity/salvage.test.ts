import assert from 'node:assert/strict'
import { test } from 'node:test'
import { batchPositions } from '#protocol/records/batch.js'
import { readRecords } from '#protocol/records/reader.js'
import { OffsetMap } from '#storage/compaction/offset-map.js'
import { LogCleaner } from '#storage/directory/cleaner.js'
import { rebuildDerived } from '#storage/integrity/derived.js'
import { planSalvages, salvage } from '#storage/integrity/salvage.js'
import type { PartitionLog } from '#storage/log/log.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { SeededRandom } from '../../support/random.js'
import { fileOf, folder } from '../log/support.js'
import { put, records, startMs } from '../support.js'
import { BATCH_BYTES, examineAll, filled, flip, open, reopen, valueAt } from './support.js'

const config = { cleanupPolicy: { compact: true, delete: false }, minCleanableDirtyRatio: 0 }

type Files = ReadonlyMap<string, Buffer>

function readFiles(disk: SimDisk): Files {
  const paths = ['/data', folder].flatMap(path =>
    disk.list(path).flatMap(({ name, isDirectory }) => (isDirectory ? [] : `${path}/${name}`)),
  )
  return new Map(paths.map(path => [path, disk.readFile(path)]))
}

/** Returns the files of a running node at three moments, between which it appends and compacts. */
async function recordMoments(random: SeededRandom): Promise<Files[]> {
  const { disk, directory, log } = open(new SimDisk(), { config })
  const createMap = () => new OffsetMap(4096, 0.9)
  const cleaner = new LogCleaner({ directory, lastStableOffsetOf: () => log.logEndOffset, createMap })
  const moments: Files[] = []
  for (const count of [12, random.below(5), random.below(5)]) {
    for (let index = 0; index < count; index++) {
      if (random.below(3) === 0) log.roll(startMs)
      put(log, [valueAt(log.logEndOffset)], { keys: [`k${random.below(5)}`] })
    }
    if (moments.length > 0) await cleaner.clean(startMs)
    await log.sync()
    if (random.below(2) === 0) await directory.checkpointRecoveryPoints()
    moments.push(readFiles(disk))
  }
  return moments
}

async function salvageAll(log: PartitionLog): Promise<void> {
  await examineAll(log)
  for (const plan of await planSalvages(log)) if (plan.isValid) await salvage(log, plan, startMs)
  for (const segment of log.state.damagedSegments) await rebuildDerived(log, segment)
}

test('a slow copy of a log that is being compacted serves every batch that was copied', async () => {
  for (let seed = 1; seed <= 100; seed++) {
    const random = new SeededRandom(seed)
    const moments = await recordMoments(random)
    const disk = new SimDisk()
    disk.makeDirectory(folder)
    const copied = new Set<number>()
    for (const path of moments[0]!.keys()) {
      const bytes = random.pick(moments).get(path)
      if (bytes !== undefined) disk.writeFile(path, bytes)
      if (bytes === undefined || !path.endsWith('.log')) continue
      for (const at of batchPositions(bytes)) for (const { offset } of readRecords(bytes, at)) copied.add(offset)
    }

    const { log } = open(disk, { config, isOnlyReplica: () => true, wasKilled: random.below(2) === 0 })
    await salvageAll(log)
    assert.deepEqual(await examineAll(log), [], `seed ${seed}`)
    assert.deepEqual(new Set(records(log).map(({ offset }) => offset)), copied, `seed ${seed}`)
  }
})

test('there is nothing to salvage after a bit has flipped in a value or in a base offset', async () => {
  for (const position of [BATCH_BYTES - 2, 3 * BATCH_BYTES + 7]) {
    const made = await filled({ config })
    await examineAll(made.log)
    const { log } = await reopen(made, disk => flip(disk, fileOf(0, '.log'), position, 8))
    assert.equal((await examineAll(log)).length, 1)
    assert.deepEqual(await planSalvages(log), [])
  }
})

test('a batch with a damaged leader epoch gets the right one back', async () => {
  const made = await filled()
  const intact = made.disk.readFile(fileOf(4, '.log'))
  const { log, disk } = await reopen(made, disk => flip(disk, fileOf(4, '.log'), BATCH_BYTES + 14))
  await salvageAll(log)
  assert.deepEqual(await examineAll(log), [])
  assert.deepEqual(disk.readFile(fileOf(4, '.log')), intact)
})
