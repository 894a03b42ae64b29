import { rebuildDerived } from '#storage/integrity/derived.js'
import type { Millis } from '../../runtime/ports.js'
import type { Partition } from '../partition/partition.js'
import { copyLog, verifyLeader } from './log-replacement.js'
import { settleDoubt } from './lost-record.js'
import { countLostBytes, Obstacle, requireSpace } from './obstacles.js'
import { addRange, formatRanges } from './offset-ranges.js'
import { RepairRound, type RoundParts } from './repair-round.js'
import type { OffsetRange, ScrubStatus } from './scrub-tag.js'
import { Findings, type PatchOptions } from './segment-patch.js'

export interface ReplicaRepairParts extends RoundParts {
  readonly now: () => Millis
  /** Whether the controller has committed that this replica is neither in sync nor eligible, and cannot become so. */
  readonly isReleased: (partition: Partition) => boolean
  /** The number of committed records that a follower lacks; -1 until its leader has confirmed that their logs match. */
  readonly lagOf: (partition: Partition) => number
  /** Drops a follower's log, and lets it fetch from the beginning. Throws LogError. */
  readonly refetch: (partition: Partition) => void
}

export type RepairReport = ScrubStatus['repairs'][number]

/** How many times a repair reads a damaged segment again, once per retry. The disk's read error may be transient. */
const REEXAMINATIONS = 3
/** The minimum time between two examinations of a suspected segment, so that false alarms cannot keep the disk busy. */
const EXAMINE_PAUSE_MS: Millis = 2000
/** If a refetch cannot begin within this time, the operator is told why. */
const RELEASE_MS_MAX: Millis = 30_000
/** If the leader's log is too large for our disk, the leader reads it again only after this time. */
const REMEASURE_MS: Millis = 3_600_000
const COPY_ATTEMPTS_MAX = 3

/**
 * The repair of one replica, from the first report of possible damage until no damage is left. Each attempt checks the
 * reported segments, replaces the damaged ones, and then rebuilds damaged derived files, such as indexes.
 */
export class ReplicaRepair {
  readonly partition: Partition
  /** The base offsets of the segments to examine. */
  readonly suspects = new Set<number>()
  /** The offsets that an operator allows us to drop, and the replicas whose answers we need not wait for. */
  expendable: PatchOptions['expendable'] = { ranges: [], unreachable: [] }
  /** The result of the last complete attempt. */
  findings = new Findings()
  /** When damage was confirmed; Infinity while there are only suspicions. */
  foundAt: Millis = Infinity
  attempts = 0
  readonly #parts: ReplicaRepairParts
  /** The damage that was found so far, and what was done about it. */
  readonly #report: RepairReport
  readonly #beganAt: Millis
  /** Where this follower was when its leader showed that it has missed tombstones. */
  #outdatedAt: { readonly leaderEpoch: number; readonly logEndOffset: number } | null = null
  /** By how much the leader's log was larger than ours, when it was last measured. */
  readonly #growth = { bytes: 0, at: -Infinity }
  /**
   * The stage of a refetch. It is `overtaken` if the leader has purged tombstones before the refetch reached them.
   * Starting again would never end, so the replica catches up, and then copies the leader's log once at full speed.
   */
  #refetchStage: 'none' | 'fetching' | 'overtaken' = 'none'
  #copyAttempts = 0
  #loggedMissing = ''
  #loggedObstacle: Obstacle['kind'] | null = null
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

  /** Whether this follower has missed tombstones. That is known only until its leader or its log end changes. */
  get isOutdated(): boolean {
    const { leaderEpoch, log } = this.partition
    return this.#outdatedAt?.leaderEpoch === leaderEpoch && this.#outdatedAt.logEndOffset === log.logEndOffset
  }

  get isRefetching(): boolean {
    return this.#refetchStage !== 'none'
  }

  noteOutdated(): void {
    if (this.isRefetching) {
      this.#refetchStage = 'overtaken'
      return
    }
    const { leaderEpoch, log } = this.partition
    this.#outdatedAt = { leaderEpoch, logEndOffset: log.logEndOffset }
    this.#report.reason ||= 'the leader has removed tombstones or markers that this replica missed'
    this.renew()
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
    if (this.isOutdated && !(await this.#dropOutdated())) return false
    // End a refetch here too. Otherwise new damage that has to wait would keep the replica out of the ISR.
    if (this.#refetchStage === 'fetching') await this.#finishRefetch()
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
    if (this.isRefetching && !(await this.#finishRefetch())) return false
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
    this.#parts.logger.warn(fields, 'found damage in a replica')
    onFound()
  }

  /** Refetches the log of a follower that has missed tombstones. Resolves with whether the old log is gone. */
  async #dropOutdated(): Promise<boolean> {
    const { nodeId, logger, isEnabled } = this.#parts
    const { partition } = this
    // The leader purges only committed records, and this follower lacks one. So no hand-over is needed: the follower
    // cannot join the ISR or be eligible.
    const mayDrop = () => this.isOutdated && !partition.isr.includes(nodeId)
    if (!isEnabled()) return true
    const isDropped = await this.#refetch(mayDrop, this.findings)
    this.#answered = this.#attempted
    if (!isDropped) return false
    logger.info({ partition: partition.name }, 'fetching a log again: its leader has removed tombstones that it missed')
    return true
  }

  /** Drops the log once the leader has verified its own, provided that `mayDrop` holds before and after that. */
  async #refetch(mayDrop: () => boolean, findings: Findings): Promise<boolean> {
    const { partition } = this
    const { lagOf, refetch, isEnabled } = this.#parts
    // Wait until the leader has answered a fetch. By then, we have set aside any records that the leader lacks.
    const isReady = () => mayDrop() && lagOf(partition) >= 0 && isEnabled()
    findings.obstacle = null
    try {
      if (partition.leaderId < 0) throw new Obstacle('source', 'the partition has no leader')
      if (!isReady() && this.#parts.now() - this.foundAt > RELEASE_MS_MAX) {
        throw new Obstacle('source', 'the replica cannot leave the ISR, or cannot reach its leader')
      }
      if (!isReady() || !(await this.#verifyLeader()) || !isReady()) return false
    } catch (error) {
      if (!(error instanceof Obstacle)) throw error
      findings.obstacle = error
      this.#logObstacle(error)
      return false
    }

    this.#refetchStage = 'fetching'
    this.#report.sources = [partition.leaderId]
    this.#outdatedAt = null
    findings.missing.length = 0
    refetch(partition)
    return true
  }

  /** Lets the leader verify its log, and checks that it fits on our disk. Resolves with false if the leader changes. */
  async #verifyLeader(): Promise<boolean> {
    const { partition } = this
    const { log, leaderEpoch } = partition
    const growth = this.#growth
    const knownBytes = this.#parts.now() - growth.at < REMEASURE_MS ? growth.bytes : 0
    await requireSpace(partition, Math.max(knownBytes, countLostBytes(partition)))

    growth.bytes = await verifyLeader(this.#parts, partition)
    growth.at = this.#parts.now()
    await requireSpace(partition, growth.bytes)
    await log.prepareEpochs()
    return partition.log === log && partition.leaderEpoch === leaderEpoch && !log.isClosed
  }

  /** Resolves with whether the refetch is over: the replica has caught up, or has nobody to fetch from. */
  async #finishRefetch(): Promise<boolean> {
    const { partition } = this
    if (this.#parts.lagOf(partition) !== 0 && !partition.isLeader && partition.leaderId >= 0) return false
    try {
      if (this.#refetchStage === 'overtaken') await this.#removeDeletedKeys()
    } catch (error) {
      if (!(error instanceof Obstacle)) throw error
      if (partition.log.state.isCompacting || ++this.#copyAttempts < COPY_ATTEMPTS_MAX) return false
      const text = `a follower has missed tombstones, so it may keep deleted keys: ${error.message}`
      this.#parts.logger.warn({ partition: partition.name }, text)
    }
    this.#refetchStage = 'none'
    return true
  }

  async #removeDeletedKeys(): Promise<void> {
    const { nodeId, wallTime } = this.#parts
    const { log, leaderId, isr } = this.partition
    const source = [leaderId, ...isr].find(id => id >= 0 && id !== nodeId)
    if (source === undefined) throw new Obstacle('source', 'no other replica is in sync')
    await log.prepare()
    if (log.isClosed) throw log.state.closedError()
    if (log.state.integrity.purgedBelow > log.activeBaseOffset) log.roll(wallTime())
    if (log.segmentCount === 1) return
    await copyLog(this.#parts, this.partition, source, { kind: 'precaution', reason: this.reason, timeMs: wallTime() })
    await rebuildDerived(log, log.state.segments[0]!)
  }

  /** Whether the repair waits for the controller or for ordinary replication, which it must poll. */
  get isUnderWay(): boolean {
    return this.isRefetching || (this.findings.wholeLogFrom !== null && this.findings.obstacle === null)
  }

  async #replaceSegments(): Promise<void> {
    const { partition } = this
    const round = new RepairRound(this.#parts, partition, this.expendable, this.#report)
    const { findings } = round
    const next = await round.run().finally(() => {
      this.#areEpochsWrong ||= findings.areEpochsWrong
    })
    if (next === 'refetch')
      await this.#refetch(() => partition.isLeaderAccounting && this.#parts.isReleased(partition), findings)
    if (findings.obstacle !== null) this.#logObstacle(findings.obstacle)

    const [first] = findings.missing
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

  #logObstacle({ kind, message }: Obstacle): void {
    if (kind === this.#loggedObstacle) return
    this.#loggedObstacle = kind
    this.#parts.logger.warn({ partition: this.partition.name }, `the repair of a replica waits, because ${message}`)
  }

  /** Logs the end of the repair, and returns its report. Returns null if nothing was damaged. */
  finish(): RepairReport | null {
    this.partition.isBeyondRepair = false
    if (this.foundAt === Infinity) return null
    const { reason, ranges, sources, givenUp } = this.#report
    const fields = { partition: this.partition.name, ranges: formatRanges(ranges), reason, sources }
    const tookMs = Math.round(this.#parts.now() - this.foundAt)
    const lost = givenUp.length > 0 && { givenUp: formatRanges(givenUp) }
    this.#parts.logger.warn({ ...fields, ...lost, tookMs }, 'repaired a replica')
    return { ...this.#report, timeMs: this.#parts.wallTime() }
  }
}
