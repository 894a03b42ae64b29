import type { BrokerHeartbeatResponse } from '#protocol/messages/broker-heartbeat.js'
import { isSameMove, PLANNED_MOVES_TAG, type PlannedMove } from '#protocol/ottla/planned-moves-tag.js'
import { isActiveBroker } from '../controller/cluster-view.js'
import type { Partition } from '../replication/partition/partition.js'
import type { ReplicaManager } from '../replication/replica-manager.js'
import type { Clock, Logger, Millis, Timer } from '../runtime/ports.js'
import { named } from '../runtime/text.js'
import { type Succession, successionOf } from './succession.js'

export interface PlannedHandOverParts {
  readonly clock: Clock
  readonly logger: Logger
  readonly replicas: Pick<ReplicaManager, 'nodeId' | 'image' | 'topics' | 'onlinePartitions'>
  /** Proposes an ISR without these followers. */
  readonly dropFollowers: (partition: Partition, ids: readonly number[]) => void
  readonly sendHeartbeat: () => void
}

/** The longest time for which writes are held for the followers, and then again for the controller. */
const HOLD_MS_MAX: Millis = 2000
/** After this time, it is enough that the successor has all records. Until then, the other followers may catch up. */
const ALL_FOLLOWERS_MS: Millis = 500
/** The interval between checks while clients wait, and otherwise. */
const CHECK_MS = { holding: 2, idle: 100 }

/**
 * The stages of a move that the controller has planned:
 *
 *   waiting --the successor fetches--> draining --it has all records--> offered --no news--> in doubt
 *                                         '--too slow--> given up
 *
 * Writes are held in `draining` and `offered`. From `offered` on, the controller may move the partition at any time.
 * If it stays silent, writes go on, but their acknowledgements wait for the followers. Each stage ends with the leader
 * epoch, or when the controller drops the move.
 */
type Stage = 'waiting' | 'draining' | 'given up' | 'offered' | 'in doubt'

interface MoveState {
  readonly move: PlannedMove
  readonly succession: Succession
  stage: Stage
  since: Millis
}

/**
 * Hands over the partitions of a healthy leader: those that the controller wants to move (see PlannedMoves), and all of
 * them before a shutdown. The leader holds new writes until its successor has every accepted record (see Succession).
 *
 * A shutdown needs only Kafka's protocol, so it also works under Kafka's controllers.
 */
export class PlannedHandOver {
  readonly #parts: PlannedHandOverParts
  readonly #states = new Map<Partition, MoveState>()
  /** The moves and the metadata offset of the latest heartbeat response. */
  #planned = new Map<Partition, PlannedMove>()
  #plannedAsOf = -1
  /** True from the start of a shutdown. The writes that are held from then on are never appended. */
  #isStopping = false
  #shutdown: { readonly since: Millis; readonly drained: PromiseWithResolvers<void> } | null = null
  #timer: Timer | null = null
  #isClosed = false

  constructor(parts: PlannedHandOverParts) {
    this.#parts = parts
  }

  /** Whether the controller may have moved the partition, while this broker takes writes again. */
  isInDoubt(partition: Partition): boolean {
    return this.#states.size > 0 && this.#states.get(partition)?.stage === 'in doubt'
  }

  /** Returns the moves that the controller may carry out, for the next heartbeat. */
  readyMoves(): PlannedMove[] {
    return [...this.#states.values()].filter(isOffered).map(({ move }) => move)
  }

  onHeartbeat(response: BrokerHeartbeatResponse): void {
    const { moves = [], metadataOffset = -1 } = PLANNED_MOVES_TAG.read(response) ?? {}
    this.#planned = new Map()
    this.#plannedAsOf = metadataOffset
    for (const move of moves) {
      const partition = this.#parts.replicas.topics.byId(move.topicId)?.hosted[move.partition]
      if (partition !== undefined) this.#planned.set(partition, move)
    }
    if (this.#planned.size + this.#states.size > 0) this.#check()
  }

  /** Call this for each new leadership. One that arrives during a shutdown must accept no records either. */
  onLeading(succession: Succession): void {
    if (this.#isStopping) succession.holdWrites('shutdown')
  }

  /**
   * Prepares a shutdown. Returns a promise that the successors have all accepted records, or have had their time.
   * Returns null if there is nothing to wait for.
   */
  drain(): Promise<void> | null {
    const { replicas, clock } = this.#parts
    if (![...(replicas.image?.cluster.brokers.keys() ?? [])].some(id => this.#couldLead(id))) return null
    this.#isStopping = true
    this.#shutdown = { since: clock.now(), drained: Promise.withResolvers<void>() }
    this.#check()
    return this.#shutdown?.drained.promise ?? null
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #couldLead(brokerId: number): boolean {
    const { nodeId, image } = this.#parts.replicas
    return brokerId !== nodeId && isActiveBroker(image!.cluster, brokerId)
  }

  #check(): void {
    if (this.#isClosed) return
    const { clock, sendHeartbeat } = this.#parts
    const now = clock.now()
    this.#updateStates(now)

    let hasOffered = false
    let isDraining = false
    for (const [partition, state] of this.#states) {
      const wasOffered = isOffered(state)
      this.#advance(partition, state, now)
      hasOffered ||= !wasOffered && isOffered(state)
      isDraining ||= state.stage === 'draining'
    }
    if (hasOffered) sendHeartbeat()
    this.#checkShutdown(now)

    this.#timer?.cancel()
    const isHolding = isDraining || this.#shutdown !== null
    if (!isHolding && this.#states.size + this.#planned.size === 0) return
    this.#timer = clock.at(now + (isHolding ? CHECK_MS.holding : CHECK_MS.idle), () => this.#check())
  }

  /** Forgets the moves that have ended, and begins the new ones. */
  #updateStates(now: Millis): void {
    for (const [partition, state] of this.#states) {
      if (!this.#hasEnded(partition, state)) continue
      this.#states.delete(partition)
      state.succession.release('move')
      if (state.stage === 'in doubt') partition.onConfirmed()
    }

    for (const [partition, move] of this.#planned) {
      // A move from a later epoch waits until the metadata has arrived.
      if (partition.leaderEpoch < move.leaderEpoch && !partition.isRemoved) continue
      const succession = partition.leaderEpoch === move.leaderEpoch ? successionOf(partition) : undefined
      if (succession === undefined) this.#planned.delete(partition)
      else if (!this.#states.has(partition))
        this.#states.set(partition, { move, succession, stage: 'waiting', since: now })
    }
  }

  #hasEnded(partition: Partition, state: MoveState): boolean {
    const { move } = state
    if (!partition.isLeader || partition.leaderEpoch !== move.leaderEpoch) return true
    if (isSameMove(move, this.#planned.get(partition))) return false
    if (!isOffered(state)) return true
    // The controller no longer lists a move that it has carried out, either. Only the metadata tells the difference.
    const { offset, topics } = this.#parts.replicas.image!
    return (
      offset >= this.#plannedAsOf &&
      topics.partitionById(move.topicId, move.partition)?.leaderEpoch === move.leaderEpoch
    )
  }

  #advance(partition: Partition, state: MoveState, now: Millis): void {
    const { move, succession } = state
    const enter = (stage: Stage): void => {
      state.stage = stage
      state.since = now
      if (stage === 'draining' || stage === 'offered') succession.holdWrites('move')
      else succession.release('move')
    }
    if (isOffered(state)) {
      if (state.stage === 'offered' && now - state.since >= HOLD_MS_MAX) enter('in doubt')
      return
    }

    const successor = partition.leader!.follower(move.successorId)
    if (successor === undefined) return
    const hasAll = succession.hasAll(partition, move.successorId)
    // Clients would wait in vain for a successor that does not fetch.
    const isWorthHolding = hasAll || (state.stage === 'waiting' && now - successor.lastFetchAt < HOLD_MS_MAX)
    if (state.stage !== 'draining' && isWorthHolding) enter('draining')
    if (state.stage !== 'draining') return

    // The other followers should have the records too, because the successor may stop right after its election.
    const heldMs = now - state.since
    const isComplete = partition.isr.every(id => succession.hasAll(partition, id))
    if (hasAll && (isComplete || heldMs >= ALL_FOLLOWERS_MS)) enter('offered')
    else if (heldMs >= HOLD_MS_MAX) enter('given up')
  }

  #checkShutdown(now: Millis): void {
    if (this.#shutdown === null) return
    const { replicas, logger } = this.#parts
    const heldMs = now - this.#shutdown.since
    const behind = [...replicas.onlinePartitions()].filter(partition => !this.#drainOne(partition, heldMs))
    if (behind.length > 0 && heldMs < HOLD_MS_MAX) return

    if (behind.length > 0) {
      logger.warn(
        { partitions: behind.length, names: named(behind.map(({ name }) => name)) },
        'stopping before the followers have all accepted records: this node sets aside what the new leaders lack, when it starts again',
      )
    }
    this.#shutdown.drained.resolve()
    this.#shutdown = null
  }

  /** Holds the writes of a partition for the shutdown. Returns whether the next leader has all accepted records. */
  #drainOne(partition: Partition, heldMs: Millis): boolean {
    const { leader, replicas } = partition
    if (leader === null || leader.isAlone) return true
    const succession = successionOf(partition)!
    succession.holdWrites('shutdown')

    // The controller elects an in-sync replica. Without one, it may elect an eligible or an unclean leader.
    const others = replicas.filter(id => this.#couldLead(id))
    const inSync = others.filter(id => leader.isr.mayHave(id))
    const lacking = (inSync.length > 0 ? inSync : others).filter(id => !succession.hasAll(partition, id))
    if (lacking.length === 0) return true
    if (heldMs < ALL_FOLLOWERS_MS || leader.isr.pending !== null || lacking.length >= inSync.length) return false

    // A slow follower must not win over one that has everything. Its place among the replicas does not rule that out,
    // because a reassignment may reorder them before the election. It rejoins the ISR under the new leader.
    this.#parts.dropFollowers(partition, lacking)
    return false
  }
}

function isOffered({ stage }: MoveState): boolean {
  return stage === 'offered' || stage === 'in doubt'
}
