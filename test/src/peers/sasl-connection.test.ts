import assert from 'node:assert/strict'
import { test } from 'node:test'
import { encodeResponse } from '#protocol/frame.js'
import { SaslAuthenticate } from '#protocol/messages/sasl-authenticate.js'
import { SaslHandshake } from '#protocol/messages/sasl-handshake.js'
import { SaslConnection } from '#src/peers/sasl-connection.js'
import { plainClient } from '#src/security/sasl/plain.js'
import { FakeTransport } from '../../support/network/fake-network.js'
import { VirtualClock } from '../../support/virtual-clock.js'

function setting() {
  const clock = new VirtualClock()
  const transport = new FakeTransport()
  const opened = SaslConnection.open(transport, { clock, mechanism: plainClient('node', 'secret'), timeoutMs: 1000 })
  /** Plays the server of one login. It closes the connection after a refusal. */
  const respond = async (errorMessage: string | null = null): Promise<void> => {
    assert.equal(transport.take().readInt16BE(4), SaslHandshake.key)
    transport.feed(Buffer.concat(encodeResponse(SaslHandshake, 1, 0, { errorCode: 0, mechanisms: ['PLAIN'] })), 1)
    await clock.settle()
    assert.ok(transport.take().includes('node\0secret'))
    const response = {
      errorCode: errorMessage === null ? 0 : 58,
      errorMessage,
      authBytes: Buffer.alloc(0),
      sessionLifetimeMs: 4000,
    }
    transport.feed(Buffer.concat(encodeResponse(SaslAuthenticate, 1, 0, response)))
    if (errorMessage !== null) transport.close(null)
    await clock.settle()
  }
  return { clock, transport, opened, respond }
}

test('requests wait for a new login before the session expires, and their sender sees only its responses', async () => {
  const { clock, transport, opened, respond } = setting()
  await respond()
  const connection = await opened
  const received: number[] = []
  let isClosed = false
  connection.start({
    onData: (buffer, start, end) => received.push(...buffer.subarray(start, end)) > 0,
    onDrain: () => {},
    onClose: () => {
      isClosed = true
    },
  })
  connection.write([Buffer.from('a')])
  await clock.advance(3000)
  for (const request of ['b', 'c']) connection.write([Buffer.from(request)])
  assert.equal(transport.take().toString(), 'a')
  const response = [0, 0, 0, 2, 7, 8]
  transport.feed(Buffer.from(response), 1)
  await respond()
  assert.equal(transport.take().toString(), 'bc')
  assert.deepEqual(received, response)

  transport.feed(Buffer.from([...response, ...response]))
  await clock.advance(3000)
  let released = 0
  connection.write([Buffer.from('d')], () => released++)
  await respond('the user was deleted')
  assert.deepEqual([isClosed, released, transport.take().length], [true, 1, 0])
})

test('a refused, silent, closed or foreign login rejects with its reason', async () => {
  const cases: [RegExp, (parts: ReturnType<typeof setting>) => unknown][] = [
    [/wrong password/, ({ respond }) => respond('wrong password')],
    [/timed out/, ({ clock }) => clock.advance(1000)],
    [/closed the connection/, ({ transport }) => transport.close(null)],
    [/security protocol/, ({ transport }) => transport.feed(Buffer.from('HTTP/1.1 400'))],
  ]
  for (const [reason, act] of cases) {
    const parts = setting()
    await Promise.all([assert.rejects(parts.opened, reason), act(parts)])
    assert.ok(parts.transport.isDestroyed)
    assert.equal(parts.clock.timerCount, 0)
  }
})
