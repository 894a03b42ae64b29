import { inSlices } from '../../../base/slices.js'
import { sharedRuns } from '../../../base/waits.js'
import type { Clock, Logger, Millis } from '../../../runtime/ports.js'
import { ReplayedLog, type ReplayedState } from '../../../serde/registry/stored/replayed-log.js'
import { StoreError } from './log.js'
import { isSameLeader, type SchemasLeader, type SchemasTopic } from './schemas-topic.js'

const SLICE_MS: Millis = 5
/**
 * After a long gap between reads, the topic is reloaded from the start, because compaction may have removed tombstones
 * that we never saw. A gap shorter than this never causes a reload.
 */
const ABSENCE_MS_MIN: Millis = 60_000
const REMEDY = 'restore the topic from a copy, or import the schemas with their old ids in the mode IMPORT'

export interface ReaderOptions<S> {
  readonly topic: SchemasTopic
  readonly createState: () => S
  readonly clock: Clock
  readonly logger: Logger
  /** The value of `registry.max.bytes`. */
  readonly bytesMax: number
}

/** Replays the committed records of the schemas topic. */
export class TopicReader<S extends ReplayedState> {
  /** The replayed log. During a reload, the old log stays in place until the new one is complete. */
  log: ReplayedLog<S>
  /** The leader of the schemas topic at the time of the last read. */
  leader: SchemasLeader | null = null
  isLoaded = false
  isClosed = false
  /** Whether fetched records are being replayed right now. */
  isReplaying = false
  readonly #options: ReaderOptions<S>
  #loading: ReplayedLog<S> | null = null
  #readAt: Millis = 0
  #lastTurn: Promise<unknown> = Promise.resolve()

  constructor(options: ReaderOptions<S>) {
    this.#options = options
    this.log = this.#emptyLog(null)
  }

  /** Replays every record committed before the call. Rejects with StoreError for non-retriable failures. */
  readonly read = sharedRuns(() => this.#read())

  /** Runs `work` exclusively: no records are replayed until it has finished. */
  exclusively<T>(work: () => T | Promise<T>): Promise<T> {
    const done = this.#lastTurn.then(work)
    this.#lastTurn = done.catch(() => {})
    return done
  }

  async #read(): Promise<void> {
    const { topic, clock, logger } = this.#options
    this.#expectOpen()
    topic.expectOnePartition()
    const { leader } = topic
    const log = leader === null ? this.log : await this.#readFrom(leader)
    if (this.log.topicId !== null && this.log.topicId !== leader?.topicId) {
      logger.warn({ remedy: REMEDY }, 'the schemas topic was deleted: the registry has dropped its schemas')
    }
    this.log = leader === null && log.topicId !== null ? this.#emptyLog(null) : log
    this.leader = leader
    this.#loading = null
    this.#readAt = clock.now()
    this.isLoaded = true
  }

  async #readFrom(leader: SchemasLeader): Promise<ReplayedLog<S>> {
    const { topic, logger } = this.#options
    let log = this.#loading ?? this.log
    if (!isSameLeader(leader, this.leader)) await topic.offset(leader, 'end')
    else if (log === this.log && topic.localEnd(leader) === log.offset) return log
    if (log.topicId !== leader.topicId) log = await this.#beginLoad(leader)
    for (let end = Infinity; log.offset < end;) {
      const fetched = await topic.fetch(leader, log.offset, log.lastEpoch)
      if (fetched === null) {
        if (log === this.log) logger.error({ offset: log.offset }, 'the schemas topic was truncated: loading it again')
        const isFirst = log === this.log
        log = await this.#beginLoad(leader)
        if (!isFirst) throw new Error('it was truncated during the load')
        end = Infinity
        continue
      }
      end = Math.min(end, fetched.highWatermark)
      if (log.offset >= end) break
      if (log === this.log && this.#mayMissTombstones) log = await this.#beginLoad(leader)
      else await this.#replay(log, fetched.records)
    }
    return log
  }

  get #mayMissTombstones(): boolean {
    const { clock, topic } = this.#options
    const absentMs = clock.now() - this.#readAt
    return absentMs > ABSENCE_MS_MIN && absentMs > topic.config.deleteRetentionMs
  }

  async #beginLoad(leader: SchemasLeader): Promise<ReplayedLog<S>> {
    const log = this.#emptyLog(leader.topicId)
    log.offset = await this.#options.topic.offset(leader, 'start')
    // Compaction does not move the start of a log, so a start above 0 means that records were deleted.
    if (log.offset > 0) {
      const fields = { startOffset: log.offset, remedy: REMEDY }
      this.#options.logger.warn(fields, 'the first records of the schemas topic were deleted: schemas may be missing')
      log.reserveDeletedIds()
    }
    if (log.topicId === this.log.topicId) log.keepIdsOf(this.log)
    this.#loading = log
    return log
  }

  async #replay(log: ReplayedLog<S>, records: Uint8Array): Promise<void> {
    const { clock, topic, bytesMax } = this.#options
    const before = log.offset
    const slicing = { clock, sliceMs: SLICE_MS, isOver: () => this.isClosed || log.inventory.bytes > 2 * bytesMax }
    this.isReplaying = true
    try {
      await this.exclusively(() => (slicing.isOver() ? null : inSlices(log.replay(records), slicing)))
      // Yield to the event loop explicitly, because a fetch from the local broker completes without yielding.
      await new Promise<void>(resolve => clock.soon(resolve))
    } finally {
      this.isReplaying = false
    }
    this.#expectOpen()
    if (log.offset > before) return
    if (!slicing.isOver()) throw new Error(`its leader returns no records at offset ${before}`)
    throw new StoreError('full', `The topic ${topic.name} holds more than twice registry.max.bytes. Raise that config.`)
  }

  #emptyLog(topicId: string | null): ReplayedLog<S> {
    return new ReplayedLog(topicId, this.#options.createState(), this.#options.logger)
  }

  #expectOpen(): void {
    if (this.isClosed) throw new StoreError('unavailable', 'This node is stopping.')
  }
}
