import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { fails, failure, Models, outage } from './models.js'

test('a refusal is a problem at once, an outage after 10 s, and a success ends both', async () => {
  const { session, clock } = await new Models().open()
  let error: Error | null = failure(ErrorCode.POLICY_VIOLATION)
  session.repeat('Nothing works', 100, async () => error && Promise.reject(error))
  const problemAfter = async (ms: number) => {
    await clock.advance(ms)
    return session.problems.get('Nothing works')?.[0]?.text
  }
  assert.equal(await problemAfter(0), 'Nothing works: error 44')
  error = null
  assert.equal(await problemAfter(5000), undefined)
  error = outage()
  assert.deepEqual([await problemAfter(10_000), await problemAfter(2000)], [undefined, 'Nothing works: no answer'])
})

test('steps rest after a success, and back off during a run of failures', async () => {
  for (const isFunction of [false, true]) {
    const { session, clock } = await new Models().open()
    const results = [false, false, true, false, true]
    const pauses: number[] = []
    let lastAt = clock.now()
    session.repeat('', isFunction ? () => clock.pause(200) : 200, async () => {
      pauses.push(Math.round(clock.now() - lastAt))
      lastAt = clock.now()
      if (results.length === 1) session.end(null)
      if (!results.shift()) throw outage()
    })
    await clock.advance(5000)
    assert.deepEqual(pauses, isFunction ? [0, 50, 55, 200, 50] : [0, 250, 255, 200, 250])
  }
})

test('fencing and bugs end the session, and with it all waits', async () => {
  for (const error of [failure(ErrorCode.PRODUCER_FENCED), new Error('bug')]) {
    const { session, clock } = await new Models().open()
    const waiting = session.until(() => false)
    session.repeat('', 100, fails(error))
    await assert.rejects(clock.run(waiting), error)
    await assert.rejects(clock.run(session.until(() => false)), error)
  }
})

test('a wait ends at the first wake that finds its condition, which is then not asked again', async () => {
  const { session, clock } = await new Models().open()
  let asked = 0
  const waiting = session.until(() => ++asked === 3)
  for (let count = 0; count < 5; count++) session.wake()
  await clock.run(waiting)
  await clock.run(session.pause(0))
  assert.deepEqual([asked, clock.now()], [3, 1000])
})

test('a changed history is stored, and the session ends if that fails', async () => {
  const { session, target, stored, state, topics, logOf } = await new Models().open()
  await topics.sync()
  await session.storeHistories([logOf()])
  assert.deepEqual(state.histories.get('t-0'), logOf().history)
  const error = outage()
  target.on.WriteCopies = fails(error)
  await assert.rejects(stored.update(() => ({ acls: ['key'] })))
  await session.storeHistories([logOf()])
  logOf().suspectTombstones()
  await assert.rejects(session.storeHistories([logOf()]), error)
  assert.equal(session.signal.reason, error)
})
