/** The JSON of the node routes. A value that could not be read is null, and `gaps` lists the reasons. */

import type { describeQuorum } from '../../../../kafka-client/admin/quorum.js'
import type { TopicPartition } from '../../../../kafka-client/partitions.js'
import type { MoveProgress } from '../../../../tools/balance/progress.js'

export interface LogDirRow {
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
   * 'unreachable': the broker is not fenced, but does not respond. 'down': the cluster does not list the broker, but
   * partitions still have replicas on it.
   */
  readonly state: 'up' | 'unreachable' | 'fenced' | 'down'
  /** Why the controller has demoted the broker as sick, or null if it has not. */
  readonly demotedBecause: string | null
  readonly address: string | null
  readonly rack: string | null
  readonly leaders: number
  readonly replicas: number
  readonly outOfSync: number
  readonly disks: readonly LogDirRow[] | null
}

export interface BrokerListing {
  readonly brokers: readonly BrokerRow[]
  /** The number of partitions whose preferred leader is in sync, but does not lead. */
  readonly electable: number
  readonly gaps: readonly string[]
}

export type Quorum = Awaited<ReturnType<typeof describeQuorum>>
export type QuorumNode = Quorum['nodes'][number]

export interface MoveRow extends TopicPartition {
  /** Both the old and the new replicas. */
  readonly replicas: readonly number[]
  readonly adding: readonly number[]
  readonly removing: readonly number[]
  /** The replicas in the new assignment that are not in the ISR yet. */
  readonly waitingFor: readonly number[]
  /** The bytes copied so far, out of `totalBytes`. Both are summed over the replicas being added. */
  readonly copiedBytes: number | null
  readonly totalBytes: number | null
}

export interface MoveListing {
  readonly moves: readonly MoveRow[]
  readonly gaps: readonly string[]
}

export interface PlannedMove extends TopicPartition {
  readonly previous: readonly number[]
  readonly replicas: readonly number[]
}

/** A reassignment. The preview returns this plan, and the page sends it back to start it. */
export interface MovePlan {
  readonly partitions: readonly PlannedMove[]
}

/** The goal of a run. 'leaders' balances only the preferred leaders. */
export type BalanceTask =
  | { readonly kind: 'balance' | 'leaders' }
  | { readonly kind: 'drain'; readonly broker: number; readonly directory?: string | undefined }

export interface Load {
  readonly replicas: number
  /** The number of partitions whose preferred leader is this broker. Null for a log directory. */
  readonly leaders: number | null
  readonly bytes: number
}

export interface LoadChange {
  readonly broker: number
  /** The log directory, or null in the row of the whole broker. A broker with one directory has only that row. */
  readonly directory: string | null
  readonly before: Load
  readonly after: Load
}

export interface MoveLimits {
  /** The replication throttle per broker, in bytes per second. Null means unthrottled. */
  readonly throttle: number | null
  /** The maximum number of partitions that move at the same time. */
  readonly parallel: number
}

export interface TaskPreview {
  readonly loads: readonly LoadChange[]
  /** The moves, cut to a limit; `moveCount` is the total. `directories[i]` is the target directory of `replicas[i]`. */
  readonly moves: readonly (PlannedMove & {
    readonly directories: readonly (string | null)[]
    readonly bytes: number
  })[]
  readonly moveCount: number
  readonly copiedBytes: number
  /** The number of partitions that are moving already. A run waits for them. */
  readonly movingCount: number
  /** The reasons why the task cannot start, as text for the user. */
  readonly obstacles: readonly string[]
  /** The reasons why the cluster will still be unbalanced afterwards, as text for the user. */
  readonly shortfalls: readonly string[]
  /** Whether another run has set throttles in the cluster. Starting this task stops that run. */
  readonly takesOver: boolean
  /** The bytes that must pass through the busiest replication throttle, used to estimate the run's duration. */
  readonly busiestBytes: number
  readonly defaults: MoveLimits
}

export interface RunRequest extends MoveLimits {
  readonly task: BalanceTask
  /** The `copiedBytes` that the user saw in the preview. The run is refused if it would now copy much more. */
  readonly previewedBytes: number
}

export interface BalanceRun extends MoveLimits {
  readonly task: BalanceTask
  /** The user who started the run. Null if all console users share one Kafka identity. */
  readonly user: string | null
  readonly state: 'running' | 'done' | 'cancelled' | 'stopped'
  /** Why the run has stopped. */
  readonly reason: string | null
  /** The progress of the moves. Null until the first plan is made. */
  readonly progress: MoveProgress | null
  /** The latest notices and warnings for the user. */
  readonly notes: readonly string[]
}

export interface RunStatus {
  /** The latest run of this console. */
  readonly run: BalanceRun | null
  /** True if throttles are set by a balance or drain that was interrupted, or that runs outside this console. */
  readonly hasOtherRun: boolean
}

export interface CancelOutcome {
  /** What the user should know about the throttles of the cancelled moves. */
  readonly notes: readonly string[]
}
