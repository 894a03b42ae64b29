import { checksumText } from '../checkpoints/seal.js'
import { resumeCheckpointName } from '../file-names.js'
import type { PartitionLog } from '../log/log.js'
import type { LogEnvironment } from '../log/log-environment.js'
import type { ResumePoint } from '../log/recovery/resume-point.js'
import { LogError } from '../log-error.js'

const VERSION = 1

/**
 * A log saves its state (a resume point) whenever it has grown by this many bytes. If the process is killed, recovery
 * checks only the batches that were appended after the last resume point.
 */
export const RESUME_STEP_BYTES = 1024 * 1024
/*
 * Saving resume points costs more with many producers, many logs or a large checkpoint file. To keep that cost small
 * compared with the appends, we then save them less often. For example, for every 1,024 logs, another RESUME_STEP_BYTES
 * must be appended before the file is updated.
 */
const PRODUCERS_OF_A_STEP = 64
const LOGS_OF_A_STEP = 1024
const FILE_BYTES_OF_A_STEP = 16 * 1024

/** A resume point, formatted as a line of the file. The two counters are the log's values when it was taken. */
interface Taken {
  readonly line: string
  readonly bytesAppended: number
  readonly rewrites: number
}

/**
 * The file `resume-checkpoint` of a log directory, with the ResumePoint of each log that has had many appends:
 *
 *   1 LINEAGE PAGE_CACHE_ID        the version, and two ids; a process with other ids ignores the file
 *   orders-0 {"endOffset":...}     one line per log
 *   5d1e0a7c                       the CRC-32C of the lines above
 *
 * The file is never synced, because it is valid only until the machine restarts. It is in the root of the log
 * directory, and not in a partition's folder, so that no append waits for it in a write queue.
 *
 * Each start writes the file when it has recovered the logs. So a valid file also shows that the logs have no torn
 * writes left from a power failure.
 */
export class ResumeCheckpoint {
  readonly #environment: LogEnvironment
  readonly #path: string
  /** The path to which new content is written before it replaces the old file. */
  readonly #nextPath: string
  #taken = new Map<PartitionLog, Taken>()
  /** The size of the file when it was last written. */
  #fileBytes = 0
  /** The directory's `bytesAppended` when the points were last updated. */
  #bytesAppended = 0
  /** Whether the start has found a valid file. */
  #isStored = false
  #isWriting = false
  #isClosed = false

  constructor(environment: LogEnvironment) {
    this.#environment = environment
    this.#path = `${environment.path}/${resumeCheckpointName}`
    this.#nextPath = `${this.#path}.next`
  }

  /** Returns the resume points by log name. If this process cannot use the file, removes it and returns no points. */
  load(isClean: boolean): ReadonlyMap<string, ResumePoint> {
    const { disk, lineage, hadFailure } = this.#environment
    if (disk.exists(this.#nextPath)) disk.rename(this.#nextPath, this.#path)
    const hasCache = lineage?.wasKilled === true && !hadFailure
    const mayResume = !isClean && hasCache && disk.exists(this.#path)
    const [, text = '', checksum] = /^(.*\n)(\w+)\n$/s.exec(mayResume ? disk.readFile(this.#path).toString() : '') ?? []
    const [header, ...lines] = text.split('\n').slice(0, -1)
    this.#isStored = header === this.#header && checksum === checksumText(Buffer.from(text))
    this.#environment.hasAllWrites = hasCache && (this.#isStored || this.#header === null)
    if (!this.#isStored) {
      disk.remove(this.#path)
      return new Map()
    }
    return new Map(lines.map(line => [line.slice(0, line.indexOf(' ')), JSON.parse(line.slice(line.indexOf(' ')))]))
  }

  /**
   * Keeps the resume point from which a log was just recovered, because it is needed again if this process is killed.
   */
  keep(name: string, log: PartitionLog, point: ResumePoint): void {
    this.#taken.set(log, toTaken(name, log, point))
  }

  /**
   * Writes the file with only the resume points that were passed to `keep`. Recovery has rejected the other points,
   * and later appends could make them seem valid again. `count` is the number of points that were loaded.
   */
  dropUnkept(count: number): void {
    if (this.#header === null || (this.#isStored && count === this.#taken.size)) return
    this.remove()
    void this.#write()
  }

  /**
   * Takes a new resume point for each log that has grown enough, and writes the file in the background. Yields after
   * each new point. Throws LogError.
   */
  *update(logs: ReadonlyMap<string, PartitionLog>, stepBytes: number): Generator<void, void, void> {
    const environment = this.#environment
    if (this.#header === null || this.#isWriting) return
    const steps = 1 + logs.size / LOGS_OF_A_STEP + this.#fileBytes / FILE_BYTES_OF_A_STEP
    const isDue = environment.bytesAppended - this.#bytesAppended >= steps * stepBytes
    if (!isDue && [...this.#taken].every(([log, point]) => isCurrent(log, point))) return
    this.#bytesAppended = environment.bytesAppended

    const taken = new Map<PartitionLog, Taken>()
    for (const [name, log] of logs) {
      const earlier = this.#taken.get(log)
      if (this.#isClosed) return
      const point = takeIfDue(name, log, earlier, stepBytes)
      if (point !== null) taken.set(log, point)
      if (point !== null && point !== earlier) yield
    }
    const isSame = taken.size === this.#taken.size && [...taken].every(([log, point]) => point === this.#taken.get(log))
    this.#taken = taken
    if (!isSame) void this.#write()
  }

  /** Stops taking and writing resume points. */
  close(): void {
    this.#isClosed = true
  }

  remove(): void {
    this.#environment.disk.remove(this.#path)
  }

  /** The first line of the file; null if a later process could not tell whether the machine has restarted. */
  get #header(): string | null {
    const { lineage } = this.#environment
    return lineage?.pageCacheId ? `${VERSION} ${lineage.id} ${lineage.pageCacheId}` : null
  }

  async #write(): Promise<void> {
    const environment = this.#environment
    // The write at the start has no points, and must not delay the first ones.
    this.#isWriting = this.#taken.size > 0
    try {
      // Wait for the queued appends. Recovery could not use a resume point that refers to batches not yet written.
      await environment.io.whenAllWritten()
      if (this.#isClosed || environment.failure !== null) return
      const lines = [this.#header, ...Array.from(this.#taken.values(), ({ line }) => line)]
      const text = Buffer.from(`${lines.join('\n')}\n`)
      this.#fileBytes = text.length
      const { disk } = environment
      disk.writeFile(this.#nextPath, Buffer.concat([text, Buffer.from(`${checksumText(text)}\n`)]))
      // Remove the old file first. When a rename replaces a file, ext4 flushes the new file to the device, which is
      // slow.
      disk.remove(this.#path)
      disk.rename(this.#nextPath, this.#path)
      await environment.io.whenWritten(environment.path)
    } catch (error) {
      // A disk error takes the directory offline. Any other error is a bug.
      if (!this.#isClosed && !(environment.fail(`writing ${this.#path}`, error) instanceof LogError)) throw error
    } finally {
      this.#isWriting = false
    }
  }
}

function isCurrent(log: PartitionLog, { rewrites }: Taken): boolean {
  return !log.isClosed && log.state.rewrites === rewrites
}

/**
 * Returns a new resume point if the log has grown enough. Otherwise returns the `earlier` point if it is still valid,
 * or else null.
 */
function takeIfDue(name: string, log: PartitionLog, earlier: Taken | undefined, stepBytes: number): Taken | null {
  const { state } = log
  const kept = earlier !== undefined && isCurrent(log, earlier) ? earlier : null
  const grownBytes = state.bytesAppended - (kept?.bytesAppended ?? 0)
  if (grownBytes < stepBytes || log.isClosed || !state.areProducersLoaded) return kept
  if (grownBytes < (stepBytes * state.producers.count) / PRODUCERS_OF_A_STEP) return kept

  const point = log.takeResumePoint()
  return point === null ? kept : toTaken(name, log, point)
}

function toTaken(name: string, { state }: PartitionLog, point: ResumePoint): Taken {
  return { line: `${name} ${JSON.stringify(point)}`, bytesAppended: state.bytesAppended, rewrites: state.rewrites }
}
