import { ErrorCode } from '#protocol/errors.js'
import { trustBatches } from '../../../kafka-client/batch-order.js'
import {
  EARLIEST,
  EARLIEST_LOCAL,
  fetchFromLeader,
  LATEST,
  type LeaderFetch,
  listFromLeader,
  type Produced,
  produceToLeader,
} from '../../../kafka-client/leader-requests.js'
import type { TopicImage } from '../../../metadata/image.js'
import type { Operation } from './operation.js'

const FETCH_BYTES_MAX = 1024 * 1024
const REQUEST_TIMEOUT_MS = 30_000
const TIMESTAMPS = { start: EARLIEST, 'local start': EARLIEST_LOCAL, end: LATEST } as const

/** Requests to the leader of one partition. Each is one attempt, and may throw NotYet. */
export class PartitionRequests {
  readonly operation: Operation
  readonly topic: TopicImage
  readonly index: number
  readonly name: string

  constructor(operation: Operation, topic: TopicImage, index: number) {
    this.operation = operation
    this.topic = topic
    this.index = index
    this.name = `${topic.name}-${index}`
  }

  /** The partition with its current leader. */
  get led() {
    return this.operation.led(this.topic, this.index)
  }

  /**
   * Requests the log start offset, the local log start offset, the high watermark, or the first offset at or after a
   * timestamp. Returns -1 if no record is that recent.
   */
  async offset(which: keyof typeof TIMESTAMPS | number): Promise<number> {
    const timestamp = typeof which === 'number' ? which : TIMESTAMPS[which]
    const result = (await listFromLeader(this.operation, [this.led], timestamp))[0]!
    this.operation.expect(result, this.name)
    return result.offset
  }

  /** Fetches from an offset without waiting for new records. Returns null if the offset is out of range. */
  async fetch(offset: number, uncommitted: boolean): Promise<LeaderFetch | null> {
    const limits = { isCommitted: !uncommitted, waitMs: 0, partitionBytes: FETCH_BYTES_MAX }
    const position = { ...this.led, offset }
    const result = (await fetchFromLeader(this.operation, [position], limits))[0]!
    if (result.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) return null
    this.operation.expect(result, this.name)
    const { records, damage } = await trustBatches(this.operation, position, result)
    if (damage !== null) throw this.operation.error(damage.message)
    return { ...result, records }
  }

  /** Writes a batch with acks=all. The caller checks the error code. */
  async append(records: Buffer): Promise<Produced> {
    const { operation, topic } = this
    if (operation.image.topics.byId(topic.id) === undefined) throw operation.error(`${topic.name} was deleted`)
    return (await produceToLeader(operation, [{ ...this.led, records }], REQUEST_TIMEOUT_MS))[0]!
  }
}

export function partitionsOf(operation: Operation, topic: TopicImage): PartitionRequests[] {
  return topic.partitions.map((_, index) => new PartitionRequests(operation, topic, index))
}
