import { isSameMove, type PlannedMove } from '#protocol/ottla/planned-moves-tag.js'
import type { MetadataDelta } from '../../metadata/delta.js'
import type { MetadataImage, PartitionImage, TopicImage } from '../../metadata/image.js'
import type { MetadataRecord } from '../../metadata/record.js'
import type { Millis } from '../../runtime/ports.js'
import type { Command, CommandResult, ControllerContext } from '../command.js'
import { registrationChange } from '../nodes/broker-changes.js'
import { type IntendedChange, partitionChanger } from './partition-changer.js'

/** A move is dropped if its leader is not ready within this time. A reassignment then plans it again. */
const MOVE_MS_MAX: Millis = 5000

interface WaitingMove {
  readonly move: PlannedMove
  readonly leaderId: number
  readonly change: Pick<IntendedChange, 'target' | 'election'>
  /** The only partition epoch in which the change is valid, if its target names replicas. Otherwise null. */
  readonly partitionEpoch: number | null
  readonly expiresAt: Millis
  isReady: boolean
}

/**
 * The leader moves that wait for a hand-over. A move is *planned* if it replaces a leader that could stay: by a
 * preferred election, or by the end of a reassignment. Only the leader knows if its successor has the acks=1 records.
 *
 *   controller                                        leader (src/health/planned-hand-over.ts)
 *   a command plans the move  --heartbeat response->  holds new writes, until the successor has all accepted records
 *   `task` writes the change  <-heartbeat-----------  is ready
 *
 * The controller cannot call a broker. So it writes a change of the broker's registration that changes nothing, and the
 * broker answers with a heartbeat. Moves are not stored: the next controller finds the reassignments in the metadata,
 * and clients repeat their elections.
 */
export class PlannedMoves {
  readonly #waiting = new Map<string, WaitingMove>()
  /** The brokers whose moves have changed, and which should send a heartbeat. */
  readonly #calledIds = new Set<number>()
  #dueAt: Millis = Infinity
  /** Whether a reassignment may lack only its move, although none is planned. */
  #mayMissMoves: boolean

  constructor(image: MetadataImage, now: Millis) {
    this.#mayMissMoves = !findLeavingLeaders(image).next().done
    if (this.#mayMissMoves) this.#dueAt = now
  }

  get deadline(): Millis {
    return this.#dueAt
  }

  /** Returns whether the leader has handed over to this successor. If it has not, plans the move. */
  admit(
    { now, nextOffset }: ControllerContext,
    place: Pick<PlannedMove, 'topicId' | 'partition' | 'successorId'>,
    { leader, leaderEpoch, partitionEpoch }: PartitionImage,
    change: WaitingMove['change'],
  ): boolean {
    const key = keyOf(place.topicId, place.partition)
    const known = this.#waiting.get(key)
    const isKnown = known?.move.leaderEpoch === leaderEpoch && known.move.successorId === place.successorId
    if (isKnown && known.isReady) return true

    // A repeated command keeps the move that the leader knows, and its time limit.
    const { move, expiresAt } = isKnown
      ? known
      : { move: { ...place, leaderEpoch, plannedAtOffset: nextOffset }, expiresAt: now + MOVE_MS_MAX }
    const validIn = change.target.replicas === undefined ? null : partitionEpoch
    this.#waiting.set(key, { move, leaderId: leader, change, partitionEpoch: validIn, expiresAt, isReady: false })
    if (!isKnown) this.#calledIds.add(leader)
    this.#dueAt = now
    return false
  }

  isWaiting(topicId: string, partitionId: number): boolean {
    return this.#waiting.has(keyOf(topicId, partitionId))
  }

  /** Takes note of the moves for which a leader is ready, and returns all moves that wait for it. */
  hear(leaderId: number, ready: readonly PlannedMove[], now: Millis): PlannedMove[] {
    for (const move of ready) {
      const waiting = this.#waiting.get(keyOf(move.topicId, move.partition))
      if (waiting?.leaderId !== leaderId || !isSameMove(move, waiting.move)) continue
      waiting.isReady = true
      this.#dueAt = now
    }
    return [...this.#waiting.values()].filter(waiting => waiting.leaderId === leaderId).map(({ move }) => move)
  }

  replayed({ topics }: MetadataDelta, now: Millis): void {
    if (topics.size > 0 && this.#waiting.size > 0) this.#dueAt = now
  }

  /** Carries out the moves that are ready, drops those that are outdated or late, and calls the leaders. */
  readonly task: Command<void> = context => {
    const { image, now } = context
    const change = partitionChanger(context)
    const records: MetadataRecord[] = []
    if (this.#mayMissMoves) return this.#planReassignments(context)

    for (const [key, waiting] of [...this.#waiting]) {
      const { move, partitionEpoch, isReady } = waiting
      const topic = image.topics.byId(move.topicId)
      const partition = topic?.partitions[move.partition]
      const isValid =
        partition?.leaderEpoch === move.leaderEpoch &&
        (partitionEpoch === null || partitionEpoch === partition.partitionEpoch)
      if (isValid && !isReady && now < waiting.expiresAt) continue

      const record = isValid && isReady ? change(topic!, move.partition, waiting.change) : null
      // The change has planned another move if its successor is no longer the same.
      if (this.#waiting.get(key) === waiting) this.#waiting.delete(key)
      if (record !== null) records.push(record)
      else {
        this.#calledIds.add(waiting.leaderId)
        this.#mayMissMoves = true
      }
    }

    for (const brokerId of this.#calledIds) {
      const broker = image.cluster.broker(brokerId)
      if (broker?.fenced === false) records.push(registrationChange(0, { brokerId, brokerEpoch: broker.epoch }))
    }
    this.#calledIds.clear()

    this.#dueAt = this.#mayMissMoves ? now : Infinity
    for (const { expiresAt } of this.#waiting.values()) this.#dueAt = Math.min(this.#dueAt, expiresAt)
    return { records, response: undefined }
  }

  /** Plans the moves that would complete reassignments. The task stays due, so that it calls their leaders next. */
  #planReassignments(context: ControllerContext): CommandResult<void> {
    this.#mayMissMoves = false
    const change = partitionChanger(context)
    const records = [...findLeavingLeaders(context.image)].flatMap(([topic, partitionId]) =>
      this.isWaiting(topic.id, partitionId)
        ? []
        : (change(topic, partitionId, { target: {}, election: 'online' }) ?? []),
    )
    return { records, response: undefined }
  }
}

/** A result of a request that is final only once the partition's planned move has ended. */
export interface AwaitedMove {
  readonly topicId: string
  readonly partitionId: number
  /** Corrects the result. The partition is undefined if its topic has been deleted. */
  settle(partition: PartitionImage | undefined): void
}

/** Delays the response of a command until its planned moves have ended. */
export function afterMoves<Response>(result: CommandResult<Response>, awaited: AwaitedMove[]): CommandResult<Response> {
  if (awaited.length === 0) return result
  const rest: Command<Response> = ({ moves, image }) => {
    const left = awaited.filter(({ topicId, partitionId, settle }) => {
      if (moves.isWaiting(topicId, partitionId)) return true
      settle(image.topics.partitionById(topicId, partitionId))
      return false
    })
    return afterMoves({ records: [], response: result.response }, left)
  }
  return { ...result, rest }
}

/** Lists the partitions that a reassignment takes away from their leaders. */
function* findLeavingLeaders({ topics }: MetadataImage): Generator<[TopicImage, number]> {
  for (const topic of topics.all()) {
    for (const [partitionId, { leader, removingReplicas }] of topic.partitions.entries()) {
      if (removingReplicas.includes(leader)) yield [topic, partitionId]
    }
  }
}

function keyOf(topicId: string, partitionId: number): string {
  return `${topicId}:${partitionId}`
}
