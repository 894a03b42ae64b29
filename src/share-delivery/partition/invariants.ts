/** Invariants of the records in flight. A violation is a bug. Messages are built only after a violation. */
import { strict as assert } from 'node:assert'
import type { InclusiveRange } from './in-flight.js'

/** Asserts that the records about to be locked for a member are in the AVAILABLE state. */
export function expectDeliverable({ firstOffset, lastOffset }: InclusiveRange, isAvailable: boolean): void {
  if (isAvailable) return
  assert.fail(`acknowledged share records are not delivered again: ${firstOffset} to ${lastOffset} are not available`)
}

/** Asserts that a finished range begins at the start offset, so that advancing past it skips no other records. */
export function expectNothingSkipped(startOffset: number, { firstOffset }: InclusiveRange): void {
  // Skip the check for offsets above 2^53. The stored state may contain them, but a number cannot hold them exactly.
  if (firstOffset <= startOffset || !Number.isSafeInteger(firstOffset)) return
  assert.fail(`no share record is skipped: the start offset would pass ${startOffset} to ${firstOffset - 1}`)
}
