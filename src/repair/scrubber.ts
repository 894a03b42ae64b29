import { AssertionError } from 'node:assert'
import type { ScrubStatus } from '#protocol/ottla/scrub-tag.js'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import { LogRepair } from '#storage/integrity/log-repair.js'
import type { Pace } from '#storage/integrity/segment-reading.js'
import { LogError } from '#storage/log-error.js'
import type { Segment } from '#storage/segment/segment.js'
import type { RaftDriver } from '../raft/driver.js'
import type { Partition } from '../replication/partition/partition.js'
import type { ReplicaManager } from '../replication/replica-manager.js'
import type { ReplicationConfig } from '../replication/replication-config.js'
import type { Clock, Logger, Millis, Timer } from '../runtime/ports.js'
import { compareRange } from './compare.js'
import { formatRanges } from './offset-ranges.js'
import { readScrubPosition, type ScrubPosition, writeScrubPosition } from './scrub-position.js'
import type { SourceParts } from './sources.js'

export interface ScrubberParts extends SourceParts {
  readonly replicas: ReplicaManager
  readonly clock: Clock
  readonly logger: Logger
  readonly config: ReplicationConfig
  /** Called after a segment was found damaged. */
  readonly onDamage: () => void
  /** Checks the metadata log of this node, and repairs it. */
  readonly quorum?: Pick<RaftDriver, 'scrub' | 'scrubber'> | undefined
}

/** For the rate limit, opening the files of a segment counts as much as reading this many bytes. */
const SEGMENT_BYTES = 128 * 1024
const SAVE_MS: Millis = 10_000
/**
 * The maximum number of attempts to check a segment. An attempt fails if compaction or a truncation changes the log.
 */
const ATTEMPTS_MAX = 5
/** A *doubt* is a warning that a requested scrub gives the operator. We keep at most this many. */
const DOUBTS_MAX = 10

/**
 * Reads all local segments in the background. Otherwise, damage in old records might be found only after the other
 * replicas are gone. Each log directory is scrubbed in its own pass, so that a stalled directory does not stop the
 * others. All passes share one rate limit.
 */
export class Scrubber {
  /** The progress of the scrubs that operators have asked for. */
  requested = { isRunning: false, checkedBytes: 0, totalBytes: 0 }
  /** Warnings from requested scrubs: a check could not be completed, or replicas differ and no majority decides. */
  readonly doubts = new Set<string>()
  readonly #parts: ScrubberParts
  /**
   * The replicas that a requested scrub has yet to check. Each maps to the base offset of the last segment to check,
   * which is the segment that was active when the scrub was requested.
   */
  readonly #waiting = new Map<Partition, number>()
  readonly #passEndedAt = new Map<LogDirectory, Millis>()
  readonly #timers = new Set<Timer>()
  /** The time until which reads must pause to stay within the rate limit. */
  #busyUntil: Millis = 0
  /** The log directories in which the current pass has had to skip a segment. */
  readonly #incomplete = new Set<LogDirectory>()
  /** The log directories in which `checkActiveFiles` runs. */
  readonly #measuring = new Set<LogDirectory>()
  readonly #short = new WeakMap<Partition, Segment>()
  #isMetadataWanted = false
  #isClosed = false

  constructor(parts: ScrubberParts) {
    this.#parts = parts
  }

  /**
   * When the last complete scrub of a log directory ended, in ms since 1970. Of all online directories, the oldest such
   * time is returned. It is -1 until each of them has been scrubbed once.
   */
  get lastPassMs(): Millis {
    const online = this.#parts.replicas.directories.filter(({ offline }) => offline === null)
    return online.length === 0 ? -1 : Math.min(...online.map(directory => this.#passEndedAt.get(directory) ?? -1))
  }

  start(): void {
    if (this.#parts.config.scrubBytesPerSecond === 0) return
    for (const directory of this.#parts.replicas.directories) void this.#loop(directory)
  }

  /** Stops scrubbing. No scheduled scrub will start, and a running scrub ends at its next read. */
  close(): void {
    this.#isClosed = true
    for (const timer of this.#timers) timer.cancel()
  }

  /** Checks the replicas of a topic, or all replicas, now and without the rate limit. */
  request(topic: string | null): void {
    const { isRunning } = this.requested
    if (!isRunning) this.requested = { isRunning: true, checkedBytes: 0, totalBytes: 0 }
    if (!isRunning) this.doubts.clear()
    for (const partition of this.#parts.replicas.onlinePartitions()) {
      if ((topic ?? partition.topic.name) !== partition.topic.name) continue
      if (!this.#waiting.has(partition)) this.requested.totalBytes += partition.log.size
      this.#waiting.set(partition, partition.log.activeBaseOffset)
    }
    this.#isMetadataWanted ||= topic === null
    if (!isRunning) void this.#runRequested()
  }

  /**
   * Looks for active segments that another program has deleted or truncated. Writes to their open files succeed, so
   * nothing else would notice before the next pass. It starts no repair: if the folder is gone, that would take the log
   * directory offline, while consumers can still save the records. Never rejects.
   */
  async checkActiveFiles(directory: LogDirectory): Promise<void> {
    if (this.#measuring.has(directory)) return
    this.#measuring.add(directory)
    for (const partition of [...this.#parts.replicas.onlinePartitions()].filter(one => one.directory === directory)) {
      const { log } = partition
      const segment = await this.#guarded(() => (log.isClosed ? null : new LogRepair(log).findShortActive()))
      if (segment) this.#short.set(partition, segment)
      else this.#short.delete(partition)
    }
    this.#measuring.delete(directory)
  }

  /** Describes what `checkActiveFiles` has found, unless a repair has taken over. */
  describeShortFiles(): ScrubStatus['damaged'] {
    return [...this.#parts.replicas.onlinePartitions()].flatMap(partition => {
      const segment = this.#short.get(partition)
      if (segment === undefined || segment.isRemoved || segment.damage.length > 0 || partition.log.isClosed) return []
      const reason = 'another program has deleted or truncated its newest .log file'
      const obstacle =
        'no scrub has examined it. Without another replica, first save the records that consumers can still read. ' +
        'Then run `ottla cluster scrub`'
      const place = { topic: partition.topic.name, partition: partition.index }
      return { ...place, reason, obstacle, ranges: [], missing: [], unreachable: [] }
    })
  }

  async #runRequested(): Promise<void> {
    const yieldTurn = () => new Promise<void>(resolve => this.#parts.clock.soon(resolve))
    const pace = (bytes: number): Promise<void> => {
      const { requested } = this
      requested.checkedBytes = Math.min(requested.checkedBytes + bytes, requested.totalBytes)
      return yieldTurn()
    }
    while (!this.#isClosed && (this.#waiting.size > 0 || this.#isMetadataWanted)) {
      const [next] = this.#waiting
      if (next === undefined) {
        this.#isMetadataWanted = false
        const isChecked = await this.#guarded(async () => [await this.#parts.quorum?.scrub(yieldTurn)])
        if (isChecked === undefined) this.#doubt('could not check its metadata log')
      } else {
        const [partition, lastOffset] = next
        this.#waiting.delete(partition)
        await this.#scrubLog(partition, [0, lastOffset], pace, yieldTurn)
      }
    }
    this.requested = { ...this.requested, isRunning: false, checkedBytes: this.requested.totalBytes }
  }

  async #loop(directory: LogDirectory): Promise<void> {
    const { clock, config, replicas, quorum } = this.#parts
    await this.#sleepUntil(clock.now() + config.initialTaskDelayMs)
    let position = (await this.#guarded(() => readScrubPosition(directory))) ?? null
    while (directory.offline === null && !this.#isClosed) {
      const beganAt = clock.now()
      await this.#pass(directory, position)
      const isFirstOnline = directory === replicas.directories.find(({ offline }) => offline === null)
      if (isFirstOnline) await this.#guarded(() => quorum?.scrub(this.#pace))
      if (!this.#incomplete.delete(directory)) this.#passEndedAt.set(directory, clock.wallTime())
      position = null
      await this.#sleepUntil(beganAt + config.scrubIntervalMs)
    }
  }

  /**
   * Checks the logs of a directory in the order of their names, and periodically saves the position that it has
   * reached.
   */
  async #pass(directory: LogDirectory, from: ScrubPosition | null): Promise<void> {
    const { clock, replicas } = this.#parts
    const partitions = [...replicas.onlinePartitions()].filter(partition => partition.directory === directory)
    partitions.sort((left, right) => (left.name < right.name ? -1 : 1))
    let savedAt = clock.now()
    let isSaved = from !== null
    for (const partition of partitions.filter(({ name }) => from === null || name >= from.name)) {
      const beforeSegment = async (offset: number): Promise<void> => {
        await this.#pace(SEGMENT_BYTES)
        if (clock.now() - savedAt < SAVE_MS) return
        await this.#guarded(() => writeScrubPosition(directory, { name: partition.name, offset }))
        savedAt = clock.now()
        isSaved = true
      }
      const offset = partition.name === from?.name ? from.offset : 0
      await this.#scrubLog(partition, [offset, partition.log.activeBaseOffset], this.#pace, beforeSegment)
    }
    if (isSaved) await this.#guarded(() => writeScrubPosition(directory, null))
  }

  /** Checks the segments that contain the offsets from `offset` to `lastOffset`. Never rejects. */
  async #scrubLog(
    partition: Partition,
    [offset, lastOffset]: [number, number],
    pace: Pace,
    before: (offset: number) => Promise<void>,
  ) {
    for (let attempts = 1; offset <= lastOffset; attempts++) {
      await before(offset)
      const { log } = partition
      if (this.#isClosed || partition.isRemoved || partition.isOffline || log.isClosed) return
      const files = new LogRepair(log)
      const segment = files.segmentAt(offset) ?? files.segments[0]!
      const endOffset = segment === files.segments.at(-1) ? Infinity : files.endOffsetOf(segment)
      const isChecked = await this.#guarded(() => this.#scrubSegment(partition, segment, pace))
      if (isChecked === undefined && attempts < ATTEMPTS_MAX) continue
      if (isChecked === undefined) {
        this.#doubt(`could not check ${partition.name} from offset ${offset}`)
        this.#incomplete.add(partition.directory)
      }
      offset = endOffset
      attempts = 0
    }
    const { log } = partition
    await this.#guarded(() => new LogRepair(log).restoreTopicId())
    if (log.integrity.isDirty && !log.isClosed) await this.#guarded(() => log.recordIntegrity())
  }

  async #scrubSegment(partition: Partition, segment: Segment, pace: Pace): Promise<true> {
    const { examiner, clock, logger, onDamage } = this.#parts
    const { log } = partition
    const { truncations } = log
    if (this.#short.get(partition) === segment) this.#short.delete(partition)
    for (const range of await examiner.examine(log, segment, pace)) {
      const verdict = await compareRange(this.#parts, partition, range)
      if (segment.isRemoved || log.isClosed || this.#isClosed || truncations !== log.truncations) break
      const ranges = formatRanges([range])
      if (verdict === 'undecided') {
        logger.error({ partition: partition.name, ranges }, 'the replicas differ, and no majority says which is right')
        this.#doubt(`has other batches at ${ranges} of ${partition.name} than another replica, and no third decides`)
      }
      if (verdict === 'unanswered')
        this.#doubt(`could not compare ${partition.name}, because no other replica answered`)
      if (verdict !== 'wrong') continue
      await log.prepare()
      if (!segment.isRemoved)
        new LogRepair(log).markOutdated([segment], `other replicas have other batches at ${ranges}`, clock.wallTime())
      break
    }
    if (segment.damage.length > 0) onDamage()
    return true
  }

  #doubt(phrase: string): void {
    if (this.requested.isRunning && this.doubts.size < DOUBTS_MAX) this.doubts.add(phrase)
  }

  /**
   * Calls `run`, and resolves with undefined if it fails. Logs the error unless it is a LogError, which only means that
   * a log has changed or is offline.
   */
  async #guarded<T>(run: () => T | Promise<T>): Promise<T | undefined> {
    try {
      return this.#isClosed ? undefined : await run()
    } catch (error) {
      if (error instanceof AssertionError) throw error
      if (!(error instanceof LogError) && !this.#isClosed) this.#parts.logger.error({ err: error }, 'scrubbing failed')
      return undefined
    }
  }

  readonly #pace = (bytes: number): Promise<void> => {
    const { clock, config } = this.#parts
    this.#busyUntil = Math.max(this.#busyUntil, clock.now()) + (1000 * bytes) / config.scrubBytesPerSecond
    return this.#sleepUntil(this.#busyUntil)
  }

  #sleepUntil(deadline: Millis): Promise<void> {
    return new Promise(resolve => {
      if (this.#isClosed) return
      const timer = this.#parts.clock.at(deadline, () => {
        this.#timers.delete(timer)
        resolve()
      })
      this.#timers.add(timer)
    })
  }
}
