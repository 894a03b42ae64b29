/** Invariants of the records in flight. A violation is a bug. Messages are built only after a violation. */
import { strict as assert } from 'node:assert'
import type { InclusiveRange } from './in-flight.js'

/** Asserts that records are available, neither locked nor finished, before they are locked for a member. */
export function expectDeliverable({ firstOffset, lastOffset }: InclusiveRange, isAvailable: boolean): void {
  if (isAvailable) return
  assert.fail(`acknowledged share records are not delivered again: ${firstOffset} to ${lastOffset} are not available`)
}

/** Asserts that the start offset skips no other records when it moves past a finished range. */
export function expectNothingSkipped(startOffset: number, { firstOffset }: InclusiveRange): void {
  // Skip the check for offsets above 2^53. The stored state may contain them, but a number cannot hold them exactly.
  if (firstOffset <= startOffset || !Number.isSafeInteger(firstOffset)) return
  assert.fail(`no share record is skipped: the start offset would pass ${startOffset} to ${firstOffset - 1}`)
}
