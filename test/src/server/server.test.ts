import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Response } from '#src/request/raw-handler.js'
import type { FrameHandler, ServerConnection } from '#src/server/connection.js'
import type { ServerLimits } from '#src/server/server.js'
import { fakeServer } from './support.js'

const OVERSIZED = Buffer.from([0x7f, 0xff, 0xff, 0xff])

function frame(bytes: number): Buffer {
  const buffer = Buffer.alloc(4 + bytes)
  buffer.writeInt32BE(bytes)
  return buffer
}

/** Answers when the test says so. */
class Frames implements FrameHandler {
  readonly responses: Response[] = []
  readonly connections: ServerConnection[] = []

  orderOf(): 'free' {
    return 'free'
  }

  onFrame(connection: ServerConnection): void {
    this.connections.push(connection)
    this.responses.push(connection.responses.defer('free', 0))
  }
}

async function setting(limits: Partial<ServerLimits> = {}, memory = 1e8) {
  const parts = fakeServer(new Frames(), limits, memory)
  const port = await parts.listen('PLAINTEXT')
  return { ...parts, dial: () => parts.network.dial(port) }
}

test('a refused connection is closed after the idle time, even if responses are pending', async () => {
  const { frames, clock, dial } = await setting({ idleMs: 1000 })
  const [refused, waiting] = [dial(), dial()]
  refused.feed(Buffer.concat([frame(8), OVERSIZED]))
  waiting.feed(frame(8))
  await clock.advance(500)
  assert.equal(refused.isDestroyed, false)
  await clock.advance(2000)
  assert.deepEqual([refused.isDestroyed, waiting.isDestroyed], [true, false])
  for (const response of frames.responses) response.sendNothing()
})

test('a refused connection does not wait for memory and frees the bytes that it held', async () => {
  const { frames, budget, clock, dial } = await setting({}, 4_000_000)
  const [first, second] = [dial(), dial()]
  first.feed(frame(8))
  budget.take(4_000_000)
  first.feed(frame(900_000).subarray(0, 1000))
  second.feed(frame(800_000).subarray(0, 1000))
  assert.deepEqual([first.isPaused, second.isPaused], [true, true])
  // As when records sent with acks=0 cannot be written.
  frames.connections[0]!.refuse('a test')
  assert.equal(first.isDestroyed, false)
  budget.give(4_000_000)
  await clock.settle()
  assert.equal(second.isPaused, false)
  const { used } = budget
  frames.responses[0]!.sendNothing()
  await clock.settle()
  assert.equal(first.isDestroyed, true)
  assert.equal(budget.used, used)
})

test('a client that reads a large response slowly is not idle', async () => {
  const { frames, clock, dial } = await setting({ idleMs: 1000 })
  const [slow, silent] = [dial(), dial()]
  for (const each of [slow, silent]) {
    each.feed(frame(8))
    each.isStuck = true
  }
  for (const response of frames.responses) response.send([Buffer.alloc(1_000_000)])
  for (let i = 0; i < 10; i++) {
    await clock.advance(300)
    slow.takenBytes += 1000
  }
  assert.deepEqual([slow.isDestroyed, silent.isDestroyed], [false, true])
})

test('while memory is short, the connection that holds the most is closed first', async () => {
  const { clock, server, dial } = await setting({}, 1_000_000)
  const [small, large, other] = [dial(), dial(), dial()]
  small.feed(frame(1000).subarray(0, 100))
  large.feed(frame(290_000).subarray(0, 100_000))
  other.feed(frame(290_000), 100_000)
  await clock.advance(20_000)
  assert.deepEqual([small.isDestroyed, large.isDestroyed], [false, true])
  assert.equal(server.counters.closedStalled, 1)
})

test('while memory is short, a byte now and then does not keep a connection open', async () => {
  const { clock, server, dial } = await setting({}, 1_000_000)
  const [trickling, moving, other] = [dial(), dial(), dial()]
  trickling.feed(frame(290_000).subarray(0, 70_000))
  moving.feed(frame(60_000).subarray(0, 30_000))
  other.feed(frame(290_000), 100_000)
  assert.equal(other.isPaused, true, 'the others have the memory')
  for (let i = 0; i < 20; i++) {
    await clock.advance(1000)
    trickling.feed(Buffer.alloc(1))
    moving.feed(frame(60_000).subarray(0, 60_000))
  }
  assert.deepEqual([trickling.isDestroyed, moving.isDestroyed], [true, false])
  assert.equal(server.counters.closedStalled, 1)
})
