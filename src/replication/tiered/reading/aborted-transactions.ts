import type { AbortedTransaction } from '#storage/log/log-types.js'
import { lookUpIn } from '../../partition/partition-lookup.js'
import { abortedBetween } from '../objects/indexes.js'
import type { ReadTools } from './read-tools.js'
import type { SegmentSpans } from './segment-spans.js'

/** More transactions than this are not collected for later reads. */
const AHEAD_MAX = 1000

/** All aborted transactions with records in `[from, to)`, in the order of their markers. */
export interface AbortedRange {
  readonly from: number
  readonly to: number
  readonly transactions: readonly AbortedTransaction[]
}

/**
 * A transaction is listed in the segment of its marker, which may be many segments later, and local. The search ends
 * at a marker after which no transaction from before `to` was open.
 *
 * The range ends at `toMax`, which must not exceed the last stable offset, or at `toMin` if it has many transactions.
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
        markersFrom < partition.log.localStartOffset ? null : partition.log.abortedTransactions(markersFrom, to),
      )
      // Without a result, local retention has just deleted the segment.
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
