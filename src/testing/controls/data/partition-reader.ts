import { readRecords, type StoredRecord } from '#protocol/records/reader.js'
import { yieldToOthers } from '../../../base/concurrency.js'
import { fetchedBatches, type LeaderFetch } from '../../../kafka-client/leader-requests.js'
import { NotYet } from './operation.js'
import type { PartitionRequests } from './partition-requests.js'

/** Reads a partition like a consumer. It skips transaction markers and, by default, uncommitted records. */
export class PartitionReader {
  /** Whether the last `read` ended at an open transaction. */
  isBlocked = false
  readonly #partition: PartitionRequests
  readonly #uncommitted: boolean
  #offset: number

  constructor(partition: PartitionRequests, offset: number, uncommitted: boolean) {
    this.#partition = partition
    this.#offset = offset
    this.#uncommitted = uncommitted
  }

  /** Yields the records added since the previous call, batch by batch. Throws NotYet if the caller should retry. */
  async *read(): AsyncGenerator<StoredRecord[]> {
    const partition = this.#partition
    // Get the end with ListOffsets. Unlike Fetch, it fails instead of reporting a new leader's stale high watermark.
    const end = await partition.offset('end')
    this.isBlocked = false
    while (this.#offset < end) {
      const before = this.#offset
      const fetched = await partition.fetch(before, this.#uncommitted)
      if (fetched === null) this.#offset = Math.max(before, await partition.offset('start'))
      else {
        yield* this.#batchesOf(fetched)
        const { lastStableOffset } = fetched
        this.isBlocked = !this.#uncommitted && lastStableOffset < end && this.#offset >= lastStableOffset
        if (this.isBlocked) return
      }
      if (this.#offset === before) throw new NotYet(`${partition.name} returns no records at offset ${before}`)
      if (this.#offset < end) await yieldToOthers()
    }
  }

  *#batchesOf({ records: bytes, abortedTransactions }: LeaderFetch): Generator<StoredRecord[]> {
    for (const { position, batch, isVisible } of fetchedBatches(bytes, abortedTransactions)) {
      const from = this.#offset
      this.#offset = Math.max(from, batch.lastOffset + 1)
      if (!isVisible) continue
      const records = [...readRecords(bytes, position)].filter(({ offset }) => offset >= from)
      if (records.length > 0) yield records
    }
  }
}
