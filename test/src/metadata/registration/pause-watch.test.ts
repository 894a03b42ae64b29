import assert from 'node:assert/strict'
import { test } from 'node:test'
import { PauseWatch } from '#src/metadata/registration/pause-watch.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { VirtualClock } from '../../../support/virtual-clock.js'

function setting(heartbeatIntervalMs = 2000) {
  const clock = new VirtualClock()
  const steps: string[] = []
  let end = (_?: Error): void => {}
  const step = (name: string) => () =>
    new Promise<void>((resolve, reject) => {
      steps.push(name)
      end = error => (error === undefined ? resolve() : reject(error))
    })
  const watch = new PauseWatch({
    clock,
    logger: keepingLogger(),
    heartbeatIntervalMs,
    renewSession: step('heartbeat'),
    catchUp: step('metadata'),
    onConfirmed: () => steps.push('confirmed'),
  })
  watch.start()
  const endStep = (error?: Error): Promise<void> => {
    end(error)
    return clock.advance(500)
  }
  return { clock, watch, steps, endStep }
}

for (const [intervalMs, stepMs, isPause] of [
  [2000, 1000, false],
  [2000, 1001, true],
  [2000, -60_000, false],
  [500, 501, true],
  [10, 100, false],
] as const) {
  test(`with heartbeats every ${intervalMs} ms, a step of ${stepMs} ms is ${isPause ? 'a' : 'no'} pause`, () => {
    const { clock, watch } = setting(intervalMs)
    clock.epochMs += stepMs
    watch.check()
    assert.equal(watch.isInDoubt, isPause)
  })
}

test('the monotonic clock shows a pause during which the wall clock was set back', t => {
  const { clock, watch } = setting()
  const later = clock.now() + 11_000
  t.mock.method(clock, 'now', () => later)
  clock.epochMs -= 60_000
  watch.check()
  assert.equal(watch.isInDoubt, true)
})

for (const event of ['another pause', 'a new controller', 'a failure']) {
  test(`${event} makes a confirmation start again`, async () => {
    const { clock, watch, steps, endStep } = setting()
    clock.epochMs += 11_000
    await clock.advance(250)
    await endStep()
    if (event === 'another pause') clock.epochMs += 11_000
    if (event === 'a new controller') watch.controllerChanged()
    await endStep(event === 'a failure' ? new Error('no controller') : undefined)
    await endStep()
    assert.equal(watch.isInDoubt, true)
    await endStep()
    assert.deepEqual([steps.join(), watch.isInDoubt], ['heartbeat,metadata,heartbeat,metadata,confirmed', false])
    watch.close()
    assert.equal(clock.timerCount, 0)
  })
}
