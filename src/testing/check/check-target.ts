import type { RequestWatcher } from '../controls/faults/tapped-connection.js'
import type { TestControls } from '../controls/control-types.js'
import type { NodeSwitch } from '../controls/lifecycle/lifecycle-types.js'

/** The broker or cluster on which a check runs. */
export interface CheckTarget {
  readonly kafka: TestControls & { readonly bootstrapServers: string; readonly registryUrl: string | null }
  /** The running brokers. */
  nodes(): readonly NodeSwitch[]
  readonly inside: {
    /** Shows each request of a client to `watcher`, until the returned function is called. */
    watch(watcher: RequestWatcher): () => void
    /** Returns the id and the number of partitions of a topic; undefined if it does not exist. */
    topic(name: string): { readonly id: string; readonly partitions: number } | undefined
    /** Aborts the open transaction of a producer, as its timeout would. */
    fence(transactionalId: string): Promise<void>
  }
}

/** Thrown if the check cannot go on, although the consumer has made no mistake that the check could prove. */
export class NotShown extends Error {}
