import { ApiError, ErrorCode, errorName, isRetriable } from '#protocol/errors.js'
import { entryOf, groupBy } from '../../base/lists.js'
import { Deadline, Retry } from '../../base/retry.js'
import { REMOTE_METADATA_TOPIC } from '../../config/tiering/tiering-settings.js'
import type { MetadataImage, TopicImage } from '../../metadata/image.js'
import type { BrokerClients } from '../../peers/broker-clients.js'
import { PeerError } from '../../peers/peer.js'
import { OnceLog } from '../../runtime/once-log.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'
import type { Catalog, Lineage, RemoteSegment, SharedSegment, TieredPartitionId } from '../remote-segment.js'
import { MetadataPartition, type MetadataPartitionEvents } from './metadata-partition.js'
import type { PartitionSegments } from './partition-segments.js'
import { encodeRecord, hashPartition, type SegmentRecord } from './records.js'
import { type FetchedMetadata, fetchRecords, listOffsets, produceValues } from './topic-requests.js'

const PRODUCE_MS_MAX: Millis = 15_000
const BACK_OFF = { firstMs: 20, factor: 2, maxMs: 1000 }
/** A temporary failure is logged only after this time. Short failures are normal during starts and elections. */
const QUIET_MS: Millis = 30_000

export interface MetadataTopicParts {
  readonly image: () => MetadataImage
  /** Reads and writes use separate connections, so that a write that waits for replication delays no read. */
  readonly reading: Pick<BrokerClients, 'call'>
  readonly writing: Pick<BrokerClients, 'call'>
  /** The configured partition count of the metadata topic (`topic.num.partitions`). */
  readonly partitionCount: number
  /** How long a failing write or `catchUp` is retried (`consume.wait.ms`). */
  readonly timeoutMs: Millis
  readonly clock: Clock
  readonly logger: Logger
  readonly signal: AbortSignal
  /** Called for each record that changes a segment, except during the initial load. */
  onChange(record: SegmentRecord): void
  /** Called when a partition of the metadata topic has finished its initial load. */
  onLoaded(): void
}

/** Reads and writes `__remote_log_metadata`. Every broker reads all of it, and keeps the segments in memory. */
export class MetadataTopic implements Catalog {
  readonly #parts: MetadataTopicParts
  readonly #warnings: OnceLog
  #topicId: string | null = null
  #sources: MetadataPartition[] = []
  /**
   * The candidates for N in `hash % N`, which maps a tiered partition to its metadata partition; most likely first. N
   * is the metadata topic's original partition count, which differs from the current one if partitions were added. A
   * candidate is dropped when a record turns up in a partition that it would not have chosen.
   */
  #counts: number[] = []
  /** True if the metadata topic's partition count is not as configured. Lookups then wait until all of it is read. */
  #isCountInDoubt = false
  /** The leaders to which `poll` has a request in progress. */
  readonly #polled = new Set<number>()
  readonly #failingSince = new Map<number, Millis>()

  constructor(parts: MetadataTopicParts) {
    this.#parts = parts
    this.#warnings = new OnceLog(parts.clock, (fields, message) => parts.logger.warn(fields, message))
  }

  /** Looks up the metadata topic. If its topic id has changed, forgets all segments read so far. */
  #topic(): TopicImage | undefined {
    const topic = this.#parts.image().topics.byName(REMOTE_METADATA_TOPIC)
    if ((topic?.id ?? null) === this.#topicId) return topic
    if (this.#topicId !== null) {
      this.#parts.logger.error({}, `${REMOTE_METADATA_TOPIC} was deleted: the records that are only remote are lost`)
    }
    const count = topic?.partitions.length ?? 0
    const configured = this.#parts.partitionCount
    this.#topicId = topic?.id ?? null
    this.#sources = Array.from({ length: count }, (_, partition) => new MetadataPartition(partition, this.#events))
    this.#counts = count === 0 ? [] : configured < count ? [configured, count] : [count]
    this.#isCountInDoubt = configured !== count
    return topic
  }

  get exists(): boolean {
    return this.#topic() !== undefined
  }

  /** Whether the whole metadata topic is loaded. Only then does a missing entry mean that no such segment exists. */
  get isComplete(): boolean {
    return this.exists && this.#counts.length > 0 && this.#sources.every(({ isLoaded }) => isLoaded)
  }

  /** Whether the store may have segments of an existing topic: one is listed, or the list is not read yet. */
  get mayHaveUploads(): boolean {
    if (!this.isComplete) return true
    const { topics } = this.#parts.image()
    for (const source of this.#sources) {
      for (const { of, finished } of source.all()) if (finished.size > 0 && topics.byId(of.topicId)) return true
    }
    return false
  }

  #sourceOf(of: TieredPartitionId): MetadataPartition | undefined {
    if (!this.exists || this.#counts.length === 0 || (this.#isCountInDoubt && !this.isComplete)) return undefined
    return this.#sources[hashPartition(of) % this.#counts[0]!]
  }

  /** The loaded partitions of the metadata topic that a broker leads. */
  partitionsLedBy(brokerId: number): MetadataPartition[] {
    const partitions = this.#topic()?.partitions ?? []
    return this.#sources.filter(({ partition, isLoaded }) => isLoaded && partitions[partition]!.leader === brokerId)
  }

  /** The remote segments of a partition. Undefined if it has never had a segment, or the list is not loaded yet. */
  segmentsOf(of: TieredPartitionId): PartitionSegments | undefined {
    const source = this.#sourceOf(of)
    return source?.isLoaded === true ? source.segmentsOf(of) : undefined
  }

  isReady(of: TieredPartitionId): boolean {
    return this.#sourceOf(of)?.isLoaded === true
  }

  segmentAt(of: TieredPartitionId, epoch: number, offset: number): RemoteSegment | undefined {
    return this.segmentsOf(of)?.segmentAt(epoch, offset)
  }

  *segmentsFrom(of: TieredPartitionId, lineage: Lineage, fromOffset: number): Iterable<SharedSegment> {
    for (const { segment, endOffset } of this.segmentsOf(of)?.rangesFrom(lineage, fromOffset) ?? []) {
      yield endOffset === segment.endOffset ? segment : { ...segment, endOffset, whole: segment }
    }
  }

  catchUp(of: TieredPartitionId): Promise<void> {
    return this.#retry().run(async () => {
      const source = this.#requireSource(of)
      const [failure] = await this.#read(this.#topic()!, [source])
      if (failure !== undefined) throw failure
      if (this.#sourceOf(of) !== source) throw notReady()
    })
  }

  /**
   * Writes metadata records for one partition, and resolves when this broker has read them back. The records may take
   * effect even if the promise rejects. Retrying is safe, because duplicates are ignored.
   */
  async write(records: readonly SegmentRecord[]): Promise<void> {
    const { writing, clock } = this.#parts
    const { of } = records[0]!.segment
    const values = records.map(encodeRecord)
    await this.#retry().run(() => {
      const { partition } = this.#requireSource(of)
      const written = { partition, values, timestamp: clock.wallTime(), timeoutMs: PRODUCE_MS_MAX }
      return produceValues(writing, this.#topic()!, written)
    })
    await this.catchUp(of)
  }

  /** Fetches new metadata records in the background. Each leader is polled separately, in case one hangs. */
  poll(): void {
    const topic = this.#topic()
    if (topic === undefined) return
    for (const [leader, sources] of groupBy(this.#sources, ({ partition }) => topic.partitions[partition]!.leader)) {
      if (this.#polled.has(leader)) continue
      this.#polled.add(leader)
      void this.#read(topic, sources)
        .catch((error: Error) => [error])
        .then(([failure]) => this.#onPolled(leader, failure))
    }
  }

  #onPolled(leader: number, failure: Error | undefined): void {
    const { clock, signal } = this.#parts
    this.#polled.delete(leader)
    if (failure === undefined || signal.aborted) {
      this.#failingSince.delete(leader)
      return
    }
    const since = entryOf(this.#failingSince, leader, () => clock.now())
    if (isTemporary(failure) && clock.now() - since < QUIET_MS) return
    this.#warnings.warn({ leader }, `cannot read ${REMOTE_METADATA_TOPIC}: ${reasonOf(failure)}`)
  }

  /** Reads partitions that have the same leader up to their current ends. Returns the errors of failed partitions. */
  async #read(topic: TopicImage, sources: readonly MetadataPartition[]): Promise<Error[]> {
    const { reading, clock, signal } = this.#parts
    const failures: Error[] = []
    const partitions = sources.map(({ partition }) => partition)

    const ends = await listOffsets(reading, topic, partitions, 'end')
    let open = sources.flatMap((source, at) => {
      const end = ends[at]!
      if (typeof end === 'number') return [{ source, end }]
      failures.push(end)
      return []
    })

    // Fetch at least once, even if nothing seems new. The leader's log may have the same end offset but other records.
    while (open.length > 0) {
      const positions = open.map(({ source: { partition, offset, lastEpoch } }) => ({ partition, offset, lastEpoch }))
      const results = await fetchRecords(reading, topic, positions)

      const behind: typeof open = []
      for (const [at, { source, end }] of open.entries()) {
        try {
          await this.#accept(topic, source, positions[at]!.offset, results[at]!)
          if (source.offset >= end) this.#markLoaded(source)
          else behind.push({ source, end })
        } catch (error) {
          failures.push(error as Error)
        }
      }

      const hasMoved = open.some(({ source }, at) => source.offset > positions[at]!.offset)
      if (behind.length > 0 && !hasMoved) return [...failures, notReady()]
      open = behind
      // Yield explicitly, because requests to this same broker complete without yielding to the event loop.
      if (open.length > 0) await new Promise<void>(resolve => clock.soon(resolve))
      signal.throwIfAborted()
    }

    return failures
  }

  async #accept(topic: TopicImage, source: MetadataPartition, offset: number, fetched: FetchedMetadata): Promise<void> {
    const { reading, logger } = this.#parts
    const { partition } = source
    if (fetched.errorCode === ErrorCode.NONE && !fetched.hasDiverged) {
      if (this.#sources[partition] !== source) throw notReady()
      source.replay(fetched.records, fetched.highWatermark)
      return
    }
    if (!fetched.hasDiverged && fetched.errorCode !== ErrorCode.OFFSET_OUT_OF_RANGE) {
      throw new ApiError(fetched.errorCode as ErrorCode)
    }
    const [start] = await listOffsets(reading, topic, [partition], 'start')
    if (typeof start !== 'number') throw start
    if (this.#sources[partition] !== source) throw notReady()
    const text = `records of ${REMOTE_METADATA_TOPIC}-${partition} were`
    if (start > offset) {
      if (start <= source.offset) return
      logger.warn({ startOffset: start }, `${text} deleted: remote segments may be missing. Set its retention.ms to -1`)
      source.offset = start
      source.lastEpoch = -1
      return
    }
    logger.error({ offset: source.offset }, `${text} lost: reading it again. Remote segments may be missing`)
    this.#sources[partition] = new MetadataPartition(partition, this.#events)
    throw notReady()
  }

  #markLoaded(source: MetadataPartition): void {
    if (source.isLoaded) return
    source.isLoaded = true
    this.#parts.onLoaded()
  }

  readonly #events: MetadataPartitionEvents = {
    onPartition: (of, { partition }) => {
      if (this.#counts.length === 0) return
      this.#counts = this.#counts.filter(count => hashPartition(of) % count === partition)
      if (this.#counts.length > 0) return
      const text =
        `tiered storage has stopped: the records of ${REMOTE_METADATA_TOPIC} do not fit its partition count. Set ` +
        'rlmm.config.remote.log.metadata.topic.num.partitions to the count with which it was created, and restart'
      this.#parts.logger.error({}, text)
    },
    onChange: (record, { isLoaded }) => {
      if (isLoaded) this.#parts.onChange(record)
    },
    onUnreadable: ({ partition }, offset, error) => {
      this.#warnings.warn({ partition, offset }, `skipped a record of ${REMOTE_METADATA_TOPIC}: ${error.message}`)
    },
  }

  #requireSource(of: TieredPartitionId): MetadataPartition {
    const source = this.#sourceOf(of)
    if (source === undefined) throw notReady()
    return source
  }

  #retry(): Retry {
    const { timeoutMs, clock, signal } = this.#parts
    const giveUp = (last: Error) => new Error(`${REMOTE_METADATA_TOPIC} is not available: ${reasonOf(last)}`)
    return new Retry(new Deadline(timeoutMs, clock), { backOff: BACK_OFF, isTemporary, signal, giveUp })
  }
}

function notReady(): ApiError {
  return new ApiError(ErrorCode.REPLICA_NOT_AVAILABLE, 'it is not read yet')
}

function isTemporary(error: unknown): boolean {
  return error instanceof PeerError || (error instanceof ApiError && isRetriable(error.code))
}

function reasonOf(error: Error): string {
  return error instanceof ApiError ? `${errorName(error.code)} (${error.message})` : error.message
}
