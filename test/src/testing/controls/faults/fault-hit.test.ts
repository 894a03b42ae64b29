import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { connect, produce } from './support.js'

test('skip lets the first matching requests pass, and hit waits for the count', async t => {
  await using kafka = await startBroker({ topics: ['a'] })
  const peer = await connect(t, kafka)
  const fault = kafka.fault({ api: 'Produce', error: 'REQUEST_TIMED_OUT', skip: 2, times: 2 })
  const hitsWhenDone = [{}, { count: 2 }].map(options =>
    fault.hit({ ...options, timeout: '60s' }).then(() => fault.hits),
  )
  const errors = [await produce(peer, 'x')]
  const timeout = { name: 'TimeoutError', message: /has 0 of 1 hit, and has skipped 1 of 2 requests$/ }
  await assert.rejects(fault.hit({ timeout: 5 }), timeout)
  errors.push(await produce(peer, 'x'), await produce(peer, 'x'))
  await hitsWhenDone[0]
  errors.push(await produce(peer, 'x'), await produce(peer, 'x'))
  assert.deepEqual(errors, ['NONE', 'NONE', 'REQUEST_TIMED_OUT', 'REQUEST_TIMED_OUT', 'NONE'])
  assert.deepEqual(await Promise.all(hitsWhenDone), [1, 2])
  fault.remove()
  await fault.hit({ timeout: 0 })
  await assert.rejects(fault.hit({ count: 3 }), /count is 3, but the fault ends after 2 hits/)
  assert.throws(() => kafka.fault({ disconnect: true, skip: -1 }), /skip must be an integer from 0/)
})

test('a wait for a hit ends with the fault or its signal', async () => {
  await using kafka = await startBroker()
  const fault = kafka.fault({ disconnect: true })
  await assert.rejects(fault.hit({ signal: AbortSignal.abort(new Error('enough')) }), /enough/)
  await assert.rejects(fault.hit({ cont: 2 } as object), /did you mean count/)
  await Promise.all([assert.rejects(fault.hit({ timeout: '60s' }), /ended by remove, reset or close/), kafka.reset()])
})
