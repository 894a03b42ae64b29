import { ErrorCode } from '#protocol/errors.js'
import { allFinished } from '../../../../base/concurrency.js'
import { HttpError } from '../../../../base/http.js'
import { Deadline, Retry, type RetryPolicy } from '../../../../base/retry.js'
import { expectNotHalfRestored, mayBeHalfRestored } from '../../../../kafka-client/admin/copy-states.js'
import { checked, hasCode, isTemporary, refusal } from '../../../../kafka-client/failure.js'
import {
  EARLIEST,
  EARLIEST_LOCAL,
  type FetchLimits,
  type FetchPosition,
  fetchedBatches,
  fetchFromLeader,
  LATEST,
  type LeaderFetch,
  listFromLeader,
} from '../../../../kafka-client/leader-requests.js'
import { byLeader, findTopics, nameOf, type Topic } from '../../../../kafka-client/partitions.js'
import type { PartitionWithLeader, Transport } from '../../../../kafka-client/transport.js'
import { bufferOf } from '../../../../serde/plain.js'
import type { Batch } from './batch-records.js'

/** Thrown to trigger a retry when a partition has a leader but could not be read. */
const INCOMPLETE = Symbol('incomplete')
/** Few retries, so that one failed broker does not hold back the messages of the others. */
const RETRIES: RetryPolicy = {
  backOff: { firstMs: 50, factor: 3, maxMs: 400 },
  attemptsMax: 4,
  isTemporary: error => error === INCOMPLETE,
}
const RETRY_MS_MAX = 3000
const FETCH_WAIT_MS = 200
const REMOTE_MS_MAX = 15_000

export interface Bounds {
  readonly partition: number
  readonly start: number
  /** The last stable offset. */
  readonly stable: number
  readonly end: number
  /** The first offset whose timestamp is at or after the requested `timeMs`. */
  readonly atTime: number
}

export async function existingTopic(
  client: Transport,
  name: string,
  partitions: readonly number[] = [],
): Promise<Topic> {
  const [topic] = await findTopics(client, [name])
  if (topic === undefined) throw new HttpError(404, `topic '${name}' does not exist`)
  const absent = partitions.find(partition => partition >= topic.partitions.length)
  if (absent !== undefined) throw new HttpError(404, `topic '${name}' has no partition ${absent}`)
  return topic
}

/** Reloads the metadata of a topic. Fails if the topic was recreated, because its old offsets are then invalid. */
export async function sameTopic(client: Transport, name: string, id: string): Promise<Topic> {
  const topic = await existingTopic(client, name)
  if (topic.id !== id) throw new HttpError(409, `topic '${name}' was deleted and created again`)
  return topic
}

/** Reads a topic at arbitrary offsets for one HTTP request. If a partition fails, the others are still read. */
export class BrowsedTopic {
  /** Why each unavailable partition cannot be read. */
  readonly unavailable = new Map<number, string>()
  readonly #client: Transport
  #topic: Topic

  constructor(client: Transport, topic: Topic) {
    this.#client = client
    this.#topic = topic
  }

  /** The error for a request that cannot do without a partition. Status 503 makes the page retry. */
  errorOf(partition: number): HttpError {
    const reason = this.unavailable.get(partition) ?? 'Try again.'
    return new HttpError(503, `partition ${partition} is unavailable. ${reason}`)
  }

  /** Lists the start, stable and end offsets of the partitions. Unavailable partitions are omitted. */
  async bounds(partitions: readonly number[], timeMs?: number): Promise<Bounds[]> {
    const found: Bounds[] = []
    await this.#withLeaders(partitions, async led => {
      const list = (timestamp: number, isCommitted = false) => listFromLeader(this.#client, led, timestamp, isCommitted)
      const lists = await allFinished([
        list(EARLIEST),
        list(LATEST, true),
        list(LATEST),
        ...(timeMs === undefined ? [] : [list(timeMs)]),
      ])
      const failed = led.filter((_, at) => mayBeHalfRestored(lists[0]![at]!))
      await expectNotHalfRestored(this.#client, failed)
      for (const [at, { partition }] of led.entries()) {
        try {
          const [start = 0, stable = 0, end = 0, atTime = -1] = lists.map(
            results => checked(results[at]!, this.#nameOf(partition)).offset,
          )
          found.push({ partition, start, stable: Math.max(start, stable), end, atTime: atTime < 0 ? end : atTime })
        } catch (error) {
          this.#fail([partition], error)
        }
      }
    })
    return found
  }

  /**
   * Fetches at least one batch from `offset`, which must be below the log end. Returns null if the partition is
   * unavailable, and 'deleted' if the offset is out of range. Partitions are fetched one per request, because brokers
   * return a batch larger than `maxBytes` only for the first partition with data.
   */
  async fetch({ partition, stable }: Bounds, offset: number, maxBytes: number): Promise<Batch[] | 'deleted' | null> {
    let result: Batch[] | 'deleted' | null = null
    const name = this.#nameOf(partition)
    await this.#withLeaders([partition], async ([led]) => {
      // Use read_committed below the last stable offset, because only then does the broker list aborted transactions.
      const limits = { isCommitted: offset < stable, waitMs: FETCH_WAIT_MS, partitionBytes: maxBytes }
      const fetched = await this.#fetchAwaitingRemote({ ...led!, topicId: this.#topic.id, offset }, limits)
      if (fetched.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
        result = 'deleted'
        return
      }
      // Bytes from another thread arrive as a Uint8Array. Wrap them in a Buffer once, not for each key and value.
      const bytes = bufferOf(checked(fetched, name).records)
      const batches: Batch[] = []
      for (const { batch: header, isVisible } of fetchedBatches(bytes, fetched.abortedTransactions)) {
        const outcome = offset >= stable ? 'pending' : isVisible ? 'committed' : 'aborted'
        if (header.lastOffset >= offset)
          batches.push({
            topic: this.#topic.name,
            partition,
            bytes,
            header,
            transaction: header.isTransactional ? outcome : undefined,
          })
      }
      if (batches.length === 0) throw refusal({ errorCode: ErrorCode.OFFSET_NOT_AVAILABLE }, name)
      result = batches
    })
    return result
  }

  /** Fetches, and retries on empty responses while the leader is loading the offset from tiered storage. */
  async #fetchAwaitingRemote(position: FetchPosition, limits: FetchLimits): Promise<LeaderFetch> {
    const deadline = new Deadline(REMOTE_MS_MAX)
    for (;;) {
      const fetched = (await fetchFromLeader(this.#client, [position], limits))[0]!
      if (fetched.errorCode !== ErrorCode.NONE || fetched.records.length > 0 || deadline.leftMs <= 0) return fetched
      const [local] = await listFromLeader(this.#client, [position], EARLIEST_LOCAL)
      if (position.offset >= local!.offset) return fetched
    }
  }

  async #withLeaders(
    partitions: readonly number[],
    send: (led: PartitionWithLeader[]) => Promise<void>,
  ): Promise<void> {
    const { name: topic } = this.#topic
    const leaderOf = (partition: number) => this.#topic.partitions[partition]?.leader ?? null
    await new Retry(new Deadline(RETRY_MS_MAX), RETRIES).succeeds(async isRepeated => {
      if (isRepeated) this.#topic = await sameTopic(this.#client, topic, this.#topic.id)
      for (const partition of partitions) this.unavailable.delete(partition)
      const all = partitions.map(partition => ({ topic, partition, leader: leaderOf(partition) }))
      const numbersOf = (led: readonly PartitionWithLeader[]) => led.map(({ partition }) => partition)
      await allFinished(byLeader(all).map(led => send(led).catch(error => this.#fail(numbersOf(led), error))))
      partitions = partitions.filter(partition => this.unavailable.has(partition) && leaderOf(partition) !== null)
      if (partitions.length > 0) throw INCOMPLETE
    })
  }

  #fail(partitions: readonly number[], error: unknown): void {
    if (!isTemporary(error)) throw error
    const reason = hasCode(error, ErrorCode.LEADER_NOT_AVAILABLE) ? 'There is no leader.' : (error as Error).message
    for (const partition of partitions) this.unavailable.set(partition, reason)
  }

  #nameOf(partition: number): string {
    return nameOf({ topic: this.#topic.name, partition })
  }
}
