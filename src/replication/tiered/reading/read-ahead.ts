import type { ChunkLease } from './chunk-lease.js'
import type { SegmentFiles } from './segment-files.js'
import type { SegmentSpans, Span } from './segment-spans.js'

/** A window of small segments ends after this many. */
const SEGMENTS_MAX = 32

/** How far a reader reads ahead, and with how many bytes for each call of the store. */
export interface Window {
  readonly bytes: number
  readonly readBytes: number
}

export interface AheadRequest extends Window {
  readonly spans: SegmentSpans
  readonly span: Span
  readonly position: number
  readonly isReadCommitted: boolean
}

/**
 * Begins to read the window behind a position, across segments, up to the local log. A segment whose manifest is
 * missing is read when that has arrived. Failures are left to the read that needs the bytes.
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
