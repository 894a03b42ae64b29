import { lostBytesIn, lostBytesOf } from '#storage/integrity/lost-files.js'
import { planSalvages, type Salvage, salvage } from '#storage/integrity/salvage.js'
import type { Damage } from '#storage/segment/damage.js'
import type { Segment } from '#storage/segment/segment.js'
import { ascending, unique } from '../../base/lists.js'
import type { Logger, Millis } from '../../runtime/ports.js'
import type { Partition } from '../partition/partition.js'
import { copyLog } from './log-replacement.js'
import { dropExpiredStart, skipLostStart } from './lost-record.js'
import { countLostBytes, Obstacle, requireSpace } from './obstacles.js'
import { addRange, covers, formatRanges } from './offset-ranges.js'
import type { OffsetRange, ScrubStatus } from './scrub-tag.js'
import { Findings, type PatchOptions, SegmentPatch } from './segment-patch.js'
import type { SourceParts } from './sources.js'

export interface RoundParts extends SourceParts {
  readonly logger: Logger
  readonly wallTime: () => Millis
  /** `log.repair.enable`. */
  readonly isEnabled: () => boolean
  /** Whether the replica can be handed over without stopping the producers of its partition. */
  readonly mayLeaveIsr: (partition: Partition) => boolean
}

type Report = Pick<ScrubStatus['repairs'][number], 'reason' | 'sources' | 'givenUp'>

const SALVAGED = '; no replica has a better copy, so all valid batches were kept'

/** What trials have shown about a damage, so that a repair that waits does not repeat their reads. */
const trials = new WeakMap<readonly Damage[], { bytes: number; isInexact: boolean }>()

/** One pass over the damaged segments of a replica. It tries the remedies in the order of docs/internals/repair.md. */
export class RepairRound {
  readonly findings = new Findings()
  readonly #parts: RoundParts
  readonly #partition: Partition
  readonly #expendable: PatchOptions['expendable']
  readonly #report: Report

  /** The round adds what it does to `report`. */
  constructor(parts: RoundParts, partition: Partition, expendable: PatchOptions['expendable'], report: Report) {
    this.#parts = parts
    this.#partition = partition
    this.#expendable = expendable
    this.#report = report
  }

  /** Resolves with 'refetch' if the replica must drop its log and fetch it again. Rejects with LogError. */
  async run(): Promise<'refetch' | 'done'> {
    const { findings } = this
    const partition = this.#partition
    const { log } = partition
    await this.#skipLostStart()
    if (partition.replicas.length === 1) await this.#unlessBlocked(() => this.#salvage(null))
    if (this.findings.obstacle !== null) return 'done'

    for (const segment of log.state.damagedSegments) {
      if (segment.isRemoved || !segment.needsRewrite || segment.damage[0]!.kind === 'unexamined') continue
      await this.#unlessBlocked(() => this.#patch(segment))
      if (findings.wholeLogFrom !== null) return this.#replaceLog(findings.wholeLogFrom)
    }

    // Compaction stops while a log is damaged, so waiting would only fill the disk further. A refetch needs no space.
    const isCramped = findings.obstacle?.kind === 'space' && findings.missing.length === 0 && lostBytesOf(log) === 0
    if (isCramped && log.config.cleanupPolicy.compact && this.#mayRefetch) {
      findings.wholeLogFrom = partition.leaderId
      return 'refetch'
    }

    const [first] = findings.missing
    if (first?.fromOffset === log.logStartOffset) await dropExpiredStart(this.#parts, partition, first.toOffset)
    return 'done'
  }

  async #skipLostStart(): Promise<void> {
    const { log, name } = this.#partition
    const skipped = await skipLostStart(this.#parts, this.#partition)
    if (skipped === null) return
    addRange(this.#report.givenUp, skipped)
    this.#partition.wakeLater()
    const text = `no replica has the first segments of a log any more, so it starts at offset ${log.logStartOffset} now`
    this.#parts.logger.error({ partition: name, ranges: formatRanges([skipped]) }, text)
  }

  async #patch(segment: Segment): Promise<void> {
    const { findings } = this
    const trial = trials.get(segment.damage) ?? { bytes: 0, isInexact: segment.recorded?.digest == null }
    trials.set(segment.damage, trial)
    const lostBytes = lostBytesIn(segment) > 0 ? countLostBytes(this.#partition) : 0
    const sizeOf = () => Math.max(trial.bytes, segment.size, segment.recorded?.size ?? 0, lostBytes)
    const run = (into: Findings, isTrial: boolean, isExact: boolean): Promise<boolean> => {
      let done = 0
      const onPiece = async (bytes: number): Promise<void> => {
        trial.bytes = Math.max(trial.bytes, done + bytes)
        await this.#requirePermit(isTrial ? sizeOf() : sizeOf() - done)
        done += bytes
      }
      const options = { expendable: this.#expendable, isTrial, isExact, onPiece, nowMs: this.#parts.wallTime() }
      into.givenUp.length = 0
      return new SegmentPatch(this.#parts, this.#partition, into, options).run(segment)
    }

    // Find out first whether all records are available, so that we copy nothing in vain.
    const isPossible = await run(findings, true, false)
    const isExact = findings.wholeLogFrom !== null
    if (isExact) {
      trial.isInexact ||= !(await run(new Findings(), true, true))
      if (trial.isInexact) return
    } else if (!isPossible || findings.givenUp.length > 0) {
      if ((await this.#salvage(segment)) || !isPossible) return
    }

    if (!(await run(findings, false, isExact))) return
    findings.wholeLogFrom = null
    this.#report.sources = ascending(unique([...this.#report.sources, ...findings.sources]))
    for (const range of findings.givenUp) addRange(this.#report.givenUp, range)
  }

  get #mayRefetch(): boolean {
    return this.#parts.isEnabled() && this.#parts.mayLeaveIsr(this.#partition)
  }

  async #replaceLog(source: number): Promise<'refetch' | 'done'> {
    // During a refetch, the partition has one copy less. So if only one would be left, prefer to copy.
    const others = this.#partition.isr.filter(id => id !== this.#parts.nodeId)
    if (this.#mayRefetch && others.length > 1) return 'refetch'
    await this.#unlessBlocked(async () => {
      await this.#requirePermit(0)
      const cause = { kind: 'precaution', reason: this.#report.reason, timeMs: this.#parts.wallTime() } as const
      await copyLog(this.#parts, this.#partition, source, cause)
      this.findings.wholeLogFrom = null
      this.#report.sources = [source]
      this.findings.obstacle = null
    })
    return this.findings.obstacle?.kind === 'space' && this.#mayRefetch ? 'refetch' : 'done'
  }

  /**
   * Keeps the valid batches of a segment for which no replica has a better copy, or of all segments if there is no
   * other replica. Resolves with whether there was something to keep.
   */
  async #salvage(segment: Segment | null): Promise<boolean> {
    const { log, name } = this.#partition
    const { unreachable, missing } = this.findings
    if ([...unreachable].some(id => !this.#expendable.unreachable.includes(id))) return false
    const plans = (await planSalvages(log)).filter(
      plan => (segment === null || plan.segments.includes(segment)) && this.#maySalvage(plan),
    )

    for (const plan of plans) {
      if (plan.bytes > 0) await this.#requirePermit(plan.bytes)
      await salvage(log, plan, this.#parts.wallTime())
      missing.splice(0, Infinity, ...missing.filter(range => !covers([plan], range)))
      for (const range of plan.gaps) addRange(this.#report.givenUp, range)
      const outcome = SALVAGED + (plan.isCompacted ? ', but records may be missing' : '')
      if (!this.#report.reason.includes(SALVAGED)) this.#report.reason += outcome
      const fields = { partition: name, ranges: formatRanges([plan]) }
      this.#parts.logger.error(fields, `segments have changed since they were written${outcome}`)
    }
    return plans.length > 0
  }

  /**
   * Whether we may settle for the valid batches. If the batches themselves show a loss, an operator must agree. The
   * same holds if other replicas may have more: they have supplied a part, or we have nothing at all.
   */
  #maySalvage({ isValid, gaps, segments }: Salvage): boolean {
    const { log, replicas } = this.#partition
    const { ranges } = this.#expendable
    const isGivenUp = ({ fromOffset, toOffset }: OffsetRange): boolean => {
      const range = { fromOffset: Math.max(fromOffset, log.logStartOffset), toOffset }
      return range.fromOffset >= toOffset || covers(ranges, range)
    }
    if (ranges.length > 0 && segments.every(({ damage }) => damage.every(isGivenUp))) return true
    const isBest = replicas.length === 1 || (this.findings.sources.size === 0 && segments.some(({ size }) => size > 0))
    return isBest && isValid && gaps.length === 0
  }

  /** Throws Obstacle unless the repair may write `bytes`. An operator's command counts even if repairs are disabled. */
  async #requirePermit(bytes: number): Promise<void> {
    const isWanted = this.#parts.isEnabled() || this.#expendable.ranges.length > 0
    if (!isWanted) throw new Obstacle('disabled', 'log.repair.enable is false')
    await requireSpace(this.#partition, bytes)
  }

  async #unlessBlocked(step: () => Promise<unknown>): Promise<void> {
    try {
      await step()
    } catch (error) {
      if (!(error instanceof Obstacle)) throw error
      this.findings.obstacle ??= error
    }
  }
}
