import { readControlMarker } from '#protocol/records/control.js'
import { type BatchDescription, describeBatch, readRecords } from '#protocol/records/reader.js'
import type { Disk } from '#storage/disk.js'
import { offsetOfName } from '#storage/file-names.js'
import { leaderEpochAt } from '#storage/segment/any-batch.js'
import { isSegmentName, type SetAsideEntry } from '#storage/set-aside/entry.js'
import { groupBy } from '../../../base/lists.js'
import type { PlacedRecord } from '../../../serde/types.js'
import { fileBatches } from './file-batches.js'

export interface Isolation {
  /** Include the records of open transactions, which have no commit or abort marker. */
  readonly open?: boolean
  /** Include the records of both open and aborted transactions. */
  readonly uncommitted?: boolean
}

interface EntryBatch {
  readonly entry: SetAsideEntry
  readonly bytes: Buffer
  readonly batch: BatchDescription
  /** True if this batch does not continue the previous one: offsets are not consecutive, or the logs diverged. */
  readonly followsBreak: boolean
}

/** A range of offsets [start, end) whose batches all have the same leader epoch. */
interface Range {
  readonly start: number
  end: number
}

type Uncommitted = 'aborted' | 'open'

/**
 * Reads one topic's records from set-aside entries (saved pieces of logs), ordered by partition and offset. A first
 * pass over the files finds out how each transaction ended. Only one batch is in memory at a time.
 *
 * Entries may overlap: each replica saves its own, and may save the same records again after a crash. Batches with the
 * same offset and leader epoch are identical, so only the first of them is read.
 */
export class EntryReader {
  /** The numbers of records that were skipped because their transaction is aborted or open. */
  readonly leftOut: Record<Uncommitted, number> = { aborted: 0, open: 0 }
  /** Maps the path of each damaged file to the position of its first damage, as text. */
  readonly damages = new Map<string, string>()
  readonly #disk: Disk
  readonly #isolation: Isolation

  constructor(disk: Disk, isolation: Isolation) {
    this.#disk = disk
    this.#isolation = isolation
  }

  *batches(entries: readonly SetAsideEntry[]): Generator<Iterable<PlacedRecord>> {
    const ordered = entries.toSorted(
      (a, b) => a.partition - b.partition || a.startOffset - b.startOffset || a.timeMs - b.timeMs,
    )
    // Group by topic id. A deleted topic of the same name may have used the same offsets and epochs for other records.
    const logs = groupBy(ordered, ({ topicId, path, partition }) => `${topicId ?? path} ${partition}`)
    for (const ofLog of logs.values()) yield* this.#visibleBatches(ofLog)
  }

  *#visibleBatches(entries: readonly SetAsideEntry[]): Generator<Iterable<PlacedRecord>> {
    const uncommitted = this.#isolation.uncommitted ? null : this.#findUncommitted(entries)
    const transactions = new TransactionNumbers()
    for (const found of this.#distinctBatches(entries)) {
      const state = uncommitted?.get(transactions.next(found))
      if (found.batch.isControl) continue
      if (state === undefined || (state === 'open' && this.#isolation.open)) yield placedRecords(found)
      else for (const _ of placedRecords(found)) this.leftOut[state]++
    }
  }

  /** Finds the aborted and open transactions. The keys are the numbers that `TransactionNumbers` assigns. */
  #findUncommitted(entries: readonly SetAsideEntry[]): Map<number, Uncommitted> {
    const states = new Map<number, Uncommitted>()
    const transactions = new TransactionNumbers()
    for (const found of this.#distinctBatches(entries)) {
      const number = transactions.next(found)
      if (number === -1) continue
      if (!found.batch.isControl) states.set(number, 'open')
      else if (readControlMarker(found.bytes, 0)?.type === 'ABORT') states.set(number, 'aborted')
      else states.delete(number)
    }
    return states
  }

  *#distinctBatches(entries: readonly SetAsideEntry[]): Generator<EntryBatch> {
    const seen = new Map<number, Range[]>()
    let endOffset = -1
    let lastEpoch = -1
    for (const entry of entries) {
      /** The range in `seen` that consecutive batches extend. After damage or a duplicate, null starts a new one. */
      let range: Range | null = null
      for (const bytes of this.#entryBatches(entry, () => (range = null))) {
        const batch = describeBatch(bytes, 0)
        const { baseOffset, lastOffset } = batch
        const epoch = leaderEpochAt(bytes, 0)
        if (lastOffset < entry.startOffset || baseOffset >= (entry.endOffset ?? Infinity)) continue
        const ranges = seen.get(epoch) ?? []
        if (ranges.some(({ start, end }) => start <= lastOffset && lastOffset < end)) {
          range = null
          continue
        }
        const followsBreak = range === null && (baseOffset !== endOffset || epoch < lastEpoch)
        if (range === null || epoch !== lastEpoch) {
          range = { start: baseOffset, end: baseOffset }
          seen.set(epoch, [...ranges, range])
        }
        endOffset = lastOffset + 1
        range.end = endOffset
        lastEpoch = epoch
        yield { entry, bytes, batch, followsBreak }
      }
    }
  }

  *#entryBatches(entry: SetAsideEntry, onDamage: () => void): Generator<Buffer> {
    for (const { name } of this.#disk.list(entry.path).filter(({ name }) => isSegmentName(name))) {
      const file = this.#disk.open(`${entry.path}/${name}`, { readOnly: true })
      try {
        yield* fileBatches(file, offsetOfName(name), position => {
          if (!this.damages.has(file.path)) this.damages.set(file.path, `${file.path} at byte ${position}`)
          onDamage()
        })
      } finally {
        file.close()
      }
    }
  }
}

/**
 * Gives each transaction in a sequence of batches its own number. After a gap in the log, every producer starts a new
 * transaction, because a marker after the gap may not belong to the records before it.
 */
class TransactionNumbers {
  readonly #byProducer = new Map<number, number>()
  #count = 0

  /** The number of the transaction to which the next batch belongs; -1 if there is none. */
  next({ batch, followsBreak }: EntryBatch): number {
    if (followsBreak) this.#byProducer.clear()
    if (!batch.isTransactional) return -1
    const number = this.#byProducer.get(batch.producerId) ?? this.#count++
    if (batch.isControl) this.#byProducer.delete(batch.producerId)
    else this.#byProducer.set(batch.producerId, number)
    return number
  }
}

function* placedRecords({ entry: { topic, partition, startOffset }, bytes }: EntryBatch): Generator<PlacedRecord> {
  for (const record of readRecords(bytes, 0)) if (record.offset >= startOffset) yield { ...record, topic, partition }
}
