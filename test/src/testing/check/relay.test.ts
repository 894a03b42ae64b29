import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { Agent, createServer as createHttpServer, type IncomingMessage, type RequestOptions, request } from 'node:http'
import { connect, createServer, type Socket } from 'node:net'
import { buffer, text } from 'node:stream/consumers'
import { type TestContext, test } from 'node:test'
import { Place } from '#src/base/place.js'
import { parseDependency } from '#src/testing/check/dependency-address.js'
import { Relay } from '#src/testing/check/relay.js'
import { listenLocally } from '../../../harness/ports.js'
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
  const ECHO = `127.0.0.1:${await listenLocally(server)}`
  const relay = new Relay(parseDependency('ECHO', { ECHO }, new Place([])), () => {})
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

/** Starts a relay in front of an HTTP server that answers with the status in the path. */
async function startHttp(t: TestContext, url = (port: number) => `http://127.0.0.1:${port}`) {
  const [received, errors]: [string[], unknown[]] = [[], []]
  const server = createHttpServer(async (incoming, response) => {
    received.push(await text(incoming))
    response.writeHead(Number(incoming.url!.slice(1))).end()
  })
  const API = url(await listenLocally(server))
  const relay = new Relay(parseDependency('API', { API }, new Place([])), (status, start) => {
    errors.push({ status, body: start.split('\r\n\r\n')[1] })
  })
  await relay.listen()
  const agent = new Agent({ keepAlive: true })
  t.after(() => {
    agent.destroy()
    relay.close()
    server.close()
  })
  const { port } = new URL(relay.variables.API!)
  const begin = (options: RequestOptions = {}) =>
    request({ host: '127.0.0.1', port, agent, method: 'POST', path: '/200', ...options })
  return { relay, received, errors, begin }
}

async function statusOf(outgoing: ReturnType<typeof request>): Promise<number> {
  const [response] = (await once(outgoing, 'response')) as [IncomingMessage]
  await text(response)
  return response.statusCode!
}

test('a 503 replaces one request on a connection that is kept alive, however many reads a request takes', async t => {
  const { relay, received, begin } = await startHttp(t)
  relay.fault({ isStatus: true, skip: 1 })
  const statuses = []
  for (const name of ['skipped', 'refused', 'retried']) {
    const [outgoing, { requests }] = [begin(), relay]
    const status = statusOf(outgoing)
    outgoing.write(name)
    await until(() => relay.requests > requests)
    outgoing.end(' in chunks')
    statuses.push(await status)
  }
  assert.deepEqual(statuses, [200, 503, 200])
  assert.deepEqual(received, ['skipped in chunks', 'retried in chunks'])
})

test('a 503 reaches a client that sends a large body, expects 100, or asks for the head', async t => {
  const { relay, received, begin } = await startHttp(t)
  relay.latencyMs = 5
  relay.fault({ isStatus: true, isOutage: true })
  assert.equal(await statusOf(begin().end(Buffer.alloc(4 * 1024 * 1024))), 503)
  assert.equal(await statusOf(begin({ headers: { expect: '100-continue' } })), 503)
  assert.equal(await statusOf(begin({ method: 'HEAD' }).end()), 503)
  assert.deepEqual(received, [])
})

test('other protocols get no 503', async t => {
  const { relay, ask } = await start(t)
  const fault = relay.fault({ isStatus: true, isOutage: true })
  for (const bytes of ['PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'GET key\r\n', '\x16\x03\x01GET / HTTP/1.1\r\n']) {
    assert.equal(await ask(bytes), bytes)
  }
  assert.equal(fault.hits, 0)
})

test("the relay reports the dependency's own errors with their requests, but no routine status", async t => {
  const { errors, begin } = await startHttp(t)
  for (const status of [200, 500, 404, 409, 429]) await statusOf(begin({ path: `/${status}` }).end(`for ${status}`))
  assert.deepEqual(errors, [
    { status: 500, body: 'for 500' },
    { status: 429, body: 'for 429' },
  ])
})

test('of several servers, the relay uses the first that accepts connections', async t => {
  const { begin } = await startHttp(t, port => `postgresql://%2Fno%2Fsuch%2Ffolder,127.0.0.1:${port},%2Fnor%2Fthis`)
  assert.equal(await statusOf(begin().end()), 200)
})
