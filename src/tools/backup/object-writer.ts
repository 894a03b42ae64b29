import { allFinished } from '../../base/concurrency.js'
import { entryOf, groupBy } from '../../base/lists.js'
import { SpareBuffers } from '../../base/spare-buffers.js'
import type { SavedPartition } from '../transfer/saved.js'
import type { SavedLog, TakenBatches } from '../transfer/source/saved-log.js'
import { encodeDocument } from './format/document.js'
import { checksumOf, type DataObject, type SavedChunk } from './format/index-pages.js'
import { dataKey, receiptKey } from './format/keys.js'
import type { Receipt, RunStart } from './format/receipt.js'
import type { Lease } from './lease.js'

export const OBJECT_BYTES = 16 * 1024 * 1024
/**
 * How far uploads may run ahead of the oldest unfinished one, in objects. An interrupted backup is resumed from its
 * first missing object, so this also limits how much must be uploaded again.
 */
const UPLOADS_MAX = 4
/** A run that uploads less than this fraction of one data object is cheap to redo, so it is not made resumable. */
const RESUMABLE_SHARE = 1 / 16

const HELD_BYTES_MAX = 32 * 1024 * 1024

interface Draft {
  readonly buffer: Buffer
  readonly chunks: SavedChunk[]
  /** The state of each partition after its last chunk. */
  readonly ends: Map<SavedLog, SavedPartition>
  size: number
}

/**
 * Packs the batches of many partitions into data objects, and uploads several at a time. An object can be pruned only
 * as a whole, so batches that expire at different times go into different objects: the caller names their `lifetime`.
 */
export class ObjectWriter {
  /** The data objects whose upload has started. The chunks of each log keep their order. */
  readonly objects: DataObject[] = []
  bytes = 0
  readonly #lease: Lease
  readonly #start: RunStart
  readonly #objectBytes: number
  readonly #drafts = new Map<string, Draft>()
  readonly #spare = new SpareBuffers()
  /** The uploads in flight, the oldest first. They store errors in `#failure` instead of rejecting. */
  readonly #uploads: Promise<void>[] = []
  /** The latest call of `add`. Each call waits for the previous one. */
  #lastAdd: Promise<unknown> = Promise.resolve()
  #writesReceipts: boolean | null = null
  /** The upload of this run's first receipt. Data uploads wait for it, because it tells `prune` to keep them. */
  #firstReceipt: Promise<void> | null = null
  #failure: { readonly error: unknown } | null = null

  constructor(lease: Lease, start: RunStart, objectBytes: number) {
    this.#lease = lease
    this.#start = start
    this.#objectBytes = objectBytes
  }

  /**
   * Adds batches to an object, and resolves when their bytes are copied. Rejects if an upload has failed. Only batches
   * with an `origin` appear in receipts, from which a later run can resume.
   */
  add(lifetime: string, taken: TakenBatches, origin?: SavedLog): Promise<void> {
    const added = this.#lastAdd.then(() => this.#add(lifetime, taken, origin))
    this.#lastAdd = added.catch(() => {})
    return added
  }

  /** Resolves once all added batches are durably stored. */
  async finish(): Promise<void> {
    this.#writesReceipts ??= this.bytes >= this.#objectBytes * RESUMABLE_SHARE
    for (const lifetime of [...this.#drafts.keys()]) await this.#upload(lifetime)
    await this.#waitUntil(0)
  }

  /** Waits until all uploads have succeeded or failed. */
  async settle(): Promise<void> {
    await this.#lastAdd
    await Promise.all(this.#uploads)
  }

  async #add(lifetime: string, { bytes, after, ...range }: TakenBatches, origin: SavedLog | undefined): Promise<void> {
    if (this.#failure !== null) throw this.#failure.error
    const current = this.#drafts.get(lifetime)
    if (current !== undefined && current.size + bytes.length > current.buffer.length) await this.#upload(lifetime)
    const draft = entryOf(this.#drafts, lifetime, () => {
      return { buffer: this.#bufferFor(bytes.length), chunks: [], ends: new Map(), size: 0 }
    })
    draft.buffer.set(bytes, draft.size)
    draft.chunks.push({ ...range, position: draft.size, size: bytes.length, crc: checksumOf(bytes) })
    if (origin !== undefined) draft.ends.set(origin, after)
    draft.size += bytes.length
    this.bytes += bytes.length
  }

  async #waitUntil(uploads: number): Promise<void> {
    while (this.#uploads.length > uploads && this.#failure === null) await this.#uploads.shift()
    if (this.#failure !== null) throw this.#failure.error
  }

  #bufferFor(size: number): Buffer {
    if (size > this.#objectBytes) return Buffer.allocUnsafeSlow(size)
    return this.#spare.take(this.#objectBytes)
  }

  /** Starts uploading the pending object for the retention class `lifetime`. Does not wait for it to finish. */
  async #upload(lifetime: string): Promise<void> {
    await this.#waitUntil(UPLOADS_MAX - 1)
    const draft = this.#drafts.get(lifetime)!
    this.#drafts.delete(lifetime)
    const upload = this.#put(draft).catch(error => {
      this.#failure ??= { error }
    })
    this.#uploads.push(upload)
  }

  async #put(draft: Draft): Promise<void> {
    const { buffer, chunks, size } = draft
    const lease = this.#lease
    const number = this.objects.length
    const object = { key: dataKey(lease.id, number), size, chunks }
    this.objects.push(object)
    this.#writesReceipts ??= true
    const receipt = this.#writesReceipts
      ? encodeDocument(this.#receiptFor(object, draft)).then(bytes => lease.put(receiptKey(lease.id, number), bytes))
      : Promise.resolve()
    this.#firstReceipt ??= receipt
    await allFinished([receipt, this.#firstReceipt.then(() => lease.put(object.key, buffer.subarray(0, size)))])
    if (buffer.length === this.#objectBytes) this.#spare.give(buffer)
  }

  #receiptFor(object: DataObject, { ends }: Draft): Receipt {
    const topics = [...groupBy(ends, ([log]) => `${log.topic} ${log.knownTopicId}`).values()].map(logs => {
      const { topic: name, knownTopicId: id, topicOptions } = logs[0]![0]
      return { name, id, ...topicOptions, logs: logs.map(([{ partition }, after]) => ({ partition, after })) }
    })
    return { start: this.#start, object, hasCommits: [...ends.keys()].some(log => log.hasCommits), topics }
  }
}

/** Keeps chunks in memory, so that urgent fetches do not wait for the store. The chunks of a log keep their order. */
export class HeldChunks {
  /** Whether the buffer has filled up at any time since the last `flush`. */
  hasOverflowed = false
  readonly #writer: ObjectWriter
  readonly #held = new Map<SavedLog, TakenBatches[]>()
  #bytes = 0

  constructor(writer: ObjectWriter) {
    this.#writer = writer
  }

  async hold(log: SavedLog, taken: TakenBatches): Promise<void> {
    if (this.#bytes + taken.bytes.length > HELD_BYTES_MAX) {
      this.hasOverflowed = true
      return this.write(log, taken)
    }
    this.#bytes += taken.bytes.length
    entryOf(this.#held, log, () => []).push({ ...taken, bytes: Buffer.from(taken.bytes) })
  }

  async write(log: SavedLog, taken: TakenBatches): Promise<void> {
    await this.#release(log)
    await this.#writer.add(log.lifetime, taken, log)
  }

  async flush(): Promise<void> {
    for (const log of this.#held.keys()) await this.#release(log)
    this.hasOverflowed = false
  }

  async #release(log: SavedLog): Promise<void> {
    for (const taken of this.#held.get(log) ?? []) {
      await this.#writer.add(log.lifetime, taken, log)
      this.#bytes -= taken.bytes.length
    }
    this.#held.delete(log)
  }
}
