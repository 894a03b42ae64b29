import type { ChunkLease } from './chunk-lease.js'
import type { SegmentFiles } from './segment-files.js'
import type { SegmentSpans, Span } from './segment-spans.js'

/** Read-ahead covers at most this many segments, however small they are. */
const SEGMENTS_MAX = 32

/** How many bytes to read ahead in all (`bytes`), and in each request to the store (`readBytes`). */
export interface ReadAheadWindow {
  readonly bytes: number
  readonly readBytes: number
}

export interface AheadRequest extends ReadAheadWindow {
  readonly spans: SegmentSpans
  readonly span: Span
  readonly position: number
  readonly isReadCommitted: boolean
}

/**
 * Starts to read ahead from a position, across segments, up to the start of the local log. Loads missing manifests
 * first. Ignores failures: the read that later needs the bytes reports them.
 */
export function readAhead(files: SegmentFiles, lease: ChunkLease, request: AheadRequest): void {
  const { spans, readBytes, isReadCommitted } = request
  let span: Span | null = request.span
  let { position, bytes: left } = request
  for (let count = 0; span !== null && left > 0 && count < SEGMENTS_MAX; count++) {
    const { segment, endOffset }: Span = span
    const [start, end] = [position, Math.min(segment.size, position + left)]
    const open = files.peek(segment)
    if (open !== undefined && !lease.holdAhead(open, start, end, readBytes)) return
    if (open === undefined) {
      const onOpen = async (): Promise<void> => {
        const opened = await files.open(segment, false)
        if (lease.holdAhead(opened, start, end, readBytes) && isReadCommitted) {
          await files.index(opened, 'transactionIndex', false)
        }
      }
      onOpen().catch(() => {})
    }
    left -= end - start
    position = 0
    span = endOffset < spans.partition.log.localStartOffset ? spans.find(endOffset) : null
  }
}
