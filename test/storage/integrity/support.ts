import type { Lineage } from '#storage/checkpoints/lineage.js'
import { runToEnd } from '#storage/control-flow.js'
import { openLogDirectory } from '#storage/directory/log-directory.js'
import type { DirectoryIo } from '#storage/directory-io.js'
import { examineSegment } from '#storage/integrity/examine.js'
import { type RecordContent, readRecord } from '#storage/log/integrity-checkpoint/record-format.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { LogConfig } from '#storage/log/log-config.js'
import type { ProducerLimit } from '#storage/producers/producer-limit.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { fileOf, folder } from '../log/support.js'
import { batchOf, configOf, put, type Rig, startMs, topicId } from '../support.js'

export const recordPath = `${folder}/integrity-checkpoint`
export const corrupt = { name: 'LogError', code: 'CORRUPT_MESSAGE' }

export interface Opening extends Partial<Lineage> {
  readonly config?: Partial<LogConfig>
  readonly mode?: DirectoryIo['mode']
  readonly producerLimit?: ProducerLimit
}

/** Opens the log `events-0` in a directory that keeps integrity records. Every batch gets index entries. */
export function open(
  disk = new SimDisk(),
  { config: changes, mode = 'inline', producerLimit, ...lineage }: Opening = {},
): Rig {
  const [failures, restored]: [Error[], string[]] = [[], []]
  const directory = openLogDirectory({
    disk,
    path: '/data',
    resumeStepBytes: 1,
    ...(producerLimit && { producerLimit }),
    io: { mode, after: () => {}, now: () => 0, wallTime: () => startMs },
    onFailure: (_, error) => failures.push(error),
    onRestored: path => restored.push(path),
  })
  const config = configOf({ indexIntervalBytes: 1, ...changes })
  const steps = directory.load(() => config, startMs, { id: 'a', isNew: false, leaderEpochOf: () => 9, ...lineage })
  const report = runToEnd(steps)
  const log = directory.create({ topic: 'events', partition: 0, topicId, config, nowMs: startMs })
  return { disk, directory, log, report, failures, restored }
}

export function valueAt(offset: number): string {
  return `v${String(offset).padStart(2, '0')}`
}

/** Returns the batch that `filled` writes at this offset. */
export function batchAt(baseOffset: number, partitionLeaderEpoch = 0): Buffer {
  return batchOf({ values: [valueAt(baseOffset)], timestamp: startMs + baseOffset, baseOffset, partitionLeaderEpoch })
}

export const BATCH_BYTES = batchAt(0).length

/** Returns a synced log with the segments 0, 4, 8 and 12, and one record in each of its 16 batches. */
export async function filled(opening: Opening = {}): Promise<Rig> {
  const made = open(new SimDisk(), opening)
  for (let offset = 0; offset < 16; offset++) {
    if (offset % 4 === 0) made.log.roll(startMs)
    put(made.log, [valueAt(offset)], { timestamp: startMs + offset })
  }
  await made.log.sync()
  return made
}

/** Stops cleanly, changes the files, and starts again. */
export async function reopen(old: Rig, edit = (_: SimDisk) => {}, opening: Opening = {}): Promise<Rig> {
  await old.directory.close(7, log => log.logEndOffset)
  edit(old.disk)
  return open(old.disk, { config: old.log.config, ...opening })
}

/** Kills the process after a checkpoint of the recovery points, changes the files, and starts again. */
export async function recover(old: Rig, edit = (_: SimDisk) => {}, opening: Opening = {}): Promise<Rig> {
  await old.directory.checkpointRecoveryPoints()
  const disk = old.disk.killed()
  edit(disk)
  return open(disk, { config: old.log.config, ...opening })
}

/** Changes a file in place, so that open descriptors see it. */
export function overwrite(disk: SimDisk, path: string, position: number, bytes: Uint8Array): void {
  disk.open(path).writeAt(position, bytes)
}

export function flip(disk: SimDisk, path: string, position: number, mask = 1): void {
  overwrite(disk, path, position, Uint8Array.of(disk.readFile(path)[position]! ^ mask))
}

export function stored(disk: SimDisk): RecordContent {
  return readRecord(disk, folder) as RecordContent
}

export function listed(disk: SimDisk): number[] {
  return stored(disk).segments.map(([baseOffset]) => baseOffset)
}

/** Returns the known damage of all segments, as texts such as 'batches 5-6'. */
export function damageOf(log: PartitionLog): string[] {
  return log.state.segments.flatMap(({ damage }) => damage.map(one => `${one.kind} ${one.fromOffset}-${one.toOffset}`))
}

export async function examineAll(log: PartitionLog): Promise<string[]> {
  for (const segment of [...log.state.segments]) await examineSegment(log, segment)
  return damageOf(log)
}

export function suspectsOf({ directory }: Rig): number[] {
  return directory.takeSuspects().map(({ baseOffset }) => baseOffset)
}

export type Contents = Readonly<Record<number, readonly (number | Buffer)[]>>

/** Replaces the files of some segments of a filled log. A number stands for the batch that the log had there. */
export async function withContents(contents: Contents, opening: Opening = {}, made?: Rig): Promise<Rig> {
  const write = (disk: SimDisk): void => {
    for (const [baseOffset, batches] of Object.entries(contents)) {
      const bytes = Buffer.concat(batches.map(one => (typeof one === 'number' ? batchAt(one) : one)))
      disk.writeFile(fileOf(Number(baseOffset), '.log'), bytes)
    }
  }
  const reopened = await reopen(made ?? (await filled(opening)), write)
  await examineAll(reopened.log)
  return reopened
}
