import type { Api, Decoded, Encodable, Fields } from '#protocol/schema.js'
import type { Retry, RetryPolicy } from '../base/retry.js'
import { isTemporary } from './failure.js'
import type { Topic, TopicPartition } from './partitions.js'

/** A partition, with the leader that the caller knows. */
export interface PartitionWithLeader extends TopicPartition {
  readonly leader: number | null
  /** If it is given, a new topic of the same name counts as another leader. */
  readonly topicId?: string
  /** If it is given, only the leader of this epoch serves a Fetch or ListOffsets request. */
  readonly leaderEpoch?: number
}

/**
 * How a client reaches a cluster: `Client` over TCP with the permissions of a user, `NodeTransport` from within a node
 * with the permissions of that node. Requests reject with Failure.
 */
export interface Transport {
  readonly timeoutMs: number
  /** Begins the attempts at one piece of work. They end after `timeoutMs`, or when `signal` aborts. */
  retry(signal?: AbortSignal): Retry
  /** Those of the topics that exist, in any order. `names`: null for all. */
  topics(names: readonly string[] | null): Promise<Topic[]>
  /** For requests that any broker serves, and that may be repeated. */
  toAny<Q extends Fields, R extends Fields>(api: Api<Q, R>, request: Encodable<Q>): Promise<Decoded<R>>
  /** One attempt. The request is about `partitions`, which have the same leader. */
  toLeader<Q extends Fields, R extends Fields>(
    partitions: readonly PartitionWithLeader[],
    api: Api<Q, R>,
    request: Encodable<Q>,
  ): Promise<Decoded<R>>
}

/** The rules of both transports. */
export const REQUEST_RETRIES: RetryPolicy = { backOff: { firstMs: 20, factor: 1.5, maxMs: 500 }, isTemporary }

/** The timeout that requests carry. It is shorter than the client's, so that the broker can still send its reason. */
export function brokerTimeoutOf({ timeoutMs }: Pick<Transport, 'timeoutMs'>): number {
  return Math.min(Math.ceil(timeoutMs * 0.8), 2 ** 31 - 1)
}
