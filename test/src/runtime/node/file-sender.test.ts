import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import net from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { createNodeNetwork } from '#src/runtime/node/network.js'
import type { Connection, FileRange } from '#src/runtime/ports.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { Recorder } from './recorder.js'

const onLinux = { skip: process.platform !== 'linux' }
/** More than the buffers of a socket hold. */
const content = randomBytes(24 << 20)

/** A connection whose client does not read yet, and ranges of a file that count how they were sent. */
async function setting(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-sender-'))
  writeFileSync(join(folder, 'file'), content)
  const file = nodeDisk().open(join(folder, 'file'))
  const { promise: arrived, resolve: accept } = Promise.withResolvers<Connection>()
  const listener = await createNodeNetwork().listen({ host: '127.0.0.1', port: 0, backlog: 10 }, each => accept(each))
  const client = net.connect({ port: listener.port, host: '127.0.0.1' }).on('error', () => {})
  const server = await arrived
  server.start(new Recorder())
  t.after(async () => {
    client.destroy()
    server.destroy()
    await listener.close()
    file.close()
    rmSync(folder, { recursive: true })
  })
  const state = { sentBytes: 0, calls: 0, isCached: true, isGone: false }
  const rangeOf = (start: number, end: number): FileRange => ({
    length: end - start,
    send(socket, from) {
      state.calls++
      if (state.isGone) throw new Error('truncated')
      const sent = state.isCached ? file.sendCached!(socket, start + from, end - start - from) : 0
      state.sentBytes += sent
      return sent
    },
    readCached: (from, length) => (state.isCached ? file.read(start + from, length) : null),
    read: async (from, length) => file.read(start + from, length),
    requireIntact: () => {},
  })
  const received = async (): Promise<Buffer> => {
    const chunks: Buffer[] = []
    await once(
      client.on('data', (chunk: Buffer) => chunks.push(chunk)),
      'close',
    )
    return Buffer.concat(chunks)
  }
  return { client, server, state, rangeOf, received }
}

for (const isEvicted of [false, true]) {
  const how = isEvicted ? 'that leave the page cache meanwhile' : 'mostly without a copy'
  test(`ranges arrive in order with other writes, before the end, ${how}`, onLinux, async t => {
    const { server, state, rangeOf, received } = await setting(t)
    const dones: string[] = []
    const middle = 12 << 20
    assert.equal(server.takesFiles!(), true)
    server.writeFiles!(
      [Buffer.from('head'), rangeOf(1, middle), Buffer.from('-'), rangeOf(middle, content.length)],
      () => dones.push('files'),
    )
    assert.ok(server.bytesWaiting > middle && server.bytesLeaving > middle)
    assert.equal(server.takesFiles!(), false)
    server.write([Buffer.from('next')], () => dones.push('next'))
    server.end()
    state.isCached = !isEvicted
    const expected = ['head', content.subarray(1, middle), '-', content.subarray(middle), 'next']
    assert.ok((await received()).equals(Buffer.concat(expected.map(part => Buffer.from(part)))))
    assert.deepEqual([dones, server.bytesWaiting], [['files', 'next'], 0])
    assert.equal(state.sentBytes > content.length / 2, !isEvicted)
  })
}

test('a range that is gone ends the connection after the bytes that were right', onLinux, async t => {
  const { server, state, rangeOf, received } = await setting(t)
  const done = new Promise<void>(resolve => server.writeFiles!([rangeOf(0, content.length), Buffer.from('x')], resolve))
  state.isGone = true
  const [bytes] = await Promise.all([received(), done])
  assert.ok(bytes.length < content.length && bytes.equals(content.subarray(0, bytes.length)))
})

for (const side of ['server', 'client'] as const) {
  test(`when the ${side} destroys the connection, the write is done and sends no more`, onLinux, async t => {
    const ends = await setting(t)
    const { server, state, rangeOf } = ends
    const done = new Promise<void>(resolve => server.writeFiles!([rangeOf(0, content.length)], resolve))
    const { calls } = state
    ends[side].destroy()
    await done
    assert.equal(server.takesFiles!(), false)
    if (side === 'server') assert.equal(state.calls, calls, 'the number of the descriptor may be in use again')
  })
}

test('a write does not end if one of its ranges is truncated after the socket has taken it', onLinux, async t => {
  const { server, rangeOf, received } = await setting(t)
  const first = rangeOf(0, 1000)
  server.writeFiles!([first, rangeOf(1000, content.length)], () => {})
  server.end()
  first.requireIntact = () => assert.fail('truncated')
  assert.ok((await received()).length < content.length)
})
