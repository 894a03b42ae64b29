import type { AbortedTransaction } from '#storage/segment/aborted-index.js'
import { lookUpIn } from '../../replication/partition/partition-lookup.js'
import { abortedBetween } from '../objects/indexes.js'
import type { ReadTools } from './reader-parts.js'
import type { SegmentSpans } from './segment-spans.js'

/** After finding this many aborted transactions, a search narrows to the range that the current read needs. */
const AHEAD_MAX = 1000

/** All aborted transactions with records in `[from, to)`, in the order of their markers. */
export interface AbortedRange {
  readonly from: number
  readonly to: number
  readonly transactions: readonly AbortedTransaction[]
}

/**
 * Collects the aborted transactions for the offsets `[from, toMin)`. Unless there are too many, also collects those up
 * to `toMax` for later reads. `toMax` must not exceed the last stable offset.
 *
 * A transaction is indexed in the segment that holds its abort marker. That segment may come much later, or be local.
 * So the search continues until an index entry's last stable offset shows that all transactions in the range had ended.
 */
export async function collectAborted(
  { files, pace }: ReadTools,
  spans: SegmentSpans,
  from: number,
  toMin: number,
  toMax: number,
): Promise<AbortedRange> {
  const { partition } = spans
  const transactions: AbortedTransaction[] = []
  let to = toMax

  for (let next = from, steps = 1; ; steps++) {
    if (next >= partition.log.localStartOffset) {
      const markersFrom = next
      const local = await lookUpIn(partition, () =>
        markersFrom < partition.log.localStartOffset ? null : partition.log.abortedTransactions(markersFrom, to, true),
      )
      // Null means that local retention has just deleted the segment, so the loop continues with its remote copy.
      if (local !== null) return { from, to, transactions: transactions.concat(local) }
    }

    const { segment, endOffset } = spans.find(next) ?? (await spans.require(next))
    if (!segment.isTransactionIndexEmpty) {
      const index = await files.index(await files.open(segment), 'transactionIndex')
      for (const transaction of abortedBetween(index, next, endOffset)) {
        if (transaction.firstOffset < to) transactions.push(transaction)
        if (transactions.length > AHEAD_MAX) to = toMin
        if (transaction.lastStableOffset >= to) return { from, to, transactions }
      }
    }

    next = endOffset
    const pause = pace(steps)
    if (pause !== null) await pause
  }
}

export function abortedWithin({ transactions }: AbortedRange, from: number, to: number): AbortedTransaction[] {
  return transactions.filter(({ firstOffset, lastOffset }) => lastOffset >= from && firstOffset < to)
}
