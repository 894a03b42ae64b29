import * as batch from '#protocol/records/batch.js'
import { readControlMarker } from '#protocol/records/control.js'
import { foreignProducerIdAt, sourceProducerId } from '#protocol/records/foreign-producers.js'
import { bisect, unique } from '../../../base/lists.js'
import type { Marker, TxnPart } from '../../transfer/source/cut.js'

/**
 * A partition is idle after this many windows without a batch. The wait is longer after a transactional batch, because
 * a transaction in an idle partition abandons the checkpoint in progress.
 */
const WINDOWS_UNTIL_IDLE = 4
const WINDOWS_AFTER_TRANSACTION = 100

/** The records of one transaction in one partition. */
export interface TrackedPart {
  readonly producerId: number
  readonly firstOffset: number
  /** The offset and the producer epoch of its batches: the last one before the window, and all in the window. */
  batches: { readonly offset: number; readonly epoch: number }[]
  marker: Omit<Marker, 'slot'> | null
}

/** The id of a batch's producer, in the form that can also be derived from the batch's copy. */
export function producerOf(bytes: Uint8Array, at: number): number {
  return sourceProducerId(foreignProducerIdAt(bytes, at))
}

/**
 * Follows the transactions of one partition for `findCut`. A mirror may fetch a batch before it takes the sample that
 * includes it. So the tracker remembers the offsets in a window, and computes their slots later.
 */
export class TransactionTracker {
  readonly open = new Map<number, TrackedPart>()
  /** The number of batches that are remembered for the window. */
  size = 0
  /** Batches before this offset are certainly in the first sample. It is Infinity while there is no window. */
  windowOffset = Infinity
  #closed: TrackedPart[] = []
  #windowsUntilIdle = WINDOWS_UNTIL_IDLE

  /** Whether the partition has no open transaction, and will probably get no batch in the next window. */
  get isIdle(): boolean {
    return this.#windowsUntilIdle === 0 && this.open.size === 0
  }

  markBusy(): void {
    this.#windowsUntilIdle = Math.max(this.#windowsUntilIdle, WINDOWS_UNTIL_IDLE)
  }

  begin(producerId: number, epoch: number, firstOffset: number): void {
    this.open.set(producerId, { producerId, firstOffset, batches: [{ offset: firstOffset, epoch }], marker: null })
  }

  add(bytes: Uint8Array, at: number): void {
    this.markBusy()
    if (!batch.isTransactional(bytes, at)) return
    this.#windowsUntilIdle = WINDOWS_AFTER_TRANSACTION
    const producerId = producerOf(bytes, at)
    const offset = batch.baseOffset(bytes, at)
    const epoch = batch.producerEpoch(bytes, at)
    const part = this.open.get(producerId)
    const isInWindow = offset >= this.windowOffset
    if (isInWindow) this.size++
    if (!batch.isControl(bytes, at)) {
      if (part === undefined) this.begin(producerId, epoch, offset)
      else if (isInWindow) part.batches.push({ offset, epoch })
      else part.batches = [{ offset, epoch }]
      return
    }
    const type = readControlMarker(bytes, at)?.type
    if (part === undefined || (type !== 'COMMIT' && type !== 'ABORT')) return
    part.marker = { isCommit: type === 'COMMIT', offset, timestamp: batch.maxTimestamp(bytes, at) }
    this.open.delete(producerId)
    if (isInWindow) this.#closed.push(part)
  }

  closeWindow(): void {
    this.windowOffset = Infinity
    this.#windowsUntilIdle = Math.max(0, this.#windowsUntilIdle - 1)
    this.size = 0
    this.#closed = []
    for (const part of this.open.values()) part.batches = part.batches.slice(-1)
  }

  /** The parts as a reader sees them that has stopped at the last of the sampled high watermarks. */
  parts(partition: string, samples: readonly number[]): TxnPart[] {
    const end = samples.at(-1)!
    const slotOf = (offset: number) => bisect(0, samples.length, slot => samples[slot]! <= offset)
    return [...this.#closed, ...this.open.values()].flatMap(({ producerId, firstOffset, batches, marker }) => {
      const seen = batches.filter(({ offset }) => offset < end)
      if (seen.length === 0 || (marker !== null && marker.offset < samples[0]!)) return []
      // Batches of an earlier epoch belong to a hanging transaction, and say nothing about this one.
      const { epoch } = seen.at(-1)!
      const slots = unique(seen.filter(one => one.epoch === epoch).map(({ offset }) => slotOf(offset)))
      const ended = marker !== null && marker.offset < end ? { ...marker, slot: slotOf(marker.offset) } : null
      return [{ partition, producerId, firstOffset, epoch, slots, marker: ended, consumed: [] }]
    })
  }
}
