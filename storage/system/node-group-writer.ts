import type { File, GroupWriter } from '../disk.js'
import { NodeCallWorker } from './node-call-worker.js'
import { writeOffLoop } from './node-descriptors.js'
import type { NodeFile } from './node-file.js'

/** The worker starts when this many appends were offered within OFFERS_MS. Fewer do not repay its start and memory. */
const OFFERS_MIN = 1000
const OFFERS_MS = 10_000
/** The size of the memory that is shared with the worker. A larger group takes several hand-overs. */
const SHARED_BYTES = 4 * 1024 * 1024

interface Write {
  readonly descriptor: number
  readonly chunks: readonly Uint8Array[]
  readonly position: number
  readonly length: number
  readonly resolve: (length: number) => void
  readonly reject: (error: unknown) => void
}

/** Writes groups of appends on a worker thread, because a job of the thread pool can make only one system call. */
export class NodeGroupWriter implements GroupWriter {
  #running: { readonly worker: NodeCallWorker; readonly shared: Buffer } | null = null
  #isStarting = false
  #offers = 0
  #offersSince = -Infinity
  readonly #writes: Write[] = []

  offer(): boolean {
    if (this.#running !== null) return true
    const now = process.uptime() * 1000
    if (now - this.#offersSince > OFFERS_MS) {
      this.#offersSince = now
      this.#offers = 0
    }
    if (++this.#offers === OFFERS_MIN && !this.#isStarting) this.#start()
    return false
  }

  append(file: File, chunks: readonly Uint8Array[]): Promise<void> {
    return (file as NodeFile).appendAsync(chunks, this.#add)
  }

  readonly #add: typeof writeOffLoop = (descriptor, chunks, position) => {
    let length = 0
    for (const chunk of chunks) length += chunk.length
    return new Promise((resolve, reject) =>
      this.#writes.push({ descriptor, chunks, position, length, resolve, reject }),
    )
  }

  async flush(): Promise<void> {
    const writes = this.#writes
    try {
      while (writes.length > 0) {
        for (const { resolve, length } of writes.splice(0, await this.#writeFirst())) resolve(length)
      }
    } catch (error) {
      for (const { reject } of writes.splice(0)) reject(error)
    }
  }

  /** Performs as many of the first writes as fit into one hand-over, and returns their number. */
  async #writeFirst(): Promise<number> {
    const first = this.#writes[0]!
    if (this.#running === null || first.length > SHARED_BYTES) {
      await writeOffLoop(first.descriptor, first.chunks, first.position)
      return 1
    }
    const { worker, shared } = this.#running
    const plan: number[] = []
    let at = 0
    for (const { descriptor, chunks, position, length } of this.#writes) {
      if (at + length > SHARED_BYTES) break
      plan.push(descriptor, position, length)
      for (const chunk of chunks) {
        // `fill` copies with memcpy. `set` would copy unaligned bytes to shared memory one by one.
        if (chunk.length > 0) shared.fill(chunk, at, at + chunk.length)
        at += chunk.length
      }
    }
    await new Promise<void>((resolve, reject) => {
      const settle = (error: unknown): void => (error ? reject(error) : resolve())
      worker.run({ name: 'writeAll', parameters: [shared, plan], settle }, () => {})
    })
    return plan.length / 3
  }

  #start(): void {
    try {
      const worker: NodeCallWorker = new NodeCallWorker({
        onReady: () => {
          this.#isStarting = false
          this.#running = { worker, shared: Buffer.from(new SharedArrayBuffer(SHARED_BYTES)) }
        },
        onEnd: () => {
          this.#isStarting = false
          this.#running = null
        },
      })
      this.#isStarting = true
    } catch {
      // Without a worker, appends are written one by one. Later offers try again.
    }
  }
}
