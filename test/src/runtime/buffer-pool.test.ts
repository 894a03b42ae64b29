import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SpareBuffers } from '#src/base/spare-buffers.js'
import { BufferPool } from '#src/runtime/buffer-pool.js'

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

test('very large buffers have the exact size and are not kept', () => {
  const pool = new BufferPool()
  const buffer = pool.take(100_000_000)
  assert.equal(buffer.length, 100_000_000)
  pool.give(buffer)
  assert.equal(pool.idleBytes, 0)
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
