import { type Guess, LOSS_TAG, type OffsetRange, type ScrubStatus } from '#protocol/ottla/scrub-tag.js'
import { rebuildDerived } from '#storage/integrity/derived.js'
import { rebuildEpochs } from '#storage/integrity/examine.js'
import { readMended } from '#storage/integrity/flipped-bit.js'
import { LogRepair } from '#storage/integrity/log-repair.js'
import { skipLostEnd } from '#storage/integrity/lost-files.js'
import { hasGrown, isRestored, planSalvages, type Salvage, salvage } from '#storage/integrity/salvage.js'
import type { Segment } from '#storage/segment/segment.js'
import { ascending, unique } from '../base/lists.js'
import type { Partition } from '../replication/partition/partition.js'
import type { Logger, Millis } from '../runtime/ports.js'
import { Findings } from './findings.js'
import { describeGuess } from './guess.js'
import { copyLog, verifyLeader } from './log-replacement.js'
import { dropExpiredStart, settleDoubt, skipLostStart } from './lost-record.js'
import { countLostBytes, Obstacle, requireSpace } from './obstacles.js'
import { addRange, covers, formatRanges } from './offset-ranges.js'
import type { Task } from './repair-machine.js'
import { type Expendable, type PatchOptions, SegmentPatch } from './segment-patch.js'
import type { SourceParts } from './sources.js'

export interface RemedyParts extends SourceParts {
  readonly logger: Logger
  readonly now: () => Millis
  readonly wallTime: () => number
  /** `log.repair.enable`. */
  readonly isEnabled: () => boolean
}

export type RepairReport = ScrubStatus['repairs'][number]

/** The minimum time between two examinations of a suspected segment, so that false alarms cannot keep the disk busy. */
const EXAMINE_PAUSE_MS: Millis = 2000
/** If the leader's log is too large for our disk, the leader reads it again only after this time. */
const REMEASURE_MS: Millis = 3_600_000
const SALVAGED = '; no replica has a better copy, so all valid batches were kept'

/** Performs the tasks of one replica's RepairMachine, and writes what they did into a report. */
export class Remedies {
  /** The base offsets of the segments to examine. */
  readonly suspects = new Set<number>()
  /** What an operator has given up. */
  expendable: Expendable = { ranges: [], unreachable: [] }
  /** The ids of the guesses that an operator has chosen. */
  chosenGuesses: readonly string[] = []
  /** The latest guess for each damaged segment that has one. */
  readonly #guesses = new WeakMap<Segment, Guess>()
  readonly #parts: RemedyParts
  readonly #partition: Partition
  readonly #report: RepairReport
  readonly #beganAt: Millis
  /** By how much the leader's log was larger than ours, when it was last measured. */
  readonly #growth = { bytes: 0, at: -Infinity }
  #areEpochsWrong = false
  /** The first obstacle that the running task has met. */
  #obstacle: Obstacle | null = null

  constructor(parts: RemedyParts, partition: Partition, report: RepairReport) {
    this.#parts = parts
    this.#partition = partition
    this.#report = report
    this.#beganAt = parts.now()
  }

  /** The guesses among which an operator can choose. */
  get guesses(): Guess[] {
    return this.#damagedSegments().flatMap(segment => this.#guesses.get(segment) ?? [])
  }

  /** Resolves with what has kept the task from doing all of its work, or null. Rejects with LogError. */
  async run(task: Task): Promise<Obstacle | null> {
    this.#obstacle = null
    await this.#unlessBlocked(() => this.#perform(task))
    return this.#obstacle
  }

  #perform(task: Task): Promise<void> {
    switch (task.type) {
      case 'check':
        return this.#check(task.rereadsDamage)
      case 'patch':
        return this.#patch(task.findings)
      case 'keep':
        return this.#keep(task.findings)
      case 'copy':
        return this.#copy(task.source)
      case 'verify':
        return this.#verify()
      case 'purge':
        return this.#purge()
      case 'rebuild':
        return this.#rebuild()
      case 'finish':
        return this.#finish()
    }
  }

  /**
   * Finds out what is damaged. Asks the other replicas if the log may have lost files, and reads the *suspects*: the
   * segments about which a reader has complained.
   */
  async #check(rereadsDamage: boolean): Promise<void> {
    const { log } = this.#partition
    const { examiner, now, wallTime } = this.#parts
    if (log.integrity.isDoubted) await settleDoubt(this.#parts, this.#partition, wallTime())

    const suspects = new Set(this.suspects)
    for (const baseOffset of suspects) if (log.baseOffsetOf(baseOffset) !== baseOffset) this.suspects.delete(baseOffset)
    for (const segment of [...new LogRepair(log).segments]) {
      const kind = segment.damage[0]?.kind
      // Frequent scrubs could postpone the end of the pause forever, so it begins with this repair at the latest.
      const pausedMs = now() - Math.min(examiner.examinedAt(segment), this.#beganAt)
      const isDue = suspects.has(segment.baseOffset) && pausedMs >= EXAMINE_PAUSE_MS
      if (segment.isRemoved || !(kind === 'unexamined' || (kind === 'batches' && rereadsDamage) || isDue)) continue
      await examiner.examine(log, segment)
      this.suspects.delete(segment.baseOffset)
    }
  }

  /** Gives each damaged segment its own batches back, or else those of other replicas. Nothing is lost. */
  async #patch(findings: Findings): Promise<void> {
    const { log, replicas } = this.#partition
    for (const segment of this.#damagedSegments()) {
      // The damaged bytes of the only replica may be the valid batches of other segments, so leave them to `keep`.
      if (replicas.length === 1 && segment.damage[0]?.kind !== 'file') continue
      // If an operator has put a complete file back, its digest and the other replicas still have the old gap.
      const plans = hasGrown(segment) ? await planSalvages(log) : []
      const refusesGaps = plans.some(plan => plan.segments[0] === segment && isRestored(plan))
      if (!refusesGaps) await this.#patchSegment(segment, new Findings(findings.unreachable), { isExact: true })
      await this.#patchSegment(segment, findings, { refusesGaps })
      if (segment.baseOffset < new LogRepair(log).endOfUploadedLoss(this.#uploadedOffset)) findings.wholeLogFrom = null
      if (findings.wholeLogFrom !== null) return
    }
  }

  /** Settles for what is left, as far as that loses nothing that could come back, or an operator has agreed. */
  async #keep(findings: Findings): Promise<void> {
    const partition = this.#partition
    const { log, replicas } = partition
    const { expendable } = this
    const skipped = await skipLostStart(this.#parts, partition)
    if (skipped !== null) {
      const text = `no replica has the first segments of a log any more, so it starts at offset ${log.logStartOffset} now`
      this.#noteLoss([skipped], text)
      partition.wakeLater()
    }

    // While a replica is silent, it may have a better copy.
    const isAlone = replicas.length === 1
    const haveAllAnswered = [...findings.unreachable].every(id => expendable.unreachable.includes(id))
    const mendable: OffsetRange[] = []
    if (isAlone || findings.missing.length > 0) {
      for (const segment of this.#damagedSegments()) mendable.push(...(await this.#mend(segment, haveAllAnswered)))
      // An obstacle may have kept us from mending a segment. A salvage would then take a wrong header for valid.
      if (haveAllAnswered && this.#obstacle === null) await this.#salvage(findings)
    }

    // Retention drops the lost first files of a tiered log, so that the object store serves their records.
    if (new LogRepair(log).endOfUploadedLoss(this.#uploadedOffset) > 0 && expendable.ranges.length === 0) {
      findings.missing.length = 0
      throw new Obstacle('source', 'the object store may have the records')
    }
    if (isAlone) await this.#skipLostEnds()
    if (isAlone || expendable.ranges.length > 0) {
      findings.missing.length = 0
      for (const segment of this.#damagedSegments())
        this.#noteLoss(await this.#patchSegment(segment, findings, { expendable }), null)
    }
    // Offsets are not lost if only an obstacle has delayed their mending.
    findings.missing.splice(0, Infinity, ...findings.missing.filter(range => !covers(mendable, range)))
    const [first] = findings.missing
    if (first?.fromOffset === log.logStartOffset) await dropExpiredStart(this.#parts, partition, first.toOffset)
  }

  /**
   * Kafka skips the offsets of a lost or cut file too, and there is no other replica for which we could wait. But we
   * wait for records that the object store has.
   */
  async #skipLostEnds(): Promise<void> {
    const { log } = this.#partition
    for (const segment of this.#damagedSegments().filter(({ baseOffset }) => baseOffset > this.#uploadedOffset)) {
      const space = requireSpace(this.#partition, segment.size - (segment.damage[0]?.position ?? 0))
      const atMs = await space.then(this.#parts.wallTime, why => (why instanceof Obstacle ? null : Promise.reject(why)))
      const lost = await skipLostEnd(log, segment, atMs)
      this.#noteLoss(lost, 'the only replica of a log has lost records, which consumers now skip')
    }
  }

  /** The last offset that the object store may have. */
  get #uploadedOffset(): number {
    const { log, areUploadsKnown } = this.#partition
    return !log.isTiered ? -1 : areUploadsKnown ? log.highestRemoteOffset : Infinity
  }

  #damagedSegments(): Segment[] {
    return new LogRepair(this.#partition.log).damagedSegments.filter(isPatchable)
  }

  /**
   * Mends a segment with its own bytes, if that takes no guess or an operator has chosen the guess. Resolves with the
   * damaged offsets if an obstacle has prevented that.
   */
  async #mend(segment: Segment, mayWrite: boolean): Promise<readonly OffsetRange[]> {
    const { log } = this.#partition
    await log.prepareEpochs()
    const { batches: mended, guess: bytes } = (isPatchable(segment) && (await readMended(log, segment))) || {}
    const guess = bytes && describeGuess(bytes.before, bytes.after)
    if (guess) this.#guesses.set(segment, guess)
    else this.#guesses.delete(segment)
    if (mended === undefined || !mayWrite || (guess && !this.chosenGuesses.includes(guess.id))) return []
    await this.#patchSegment(segment, new Findings(), { isExact: true, mended })
    return segment.isRemoved || this.#obstacle === null ? [] : segment.damage
  }

  /** Resolves with the offsets that the patch has dropped. */
  async #patchSegment(segment: Segment, findings: Findings, options: Partial<PatchOptions>): Promise<OffsetRange[]> {
    await this.#partition.log.prepareEpochs()
    if (!isPatchable(segment)) return []
    const patch = new SegmentPatch(this.#parts, this.#partition, segment, findings, {
      isExact: false,
      expendable: { ranges: [], unreachable: [] },
      requirePermit: bytes => this.#requirePermit(bytes),
      nowMs: this.#parts.wallTime(),
      ...options,
    })
    const result = await this.#unlessBlocked(() => patch.run())
    this.#areEpochsWrong ||= result?.hasOtherEpochs === true
    this.#report.sources = ascending(unique([...this.#report.sources, ...(result?.sources ?? [])]))
    return result?.givenUp ?? []
  }

  /** Adds lost offsets to the report. `text` explains a loss to which no operator has agreed. */
  #noteLoss(ranges: readonly OffsetRange[], text: string | null): void {
    for (const range of ranges) addRange(this.#report.givenUp, range)
    if (text === null || ranges.length === 0) return
    Object.assign(this.#report, LOSS_TAG.write(true))
    this.#parts.logger.error({ partition: this.#partition.name, ranges: formatRanges(ranges) }, text)
  }

  /** Keeps the valid batches of the segments for which no replica has a better copy. */
  async #salvage(findings: Findings): Promise<void> {
    const { log, name } = this.#partition
    for (const plan of (await planSalvages(log)).filter(plan => this.#maySalvage(plan, findings))) {
      if (plan.bytes > 0) await this.#requirePermit(plan.bytes)
      await salvage(log, plan, this.#parts.wallTime())
      this.#noteLoss(plan.gaps, null)
      const outcome = SALVAGED + (plan.isCompacted ? ', but records may be missing' : '')
      if (!this.#report.reason.includes(SALVAGED)) this.#report.reason += outcome
      const fields = { partition: name, ranges: formatRanges([plan]) }
      this.#parts.logger.error(fields, `segments have changed since they were written${outcome}`)
    }
  }

  /**
   * Whether we may settle for the valid batches. If the batches themselves show a loss, an operator must agree. The
   * same holds if other replicas of a compacted log may have more: they have supplied a part, or we have nothing.
   */
  #maySalvage(plan: Salvage, { missing, suppliers }: Findings): boolean {
    const { isValid, gaps, segments } = plan
    const { log, replicas } = this.#partition
    const { ranges } = this.expendable
    // If one bit explains the damage, a valid batch may have a wrong base offset.
    if (segments.some(segment => this.#guesses.has(segment))) return false
    const isGivenUp = ({ fromOffset, toOffset }: OffsetRange): boolean => {
      const range = { fromOffset: Math.max(fromOffset, log.logStartOffset), toOffset }
      return range.fromOffset >= toOffset || covers(ranges, range)
    }
    if (ranges.length > 0 && segments.every(({ damage }) => damage.every(isGivenUp))) return true
    const isMissing = missing.some(range => range.fromOffset < plan.toOffset && range.toOffset > plan.fromOffset)
    const hasMost = !plan.isCompacted || (suppliers.size === 0 && segments.some(({ size }) => size > 0))
    const isBest = replicas.length === 1 || (isMissing && hasMost)
    return isBest && isValid && gaps.length === 0
  }

  /** Replaces the closed segments with those of `source`, while this replica keeps all of its records. */
  async #copy(source: number): Promise<void> {
    await this.#requirePermit(0)
    const cause = { kind: 'precaution', reason: this.#report.reason, timeMs: this.#parts.wallTime() } as const
    await copyLog(this.#parts, this.#partition, source, cause)
    this.#areEpochsWrong = true
    this.#report.sources = [source]
  }

  /** Lets the leader verify its log, and checks that this log fits on our disk. */
  async #verify(): Promise<void> {
    const partition = this.#partition
    const { log } = partition
    const growth = this.#growth
    const knownBytes = this.#parts.now() - growth.at < REMEASURE_MS ? growth.bytes : 0
    await requireSpace(partition, Math.max(knownBytes, countLostBytes(partition)))

    growth.bytes = await verifyLeader(this.#parts, partition)
    growth.at = this.#parts.now()
    await requireSpace(partition, growth.bytes)
    await log.prepareEpochs()
    if (partition.log !== log || log.isClosed) throw new LogRepair(log).closedError()
  }

  /** Removes the deleted keys that a slow refetch has kept, by copying the closed segments of an in-sync replica. */
  async #purge(): Promise<void> {
    const { log, leaderId, isr } = this.#partition
    const source = [leaderId, ...isr].find(id => id >= 0 && id !== this.#parts.nodeId)
    if (source === undefined) throw new Obstacle('source', 'no other replica is in sync')
    await log.prepare()
    if (log.isClosed) throw new LogRepair(log).closedError()
    if (log.integrity.purgedBelow > log.activeBaseOffset) log.roll(this.#parts.wallTime())
    if (log.segmentCount > 1) await this.#copy(source)
    await this.#rebuild()
  }

  async #rebuild(): Promise<void> {
    const { log } = this.#partition
    for (const segment of new LogRepair(log).damagedSegments) {
      if (!segment.isRemoved && segment.damage[0]?.kind === 'derived') await rebuildDerived(log, segment)
    }
  }

  async #finish(): Promise<void> {
    const { log } = this.#partition
    if (this.#areEpochsWrong || !new LogRepair(log).areEpochsComplete) await rebuildEpochs(log)
    if (this.#report.reason !== '') await log.sync()
  }

  /** Throws Obstacle unless the repair may write `bytes`. An operator's command counts even if repairs are disabled. */
  async #requirePermit(bytes: number): Promise<void> {
    const isWanted = this.#parts.isEnabled() || this.expendable.ranges.length + this.chosenGuesses.length > 0
    if (!isWanted) throw new Obstacle('disabled', 'log.repair.enable is false')
    await requireSpace(this.#partition, bytes)
  }

  async #unlessBlocked<T>(step: () => Promise<T>): Promise<T | null> {
    try {
      return await step()
    } catch (error) {
      if (!(error instanceof Obstacle)) throw error
      this.#obstacle ??= error
      return null
    }
  }
}

function isPatchable({ isRemoved, needsRewrite, damage }: Segment): boolean {
  return !isRemoved && needsRewrite && damage[0]!.kind !== 'unexamined'
}
