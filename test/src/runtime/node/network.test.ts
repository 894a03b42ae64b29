import assert from 'node:assert/strict'
import { once } from 'node:events'
import net from 'node:net'
import { test } from 'node:test'
import { createNodeNetwork } from '#src/runtime/node/network.js'
import type { Connection, Listener, Network } from '#src/runtime/ports.js'
import { loadLinuxCalls } from '#storage/system/node-linux-calls.js'
import { Recorder } from './recorder.js'

interface Ends {
  readonly client: net.Socket
  readonly server: Connection
  readonly listener: Listener
  close(): Promise<void>
}

async function accepted(network: Network): Promise<Ends> {
  const { promise: arrived, resolve: accept } = Promise.withResolvers<Connection>()
  const listener = await network.listen({ host: '127.0.0.1', port: 0, backlog: 10 }, connection => accept(connection))
  const client = net.connect({ port: listener.port, host: '127.0.0.1', noDelay: true })
  const server = await arrived
  return {
    client,
    server,
    listener,
    close: async () => {
      client.destroy()
      server.destroy()
      await listener.close()
    },
  }
}

for (const sharedBuffer of [true, false]) {
  const how = sharedBuffer ? 'with the shared buffer' : "with the 'data' event"

  test(`bytes arrive in order, ${how}`, async () => {
    const ends = await accepted(createNodeNetwork({ sharedBuffer }))
    const recorder = new Recorder()
    ends.server.start(recorder)
    const sent = Buffer.alloc(3_000_000, 'the quick brown fox ')
    ends.client.write(sent)
    await recorder.until(() => recorder.bytes === sent.length)
    assert.ok(recorder.all.equals(sent))
    if (sharedBuffer) assert.equal(recorder.buffers.size, 1, 'all reads go into one buffer')
    await ends.close()
  })

  test(`nothing is read before start, and onData can stop the reading until resume, ${how}`, async () => {
    const ends = await accepted(createNodeNetwork({ sharedBuffer }))
    const recorder = new Recorder()
    recorder.pauses = 1
    ends.client.write('one')
    ends.server.start(recorder)
    await recorder.until(() => recorder.bytes === 3)
    ends.client.write('two')
    for (let turn = 0; turn < 20; turn++) await new Promise(resolve => setImmediate(resolve))
    assert.equal(recorder.bytes, 3)
    ends.server.resume()
    await recorder.until(() => recorder.bytes === 6)
    assert.equal(recorder.all.toString(), 'onetwo')
    await ends.close()
  })

  test(`chunks are sent in order and done is called once for each write, ${how}`, async () => {
    const ends = await accepted(createNodeNetwork({ sharedBuffer }))
    const recorder = new Recorder()
    ends.server.start(recorder)
    const received: Buffer[] = []
    let bytes = 0
    const big = Buffer.alloc(1_000_000, 7)
    const expected = 5 * (big.length + 6)
    const arrived = new Promise<void>(resolve => {
      ends.client.on('data', chunk => {
        received.push(chunk as Buffer)
        bytes += (chunk as Buffer).length
        if (bytes === expected) resolve()
      })
    })
    const dones: number[] = []
    for (let i = 0; i < 5; i++) ends.server.write([Buffer.from(`head${i}.`), big], () => dones.push(i))
    await arrived
    await recorder.until(() => dones.length === 5)
    assert.deepEqual(dones, [0, 1, 2, 3, 4])
    assert.equal(Buffer.concat(received).subarray(0, 6).toString(), 'head0.')
    assert.equal(ends.server.bytesWaiting, 0)
    await ends.close()
  })

  test(`a peer that does not read makes write return false, and drain comes when all is taken, ${how}`, async () => {
    const ends = await accepted(createNodeNetwork({ sharedBuffer }))
    const recorder = new Recorder()
    ends.server.start(recorder)
    ends.client.pause()
    let written = 0
    while (ends.server.write([Buffer.alloc(1_000_000)])) written++
    assert.ok(written < 100)
    assert.ok(ends.server.bytesWaiting > 0)
    assert.equal(recorder.drains, 0)
    ends.client.resume()
    await recorder.until(() => recorder.drains === 1)
    assert.equal(ends.server.bytesWaiting, 0)
    await ends.close()
  })

  test(`the end of the peer closes the connection in order, its reset with an error; done is called all the same, ${how}`, async () => {
    const ends = await accepted(createNodeNetwork({ sharedBuffer }))
    const recorder = new Recorder()
    ends.server.start(recorder)
    ends.client.end()
    await recorder.until(() => recorder.closed !== undefined)
    assert.equal(recorder.closed, null)
    let isDone = false
    ends.server.write([Buffer.from('late')], () => {
      isDone = true
    })
    assert.equal(isDone, true)
    await ends.close()

    const again = await accepted(createNodeNetwork({ sharedBuffer }))
    const other = new Recorder()
    again.server.start(other)
    again.client.on('error', () => {})
    again.client.resetAndDestroy()
    await other.until(() => other.closed !== undefined)
    assert.ok(other.closed instanceof Error)
    await again.close()
  })

  for (const ender of ['client', 'server'] as const) {
    test(`a write after the ${ender}'s end does not release the writes that are still being sent, ${how}`, async t => {
      const end = t.mock.method(net.Socket.prototype, 'end')
      const ends = await accepted(createNodeNetwork({ sharedBuffer }))
      t.after(ends.close)
      ends.server.start(new Recorder())
      const response = Buffer.alloc(16_000_000, 'own')
      ends.server.write([response], () => response.fill('other'))

      ends[ender].end()
      // Node.js answers a FIN by ending the server's socket.
      while (end.mock.calls.every(call => call.this === ends.client)) await new Promise(setImmediate)
      let lateDones = 0
      ends.server.write([Buffer.from('late')], () => lateDones++)

      const received = Buffer.concat(await ends.client.toArray())
      assert.equal(received.length, response.length)
      assert.equal(received.indexOf('other'), -1)
      assert.equal(lateDones, 1)
    })
  }

  test(`a busy connection does not block others, ${how}`, async () => {
    const network = createNodeNetwork({ sharedBuffer })
    const connections: Connection[] = []
    const listener = await network.listen({ host: '127.0.0.1', port: 0, backlog: 10 }, each => connections.push(each))
    const clients = [0, 1].map(() => net.connect({ port: listener.port, host: '127.0.0.1' }))
    while (connections.length < 2) await new Promise(resolve => setImmediate(resolve))
    const recorders = connections.map(connection => {
      const recorder = new Recorder()
      connection.start(recorder)
      return recorder
    })
    const total = 12_000_000
    for (const client of clients) client.write(Buffer.alloc(total, 1))
    for (const recorder of recorders) await recorder.until(() => recorder.bytes === total)
    for (const client of clients) client.destroy()
    await listener.close()
  })
}

test('the rest of a large frame is read directly into its own buffer', async () => {
  const ends = await accepted(createNodeNetwork())
  const recorder = new Recorder()
  const frame = Buffer.alloc(500_000)
  let filled = 0
  recorder.aim = () => (filled < frame.length ? frame.subarray(filled) : null)
  const onData = recorder.onData.bind(recorder)
  recorder.onData = (buffer, start, end) => {
    if (buffer.buffer === frame.buffer && buffer.byteOffset >= frame.byteOffset) filled += end - start
    return onData(buffer, start, end)
  }
  ends.server.start(recorder)
  const sent = Buffer.alloc(600_000, 'abcdefg')
  ends.client.write(sent)
  await recorder.until(() => recorder.bytes === sent.length)
  assert.ok(recorder.all.equals(sent))
  assert.ok(filled > 200_000, `${filled} bytes went straight into the frame`)
  await ends.close()
})

test('a host name resolves to the address that its connections have', async () => {
  const network = createNodeNetwork()
  const hosts = ['localhost', '10.1.2.3', '0:0:0:0:0:0:0:1', 'FE80::0:1%eth0', '::ffff:10.1.2.3', '2001:DB8:0::0:7']
  const addresses = ['127.0.0.1', '10.1.2.3', '::1', 'fe80::1', '10.1.2.3', '2001:db8::7']
  assert.deepEqual(await Promise.all(hosts.map(host => network.addressOf(host))), addresses)
  await assert.rejects(network.addressOf('nobody.invalid'), /^Error: nobody\.invalid: /)
})

test('errors about used ports and unknown names contain host and port', async () => {
  const network = createNodeNetwork()
  const listener = await network.listen({ host: 'localhost', port: 0, backlog: 10 }, () => {})
  const taken = { host: '127.0.0.1', port: listener.port, backlog: 10 }
  await assert.rejects(
    network.listen(taken, () => {}),
    new RegExp(`cannot listen on 127.0.0.1:${listener.port}: the address is in use`),
  )
  await listener.close()
  const again = await network.listen(taken, () => {})
  await again.close()
  await assert.rejects(
    network.connect({ host: '127.0.0.1', port: listener.port, timeoutMs: 60_000 }),
    new RegExp(`cannot connect to 127.0.0.1:${listener.port}: connection refused`),
  )
})

test('outgoing and accepted connections behave the same', async () => {
  const network = createNodeNetwork()
  const server = new Recorder()
  const listener = await network.listen({ host: '127.0.0.1', port: 0, backlog: 10 }, connection => {
    connection.start(server)
    connection.write([Buffer.from('welcome')])
  })
  const connection = await network.connect({ host: '127.0.0.1', port: listener.port, timeoutMs: 60_000 })
  assert.equal(connection.remotePort, listener.port)
  const client = new Recorder()
  connection.start(client)
  connection.write([Buffer.from('hello '), Buffer.from('there')])
  await client.until(() => client.bytes === 7)
  await server.until(() => server.bytes === 11)
  assert.equal(client.all.toString(), 'welcome')
  assert.equal(server.all.toString(), 'hello there')
  connection.end()
  await server.until(() => server.closed !== undefined)
  await client.until(() => client.closed !== undefined)
  assert.equal(server.closed, null)
  await listener.close()
})

test('an outgoing connection sends small writes at once, and has TCP keep-alive', async t => {
  type Handle = Record<'setNoDelay' | 'setKeepAlive', (enable: boolean) => number>
  const network = createNodeNetwork()
  const listener = await network.listen({ host: '127.0.0.1', port: 0, backlog: 10 }, peer => peer.destroy())
  t.after(() => listener.close())
  const connect = t.mock.method(net.Socket.prototype, 'connect')
  const connecting = network.connect({ host: '127.0.0.1', port: listener.port, timeoutMs: 60_000 })

  // Node.js sets both options on the handle when the connection is established.
  const { _handle: handle } = connect.mock.calls[0]!.this as { _handle: Handle }
  const setters = [t.mock.method(handle, 'setNoDelay'), t.mock.method(handle, 'setKeepAlive')]
  const connection = await connecting
  connection.destroy()
  assert.deepEqual(
    setters.map(({ mock }) => mock.calls[0]?.arguments[0]),
    [true, true],
  )
})

test('a connection that cannot be accepted is reported, and the listener continues', async context => {
  const made = context.mock.method(net, 'createServer')
  const errors: string[] = []
  const network = createNodeNetwork()
  const connected: Connection[] = []
  const options = {
    host: '127.0.0.1',
    port: 0,
    backlog: 5,
    onAcceptError: (error: Error) => errors.push(error.message),
  }
  const listener = await network.listen(options, connection => {
    connected.push(connection)
    connection.destroy()
  })
  const server = made.mock.calls[0]!.result as net.Server
  server.emit('error', new Error('accept EMFILE'))
  assert.deepEqual(errors, ['accept EMFILE'])
  const peer = net.connect(listener.port, '127.0.0.1')
  await once(peer, 'close')
  assert.equal(connected.length, 1)
  await listener.close()
})

test('small writes keep their order when the socket fills up and drains', async () => {
  const ends = await accepted(createNodeNetwork())
  ends.server.start(new Recorder())
  const [sent, received, dones]: [Buffer[], Buffer[], number[]] = [[], [], []]
  const write = (): boolean => {
    const index = sent.push(Buffer.alloc(9973, sent.length)) - 1
    return ends.server.write([sent[index]!], () => dones.push(index))
  }
  while (write());
  let left = 200
  for await (const chunk of ends.client) {
    received.push(chunk)
    if (left > 0) write()
    if (--left === 0) ends.server.end()
  }
  assert.ok(Buffer.concat(received).equals(Buffer.concat(sent)))
  assert.deepEqual(dones, [...sent.keys()])
  await ends.close()
})

test('a busy event loop accepts the waiting connections in a few rounds, and they work like others', {
  skip: loadLinuxCalls() === null,
}, async () => {
  const connections: Connection[] = []
  const options = { host: '127.0.0.1', port: 0, backlog: 200 }
  const listener = await createNodeNetwork().listen(options, connection => connections.push(connection))
  const clients = Array.from({ length: 100 }, () => net.connect({ port: listener.port, host: '127.0.0.1' }))
  let rounds = 0
  for (; connections.length < clients.length; rounds++) {
    await new Promise(resolve => setImmediate(resolve))
    for (const end = performance.now() + 10; performance.now() < end;);
  }
  assert.ok(rounds < 20, `${rounds} rounds`)

  const [server, recorder] = [connections.at(-1)!, new Recorder()]
  const client = clients.find(({ localPort }) => localPort === server.remotePort)!
  assert.deepEqual([server.remoteAddress, server.localPort], ['127.0.0.1', listener.port])
  client.write('ping')
  server.start(recorder)
  await recorder.until(() => recorder.bytes === 4)
  server.write([Buffer.from('pong')])
  assert.equal(String(await once(client, 'data')), 'pong')
  for (const each of [...clients, ...connections]) each.destroy()
  await listener.close()
})

test('discard resets the connection, so that the kernel sends none of its bytes later', async t => {
  const ends = await accepted(createNodeNetwork({ sharedBuffer: true }))
  t.after(ends.close)
  ends.server.start(new Recorder())
  ends.server.discard!()
  ends.server.destroy()
  await assert.rejects(once(ends.client.resume(), 'close'), { code: 'ECONNRESET' })
})
