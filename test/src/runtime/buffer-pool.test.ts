import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SpareBuffers } from '#src/base/spare-buffers.js'
import { BufferPool } from '#src/runtime/buffer-pool.js'
import { MemoryBudget } from '#src/runtime/memory-budget.js'

const MIB = 1048576

test('a buffer that was given back is reused for the same size', () => {
  const pool = new BufferPool()
  for (const bytes of [1, 16384, 16385, 20480, 65536, 1048576, 1048576 + 4096, 4 * 1048576]) {
    const buffer = pool.take(bytes)
    assert.ok(buffer.length >= bytes, `${bytes}`)
    assert.ok(buffer.length <= Math.max(20480, 2 * bytes + 4096), `${bytes} got ${buffer.length}`)
    pool.give(buffer)
    assert.equal(pool.take(bytes), buffer)
  }
})

test('a payload of a round size fits together with its header', () => {
  assert.equal(new BufferPool().take(1048576 + 4000).length, 1048576 + 4096)
})

test('very large buffers have the exact size, and are freed at once', () => {
  const pool = new BufferPool()
  const buffer = pool.take(100_000_000)
  assert.equal(buffer.length, 100_000_000)
  pool.give(buffer)
  assert.deepEqual({ idle: pool.idleBytes, left: buffer.length }, { idle: 0, left: 0 })
})

test('a small pool frees what it cannot keep, or no longer needs', () => {
  const overflow = (pool: BufferPool) => {
    const buffers = Array.from({ length: 10 }, () => pool.take(MIB))
    for (const buffer of buffers) pool.give(buffer)
    return { kept: Math.round(pool.idleBytes / MIB), freed: buffers.filter(({ length }) => length === 0).length }
  }
  assert.deepEqual(overflow(new BufferPool(MIB)), { kept: 0, freed: 10 })
  assert.deepEqual(overflow(new BufferPool(2.5 * MIB)), { kept: 2, freed: 8 })
  assert.deepEqual(overflow(new BufferPool(256 * MIB)), { kept: 10, freed: 0 })

  for (const [keptBytesMax, isFreed] of [
    [16 * MIB, true],
    [64 * MIB, false],
  ] as const) {
    const pool = new BufferPool(keptBytesMax)
    const buffer = pool.take(100)
    pool.give(buffer)
    for (let i = 0; i < 2; i++) pool.trim()
    assert.deepEqual({ idle: pool.idleBytes, isFreed: buffer.length === 0 }, { idle: 0, isFreed })
  }
})

test('a buffer that is freed returns its whole charge', () => {
  const pool = new BufferPool(1)
  const budget = new MemoryBudget(100 * MIB)
  for (const bytes of [100, 20 * MIB]) {
    const buffer = pool.take(bytes)
    budget.take(buffer.length)
    pool.giveCharged(buffer, budget)
    assert.equal(budget.used, 0)
  }
})

test('a shared buffer stays valid and charged until its last owner has given it back', () => {
  const pool = new BufferPool()
  const budget = new MemoryBudget(100 * MIB)
  const request = pool.take(20 * MIB)
  budget.take(request.length)
  const batch = request.subarray(100)
  assert.equal(pool.share(request.subarray(0, MIB)), false, 'a small part would keep too much memory')
  assert.equal(pool.share(Buffer.allocUnsafeSlow(20 * MIB)), false, 'its owner may reuse it')
  assert.equal(pool.share(batch), true)
  pool.giveCharged(request, budget)
  assert.deepEqual({ used: budget.used, bytes: batch.length }, { used: 20 * MIB, bytes: 20 * MIB - 100 })
  pool.give(batch)
  assert.deepEqual({ used: budget.used, bytes: batch.length }, { used: 0, bytes: 0 })
})

test('unused buffers are limited and freed over time', () => {
  const pool = new BufferPool()
  const buffers = Array.from({ length: 100 }, () => pool.take(65536))
  for (const buffer of buffers) pool.give(buffer)
  assert.ok(pool.idleBytes <= 16 * 1048576)
  for (let i = 0; i < 20; i++) pool.trim()
  assert.equal(pool.idleBytes, 0)
})

test('buffers that are used regularly are kept', () => {
  const pool = new BufferPool()
  const buffer = pool.take(65536)
  pool.give(buffer)
  for (let i = 0; i < 5; i++) {
    assert.equal(pool.take(65536), buffer)
    pool.give(buffer)
    pool.trim()
  }
})

test('the buffers of a full fetch response are kept, but not much more', () => {
  const pool = new BufferPool()
  const buffers = [1, 2, 4].flatMap(mib => Array.from({ length: 50 }, () => pool.take(mib * 1048576)))
  for (const buffer of buffers) pool.give(buffer)
  assert.ok(pool.idleBytes < 70 * 1048576)
  for (const buffer of buffers.slice(0, 50).reverse()) assert.ok(pool.take(1048576) === buffer)
})

test('in tests, a buffer is overwritten at its release, and a late write or a second release throws', () => {
  for (const pool of [new BufferPool(), new SpareBuffers()]) {
    const buffer = pool.take(100_000).fill('records')
    pool.give(buffer)
    assert.deepEqual(new Set(buffer), new Set([0xdb]))
    assert.throws(() => pool.give(buffer), /released twice/)
    buffer[99_999] = 1
    assert.throws(() => pool.take(100_000), /written after its release/)
  }
})
