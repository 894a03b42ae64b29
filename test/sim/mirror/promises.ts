import { mirrorTopicOf } from '#src/kafka-client/admin/mirror-marks.js'
import { nameOf, type TopicPartition } from '#src/kafka-client/partitions.js'
import type { Promotion } from '#src/tools/mirror/types.js'
import type { ProblemKind } from '#src/tools/transfer/report.js'
import { findBatch, findMarkers } from '../backup/batches.js'
import { findSilentlyHidden, isMissingReported, isReported } from '../backup/problems.js'
import { OFFSETS_TOPIC, SHARE_TOPIC } from '../backup/source/cluster.js'
import type { SourceLog, Transaction } from '../backup/source/log.js'
import { Violation } from '../checkers/history.js'
import { expectCauses } from './causes.js'
import type { EXCUSES } from './coverage.js'
import type { Source } from './source.js'
import { MIRROR_NAME, type MirrorWorld } from './world.js'

/**
 * What a promotion has promised. A problem that it reports excuses only its own subject, and only if the model has a
 * cause for it. Each kind of excuse is counted once in a run.
 */
export class Promises {
  /** The target has all that the source had before this time. */
  readonly timeMs: number
  readonly isCaughtUp: boolean
  readonly #world: MirrorWorld
  readonly #source: Source
  readonly #told: Promotion
  /** A planned promotion must be complete and exact, whatever it says. */
  readonly #isPlanned: boolean

  constructor(world: MirrorWorld, source: Source, told: Promotion, startedMs: number) {
    this.#world = world
    this.#source = source
    this.#told = told
    this.#isPlanned = world.mirrorPlan.ending === 'planned'
    this.timeMs = this.#isPlanned || told.isCaughtUp ? startedMs : (told.checkpointMs ?? 0)
    this.isCaughtUp = told.isCaughtUp
    for (const { kind } of told.missing) world.target.coverage.count(`problem: ${kind}`)
    if (told.abortedTransactions > 0) world.count('promotion: transactions aborted')
    if (told.isCaughtUp) world.count('promotion: caught up')
  }

  /**
   * Checks the report of the command that promotes the mirror. Each problem and uncertainty in the report must have a
   * cause in the simulation. The report must also mention the topics and groups that the source's ACLs hide.
   */
  expectHonest(): void {
    const { cluster } = this.#source
    const { missing, unprovenProducers, hasExactOffsets, checkpointMs } = this.#told
    // With --group-offsets, it is not reported as a problem that a group's committed offset is higher in the target
    // than in the source. We still check that something in the simulation has caused the difference.
    const ahead = this.#told.groupsAhead.map(one => ({ ...one, kind: 'group-ahead' as const, text: one.group }))
    expectCauses(this.#world, this.#source, [...missing, ...ahead], checkpointMs ?? Infinity)
    if (checkpointMs === null) return

    const idle = unprovenProducers.find(id => !cluster.hadTransaction(checkpointMs, id))
    if (idle !== undefined) throw new Violation(`each problem has a cause: the idle producer ${idle} is unproven`)
    const hidesOffsets = !cluster.showsInternalTopics || cluster.access.value.groups !== null
    if (!hasExactOffsets && !hidesOffsets && !cluster.hadTransaction(checkpointMs))
      throw new Violation('each problem has a cause: the offsets are said to be inexact')

    const existing = [...cluster.names].filter(([, timeline]) => !timeline.since(checkpointMs).includes(null))
    const topics = existing.map(([name]) => name).filter(name => !this.#world.mirrorPlan.excluded.includes(name))
    const wrong = findSilentlyHidden(cluster, missing, { topics, hasGroups: true })
    if (wrong !== undefined) throw new Violation(`what a copy lacks is reported: ${wrong}`)
  }

  /**
   * Checks that the promote command has reported this offset, which the target lacks because the source has lost or
   * deleted the record.
   */
  expectReported(kind: 'records-missing' | 'records-deleted', log: SourceLog, offset: number): void {
    this.#world.count(kind === 'records-missing' ? 'check: missing record reported' : 'check: deleted record reported')
    const problems = this.#told.missing
    if (kind === 'records-missing' ? isMissingReported(problems, log, offset) : isReported(problems, kind, log, offset))
      return
    throw new Violation(
      `what a copy lacks is reported: offset ${offset} of ${log.name} is no problem of the kind ${kind}`,
    )
  }

  get isStateDamaged(): boolean {
    const isDamaged = [0, 1].some(partition => this.#world.isDamaged(`${mirrorTopicOf(MIRROR_NAME)}-${partition}`))
    return this.#excuse("excused: a disaster has hit the mirror's state", isDamaged)
  }

  get hasGroups(): boolean {
    // A promotion commits all offsets again, so only a later disaster excuses anything.
    const isLost = (topic: string) => (this.#world.lostAtMs.get(`${topic}-0`) ?? 0) > this.#world.confirmedMs
    return !this.#excuse('excused: a disaster has hit the groups', [OFFSETS_TOPIC, SHARE_TOPIC].some(isLost))
  }

  /**
   * Returns whether a partition is exempt from the checks because the target has lost some of its records. If the loss
   * happened before the operator confirmed the promote command, that command must also have reported the loss.
   */
  isDamaged(one: TopicPartition): boolean {
    const world = this.#world
    const isLate = (world.lostAtMs.get(nameOf(one)) ?? 0) > world.confirmedMs
    const isTold = this.#says('records-lost-in-target', one) || this.isStateDamaged
    return this.#excuse('excused: a disaster has hit a copy', world.isDamaged(nameOf(one)) && (isLate || isTold))
  }

  /**
   * Returns whether a record is gone from both clusters: the target lost the record or its transaction's marker, and
   * the source deleted it before the mirror could copy it again. This counts only if the promote command has reported
   * the deletion.
   */
  isLostOnBothSides(log: SourceLog, offset: number): boolean {
    const marker = findMarkers(log.branch.value).get(findBatch(log.branch.value, offset)!)
    const isTold = [offset, marker?.baseOffset ?? offset].some(one =>
      isReported(this.#told.missing, 'records-deleted', log, one),
    )
    return this.#excuse('excused: a disaster has hit a copy', isTold && this.#world.lostAtMs.has(log.name))
  }

  isStopped(one: TopicPartition): boolean {
    const isTold = this.#says('partition-stopped', one) || this.#says('topic-left-out', one)
    return this.#excuse('excused: a partition was stopped', isTold && this.#source.mayStop(one))
  }

  isUnfinished(one: TopicPartition): boolean {
    const isAccepted = this.#world.acceptsUnfinished && (!this.#isPlanned || this.#source.mayStop(one))
    const isTold = this.#says('topic-unfinished', one)
    return this.#excuse('excused: a first copy was unfinished', isTold && (isAccepted || this.wasDeleted(one.topic)))
  }

  wasDeleted(topic: string): boolean {
    return this.#excuse(
      'excused: a deleted copy was not made again',
      !this.#isPlanned && this.#world.deletedAtMs.has(topic),
    )
  }

  mayLackTombstones(log: SourceLog): boolean {
    const isTold = this.#says('unproven-tombstones', log)
    return this.#excuse('excused: a tombstone was missed', isTold && this.#source.dropsTombstones(log.topic))
  }

  /**
   * Returns whether the target is allowed to lack values that compaction has just removed from the source. This is
   * allowed only after an unplanned failover that has warned of possibly missing values. The mirror can only warn,
   * because an offset gap may come from either compaction or a transaction.
   */
  mayLackValues(log: SourceLog): boolean {
    const hasCause = !this.#isPlanned && log.cleanedMs >= this.timeMs
    return this.#excuse('excused: a value is unproven', hasCause && this.#says('unproven-values', log))
  }

  maySplit({ producerId }: Transaction): boolean {
    return this.#excuse(
      'excused: a producer is unproven',
      !this.#isPlanned && this.#told.unprovenProducers.includes(producerId),
    )
  }

  /** Whether the command has ended with status 0. */
  get isComplete(): boolean {
    return this.#told.missing.length + this.#told.unprovenProducers.length === 0
  }

  /** Otherwise the user was told that a pipeline may process some records twice. */
  isExact(transaction: Transaction): boolean {
    const isInexact = !this.#isPlanned && !this.#told.hasExactOffsets && !this.isComplete
    return !this.#excuse('excused: offsets are not exact', isInexact) && !this.maySplit(transaction)
  }

  /** The promotion has told where the records of the source end, and where those of the target may begin. */
  expectEnd(one: TopicPartition, copiedEnd: number, localStart: number): void {
    const { endOffset = 0 } = this.#told.ends.find(other => nameOf(other) === nameOf(one)) ?? {}
    if (endOffset >= copiedEnd && endOffset <= localStart) return
    throw new Violation(
      `nothing is written after a promotion: the copy of ${nameOf(one)} ends at ${copiedEnd}, not ${endOffset}`,
    )
  }

  #says(kind: ProblemKind, { topic, partition }: TopicPartition): boolean {
    return isReported(this.#told.missing, kind, { topic, partition })
  }

  #excuse(excuse: (typeof EXCUSES)[number], applies: boolean): boolean {
    if (applies && !this.#world.target.coverage.counts.has(excuse)) this.#world.target.coverage.count(excuse)
    return applies
  }
}
