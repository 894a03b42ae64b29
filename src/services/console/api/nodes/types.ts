/** What could not be read is null. `gaps` has sentences that say why. */

import type { MoveProgress } from '../../../../tools/balance/progress.js'

export interface Disk {
  readonly directory: string
  /** online or offline */
  readonly state: string
  /** A cordoned directory gets no new replicas. */
  readonly isCordoned: boolean
  readonly replicas: number
  readonly bytes: number
  readonly freeBytes: number | null
  readonly totalBytes: number | null
}

export interface BrokerRow {
  readonly broker: number
  /**
   * An unreachable broker is not fenced, but does not respond. A broker that is down is known only because partitions
   * list it as a replica.
   */
  readonly state: 'up' | 'unreachable' | 'fenced' | 'down'
  readonly address: string | null
  readonly rack: string | null
  readonly leaders: number
  readonly replicas: number
  readonly outOfSync: number
  readonly disks: readonly Disk[] | null
}

export interface BrokerListing {
  readonly brokers: readonly BrokerRow[]
  /** The number of partitions whose preferred leader is in sync, but does not lead. */
  readonly electable: number
  readonly gaps: readonly string[]
}

export interface QuorumNode {
  readonly node: number
  /** leader, follower or observer */
  readonly role: string
  readonly lag: number | null
  readonly end: number | null
  readonly sinceFetchMs: number | null
}

export interface Quorum {
  readonly leader: number
  readonly epoch: number
  readonly highWatermark: number
  readonly nodes: readonly QuorumNode[]
}

export interface Move {
  readonly topic: string
  readonly partition: number
  /** Both the old and the new replicas. */
  readonly replicas: readonly number[]
  readonly adding: readonly number[]
  readonly removing: readonly number[]
  /** The replicas of the target that are not in sync. */
  readonly waitingFor: readonly number[]
  /** This size and `totalBytes` are sums over the added replicas. */
  readonly copiedBytes: number | null
  readonly totalBytes: number | null
}

export interface MoveListing {
  readonly moves: readonly Move[]
  readonly gaps: readonly string[]
}

export interface PlannedMove {
  readonly topic: string
  readonly partition: number
  readonly previous: readonly number[]
  readonly replicas: readonly number[]
}

/** The response of the preview, and the request that starts it. */
export interface MovePlan {
  readonly partitions: readonly PlannedMove[]
}

/** What a run is to achieve. `leaders` evens out only the preferred leaders. */
export type Task =
  | { readonly kind: 'balance' | 'leaders' }
  | { readonly kind: 'drain'; readonly broker: number; readonly directory?: string | undefined }

export interface Load {
  readonly replicas: number
  /** Preferred leaders; null for a directory. */
  readonly leaders: number | null
  readonly bytes: number
}

export interface LoadChange {
  readonly broker: number
  /** Null for the whole broker. Only brokers with several directories have rows for them. */
  readonly directory: string | null
  readonly before: Load
  readonly after: Load
}

export interface Pace {
  /** Bytes per second for each broker; null for none. */
  readonly throttle: number | null
  /** The most partitions that move at a time. */
  readonly parallel: number
}

export interface TaskPreview {
  readonly loads: readonly LoadChange[]
  /** The first of `moveCount` moves. `directories` has those that are chosen, in the order of `replicas`. */
  readonly moves: readonly (PlannedMove & {
    readonly directories: readonly (string | null)[]
    readonly bytes: number
  })[]
  readonly moveCount: number
  readonly copiedBytes: number
  /** The number of partitions that are moving already. A run waits for them. */
  readonly movingCount: number
  /** Sentences on why the task cannot start. */
  readonly obstacles: readonly string[]
  /** Sentences on why the cluster stays uneven after the plan. */
  readonly shortfalls: readonly string[]
  /** Whether another run has throttles in the cluster. It stops when this one starts. */
  readonly takesOver: boolean
  /** The most bytes that pass through one throttle. They decide how long the run takes. */
  readonly busiestBytes: number
  readonly defaults: Pace
}

export interface RunRequest extends Pace {
  readonly task: Task
  /** The `copiedBytes` of the preview. A plan that copies much more by now is refused. */
  readonly previewedBytes: number
}

export interface Run extends Pace {
  readonly task: Task
  /** Who started it; null if people share an identity. */
  readonly user: string | null
  readonly state: 'running' | 'done' | 'cancelled' | 'stopped'
  /** Why it has stopped. */
  readonly reason: string | null
  /** Null until the first plan is made. */
  readonly progress: MoveProgress | null
  /** The latest sentences about what the user should know. */
  readonly notes: readonly string[]
}

export interface RunStatus {
  /** The latest run of this console. */
  readonly run: Run | null
  /** The cluster has the throttles of a run that is not running here: it was interrupted, or runs elsewhere. */
  readonly hasOtherRun: boolean
}
