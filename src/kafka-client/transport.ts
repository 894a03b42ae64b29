import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import type { Retry, RetryPolicy } from '../base/retry.js'
import { isTemporary } from './failure.js'
import type { Topic, TopicPartition } from './partitions.js'

/** A partition, with the leader that the caller knows. */
export interface PartitionWithLeader extends TopicPartition {
  readonly leader: number | null
  /** If set, `NodeTransport` abandons the request when the topic is deleted and re-created. */
  readonly topicId?: string
  /** If set, Fetch and ListOffsets requests fail unless the leader has this epoch. */
  readonly leaderEpoch?: number
}

/**
 * How a client reaches a cluster: `Client` over TCP with the permissions of a user, `NodeTransport` from within a node
 * with the permissions of that node. Requests reject with Failure.
 */
export interface Transport {
  readonly timeoutMs: number
  /** Creates the retry state for one operation. Retries end after `timeoutMs`, or when `signal` aborts. */
  retry(signal?: AbortSignal): Retry
  /** Describes the named topics, or all if `names` is null. Unknown names are left out. */
  topics(names: readonly string[] | null): Promise<Topic[]>
  /** Sends an idempotent request to any broker, with retries. */
  toAny<Q extends Fields, R extends Fields>(api: Api<Q, R>, request: Encodable<Q>): Promise<DecodedFields<R>>
  /** Sends a request once to the common leader of `partitions`. */
  toLeader<Q extends Fields, R extends Fields>(
    partitions: readonly PartitionWithLeader[],
    api: Api<Q, R>,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>>
}

/** The retry policy of `Client` and `NodeTransport`. */
export const REQUEST_RETRIES: RetryPolicy = { backOff: { firstMs: 20, factor: 1.5, maxMs: 500 }, isTemporary }

/** The timeout to put in requests. It is below the client's timeout, so the broker's error arrives in time. */
export function brokerTimeoutOf({ timeoutMs }: Pick<Transport, 'timeoutMs'>): number {
  return Math.min(Math.ceil(timeoutMs * 0.8), 2 ** 31 - 1)
}
