import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runToEnd } from '#storage/control-flow.js'
import type { PartitionLog } from '#storage/log/log.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import { SeededRandom } from '../../../support/random.js'
import { checkLog } from '../../check.js'
import { BATCH_BYTES, damageOf, examineAll, flip, type Opening, open, valueAt } from '../../integrity/support.js'
import { append, batchOf, configOf, marker, put, type Rig, startMs, topicId, values } from '../../support.js'
import { fileOf, folder } from '../support.js'

const seeds = Number(process.env.STORAGE_SEEDS ?? 60)
const BOOT = { pageCacheId: 'boot' }
const KILLED = { ...BOOT, wasKilled: true }

const settle = () => new Promise(resolve => setImmediate(resolve))

async function checkpoint({ directory }: Rig): Promise<void> {
  runToEnd(directory.checkpointResumePoints())
  await directory.io.whenAllWritten()
  await settle()
}

function scannedBatches({ report }: Rig): number {
  return (report.recoveries[0]?.scannedBytes ?? 0) / BATCH_BYTES
}

/** Returns an unsynced log with the segments 0, 4 and 8, a resume point at 10, and two later batches. */
async function written(): Promise<Rig> {
  const made = open(new SimDisk(), BOOT)
  for (let offset = 0; offset < 12; offset++) {
    if (offset % 4 === 0) made.log.roll(startMs)
    if (offset === 10) await checkpoint(made)
    put(made.log, [valueAt(offset)], { timestamp: startMs + offset })
  }
  return made
}

function copyFolder(from: SimDisk, to: SimDisk, path: string): void {
  to.makeDirectory(path)
  for (const { name, isDirectory } of from.list(path)) {
    if (isDirectory) copyFolder(from, to, `${path}/${name}`)
    else to.writeFile(`${path}/${name}`, from.readFile(`${path}/${name}`))
  }
}

/** Restarts the log on a copy of its disk, so that a test can compare several restarts from the same state. */
function restart({ disk }: Rig, edit = (_: SimDisk) => {}, opening: Opening = KILLED): Rig {
  const copy = new SimDisk()
  copyFolder(disk.killed(), copy, '/data')
  edit(copy)
  return open(copy, opening)
}

test('after a kill, only the batches after the resume point are checked, and all still count as unsynced', async () => {
  const again = restart(await written())
  assert.deepEqual([scannedBatches(again), again.log.logEndOffset, again.log.recoveryPoint], [2, 12, 0])
  assert.deepEqual(again.restored, [])
  checkLog(again.log)

  const other = again.directory.create({ topic: 'other', partition: 0, topicId, config: configOf(), nowMs: startMs })
  put(other, ['x'.repeat(100)])
  await checkpoint(again)
  assert.match(again.disk.readFile('/data/resume-checkpoint').toString(), /other-0/)
  assert.equal(scannedBatches(restart(again)), 2, 'the point of an idle log outlasts a second kill')
})

test('a point that did not fit is not used when other batches have taken the place of its own', async () => {
  const again = restart(await written(), disk => disk.open(fileOf(8, '.log')).truncate(0))
  for (const baseSequence of [0, 1]) put(again.log, ['new'], { producerId: 7, producerEpoch: 0, baseSequence })
  assert.equal(restart(again).log.activeProducers().length, 1)
})

test('a sync after the restart covers the skipped segments', async () => {
  const made = open(new SimDisk(), BOOT)
  made.disk.holdSyncs()
  for (let offset = 0; offset < 12; offset++) {
    if (offset % 4 === 0) made.log.roll(startMs)
    put(made.log, [valueAt(offset)])
  }
  await checkpoint(made)
  const again = open(made.disk.killed(), KILLED)
  assert.equal(scannedBatches(again), 0)
  await again.log.sync()
  for (let seed = 0; seed < 10; seed++) assert.equal(values(open(again.disk.crashed(seed)).log).length, 12)
})

test('everything is checked unless the same machine has run all along', async () => {
  const others: Opening[] = [BOOT, { ...KILLED, pageCacheId: 'other' }, { ...KILLED, id: 'b' }, { wasKilled: true }]
  for (const opening of others) {
    const again = restart(await written(), undefined, opening)
    assert.equal(scannedBatches(again), 12, JSON.stringify(opening))
    assert.equal(scannedBatches(restart(again)), 12, 'the points are gone for the next process too')
  }
})

const cut = (path: string, bytes: number) => (disk: SimDisk) => disk.open(path).truncate(bytes)
const changes: Record<string, (disk: SimDisk) => void> = {
  'a damaged checkpoint': disk => flip(disk, '/data/resume-checkpoint', 60),
  'an empty checkpoint': cut('/data/resume-checkpoint', 0),
  'a shorter closed segment': cut(fileOf(4, '.log'), 3 * BATCH_BYTES),
  'a lost segment': disk => disk.remove(fileOf(4, '.log')),
  'a lost index': disk => disk.remove(fileOf(0, '.index')),
  'a log that ends before the point': cut(fileOf(8, '.log'), 2 * BATCH_BYTES - 1),
  'another offset in the last batch': disk => flip(disk, fileOf(8, '.log'), BATCH_BYTES + 7, 2),
  'another size of the last batch': disk => flip(disk, fileOf(8, '.log'), BATCH_BYTES + 11),
  'another leader epoch in the last batch': disk => flip(disk, fileOf(8, '.log'), BATCH_BYTES + 15),
  'another topic id': disk => disk.remove(`${folder}/partition.metadata`),
}
for (const [name, change] of Object.entries(changes)) {
  test(`${name} gives the same log as without a resume point`, async () => {
    const made = await written()
    const [resumed, checked] = [restart(made, change), restart(made, change, { wasKilled: true })]
    assert.deepEqual(resumed.report, checked.report)
  })
}

test('a lost transaction index is rebuilt, in a closed segment and in that of the point', async () => {
  for (const base of [0, 8]) {
    const made = open(new SimDisk(), BOOT)
    for (let offset = 0; offset < 12; offset += 2) {
      if (offset % 4 === 0) made.log.roll(startMs)
      put(made.log, ['x'], { producerId: offset, producerEpoch: 0, baseSequence: 0, isTransactional: true })
      marker(made.log, 'ABORT', offset)
    }
    await checkpoint(made)
    for (const change of [
      cut(fileOf(base, '.txnindex'), 34),
      (disk: SimDisk) => disk.remove(fileOf(base, '.txnindex')),
    ])
      assert.equal(restart(made, change).log.abortedTransactions(0, 12).length, 6)
  }
})

test('the scrubber finds damage that recovery has skipped', async () => {
  const { log } = restart(await written(), disk => flip(disk, fileOf(4, '.log'), 2 * BATCH_BYTES - 2))
  assert.deepEqual([damageOf(log), await examineAll(log)], [[], ['batches 5-6']])
})

test('a producer may send its last five batches again, however large they are', async () => {
  const made = open(new SimDisk(), BOOT)
  const batch = (baseSequence: number) =>
    batchOf({ values: ['x'.repeat(300_000)], producerId: 1, producerEpoch: 0, baseSequence })
  for (let sequence = 0; sequence < 7; sequence++) append(made.log, batch(sequence))
  await checkpoint(made)
  const again = restart(made)
  assert.equal(scannedBatches(again), 0)
  for (let sequence = 2; sequence < 7; sequence++) assert.equal(append(again.log, batch(sequence)).baseOffset, sequence)
  assert.equal(append(again.log, batch(7)).baseOffset, 7)
})

test('a truncation withdraws the point, and a clean stop removes the file', async () => {
  const made = await written()
  made.log.truncateTo(9)
  await checkpoint(made)
  assert.doesNotMatch(made.disk.readFile('/data/resume-checkpoint').toString(), /events-0/)
  await made.directory.close(1, () => 0)
  assert.equal(made.disk.exists('/data/resume-checkpoint'), false)
})

test('a kill at any step of a new checkpoint leaves the old or the new points', async () => {
  for (let step = 1; step < 8; step++) {
    const made = await written()
    made.disk.failAt(step, 'crash')
    await checkpoint(made).catch(() => {})
    const again = restart(made)
    assert.ok(scannedBatches(again) <= 2, `${scannedBatches(again)} batches after step ${step}`)
    checkLog(again.log)
  }
})

/** Returns everything that recovery derives from the batches. */
async function derivedOf(log: PartitionLog) {
  await log.prepare()
  const offsets = Array.from({ length: log.logEndOffset - log.logStartOffset }, (_, at) => log.logStartOffset + at)
  const times = await Promise.all([0, 20, 50, 99].map(ms => log.offsetForTime(startMs + ms, log.logEndOffset)))
  return {
    values: values(log),
    epochs: offsets.map(offset => log.epochOf(offset)),
    aborted: log.abortedTransactions(log.logStartOffset, log.logEndOffset),
    producers: log.activeProducers().toSorted((left, right) => left.producerId - right.producerId),
    stable: log.lastStableOffset(log.logEndOffset),
    times: [...times, await log.offsetOfMaxTimestamp()],
  }
}

function change(log: PartitionLog, random: SeededRandom, leaderEpoch: number): void {
  const producerId = random.below(4)
  const known = log.state.producers.get(producerId)
  const header = { producerId, producerEpoch: 0, baseSequence: (known?.lastSequence ?? -1) + 1 }
  const timestamp = startMs + random.below(100)
  if (random.below(8) === 0) log.roll(startMs)
  else if ((known?.transactionStart ?? -1) >= 0 && random.below(2) === 0)
    marker(log, random.pick(['ABORT', 'COMMIT'] as const), producerId, { leaderEpoch })
  else put(log, [`v${random.below(1000)}`], { ...header, timestamp, isTransactional: producerId > 0 }, leaderEpoch)
}

test('random histories with kills give the same log as a full recovery', async () => {
  let resumes = 0
  for (let seed = 0; seed < seeds; seed++) {
    const random = new SeededRandom(seed)
    const common = { mode: random.pick(['inline', 'queued'] as const), leaderEpochOf: () => Infinity }
    let made = open(new SimDisk(), { ...common, ...BOOT })
    for (let step = 0, epoch = 0; step < 120; step++) {
      const { log, directory } = made
      const kind = random.below(40)
      if (kind < 4) await checkpoint(made)
      else if (kind < 5) await log.sync().then(() => directory.checkpointRecoveryPoints())
      else if (kind < 7) log.assignEpoch(++epoch)
      else if (kind < 8) {
        log.truncateTo(Math.max(0, log.logEndOffset - random.below(8)))
        epoch++
      } else if (kind < 11) {
        if (random.below(2) === 0) await settle()
        const checked = restart(made, undefined, { ...common, ...KILLED, pageCacheId: 'other' })
        made = restart(made, undefined, { ...common, ...KILLED })
        assert.deepEqual(await derivedOf(made.log), await derivedOf(checked.log), `seed ${seed}, step ${step}`)
        checkLog(made.log)
        if (scannedBatches(made) < scannedBatches(checked)) resumes++
      } else change(log, random, epoch)
    }
  }
  assert.ok(resumes > seeds, `only ${resumes} starts used a resume point`)
})

test('a torn write is cut off even if the process that began to recover it was killed', async () => {
  const made = await written()
  const tear = (disk: SimDisk) => flip(disk, fileOf(8, '.log'), 2 * BATCH_BYTES - 2)
  const interrupted = restart(made, tear, { ...KILLED, pageCacheId: 'next boot' })
  assert.deepEqual([interrupted.log.logEndOffset, damageOf(interrupted.log)], [9, []])

  // Once a process has recovered the logs, only the disk can be at fault.
  const recovered = restart(made, undefined, { pageCacheId: 'next boot' })
  await settle()
  const damaged = restart(recovered, tear, { ...KILLED, pageCacheId: 'next boot' })
  assert.deepEqual([damaged.log.logEndOffset, damageOf(damaged.log)], [12, ['unexamined 9-10']])
})
