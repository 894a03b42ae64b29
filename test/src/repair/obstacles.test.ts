import assert from 'node:assert/strict'
import { test } from 'node:test'
import { countLostBytes, hasSpareSpace, isNearlyFull, requireSpace } from '#src/repair/obstacles.js'
import type { Partition } from '#src/replication/partition/partition.js'
import { BATCH_BYTES, filled, reopen } from '../../storage/integrity/support.js'
import { fileOf } from '../../storage/log/support.js'

test('only a replica that has lost files needs room for all lost files of its directory', async () => {
  const withLostFile = async () => (await reopen(await filled(), disk => disk.remove(fileOf(0, '.log')))).log
  const logs = [await withLostFile(), await withLostFile(), (await filled()).log]
  const counts = logs.map(log => countLostBytes({ log, directory: { logs: () => logs } } as unknown as Partition))
  assert.deepEqual(counts, [8 * BATCH_BYTES, 8 * BATCH_BYTES, 0])
})

const MIB = 1024 * 1024

/** A replica on a disk of this many MiB. Its free space is known only once it has been measured. */
function onDisk(total: number, usable: number, isMeasured = false): Partition {
  const io = {
    measureSpace: () => new Promise(setImmediate).then(() => (isMeasured = true)),
    disk: { space: () => ({ totalBytes: total * MIB, usableBytes: isMeasured ? usable * MIB : 0 }) },
  }
  return { directory: { io, path: '/data' } } as unknown as Partition
}

test('a repair needs its size and a reserve, which is limited by the size of the disk', async () => {
  for (const [total, size, needed] of [
    [1000, 4, 24],
    [1000, 200, 300],
    [100_000, 10_000, 15_120],
  ] as const) {
    await requireSpace(onDisk(total, needed), size * MIB)
    const message = `it needs ${needed} MiB of free space, and /data has ${needed - 1} MiB`
    await assert.rejects(requireSpace(onDisk(total, needed - 1), size * MIB), { kind: 'space', message })
  }
})

test('a repair does not wait if it writes nothing, or if the disk reports no size', async () => {
  await assert.doesNotReject(requireSpace(onDisk(1000, 0), 0))
  await assert.doesNotReject(requireSpace(onDisk(0, 0), MIB))
})

test('a disk is nearly full below one reserve, and has spare space from three', async () => {
  const fulls = [onDisk(1000, 99, true), onDisk(1000, 100, true), onDisk(0, 0, true)].map(isNearlyFull)
  const spares = await Promise.all([onDisk(1000, 299), onDisk(1000, 300), onDisk(0, 0)].map(hasSpareSpace))
  assert.deepEqual({ fulls, spares }, { fulls: [true, false, false], spares: [false, true, true] })
})
