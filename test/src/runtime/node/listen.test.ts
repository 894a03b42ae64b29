import assert from 'node:assert/strict'
import { once } from 'node:events'
import net from 'node:net'
import { type TestContext, test } from 'node:test'
import { createNodeNetwork } from '#src/runtime/node/network.js'
import { startHttpServer } from '#src/services/http/server.js'
import { keepingLogger } from '../../../support/quiet-logger.js'

const HOST = '127.0.0.1'

async function startOtherProgram(t: TestContext): Promise<{ readonly server: net.Server; readonly port: number }> {
  const server = net.createServer(socket => socket.destroy()).listen(0, HOST)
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
  t.mock.method(net.Server.prototype, 'listen', function (this: net.Server, options: object, done: () => void) {
    return Reflect.apply(listen, this.unref(), [{ ...options, port: 0 }, done])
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
