/** What a plan is to achieve. An empty goal gives an empty plan. */
export interface Goal {
  /**
   * - `all`: repair racks, and even out replicas, preferred leaders and bytes over nodes and over their directories.
   * - `leaders`: even out only the preferred leaders, which copies nothing.
   * - Omitted: move only what the other fields require, to the places that keep the cluster most even.
   */
  readonly evens?: 'all' | 'leaders' | undefined
  /** Only these nodes may receive replicas from other nodes. Use it with `evens: 'all'` to fill new nodes. */
  readonly onto?: readonly number[] | undefined
  /** Restricts planning to these topics. Other partitions are neither counted nor moved. */
  readonly topics?: readonly string[] | undefined
  /** Nodes, or single directories of nodes, that must lose all replicas. They may be down. */
  readonly leaving?: readonly Location[] | undefined
  /** A partition that loses a replica to `leaving` gets a replacement only while it has fewer replicas than this. */
  readonly factorMax?: number | undefined
  /** New replication factors by topic. */
  readonly factors?: ReadonlyMap<string, number> | undefined
  /** Whether to move replicas out of full directories. */
  readonly relieves?: boolean | undefined
  /** The percentage of used space above which a file system is full. The default is FULL_PERCENT. */
  readonly fullPercent?: number | undefined
}

export interface Location {
  readonly node: number
  readonly directory?: string | undefined
}

export const FULL_PERCENT = 90
/**
 * The margin below the "full" threshold, in percentage points. With a threshold of 90%, balancing fills a directory to
 * at most 80%, and relieves a full one down to 80%. This prevents back-and-forth moves as partitions grow. Only
 * required moves may use the margin.
 */
export const HEADROOM_PERCENT = 10
/** The maximum number of moves that copy data at once. More could overflow the throttled-replicas option. */
export const PARALLEL_MAX = 200

export interface Plan {
  readonly moves: readonly Move[]
  /** The partitions for which `Goal.leaving` or `Goal.factors` cannot be satisfied. */
  readonly blockers: readonly MoveBlocker[]
}

/** A change to one partition's replica set, replica order or log directories. */
export interface Move {
  readonly topic: string
  readonly partition: number
  /** The size of one replica. */
  readonly bytes: number
  readonly from: readonly number[]
  readonly to: readonly number[]
  /** The target directory for each node of `to`, or null where the move does not choose one. */
  readonly directories: readonly (string | null)[]
}

/** A partition that cannot move, with the reason. */
export interface MoveBlocker {
  readonly topic: string
  readonly partition: number
  readonly reason: BlockReason
}

/**
 * Why a partition cannot move. The planner and the schedule both report:
 * - `offline`: the partition has no leader to copy from.
 * - `space`: no target directory has room.
 * - `min-isr`: fewer replicas than min.insync.replicas would be in sync after the move.
 *
 * Only the planner reports:
 * - `moving`: the partition is moving already.
 * - `nodes`: too few nodes are up and have a directory that is not cordoned.
 *
 * Only the schedule reports, when a planned move is about to start:
 * - `changed`: the partition is gone, is moving, or has other replicas than the plan expects.
 * - `down`: the move would wait for a node that is down.
 * - `closed`: the target directory is unknown, offline or cordoned.
 */
export type BlockReason = 'offline' | 'space' | 'min-isr' | 'moving' | 'nodes' | 'changed' | 'down' | 'closed'
