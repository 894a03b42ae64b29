import assert from 'node:assert/strict'
import type { ConnectionHandler } from '#src/runtime/ports.js'

/** What one end of a connection was told. */
export class Recorder implements ConnectionHandler {
  readonly chunks: Buffer[] = []
  bytes = 0
  drains = 0
  closed: Error | null | undefined
  certificate: Buffer | null | undefined
  /** Return false from onData this many times. */
  pauses = 0
  buffers = new Set<Buffer>()
  aim: (() => Buffer | null) | null = null
  readonly #waiting: { readonly until: () => boolean; readonly resolve: () => void }[] = []

  onSecure(certificate: Buffer | null): void {
    this.certificate = certificate
    this.#look()
  }

  onData(buffer: Buffer, start: number, end: number): boolean {
    this.buffers.add(buffer)
    this.chunks.push(Buffer.from(buffer.subarray(start, end)))
    this.bytes += end - start
    this.#look()
    return this.pauses-- <= 0
  }

  nextBuffer(): Buffer | null {
    return this.aim?.() ?? null
  }

  onDrain(): void {
    this.drains++
    this.#look()
  }

  onClose(error: Error | null): void {
    assert.equal(this.closed, undefined, 'closed twice')
    this.closed = error
    this.#look()
  }

  until(condition: () => boolean): Promise<void> {
    return new Promise(resolve => {
      this.#waiting.push({ until: condition, resolve })
      this.#look()
    })
  }

  #look(): void {
    for (const { until, resolve } of this.#waiting) if (until()) resolve()
  }

  get all(): Buffer {
    return Buffer.concat(this.chunks)
  }
}
