import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'

test('the page needs no login, has a policy, and is the same in each encoding', async () => {
  await using kafka = await startBroker({ console: true, options: { 'console.token': 't' } })
  const pages = new Set<string>()
  for (const [accepted, sent] of [
    ['gzip, BR', 'br'],
    ['br;q=0, gzip', 'gzip'],
    ['identity', null],
  ] as const) {
    const response = await fetch(`${kafka.consoleUrl}/topics?filter=a`, { headers: { 'accept-encoding': accepted } })
    assert.equal(response.headers.get('content-encoding'), sent)
    assert.match(response.headers.get('content-security-policy')!, /^default-src 'none'; script-src 'self';/)
    pages.add(await response.text())
  }
  assert.equal(pages.size, 1)
  const statusOf = async (path: string) => (await fetch(kafka.consoleUrl + path, { method: 'HEAD' })).status
  assert.equal(await statusOf(/\/assets\/[\w-]+\.js/.exec([...pages].join())![0]), 200)
  assert.equal(await statusOf('/assets/..%2Fmain.cjs'), 404)
})
