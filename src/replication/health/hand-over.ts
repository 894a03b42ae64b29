import type { LogDirectory } from '#storage/directory/log-directory.js'
import { entryOf } from '../../base/lists.js'
import { isActiveBroker } from '../../controller/cluster-view.js'
import type { MetadataImage } from '../../metadata/image.js'
import { metadataAllows } from '../../metadata/metadata-version.js'
import type { Clock, Logger, Millis, Timer } from '../../runtime/ports.js'
import { expectDispensable } from '../move-invariants.js'
import type { Partition } from '../partition/partition.js'
import type { Repairs } from '../repair/repairs.js'
import { isMarkedLost, isNeededAsLeader, mayLeave, mustReturn, type ReplicaMetadata } from './hand-over-rules.js'
import type { ServingState, ServingStates } from './serving-states.js'

/** The operations on replicas and the requests to the controller that HandOver uses. */
export interface HandOverActions {
  /** Asks the controller to assign the replica to the LOST directory. Tells `done` whether that was accepted. */
  mark(partition: Partition, done: (isAccepted: boolean) => void): void
  /** Assigns the replica to its real directory. Calls back when the controller knows it. */
  unmark(partition: Partition, done: () => void): void
  /** Asks the controller to elect the preferred leaders. */
  elect(partitions: readonly Partition[]): void
  stopFetching(partition: Partition): void
  resumeFetching(partitions: readonly Partition[]): void
  /** Stops leading the partition, without waiting for the metadata to show its new leader. */
  resign(partition: Partition): void
  /** Starts or stops asking the controller to fence this broker. */
  withdraw(isWithdrawn: boolean): void
}

export interface HandOverParts {
  readonly nodeId: number
  readonly clock: Clock
  readonly logger: Logger
  readonly servingStates: ServingStates<LogDirectory>
  readonly image: () => MetadataImage | null
  readonly partitions: () => Iterable<Partition>
  /**
   * Tells which replicas are damaged. If the repair of a replica takes long, the replica leaves the ISR, as it would on
   * a stalled disk. The damaged replica still keeps fetching from the leader.
   */
  readonly repairs?: Pick<Repairs, 'damaged' | 'isDamaged' | 'isOut'>
  readonly actions: HandOverActions
}

/**
 * The stages of a replica that is handed over. In `leaving`, the broker reports the replica's directory to the
 * controller as LOST. In `returning`, it reports the real directory again, because the disk has recovered or the
 * partition needs this replica.
 *
 *   leaving --accepted--> away --recovered, or needed--> returning --confirmed--> back --in the ISR--> (forgotten)
 *      '-------------------refused-------------------------^
 */
type Stage = 'leaving' | 'away' | 'returning' | 'back'

interface HandOverState {
  stage: Stage
  /** The partition epoch at the last request to the controller. The request is repeated only in a new epoch. */
  askedInEpoch: number
  /** The time at which the controller accepted the hand-over. */
  leftAt: Millis
  /** True if the replica was the leader before the hand-over. If so, it asks to lead again afterwards. */
  hasLed: boolean
  isPaused: boolean
}

/** The interval between checks while a directory is not serving, or a replica is still handed over. */
const CHECK_MS: Millis = 200
/** How long a leader waits for new metadata after a hand-over before it stops leading anyway. */
const RESIGN_MS: Millis = 1000

/**
 * Lets other brokers take over the work of a replica that is damaged, or whose log directory is stalled. The replica
 * gets its work back when it is healthy again.
 *
 * It uses only Kafka's protocol. The broker reports a replica's directory as LOST (AssignReplicasToDirs), so the
 * controller removes the replica from the ISR and from leadership. Later the broker reports the real directory, the
 * replica rejoins the ISR, and ElectLeaders restores its leadership. Nothing is stored locally: a restarted broker
 * reports the real directories anyway.
 */
export class HandOver {
  readonly #parts: HandOverParts
  readonly #states = new Map<Partition, HandOverState>()
  /** The leader epoch of each partition that this broker stopped leading before the metadata showed the change. */
  readonly #resigned = new Map<Partition, number>()
  #isWithdrawn = false
  #timer: Timer | null = null
  #checkAt: Millis = Infinity
  #isClosed = false

  constructor(parts: HandOverParts) {
    this.#parts = parts
  }

  /** Whether this broker has handed partitions over to other leaders, but its own metadata may not show that yet. */
  get isMetadataOutdated(): boolean {
    return this.#resigned.size > 0 || (this.#isWithdrawn && this.#parts.servingStates.isMetadataStuck)
  }

  /** Whether the replica is handed over: its directory has been, or is being, reported to the controller as LOST. */
  isAway(partition: Partition): boolean {
    const stage = this.#states.get(partition)?.stage
    return stage === 'leaving' || stage === 'away'
  }

  /**
   * Whether the controller has committed that the replica is handed over, and is neither in sync nor eligible. Such a
   * replica cannot join the ISR or be elected until this broker takes it back.
   */
  isReleased(partition: Partition): boolean {
    const { nodeId } = this.#parts
    const state = this.#states.get(partition)
    const image = this.#parts.image()?.topics.partitionById(partition.topic.id, partition.index)
    if (image === undefined || state?.stage !== 'away' || image.partitionEpoch <= state.askedInEpoch) return false
    return isMarkedLost({ nodeId, image }) && !image.isr.includes(nodeId) && !image.elr.includes(nodeId)
  }

  isPaused(partition: Partition): boolean {
    return this.#states.get(partition)?.isPaused === true
  }

  /** Counts the replicas in a directory that are currently handed over to other brokers. */
  countIn(directory: LogDirectory, countsDamaged = true): number {
    let count = 0
    for (const [partition, { stage }] of this.#states) {
      if (!countsDamaged && this.#parts.repairs?.isDamaged(partition) === true) continue
      if (stage === 'away' && partition.directory === directory) count++
    }
    return count
  }

  /** Tracks a replica that was still handed over when the broker restarted, so that the broker takes it back. */
  adopt(partition: Partition): void {
    this.#states.set(partition, newState('away'))
    this.checkSoon()
  }

  /** Schedules an immediate check of all replicas. Call this when a directory has stalled or recovered. */
  checkSoon(): void {
    this.#checkBy(this.#parts.clock.now())
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #checkBy(at: Millis): void {
    if (this.#isClosed || at >= this.#checkAt) return
    this.#timer?.cancel()
    this.#checkAt = at
    this.#timer = this.#parts.clock.at(at, () => {
      this.#checkAt = Infinity
      this.#check()
    })
  }

  #check(): void {
    const { clock, servingStates } = this.#parts
    servingStates.update(clock.now())
    const image = this.#parts.image()
    const damaged = this.#parts.repairs?.damaged() ?? []
    if (image !== null && metadataAllows(image.features.metadataVersion, 'directoryAssignment'))
      this.#checkAll(image, damaged)
    if (servingStates.isChanging || this.#states.size + this.#resigned.size + damaged.length > 0)
      this.#checkBy(clock.now() + CHECK_MS)
  }

  #checkAll(metadata: MetadataImage, damaged: readonly Partition[]): void {
    const { nodeId, servingStates, actions, logger } = this.#parts
    for (const partition of this.#states.keys()) {
      if (isGone(partition)) this.#states.delete(partition)
    }
    for (const [partition, epoch] of this.#resigned) {
      if (partition.isRemoved || partition.leaderEpoch > epoch) this.#resigned.delete(partition)
    }
    const round: Round = { left: 0, returned: 0, staying: 0, electing: [], resuming: [] }
    for (const partition of servingStates.isAnyOut
      ? this.#parts.partitions()
      : new Set([...this.#states.keys(), ...damaged])) {
      const image = metadata.topics.partitionById(partition.topic.id, partition.index)
      if (image === undefined || !image.replicas.includes(nodeId)) continue
      const view = { nodeId, cluster: metadata.cluster, image, config: partition.config }
      if (!isGone(partition)) this.#checkOne(partition, view, round)
      if (this.#states.get(partition)?.stage !== 'away') round.staying++
    }
    if (round.resuming.length > 0) actions.resumeFetching(round.resuming)
    if (round.electing.length > 0) actions.elect(round.electing)
    const cause = servingStates.isAnyOut ? 'a stalled directory' : 'damage'
    if (round.left > 0) logger.warn({ replicas: round.left }, `handing over replicas because of ${cause}`)
    if (round.returned > 0) logger.info({ replicas: round.returned }, 'taking back replicas that were handed over')
    const hasOthers = [...metadata.cluster.brokers.keys()].some(
      id => id !== nodeId && isActiveBroker(metadata.cluster, id),
    )
    // Ask to be fenced only when all replicas are handed over, so that fencing cannot take a partition offline.
    this.#setWithdrawn(servingStates.cannotServe && round.staying === 0 && hasOthers, metadata)
  }

  #checkOne(partition: Partition, view: ReplicaMetadata, round: Round): void {
    const { servingStates, clock } = this.#parts
    const servingState = this.#servingStateOf(partition)
    const state = this.#states.get(partition)
    const { partitionEpoch, isr } = view.image
    const canLeave = servingState === 'out' && state?.askedInEpoch !== partitionEpoch
    const leaves = canLeave && mayLeave(view, servingStates.cannotServe)
    if (state === undefined || state.stage === 'back') {
      if (leaves) this.#leave(partition, view, round)
      else if (state !== undefined) this.#settle(partition, state, view, round)
    } else if (state.stage === 'away') {
      const isInMetadata = isMarkedLost(view) || partitionEpoch > state.askedInEpoch
      if (isInMetadata && mustReturn(view, servingState)) {
        round.returned++
        this.#return(partition, state)
      } else if (leaves && isMarkedLost(view) && isr.includes(view.nodeId)) {
        // Repeat the hand-over. A Kafka leader puts a fetching replica back in the ISR even if it is marked LOST.
        this.#leave(partition, view, round)
      } else if (partition.isLeader && clock.now() - state.leftAt >= RESIGN_MS) this.#resign(partition)
    }
    const isStalled = servingStates.of(partition.directory) === 'out'
    if (state !== undefined) this.#pause(partition, state, isStalled && isMarkedLost(view), round)
  }

  #servingStateOf(partition: Partition): ServingState {
    return this.#parts.repairs?.isOut(partition) === true ? 'out' : this.#parts.servingStates.of(partition.directory)
  }

  #leave(partition: Partition, { image, nodeId }: ReplicaMetadata, round: Round): void {
    expectDispensable(partition.name, nodeId, image)
    const state = entryOf(this.#states, partition, () => newState('back'))
    state.stage = 'leaving'
    state.askedInEpoch = image.partitionEpoch
    state.hasLed ||= image.leader === nodeId
    round.left++
    this.#parts.actions.mark(partition, isAccepted => {
      state.leftAt = this.#parts.clock.now()
      if (isAccepted) state.stage = 'away'
      else this.#return(partition, state)
      this.checkSoon()
    })
  }

  #return(partition: Partition, state: HandOverState): void {
    state.stage = 'returning'
    this.#parts.actions.unmark(partition, () => {
      state.stage = 'back'
    })
  }

  /** Finishes a hand-over after the replica's real directory has been reported again. */
  #settle(partition: Partition, state: HandOverState, view: ReplicaMetadata, round: Round): void {
    const { nodeId, image } = view
    if (isMarkedLost(view)) return
    if (isNeededAsLeader(view)) {
      // Report the real directory a second time to trigger an election. While the controller handled the first report,
      // it still saw this replica's directory as LOST, so it could not elect the replica.
      if (state.askedInEpoch !== image.partitionEpoch) this.#return(partition, state)
      state.askedInEpoch = image.partitionEpoch
      return
    }
    if (this.#servingStateOf(partition) !== 'in' || this.#parts.repairs?.isDamaged(partition) === true) return
    const wantsToLead = state.hasLed && image.replicas[0] === nodeId && image.leader !== nodeId
    if (wantsToLead && !image.isr.includes(nodeId)) return
    if (wantsToLead) round.electing.push(partition)
    this.#states.delete(partition)
  }

  #pause(partition: Partition, state: HandOverState, isPaused: boolean, round: Round): void {
    if (state.isPaused === isPaused) return
    state.isPaused = isPaused
    if (isPaused) this.#parts.actions.stopFetching(partition)
    else round.resuming.push(partition)
  }

  /** Stops leading a partition that the controller has given to another broker, without waiting for the metadata. */
  #resign(partition: Partition): void {
    this.#resigned.set(partition, partition.leaderEpoch)
    this.#parts.actions.resign(partition)
  }

  #setWithdrawn(isWithdrawn: boolean, { topics }: MetadataImage): void {
    if (isWithdrawn === this.#isWithdrawn) return
    this.#isWithdrawn = isWithdrawn
    const { logger, actions, nodeId, partitions } = this.#parts
    for (const partition of isWithdrawn ? partitions() : []) {
      const image = topics.partitionById(partition.topic.id, partition.index)
      if (image !== undefined && !this.isAway(partition)) expectDispensable(partition.name, nodeId, image)
    }
    if (isWithdrawn) logger.warn({}, 'this broker cannot serve with its stalled directories: asking to be fenced')
    actions.withdraw(isWithdrawn)
  }
}

/**
 * Whether a replica is removed or offline. We need not ask the controller to take an offline replica out of the ISR,
 * because the broker's heartbeats already report the failed log directory.
 */
function isGone({ isRemoved, isOffline }: Partition): boolean {
  return isRemoved || isOffline
}

function newState(stage: Stage): HandOverState {
  return { stage, askedInEpoch: -1, leftAt: Infinity, hasLed: false, isPaused: false }
}

/** The results of one pass over the replicas: counters, and the partitions to elect or resume afterwards. */
interface Round {
  left: number
  returned: number
  /** The number of replicas that are not handed over. */
  staying: number
  readonly electing: Partition[]
  readonly resuming: Partition[]
}
