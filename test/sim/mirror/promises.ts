import { mirrorTopicOf } from '#src/kafka-client/admin/mirror-marks.js'
import { nameOf, type TopicPartition } from '#src/kafka-client/partitions.js'
import type { Promotion } from '#src/tools/mirror/types.js'
import { OFFSETS_TOPIC, SHARE_TOPIC } from '../backup/source/cluster.js'
import type { SourceLog, Transaction } from '../backup/source/log.js'
import { Violation } from '../checkers/history.js'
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
    if (told.abortedTransactions > 0) world.count('promotion: transactions aborted')
    if (told.isCaughtUp) world.count('promotion: caught up')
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

  isDamaged(partition: string): boolean {
    return this.#excuse('excused: a disaster has hit a copy', this.#world.isDamaged(partition))
  }

  isStopped(one: TopicPartition): boolean {
    const isTold = this.#says(`${nameOf(one)} was stopped`) || this.#says(`Topic '${one.topic}' may lack records`)
    return this.#excuse('excused: a partition was stopped', isTold && this.#source.mayStop(one))
  }

  isUnfinished(one: TopicPartition): boolean {
    const isTold = this.#says(`The first copy of topic '${one.topic}' is unfinished`)
    const isAccepted = this.#world.acceptsUnfinished && (!this.#isPlanned || this.#source.mayStop(one))
    return this.#excuse('excused: a first copy was unfinished', isTold && (isAccepted || this.wasDeleted(one.topic)))
  }

  wasDeleted(topic: string): boolean {
    return this.#excuse(
      'excused: a deleted copy was not made again',
      !this.#isPlanned && this.#world.deletedAtMs.has(topic),
    )
  }

  mayLackTombstones({ name, topic }: SourceLog): boolean {
    const isTold = this.#says(`${name} may lack tombstones`)
    return this.#excuse('excused: a tombstone was missed', isTold && this.#source.dropsTombstones(topic))
  }

  maySplit({ producerId }: Transaction): boolean {
    return this.#excuse(
      'excused: a producer is unproven',
      !this.#isPlanned && this.#told.unprovenProducers.includes(producerId),
    )
  }

  /** Otherwise the user was told that a pipeline may process some records twice. */
  isExact(transaction: Transaction): boolean {
    const isInexact = !this.#isPlanned && !this.#told.hasExactOffsets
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

  #says(beginning: string): boolean {
    return this.#told.missing.some(sentence => sentence.startsWith(beginning))
  }

  #excuse(excuse: (typeof EXCUSES)[number], applies: boolean): boolean {
    if (applies && !this.#world.target.coverage.counts.has(excuse)) this.#world.target.coverage.count(excuse)
    return applies
  }
}
