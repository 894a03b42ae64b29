import assert from 'node:assert/strict'
import { once } from 'node:events'
import net from 'node:net'
import { test } from 'node:test'
import { HttpClient } from '#src/object-store/s3/http-client.js'

test('a connection that is answered before its body has left is closed, so the caller owns the body again', async t => {
  const server = net.createServer(socket => {
    t.after(() => void socket.destroy())
    socket.write('HTTP/1.1 503 Slow Down\r\ncontent-length: 0\r\n\r\n')
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => void server.close())
  // Simulate a full socket buffer: the client's write of the request never completes.
  const write = t.mock.method(net.Socket.prototype as Required<net.Socket>, '_writev', () => {})
  const client = new HttpClient(60_000, undefined)
  t.after(() => client.close())

  const url = new URL(`http://127.0.0.1:${(server.address() as net.AddressInfo).port}/key`)
  const { status } = await client.send({ url, method: 'PUT', body: Buffer.alloc(1000) })
  assert.equal(status, 503)
  assert.equal((write.mock.calls[0]!.this as net.Socket).destroyed, true)
})
