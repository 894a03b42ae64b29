/** Decides which records a share fetch acquires. Acquisitions are kept only in memory. */
import type { Millis } from '../../runtime/ports.js'
import type { DeliveryConfig } from '../share-config.js'
import {
  type DeliveryBatch,
  type InclusiveRange,
  type InFlight,
  type RecordRun,
  RecordState,
  sizeOf,
  unlock,
} from './in-flight.js'
import { expectDeliverable } from './invariants.js'

export interface AcquiredRange extends InclusiveRange {
  readonly deliveryCount: number
}

/** The limits of one member's fetch from one partition. */
export interface Demand {
  readonly memberId: string
  readonly recordsMax: number
  /** The preferred size of acquired ranges. */
  readonly batchSize: number
  /** Whether `recordsMax` is a strict limit (KIP-1206). Otherwise the last batch is delivered completely. */
  readonly isRecordLimit: boolean
}

/** A record batch of the log. */
export interface LogBatch extends InclusiveRange {
  /** Whether the batch belongs to an aborted transaction, so that the group must not see its records. */
  readonly isAborted: boolean
}

/** Delivery pauses while this many records wait for their dead letters, because each of them takes memory. */
const WAITING_MAX = 10_000

/** The number of further records that may be in flight. */
function roomOf(inFlight: InFlight, config: DeliveryConfig): number {
  return inFlight.waitingCount >= WAITING_MAX ? 0 : config.recordLocksMax - inFlight.size
}

/** Whether the limits permit acquiring records. They never block redeliveries. */
export function canAcquire(inFlight: InFlight, config: DeliveryConfig): boolean {
  return roomOf(inFlight, config) > 0 || inFlight.fetchOffset < inFlight.endOffset
}

function limitsOf(inFlight: InFlight, { recordsMax }: Demand, config: DeliveryConfig) {
  const room = roomOf(inFlight, config)
  if (room > 0) return { recordsMax: Math.min(recordsMax, room), lastOffset: Infinity }
  return { recordsMax, lastOffset: inFlight.endOffset - 1 }
}

/** The last offset that the member could acquire. The log need not be read beyond the batch with this offset. */
export function lastWantedOffset(inFlight: InFlight, demand: Demand, config: DeliveryConfig): number {
  const limits = limitsOf(inFlight, demand, config)
  let left = limits.recordsMax
  let lastAvailable = -1
  for (const run of inFlight.runs) {
    if (run.state !== RecordState.AVAILABLE) continue
    if (sizeOf(run) >= left) return run.batch?.lastOffset ?? run.firstOffset + left - 1
    left -= sizeOf(run)
    lastAvailable = run.lastOffset
  }
  return limits.lastOffset === Infinity ? inFlight.endOffset + left - 1 : lastAvailable
}

/** Locks available records of `batches` for a member, and returns their ranges. The batches must be consecutive. */
export function acquire(
  inFlight: InFlight,
  batches: readonly LogBatch[],
  demand: Demand,
  config: DeliveryConfig,
  now: Millis,
): AcquiredRange[] {
  if (batches.length === 0) return []
  const acquired = new Acquisition(inFlight, batches, demand, config, now).run()
  const aborted = batches.filter(batch => batch.isAborted)
  if (aborted.length === 0) return acquired
  for (const batch of aborted) {
    inFlight.update(
      batch,
      run => run.state <= RecordState.ACQUIRED,
      run => unlock(run, RecordState.ARCHIVED),
    )
  }
  inFlight.compact()
  return without(acquired, aborted)
}

/** Rolls back an acquisition that was never sent to the member, without counting a delivery attempt. */
export function undoAcquire(inFlight: InFlight, memberId: string, acquired: readonly AcquiredRange[]): void {
  for (const range of acquired) {
    inFlight.update(range, run => run.memberId === memberId && run.deliveryCount === range.deliveryCount, takeBack)
  }
}

/** Drops all locks except those with a pending write. This mimics a reload, because locks are not persisted. */
export function forgetLocks(inFlight: InFlight): void {
  for (const run of inFlight.runs) if (run.state === RecordState.ACQUIRED && run.nextState === null) takeBack(run)
}

function takeBack(run: RecordRun): void {
  unlock(run, RecordState.AVAILABLE)
  run.deliveryCount--
}

/** Archives offsets that compaction has removed from the log. */
export function skipGap(inFlight: InFlight, gap: InclusiveRange): void {
  inFlight.extendTo(gap.lastOffset + 1)
  inFlight.update(
    gap,
    run => run.state === RecordState.AVAILABLE,
    run => unlock(run, RecordState.ARCHIVED),
  )
  inFlight.compact()
}

/** Returns `ranges` without the offsets in `removed`. Both lists must be sorted. */
function without(ranges: readonly AcquiredRange[], removed: readonly InclusiveRange[]): AcquiredRange[] {
  const kept: AcquiredRange[] = []
  let index = 0
  for (let { firstOffset, lastOffset, deliveryCount } of ranges) {
    while (firstOffset <= lastOffset) {
      while (index < removed.length && removed[index]!.lastOffset < firstOffset) index++
      const next = removed[index]
      const end = Math.min(lastOffset, (next?.firstOffset ?? Infinity) - 1)
      if (end >= firstOffset) kept.push({ firstOffset, lastOffset: end, deliveryCount })
      firstOffset = (next?.lastOffset ?? Infinity) + 1
    }
  }
  return kept
}

/** Acquires records for one fetch, in a single pass over the batches that were read. */
class Acquisition {
  readonly #inFlight: InFlight
  readonly #batches: readonly LogBatch[]
  readonly #demand: Demand
  readonly #deliveryCountLimit: number
  readonly #lockDeadline: Millis
  readonly #lastOffset: number
  readonly #acquired: AcquiredRange[] = []
  /** How many more records the member may acquire. */
  #left: number
  /** The index of the next log batch to look at. */
  #batchIndex = 0

  constructor(inFlight: InFlight, batches: readonly LogBatch[], demand: Demand, config: DeliveryConfig, now: Millis) {
    const limits = limitsOf(inFlight, demand, config)
    this.#inFlight = inFlight
    this.#batches = batches
    this.#demand = demand
    this.#deliveryCountLimit = config.deliveryCountLimit
    this.#lockDeadline = now + config.lockDurationMs
    this.#lastOffset = Math.min(limits.lastOffset, batches.at(-1)!.lastOffset)
    this.#left = limits.recordsMax
  }

  run(): AcquiredRange[] {
    const inFlight = this.#inFlight
    let offset = Math.max(inFlight.startOffset, this.#batches[0]!.firstOffset)
    while (offset <= this.#lastOffset && this.#left > 0) {
      const run = inFlight.runs[inFlight.indexOf(offset)]
      const lastOffset = Math.min(this.#lastOffset, (run?.batch ?? run)?.lastOffset ?? Infinity)
      if (run?.batch != null) this.#takeAgain(run.batch, offset, lastOffset)
      else if (run === undefined || run.state === RecordState.AVAILABLE) this.#takeNew(offset, lastOffset)
      offset = lastOffset + 1
    }
    return this.#acquired
  }

  /** Acquires records for their first delivery, in ranges of about `batchSize` records. Splits between log batches. */
  #takeNew(from: number, lastOffsetMax: number): void {
    const { isRecordLimit, batchSize } = this.#demand
    const wanted = Math.min(lastOffsetMax, from + this.#left - 1)
    let firstOffset = from
    let lastOffset = wanted
    for (; this.#batchIndex < this.#batches.length; this.#batchIndex++) {
      const batch = this.#batches[this.#batchIndex]!
      if (batch.firstOffset > wanted) break
      if (!isRecordLimit && batch.firstOffset - firstOffset >= Math.max(1, batchSize)) {
        this.#addBatch(firstOffset, batch.firstOffset - 1, batch.firstOffset - 1)
        firstOffset = batch.firstOffset
      }
      if (batch.lastOffset < wanted) continue
      lastOffset = Math.min(batch.lastOffset, lastOffsetMax)
      break
    }
    this.#addBatch(firstOffset, lastOffset, isRecordLimit ? wanted : lastOffset)
  }

  #addBatch(firstOffset: number, lastOffset: number, lastLocked: number): void {
    this.#inFlight.extendTo(lastOffset + 1)
    this.#inFlight.cut(firstOffset, lastOffset).batch = { firstOffset, lastOffset, isSplit: false }
    this.#lock(firstOffset, lastLocked, false)
  }

  /**
   * Acquires a batch's available records for redelivery. One bad record must not use up the delivery attempts of its
   * neighbours. So once half of the attempts are used, the batch is delivered without other batches, and each further
   * attempt delivers half as many records. The last attempt delivers a single record.
   */
  #takeAgain(batch: DeliveryBatch, firstOffset: number, lastOffset: number): void {
    const limit = this.#deliveryCountLimit
    const suspectFrom = Math.max(2, Math.ceil(limit / 2))
    const available = this.#availableIn(firstOffset, lastOffset)
    const isSuspect = available.some(({ deliveryCount }) => deliveryCount >= suspectFrom)
    if (isSuspect && this.#acquired.length > 0) {
      this.#left = 0
      return
    }
    let taken = 0
    let partSize = 0
    for (const range of available) {
      const isLastDelivery = limit > 2 && range.deliveryCount === limit - 1
      if (isLastDelivery && taken > 0) break
      const halvings = range.deliveryCount - suspectFrom + 1
      if (halvings > 0 && partSize === 0) partSize = Math.max(1, Math.floor(sizeOf(batch) / 2 ** halvings))
      let room = partSize > taken ? partSize - taken : Infinity
      if (this.#demand.isRecordLimit) room = Math.min(room, this.#left)
      if (isLastDelivery) room = 1
      const count = Math.min(room, sizeOf(range))
      this.#lock(range.firstOffset, range.firstOffset + count - 1, taken > 0)
      taken += count
      if (count === room) break
    }
    if (!isSuspect) return
    batch.isSplit = true
    this.#left = 0
  }

  #availableIn(firstOffset: number, lastOffset: number): AcquiredRange[] {
    const { runs } = this.#inFlight
    const found: AcquiredRange[] = []
    for (let index = this.#inFlight.indexOf(firstOffset); index < runs.length; index++) {
      const run = runs[index]!
      if (run.firstOffset > lastOffset) break
      if (run.state !== RecordState.AVAILABLE) continue
      found.push({
        firstOffset: Math.max(firstOffset, run.firstOffset),
        lastOffset: Math.min(lastOffset, run.lastOffset),
        deliveryCount: run.deliveryCount,
      })
    }
    return found
  }

  #lock(firstOffset: number, lastOffset: number, mayJoin: boolean): void {
    const run = this.#inFlight.cut(firstOffset, lastOffset)
    expectDeliverable(run, run.state === RecordState.AVAILABLE)
    const deliveryCount = ++run.deliveryCount
    run.state = RecordState.ACQUIRED
    run.memberId = this.#demand.memberId
    this.#inFlight.setDeadline(run, this.#lockDeadline)
    this.#left -= sizeOf(run)
    const previous = mayJoin ? this.#acquired.at(-1) : undefined
    const joins = previous?.lastOffset === firstOffset - 1 && previous.deliveryCount === deliveryCount
    const from = joins ? this.#acquired.pop()!.firstOffset : firstOffset
    this.#acquired.push({ firstOffset: from, lastOffset, deliveryCount })
  }
}
