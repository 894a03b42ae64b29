import { unique } from '#src/base/lists.js'
import { type OwnMove, partitionKey, storedState, storedStateText } from '#src/controller/balancer/state.js'
import { isActiveBroker, isReassigning } from '#src/controller/cluster-view.js'
import { type MetadataDelta, partitionChange } from '#src/metadata/delta.js'
import { type MetadataImage, type PartitionImage, ResourceType } from '#src/metadata/image.js'
import { claimOf } from '#src/planner/throttles.js'
import type { Millis } from '#src/runtime/ports.js'
import { type BalancePlan, CHECK_INTERVAL_MS } from '../balance-plan.js'
import type { World } from '../world.js'
import { Violation } from './history.js'

/** Below the documented times, because clocks drift and records are committed some time after they are written. */
const CALM_MS: Millis = 2.5 * CHECK_INTERVAL_MS
const CLAIM_MS: Millis = 25 * CHECK_INTERVAL_MS
const REST_MS: Millis = 30 * CHECK_INTERVAL_MS

function listsOf({ replicas, addingReplicas, removingReplicas }: PartitionImage): string {
  return [replicas, addingReplicas, removingReplicas].join(' ')
}

function hasStoredMoves(stateText: string | null): boolean {
  return stateText !== null && JSON.parse(stateText).moves.length > 0
}

type NamedPartition = PartitionImage & { readonly topic: string; readonly partition: number }

/** Checks each committed batch of metadata. The state that the controller stores tells which moves are its own. */
export class BalancingChecker {
  /** When the administrator first asked to reassign a partition, by number, and to set each claim. */
  readonly askedAt = new Map<number | string, Millis>()
  /** The nodes that have had a full disk. */
  readonly crowded = new Set<number>()
  /** Called for each move that starts. */
  onStart: (move: OwnMove) => void = () => {}
  /** The cluster needs no more moves. */
  isSettled = false
  moves: readonly OwnMove[] = []
  readonly #world: World
  readonly #plan: BalancePlan
  readonly #image: MetadataImage
  /** The latest time at which the administrator asked for something that has taken effect. */
  #byHandAt: Millis = -Infinity
  #epoch = -1
  #stateText: string | null = null
  /** When a replica of each partition arrived on another node under the current controller. */
  readonly #arrivedAt = new Map<string, Millis>()
  /** As of the last look for work. Their first record is a reason to move them. */
  readonly #emptyOnFullDisks = new Set<string>()
  /**
   * The nodes that came before the first topic, or had a replica while balancing was off. They are not new, until a
   * repair takes their replicas.
   */
  readonly #established = new Set<number>()

  constructor(world: World, plan: BalancePlan) {
    this.#world = world
    this.#plan = plan
    this.#image = world.truth.image
  }

  /** Those of all topics. */
  get partitions(): readonly NamedPartition[] {
    return [...this.#image.topics.all()].flatMap(({ name, partitions }) =>
      partitions.map((one, partition) => ({ ...one, topic: name, partition })),
    )
  }

  #isTiered(topic: string): boolean {
    return this.#image.configs.of(ResourceType.TOPIC, topic).get('remote.storage.enable') === 'true'
  }

  /** Retention may empty the local log of any topic of a tiered run, so only internal ones are sure to take space. */
  #takesSpace({ topic, partition }: NamedPartition, nodeId: number): boolean {
    const { plan, history, logs } = this.#world
    if (plan.tiered === null) return history.partition(this.#plan.topic, partition).visibleEnd > 0
    return topic.startsWith('__') && (logs.log(nodeId, `${topic}-${partition}`)?.end ?? 0) > 0
  }

  committed(delta: MetadataDelta): void {
    const { coverage, scheduler } = this.#world
    if (this.#image.epoch !== this.#epoch) {
      this.#epoch = this.#image.epoch
      this.#arrivedAt.clear()
      coverage.count('balancing: move taken over by the next controller', this.moves.length)
    }
    if (this.#image.configs.of(ResourceType.BROKER, '').get('auto.balance.enable') === 'false')
      for (const id of this.partitions.flatMap(({ replicas }) => replicas)) this.#established.add(id)
    if (this.#image.topics.partitionCount === 0)
      for (const id of this.#image.cluster.brokers.keys()) this.#established.add(id)
    const before = this.moves
    this.moves = storedState(this.#image)?.moves ?? []
    const isAmong = (moves: readonly OwnMove[], move: OwnMove) =>
      moves.some(one => JSON.stringify(one) === JSON.stringify(move))
    // Only the balancer changes options and replicas at once. The log may put a change of an ISR into the same batch.
    const isOwn = delta.configs.some(({ type }) => type === ResourceType.BROKER)
    for (const change of delta.topics.values()) {
      // A new topic with the same name has not moved yet. Such topics have one partition.
      if (change.after === null) this.#arrivedAt.delete(partitionKey({ topic: change.name, partition: 0 }))
      for (const partition of change.partitions) {
        const { before: old, after } = partitionChange(change, partition)
        if (old === null || after === null) continue
        const move = before.find(one => one.topicId === change.id && one.partition === partition)
        const isEnding = move !== undefined && isReassigning(old) && !isReassigning(after)
        const isArriving = isEnding && after.replicas.join() === move.to.join()
        const isMoved = isOwn && !isArriving && listsOf(old) !== listsOf(after)
        if (isMoved || isArriving) this.#expectInSync(`${change.name}-${partition}`, old, after, isMoved)
        if (isArriving && this.#isTiered(change.name)) coverage.count('balancing: tiered replica arrived')
        if (isArriving) this.#arrivedAt.set(partitionKey(move), scheduler.now)
        else if (isOwn && isEnding) coverage.count('balancing: move cancelled')
        else if (!isOwn && !isReassigning(old) && isReassigning(after)) {
          this.#arrivedAt.delete(partitionKey({ topic: change.name, partition }))
          this.#byHandAt = Math.max(this.#byHandAt, this.askedAt.get(partition) ?? -Infinity)
        }
      }
    }
    for (const move of this.moves) if (isOwn && !isAmong(before, move)) this.#started(move)
    if (isOwn) this.#expectThrottles()

    // An administrator's reassignment ends a move before the balancer can remove its throttle, and the administrator
    // may set a cluster option in between. The throttle must go in the batch that drops the move from the stored state.
    const stateText = storedStateText(this.#image)
    const isDue = stateText !== this.#stateText || !hasStoredMoves(stateText)
    this.#stateText = stateText
    if (isOwn && isDue) this.#expectNoThrottleLeft()
  }

  /** When a move arrives, the leader may drop another replica from the ISR in the same record. */
  #expectInSync(name: string, old: PartitionImage, after: PartitionImage, isOwn: boolean): void {
    const kept = (partition: PartitionImage) => partition.replicas.length - partition.removingReplicas.length
    const isKept = old.isr.every(id => after.isr.includes(id)) && after.leaderRecoveryState === old.leaderRecoveryState
    if (kept(after) === kept(old) && (isOwn ? isKept : old.addingReplicas.every(id => after.isr.includes(id)))) return
    throw new Violation(
      `balancing keeps replicas in sync: ${name} had the replicas ${old.replicas} with the ISR ${old.isr}, and has ` +
        `${after.replicas} with ${after.isr}`,
    )
  }

  #started(move: OwnMove): void {
    const { coverage, scheduler } = this.#world
    const { now } = scheduler
    const what = `the ${move.reason} of ${partitionKey(move)} from ${move.from} to ${move.to} starts`
    coverage.count(`balancing: ${move.reason} started`)
    for (const id of move.from) if (move.reason === 'repair' && !move.to.includes(id)) this.#established.delete(id)
    if (move.directories.some(Boolean)) coverage.count('balancing: move between directories started')
    const other = this.partitions.find(
      one => isReassigning(one) && !this.moves.some(own => partitionKey(own) === partitionKey(one)),
    )
    if (other !== undefined)
      throw new Violation(`balancing yields: ${what} during the reassignment of ${partitionKey(other)}`)
    if (now - this.#byHandAt < CALM_MS) throw new Violation(`balancing yields: ${what} just after a reassignment`)
    const claim = claimOf(this.#image.configs.of(ResourceType.BROKER, ''))
    if (claim !== null && now - this.askedAt.get(claim)! < CLAIM_MS) {
      throw new Violation(`balancing yields: ${what} while a command runs`)
    }
    const hasGrown = move.reason === 'relief' && this.#emptyOnFullDisks.has(partitionKey(move))
    if (this.isSettled && !hasGrown) {
      throw new Violation(`balancing does not oscillate: ${what} although nothing has changed`)
    }
    const restedMs = now - (this.#arrivedAt.get(partitionKey(move)) ?? -Infinity)
    if (move.reason === 'relief' && restedMs < REST_MS) {
      throw new Violation(`balancing does not oscillate: ${what} ${Math.round(restedMs)} ms after its last move`)
    }
    if (this.#racksOf(move.to) < this.#racksOf(move.from) && (move.reason !== 'repair' || this.#hasFreeRack(move))) {
      throw new Violation(`balancing keeps racks apart: ${what}`)
    }
    this.onStart(move)
  }

  #racksOf(replicas: readonly number[]): number {
    return unique(replicas.map(id => this.#image.cluster.broker(id)?.rack)).length
  }

  /** Whether a repair could have used a node in another rack. */
  #hasFreeRack({ from, to }: OwnMove): boolean {
    const { cluster } = this.#image
    const isFit = (id: number) => isActiveBroker(cluster, id) && !this.crowded.has(id) && !from.includes(id)
    return [...cluster.brokers.keys()].some(id => isFit(id) && this.#racksOf([...to, id]) > this.#racksOf(to))
  }

  #expectThrottles(): void {
    const { configs } = this.#image
    for (const { topic, partition, from, to } of this.moves) {
      const followers = configs.of(ResourceType.TOPIC, topic).get('follower.replication.throttled.replicas')
      const free = to.find(id => !from.includes(id) && !followers?.split(',').includes(`${partition}:${id}`))
      if (free === undefined) continue
      throw new Violation(`throttles last as long as their moves: ${topic}-${partition} goes to ${free} without one`)
    }
  }

  #expectNoThrottleLeft(): void {
    const left = this.moves.length === 0 ? this.findThrottle() : null
    if (left !== null) throw new Violation(`throttles last as long as their moves: ${left} is left`)
  }

  /** An option of a node or a topic. The administrator sets none. */
  findThrottle(): string | null {
    const { configs } = this.#image
    for (const type of [ResourceType.BROKER, ResourceType.TOPIC]) {
      for (const resource of configs.resourceNames(type).filter(name => name !== '')) {
        const name = [...configs.of(type, resource).keys()].find(one => /throttled|alter\.log\.dirs/.test(one))
        if (name !== undefined) return `${name} of ${resource}`
      }
    }
    return null
  }

  /** What is still to do, or null. `filled` must have got its share. */
  findWork(filled: number | null): string | null {
    const { nodes } = this.#world
    const present = nodes.filter(({ isAway }) => !isAway)
    this.#emptyOnFullDisks.clear()
    const down = present.find(({ id }) => !isActiveBroker(this.#image.cluster, id))
    if (down !== undefined) return `node ${down.id} is down`
    const { partitions } = this
    if (this.moves.length > 0 || partitions.some(isReassigning)) return 'replicas are moving'
    const settled = storedState(this.#image)?.settled ?? []
    const fresh = present.find(({ id }) => !settled.includes(id))
    if (fresh !== undefined) return `node ${fresh.id} still counts as new`
    const countOf = (id: number) => partitions.filter(({ replicas }) => replicas.includes(id)).length
    for (const partition of partitions) {
      const { replicas, directories } = partition
      for (const [at, id] of replicas.entries()) {
        const node = nodes[id - 1]!
        const what = `${partitionKey(partition)} is on node ${id}`
        const canGoTo = (other: number) =>
          !replicas.includes(other) && this.#racksOf(replicas.with(at, other)) >= this.#racksOf(replicas)
        if (node.isAway) return `${what}, which is gone`
        const isCrowded = node.crowdedDirectory === node.pathOf(directories[at]!)
        const hasPlace = node.config.node.logDirs.length > 1 || present.some(other => canGoTo(other.id))
        const hasRecords = this.#takesSpace(partition, id)
        if (isCrowded && hasPlace && hasRecords) return `${what}, on a full disk`
        if (isCrowded && !hasRecords) this.#emptyOnFullDisks.add(partitionKey(partition))
        if (
          filled !== null &&
          !this.#established.has(filled) &&
          canGoTo(filled) &&
          countOf(id) >= countOf(filled) + 2
        ) {
          return `${what}, which has ${countOf(id)} replicas, but the new node ${filled} has ${countOf(filled)}`
        }
      }
    }
    return null
  }
}
