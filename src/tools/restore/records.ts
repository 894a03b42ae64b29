/**
 * Appends the saved batches to the copies, from where their logs end. Batches are gathered into rounds. One round is
 * sent while the next is read, so at most two are in memory.
 */
import { strict as assert } from 'node:assert'
import { batchPositions, sizeInBytes } from '#protocol/records/batch.js'
import { buildFiller } from '#protocol/records/foreign-producers.js'
import { hasNoRecords, lastOffsetAt, maxTimestampAt } from '#storage/segment/any-batch.js'
import { batches, entryOf, sum } from '../../base/lists.js'
import type { CopyAppender, CopyEnd, CopyWrite } from '../../kafka-client/copies/copy-appender.js'
import { readBatches } from '../backup/format/read-batches.js'
import { measure, noteTimestamp, type Source } from '../backup/restore/source.js'
import type { SavedPartition, SavedTopic } from '../transfer/saved.js'
import { ByteThrottle } from '../transfer/throttle.js'
import type { TopicRestoreJob } from './job.js'

const ROUND_BYTES = 4 * 1024 * 1024
/** With a throttle, rounds are small enough for this rate, so that the load is even. */
const ROUNDS_PER_SECOND = 10
const PARTITIONS_PER_ROUND = 1000

export interface TopicCopy {
  readonly name: string
  readonly id: string
  readonly saved: SavedTopic
}

interface RestoredLog {
  readonly place: Pick<CopyWrite, 'topic' | 'topicId' | 'partition'>
  readonly saved: SavedPartition
  /** The offset after the last batch that the cluster has, or that is in a round. */
  endOffset: number
}

export class RecordRestorer {
  readonly #job: TopicRestoreJob
  readonly #source: Source
  readonly #appender: CopyAppender
  readonly #throttle: ByteThrottle
  /** The logs, by their ids in the backup. */
  readonly #logs = new Map<string, RestoredLog>()
  readonly #totalBytes: number
  readonly #round = new Map<RestoredLog, { readonly afterOffset: number; readonly pieces: Buffer[] }>()
  #roundBytes = 0
  #doneBytes = 0
  #sending: Promise<void> = Promise.resolve()

  constructor(job: TopicRestoreJob, source: Source, copies: readonly TopicCopy[], appender: CopyAppender) {
    this.#job = job
    this.#source = source
    this.#appender = appender
    this.#throttle = new ByteThrottle(job.clock, job.bytesPerSecond)
    this.#totalBytes = sum([...source.bytes.values()])
    for (const { name: topic, id: topicId, saved: savedTopic } of copies) {
      for (const [partition, saved] of savedTopic.partitions.entries()) {
        this.#logs.set(saved.log, { place: { topic, topicId, partition }, saved, endOffset: 0 })
      }
    }
  }

  /** Resolves when all logs are complete and committed, with their start offsets and without open transactions. */
  async run(): Promise<void> {
    const ends = await this.#writeToAll(() => ({}))
    for (const [at, log] of [...this.#logs.values()].entries()) log.endOffset = ends[at]!.endOffset
    try {
      await this.#copyMissing()
    } finally {
      await this.#sending
    }
    assert(this.#round.size === 0, 'all batches are sent before the open transactions are aborted')
    const finalEnds = await this.#writeToAll(({ saved, endOffset }) => ({
      ...(endOffset < saved.endOffset && { records: buildFiller(saved.endOffset - 1) }),
      abortsOpen: true,
      startOffset: saved.startOffset,
    }))
    for (const [at, { saved }] of [...this.#logs.values()].entries()) {
      assert(finalEnds[at]!.endOffset >= saved.endOffset, 'a log reaches its saved end before it is released')
    }
  }

  async #writeToAll(describe: (log: RestoredLog) => Partial<CopyWrite>): Promise<CopyEnd[]> {
    const writes = [...this.#logs.values()].map(log => ({ ...log.place, afterOffset: log.endOffset, ...describe(log) }))
    const ends: CopyEnd[] = []
    for (const some of batches(writes, PARTITIONS_PER_ROUND)) ends.push(...(await this.#appender.append(some)))
    return ends
  }

  async #copyMissing(): Promise<void> {
    const { store, signal } = this.#job
    const { manifest, oldestMs } = this.#source
    // Raise the start offsets, so that the chunks which the cluster has are not read again.
    const skipCopied = (saved: SavedPartition): SavedPartition => {
      const next = Math.max(saved.startOffset, this.#logs.get(saved.log)!.endOffset)
      return { ...saved, startOffset: next < saved.endOffset ? next : Number.MAX_SAFE_INTEGER }
    }
    const topics = manifest.topics.map(topic => ({ ...topic, partitions: topic.partitions.map(skipCopied) }))
    const missing = { ...manifest, topics }
    this.#doneBytes = this.#totalBytes - sum([...(await measure(store, missing, signal)).bytes.values()])
    for await (const { topic, chunk, bytes } of readBatches(store, missing, signal, manifest.topics)) {
      signal.throwIfAborted()
      await this.#add(this.#logs.get(chunk.log)!, bytes, timestamp => noteTimestamp(oldestMs, topic.name, timestamp))
    }
    await this.#send()
  }

  /** Adds the wanted batches of a chunk to rounds. `RestoredLogWriter` explains why empty ones are left out. */
  async #add(log: RestoredLog, bytes: Buffer, onTimestamp: (timestamp: number) => void): Promise<void> {
    const bytesMax = Math.min(ROUND_BYTES, this.#job.bytesPerSecond / ROUNDS_PER_SECOND)
    /** The adjacent batches that are wanted, but not yet in the round. */
    const run = { start: 0, end: 0, endOffset: 0 }
    const endRun = () => {
      if (run.end === run.start) return
      const { pieces } = entryOf(this.#round, log, () => ({ afterOffset: log.endOffset, pieces: [] }))
      // Copy the batches, because `readBatches` reuses its buffers.
      pieces.push(Buffer.from(bytes.subarray(run.start, run.end)))
      onTimestamp(maxTimestampAt(bytes, run.start))
      assert(log.endOffset < run.endOffset && run.endOffset <= log.saved.endOffset, 'a log grows up to its saved end')
      log.endOffset = run.endOffset
      run.start = run.end
    }
    for (const at of batchPositions(bytes)) {
      const [size, lastOffset] = [sizeInBytes(bytes, at), lastOffsetAt(bytes, at)]
      if (lastOffset >= log.saved.endOffset) break
      if (lastOffset < Math.max(log.saved.startOffset, log.endOffset) || hasNoRecords(bytes, at)) {
        endRun()
        run.start = run.end = at + size
        this.#doneBytes += size
        continue
      }
      run.end = at + size
      run.endOffset = lastOffset + 1
      this.#roundBytes += size
      const partitions = this.#round.size + (this.#round.has(log) ? 0 : 1)
      if (this.#roundBytes < bytesMax && partitions < PARTITIONS_PER_ROUND) continue
      endRun()
      await this.#send()
    }
    endRun()
  }

  /** Starts to send the round, when the previous one is committed and the throttle allows it. */
  async #send(): Promise<void> {
    const { signal, onProgress } = this.#job
    const bytes = this.#roundBytes
    const writes = [...this.#round].map(([{ place }, { afterOffset, pieces }]) => ({
      ...place,
      afterOffset,
      records: pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces),
    }))
    this.#round.clear()
    this.#roundBytes = 0
    await this.#sending
    await this.#throttle.spend(bytes, signal)
    signal.throwIfAborted()
    this.#sending = this.#appender.append(writes).then(() => {
      this.#doneBytes += bytes
      onProgress({ step: 'records', bytes: this.#doneBytes, totalBytes: this.#totalBytes })
    })
    // Prevent an unhandled rejection. The error is thrown when the round is awaited.
    this.#sending.catch(() => {})
  }
}
