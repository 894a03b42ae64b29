import { batchPositions } from '#protocol/records/batch.js'
import type { PartitionLog } from '../log/log.js'
import type { ReadResult } from '../log/log-types.js'
import { digestBatch } from '../segment/digest.js'
import type { Segment } from '../segment/segment.js'
import { suspectOffset } from './checked-batches.js'

/**
 * Compares the segments of a log with their digests while it is read in order. Where a log has gaps, nothing else shows
 * a damaged base offset or leader epoch, and the copy would get a digest that vouches for it.
 */
export class CopyCheck {
  #segment: Segment | undefined
  #bytes = 0
  #digest = 0

  /**
   * Adds the complete batches of a read. If they end a segment that is damaged, reports that segment and returns its
   * base offset. Otherwise returns null. A segment whose beginning was not added passes unchecked.
   */
  add(log: PartitionLog, { buffer, firstBatchOffset }: ReadResult): number | null {
    const segment = log.state.segments[log.state.segmentIndexOf(firstBatchOffset)]
    if (segment !== this.#segment) [this.#segment, this.#bytes, this.#digest] = [segment, 0, 0]
    for (const at of batchPositions(buffer)) this.#digest = digestBatch(this.#digest, buffer, at)
    this.#bytes += buffer.length
    if (segment?.size !== this.#bytes || (segment.digest ?? this.#digest) === this.#digest) return null

    this.#segment = undefined
    suspectOffset(log, segment.baseOffset)
    return segment.baseOffset
  }
}
