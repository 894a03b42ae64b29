import assert from 'node:assert/strict'
import { test } from 'node:test'
import { listLastEpochs } from '#src/repair/log-ends/log-end-reporter.js'
import { rebuildEpochs } from '#storage/integrity/examine.js'
import { readMended, undoFlippedBit } from '#storage/integrity/flipped-bit.js'
import { LogRepair } from '#storage/integrity/log-repair.js'
import type { PartitionLog } from '#storage/log/log.js'
import { digestBatch } from '#storage/segment/digest.js'
import { SeededRandom } from '../../support/random.js'
import { batchOfSize, fileOf, folder, follow } from '../log/support.js'
import { put, type Rig, startMs } from '../support.js'
import { BATCH_BYTES, batchAt, examineAll, filled, flip, open, reopen } from './support.js'

const digestOf = (batches: Buffer[]) => batches.reduce((sum, batch) => digestBatch(sum, batch, 0), 0)
const hasDigestOf = (intact: Buffer[]) => (batches: Buffer[]) => digestOf(batches) === digestOf(intact)

function withFlips(batches: Buffer[], ...bits: number[]): Buffer {
  const bytes = Buffer.concat(batches)
  for (const bit of bits) bytes[bit >> 3]! ^= 1 << (bit & 7)
  return bytes
}

test('any one bit of two batches is undone, and intact batches stay', () => {
  const intact = [batchAt(3), batchAt(9)]
  assert.deepEqual(undoFlippedBit(withFlips(intact), hasDigestOf(intact)), intact)
  for (let bit = 0; bit < 16 * BATCH_BYTES; bit++) {
    assert.deepEqual(undoFlippedBit(withFlips(intact, bit), hasDigestOf(intact)), intact, `bit ${bit}`)
  }
})

test('two bits are never taken for one, and the bytes stay as they were', () => {
  const random = new SeededRandom(1)
  const intact = [batchOfSize(2000, { baseOffset: 3 })]
  for (let round = 0; round < 300; round++) {
    const bits = [random.below(400), 400 + random.below(15_600)]
    const bytes = withFlips(intact, ...bits)
    assert.equal(undoFlippedBit(bytes, hasDigestOf(intact)), null, `bits ${bits}`)
    assert.deepEqual(bytes, withFlips(intact, ...bits))
  }
})

test('bytes that are no batch are not mended', () => {
  for (const bytes of [Buffer.alloc(5), Buffer.alloc(200), Buffer.concat([batchAt(0), Buffer.alloc(3)])]) {
    assert.equal(
      undoFlippedBit(bytes, () => true),
      null,
    )
  }
})

test('a wrong base offset is sought among at most 64 valid batches', () => {
  const isFoundAmong = (length: number) => {
    const intact = Array.from({ length }, (_, index) => batchAt(2 * index))
    return undoFlippedBit(withFlips(intact, 7 * 8), hasDigestOf(intact)) !== null
  }
  assert.deepEqual([isFoundAmong(64), isFoundAmong(65)], [true, false])
})

const mendedOf = async (log: PartitionLog, index: number) => {
  await examineAll(log)
  return (await readMended(log, log.state.segments[index]!))?.batches ?? null
}

test('without a digest, the offsets and the epoch history decide', async () => {
  for (const at of [6, 7, 10, 14, 15, 16, 20, BATCH_BYTES - 2]) {
    // The digest of the active segment is not stored.
    const { log, disk } = await reopen(await filled())
    put(log, ['next'])
    flip(disk, fileOf(12, '.log'), BATCH_BYTES + at, 2)
    assert.deepEqual(await mendedOf(log, 3), [batchAt(13)], `byte ${at}`)
  }
})

test('a batch whose checksum is wrong is mended even if the epoch history lacks its epoch', async () => {
  const { log, disk } = await reopen(await filled())
  log.state.epochs.restore([[5, 14]])
  flip(disk, fileOf(12, '.log'), 2 * BATCH_BYTES - 2)
  assert.deepEqual(await mendedOf(log, 3), [batchAt(13)])
})

test('a batch that does not have all missing offsets is mended only where the log has gaps', async () => {
  const { log, disk } = await reopen(await filled())
  flip(disk, fileOf(12, '.log'), 2 * BATCH_BYTES - 2)
  await examineAll(log)
  const segment = log.state.segments[3]!
  segment.changeDamage('examine', [{ ...segment.damage[0]!, toOffset: 15 }])
  new LogRepair(log).noteGap(14)
  assert.equal(await readMended(log, segment), null)
  new LogRepair(log).noteGap(15)
  assert.deepEqual((await readMended(log, segment))?.batches, [batchAt(13)])
  segment.changeDamage('examine', [{ ...segment.damage[0]!, fromOffset: 14 }])
  assert.equal(await readMended(log, segment), null)
})

test('a segment with two damaged parts, or with none of its bytes, is not mended', async () => {
  const twice = await reopen(await filled(), disk =>
    [1, 3].map(count => flip(disk, fileOf(4, '.log'), count * BATCH_BYTES - 2)),
  )
  const lost = await reopen(await filled(), disk => disk.remove(fileOf(4, '.log')))
  assert.deepEqual([await mendedOf(twice.log, 1), await mendedOf(lost.log, 1)], [null, null])
})

test('a batch of more than 128 KiB is not mended', async () => {
  const isMended = async (size: number) => {
    const { log, disk } = await filled()
    log.roll(startMs)
    const batch = batchOfSize(size)
    log.append(batch, 0, size, { origin: 'client', leaderEpoch: 0, nowMs: startMs })
    flip(disk, fileOf(16, '.log'), size - 2)
    return (await mendedOf(log, 4)) !== null
  }
  assert.deepEqual([await isMended(128 * 1024), await isMended(128 * 1024 + 1)], [true, false])
})

test('with a digest, a base offset is mended within a gap too', async () => {
  const { log, disk } = open()
  follow(log, Buffer.concat([batchAt(0), batchAt(4), batchAt(9)]))
  log.roll(startMs)
  flip(disk, fileOf(0, '.log'), BATCH_BYTES + 7, 2)
  assert.deepEqual(await mendedOf(log, 0), [batchAt(0), batchAt(4), batchAt(9)])
})

/** Returns a log whose segment 0 has the leader epochs 0, 0, 2 and 4, and no digest. */
async function withEpochs(): Promise<Rig> {
  const made = open()
  follow(made.log, Buffer.concat([batchAt(0), batchAt(1), batchAt(2, 2)]))
  const again = await reopen(made)
  follow(again.log, batchAt(3, 4))
  again.log.roll(startMs)
  await again.log.sync()
  return again
}

test('a bit is undone even if the leader epochs were rebuilt from the damaged segment', async () => {
  for (const at of [7, 11]) {
    const { log } = await reopen(await withEpochs(), disk => {
      flip(disk, fileOf(0, '.log'), at, 16)
      disk.remove(`${folder}/leader-epoch-checkpoint`)
    })
    assert.deepEqual((await mendedOf(log, 0))?.[0], batchAt(0), `byte ${at}`)
  }
})

test('without a digest, a plausible leader epoch wins over the file of the epochs', async () => {
  const { log } = await withEpochs()
  log.state.epochs.restore([
    [0, 0],
    [2, 2],
  ])
  assert.deepEqual(await mendedOf(log, 0), [batchAt(3, 4)])
})

test('leader epochs that were rebuilt from a damaged segment make nobody truncate, also after a restart', async () => {
  const made = await reopen(await withEpochs(), disk => {
    flip(disk, fileOf(0, '.log'), 11, 16)
    disk.remove(`${folder}/leader-epoch-checkpoint`)
  })
  follow(made.log, batchAt(4, 6))
  assert.throws(() => made.log.requireCompleteEpochs(), /wait for a repair/)

  const { log, disk } = await reopen(made)
  assert.equal(log.latestEpoch, 6)
  assert.deepEqual(listLastEpochs(log), [])
  assert.throws(() => log.requireCompleteEpochs(), /wait for a repair/)
  flip(disk, fileOf(0, '.log'), 11, 16)
  await rebuildEpochs(log)
  log.requireCompleteEpochs()
  assert.equal(String(disk.readFile(`${folder}/leader-epoch-checkpoint`)), '0\n4\n0 0\n2 2\n4 3\n6 4\n')
})

test('an earlier file of epochs is not believed after the log has gone on without it', async () => {
  const path = `${folder}/leader-epoch-checkpoint`
  let earlier: Buffer = Buffer.alloc(0)
  const made = await reopen(await withEpochs(), disk => {
    flip(disk, fileOf(0, '.log'), 11, 16)
    earlier = disk.readFile(path)
    disk.remove(path)
  })
  follow(made.log, batchAt(4, 6))
  const { log } = await reopen(made, disk => disk.writeFile(path, earlier))
  assert.equal(log.latestEpoch, 6)
})

test('a file of epochs without its checksum is compared with the batches', async () => {
  const entriesAfter = async (lines: string): Promise<[string, number]> => {
    const { log, restored } = await reopen(await withEpochs(), disk => {
      for (const { name } of disk.list(folder)) if (name.endsWith('.crc')) disk.remove(`${folder}/${name}`)
      disk.writeFile(`${folder}/leader-epoch-checkpoint`, Buffer.from(`0\n3\n${lines}\n`))
    })
    return [log.epochEntries().join(' '), restored.length]
  }
  assert.deepEqual(await entriesAfter('0 0\n2 2\n4 3'), ['0,0 2,2 4,3', 0])
  for (const wrong of ['1 0\n2 2\n4 3', '0 0\n2 1\n4 3', '0 0\n2 2\n4 7', '0 0\n2 2\n5 3'])
    assert.deepEqual(await entriesAfter(wrong), ['0,0 2,2 4,3', 1], wrong)
})

test('a file of epochs without its checksum is not believed if the partition has not had its last epoch', async () => {
  const { log } = await reopen(await filled(), disk => {
    for (const { name } of disk.list(folder)) if (name.endsWith('.crc')) disk.remove(`${folder}/${name}`)
    disk.writeFile(`${folder}/leader-epoch-checkpoint`, Buffer.from('0\n2\n0 0\n10 10\n'))
    for (const offset of [8, 12]) disk.open(fileOf(offset, '.log')).truncate(0)
  })
  assert.equal(log.latestEpoch, 0)
})

test('without a digest, a base offset is not guessed where several would fit a gap', async () => {
  const made = open()
  follow(made.log, Buffer.concat([batchAt(0), batchAt(4), batchAt(9)]))
  const { log, disk } = await reopen(made)
  flip(disk, fileOf(0, '.log'), BATCH_BYTES + 6, 1)
  assert.equal(await mendedOf(log, 0), null)
})
