import { strict as assert } from 'node:assert'
import { ErrorCode } from '#protocol/errors.js'
import { baseOffset, lastOffset } from '#protocol/records/batch.js'
import { buildBatch, type NewRecord } from '#protocol/records/build.js'
import { readRecords, type StoredRecord } from '#protocol/records/reader.js'
import { sum } from '../../../base/lists.js'
import { STAGING_PARTITION } from '../../../config/copy-writer.js'
import { mirrorTopicOf } from '../../../kafka-client/admin/mirror-marks.js'
import type { Client } from '../../../kafka-client/client.js'
import type { CopyAppender, CopyEnd } from '../../../kafka-client/copies/copy-appender.js'
import { hasCode } from '../../../kafka-client/failure.js'
import { listRanges } from '../../../kafka-client/offsets.js'
import type { TopicPartition } from '../../../kafka-client/partitions.js'
import { frameBuffer, recycleFrame } from '../../../peers/spare-frames.js'
import type { JobClock } from '../../transfer/clock.js'
import { readLog } from './read-log.js'
import { MirrorState, type StateChange } from './state.js'

export const STATE_PARTITION = 0
/** A snapshot replaces the changes when they are twice as large as the last snapshot, plus this margin. */
const CHANGES_BYTES_MIN = 256 * 1024

/** How much of the kept batches a step of `read` yields. */
const STEP_BYTES = 4 * 1024 * 1024
const KEPT_BYTES_MAX = 8 * 1024 * 1024
const KEPT_BATCHES_MAX = 256

type JournalEntry = Pick<NewRecord, 'key' | 'value'>

export interface CopyId extends TopicPartition {
  readonly topicId: string
}

/** Appends records to one partition of the state topic, in the order of the calls. */
export class Journal {
  readonly id: CopyId
  /** The records before this offset are no longer needed. */
  neededOffset: number
  endOffset: number
  readonly #appender: CopyAppender
  readonly #clock: JobClock
  #startOffset: number
  #queued: JournalEntry[] = []
  /** The needed batches that have fitted into memory, in order. They are read without a fetch. */
  readonly #kept: Buffer[] = []
  /** After a failure all later appends fail too, because the failed one may still arrive and take their offsets. */
  #last: Promise<void> = Promise.resolve()

  constructor(appender: CopyAppender, id: CopyId, { startOffset, endOffset }: CopyEnd, clock: JobClock) {
    this.#clock = clock
    this.id = id
    this.neededOffset = startOffset
    this.endOffset = endOffset
    this.#appender = appender
    this.#startOffset = startOffset
  }

  /** Entries that arrive while a write is under way share the next one, because each write waits for a sync. */
  append(entries: readonly JournalEntry[]): Promise<void> {
    const isQueued = this.#queued.length > 0
    this.#queued = this.#queued.concat(entries)
    if (!isQueued) this.#last = this.#last.then(() => this.#write(this.#queued.splice(0)))
    return this.#last
  }

  /**
   * Yields the records from `neededOffset` up to `to`. They are valid only until the next step. `neededOffset` must not
   * rise meanwhile, because that frees their buffers.
   */
  async *read(client: Client, to: number, signal: AbortSignal): AsyncGenerator<StoredRecord[]> {
    for (let from = this.neededOffset; from < to;) {
      const kept = this.#kept.filter(batch => lastOffset(batch, 0) >= from)
      const gapEnd = kept.length === 0 ? to : Math.min(to, baseOffset(kept[0]!, 0))
      yield* readLog(client, this.id, from, gapEnd, signal)
      from = Math.max(from, gapEnd)
      const records: StoredRecord[] = []
      let bytes = 0
      for (const batch of kept) {
        if (baseOffset(batch, 0) > from || (bytes > 0 && bytes + batch.length > STEP_BYTES)) break
        for (const one of readRecords(batch, 0)) if (one.offset >= from && one.offset < to) records.push(one)
        from = lastOffset(batch, 0) + 1
        bytes += batch.length
      }
      if (records.length > 0) yield records
    }
  }

  /** Deletes the records that are no longer needed. */
  async trim(): Promise<void> {
    const startOffset = this.neededOffset
    if (startOffset <= this.#startOffset) return
    // The partition with the mirror's state must keep its last snapshot. Only the partition in which batches wait for a
    // checkpoint (STAGING_PARTITION) may become empty.
    assert(startOffset < this.endOffset + Number(this.id.partition === STAGING_PARTITION), 'needed records stay')
    await this.#appender.append([{ ...this.id, afterOffset: this.endOffset, startOffset }])
    this.#startOffset = startOffset
  }

  async #write(entries: readonly JournalEntry[]): Promise<void> {
    const kept = this.#kept
    while (kept.length > 0 && lastOffset(kept[0]!, 0) < this.neededOffset) recycleFrame(kept.shift()!)
    const timestamp = this.#clock.wallTime()
    const stamped = entries.map(one => ({ ...one, timestamp }))
    const records = buildBatch({ baseOffset: this.endOffset, records: stamped, allocate: frameBuffer })
    await this.#appender.append([{ ...this.id, afterOffset: this.endOffset, records }])
    this.endOffset += entries.length
    const fits = kept.length < KEPT_BATCHES_MAX && sum(kept.map(({ length }) => length)) < KEPT_BYTES_MAX
    if (fits && this.id.partition === STAGING_PARTITION) kept.push(records)
    else recycleFrame(records)
  }
}

/** Stores the changes of a mirror's state. The state in memory changes only when the target has committed them. */
export class StateWriter {
  readonly #state: MirrorState
  readonly #journal: Journal
  /** A writer begins with a snapshot, so that a mirror that often restarts keeps a short log too. */
  #bytesUntilSnapshot = 0
  #last: Promise<void> = Promise.resolve()

  constructor(state: MirrorState, journal: Journal) {
    this.#state = state
    this.#journal = journal
  }

  /** Calls `compute` when all earlier changes are applied, and stores its result. */
  update(compute: () => StateChange): Promise<void> {
    this.#last = this.#last.then(async () => {
      const value = this.#state.encodeChange(compute())
      if (value === null) return
      const snapshot = this.#bytesUntilSnapshot > 0 ? [] : [{ key: null, value: this.#state.encodeSnapshot() }]
      const offset = this.#journal.endOffset
      await this.#journal.append([...snapshot, { key: null, value }])
      this.#state.replay(value)
      this.#bytesUntilSnapshot -= value.length
      if (snapshot.length === 0) return
      this.#bytesUntilSnapshot = 2 * snapshot[0]!.value.length + CHANGES_BYTES_MIN
      this.#journal.neededOffset = offset
    })
    return this.#last
  }
}

/** Follows the state of a mirror without disturbing it. */
export class StateReader {
  readonly state = new MirrorState()
  readonly #client: Client
  readonly #id: TopicPartition
  #offset = 0

  constructor(client: Client, name: string) {
    this.#client = client
    this.#id = { topic: mirrorTopicOf(name), partition: STATE_PARTITION }
  }

  async catchUp(): Promise<MirrorState> {
    for (const retry = this.#client.retry(); ; await retry.pause()) {
      const [range] = await listRanges(this.#client, [this.#id])
      try {
        return await this.read(range!.start, range!.end)
      } catch (error) {
        // The mirror has just replaced these records by a snapshot.
        if (!hasCode(error, ErrorCode.OFFSET_OUT_OF_RANGE) || retry.deadline.leftMs <= 0) throw error
      }
    }
  }

  async read(start: number, end: number, signal?: AbortSignal): Promise<MirrorState> {
    for await (const records of readLog(this.#client, this.#id, Math.max(start, this.#offset), end, signal)) {
      for (const { value, offset } of records) {
        this.state.replay(value ?? new Uint8Array())
        this.#offset = offset + 1
      }
    }
    return this.state
  }
}
