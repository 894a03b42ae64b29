import type { LogDirectory } from '#storage/directory/log-directory.js'
import { entryOf } from '../base/lists.js'
import { isActiveBroker } from '../controller/cluster-view.js'
import type { MetadataImage } from '../metadata/image.js'
import { metadataAllows } from '../metadata/metadata-version.js'
import { expectDispensable } from '../replication/partition/move-invariants.js'
import type { Partition } from '../replication/partition/partition.js'
import type { Clock, Logger, Millis, Timer } from '../runtime/ports.js'
import {
  hasEnoughOthers,
  isMarkedLost,
  isNeededAsLeader,
  mayLeave,
  mustReturn,
  type ReplicaMetadata,
} from './hand-over-rules.js'
import type { ServingState, ServingStates } from './serving-states.js'
import { type Succession, successionOf } from './succession.js'

/** The operations on replicas and the requests to the controller that HandOver uses. */
export interface HandOverActions {
  /** Asks the controller to assign the replica to the LOST directory. Tells `done` whether that was accepted. */
  mark(partition: Partition, done: (isAccepted: boolean) => void): void
  /** Assigns the replica to its real directory. Calls back when the controller knows it. */
  unmark(partition: Partition, done: () => void): void
  stopFetching(partition: Partition): void
  resumeFetching(partitions: readonly Partition[]): void
  /** Stops leading the partition, without waiting for the metadata to show its new leader. */
  resign(partition: Partition): void
  /** Starts or stops asking the controller to fence this broker. */
  withdraw(isWithdrawn: boolean): void
}

/**
 * What health needs to know of the repair. If a repair takes long, its replica leaves the ISR, as it would on a stalled
 * disk. But it keeps fetching from the leader.
 */
export interface DamagedReplicas {
  /** Returns the replicas with confirmed damage. */
  damaged(): Partition[]
  isDamaged(partition: Partition): boolean
  /** Whether a damaged replica should leave the ISR, and with it any leadership. */
  isOut(partition: Partition): boolean
  /** Whether uncommitted records are damaged. Followers cannot copy past them, so they would never catch up. */
  blocksFollowers(partition: Partition): boolean
}

export interface HandOverParts {
  readonly nodeId: number
  readonly clock: Clock
  readonly logger: Logger
  readonly servingStates: ServingStates<LogDirectory>
  readonly image: () => MetadataImage | null
  readonly partitions: () => Iterable<Partition>
  readonly repairs: DamagedReplicas
  readonly isPeerWell: (brokerId: number) => boolean
  readonly actions: HandOverActions
}

/**
 * The stages of a replica that is handed over. In `leaving`, the broker reports the replica's directory to the
 * controller as LOST. In `returning`, it reports the real directory again, because the disk has recovered or the
 * partition needs this replica.
 *
 *   leaving --accepted--> away --recovered, or needed--> returning --confirmed--> back --healthy--> (forgotten)
 *      '-------------------refused-------------------------^
 */
type Stage = 'leaving' | 'away' | 'returning' | 'back'

interface HandOverState {
  stage: Stage
  /** The partition epoch at the last request to the controller. The request is repeated only in a new epoch. */
  askedInEpoch: number
  /** The time at which the controller accepted the hand-over. */
  leftAt: Millis
  isPaused: boolean
}

/** The interval between checks while a directory is not serving, or a replica is still handed over. */
const CHECK_MS: Millis = 200
/** How long the controller's word counts: its request for a hand-over, or its consent before the metadata shows it. */
const CONTROLLER_MS: Millis = 1000

/**
 * Lets other brokers take over the work of a replica that is damaged, or whose log directory is stalled, and the
 * leaderships of a sick broker. A leader leaves only when its followers have all accepted records (see Succession).
 *
 * It uses only Kafka's protocol. The broker reports a replica's directory as LOST (AssignReplicasToDirs), so the
 * controller removes the replica from the ISR and from leadership. Later the broker reports the real directory, and the
 * replica rejoins the ISR. Nothing is stored locally: a restarted broker reports the real directories anyway.
 */
export class HandOver {
  readonly #parts: HandOverParts
  readonly #states = new Map<Partition, HandOverState>()
  /** The leader epoch of each partition that this broker stopped leading before the metadata showed the change. */
  readonly #resigned = new Map<Partition, number>()
  /** The leaders that hold new writes, and have not offered their partitions yet. */
  #holding: readonly Succession[] = []
  /** Until this time, the controller wants this sick broker to give up its leaderships. */
  #askedUntil: Millis = -Infinity
  /** The partitions that stay during this request. Their followers catch up only when the fault has ended. */
  readonly #kept = new Set<Partition>()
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
      if (!countsDamaged && this.#parts.repairs.isDamaged(partition)) continue
      if (stage === 'away' && partition.directory === directory) count++
    }
    return count
  }

  /** Tracks a replica that was still handed over when the broker restarted, so that the broker takes it back. */
  adopt(partition: Partition): void {
    this.#states.set(partition, newState('away'))
    this.checkSoon()
  }

  /** Call this with each response to a heartbeat. */
  setAsked(isAsked: boolean): void {
    const wasAsked = this.#isAsked
    this.#askedUntil = isAsked ? this.#parts.clock.now() + CONTROLLER_MS : -Infinity
    if (!wasAsked) this.#kept.clear()
    if (isAsked && !wasAsked) this.checkSoon()
  }

  get #isAsked(): boolean {
    return this.#parts.clock.now() < this.#askedUntil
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
    const damaged = this.#parts.repairs.damaged()
    if (image !== null && metadataAllows(image.features.metadataVersion, 'directoryAssignment'))
      this.#checkAll(image, damaged)
    const unfinished = this.#states.size + this.#resigned.size + this.#holding.length + damaged.length
    if (servingStates.isChanging || this.#isAsked || unfinished > 0) this.#checkBy(clock.now() + CHECK_MS)
  }

  #checkAll(metadata: MetadataImage, damaged: readonly Partition[]): void {
    const { nodeId, servingStates, actions, logger } = this.#parts
    for (const partition of this.#states.keys()) {
      if (isGone(partition)) this.#states.delete(partition)
    }
    for (const [partition, epoch] of this.#resigned) {
      if (partition.isRemoved || partition.leaderEpoch > epoch) this.#resigned.delete(partition)
    }
    const round: Round = { left: 0, returned: 0, staying: 0, holding: new Set(), offered: new Set(), resuming: [] }
    for (const partition of servingStates.isAnyOut || this.#isAsked
      ? this.#parts.partitions()
      : new Set([...this.#states.keys(), ...damaged])) {
      const image = metadata.topics.partitionById(partition.topic.id, partition.index)
      if (image === undefined || !image.replicas.includes(nodeId)) continue
      const view = { nodeId, cluster: metadata.cluster, image, config: partition.config }
      if (!isGone(partition)) this.#checkOne(partition, view, round)
      if (this.#states.get(partition)?.stage !== 'away') round.staying++
    }
    for (const one of this.#holding) if (!round.holding.has(one) && !round.offered.has(one)) one.release()
    this.#holding = [...round.holding]

    if (round.resuming.length > 0) actions.resumeFetching(round.resuming)
    const cause = servingStates.isAnyOut ? 'a stalled directory' : this.#isAsked ? 'a lasting fault' : 'damage'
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
    const servingState = this.#servingStateOf(partition, view)
    const state = this.#states.get(partition)
    const { partitionEpoch, isr } = view.image
    const canLeave = servingState === 'out' && state?.askedInEpoch !== partitionEpoch
    const leaves = canLeave && mayLeave(view)
    if (state === undefined || state.stage === 'back') {
      if (leaves && this.#mayOffer(partition, round)) this.#leave(partition, view, round)
      else if (state !== undefined) this.#settle(partition, state, view)
    } else if (state.stage === 'away') {
      const isInMetadata = isMarkedLost(view) || partitionEpoch > state.askedInEpoch
      // A repair waits for a new epoch as proof of the release. If the replica was marked already, none will come.
      const isInVain = partitionEpoch === state.askedInEpoch && clock.now() - state.leftAt >= CONTROLLER_MS
      if (isInMetadata && (mustReturn(view, servingState) || (isInVain && this.#parts.repairs.isOut(partition)))) {
        round.returned++
        this.#return(partition, state)
      } else if (leaves && isMarkedLost(view) && isr.includes(view.nodeId)) {
        // Repeat the hand-over. A Kafka leader puts a fetching replica back in the ISR even if it is marked LOST.
        this.#leave(partition, view, round)
      } else if (partition.isLeader && clock.now() - state.leftAt >= CONTROLLER_MS) this.#resign(partition)
    }
    const isStalled = servingStates.of(partition.directory) === 'out'
    if (state !== undefined) this.#pause(partition, state, isStalled && isMarkedLost(view), round)
  }

  #servingStateOf(partition: Partition, view: ReplicaMetadata): ServingState {
    const { repairs, servingStates } = this.#parts
    const isSickLeader = this.#isAsked && partition.isLeader && !this.#kept.has(partition) && hasEnoughOthers(view)
    return isSickLeader || repairs.isOut(partition) ? 'out' : servingStates.of(partition.directory)
  }

  /** Decides whether a replica that is `out` can leave now. A leader may first hold new writes for a few checks. */
  #mayOffer(partition: Partition, round: Round): boolean {
    const { nodeId, repairs, servingStates, clock, isPeerWell } = this.#parts
    const succession = successionOf(partition)
    if (succession === undefined) return true
    const isDamaged = repairs.isOut(partition)
    if (isDamaged && repairs.blocksFollowers(partition)) return true
    // Nodes may share their storage, and then a new leader would be no better.
    const isStuckAlone =
      servingStates.hasLasted(partition.directory) && partition.isr.some(id => id !== nodeId && isPeerWell(id))
    if (!isStuckAlone && !isDamaged && !this.#isAsked) return false
    // Damage does not end by itself, so it is worth the requests that a producer with acks=0 loses.
    if (!isDamaged && succession.hasAcksNoneProducer) return false

    const readiness = succession.readiness(partition, clock.now())
    if (readiness === 'soon') {
      succession.holdWrites()
      round.holding.add(succession)
    }
    if (readiness === 'behind' && this.#isAsked) this.#kept.add(partition)
    return readiness === 'ready'
  }

  #leave(partition: Partition, { image, nodeId }: ReplicaMetadata, round: Round): void {
    expectDispensable(partition.name, nodeId, image)
    const state = entryOf(this.#states, partition, () => newState('back'))
    state.stage = 'leaving'
    state.askedInEpoch = image.partitionEpoch
    round.left++

    // The controller may elect another leader at any time from now on. So only its refusal ends this hold, or else the
    // end of the leader epoch.
    const succession = successionOf(partition)
    succession?.holdWrites()
    if (succession !== undefined) round.offered.add(succession)
    this.#parts.actions.mark(partition, isAccepted => {
      state.leftAt = this.#parts.clock.now()
      if (isAccepted) state.stage = 'away'
      else {
        succession?.release()
        this.#return(partition, state)
      }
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
  #settle(partition: Partition, state: HandOverState, view: ReplicaMetadata): void {
    const { image } = view
    if (isMarkedLost(view)) return
    if (isNeededAsLeader(view)) {
      // Report the real directory a second time to trigger an election. While the controller handled the first report,
      // it still saw this replica's directory as LOST, so it could not elect the replica.
      if (state.askedInEpoch !== image.partitionEpoch) this.#return(partition, state)
      state.askedInEpoch = image.partitionEpoch
      return
    }
    if (this.#servingStateOf(partition, view) !== 'in' || this.#parts.repairs.isDamaged(partition)) return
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
  return { stage, askedInEpoch: -1, leftAt: Infinity, isPaused: false }
}

/** The results of one pass over the replicas: counters, and the partitions to resume afterwards. */
interface Round {
  left: number
  returned: number
  /** The number of replicas that are not handed over. */
  staying: number
  /** The leaders that hold writes for their followers, and those that have offered their partitions. */
  readonly holding: Set<Succession>
  readonly offered: Set<Succession>
  readonly resuming: Partition[]
}
