import { CURRENT_MAGIC, isTransactional, magic, sizeInBytes } from '#protocol/records/batch.js'
import { readChecked } from '#storage/integrity/checked-batches.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { AbortedTransaction } from '#storage/segment/aborted-index.js'
import { baseOffsetAt, hasNoRecords, lastOffsetAt } from '#storage/segment/any-batch.js'
import type { BatchPrefix, RemoteRead, RemoteRequest } from '../../replication/partition/remote-log.js'
import type { Millis } from '../../runtime/ports.js'
import type { RemoteSegment } from '../remote-segment.js'
import { type AbortedRange, abortedWithin, collectAborted } from './aborted-transactions.js'
import { BatchCursor, type BatchPlace } from './batch-cursor.js'
import type { ChunkLease } from './chunk-lease.js'
import { HeldBytes } from './held-bytes.js'
import { type ReadAheadWindow, readAhead } from './read-ahead.js'
import type { ReadTools } from './reader-parts.js'
import { SegmentSpans, type Span } from './segment-spans.js'

/** The read-ahead state of a sequential consumer. Each background read passes it on to the next one. */
export interface ReadAheadState {
  readonly place: BatchPlace | null
  /** The number of bytes to prefetch for this reader. */
  readonly aheadBytes: number
  /** Cached aborted transactions up to the segment's end, with the partition's leader epoch when they were read. */
  readonly aborted: (AbortedRange & { readonly leaderEpoch: number }) | null
}

export const NO_READ_AHEAD: ReadAheadState = { place: null, aheadBytes: 0, aborted: null }

/** Performs a RemoteRead. */
export class RemoteLoad implements RemoteRead {
  readonly isRemote = true
  request: RemoteRequest
  readonly log: PartitionLog
  readonly lease: ChunkLease
  readonly waiters: RemoteRead['waiters'] = new Set()
  state: 'dormant' | 'running' | 'done' = 'dormant'
  askedAt: Millis | null = null
  /** The offset up to which the latest fetch could read, such as the high watermark. Read-ahead stops there. */
  askedBoundOffset: number
  /** The time of the load's latest event: its creation, its completion, or a fetch that asked for it. */
  wantedAt: Millis
  /** How long a fetch has waited for the load. */
  waitedMs: Millis = 0
  /** The earliest time at which the load may start. It implements the backoff after a failure. */
  startsAt: Millis = -Infinity
  error: unknown = null

  bytes = 0
  nextOffset = -1
  /** The segment and the position of the records. The segment is null if they are local. */
  segment: RemoteSegment | null = null
  position = 0
  ahead: ReadAheadState
  #held: HeldBytes | null = null
  #lastEpoch = -1
  #isTransactional = false
  /** Whether the load is one empty batch, and its reader skips those. */
  #isEmpty = false

  constructor(request: RemoteRequest, lease: ChunkLease, ahead: ReadAheadState, now: Millis) {
    this.request = request
    this.askedBoundOffset = request.boundOffset
    this.log = request.partition.log
    this.lease = lease
    this.ahead = ahead
    this.wantedAt = now
  }

  async run(tools: ReadTools, window: ReadAheadWindow): Promise<void> {
    const { partition, fetchOffset, boundOffset, isReadCommitted } = this.request
    const { leaderEpoch } = partition
    const spans = await SegmentSpans.of(tools.catalog, partition)
    let endOffset = fetchOffset
    // Continue with the next segment until records are found. Earlier compaction can leave a gap at a segment's end.
    while (this.bytes === 0 && endOffset < boundOffset) {
      const offset = endOffset
      if (offset >= this.log.localStartOffset) {
        await this.#readLocal(offset)
        if (this.bytes === 0) break
        endOffset = this.nextOffset
      } else {
        const span = await spans.require(offset)
        endOffset = Math.min(span.endOffset, boundOffset)
        await this.#readSpan(tools, spans, span, offset, window)
      }
      if (this.bytes === 0 || !this.#isEmpty || this.nextOffset >= boundOffset) continue
      endOffset = this.nextOffset
      if (this.segment !== null) this.ahead = { ...this.ahead, place: this.placeOf(endOffset) }
      this.bytes = 0
    }
    if (this.bytes === 0) return
    this.#lastEpoch = spans.epochOf(this.nextOffset - 1)
    if (!isReadCommitted || !this.#isTransactional) return
    const known = this.ahead.aborted
    if (known?.leaderEpoch === leaderEpoch && known.from <= fetchOffset && known.to >= this.nextOffset) return
    const aborted = await collectAborted(tools, spans, fetchOffset, this.nextOffset, endOffset)
    this.ahead = { ...this.ahead, aborted: { ...aborted, leaderEpoch } }
  }

  async #readSpan({ files }: ReadTools, spans: SegmentSpans, span: Span, offset: number, window: ReadAheadWindow) {
    const { bytesMax, boundOffset, isReadCommitted } = this.request
    const cursor = new BatchCursor(await files.open(span.segment), this.lease, window.readBytes)
    await cursor.approach(files, offset, this.ahead.place)
    for (let wanted = bytesMax, isFirst = true; !cursor.isAtEnd; isFirst = false) {
      const holding = cursor.hold(wanted)
      const { position } = cursor
      if (isFirst) readAhead(files, this.lease, { ...window, spans, span, position, isReadCommitted })
      await holding
      this.lease.requireOpen()
      cursor.skipTo(offset)
      if (!cursor.peek()) continue
      wanted = Math.max(bytesMax, cursor.checkedBytes)
      if (Math.min(cursor.position + wanted, span.segment.size) > cursor.held!.end) continue
      this.#takeBatches(cursor, Math.min(span.endOffset, boundOffset), Math.max(bytesMax, cursor.size))
      return
    }
  }

  #takeBatches(cursor: BatchCursor, endOffset: number, bytesMax: number): void {
    const held = cursor.held!
    this.#held = held
    this.segment = cursor.of.segment
    this.position = cursor.position
    if (cursor.lastOffset >= endOffset) return
    cursor.check()
    this.#isEmpty = this.request.skipsEmpty === true && hasNoRecords(held.buffer, held.at)
    // Stop before later damage. The next read reports it.
    do {
      this.#isTransactional ||= magic(held.buffer, held.at) === CURRENT_MAGIC && isTransactional(held.buffer, held.at)
      this.bytes += cursor.size
      this.nextOffset = cursor.lastOffset + 1
      cursor.skip()
    } while (!this.#isEmpty && cursor.peekIntact(bytesMax - this.bytes) && cursor.lastOffset < endOffset)
  }

  /** Reads one local batch, so that a consumer advances when compaction has removed the last remote records. */
  async #readLocal(offset: number): Promise<void> {
    const result = await readChecked(this.log, offset, 1)
    if (result === null || lastOffsetAt(result.buffer, 0) >= this.request.boundOffset) return
    const { buffer } = result
    this.#held = new HeldBytes([{ start: 0, end: buffer.length, buffer }])
    this.segment = null
    this.position = 0
    this.bytes = buffer.length
    this.nextOffset = lastOffsetAt(buffer, 0) + 1
    this.#isTransactional = true
    this.#isEmpty = this.request.skipsEmpty === true && hasNoRecords(buffer, 0)
  }

  /** Whether the loaded records are still valid for this request. The log's leader epochs must already be loaded. */
  answers({ partition, boundOffset }: RemoteRequest): boolean {
    if (partition.log !== this.log) return false
    if (this.bytes === 0 || this.#isEmpty) return boundOffset === this.request.boundOffset
    const { aborted } = this.ahead
    if (this.#isTransactional && aborted !== null && aborted.leaderEpoch !== partition.leaderEpoch) return false
    // If the last record still has the same leader epoch, no truncation has replaced the loaded records.
    return this.nextOffset <= boundOffset && this.log.epochOf(this.nextOffset - 1) === this.#lastEpoch
  }

  portion(bytesMax: number, minOneBatch: boolean, lastOffset = Infinity): BatchPrefix {
    if (this.bytes <= bytesMax && this.nextOffset - 1 <= lastOffset) return this
    const held = this.#held!
    let bytes = 0
    let nextOffset = this.request.fetchOffset
    while (bytes < this.bytes && (bytes === 0 || nextOffset <= lastOffset)) {
      held.seek(this.position + bytes)
      const size = sizeInBytes(held.buffer, held.at)
      if (bytes + size > bytesMax && !(bytes === 0 && minOneBatch)) break
      bytes += size
      nextOffset = lastOffsetAt(held.buffer, held.at) + 1
    }
    return { bytes, nextOffset }
  }

  /** Returns the place of the first batch that does not end before `offset`. The records must be remote. */
  placeOf(offset: number): BatchPlace {
    const segmentId = this.segment!.id
    if (offset >= this.nextOffset)
      return { segmentId, position: this.position + this.bytes, offsetMin: this.nextOffset }
    const held = this.#held!
    for (let position = this.position; ; position += sizeInBytes(held.buffer, held.at)) {
      held.seek(position)
      const offsetMin = baseOffsetAt(held.buffer, held.at)
      if (lastOffsetAt(held.buffer, held.at) >= offset) return { segmentId, position, offsetMin }
    }
  }

  abortedBefore(offset: number): AbortedTransaction[] {
    const { aborted } = this.ahead
    return aborted === null || !this.#isTransactional ? [] : abortedWithin(aborted, this.request.fetchOffset, offset)
  }

  copy(target: Buffer, at: number, from: number, length: number): void {
    this.lease.requireOpen()
    this.#held!.copy(target, at, this.position + from, length)
  }
}
