import type { StateBatch } from './share-state.js'

/**
 * Merges state batches into a sorted list without overlaps, and drops the offsets before `startOffset`. Where batches
 * overlap, the higher delivery count wins, and then the higher state code. So a repeated or delayed write cannot undo a
 * newer one. An example with offset ranges that all have the same delivery count:
 *
 *   stored   0-9 available
 *   added    4-6 acknowledged
 *   result   0-3 available, 4-6 acknowledged, 7-9 available
 */
export function mergeBatches(
  stored: readonly StateBatch[],
  added: readonly StateBatch[],
  startOffset: number,
): readonly StateBatch[] {
  let runs: StateBatch[][] = []
  addRuns(runs, stored, startOffset)
  addRuns(runs, added, startOffset)
  while (runs.length > 1) {
    const merged: StateBatch[][] = []
    for (let index = 0; index < runs.length; index += 2) merged.push(overlay(runs[index]!, runs[index + 1] ?? []))
    runs = merged
  }
  return runs[0] ?? []
}

/** Splits batches into runs, each of which is in order and has no overlaps. */
function addRuns(runs: StateBatch[][], batches: readonly StateBatch[], startOffset: number): void {
  let run = runs.at(-1)
  for (const batch of batches) {
    const first = startOffset === -1 ? batch.firstOffset : Math.max(startOffset, batch.firstOffset)
    if (first > batch.lastOffset) continue
    if (run === undefined || first <= run.at(-1)!.lastOffset) {
      run = []
      runs.push(run)
    }
    extend(run, batch, first, batch.lastOffset)
  }
}

function overlay(left: readonly StateBatch[], right: readonly StateBatch[]): StateBatch[] {
  const run: StateBatch[] = []
  let next = -Infinity
  for (let leftIndex = 0, rightIndex = 0; leftIndex < left.length || rightIndex < right.length;) {
    const a = left[leftIndex]
    const b = right[rightIndex]
    const aFirst = a === undefined ? Infinity : Math.max(next, a.firstOffset)
    const bFirst = b === undefined ? Infinity : Math.max(next, b.firstOffset)
    if (aFirst < bFirst) extend(run, a!, aFirst, Math.min(a!.lastOffset, bFirst - 1))
    else if (bFirst < aFirst) extend(run, b!, bFirst, Math.min(b!.lastOffset, aFirst - 1))
    else extend(run, compare(a!, b!) > 0 ? a! : b!, aFirst, Math.min(a!.lastOffset, b!.lastOffset))
    const last = run.at(-1)!.lastOffset
    if (a?.lastOffset === last) leftIndex++
    if (b?.lastOffset === last) rightIndex++
    next = last + 1
  }
  return run
}

function compare(a: StateBatch, b: StateBatch): number {
  return a.deliveryCount - b.deliveryCount || a.deliveryState - b.deliveryState
}

/** Appends the offsets `from` to `lastOffset` of `batch`. Merges them with an adjacent range in the same state. */
function extend(run: StateBatch[], batch: StateBatch, from: number, lastOffset: number): void {
  const previous = run.at(-1)
  const isJoined = previous?.lastOffset === from - 1 && compare(previous, batch) === 0
  const firstOffset = isJoined ? run.pop()!.firstOffset : from
  if (firstOffset === batch.firstOffset && lastOffset === batch.lastOffset) run.push(batch)
  else run.push({ firstOffset, lastOffset, deliveryState: batch.deliveryState, deliveryCount: batch.deliveryCount })
}

interface DeliveryProgress {
  readonly startOffset: number
  readonly deliveryCompleteCount: number
}

/** Returns whichever is further ahead. Compares the start offsets first, and then the completed deliveries. */
export function furthest(a: DeliveryProgress, b: DeliveryProgress): DeliveryProgress {
  return (a.startOffset - b.startOffset || a.deliveryCompleteCount - b.deliveryCompleteCount) > 0 ? a : b
}
