import type { RaftEndpoint, VoterSet } from '../../metadata/voters.js'
import type { Address } from '../../runtime/host-addresses.js'
import type { Millis } from '../../runtime/ports.js'

export interface RaftConfig {
  readonly nodeId: number
  /** The id of the directory with the metadata log. */
  readonly directoryId: string
  /** Whether this node can be a voter. Such a node syncs fetched records before its next fetch. */
  readonly isController: boolean
  /** The first of `controller.listener.names`, which the nodes of the quorum use. */
  readonly listenerName: string
  /** Addresses of this node's controller listeners. */
  readonly localEndpoints: readonly RaftEndpoint[]
  /** `controller.quorum.voters`; empty for a dynamic quorum. */
  readonly staticVoters: VoterSet
  /** `controller.quorum.bootstrap.servers`. The node asks them for the leader while it knows none. */
  readonly bootstrapServers: readonly Address[]
  readonly electionTimeoutMs: Millis
  readonly electionBackoffMsMax: Millis
  readonly fetchTimeoutMs: Millis
  readonly requestTimeoutMs: Millis
  readonly retryBackoffMs: Millis
  /** How long a leader may hold a fetch without new records. */
  readonly fetchWaitMsMax: Millis
  readonly fetchBytesMax: number
  readonly fetchSnapshotBytesMax: number
  /** `controller.quorum.auto.join.enable`. */
  readonly autoJoin: boolean
  /**
   * Whether followers start an election as soon as the leader's host refuses connections, instead of after the fetch
   * timeout.
   */
  readonly electWhenLeaderRefuses: boolean
  /**
   * Makes elections faster than in Kafka:
   *
   * - a voter that starts without a leader sends pre-votes immediately;
   * - a former leader that restarts names the other voters as its preferred successors;
   * - a candidate tries again soon if it has lost, or could only win with voters that are down;
   * - an observer that searches for the leader does not wait long for a silent voter;
   * - a follower waits less before it sends UpdateRaftVoter to a new leader.
   */
  readonly quickElections: boolean
  /** How long a leader that shuts down waits for the acknowledgements of its resignation. */
  readonly shutdownMsMax: Millis
}
