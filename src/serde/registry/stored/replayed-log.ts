import * as batch from '#protocol/records/batch.js'
import { INFLATED_AT_ONCE_BYTES_MAX } from '#protocol/records/compression/compression.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { readRecords, type StoredRecord } from '#protocol/records/reader.js'
import { lastOffsetAt, leaderEpochAt } from '#storage/segment/any-batch.js'
import type { Logger } from '../../../runtime/ports.js'
import { GLOBAL_SCOPE } from '../state/subject-name.js'
import { decodeRecord, salvage } from './decode.js'
import { Inventory } from './inventory.js'
import type { RegistryRecord } from './records.js'

const WARNINGS_MAX = 20

/** A header on each write's first record. Its random value lets the writer recognize its own batch in the log. */
export const WRITE_HEADER = 'ottla.write'

export interface ReplayedState {
  replay(record: RegistryRecord): void
}

type ReplayLogger = Pick<Logger, 'warn' | 'debug'>

/** The state from replaying all batches below `offset`. It is replaced if the topic is deleted or truncated. */
export class ReplayedLog<S extends ReplayedState> {
  readonly content: S
  readonly inventory = new Inventory()
  /** The id of the schemas topic, or null if it does not exist. */
  readonly topicId: string | null
  offset = 0
  /** The leader epoch of the last batch. */
  lastEpoch = -1
  lastProducerId = batch.NO_PRODUCER_ID
  /**
   * The offset at which this node is trying to write. When replay reaches it, the WRITE_HEADER found there is stored in
   * `write`. The writer can then tell whether its own batch or another node's got the offset.
   */
  watched: { readonly offset: number; write?: string | null } | null = null
  /** Is called with each readable record and its headers, before the batch of that record is applied. */
  onRecord: ((record: RegistryRecord, headers: StoredRecord['headers']) => void) | null = null
  readonly #logger: ReplayLogger
  #warnings = 0

  constructor(topicId: string | null, state: S, logger: ReplayLogger) {
    this.topicId = topicId
    this.content = state
    this.#logger = logger
  }

  /** Reserves the ids that were used before a truncation, so that they are not assigned again. */
  keepIdsOf(earlier: ReplayedLog<S>): void {
    for (const used of earlier.inventory.usedIds) this.content.replay(this.inventory.reserve(used)!)
  }

  /** Reserves one id in every context for each deleted record below `offset`. Call it before the first replay. */
  reserveDeletedIds(): void {
    this.content.replay(this.inventory.reserve({ subject: GLOBAL_SCOPE, id: this.offset })!)
  }

  /** Replays batches, and yields between records. Each batch is applied in one step, so writes are atomic. */
  *replay(bytes: Uint8Array): Generator<void, void, void> {
    for (const at of batch.batchPositions(bytes)) {
      const end = lastOffsetAt(bytes, at) + 1
      if (end <= this.offset) continue
      const isCurrent = batch.magic(bytes, at) === batch.CURRENT_MAGIC
      const records = isCurrent && batch.isControl(bytes, at) ? [] : yield* this.#decode(bytes, at, end)
      for (const record of records) this.content.replay(record)
      this.offset = end
      this.lastEpoch = leaderEpochAt(bytes, at)
      this.lastProducerId = isCurrent ? batch.producerId(bytes, at) : batch.NO_PRODUCER_ID
    }
  }

  *#decode(bytes: Uint8Array, at: number, end: number): Generator<void, RegistryRecord[], void> {
    const records: RegistryRecord[] = []
    const isCurrent = batch.magic(bytes, at) === batch.CURRENT_MAGIC
    let next = isCurrent ? Math.max(this.offset, batch.baseOffset(bytes, at)) : this.offset
    try {
      if (isCurrent && !batch.hasValidCrc(bytes, at)) throw new InvalidRecordError('CORRUPT_MESSAGE', 'wrong checksum')
      for (const stored of readRecords(bytes, at, INFLATED_AT_ONCE_BYTES_MAX)) {
        if (stored.offset < next) continue
        next = stored.offset + 1
        for (const record of this.#recordsOf(stored)) if (record !== null) records.push(record)
        yield
      }
    } catch (error) {
      // A batch with an unknown compression type is not damaged: a later version may read it. So do not skip it.
      if (!(error instanceof InvalidRecordError) || error.kind === 'UNSUPPORTED_COMPRESSION_TYPE') throw error
      this.#warn(next, error.message)
      // Each lost record may have used a schema id in any context. Skip that many ids, so that none is assigned twice.
      for (const { subject, id } of [{ subject: '', id: 0 }, ...this.inventory.usedIds]) {
        records.push(this.inventory.reserve({ subject, id: id + end - next })!)
      }
    }
    return records
  }

  #recordsOf({ offset, timestamp, key, value, headers }: StoredRecord): (RegistryRecord | null)[] {
    if (offset === this.watched?.offset) {
      this.watched.write = storedText(headers.find(header => header.key === WRITE_HEADER)?.value ?? null)
    }
    const keyText = storedText(key)
    const record = decodeRecord(keyText, storedText(value), timestamp)
    if (record?.type === 'UNREADABLE') {
      this.#warn(offset, record.reason)
      return [this.inventory.reserve(record)]
    }
    if (record === null) return []
    this.inventory.add(record, keyText!, value?.length ?? 0)
    this.onRecord?.(record, headers)
    if (record.type !== 'UNKNOWN') return [record]
    const unknown = salvage(record.key, record.value ?? '', 'unknown key type')
    this.#warn(offset, unknown.reason, 'a record of the schemas topic is kept, but has no effect')
    // This record of an unknown type may really be a schema with a damaged key. So reserve any schema id in it.
    return [record, this.inventory.reserve(unknown)]
  }

  #warn(offset: number, reason: string, message = 'skipping an unreadable record of the schemas topic'): void {
    const level = this.#warnings++ < WARNINGS_MAX ? 'warn' : 'debug'
    this.#logger[level]({ offset, reason }, message)
  }
}

function storedText(bytes: Uint8Array | null): string | null {
  if (bytes === null) return null
  return (Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes)).toString()
}
