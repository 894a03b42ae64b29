import { AssertionError } from 'node:assert'
import type { OffsetRange, ScrubStatus } from '#protocol/ottla/scrub-tag.js'
import { LogRepair } from '#storage/integrity/log-repair.js'
import { lostBytesOf } from '#storage/integrity/lost-files.js'
import { LogError } from '#storage/log-error.js'
import type { Partition } from '../replication/partition/partition.js'
import { ignoreLogError } from '../replication/replication-error.js'
import type { Millis } from '../runtime/ports.js'
import { addRange, formatRanges } from './offset-ranges.js'
import { Remedies, type RemedyParts, type RepairReport } from './remedies.js'
import { type RepairEffect, type RepairEvent, RepairMachine, type ReplicaView, type Task } from './repair-machine.js'

export interface ReplicaRepairParts extends RemedyParts {
  /** Whether the controller has committed that this replica is neither in sync nor eligible, and cannot become so. */
  readonly isReleased: (partition: Partition) => boolean
  /** Whether the replica can be handed over, and its leader would then keep it out of the ISR. */
  readonly canHandOver: (partition: Partition) => boolean
  /** Drops a follower's log, and lets it fetch from the beginning. Throws LogError. */
  readonly refetch: (partition: Partition) => void
  /** Is called when damage is first confirmed. */
  readonly onFound: (partition: Partition) => void
}

/** Drives the RepairMachine of one replica, from the first report of possible damage until no damage is left. */
export class ReplicaRepair {
  readonly partition: Partition
  readonly remedies: Remedies
  readonly #machine: RepairMachine
  readonly #parts: ReplicaRepairParts
  /** The damage that was found so far, and what was done about it. */
  readonly #report: RepairReport

  constructor(partition: Partition, parts: ReplicaRepairParts) {
    this.partition = partition
    this.#parts = parts
    this.#machine = new RepairMachine(partition.log.integrity.hasDeletedKeys)
    const place = { topic: partition.topic.name, partition: partition.index }
    this.#report = { ...place, reason: '', ranges: [], sources: [], givenUp: [], timeMs: 0 }
    this.remedies = new Remedies(parts, partition, this.#report)
  }

  get deadline(): Millis {
    return this.#machine.deadline(this.#view())
  }

  get isConfirmed(): boolean {
    return this.#machine.foundAt !== Infinity
  }

  get isDone(): boolean {
    return this.#machine.isDone
  }

  get isOut(): boolean {
    return this.#machine.isOut(this.#view(), this.#parts.now())
  }

  retry(): void {
    this.#step({ type: 'retry' })
  }

  /** Returns false if the follower must go on appending, although it has missed tombstones. */
  noteMissedTombstones(): boolean {
    this.#report.reason ||= 'the leader has removed tombstones or markers that this replica missed'
    this.#step({ type: 'missed tombstones' })
    return this.#machine.hasMissedTombstones(this.#view())
  }

  /** Runs tasks until the machine waits or is done. */
  async attempt(): Promise<void> {
    const { partition } = this
    try {
      for (let task = this.#step({ type: 'attempt' }); task !== null;) {
        const obstacle = await this.remedies.run(task)
        task = this.#step({ type: 'ended', obstacle })
      }
    } catch (error) {
      if (error instanceof AssertionError) throw error
      const level = error instanceof LogError || partition.log.isClosed ? 'debug' : 'error'
      this.#parts.logger[level]({ err: error, partition: partition.name }, 'the repair of a replica was interrupted')
      this.#step({ type: 'interrupted' })
    }
  }

  /** Performs the effects of an event, and returns the task that must run next. */
  #step(event: RepairEvent): Task | null {
    const view = this.#view()
    const effects = this.#machine.step(event, view, this.#parts.now())
    const isBlocked = !this.isDone && (this.#machine.outcome(view)?.obstacle?.kind ?? 'source') !== 'source'
    this.partition.noteDamage(this.#machine.isBeyondRepair, isBlocked)
    this.#noteRanges(view.ranges)
    ignoreLogError(() => new LogRepair(this.partition.log).noteDeletedKeys(this.#machine.isOvertaken))
    return effects.map(effect => this.#perform(effect, view)).at(-1) ?? null
  }

  #perform(effect: RepairEffect, { ranges }: ReplicaView): Task | null {
    const { logger, onFound, refetch } = this.#parts
    const { partition } = this
    const fields = { partition: partition.name }
    switch (effect.type) {
      case 'found':
        this.#report.reason = this.#reason
        logger.warn({ ...fields, ranges: formatRanges(ranges), reason: this.#reason }, 'found damage in a replica')
        onFound(partition)
        return null
      case 'drop':
        this.#report.sources = [partition.leaderId]
        refetch(partition)
        if (effect.hasMissedTombstones)
          logger.info(fields, 'fetching a log again: its leader has removed tombstones that it missed')
        return null
      case 'waits':
        logger.warn(fields, `the repair of a replica waits, because ${effect.obstacle.message}`)
        return null
      case 'keeps deleted keys':
        logger.warn(fields, `a follower has missed tombstones, so it may keep deleted keys: ${effect.obstacle.message}`)
        return null
      case 'lost': {
        const command = `ottla cluster give-up-damaged --topic ${partition.topic.name} --partition ${partition.index}`
        const remedy = `Restore the file while the node is stopped, or drop these offsets with \`${command}\``
        const text = `no replica has these records intact. ${remedy}`
        logger.error({ ...fields, ranges: effect.ranges, reason: this.#explain(ranges) }, text)
        return null
      }
      default:
        return effect
    }
  }

  #view(): ReplicaView {
    const { nodeId, isEnabled, isReleased, canHandOver, lagOf } = this.#parts
    const { partition } = this
    const { log, isr, config, replicas } = partition
    const files = new LogRepair(log)
    const { damagedSegments, isCompacting } = files
    const ranges: OffsetRange[] = []
    for (const segment of damagedSegments) {
      for (const { fromOffset, toOffset } of segment.damage) {
        const end = Math.min(toOffset, files.endOffsetOf(segment))
        addRange(ranges, { fromOffset: Math.max(fromOffset, log.logStartOffset), toOffset: end })
      }
    }

    const othersInSync = isr.filter(id => id !== nodeId)
    const isDispensable = othersInSync.length >= Math.min(config.minInsyncReplicas, replicas.length)
    const outside = partition.isLeaderAccounting && isReleased(partition) ? 'released' : 'out of sync'
    const worst = damagedSegments.some(({ needsRewrite }) => needsRewrite) ? 'batches' : 'derived'
    return {
      isEnabled: isEnabled(),
      damage: damagedSegments.length === 0 ? 'none' : worst,
      ranges,
      isSuspected: this.remedies.suspects.size > 0 || log.integrity.isDoubted,
      isCompacting,
      needsCompaction: config.cleanupPolicy.compact && lostBytesOf(log) === 0,
      logEndOffset: log.logEndOffset,
      highWatermark: partition.highWatermark,
      leaderEpoch: partition.leaderEpoch,
      role: partition.isLeader ? 'leader' : isr.includes(nodeId) ? 'in sync' : outside,
      hasLeader: partition.leaderId >= 0,
      lag: lagOf(partition),
      othersInSync,
      isDispensable,
      canBeReleased: isDispensable && canHandOver(partition),
    }
  }

  get #reason(): string {
    return new LogRepair(this.partition.log).damagedSegments[0]?.damage[0]?.reason ?? this.#report.reason
  }

  /** Returns the reason, and tells if the operator need not give up these offsets. */
  #explain([first]: readonly OffsetRange[]): string {
    const { isTiered, highestRemoteOffset } = this.partition.log
    if (!isTiered || first === undefined || first.fromOffset > highestRemoteOffset) return this.#reason
    return `${this.#reason}. The object store has a copy: to read from there, lower local.retention.bytes for a while`
  }

  /** Adds offsets to those that the report names as damaged. Unexamined segments would add too many. */
  #noteRanges(ranges: readonly OffsetRange[]): void {
    const { damagedSegments } = new LogRepair(this.partition.log)
    const isExact = damagedSegments.every(({ damage }) => damage[0]!.kind !== 'unexamined')
    if (!isExact || !this.isConfirmed) return
    const known = [...this.#report.ranges, ...ranges].sort((left, right) => left.fromOffset - right.fromOffset)
    this.#report.ranges = []
    for (const range of known) addRange(this.#report.ranges, range)
  }

  /** Describes the damage for the status of the broker. Returns null while there is only a suspicion. */
  describe(): ScrubStatus['damaged'][number] | null {
    const view = this.#view()
    const outcome = this.#machine.outcome(view)
    const obstacle = outcome?.obstacle?.message ?? ''
    if (!this.isConfirmed && obstacle === '' && view.damage === 'none') return null
    const missing = outcome?.findings.missing ?? []
    const unreachable = missing.length > 0 ? [...outcome!.findings.unreachable] : []
    const { topic, partition } = this.#report
    const reason = this.#explain(missing)
    return { topic, partition, reason, ranges: [...view.ranges], missing, unreachable, obstacle }
  }

  /** Logs the end of the repair, and returns its report. Returns null if nothing was damaged. */
  finish(): RepairReport | null {
    if (!this.isConfirmed) return null
    const { ranges, sources, givenUp } = this.#report
    const isDeleted = (ranges.at(-1)?.toOffset ?? Infinity) <= this.partition.log.localStartOffset
    if (isDeleted && sources.length + givenUp.length === 0)
      this.#report.reason += '; the segment has left the local log'
    const { reason } = this.#report
    const fields = { partition: this.partition.name, ranges: formatRanges(ranges), reason, sources }
    const tookMs = Math.round(this.#parts.now() - this.#machine.foundAt)
    const lost = givenUp.length > 0 && { givenUp: formatRanges(givenUp) }
    this.#parts.logger.warn({ ...fields, ...lost, tookMs }, 'repaired a replica')
    return { ...this.#report, timeMs: this.#parts.wallTime() }
  }
}
