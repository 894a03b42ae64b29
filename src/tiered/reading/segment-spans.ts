/*
 * After an unclean election, a remote segment may match this replica's log at first, and then continue with records
 * that the election discarded. Readers use only the part with the same leader epochs, which is called a span:
 *
 *   replica   | epoch 3          | epoch 5
 *   segment       | epoch 3              | epoch 4 |
 *   span          |--------------|
 */

import type { EpochEntry } from '#storage/log/epochs/epoch-history.js'
import { bisect } from '../../base/lists.js'
import type { Partition } from '../../replication/partition/partition.js'
import { lookUpIn } from '../../replication/partition/partition-lookup.js'
import { apiError } from '../../replication/replication-error.js'
import { epochAt } from '../metadata/lineage.js'
import type { Catalog, Lineage, RemoteSegment, TieredPartitionId } from '../remote-segment.js'

export interface Span {
  readonly segment: RemoteSegment
  /** The offset after the last record of the span. */
  readonly endOffset: number
}

/** Finds the remote segments of a replica, using a snapshot of its leader epochs. */
export class SegmentSpans {
  readonly partition: Partition
  readonly #catalog: Catalog
  readonly #of: TieredPartitionId
  readonly #lineage: Lineage

  private constructor(catalog: Catalog, partition: Partition) {
    const { topic, index, log } = partition
    this.partition = partition
    this.#catalog = catalog
    this.#of = { topic: topic.name, topicId: topic.id, partition: index }
    this.#lineage = { epochs: log.epochEntries(), logStartOffset: log.logStartOffset, logEndOffset: log.logEndOffset }
  }

  /** Snapshots the log's leader epochs. Rejects with REPLICA_NOT_AVAILABLE while segment metadata is loading. */
  static async of(catalog: Catalog, partition: Partition): Promise<SegmentSpans> {
    const spans = await lookUpIn(partition, () => new SegmentSpans(catalog, partition))
    if (catalog.isReady(spans.#of)) return spans
    throw apiError('REPLICA_NOT_AVAILABLE', `The list of the remote segments of ${partition.name} is not loaded yet`)
  }

  /** The leader epoch of the replica's record at `offset`; -1 if it is unknown. */
  epochOf(offset: number): number {
    return epochAt(this.#lineage.epochs, offset)
  }

  /** Finds the remote segment that holds the replica's record at `offset`; null if the metadata lists none. */
  find(offset: number): Span | null {
    const span = this.#spanOf(this.#catalog.segmentAt(this.#of, this.epochOf(offset), offset), offset)
    if (span !== null) return span
    // Search again without an epoch, because records in old message formats have none.
    const [first] = this.#catalog.segmentsFrom(this.#of, this.#lineage, offset)
    return this.#spanOf(first, offset)
  }

  #spanOf(segment: RemoteSegment | undefined, offset: number): Span | null {
    if (segment === undefined || segment.startOffset > offset) return null
    const endOffset = agreedEnd(segment, this.#lineage.epochs, offset)
    return endOffset > offset ? { segment, endOffset } : null
  }

  /**
   * Like `find`, but refreshes the catalog if the span is missing: another broker may have just uploaded it. If it is
   * still missing, rejects with a retriable error. Kafka sends OFFSET_OUT_OF_RANGE here, which would make consumers
   * skip records that may still exist.
   */
  async require(offset: number): Promise<Span> {
    const known = this.find(offset)
    if (known !== null) return known
    const { name, log } = this.partition
    await this.#catalog.catchUp(this.#of).catch(error => {
      const why = (error as Error).message
      throw apiError('REPLICA_NOT_AVAILABLE', `The list of the remote segments of ${name} is not up to date: ${why}`)
    })
    const span = this.find(offset)
    if (span !== null) return span
    if (offset < log.logStartOffset) throw apiError('REPLICA_NOT_AVAILABLE', `The start of ${name} has just moved`)
    throw apiError('KAFKA_STORAGE_ERROR', `No remote segment of ${name} has offset ${offset}`)
  }
}

/** The number of epochs that start at or before `offset`. */
function countUpTo(epochs: readonly EpochEntry[], offset: number): number {
  return bisect(0, epochs.length, i => epochs[i]![1] <= offset)
}

/** Returns the first offset from `offset` on at which the segment ends, or its leader epoch differs from `own`. */
function agreedEnd(segment: RemoteSegment, own: readonly EpochEntry[], offset: number): number {
  const { epochs, endOffset } = segment
  for (let at = offset; at <= endOffset;) {
    const [inSegment, inOwn] = [countUpTo(epochs, at), countUpTo(own, at)]
    if (inSegment > 0 && inOwn > 0 && epochs[inSegment - 1]![0] !== own[inOwn - 1]![0]) return at
    at = Math.min(epochs[inSegment]?.[1] ?? Infinity, own[inOwn]?.[1] ?? Infinity)
  }
  return endOffset + 1
}
