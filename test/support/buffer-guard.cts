/*
 * The test mode for buffers: `node --require ./dist/test/support/buffer-guard.cjs`. docs/internals/buffers.md
 * says what runs in it. It implements the hook of protocol/buffer-guard.ts, and makes four faults visible:
 *
 *   a read after the release    gets POISON
 *   a write after the release   throws when the buffer is taken again
 *   a second release            throws
 *   bytes that nobody wrote     are POISON, because `Buffer.allocUnsafe` returns it
 */
{
  const POISON = 0xdb
  /** Of a new buffer, only this many bytes are overwritten. Some large ones count on pages that stay untouched. */
  const POISONED_BYTES_MAX = 64 * 1024
  const poison = Buffer.alloc(POISONED_BYTES_MAX, POISON)
  const released = new WeakSet<ArrayBufferLike>()

  const guard: import('#protocol/buffer-guard.js').BufferGuard = {
    onRelease(buffer) {
      if (released.has(buffer.buffer)) throw new Error(`a buffer of ${buffer.length} bytes was released twice`)
      released.add(buffer.buffer)
      buffer.fill(POISON)
    },
    onTake(buffer) {
      if (!released.delete(buffer.buffer)) return
      for (let at = 0; at < buffer.length; at += poison.length) {
        const length = Math.min(poison.length, buffer.length - at)
        if (poison.compare(buffer, at, at + length, 0, length) === 0) continue
        throw new Error(`a buffer of ${buffer.length} bytes was written after its release`)
      }
    },
    onExpire: (buffer, length) => void buffer.fill(POISON, 0, length),
  }
  Object.assign(globalThis, { [Symbol.for('ottla.bufferGuard')]: guard })

  for (const name of ['allocUnsafe', 'allocUnsafeSlow'] as const) {
    const allocate = Buffer[name]
    Buffer[name] = size => {
      const buffer = allocate(size)
      Uint8Array.prototype.fill.call(buffer, POISON, 0, POISONED_BYTES_MAX)
      return buffer
    }
  }
}
