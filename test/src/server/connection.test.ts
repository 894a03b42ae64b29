import assert from 'node:assert/strict'
import { test } from 'node:test'
import { KeptRequest } from '#src/replication/produce/kept-request.js'
import type { RequestOrder, Response } from '#src/request/raw-handler.js'
import type { FrameHandler, ServerConnection } from '#src/server/connection.js'
import { CurrentRequest } from '#src/server/current-request.js'
import type { ServerLimits } from '#src/server/server.js'
import { SeededRandom, testSeed } from '../../support/random.js'
import { TEST_LIMITS } from '../../support/replica-broker.js'
import { fakeServer } from './support.js'

/** A frame with a key of an API, as the connection looks at it, and a number. */
function frame(apiKey: number, number: number, bytes = 8): Buffer {
  const buffer = Buffer.alloc(4 + bytes, number & 0xff)
  buffer.writeInt32BE(bytes, 0)
  buffer.writeInt16BE(apiKey, 4)
  buffer.writeInt32BE(number, 6)
  return buffer
}

const SERIAL = 1
const ALONE = 2
const FREE = 3
const ORDERS: Record<number, RequestOrder> = { [SERIAL]: 'serial', [ALONE]: 'alone', [FREE]: 'free' }

/** Answers each frame with its number, at once or when the test says so. */
class Frames implements FrameHandler {
  readonly started: number[] = []
  readonly bodies: Buffer[] = []
  readonly responses = new Map<number, Response>()
  isLater = false
  keptBytes = 0
  answerBytes = 4

  orderOf(_kind: string, apiKey: number): RequestOrder {
    return ORDERS[apiKey] ?? 'serial'
  }

  onFrame(connection: ServerConnection, buffer: Buffer, start: number, end: number): void {
    const number = buffer.readInt32BE(start + 2)
    this.started.push(number)
    this.bodies.push(Buffer.from(buffer.subarray(start, end)))
    if (this.isLater) {
      const order = ORDERS[buffer.readInt16BE(start)] ?? 'serial'
      this.responses.set(number, connection.responses.defer(order, this.keptBytes))
      return
    }
    connection.responses.reserve(this.answerBytes)
    connection.responses.buffer.writeInt32BE(number, connection.responses.at)
    connection.responses.commit(connection.responses.at + this.answerBytes)
  }

  answer(number: number): void {
    const answer = Buffer.alloc(4)
    answer.writeInt32BE(number)
    this.responses.get(number)!.send([answer])
  }
}

async function setting(limits: Partial<ServerLimits> = {}, memory = 100_000_000) {
  const parts = fakeServer(new Frames(), limits, memory)
  const { network } = parts
  const port = await parts.listen('PLAINTEXT')
  const transport = network.dial(port)
  const answers = (): number[] => {
    const bytes = transport.take()
    return Array.from({ length: bytes.length / 4 }, (_, i) => bytes.readInt32BE(i * 4))
  }
  return { ...parts, transport, dial: (to = port) => network.dial(to), answers }
}

test('failures to accept connections are logged as errors, a few per second', async () => {
  const { network, logger, clock } = await setting()
  const [onAcceptError] = network.onAcceptErrors
  for (let i = 0; i < 100; i++) onAcceptError!(new Error('accept EMFILE'))
  assert.equal(logger.lines.length, 5)
  const { level, fields, message } = logger.lines[0]!
  const expected = ['error', { listener: 'PLAINTEXT' }, 'cannot accept a connection: accept EMFILE']
  assert.deepEqual([level, fields, message], expected)
  await clock.advance(1000)
  onAcceptError!(new Error('accept EMFILE'))
  assert.equal((logger.lines[5]!.fields as { readonly linesLeftOut: number }).linesLeftOut, 95)
})

test('requests that arrive in one read are handled in order, and their responses are sent with one write', async () => {
  const { frames, transport, answers } = await setting()
  transport.feed(Buffer.concat([frame(FREE, 1), frame(SERIAL, 2, 100), frame(FREE, 3)]))
  assert.deepEqual(frames.started, [1, 2, 3])
  assert.equal(transport.writes, 1)
  assert.deepEqual(answers(), [1, 2, 3])
})

test('a stream gives the same requests, however it is split into reads', async () => {
  const seed = testSeed()
  const random = new SeededRandom(seed)
  for (const pieceBytes of [1, 2, 3, 5, 7, 1000, 33_000, 70_000, 262_144]) {
    const { frames, transport, answers, budget } = await setting()
    const sizes = pieceBytes < 100 ? [8, 9, 300] : [8, 50, 5000, 40_000, 90_000, 700_000, 1_048_600]
    const sent = Array.from({ length: 30 }, (_, i) => frame(FREE, i, random.pick(sizes)))
    transport.feed(Buffer.concat(sent), pieceBytes)
    assert.equal(frames.bodies.length, sent.length, `pieces of ${pieceBytes}, seed ${seed}`)
    frames.bodies.forEach((body, i) => {
      assert.ok(body.equals(sent[i]!.subarray(4)), `frame ${i}, pieces of ${pieceBytes}, seed ${seed}`)
    })
    assert.deepEqual(
      answers(),
      sent.map((_, i) => i),
    )
    assert.equal(budget.used, 0, 'all memory is given back')
  }
})

test('the rest of a large frame is read straight into its buffer', async () => {
  const { frames, transport } = await setting()
  const large = frame(FREE, 1, 1_000_000)
  const handler = transport.handler!
  const first = Buffer.from(large.subarray(0, 200_000))
  handler.onData(first, 0, first.length)
  let at = first.length
  let direct = 0
  while (at < large.length) {
    const view = handler.nextBuffer!()
    if (view === null) {
      handler.onData(large, at, large.length)
      break
    }
    const length = Math.min(view.length, 100_000, large.length - at)
    large.copy(view, 0, at, at + length)
    handler.onData(view, 0, length)
    at += length
    direct += length
  }
  assert.ok(direct > 700_000, `${direct} bytes went straight into the frame`)
  assert.ok(frames.bodies[0]!.equals(large.subarray(4)))
})

test('responses are sent in the order of the requests', async () => {
  const { frames, transport, answers, clock } = await setting()
  frames.isLater = true
  transport.feed(Buffer.concat([frame(FREE, 1), frame(FREE, 2), frame(FREE, 3)]))
  frames.isLater = false
  transport.feed(frame(FREE, 4))
  assert.deepEqual(frames.started, [1, 2, 3, 4])
  frames.answer(3)
  frames.answer(2)
  await clock.settle()
  assert.deepEqual(answers(), [])
  frames.answer(1)
  await clock.settle()
  assert.deepEqual(answers(), [1, 2, 3, 4])
  assert.equal(transport.writes, 1)
})

test('a request without a response does not delay later responses', async () => {
  const { frames, transport, answers, clock } = await setting()
  frames.isLater = true
  transport.feed(Buffer.concat([frame(FREE, 1), frame(FREE, 2)]))
  frames.answer(2)
  frames.responses.get(1)!.sendNothing()
  await clock.settle()
  assert.deepEqual(answers(), [2])
})

test('a serial request can let later ones start, whose responses still follow its own', async () => {
  const { frames, transport, answers, clock, budget } = await setting()
  frames.isLater = true
  frames.keptBytes = 1000
  transport.feed(Buffer.concat([frame(SERIAL, 1), frame(FREE, 2)]))
  frames.keptBytes = 0
  frames.responses.get(1)!.allowNext!()
  await clock.settle()
  assert.deepEqual(frames.started, [1, 2])
  assert.equal(budget.used, 0)
  frames.answer(2)
  frames.answer(1)
  await clock.settle()
  assert.deepEqual(answers(), [1, 2])
  assert.equal(budget.used, 0)
})

test('a serial request waits for all requests before it, and all after it wait for it', async () => {
  const { frames, transport, answers, clock } = await setting()
  frames.isLater = true
  transport.feed(Buffer.concat([frame(FREE, 1), frame(SERIAL, 2), frame(FREE, 3)]))
  assert.deepEqual(frames.started, [1])
  assert.equal(transport.isPaused, true)
  frames.answer(1)
  await clock.settle()
  assert.deepEqual(frames.started, [1, 2])
  frames.answer(2)
  await clock.settle()
  assert.deepEqual(frames.started, [1, 2, 3])
  assert.equal(transport.isPaused, false)
  frames.answer(3)
  await clock.settle()
  assert.deepEqual(answers(), [1, 2, 3])
})

test('an `alone` request waits only for another `alone` request', async () => {
  const { frames, transport, clock } = await setting()
  frames.isLater = true
  transport.feed(Buffer.concat([frame(ALONE, 1), frame(FREE, 2), frame(ALONE, 3)]))
  assert.deepEqual(frames.started, [1, 2])
  frames.answer(1)
  await clock.settle()
  assert.deepEqual(frames.started, [1, 2, 3])
})

test('requests in progress are limited by number and by memory', async () => {
  for (const limits of [{ inFlightRequestsMax: 3 }, { inFlightBytesMax: 300 }]) {
    const { frames, transport, answers, clock, budget } = await setting(limits)
    frames.isLater = true
    frames.keptBytes = 100
    transport.feed(Buffer.concat(Array.from({ length: 10 }, (_, i) => frame(FREE, i))))
    assert.deepEqual(frames.started, [0, 1, 2])
    assert.equal(transport.isPaused, true)
    for (let i = 0; i < 10; i++) {
      frames.answer(i)
      await clock.settle()
    }
    assert.deepEqual(answers(), [0, 1, 2, 3, 4, 5, 6, 7, 8, 9])
    assert.equal(transport.isPaused, false)
    assert.equal(budget.used, 0)
  }
})

test('the server stops reading from a client that does not read its responses', async () => {
  const { frames, transport, answers } = await setting({ unsentBytesMax: 1000 })
  frames.answerBytes = 600
  transport.isStuck = true
  const left = transport.feed(Buffer.concat(Array.from({ length: 200 }, (_, i) => frame(FREE, i))), 24)
  assert.ok(frames.started.length <= 4, `${frames.started.length} requests were begun`)
  assert.equal(transport.isPaused, true)
  assert.ok(left.length > 2000)
  transport.unstick()
  transport.feed(left)
  assert.equal(frames.started.length, 200)
  assert.equal(answers().length, (200 * 600) / 4)
})

test('an invalid request size closes the connection and is logged', async () => {
  for (const size of [-1, -2147483648, 2147483647, 101]) {
    const { transport, server, logger, clock } = await setting({ requestBytesMax: 100 })
    const bytes = Buffer.alloc(4)
    bytes.writeInt32BE(size)
    transport.feed(bytes)
    assert.equal(transport.isDestroyed, true)
    await clock.settle()
    assert.equal(server.counters.open, 0)
    assert.equal(server.counters.closedBad, 1)
    assert.match(logger.lines.at(-1)!.message, new RegExp(`a request of ${size} bytes was announced`))
  }
})

test('a client of another protocol is disconnected, with one warning per address', async () => {
  const { network, server, logger, clock } = await setting()
  const port = await server.listen({ name: 'CLIENTS', kind: 'broker', host: '', port: 0, backlog: 1 })
  const hello = Buffer.from('16030100f4010000f00303', 'hex')
  for (const [address, bytes] of [
    ['10.0.0.1', hello],
    ['10.0.0.1', hello],
    ['10.0.0.2', Buffer.from('GET / HTTP/1.1\r\n\r\n')],
    ['10.0.0.3', Buffer.from('SSH-2.0-OpenSSH_9.6\r\n')],
  ] as const) {
    const transport = network.dial(port, address)
    transport.feed(bytes)
    assert.equal(transport.isDestroyed, true)
  }
  assert.equal(server.counters.closedBad, 4)
  assert.deepEqual(
    logger.lines.map(({ level, message }) => [level, message.replace(/: .*/, '')]),
    [
      ['warn', 'client 10.0.0.1 speaks TLS, but listener CLIENTS speaks Kafka without TLS'],
      ['warn', 'client 10.0.0.2 speaks HTTP, but listener CLIENTS speaks Kafka without TLS'],
      ['warn', 'client 10.0.0.3 speaks SSH, but listener CLIENTS speaks Kafka without TLS'],
    ],
  )
  // A warning that the rate limit left out comes with the next attempt.
  for (let i = 0; i < 10; i++) network.dial(port, `10.0.1.${i}`).feed(hello)
  await clock.advance(1000)
  network.dial(port, '10.0.1.9').feed(hello)
  assert.match(logger.lines.at(-1)!.message, /client 10\.0\.1\.9 speaks TLS/)
})

test('log lines about refused connections are limited, and omitted ones are counted', async () => {
  const { dial, clock, logger } = await setting()
  const bad = Buffer.from([0xff, 0xff, 0xff, 0xff])
  for (let i = 0; i < 50; i++) dial().feed(bad)
  assert.ok(logger.lines.length <= 6, `${logger.lines.length} lines`)
  await clock.advance(1000)
  dial().feed(bad)
  assert.ok((logger.lines.at(-1)!.fields as { linesLeftOut: number }).linesLeftOut >= 44)
})

test('a large request takes little memory before its bytes arrive', async () => {
  const { dial, budget } = await setting({ requestBytesMax: 104_857_600 })
  const announced = Buffer.alloc(5)
  announced.writeInt32BE(40_000_000)
  const transports = Array.from({ length: 50 }, () => {
    const transport = dial()
    transport.feed(announced)
    return transport
  })
  assert.ok(budget.used < 50 * 100_000, `${budget.used} bytes`)
  for (const transport of transports) transport.close(null)
  assert.equal(budget.used, 0)
})

test('without memory a connection waits, and continues when memory is available', async () => {
  const { frames, dial, budget, clock, transport } = await setting({}, 3_000_000)
  budget.take(3_000_000)
  const other = dial()
  const left = [transport, other].map(each => each.feed(Buffer.concat([frame(FREE, 1), frame(FREE, 2, 300_000)])))
  assert.deepEqual(frames.started, [])
  assert.equal(transport.isPaused, true)
  budget.give(3_000_000)
  await clock.settle()
  transport.feed(left[0]!)
  other.feed(left[1]!)
  await clock.settle()
  assert.deepEqual([...frames.started].sort(), [1, 1, 2, 2])
  assert.equal(budget.used, 0)
})

test('while memory is short, connections that hold some without progress are closed', async () => {
  const { frames, dial, budget, clock, transport, server } = await setting({}, 1_000_000)
  const slow = dial()
  slow.feed(frame(FREE, 1, 300_000).subarray(0, 100_000))
  const rest = transport.feed(frame(FREE, 2, 290_000), 100_000)
  assert.equal(transport.isPaused, true, 'the other one has the memory')
  assert.deepEqual(frames.started, [])
  await clock.advance(20_000)
  assert.equal(slow.isDestroyed, true)
  assert.equal(server.counters.closedStalled, 1)
  transport.feed(rest)
  await clock.settle()
  assert.deepEqual(frames.started, [2])
  assert.deepEqual([budget.used, server.buffers.used], [0, 0])
})

test('two requests that each exceed all memory for requests are handled one after the other', async () => {
  const { frames, dial, server, budget, transport } = await setting({}, 1_000_000)
  const clients = [transport, dial()].map((each, i) => ({ each, left: frame(FREE, i, 3_000_000) }))
  // Both send the beginning, then whatever is read of them, in turns.
  for (let round = 0; round < 500; round++) {
    for (const client of clients) {
      const piece = client.left.subarray(0, 50_000)
      const unread = client.each.feed(piece)
      client.left = client.left.subarray(piece.length - unread.length)
    }
    await Promise.resolve()
  }
  assert.deepEqual(frames.started, [0, 1])
  assert.ok(frames.bodies.every((body, i) => body.equals(frame(FREE, i, 3_000_000).subarray(4))))
  assert.deepEqual([budget.used, server.buffers.used, server.counters.closedStalled], [0, 0, 0])
})

test('a large request that stops halfway delays other large ones until it is closed, and small ones never', async () => {
  const { frames, dial, server, clock, transport: half } = await setting({}, 1_000_000)
  half.feed(frame(FREE, 1, 3_000_000).subarray(0, 1_500_000))
  const [large, small] = [dial(), dial()]
  const left = large.feed(frame(FREE, 2, 2_000_000))
  assert.equal(large.isPaused, true)
  small.feed(Buffer.concat([frame(FREE, 3), frame(SERIAL, 4, 100_000), frame(ALONE, 5)]), 50_000)
  assert.deepEqual(frames.started, [3, 4, 5])
  await clock.advance(20_000)
  assert.deepEqual([half.isDestroyed, large.isPaused], [true, false])
  large.feed(left)
  assert.deepEqual(frames.started, [3, 4, 5, 2])
  assert.equal(server.buffers.used, 0)
})

test('a connection that waits for memory stays open while a slow client finishes its request', async () => {
  const { frames, dial, clock, transport: slow } = await setting({}, 1_000_000)
  const sent = frame(FREE, 1, 3_000_000)
  slow.feed(sent.subarray(0, 100_000))
  const waiting = dial()
  const left = waiting.feed(frame(FREE, 2, 2_000_000))
  for (let at = 100_000; at < sent.length; at += 100_000) {
    await clock.advance(5000)
    slow.feed(sent.subarray(at, at + 100_000))
  }
  await clock.settle()
  waiting.feed(left)
  assert.deepEqual([frames.started, waiting.isDestroyed], [[1, 2], false])
})

test('queued.max.request.bytes: further requests wait at the limit', async () => {
  const { frames, dial, transport, clock } = await setting({ queuedBytesMax: 200_000 })
  transport.feed(frame(FREE, 1, 250_000).subarray(0, 100_000))
  const other = dial()
  const left = other.feed(frame(FREE, 2, 150_000), 100_000)
  assert.equal(other.isPaused, true)
  transport.feed(frame(FREE, 1, 250_000).subarray(100_000))
  await clock.settle()
  other.feed(left)
  assert.deepEqual(frames.started, [1, 2])
})

test('queued.max.requests: at the limit, each connection has one request in progress, as in Kafka', async () => {
  const { frames, dial, transport, clock } = await setting({ queuedRequestsMax: 2 })
  frames.isLater = true
  transport.feed(Buffer.concat([frame(FREE, 1), frame(FREE, 2), frame(FREE, 3), frame(FREE, 4)]))
  const other = dial()
  other.feed(Buffer.concat([frame(FREE, 5), frame(FREE, 6)]))
  assert.deepEqual(frames.started, [1, 2, 3, 5])
  frames.answer(5)
  await clock.settle()
  assert.deepEqual(frames.started, [1, 2, 3, 5, 6])
  transport.close(null)
  other.feed(Buffer.concat([frame(FREE, 7), frame(FREE, 8), frame(FREE, 9)]))
  assert.deepEqual(frames.started, [1, 2, 3, 5, 6, 7, 8], 'requests of closed connections do not count')
})

test('responses that consumers do not read delay other consumers, but neither followers nor other clients', async () => {
  const { frames, dial, budget, clock, server, transport } = await setting({}, 1_000_000)
  const [follower, other] = [dial(), dial()]
  const [, second] = server.connections()
  second!.expectReplication()
  budget.take(800_000)
  const rest = transport.feed(frame(ALONE, 1))
  assert.equal(transport.isPaused, true)
  for (const [index, order] of [SERIAL, FREE, SERIAL].entries()) other.feed(frame(order, 2 + index))
  follower.feed(frame(ALONE, 5))
  assert.deepEqual(frames.started, [2, 3, 4, 5])
  assert.equal(budget.isShort, true, 'so that who does not move is closed')
  budget.give(100_000)
  await clock.settle()
  transport.feed(rest)
  await clock.settle()
  assert.deepEqual(frames.started, [2, 3, 4, 5, 1])
  assert.equal(budget.used, 700_000)
})

test('a closed connection frees all of its memory, at any point of a request', async () => {
  const { frames, dial, budget, clock } = await setting({ inFlightRequestsMax: 2 })
  frames.isLater = true
  frames.keptBytes = 1000
  const sent = Buffer.concat([frame(FREE, 1), frame(FREE, 2), frame(FREE, 3, 5000), frame(FREE, 4, 100_000)])
  for (let cut = 1; cut < sent.length; cut += 997) {
    const transport = dial()
    transport.feed(sent.subarray(0, cut), 50_000)
    transport.close(new Error('gone'))
    for (const number of [1, 2]) if (frames.responses.get(number)?.isClosed === true) frames.answer(number)
    frames.responses.clear()
    await clock.settle()
    assert.equal(budget.used, 0, `cut at ${cut}`)
  }
})

test('callbacks for the end of a connection are called once', async () => {
  const { server, transport } = await setting()
  const [connection] = server.connections()
  const log: string[] = []
  connection!.onceClosed(() => log.push('first'))
  const takeBack = connection!.onceClosed(() => log.push('second'))
  takeBack()
  transport.close(null)
  connection!.close()
  connection!.onceClosed(() => log.push('late'))
  assert.deepEqual(log, ['first', 'late'])
})

test('idle connections are closed, except those with requests in progress', async () => {
  const { frames, dial, clock, server, transport: idle } = await setting({ idleMs: 1000 })
  const busy = dial()
  const waiting = dial()
  frames.isLater = true
  waiting.feed(frame(FREE, 9))
  frames.isLater = false
  for (let i = 0; i < 10; i++) {
    busy.feed(frame(FREE, i))
    await clock.advance(300)
  }
  assert.equal(idle.isDestroyed, true)
  assert.equal(busy.isDestroyed, false)
  assert.equal(waiting.isDestroyed, false)
  assert.equal(server.counters.closedIdle, 1)
  frames.answer(9)
  await clock.advance(2000)
  assert.equal(waiting.isDestroyed, true)
  assert.equal(server.counters.open, 0)
})

test('requests before an invalid one get their responses before the connection is closed', async () => {
  const { frames, dial, server } = await setting()
  const oversized = Buffer.from([0x7f, 0xff, 0xff, 0xff])
  const atOnce = dial()
  atOnce.feed(Buffer.concat([frame(FREE, 1), oversized, frame(FREE, 2)]))
  assert.deepEqual([atOnce.take().readInt32BE(0), atOnce.isDestroyed], [1, true])
  frames.isLater = true
  const later = dial()
  later.feed(Buffer.concat([frame(FREE, 3), frame(FREE, 4), oversized]))
  later.isStuck = true
  frames.answer(3)
  frames.answer(4)
  await Promise.resolve()
  assert.equal(later.isDestroyed, false)
  later.unstick()
  await Promise.resolve()
  assert.deepEqual([later.take().length, later.isDestroyed], [8, true])
  assert.deepEqual([frames.started, server.counters.closedBad], [[1, 3, 4], 2])
})

test('at max.connections, new connections wait until others close', async () => {
  const { frames, dial, transport, server } = await setting({ connectionsMax: 1 })
  const second = dial()
  assert.equal(second.handler, null)
  transport.close(null)
  second.feed(frame(FREE, 5))
  assert.deepEqual(frames.started, [5])
  const third = dial()
  assert.equal(third.handler, null)
  server.updateLimits({ ...TEST_LIMITS, connectionsMax: 10 })
  third.feed(frame(FREE, 6))
  assert.deepEqual(frames.started, [5, 6])
  await server.close()
  assert.equal(second.isDestroyed && third.isDestroyed, true)
})

test('before a node is ready, it accepts controllers and lets clients wait', async () => {
  const { server, transport, frames, dial } = await setting({ closedTo: 'broker' })
  const forControllers = await server.listen({ name: 'CONTROLLER', kind: 'controller', host: '', port: 0, backlog: 1 })
  assert.equal(transport.handler, null)
  const controller = dial(forControllers)
  controller.feed(frame(FREE, 1))
  server.updateLimits({ ...TEST_LIMITS, closedTo: null })
  transport.feed(frame(FREE, 2))
  assert.deepEqual(frames.started, [1, 2])
})

test('a listener that opens while the server is closing is closed too', async () => {
  const { server, dial } = await setting()
  const opening = server.listen({ name: 'LATE', kind: 'broker', host: '', port: 0, backlog: 1 })
  await server.close()
  const port = await opening
  assert.throws(() => dial(port))
})

test('listeners of one kind can be closed separately', async () => {
  const { server, transport, frames, dial } = await setting()
  const forControllers = await server.listen({ name: 'CONTROLLER', kind: 'controller', host: '', port: 0, backlog: 1 })
  const controller = dial(forControllers)
  await server.closeListeners('broker')
  assert.ok(transport.isEnded || transport.isDestroyed)
  controller.feed(frame(FREE, 1))
  assert.deepEqual(frames.started, [1])
  await server.close()
  assert.ok(controller.isEnded || controller.isDestroyed)
})

test('random requests, reads, responses and slow clients: each client gets its own responses in order', async () => {
  const seed = testSeed()
  const random = new SeededRandom(seed)
  const { frames, dial, clock, budget } = await setting({
    inFlightRequestsMax: 5,
    unsentBytesMax: 200,
    inFlightBytesMax: 2000,
  })
  const clients = Array.from({ length: 4 }, (_, client) => {
    const numbers = Array.from({ length: 60 }, (_, i) => client * 1000 + i)
    const sent = Buffer.concat(
      numbers.map(number => frame(random.pick([SERIAL, ALONE, FREE]), number, 8 + random.below(500))),
    )
    return { transport: dial(), numbers, sent, got: [] as number[] }
  })
  const lefts = clients.map(({ sent }) => sent)
  const hasLeft = (): boolean =>
    lefts.some(left => left.length > 0) ||
    frames.responses.size > 0 ||
    clients.some(({ transport }) => transport.isPaused)
  for (let step = 0; hasLeft(); step++) {
    assert.ok(step < 20_000, `does not come to an end, seed ${seed}`)
    const i = random.below(clients.length)
    const { transport, got } = clients[i]!
    frames.isLater = random.below(2) === 0
    frames.keptBytes = random.below(300)
    const some = random.below(400)
    const left = lefts[i]!
    const refused = transport.feed(left.subarray(0, some), 1 + random.below(300))
    lefts[i] = left.subarray(Math.min(some, left.length) - refused.length)
    for (const number of [...frames.responses.keys()]) {
      if (random.below(3) > 0) continue
      frames.answer(number)
      frames.responses.delete(number)
    }
    await Promise.resolve()
    if (random.below(8) === 0) transport.isStuck = true
    else if (random.below(3) === 0) transport.unstick()
    const bytes = transport.take()
    for (let at = 0; at < bytes.length; at += 4) got.push(bytes.readInt32BE(at))
  }
  for (const { transport, got, numbers } of clients) {
    transport.unstick()
    await clock.settle()
    const bytes = transport.take()
    for (let at = 0; at < bytes.length; at += 4) got.push(bytes.readInt32BE(at))
    assert.deepEqual(got, numbers, `seed ${seed}`)
  }
  assert.equal(budget.used, 0, `seed ${seed}`)
})

test('a connection that yields handles what it has read, and reads on only when nothing else holds it back', async () => {
  const { frames, transport } = await setting()
  const onFrame = frames.onFrame.bind(frames)
  const readOn: ((() => void) | null)[] = []
  frames.onFrame = (connection, ...rest) => {
    readOn.push(connection.yieldReading())
    onFrame(connection, ...rest)
  }
  transport.feed(Buffer.concat([frame(FREE, 1), frame(FREE, 2)]))
  assert.deepEqual([frames.started, readOn[1], transport.isPaused], [[1, 2], null, true])
  readOn[0]!()
  assert.equal(transport.isPaused, false)

  frames.isLater = true
  transport.feed(Buffer.concat([frame(SERIAL, 3), frame(SERIAL, 4)]))
  readOn[2]!()
  assert.equal(transport.isPaused, true, 'a request waits for an earlier one')
  frames.answer(3)
  await new Promise(resolve => setImmediate(resolve))
  assert.deepEqual([frames.started.at(-1), transport.isPaused], [4, true])
  readOn[3]!()
  assert.equal(transport.isPaused, false)
})

test('a close calls the listeners that are still registered, in the order of their registration', async () => {
  const { server } = await setting()
  const [connection] = server.connections()
  const called: string[] = []
  const listen = (name: string) => connection!.onceClosed(() => called.push(name))
  listen('alone')()
  listen('first')
  listen('dropped')()
  listen('last')
  connection!.close()
  assert.deepEqual(called, ['first', 'last'])
})

test('a large request that must wait is copied into a pooled buffer, which is charged until its release', async () => {
  const { server, budget, pool, clock } = await setting()
  const [connection] = server.connections()
  const received = Buffer.alloc(70_000, 'record').fill(0, 0, 10)
  const request = new CurrentRequest()
  request.begin(connection!, received, 0, received.length)
  const { left } = budget
  const kept = new KeptRequest(request)
  assert.ok(kept.buffer.subarray(kept.start, kept.end).equals(received.subarray(request.start)))
  assert.deepEqual([left - budget.left, kept.copiedBytes], [kept.buffer.length, 0])
  kept.release()
  await clock.settle()
  assert.deepEqual([budget.left, pool.idleBytes], [left, kept.buffer.length])
})
