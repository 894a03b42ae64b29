/**
 * Assertions about a log's state. A failed assertion is a bug, and continuing could destroy records. Bad input from
 * clients, peers or files is rejected earlier with an ordinary error. Messages are built only on failure.
 */
import { strict as assert } from 'node:assert'
import type { Segment } from '../segment/segment.js'
import type { EpochEntry } from './epochs/epoch-history.js'
import type { LogState } from './log-state.js'

/** Asserts that the log start offset is not above the log end offset. Call it with new values before a change. */
export function expectOrderedBounds(state: LogState, logStartOffset: number, logEndOffset: number): void {
  if (logStartOffset <= logEndOffset) return
  assert.fail(`offsets are in order: ${state.name} would start at ${logStartOffset} and end at ${logEndOffset}`)
}

/** Asserts that an append, a sync or a deletion moves its offset forwards, and not beyond `max`. */
export function expectAdvance(state: LogState, name: string, from: number, to: number, max: number): void {
  if (from <= to && to <= max) return
  assert.fail(`offsets are in order: the ${name} of ${state.name} would move from ${from} to ${to}, at most ${max}`)
}

/** Asserts that a roll leaves only a gap that the integrity record knows. A restart would take another for a loss. */
export function expectKnownGap(state: LogState, baseOffset: number): void {
  if (baseOffset <= Math.max(state.logEndOffset, state.integrity.gapsBelow)) return
  assert.fail(`no false alarm: ${state.name} ends at ${state.logEndOffset}, but would roll at ${baseOffset}`)
}

/** Asserts that both the leader epochs and their start offsets ascend. */
export function expectAscendingEpochs(entries: readonly EpochEntry[]): void {
  for (let index = 1; index < entries.length; index++) {
    const before = entries[index - 1]!
    const entry = entries[index]!
    if (entry[0] <= before[0] || entry[1] <= before[1])
      assert.fail(`epochs never decrease: ${entry.join('@')} follows ${before.join('@')} in a log`)
  }
}

/** Asserts that retention may delete the segments before `first`: they have no record from the high watermark on. */
export function expectCommitted(state: LogState, first: Segment, highWatermark: number): void {
  if (first === state.segments[0] || first.baseOffset <= highWatermark) return
  const text = `would delete up to ${first.baseOffset}, beyond the high watermark ${highWatermark}`
  assert.fail(`offsets are in order: the retention of ${state.name} ${text}`)
}

/**
 * Asserts that the log can be truncated to `offset`. No batch may be staged, because it would keep its old offsets. The
 * recovery point must be lowered already, or a restart would trust records that were never synced.
 */
export function expectReadyToTruncate(state: LogState, offset: number, stagedBytes: number): void {
  if (stagedBytes === 0 && state.durableEnd <= offset) return
  const found = `${stagedBytes} staged bytes and the durable end ${state.durableEnd}`
  assert.fail(`offsets are in order: ${state.name} is truncated to ${offset} with ${found}`)
}

/** Asserts that a truncation or a restart at `offset` has left nothing that describes later offsets. */
export function expectTruncated(state: LogState, offset: number): void {
  const { logStartOffset, recoveryPoint, logEndOffset, highestRemoteOffset, active, epochs } = state
  const epochStart = epochs.entries().at(-1)?.[1] ?? offset
  const isRemoteBelow = highestRemoteOffset <= Math.max(-1, offset - 1)
  const highest = Math.max(logStartOffset, recoveryPoint, active.baseOffset, epochStart)
  if (logEndOffset === offset && highest <= offset && isRemoteBelow && active.recorded === null) return
  const found = {
    logStartOffset,
    recoveryPoint,
    logEndOffset,
    highestRemoteOffset,
    epochStart,
    base: active.baseOffset,
  }
  assert.fail(`log matching: ${state.name} was truncated to ${offset}, but has ${JSON.stringify(found)}`)
}

/**
 * Asserts that `old` are consecutive inactive segments, and that `added` are complete and begin at the same offset.
 * Their writer gives them their entry for the integrity record when it has finished.
 */
export function expectReplaceable(state: LogState, old: readonly Segment[], added: readonly Segment[]): void {
  const { segments } = state
  const replacement = added[0]!
  const first = segments.indexOf(old[0]!)
  const areInPlace = first >= 0 && old.every((segment, index) => segments[first + index] === segment)
  const fits = areInPlace && first + old.length < segments.length && replacement.baseOffset === old[0]!.baseOffset
  if (fits && added.every(({ recorded, size }) => recorded?.size === size)) return
  const offsets = old.map(({ baseOffset }) => baseOffset).join(', ')
  assert.fail(`log matching: segment ${replacement.baseOffset} of ${state.name} cannot replace the segments ${offsets}`)
}
