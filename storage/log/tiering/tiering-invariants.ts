/** Invariants of a tiered log. They have their own file, because mutation tests turn them off. */
import { strict as assert } from 'node:assert'
import type { Segment } from '../../segment/segment.js'
import type { LogState } from '../log-state.js'

/** Asserts that the segments before `first` may be deleted: their records are remote or below the log start. */
export function expectCopied(state: LogState, first: Segment): void {
  const { baseOffset } = first
  if (baseOffset <= state.logStartOffset || first === state.segments[0]) return
  if (!state.isTiered || baseOffset - 1 > state.highestRemoteOffset) {
    const text = `${state.name} is copied up to ${state.highestRemoteOffset}, but would begin at ${baseOffset}`
    assert.fail(`local segments wait for their copy: ${text}`)
  }
  if (state.isDurableFrom(first)) return
  assert.fail(`replicas know the remote part: ${state.name} has not stored its producers at ${baseOffset}`)
}
