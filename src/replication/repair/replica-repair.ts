import { rebuildDerived } from '#storage/integrity/derived.js'
import type { Logger, Millis } from '../../runtime/ports.js'
import type { Partition } from '../partition/partition.js'
import { dropExpiredStart, settleDoubt } from './lost-record.js'
import { addRange, formatRanges } from './offset-ranges.js'
import type { OffsetRange, ScrubStatus } from './scrub-tag.js'
import type { SourceParts } from './sources.js'
import { Findings, type SpanOptions, SpanRepair } from './span-repair.js'

export interface ReplicaRepairParts extends SourceParts {
  readonly logger: Logger
  readonly now: () => Millis
  readonly wallTime: () => Millis
}

export type RepairReport = ScrubStatus['repairs'][number]

/** How many times a repair reads a damaged segment again, once per retry. The disk's read error may be transient. */
const REEXAMINATIONS = 3
/** The minimum time between two examinations of a suspected segment, so that false alarms cannot keep the disk busy. */
const EXAMINE_PAUSE_MS: Millis = 2000

/**
 * The repair of one replica, from the first report of possible damage until no damage is left. Each attempt checks the
 * reported segments, replaces the damaged ones, and then rebuilds damaged derived files, such as indexes.
 */
export class ReplicaRepair {
  readonly partition: Partition
  /** The base offsets of the segments to examine. */
  readonly suspects = new Set<number>()
  /** The offsets that an operator allows us to drop, and the replicas whose answers we need not wait for. */
  expendable: SpanOptions['expendable'] = { ranges: [], unreachable: [] }
  /** The result of the last complete attempt. */
  findings = new Findings()
  /** When damage was confirmed; Infinity while there are only suspicions. */
  foundAt: Millis = Infinity
  attempts = 0
  readonly #parts: ReplicaRepairParts
  /** The damage that was found so far, and what was done about it. */
  readonly #report: RepairReport
  readonly #beganAt: Millis
  #loggedMissing = ''
  #areEpochsWrong = false
  #renewals = 0
  /** The damaged offsets and the count of `renew` calls (`#situation`), as of the last attempt's segment checks. */
  #attempted = ''
  /** The damaged offsets and the count of `renew` calls (`#situation`), as of the attempt that produced `findings`. */
  #answered = ''

  constructor(partition: Partition, parts: ReplicaRepairParts) {
    this.partition = partition
    this.#parts = parts
    this.#beganAt = parts.now()
    const place = { topic: partition.topic.name, partition: partition.index }
    this.#report = { ...place, reason: '', ranges: [], sources: [], givenUp: [], timeMs: 0 }
  }

  /** The offsets that cannot be read now. */
  get ranges(): OffsetRange[] {
    const { state } = this.partition.log
    const ranges: OffsetRange[] = []
    for (const segment of state.damagedSegments) {
      for (const damage of segment.damage) {
        const fromOffset = Math.max(damage.fromOffset, state.logStartOffset)
        addRange(ranges, { fromOffset, toOffset: Math.min(damage.toOffset, state.endOffsetOf(segment)) })
      }
    }
    return ranges
  }

  get reason(): string {
    return this.partition.log.state.damagedSegments[0]?.damage[0]?.reason ?? this.#report.reason
  }

  /** Notes that a retry of the repair may now succeed, for example because a broker has come back. */
  renew(): void {
    this.#renewals++
  }

  /** Whether the damage has changed or `renew` was called since the last attempt. If so, a retry need not wait. */
  get hasNews(): boolean {
    return this.#attempted !== this.#situation
  }

  get areFindingsCurrent(): boolean {
    return this.#answered === this.#situation
  }

  get #situation(): string {
    return `${this.#renewals} ${formatRanges(this.ranges)}`
  }

  /**
   * Makes one attempt at the repair, and resolves with whether the replica is intact now. Calls `onFound` when damage
   * is first confirmed. Rejects with LogError if the log changes meanwhile.
   */
  async attempt(onFound: () => void): Promise<boolean> {
    const { log } = this.partition
    if (log.state.integrity.isDoubted) await settleDoubt(this.#parts, this.partition, this.#parts.wallTime())
    await this.#examine().finally(() => {
      this.#attempted = this.#situation
    })
    if (log.state.damagedSegments.length > 0) {
      this.#noteDamage(onFound)
      // Try again later if a compaction is running, because it uses the same temporary file names as the repair. The
      // compaction will stop soon, because the log is damaged.
      if (log.state.isCompacting) return false
      await this.#replaceSegments()
      for (const segment of log.state.damagedSegments) {
        if (!segment.isRemoved && segment.damage[0]?.kind === 'derived') await rebuildDerived(log, segment)
      }
    }
    if (log.state.damagedSegments.length > 0 || this.suspects.size > 0 || log.state.integrity.isDoubted) return false
    if (this.#areEpochsWrong)
      await log.state.environment.readingAsync(log.directoryPath, () => log.state.epochFile.rebuild())
    if (this.foundAt !== Infinity) await log.sync()
    return true
  }

  async #examine(): Promise<void> {
    const { log } = this.partition
    const { examiner, now } = this.#parts
    const suspects = new Set(this.suspects)
    for (const baseOffset of suspects)
      if (log.state.segments[log.state.segmentIndexOf(baseOffset)]?.baseOffset !== baseOffset)
        this.suspects.delete(baseOffset)
    for (const segment of [...log.state.segments]) {
      const kind = segment.damage[0]?.kind
      const isRepeated = kind === 'batches' && this.attempts > 0 && this.attempts <= REEXAMINATIONS
      // We check a suspected segment only EXAMINE_PAUSE_MS after its last check. Frequent scrubs could postpone that
      // moment forever, so measure the pause from the start of this repair if that is earlier.
      const pausedMs = now() - Math.min(examiner.examinedAt(segment), this.#beganAt)
      const isDue = suspects.has(segment.baseOffset) && pausedMs >= EXAMINE_PAUSE_MS
      if (segment.isRemoved || !(kind === 'unexamined' || isRepeated || isDue)) continue
      await examiner.examine(log, segment)
      this.suspects.delete(segment.baseOffset)
    }
  }

  #noteDamage(onFound: () => void): void {
    const { ranges, reason, partition } = this
    const known = [...this.#report.ranges, ...ranges].sort((left, right) => left.fromOffset - right.fromOffset)
    this.#report.ranges = []
    for (const range of known) addRange(this.#report.ranges, range)
    if (this.foundAt !== Infinity) return
    this.foundAt = this.#parts.now()
    this.#report.reason = reason
    const fields = { partition: partition.name, ranges: formatRanges(ranges), reason }
    if (partition.hasMissedTombstones) this.#parts.logger.info(fields, 'replacing the older segments of a replica')
    else this.#parts.logger.warn(fields, 'found damage in a replica')
    onFound()
  }

  async #replaceSegments(): Promise<void> {
    const { partition, expendable } = this
    const findings = new Findings()
    const run = (segment: Parameters<SpanRepair['run']>[0], isTrial: boolean) =>
      new SpanRepair(this.#parts, partition, findings, { expendable, isTrial, nowMs: this.#parts.wallTime() }).run(
        segment,
      )
    for (const segment of partition.log.state.damagedSegments) {
      if (segment.isRemoved || !segment.needsRewrite || segment.damage[0]!.kind === 'unexamined') continue
      // If the last attempt found no source for some records, first check in a trial run that all records are available
      // now. This avoids copying the whole segment in vain.
      if (this.findings.missing.length > 0 && !(await run(segment, true))) continue
      findings.givenUp.length = 0
      if (!(await run(segment, false))) continue
      this.#report.sources = [...new Set([...this.#report.sources, ...findings.sources])].sort((a, b) => a - b)
      for (const range of findings.givenUp) addRange(this.#report.givenUp, range)
      this.#areEpochsWrong ||= findings.areEpochsWrong
    }
    const [first] = findings.missing
    if (first?.fromOffset === partition.log.logStartOffset)
      await dropExpiredStart(this.#parts, partition, first.toOffset)
    // If the log start offset has moved past the first missing offset, this attempt's list of missing offsets is
    // outdated, so do not keep it. The next attempt starts at once.
    if (first !== undefined && first.fromOffset < partition.log.logStartOffset) return
    this.findings = findings
    this.#answered = this.#attempted
    this.#logMissing()
  }

  /**
   * Logs the offsets of which no replica has an intact copy, but only after all replicas have answered. The same
   * offsets are not logged twice in a row.
   */
  #logMissing(): void {
    const { partition, findings } = this
    const ranges = formatRanges(findings.missing)
    partition.isBeyondRepair = ranges !== '' && findings.unreachable.size === 0
    if (!partition.isBeyondRepair || ranges === this.#loggedMissing) return
    this.#loggedMissing = ranges
    const command = `ottla cluster give-up-damaged --topic ${partition.topic.name} --partition ${partition.index}`
    const remedy = `Restore the file while the node is stopped, or drop these offsets with \`${command}\``
    const fields = { partition: partition.name, ranges, reason: this.reason }
    this.#parts.logger.error(fields, `no replica has these records intact. ${remedy}`)
  }

  /** Logs the end of the repair, and returns its report. Returns null if nothing was damaged. */
  finish(): RepairReport | null {
    const { hasMissedTombstones } = this.partition
    this.partition.isBeyondRepair = false
    this.partition.hasMissedTombstones = false
    if (this.foundAt === Infinity || (hasMissedTombstones && this.#report.givenUp.length === 0)) return null
    const { reason, ranges, sources, givenUp } = this.#report
    const fields = { partition: this.partition.name, ranges: formatRanges(ranges), reason, sources }
    const tookMs = Math.round(this.#parts.now() - this.foundAt)
    const lost = givenUp.length > 0 && { givenUp: formatRanges(givenUp) }
    this.#parts.logger.warn({ ...fields, ...lost, tookMs }, 'repaired a replica')
    return { ...this.#report, timeMs: this.#parts.wallTime() }
  }
}
