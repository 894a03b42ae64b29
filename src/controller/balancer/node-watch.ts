import { ascending, groupBy } from '../../base/lists.js'
import type { ClusterImage } from '../../metadata/image.js'
import type { Millis } from '../../runtime/ports.js'
import { isActiveBroker } from '../cluster-view.js'
import type { ReplicaSummary } from './replica-summary.js'
import type { BalanceSettings } from './settings.js'

/** The reason why the balancer is currently not starting moves. */
export interface Wait {
  readonly cause: 'restart' | 'outage' | 'administrator'
  readonly text: string
}

/** If several nodes are down and exceed this share of the cluster, the balancer assumes a temporary outage. */
const OUTAGE_SHARE = 0.25

/**
 * Tracks how long each node has been up or down. The metadata does not store these times, so a new controller counts
 * from zero. A controller failover can therefore delay a repair, but never make it start early.
 */
export class NodeWatch {
  readonly #cluster: ClusterImage
  readonly #states = new Map<number, { readonly isUp: boolean; readonly since: Millis }>()
  readonly #startedAt: Millis
  #changedAt: Millis

  constructor(cluster: ClusterImage, now: Millis) {
    this.#cluster = cluster
    this.#startedAt = now
    this.#changedAt = now
    for (const id of cluster.brokers.keys()) this.update(id, now)
  }

  /** Updates a node's up/down state after a registration change. Returns false if the node remains down. */
  update(id: number, now: Millis): boolean {
    const isUp = isActiveBroker(this.#cluster, id)
    const before = this.#states.get(id)
    if (before?.isUp === isUp) return isUp
    this.#states.set(id, { isUp, since: now })
    if (isUp || before !== undefined) this.#changedAt = now
    return true
  }

  /** Forgets the nodes that are unregistered and hold no replicas. */
  prune({ replicas }: ReplicaSummary): void {
    for (const id of this.#states.keys())
      if (!this.#cluster.brokers.has(id) && !replicas.has(id)) this.#states.delete(id)
  }

  /** How long a node has been down; -1 if it is up. */
  downMs(id: number, now: Millis): Millis {
    return isActiveBroker(this.#cluster, id) ? -1 : now - this.#sinceOf(id)
  }

  /** Returns the nodes that are fenced and have been down for `nodeTimeoutMs`. Their replicas must be replaced. */
  gone(summary: ReplicaSummary, { nodeTimeoutMs }: BalanceSettings, now: Millis): number[] {
    const isFenced = (id: number) => this.#cluster.broker(id)?.fenced !== false
    return this.#down(summary).filter(id => isFenced(id) && this.downMs(id, now) >= nodeTimeoutMs)
  }

  findWait(summary: ReplicaSummary, { quietMs, waitMsMax, nodeTimeoutMs }: BalanceSettings, now: Millis): Wait | null {
    const down = this.#down(summary)
    const outage = this.#describeOutage(down)
    if (outage !== null) return { cause: 'outage', text: outage }
    const awaited = down.find(id => this.downMs(id, now) < Math.min(nodeTimeoutMs, waitMsMax))
    if (awaited !== undefined) return { cause: 'restart', text: `node ${awaited} is down and may return` }
    if (now - this.#changedAt < quietMs) return { cause: 'restart', text: 'a node or the controller has just changed' }
    const behind = [...summary.lagging].find(id => !down.includes(id) && now - this.#sinceOf(id) < waitMsMax)
    return behind === undefined ? null : { cause: 'restart', text: `node ${behind} is catching up` }
  }

  #sinceOf(id: number): Millis {
    return this.#states.get(id)?.since ?? this.#startedAt
  }

  /** The nodes that are down and have replicas. */
  #down({ replicas }: ReplicaSummary): number[] {
    return ascending(replicas.keys()).filter(id => !isActiveBroker(this.#cluster, id))
  }

  #describeOutage(down: readonly number[]): string | null {
    if (down.length < 2) return null
    const up = [...this.#cluster.brokers.values()].filter(({ id }) => isActiveBroker(this.#cluster, id))
    if (down.length > OUTAGE_SHARE * (up.length + down.length)) return `too many nodes are down: ${down.join(', ')}`
    for (const [rack, ids] of groupBy(down, id => this.#cluster.broker(id)?.rack ?? null)) {
      if (rack !== null && ids.length > 1 && !up.some(node => node.rack === rack)) return `all of rack ${rack} is down`
    }
    return null
  }
}
