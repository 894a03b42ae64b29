import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type BufferWaiter, RequestBuffers } from '#src/runtime/request-buffers.js'
import { SeededRandom, testSeed } from '../../support/random.js'

class Waiter implements BufferWaiter {
  readonly bytes: number
  hasBuffer = false

  constructor(bytes: number) {
    this.bytes = bytes
  }

  take(buffers: RequestBuffers): boolean {
    return (this.hasBuffer = buffers.take(this, this.bytes))
  }

  onBuffer(): void {
    this.hasBuffer = true
  }
}

test('a request larger than all memory for requests gets a buffer when no other large one has any', () => {
  const buffers = new RequestBuffers(100)
  const [first, huge, small] = [new Waiter(60), new Waiter(1000), new Waiter(20)]
  assert.equal(first.take(buffers), true)
  assert.equal(huge.take(buffers), false)
  assert.equal(small.take(buffers), true, 'a usual one does not wait for it')
  buffers.give(60)
  assert.equal(huge.hasBuffer, true)
  assert.deepEqual([buffers.used, buffers.isShort], [1020, false])
})

test('waiting requests are served in order, so small ones cannot starve a large one', () => {
  const buffers = new RequestBuffers(100)
  const [held, large, next] = [new Waiter(80), new Waiter(90), new Waiter(30)]
  held.take(buffers)
  large.take(buffers)
  assert.equal(next.take(buffers), false, 'there is nothing left for it, and one is before it')
  buffers.give(80)
  assert.deepEqual([large.hasBuffer, next.hasBuffer], [true, false])
  buffers.forget(next)
  buffers.give(90)
  assert.deepEqual([next.hasBuffer, buffers.used], [false, 0])
})

test('when a waiting connection closes, those behind it are served', () => {
  const buffers = new RequestBuffers(100)
  const [held, large, next] = [new Waiter(60), new Waiter(90), new Waiter(30)]
  for (const each of [held, large, next]) each.take(buffers)
  buffers.forget(large)
  assert.equal(next.hasBuffer, true)
})

test('queued.max.request.bytes may be exceeded by the last request, as in Kafka', () => {
  const buffers = new RequestBuffers(1000)
  buffers.queuedBytesMax = 100
  const [first, last, late] = [new Waiter(99), new Waiter(200), new Waiter(1)]
  assert.deepEqual([first.take(buffers), last.take(buffers), late.take(buffers)], [true, true, false])
  buffers.give(99)
  assert.equal(late.hasBuffer, false)
  buffers.give(200)
  assert.equal(late.hasBuffer, true)
})

test('random requests: all get a buffer, and memory stays within its limit', () => {
  const seed = testSeed()
  const random = new SeededRandom(seed)
  const buffers = new RequestBuffers(100)
  const waiting = new Set<Waiter>()
  const holding = new Set<Waiter>()
  for (let step = 0; step < 5000 || waiting.size + holding.size > 0; step++) {
    for (const each of waiting) {
      if (!each.hasBuffer) continue
      waiting.delete(each)
      holding.add(each)
    }
    const sizes = [...holding].map(({ bytes }) => bytes)
    const usual = sizes.filter(bytes => bytes <= 25).reduce((a, b) => a + b, 0)
    const large = sizes.filter(bytes => bytes > 25).reduce((a, b) => a + b, 0)
    assert.ok(usual <= 100 && large <= 300, `${usual} and ${large} bytes, seed ${seed}`)
    assert.ok(waiting.size === 0 || holding.size > 0, `nobody moves, seed ${seed}`)
    const isLast = step >= 5000
    if (!isLast && random.below(3) > 0) {
      const waiter = new Waiter(1 + random.below(random.below(4) === 0 ? 300 : 40))
      waiter.take(buffers)
      waiting.add(waiter)
    } else if (random.below(10) === 0 && !isLast && waiting.size > 0) {
      const [waiter] = waiting
      waiting.delete(waiter!)
      buffers.forget(waiter!)
    } else if (holding.size > 0) {
      const waiter = random.pick([...holding])
      holding.delete(waiter)
      buffers.give(waiter.bytes)
    }
  }
  assert.deepEqual([buffers.used, buffers.isShort], [0, false], `seed ${seed}`)
})
