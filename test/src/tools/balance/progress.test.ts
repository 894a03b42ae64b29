import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ProgressMeter } from '#src/tools/balance/progress.js'

/** The last measurement of a move, after each second of which `copied` bytes were copied and `written` produced. */
function after(seconds: number, copied: number, written: number) {
  const meter = new ProgressMeter()
  const measurements = Array.from({ length: seconds + 1 }, (_, at) => {
    const bytes = { copiedBytes: copied * at, totalBytes: 10_000 + written * at }
    return meter.measure({ doneMoves: 0, runningMoves: 1, totalMoves: 1, ...bytes }, at * 1000)
  })
  const { progress, trend } = measurements.at(-1)!
  return [progress.bytesPerSecond, progress.remainingMs, trend]
}

test('the remaining time counts what producers write meanwhile', () => {
  assert.deepEqual(after(0, 100, 0), [null, null, null])
  assert.deepEqual(after(40, 100, 0), [100, 60_000, null])
  assert.deepEqual(after(40, 100, 50), [100, 160_000, null])
})

test('moves that come no closer to their end are noticed after half a minute', () => {
  assert.deepEqual(after(29, 100, 150), [100, null, null])
  assert.deepEqual(after(30, 100, 150), [100, null, 'outrun'])
  assert.deepEqual(after(30, 0, 0), [0, null, 'stalled'])
})
