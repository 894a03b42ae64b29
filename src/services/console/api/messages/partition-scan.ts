import { type Batch, type BatchRecord, batchRecords, endOf, unreadable } from './batch-records.js'
import type { Bounds, BrowsedTopic } from './browsed-topic.js'
import type { Decoder } from './decoder.js'
import type { MessageSelection } from './selection.js'
import type { StepTime } from './step-time.js'
import type { MessageRow } from './types.js'

const FETCH_BYTES_MIN = 64 * 1024
const FETCH_BYTES_MAX = 1024 * 1024
const SPAN_GROWTH_MAX = 16
/** A backward fetch aims to fill this fraction of the response, which leaves room for unexpectedly large records. */
const FILL = 0.7

export interface ScanTools {
  readonly log: BrowsedTopic
  readonly decoder: Decoder
  readonly selection: MessageSelection | null
  readonly step: StepTime
  readonly isBackward: boolean
  readonly uncommitted: boolean
  readonly limit: number
}

/** An offset range [from, to) to scan, with the fetched batches that overlap it. */
interface Window {
  readonly batches: readonly Batch[]
  readonly from: number
  readonly to: number
}

/**
 * Scans one partition for matching messages, forward or backward. It buffers previews of a few matches until the caller
 * takes them, and keeps no fetched bytes. The scan runs from offset `origin` to `goal`, and has read up to `frontier`.
 * The next scan request resumes at `position`. In scan order:
 *
 *   origin ... taken or not matching ... position ... found, not yet taken ... frontier ... unread ... goal
 */
export class PartitionScan {
  readonly partition: number
  readonly origin: number
  readonly #bounds: Bounds
  readonly #tools: ScanTools
  /** The matches that `take` has yet to return, each with the position from which a new scan would find it first. */
  readonly #found: { readonly message: MessageRow; readonly position: number }[] = []
  /** The error message for each record on which the filter could not be evaluated, by offset. */
  readonly #undecided = new Map<number, string>()
  #goal: number
  #frontier: number
  #frontierTimeMs: number
  #foundMax: number
  #fetchBytes = FETCH_BYTES_MIN
  /** How many offsets below the frontier the next backward fetch starts. */
  #span: number

  /** `share` is the number of matches after which the first read stops. */
  constructor(tools: ScanTools, bounds: Bounds, origin: number, goal: number, share: number) {
    this.partition = bounds.partition
    this.origin = origin
    this.#bounds = bounds
    this.#tools = tools
    this.#goal = goal
    this.#frontier = origin
    this.#frontierTimeMs = tools.isBackward ? Infinity : -Infinity
    this.#foundMax = share
    this.#span = share
  }

  get position(): number {
    return this.#found[0]?.position ?? this.#frontier
  }

  get ahead(): number {
    return Math.abs(this.#goal - this.position)
  }

  /** The timestamp of the next match or, if there is none yet, of the last record scanned. */
  get timeMs(): number {
    return this.#found[0]?.message.timestamp ?? this.#frontierTimeMs
  }

  /** The filter errors of the records between `origin` and `position`. The next request reports later errors. */
  get undecided(): string[] {
    const { isBackward } = this.#tools
    return [...this.#undecided].flatMap(([offset, reason]) => (offset >= this.position === isBackward ? [reason] : []))
  }

  take(): MessageRow | undefined {
    return this.#found.shift()?.message
  }

  /** Fetches the next batches to scan. Returns null if the partition is unavailable or the offsets were deleted. */
  async fetch(): Promise<Window | null> {
    if (this.#tools.isBackward) return this.#fetchBackward()
    const batches = await this.#batchesAt(this.#frontier)
    return batches && windowOf(batches, this.#frontier, Math.min(endOf(batches), this.#goal))
  }

  /**
   * Fetches the batches just below the frontier. Kafka fetches only forward, so this guesses a start offset. If the
   * response ends before the frontier, it retries from a higher offset.
   */
  async #fetchBackward(): Promise<Window | null> {
    /** Where the last too-short response ended. Batches exist just below it, so a jump over a gap stops here. */
    let shortEnd = this.#goal
    while (this.#frontier > this.#goal) {
      const frontier = this.#frontier
      const offset = Math.max(this.#goal, frontier - this.#span)
      const batches = await this.#batchesAt(offset)
      if (batches === null) break
      const { baseOffset } = batches[0]!.header
      if (endOf(batches) < frontier) {
        shortEnd = endOf(batches)
        this.#span = Math.min(frontier - shortEnd, Math.ceil((frontier - offset) / 2))
      } else if (baseOffset >= frontier) {
        // Compaction removed all of [offset, frontier), so look further back with a larger span. Cross the whole gap in
        // this loop, because the next scan request would start with a small span again.
        this.#frontier = offset
        this.#span = Math.max(1, Math.min(this.#span * SPAN_GROWTH_MAX, offset - shortEnd))
      } else {
        const window = windowOf(batches, Math.max(this.#goal, baseOffset), frontier)
        const bytes = window.batches.reduce((total, { header }) => total + header.sizeInBytes, 0)
        const growth = Math.min((FILL * this.#fetchBytes) / bytes, SPAN_GROWTH_MAX)
        this.#span = Math.ceil((endOf(window.batches) - window.from) * growth)
        return window
      }
    }
    return null
  }

  async #batchesAt(offset: number): Promise<Batch[] | null> {
    const batches = await this.#tools.log.fetch(this.#bounds, offset, this.#fetchBytes)
    this.#fetchBytes = Math.min(this.#fetchBytes * 2, FETCH_BYTES_MAX)
    if (batches === null) this.#goal = this.#frontier
    if (batches !== 'deleted') return batches
    await this.#skipDeleted(offset)
    return null
  }

  /** Scans fetched batches until enough records match or time runs out. Scans at least one, to ensure progress. */
  async read(window: Window | null): Promise<void> {
    if (window === null) return
    const { isBackward, uncommitted, step, limit } = this.#tools
    for (const batch of isBackward ? window.batches.toReversed() : window.batches) {
      const from = Math.max(window.from, batch.header.baseOffset)
      const to = Math.min(window.to, batch.header.lastOffset + 1)
      this.#frontier = isBackward ? from : to
      if (batch.transaction !== 'aborted' || uncommitted) await this.#readBatch(batch, from, to)
      if (this.#found.length >= this.#foundMax) {
        this.#foundMax = Math.min(this.#foundMax * 4, limit + 1)
        return
      }
      if (step.pace.isDue) {
        await step.pace.pause()
        if (step.isOver) return
      }
    }
    this.#frontier = isBackward ? window.from : window.to
  }

  async #readBatch(batch: Batch, from: number, to: number): Promise<void> {
    const { isBackward, decoder, step } = this.#tools
    const { partition } = this
    const wanted = this.#foundMax - this.#found.length
    let records: BatchRecord[]
    try {
      records = await this.#matching(batchRecords(batch, from, to), wanted)
    } catch (error) {
      const place = { partition, offset: from, timestamp: batch.header.maxTimestamp }
      const message = { ...place, key: null, value: null, headerCount: 0, problem: unreadable(batch, error) }
      this.#found.push({ message, position: isBackward ? to : from })
      return
    }
    for (const record of records) {
      const message = await decoder.preview(batch, record)
      this.#found.push({ message, position: record.offset + (isBackward ? 1 : 0) })
      if (step.pace.isDue) await step.pace.pause()
    }
    if (records.length < wanted) return
    const last = records.at(-1)!
    this.#frontier = last.offset + (isBackward ? 0 : 1)
    this.#frontierTimeMs = last.timestamp
  }

  /** The first `wanted` matches in the direction of the scan. */
  async #matching(records: Iterable<BatchRecord>, wanted: number): Promise<BatchRecord[]> {
    const { isBackward, selection, step } = this.#tools
    const matches: BatchRecord[] = []
    let isFirst = true
    for (const record of records) {
      if (isFirst || !isBackward) this.#frontierTimeMs = record.timestamp
      isFirst = false
      const tested = selection?.(record) ?? true
      const verdict = typeof tested === 'object' ? await tested : tested
      if (verdict === true) matches.push(record)
      else if (verdict !== false) this.#undecided.set(record.offset, verdict)
      if (!isBackward && matches.length === wanted) break
      if (matches.length > wanted) matches.shift()
      if (step.pace.isDue) await step.pace.pause()
    }
    return isBackward ? matches.reverse() : matches
  }

  async #skipDeleted(offset: number): Promise<void> {
    const { log, isBackward } = this.#tools
    const [bounds] = await log.bounds([this.partition])
    if (bounds === undefined || bounds.start <= offset) {
      if (bounds !== undefined) log.unavailable.set(this.partition, 'The log was truncated while it was read.')
      this.#goal = this.#frontier
    } else if (isBackward) this.#goal = Math.min(bounds.start, this.#frontier)
    else this.#frontier = Math.min(bounds.start, this.#goal)
  }
}

function windowOf(batches: readonly Batch[], from: number, to: number): Window {
  return { batches: batches.filter(({ header }) => header.baseOffset < to), from, to }
}
