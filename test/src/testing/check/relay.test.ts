import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { buffer, text } from 'node:stream/consumers'
import { type TestContext, test } from 'node:test'
import { Place } from '#src/base/place.js'
import { parseDependency } from '#src/testing/check/dependency-address.js'
import { Relay } from '#src/testing/check/relay.js'
import { until } from '../../../support/wait.js'

const FOREVER = { holdMs: 1e6 }

/** Starts a relay in front of a server that echoes. `received` lists what has reached the server. */
async function start(t: TestContext) {
  const received: Buffer[] = []
  const server = createServer({ allowHalfOpen: true }, socket => {
    socket
      .on('data', (bytes: Buffer) => received.push(bytes))
      .on('error', () => {})
      .pipe(socket)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const ECHO = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const relay = new Relay(parseDependency('ECHO', { ECHO }, new Place([])))
  await relay.listen()
  t.after(() => {
    relay.close()
    server.close()
  })
  const open = (): Socket => connect(Number(relay.variables.ECHO!.split(':')[1]), '127.0.0.1')
  const ask = (request: string) => text(open().end(request)).catch(() => '')
  return { relay, received, open, ask }
}

test('more bytes than the relay queues arrive unchanged, and then the end of the connection', async t => {
  const { relay, open } = await start(t)
  relay.latencyMs = 5
  const bytes = randomBytes(4 * 1024 * 1024)
  assert.ok((await buffer(open().end(bytes))).equals(bytes))
})

test('other connections overtake a held request, which arrives when the fault is removed', async t => {
  const { relay, received, ask } = await start(t)
  const fault = relay.fault(FOREVER)
  const slow = ask('slow')
  await until(() => fault.hits === 1)
  assert.equal(await ask('fast'), 'fast')
  fault.remove()
  assert.equal(await slow, 'slow')
  assert.deepEqual(received.map(String), ['fast', 'slow'])
})

test('a cut drops one request, and an outage drops all', async t => {
  const { relay, received, ask } = await start(t)
  relay.fault({ skip: 1 })
  for (const request of ['skipped', 'cut', 'retried']) await ask(request)
  const outage = relay.fault({ isOutage: true })
  for (const request of ['first', 'second']) await ask(request)
  outage.remove()
  await ask('after')
  assert.deepEqual(received.map(String), ['skipped', 'retried', 'after'])
})

test('a request of a frozen consumer is dropped at its crash', async t => {
  const { relay, received, ask } = await start(t)
  relay.freeze(true)
  const answer = ask('lost')
  await until(() => relay.requests === 1)
  relay.cut()
  relay.freeze(false)
  assert.deepEqual([await answer, await ask('next')], ['', 'next'])
  assert.deepEqual(received.map(String), ['next'])
})

test('the relay notices that the consumer has given up on a held request', async t => {
  const { relay, open } = await start(t)
  const onAbandoned = t.mock.fn()
  const fault = relay.fault({ ...FOREVER, onAbandoned })
  const client = open()
  client.write('slow')
  await until(() => fault.hits === 1)
  assert.equal(onAbandoned.mock.callCount(), 0)
  client.destroy()
  await until(() => onAbandoned.mock.callCount() === 1)
})
