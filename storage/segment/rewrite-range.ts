import { done, type FileCalls, type FileSteps } from '../file-job.js'
import { systemError } from '../queue/queue-context.js'
import { completeSizeAt, HEADER_BYTES_MAX, lastOffsetAt } from './any-batch.js'
import { isDamaged, judgeBatch, placeFrom } from './batch-rule.js'

const CHUNK_BYTES = 4 * 1024 * 1024

export interface WrittenRange {
  readonly position: number
  readonly end: number
  /** If it is set, the range has whole batches from this offset on, and they are checked. */
  readonly offset?: number | undefined
}

/**
 * Reads a range of a file, writes it again and syncs it, all through one descriptor. That stores the range even if an
 * earlier write-back has failed unnoticed, which leaves the pages in the cache but marks them as written. If Linux has
 * dropped those pages since, the read returns other bytes than were written. The check then throws EIO.
 */
export function* rewriteRange(calls: FileCalls, path: string, range: WrittenRange): FileSteps<void> {
  const file = yield* done(calls.open(path))
  try {
    const { end } = range
    let { position, offset } = range
    let buffer = Buffer.allocUnsafeSlow(Math.min(CHUNK_BYTES, end - position))
    while (position < end) {
      const wanted = Math.min(buffer.length, end - position)
      const count = yield* done(calls.read(file, buffer.subarray(0, wanted), position))
      if (count < wanted) throw lostError(path, position + count)

      // The chunk ends before the first batch that it does not hold completely.
      let bytes = offset === undefined ? count : 0
      let size = 0
      while (offset !== undefined && bytes < count && (count === end - position || bytes + HEADER_BYTES_MAX <= count)) {
        size = completeSizeAt(buffer, bytes, end - position - bytes)
        if (bytes + size > count) break
        if (isDamaged(judgeBatch(buffer, bytes, placeFrom(offset), end - position, count)))
          throw lostError(path, position + bytes)
        offset = lastOffsetAt(buffer, bytes) + 1
        bytes += size
      }

      if (bytes === 0) buffer = Buffer.allocUnsafeSlow(size)
      else yield* done(calls.overwrite(file, position, buffer.subarray(0, bytes)))
      position += bytes
    }
  } finally {
    file.close()
  }
}

function lostError(path: string, position: number): Error {
  return systemError('EIO', `the disk has lost what was written at byte ${position}`, path)
}
