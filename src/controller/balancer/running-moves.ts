import { demotionIn } from '../../metadata/demotion.js'
import type { MetadataImage } from '../../metadata/image.js'
import { copiesOf } from '../../planner/schedule.js'
import type { Millis } from '../../runtime/ports.js'
import { hasOnlineReplica, isCordoned, isReassigning } from '../cluster-view.js'
import type { Redirect } from './effects.js'
import { findReplicaDirectories, isAbove, type Reports } from './layout.js'
import type { NodeWatch } from './node-watch.js'
import type { BalanceSettings } from './settings.js'
import { type OwnMove, partitionKey } from './state.js'

/** A directory move is abandoned if the broker has not started copying after this many requests. */
const REDIRECTS_MAX = 5

export interface Review {
  readonly reports: Reports
  readonly nodes: NodeWatch
  readonly settings: BalanceSettings
  /** Whether a repair is queued. Less urgent moves are then cancelled to make room for it. */
  readonly isRepairing: boolean
  readonly now: Millis
}

export interface Ended {
  readonly move: OwnMove
  /** Why the move failed; null if it has completed. */
  readonly failure: string | null
}

export interface Reviewed {
  readonly ended: Ended[]
  /** The reassignments to cancel, and why. */
  readonly unwanted: Map<OwnMove, string>
  readonly redirects: Redirect[]
}

interface MoveTracking {
  /** When the move was last seen to be running. */
  activeAt: Millis
  redirects: number
  /** Why the move's copies between directories are being cancelled; null while they should continue. */
  failure: string | null
}

/** Tracks the balancer's moves until they end, and remembers completed moves for a while. */
export class RunningMoves {
  readonly #image: MetadataImage
  readonly #moves = new Map<string, OwnMove>()
  readonly #progress = new WeakMap<OwnMove, MoveTracking>()
  /** The recently completed moves by partition key, oldest first. */
  readonly #arrived = new Map<string, { readonly move: OwnMove; readonly at: Millis }>()

  constructor(image: MetadataImage) {
    this.#image = image
  }

  get byKey(): ReadonlyMap<string, OwnMove> {
    return this.#moves
  }

  get all(): OwnMove[] {
    return [...this.#moves.values()]
  }

  replace(moves: readonly OwnMove[]): void {
    this.#moves.clear()
    for (const move of moves) this.#moves.set(partitionKey(move), move)
  }

  /** Stops tracking the move of a partition, because an administrator has reassigned it. */
  release(key: string): void {
    this.#moves.delete(key)
  }

  /** Returns the moves that completed within the last `ms`. */
  arrivedWithin(ms: Millis, now: Millis): OwnMove[] {
    return [...this.#arrived.values()].filter(({ at }) => now - at < ms).map(({ move }) => move)
  }

  /** Returns, per node, the size of the replicas that are moving away, or have moved but may not be deleted yet. */
  leavingBytes({ deleteDelayMs, checkIntervalMs }: BalanceSettings, now: Millis): Map<number, number> {
    const leaving = new Map<number, number>()
    for (const { from, to, directories, bytes } of [
      ...this.all,
      ...this.arrivedWithin(deleteDelayMs + checkIntervalMs, now),
    ]) {
      for (const id of from) {
        if (!to.includes(id) || directories[to.indexOf(id)] != null) leaving.set(id, (leaving.get(id) ?? 0) + bytes)
      }
    }
    return leaving
  }

  /** Checks all running moves. Returns the ended moves, the moves to cancel, and the directory moves to request. */
  review(review: Review): Reviewed {
    const { settings, now } = review
    const reviewed: Reviewed = { ended: [], unwanted: new Map(), redirects: [] }
    for (const [key, move] of this.#moves) {
      const ended = this.#reviewOne(move, review, reviewed)
      if (ended === null) continue
      reviewed.ended.push(ended)
      this.#moves.delete(key)
      const arrival = ended.failure === null ? move : this.#arrivalAtNodes(move)
      if (arrival === null) continue
      this.#arrived.delete(key)
      this.#arrived.set(key, { move: arrival, at: now })
    }
    const keptMs = Math.max(settings.restMs, settings.deleteDelayMs + settings.checkIntervalMs)
    for (const [key, { at }] of this.#arrived) {
      if (now - at < keptMs) break
      this.#arrived.delete(key)
    }
    return reviewed
  }

  /**
   * Handles a move that put a replica on its new node, but failed to put it in the planned log directory. Returns the
   * move without its target directories, since that much has succeeded. Returns null for any other failed move.
   */
  #arrivalAtNodes(move: OwnMove): OwnMove | null {
    const { from, to } = move
    const isThere = this.#image.topics.partitionById(move.topicId, move.partition)?.replicas.join() === to.join()
    return isThere && to.some(id => !from.includes(id)) ? { ...move, directories: to.map(() => null) } : null
  }

  #reviewOne(move: OwnMove, review: Review, reviewed: Reviewed): Ended | null {
    const { settings, now } = review
    const partition = this.#image.topics.partitionById(move.topicId, move.partition)
    if (partition === undefined) return { move, failure: 'its topic was deleted' }
    const progress = this.#progress.get(move) ?? { activeAt: now, redirects: 0, failure: null }
    this.#progress.set(move, progress)
    const cancelReason = this.#findCancelReason(move, progress, review)
    const isRunning = isReassigning(partition)
    if (isRunning && cancelReason !== null) reviewed.unwanted.set(move, cancelReason)
    const isCopying = this.#moveDirectories(move, progress, cancelReason, review, reviewed.redirects)
    if (isRunning) progress.activeAt = now
    if (!isRunning && !isCopying) return { move, failure: progress.failure }
    return now - progress.activeAt < settings.waitMsMax ? null : { move, failure: 'its node does not report on it' }
  }

  /** Why a move should not go on; null if it should. */
  #findCancelReason(move: OwnMove, progress: MoveTracking, review: Review): string | null {
    const { reports, nodes, settings, isRepairing, now } = review
    if (!settings.isEnabled) return 'automatic balancing was switched off'
    if (isRepairing && move.reason !== 'repair') return 'a repair is more urgent'
    const { cluster, topics } = this.#image
    const partition = topics.partitionById(move.topicId, move.partition)!
    for (const { node, directory } of copiesOf(move)) {
      if (nodes.downMs(node, now) >= settings.quietMs) return `node ${node} is down`
      if (isCordoned(cluster, node)) return `node ${node} is cordoned`
      if (demotionIn(this.#image)?.brokerId === node) return `node ${node} is demoted as sick`
      const isAdding = partition.addingReplicas.includes(node)
      if (isAdding && cluster.brokers.has(node) && !hasOnlineReplica(cluster, partition, node)) {
        return `its directory on node ${node} has failed`
      }
      const all = reports.get(node) ?? []
      const path =
        (progress.failure === null ? directory : null) ??
        findReplicaDirectories(all, move.topic, move.partition).current
      const { totalBytes = 0, usableBytes: freeBytes = 0 } = all.find(({ logDir }) => logDir === path) ?? {}
      if (totalBytes > 0 && isAbove({ space: { totalBytes, freeBytes } }, settings.fullPercent)) {
        return `${path} on node ${node} is full`
      }
    }
    return null
  }

  /** Starts or cancels the directory copies of a move. Returns whether a copy is still in progress. */
  #moveDirectories(
    move: OwnMove,
    progress: MoveTracking,
    cancelReason: string | null,
    review: Review,
    redirects: Redirect[],
  ): boolean {
    const { topic, partition } = move
    let isCopying = false

    for (const { node, directory } of copiesOf(move)) {
      if (directory === null) continue
      const { current, future } = findReplicaDirectories(review.reports.get(node) ?? [], topic, partition)
      if (current === directory && future === undefined) continue

      progress.failure ??= cancelReason
      if (current === undefined) {
        // The node has not answered, or has not created the replica yet.
        isCopying ||= progress.failure === null
        continue
      }

      progress.activeAt = review.now
      if (future !== undefined && future !== directory) {
        progress.failure ??= 'someone else moves it to another directory'
        continue
      }
      if (future === undefined && ++progress.redirects > REDIRECTS_MAX) {
        progress.failure ??= `node ${node} does not move it to ${directory}`
      }

      const isWanted = progress.failure === null
      // To start a copy, move the replica to the planned directory. To cancel a copy, move it to its current one.
      if (isWanted === (future === undefined)) {
        redirects.push({ type: 'redirect', node, topic, partition, path: isWanted ? directory : current })
      }
      isCopying ||= isWanted || future !== undefined
    }

    return isCopying
  }
}
