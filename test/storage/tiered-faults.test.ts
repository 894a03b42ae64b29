/** Every I/O of a tiered log is the last one before a crash; then the directory is opened again. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { IoMode } from '#storage/directory-io.js'
import { prepareUpload } from '#storage/integrity/upload.js'
import type { PartitionLog } from '#storage/log/log.js'
import { LogError } from '#storage/log-error.js'
import { SimDisk } from '../support/disks/sim-disk.js'
import { faultStep, put, type Rig, rig, startMs, values } from './support.js'
import { tiered } from './tiered-support.js'

const config = tiered({ localRetentionBytes: 0 }, { fileDeleteDelayMs: 10 })

/*
 * All logs here have the same history, as far as they reach. Each offset has a producer of its own, so the producers of
 * a log tell whether it has lost the state of its remote part.
 */
const epochAt = (offset: number): number => Math.floor(offset / 3)

function fill(log: PartitionLog, endOffset: number): void {
  for (let offset = log.logEndOffset; offset < endOffset; offset++) {
    if (offset % 2 === 0) log.roll(startMs)
    put(log, [`${offset}`], { producerId: offset, producerEpoch: 0, baseSequence: 0 }, epochAt(offset))
  }
}

/** What the broker has done so far. */
interface Model {
  highestRemoteOffset: number
  start: number
}

function retain(log: PartitionLog, model: Model, highestRemoteOffset: number): void {
  model.highestRemoteOffset = Math.max(model.highestRemoteOffset, highestRemoteOffset)
  log.noteUploaded(highestRemoteOffset)
  log.deleteOldSegments(startMs, log.logEndOffset)
}

async function leading({ log, directory }: Rig, model: Model): Promise<void> {
  fill(log, 5)
  retain(log, model, 1)
  await log.sync()
  fill(log, 8)
  retain(log, model, 5)
  await directory.removals.removeDue(startMs + 100)
  await log.sync()
  directory.checkpoint()
  // The epochs are written anew.
  log.truncateTo(6)
  fill(log, 9)
  model.start = 1
  log.advanceStart(1)
  await log.sync()
  // The snapshot is written anew.
  log.state.environment.guarded('removing', () => log.state.snapshots.remove(offset => offset === 8))
  await prepareUpload(log, 6)
  retain(log, model, 7)
  await log.sync()
  retain(log, model, 7)
  retain(log, model, 8)
  await log.sync()
  retain(log, model, 8)
  assert.equal(log.localStartOffset, 9)
  await directory.close(1, () => 9)
}

async function following({ log, directory }: Rig, model: Model): Promise<void> {
  const leader = rig(config).log
  const restartAt = async (offset: number): Promise<void> => {
    fill(leader, offset + 1)
    await leader.sync()
    retain(leader, model, offset - 1)
    log.restartAt(await leader.localBeginning())
    assert.equal(log.logEndOffset, offset)
  }
  fill(log, 3)
  await restartAt(8)
  fill(log, 11)
  await log.sync()
  directory.checkpoint()
  log.truncateTo(5)
  await restartAt(12)
  model.start = 4
  leader.advanceStart(4)
  await restartAt(14)
  fill(log, 16)
  await directory.close(1, () => 16)
}

function check(log: PartitionLog, model: Model): void {
  const { logStartOffset, localStartOffset, logEndOffset } = log
  assert.ok(logStartOffset <= model.start, `the log starts at ${logStartOffset}`)
  assert.ok(localStartOffset <= model.highestRemoteOffset + 1, `the segments start at ${localStartOffset}`)
  const offsets = Array.from({ length: logEndOffset }, (_, offset) => offset)
  assert.deepEqual(values(log, localStartOffset), offsets.slice(localStartOffset).map(String))
  const known = offsets.slice(model.start)
  assert.deepEqual(
    known.map(offset => log.epochOf(offset)),
    known.map(epochAt),
  )
  const producers = new Set(log.activeProducers().map(({ producerId }) => producerId))
  assert.deepEqual(
    known.filter(offset => !producers.has(offset)),
    [],
    'lost producers',
  )
  assert.ok(!producers.has(logEndOffset), `offset ${logEndOffset} is not in the log yet`)
}

const restarts = {
  'the process is killed': (disk: SimDisk) => disk.killed(),
  'the machine crashes': (disk: SimDisk, seed: number) => disk.crashed(seed),
}
const seeds = Number(process.env.STORAGE_SEEDS ?? 1)

for (const story of [leading, following]) {
  for (const mode of ['inline', 'queued'] satisfies IoMode[]) {
    for (const [what, restart] of Object.entries(restarts)) {
      test(`at I/O 1, 2, 3 … of ${story.name} (${mode}) ${what}: the start, epochs and producers are kept`, async () => {
        for (let number = 1, isFinished = false; !isFinished; number += faultStep()) {
          for (let seed = 1; seed <= seeds; seed++) {
            const disk = new SimDisk()
            const model = { highestRemoteOffset: -1, start: 0 }
            disk.failAt(number, 'crash', number * 1000 + seed)
            try {
              await story(rig(config, disk, startMs, mode), model)
              isFinished = !disk.isDead
            } catch (error) {
              if (!(error instanceof LogError) || error.code !== 'KAFKA_STORAGE_ERROR') throw error
            }
            try {
              const first = rig(config, restart(disk, number * 31 + seed))
              check(first.log, model)
              fill(first.log, first.log.logEndOffset + 3)
              check(rig(config, restart(first.disk, seed)).log, model)
            } catch (error) {
              const at = `I/O ${number} (${disk.trace[number - 1]}), seed ${seed}`
              throw new Error(`${at}: ${(error as Error).message}`, { cause: error })
            }
            if (isFinished) assert.ok(number > 80, `only ${number} I/Os`)
          }
        }
      })
    }
  }
}
