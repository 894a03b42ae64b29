import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import net from 'node:net'
import { networkInterfaces } from 'node:os'
import { type TestContext, test } from 'node:test'
import { createNodeNetwork } from '#src/runtime/node/network.js'
import { startHttpServer } from '#src/services/http/server.js'
import { isListening } from '../../../harness/ports.js'
import { keepingLogger } from '../../../support/quiet-logger.js'

const HOST = '127.0.0.1'

async function startOtherProgram(
  t: TestContext,
  host = HOST,
): Promise<{ readonly server: net.Server; readonly port: number }> {
  const server = net.createServer(socket => socket.destroy()).listen(0, host)
  t.after(() => void server.close())
  await once(server, 'listening')
  return { server, port: (server.address() as net.AddressInfo).port }
}

/** Stands in for a system on which the bind succeeds although a program accepts connections at that address. */
function allowEveryBind(t: TestContext, platform: NodeJS.Platform): void {
  const real = process.platform
  Object.defineProperty(process, 'platform', { value: platform })
  t.after(() => void Object.defineProperty(process, 'platform', { value: real }))
  const { listen } = net.Server.prototype
  t.mock.method(net.Server.prototype, 'listen', function (this: net.Server, options: object) {
    return Reflect.apply(listen, this.unref(), [{ ...options, port: 0 }])
  })
}

function listen(port: number) {
  return createNodeNetwork().listen({ host: 'localhost', port, backlog: 1 }, () => {})
}

for (const platform of ['darwin', 'freebsd', 'win32'] as const) {
  test(`on ${platform}, a Kafka listener does not take the port of another program`, async t => {
    const { port } = await startOtherProgram(t)
    allowEveryBind(t, platform)
    await assert.rejects(listen(port), {
      message: `cannot listen on localhost:${port}: the address is in use (EADDRINUSE)`,
    })
  })
}

test('on macOS, an HTTP server does not take the port of another program', async t => {
  const { port } = await startOtherProgram(t)
  allowEveryBind(t, 'darwin')
  await assert.rejects(startHttpServer({ host: HOST, port, routes: [], logger: keepingLogger() }), {
    code: 'EADDRINUSE',
  })
})

test('on macOS, a port is free as soon as its listener is closed', async t => {
  const { server, port } = await startOtherProgram(t)
  allowEveryBind(t, 'darwin')
  server.close()
  await (await listen(port)).close()
})

test('on macOS, a firewall that drops connections does not stop a listener', async t => {
  const { port } = await startOtherProgram(t)
  allowEveryBind(t, 'darwin')
  t.mock.method(net, 'connect', () => new net.Socket())
  await (await listen(port)).close()
})

test('on Linux, the bind alone decides', async t => {
  const { port } = await startOtherProgram(t)
  allowEveryBind(t, 'linux')
  await (await listen(port)).close()
})

const withIpv6 = { skip: !Object.values(networkInterfaces()).some(list => list?.some(one => one.address === '::1')) }

const acceptsBoth = (port: number) => Promise.all([isListening(port, HOST), isListening(port, '::1')])

test('localhost is both loopback addresses with one port, until the listener is closed', withIpv6, async () => {
  const kafka = await createNodeNetwork().listen({ host: 'localhost', port: 0, backlog: 8 }, one => one.destroy())
  const http = await startHttpServer({ host: 'localhost', port: 0, routes: [], logger: keepingLogger() })
  for (const listener of [kafka, http]) {
    const before = await acceptsBoth(listener.port)
    await listener.close()
    assert.deepEqual(
      { before, after: await acceptsBoth(listener.port) },
      { before: [true, true], after: [false, false] },
    )
  }
})

test('a client of localhost counts as 127.0.0.1, but one of ::1 keeps its address', withIpv6, async t => {
  const addressAt = async (host: string) => {
    const accepted = new EventEmitter()
    const listener = await createNodeNetwork().listen({ host, port: 0, backlog: 8 }, connection => {
      accepted.emit('client', connection.remoteAddress)
      connection.destroy()
    })
    t.after(() => listener.close())
    net.connect(listener.port, '::1').on('error', () => {})
    return (await once(accepted, 'client'))[0]
  }
  assert.equal(await addressAt('localhost'), '127.0.0.1')
  assert.notEqual(await addressAt('::1'), '127.0.0.1')
})

test('localhost does not share its port with a program on ::1', withIpv6, async t => {
  const { port } = await startOtherProgram(t, '::1')
  await assert.rejects(listen(port), /the address is in use/)
  assert.equal(await isListening(port, HOST), false)
})

/** Makes the first binds to ::1 fail with these codes. */
function failIpv6(t: TestContext, ...codes: string[]): void {
  const prototype = net.Server.prototype as unknown as { _listen2(host: string, ...rest: unknown[]): void }
  const bind = prototype._listen2
  t.mock.method(prototype, '_listen2', function (this: net.Server, host: string, ...rest: unknown[]) {
    const code = host === '::1' ? codes.shift() : undefined
    if (code === undefined) bind.call(this, host, ...rest)
    else this.emit('error', Object.assign(new Error(code), { code }))
  })
}

test('localhost with port 0 tries another port if a program has the first on ::1', withIpv6, async t => {
  failIpv6(t, 'EADDRINUSE', 'EADDRINUSE')
  const listener = await createNodeNetwork().listen({ host: 'localhost', port: 0, backlog: 8 }, one => one.destroy())
  t.after(() => listener.close())
  assert.deepEqual(await acceptsBoth(listener.port), [true, true])
})

test('localhost works on a machine without IPv6', async t => {
  failIpv6(t, 'EADDRNOTAVAIL')
  const listener = await createNodeNetwork().listen({ host: 'localhost', port: 0, backlog: 8 }, one => one.destroy())
  t.after(() => listener.close())
  assert.equal(await isListening(listener.port, HOST), true)
})
