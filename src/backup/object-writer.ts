import { type Chunk, checksumOf, type DataObject } from './format/index-pages.js'
import { dataKey } from './format/keys.js'
import type { Lease } from './lease.js'
import type { Taken } from './log-copy.js'

export const OBJECT_BYTES = 16 * 1024 * 1024
const UPLOADS_MAX = 4

interface Draft {
  readonly buffer: Buffer
  readonly chunks: Chunk[]
  size: number
}

/**
 * Packs the batches of many partitions into data objects, and uploads several at a time. An object can be pruned only
 * as a whole, so batches that expire at different times go into different objects: the caller names their `lifetime`.
 */
export class ObjectWriter {
  /** In the order in which their chunks were added, for each lifetime. */
  readonly objects: DataObject[] = []
  bytes = 0
  readonly #lease: Lease
  readonly #objectBytes: number
  readonly #drafts = new Map<string, Draft>()
  readonly #spare: Buffer[] = []
  /** They never reject. */
  readonly #uploads = new Set<Promise<void>>()
  #failure: { readonly error: unknown } | null = null

  constructor(lease: Lease, objectBytes: number) {
    this.#lease = lease
    this.#objectBytes = objectBytes
  }

  /** Copies the bytes. Resolves when there is room for more, and rejects if an upload has failed. */
  async add(lifetime: string, { bytes, after: _, ...range }: Taken): Promise<void> {
    await this.#waitUntil(UPLOADS_MAX - 1)
    const current = this.#drafts.get(lifetime)
    if (current !== undefined && current.size + bytes.length > current.buffer.length) this.#upload(lifetime)
    const draft = this.#drafts.get(lifetime) ?? { buffer: this.#bufferFor(bytes.length), chunks: [], size: 0 }
    this.#drafts.set(lifetime, draft)
    draft.buffer.set(bytes, draft.size)
    draft.chunks.push({ ...range, position: draft.size, size: bytes.length, crc: checksumOf(bytes) })
    draft.size += bytes.length
    this.bytes += bytes.length
  }

  /** Resolves when all that was added is durable. */
  async finish(): Promise<void> {
    for (const lifetime of [...this.#drafts.keys()]) this.#upload(lifetime)
    await this.#waitUntil(0)
  }

  /** Resolves when no upload is in progress, whatever their results. */
  async settle(): Promise<void> {
    await Promise.all(this.#uploads)
  }

  async #waitUntil(uploads: number): Promise<void> {
    while (this.#uploads.size > uploads && this.#failure === null) await Promise.race(this.#uploads)
    if (this.#failure !== null) throw this.#failure.error
  }

  #bufferFor(size: number): Buffer {
    if (size > this.#objectBytes) return Buffer.allocUnsafeSlow(size)
    return this.#spare.pop() ?? Buffer.allocUnsafeSlow(this.#objectBytes)
  }

  #upload(lifetime: string): void {
    const { buffer, chunks, size } = this.#drafts.get(lifetime)!
    this.#drafts.delete(lifetime)
    const key = dataKey(this.#lease.id, this.objects.length)
    this.objects.push({ key, size, chunks })
    const upload = this.#lease
      .put(key, buffer.subarray(0, size))
      .catch(error => {
        this.#failure ??= { error }
      })
      .then(() => {
        this.#uploads.delete(upload)
        if (buffer.length === this.#objectBytes) this.#spare.push(buffer)
      })
    this.#uploads.add(upload)
  }
}
