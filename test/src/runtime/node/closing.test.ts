/** Closing, pausing and half-closing must work alike on every kind of connection. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import net from 'node:net'
import { type TestContext, test } from 'node:test'
import tls from 'node:tls'
import { createNodeNetwork } from '#src/runtime/node/network.js'
import type { Connection } from '#src/runtime/ports.js'
import { authority, HOSTS, LIFETIME, settingsWith } from '../../security/tls/support.js'
import { Recorder } from './recorder.js'

const host = '127.0.0.1'
const identity = authority.issue({ ...LIFETIME, name: 'node', hosts: HOSTS })
/** This is more than the buffers of a socket take. */
const LARGE_BYTES = 16_000_000

async function open(t: TestContext, protocol: 'TCP' | tls.SecureVersion, sharedBuffer: boolean) {
  const network = createNodeNetwork({ sharedBuffer })
  const context = protocol === 'TCP' ? null : (await network.loadTls!()).createContext(settingsWith(identity))
  const seen = new Recorder()
  let server!: Connection
  const listener = await network.listen({ host, port: 0, backlog: 10 }, plain => {
    server = context?.accept(plain) ?? plain
    server.start(seen)
    server.write([Buffer.from('ready')])
  })
  const plain = net.connect({ host, port: listener.port, noDelay: true })
  const client =
    protocol === 'TCP' ? plain : tls.connect({ socket: plain, host, ca: authority.certificate, maxVersion: protocol })
  client.on('error', () => {})
  await once(client, 'data')
  t.after(() => {
    client.destroy()
    server.destroy()
    return listener.close()
  })
  const closed = seen.until(() => seen.closed !== undefined)
  return { server, seen, closed, client: client.pause(), plain }
}

/** Lets the event loop report all that has happened on the loopback sockets. */
async function settle(): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await new Promise(setImmediate)
}

for (const protocol of ['TCP', 'TLSv1.2', 'TLSv1.3'] as const) {
  for (const sharedBuffer of [true, false]) {
    const kind = `${protocol} with ${sharedBuffer ? 'the shared buffer' : "'data' events"}`

    /** A connection whose handler has paused at the peer's last bytes. */
    const openPaused = async (t: TestContext) => {
      const ends = await open(t, protocol, sharedBuffer)
      ends.seen.pauses = 1
      ends.client.end('request')
      await ends.seen.until(() => ends.seen.bytes > 0)
      await settle()
      return ends
    }

    test(`${kind}: a paused handler learns of the peer's close only when it resumes`, async t => {
      const { server, seen, closed } = await openPaused(t)
      assert.equal(seen.closed, undefined)
      server.resume()
      await closed
      assert.equal(seen.closed, null)
    })

    test(`${kind}: a paused handler can still respond to a peer that has half-closed`, async t => {
      const { server, client } = await openPaused(t)
      server.write([Buffer.from('response')])
      server.resume()
      assert.equal((await client.toArray()).join(''), 'response')
    })

    for (const method of ['end', 'destroy'] as const) {
      test(`${kind}: ${method} closes a paused connection whose peer has left`, async t => {
        const { server, seen, closed } = await openPaused(t)
        server[method]()
        await closed
        assert.equal(seen.closed, null)
      })
    }

    test(`${kind}: all bytes of a peer that has exited arrive, through many pauses`, async t => {
      const { server, seen, client } = await open(t, protocol, sharedBuffer)
      const sent = Buffer.alloc(600_000, 'abcdefg')
      seen.pauses = Infinity
      client.end(sent, () => client.destroy())
      while (seen.closed === undefined) {
        await settle()
        server.resume()
      }
      assert.ok(seen.all.equals(sent), `${seen.bytes} of ${sent.length} bytes`)
    })

    test(`${kind}: a large response is completed after the peer's half-close`, async t => {
      const { server, client } = await open(t, protocol, sharedBuffer)
      server.write([Buffer.alloc(LARGE_BYTES)])
      client.end()
      await settle()
      assert.equal(Buffer.concat(await client.toArray()).length, LARGE_BYTES)
    })

    test(`${kind}: a reset closes a paused connection that waits for its response to be read`, async t => {
      const { server, seen, closed, client, plain } = await open(t, protocol, sharedBuffer)
      seen.pauses = 1
      client.write('request')
      await seen.until(() => seen.bytes > 0)
      let dones = 0
      server.write([Buffer.alloc(LARGE_BYTES)], () => dones++)
      await settle()
      plain.resetAndDestroy()
      await closed
      assert.equal(dones, 1)
    })
  }
}
