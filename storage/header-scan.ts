import type { HeaderCursor } from './header-cursor.js'
import type { LogEnvironment } from './log-environment.js'
import type { Segment } from './segment.js'

/** Other work runs after this many bytes of a segment. */
const stepBytes = 1024 * 1024

/**
 * Calls `visit` for each batch from `position` on, until it returns false, and never makes the event loop wait for the
 * device. If `visit` reads, it must change nothing before that, because it is called again after a cold read.
 *
 * Resolves with the position at which the scan has ended, or with -1 if the segment was truncated or removed in the
 * meantime, or `isOver` returned true. Rejects with a disk error.
 */
export async function scanHeaders(
  { io, cursor }: LogEnvironment,
  segment: Segment,
  position: number,
  visit: (cursor: HeaderCursor) => boolean,
  isOver: () => boolean = () => false,
): Promise<number> {
  const { truncations } = segment
  /** Returns whether the scan goes on. Each attempt continues where the last one was interrupted. */
  const step = (until: number): boolean => {
    if (segment.isRemoved || segment.truncations !== truncations || isOver()) {
      position = -1
      return false
    }
    cursor.start(segment.file, position, segment.size)
    while (position < until) {
      if (!cursor.next() || !visit(cursor)) return false
      position += cursor.size
    }
    return position < segment.size
  }
  for (;;) {
    const until = position + stepBytes
    if (!(await io.read(() => step(until)))) return position
    if (segment.isRemoved || isOver()) return -1
    // Cached steps never leave the event loop. This read does, and makes the system read ahead.
    await segment.file.readIntoAsync(Buffer.allocUnsafe(1), 0, 1, position)
  }
}
