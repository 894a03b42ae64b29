import { ErrorCode } from '#protocol/errors.js'
import { baseOffset, lastOffset } from '#protocol/records/batch.js'
import { buildBatch, type NewRecord } from '#protocol/records/build.js'
import { readRecords, type StoredRecord } from '#protocol/records/reader.js'
import { sum } from '../../../base/lists.js'
import { mirrorTopicOf } from '../../../kafka-client/admin/mirror-marks.js'
import type { Client } from '../../../kafka-client/client.js'
import type { CopyAppender, CopyEnd } from '../../../kafka-client/copies/copy-appender.js'
import { hasCode } from '../../../kafka-client/failure.js'
import { listRanges } from '../../../kafka-client/offsets.js'
import type { TopicPartition } from '../../../kafka-client/partitions.js'
import { wallTime } from '../../../runtime/node/real-time.js'
import { readLog } from './read-log.js'
import { MirrorState, type StateChange } from './state.js'

export const STATE_PARTITION = 0
export const STAGING_PARTITION = 1
/** A snapshot replaces the changes when they are twice as large as the last snapshot, plus this margin. */
const CHANGES_BYTES_MIN = 256 * 1024

const RECENT_BYTES_MAX = 12 * 1024 * 1024
const RECENT_BATCHES_MAX = 256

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
  #startOffset: number
  #queued: JournalEntry[] = []
  /** The last batches of the log. Most staged batches are released from here, without a fetch. */
  #recent: readonly Buffer[] = []
  /** After a failure all later appends fail too, because the failed one may still arrive and take their offsets. */
  #last: Promise<void> = Promise.resolve()

  constructor(appender: CopyAppender, id: CopyId, { startOffset, endOffset }: CopyEnd) {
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

  /** Yields the records from `neededOffset` up to `to`. They are valid only until the next step. */
  async *read(client: Client, to: number, signal: AbortSignal): AsyncGenerator<StoredRecord[]> {
    const from = this.neededOffset
    const recent = this.#recent
    yield* readLog(client, this.id, from, Math.min(to, recent.length === 0 ? to : baseOffset(recent[0]!, 0)), signal)
    yield recent.flatMap(batch => [...readRecords(batch, 0)]).filter(({ offset }) => offset >= from && offset < to)
  }

  /** Deletes the records that are no longer needed. */
  async trim(): Promise<void> {
    const startOffset = this.neededOffset
    if (startOffset <= this.#startOffset) return
    await this.#appender.append([{ ...this.id, afterOffset: this.endOffset, startOffset }])
    this.#startOffset = startOffset
  }

  async #write(entries: readonly JournalEntry[]): Promise<void> {
    const timestamp = wallTime()
    const records = buildBatch({ baseOffset: this.endOffset, records: entries.map(one => ({ ...one, timestamp })) })
    await this.#appender.append([{ ...this.id, afterOffset: this.endOffset, records }])
    this.endOffset += entries.length
    if (this.id.partition !== STAGING_PARTITION) return
    const recent = [...this.#recent.filter(batch => lastOffset(batch, 0) >= this.neededOffset), records]
    const fits = recent.length <= RECENT_BATCHES_MAX && sum(recent.map(({ length }) => length)) <= RECENT_BYTES_MAX
    this.#recent = fits ? recent : []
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
