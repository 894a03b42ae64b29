import { allFinished } from '../../base/concurrency.js'
import { entryOf, groupBy } from '../../base/lists.js'
import { encodeDocument } from './format/document.js'
import { checksumOf, type DataObject, type SavedChunk } from './format/index-pages.js'
import { dataKey, receiptKey } from './format/keys.js'
import type { SavedPartition } from './format/manifest.js'
import type { Receipt, RunStart } from './format/receipt.js'
import type { Lease } from './lease.js'
import type { CopiedBatches, LogCopy } from './log-copy.js'

export const OBJECT_BYTES = 16 * 1024 * 1024
/**
 * An upload starts only when the one this many before it has arrived. A later run cannot use the objects after a
 * missing one, so this also bounds what an interruption wastes.
 */
const UPLOADS_MAX = 4
/** A run that adds less than this part of an object writes no receipts, because repeating it costs as little. */
const RESUMABLE_SHARE = 1 / 16

interface Draft {
  readonly buffer: Buffer
  readonly chunks: SavedChunk[]
  /** The state of each partition after its last chunk. */
  readonly ends: Map<LogCopy, SavedPartition>
  size: number
}

/**
 * Packs the batches of many partitions into data objects, and uploads several at a time. An object can be pruned only
 * as a whole, so batches that expire at different times go into different objects: the caller names their `lifetime`.
 */
export class ObjectWriter {
  /** The chunks of each log are in the order in which they were added. */
  readonly objects: DataObject[] = []
  bytes = 0
  readonly #lease: Lease
  readonly #start: RunStart
  readonly #objectBytes: number
  readonly #drafts = new Map<string, Draft>()
  readonly #spare: Buffer[] = []
  /** The oldest first. They never reject. */
  readonly #uploads: Promise<void>[] = []
  /** Calls of `add` take turns. */
  #lastAdd: Promise<unknown> = Promise.resolve()
  #writesReceipts: boolean | null = null
  /** No object is written before it, so that a prune which lists an object of this run also lists a receipt. */
  #firstReceipt: Promise<void> | null = null
  #failure: { readonly error: unknown } | null = null

  constructor(lease: Lease, start: RunStart, objectBytes: number) {
    this.#lease = lease
    this.#start = start
    this.#objectBytes = objectBytes
  }

  /**
   * Resolves when it has copied the bytes, and rejects if an upload has failed. A later run cannot continue after
   * batches without an `origin`.
   */
  add(lifetime: string, taken: CopiedBatches, origin?: LogCopy): Promise<void> {
    const added = this.#lastAdd.then(() => this.#add(lifetime, taken, origin))
    this.#lastAdd = added.catch(() => {})
    return added
  }

  /** Resolves when all that was added is durable. */
  async finish(): Promise<void> {
    this.#writesReceipts ??= this.bytes >= this.#objectBytes * RESUMABLE_SHARE
    for (const lifetime of [...this.#drafts.keys()]) await this.#upload(lifetime)
    await this.#waitUntil(0)
  }

  /** Resolves when no upload is in progress, whatever their results. */
  async settle(): Promise<void> {
    await this.#lastAdd
    await Promise.all(this.#uploads)
  }

  async #add(lifetime: string, { bytes, after, ...range }: CopiedBatches, origin: LogCopy | undefined): Promise<void> {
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
    return this.#spare.pop() ?? Buffer.allocUnsafeSlow(this.#objectBytes)
  }

  /** Resolves when the upload has started. */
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
    if (buffer.length === this.#objectBytes) this.#spare.push(buffer)
  }

  #receiptFor(object: DataObject, { ends }: Draft): Receipt {
    const topics = [...groupBy(ends, ([log]) => `${log.topic} ${log.knownTopicId}`).values()].map(logs => {
      const { topic: name, knownTopicId: id, topicOptions } = logs[0]![0]
      return { name, id, ...topicOptions, logs: logs.map(([{ partition }, after]) => ({ partition, after })) }
    })
    return { start: this.#start, object, hasCommits: [...ends.keys()].some(log => log.hasCommits), topics }
  }
}
