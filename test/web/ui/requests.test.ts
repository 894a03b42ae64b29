import '../fake-browser.js'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { get } from '../../../web/ui/api.js'
import { Poller } from '../../../web/ui/poller.js'
import { credentials, setKey } from '../../../web/ui/session.js'
import { fireTimers, requests, setHidden, takeRequest } from '../fake-browser.js'

function startPoller(pollMs?: number) {
  const seen: unknown[] = []
  const poller = new Poller({
    path: '/api/a',
    pollMs,
    onData: data => seen.push(data),
    onError: ({ status, message }) => seen.push(`${status} ${message}`),
  })
  void poller.request()
  return { poller, seen }
}

test('a single read is retried after temporary errors, and not after a permanent one', async () => {
  const { seen } = startPoller()
  await takeRequest().disconnect()
  for (const [body, status] of [
    ['<h1>Bad gateway</h1>', 502],
    ['', 429],
    [{ error: 'No.' }, 501],
  ] as const) {
    await fireTimers()
    await takeRequest().respond(body, status)
  }
  assert.deepEqual(await fireTimers(), [])
  assert.deepEqual(seen, [
    "0 Cannot reach the console's server.",
    '502 Unexpected response with status 502.',
    '429 Unexpected response with status 429.',
    '501 No.',
  ])
})

test('polling backs off while it fails, and starts afresh after a success', async () => {
  startPoller(3000)
  const delays = []
  for (const status of [503, 403, 503, 503, 503, 200, 503]) {
    await takeRequest().respond({}, status)
    delays.push(...(await fireTimers()))
  }
  assert.deepEqual(delays, [500, 1000, 2000, 4000, 5000, 3000, 500])
})

test('a slow response lengthens the pause before the next poll', async t => {
  startPoller(1000)
  t.mock.method(performance, 'now', () => 2000)
  await takeRequest().respond({})
  assert.deepEqual(await fireTimers(), [6000])
})

test('a hidden page does not poll, and polls once when it is shown again', async () => {
  startPoller(1000)
  await takeRequest().respond({})
  setHidden(true)
  await fireTimers()
  assert.equal(requests.size, 0)
  setHidden(false)
  takeRequest()
  setHidden(true)
  assert.equal(requests.size, 0)
})

test('a late response does not replace the result of a reload', async () => {
  const { poller, seen } = startPoller()
  const old = takeRequest()
  void poller.request()
  await takeRequest().respond(2)
  await old.respond(1)
  assert.deepEqual(seen, [2])
})

test('status 401 ends only the session whose key was sent', async () => {
  const refusals = ['old', 'new'].map(key => {
    setKey(key)
    return assert.rejects(get('/api/a'), { status: 401 })
  })
  const old = takeRequest()
  assert.equal(old.headers.get('authorization'), 'Bearer old')
  await old.respond({}, 401)
  assert.deepEqual(credentials.value, { key: 'new', hasExpired: false })
  await takeRequest().respond({}, 401)
  assert.deepEqual(credentials.value, { key: null, hasExpired: true })
  await Promise.all(refusals)
})
