/*
 * Reads the headers of a segment that may be damaged. Unlike the segment's own methods, these functions accept a torn
 * end, and go on where the offsets fall: the batch before that place may have a damaged base offset.
 */

import { lastOffsetAt } from '../../segment/any-batch.js'
import { digestBatch } from '../../segment/digest.js'
import type { Segment } from '../../segment/segment.js'

/** Returns the offset after the last complete batch. */
export function readEnd(segment: Segment): number {
  let end = segment.baseOffset
  const cursor = segment.cursorAt(segment.positionBefore(Infinity))
  while (cursor.next(false)) end = lastOffsetAt(cursor.buffer, cursor.at) + 1
  return end
}

/** Returns the digest of all complete batches, and the position of the last one. */
export function readDigest(segment: Segment): { digest: number; lastPosition: number } {
  let [digest, lastPosition] = [0, 0]
  for (const cursor = segment.cursorAt(0); cursor.next(false); lastPosition = cursor.position)
    digest = digestBatch(digest, cursor.buffer, cursor.at)
  return { digest, lastPosition }
}
