/**
 * Assertions about a log's state. A failed assertion is a bug, and continuing could destroy records. Bad input from
 * clients, peers or files is rejected earlier with an ordinary error. Messages are built only on failure.
 */
import { strict as assert } from 'node:assert'
import type { Segment } from '../segment/segment.js'
import type { LogState } from './log-state.js'

/** Asserts that the log start offset is not above the log end offset. Call it with new values before a change. */
export function expectOrderedBounds(state: LogState, logStartOffset: number, logEndOffset: number): void {
  if (logStartOffset <= logEndOffset) return
  assert.fail(`offsets are in order: ${state.name} would start at ${logStartOffset} and end at ${logEndOffset}`)
}

/**
 * Asserts that the log can be truncated to `offset`. No batch may be staged, because it would keep its old offsets. The
 * recovery point must be lowered already, or a restart would trust records that were never synced.
 */
export function expectReadyToTruncate(state: LogState, offset: number, stagedBytes: number): void {
  if (stagedBytes === 0 && state.recoveryPoint <= offset) return
  const found = `${stagedBytes} staged bytes and the recovery point ${state.recoveryPoint}`
  assert.fail(`offsets are in order: ${state.name} is truncated to ${offset} with ${found}`)
}

/** Asserts that `old` are consecutive inactive segments, and that `replacement` has the same base offset. */
export function expectReplaceable(state: LogState, old: readonly Segment[], replacement: Segment): void {
  const { segments } = state
  const first = segments.indexOf(old[0]!)
  const areInPlace = first >= 0 && old.every((segment, index) => segments[first + index] === segment)
  if (areInPlace && first + old.length < segments.length && replacement.baseOffset === old[0]!.baseOffset) return
  const offsets = old.map(({ baseOffset }) => baseOffset).join(', ')
  assert.fail(`log matching: segment ${replacement.baseOffset} of ${state.name} cannot replace the segments ${offsets}`)
}
