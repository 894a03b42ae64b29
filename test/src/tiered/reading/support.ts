import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { baseOffset, batchPositions } from '#protocol/records/batch.js'
import { type BatchHeaderOptions, buildBatch } from '#protocol/records/build.js'
import { compress } from '#protocol/records/compression/compression.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import { BufferPool } from '#src/runtime/buffer-pool.js'
import { RemoteReader } from '#src/tiered/reading/remote-reader.js'
import { type Catalog, type RemoteSegment, SegmentState, type TieredPartitionId } from '#src/tiered/remote-segment.js'
import { keysOf, uploadSegment } from '#src/tiered/segment-objects.js'
import type { Tier } from '#src/tiered/tier.js'
import { prepareUpload } from '#storage/integrity/upload.js'
import { SeededRandom } from '../../../support/random.js'
import { type MemoryBucket, MemoryStore } from '../../../support/stores/memory-store.js'
import type { WireClient } from '../../../support/wire-client.js'
import { nodeConfig } from '../../controller/support.js'
import { type BrokerSettingOptions, type ReplicaSetting, replicaSetting } from '../../handlers/replica-support.js'

export const TIME = 1_700_000_000_000

/** Local retention deletes every segment that was copied. */
export function tieredConfig(segmentBytes: number) {
  const tiering = { localRetentionMs: -1, localRetentionBytes: 0, copyLagMs: 0, copyLagBytes: 0, isCopyDisabled: false }
  return { segmentBytes, retentionMs: -1, indexIntervalBytes: 200, tiering }
}

/** A list of segments. Those in `late` appear when it catches up. */
class ListCatalog implements Catalog {
  segments: RemoteSegment[] = []
  late: RemoteSegment[] = []
  isLoaded = true

  isReady(): boolean {
    return this.isLoaded
  }

  async catchUp(): Promise<void> {
    this.segments.push(...this.late.splice(0))
  }

  segmentAt({ partition }: TieredPartitionId, epoch: number, offset: number): RemoteSegment | undefined {
    return this.segments.find(
      ({ of, epochs, endOffset }) =>
        of.partition === partition &&
        offset <= endOffset &&
        epochs.findLast(([, start]) => start <= offset)?.[0] === epoch,
    )
  }

  segmentsFrom(): RemoteSegment[] {
    return []
  }
}

/** Gives a broker a store in memory and a reader. The test copies the segments of the topic 't'. */
export function addTier(setting: Pick<ReplicaSetting, 'broker' | 'clock' | 'logger'>, options = {}) {
  const { broker, clock, logger } = setting
  const { replicas, budget } = broker
  const store = new MemoryStore()
  const { bucket } = store
  const catalog = new ListCatalog()
  const counted = { fetchRequests: 0, fetchBytes: 0, fetchErrors: 0 }
  const config = nodeConfig(options)
  const reader = new RemoteReader({
    store,
    catalog,
    count: (_, name, amount = 1) => {
      counted[name as keyof typeof counted] += amount
    },
    config: () => config,
    clock,
    logger,
    pool: new BufferPool(),
    budget,
    runJob: replicas.runJob,
  })
  replicas.attach({ tier: { reader } as Tier })
  const random = new SeededRandom(1)

  /** Copies the closed segments of a partition. */
  const copy = async (index = 0): Promise<void> => {
    const { log, topic } = replicas.partitionOf('t', index)
    for (const { baseOffset: startOffset, nextOffset } of log.closedSegments(log.highestRemoteOffset + 1)) {
      const source = await prepareUpload(log, startOffset)
      const later = log.epochEntries().filter(([, start]) => start > startOffset && start < nextOffset)
      const segment: RemoteSegment = {
        of: { topic: 't', topicId: topic.id, partition: index },
        id: random.uuid(),
        startOffset,
        endOffset: nextOffset - 1,
        maxTimestampMs: source.largestTimestamp,
        size: source.size,
        epochs: [[log.epochOf(startOffset), startOffset], ...later],
        isTransactionIndexEmpty: source.indexes.transactionIndex === null,
        customMetadata: null,
        state: SegmentState.COPY_FINISHED,
        brokerId: 1,
        eventMs: TIME,
      }
      await uploadSegment(store, segment, source)
      catalog.segments.push(segment)
      log.noteUploaded(segment.endOffset)
    }
    bucket.calls.length = 0
  }
  /** Also deletes their local copies. */
  const offload = async (index = 0): Promise<void> => {
    await copy(index)
    const partition = replicas.partitionOf('t', index)
    replicas.retention.enforce(partition)
    await clock.settle()
    assert.equal(partition.log.localStartOffset, partition.log.highestRemoteOffset + 1)
  }
  const delay = (ms: number): void => {
    bucket.before = () => new Promise<void>(resolve => clock.at(clock.now() + ms, resolve))
  }
  return { store, bucket, catalog, reader, counted, copy, offload, delay }
}

interface TieredOptions extends BrokerSettingOptions {
  readonly options?: Readonly<Record<string, string>>
  readonly partitions?: number
  readonly segmentBytes?: number
}

/** A leader of the tiered topic 't'. At the end, checks that the reader has given all memory back. */
export async function tieredSetting(t: TestContext, options: TieredOptions = {}) {
  const setting = await replicaSetting(options)
  const { broker, clock, logger } = setting
  const tier = addTier(setting, options.options)
  broker.registerPeer(2)
  const config = tieredConfig(options.segmentBytes ?? 4096)
  const topicId = broker.createTopic('t', options.partitions ?? 2, { replicas: [1, 2], isr: [1], config })
  t.after(async () => {
    await clock.advance(10_000)
    tier.reader.close()
    tier.store.close()
    await clock.settle()
    assert.deepEqual([tier.reader.cacheBytes, tier.reader.queueSize, broker.budget.used], [0, 0, 0])
    const errors = logger.lines.filter(({ level, fields }) => level === 'error' || 'err' in fields)
    assert.deepEqual(errors, [])
  })
  const partition = (index = 0) => broker.replicas.partitionOf('t', index)
  const append = (batch: Buffer, index = 0): void => {
    const { logWithEpoch: log, leaderEpoch } = partition(index)
    batch.writeBigInt64BE(BigInt(Math.max(log.logEndOffset, baseOffset(batch, 0))), 0)
    batch.writeInt32BE(leaderEpoch, 12)
    log.append(batch, 0, batch.length, { origin: 'replication', leaderEpoch, nowMs: TIME })
    partition(index).advanceHighWatermark()
  }
  /** Appends batches of one record. Four with the default size fill a segment of the default size. */
  const fill = (batches: number, valueBytes = 900, index = 0): void => {
    for (let count = 0; count < batches; count++) append(timedBatch([TIME], valueBytes), index)
  }
  const send = (wanted: readonly Wanted[], more: FetchOptions = {}, client = setting.client): void =>
    sendFetch(client, topicId, wanted, more)
  /** Lets no time pass. */
  const fetch = async (wanted: readonly Wanted[], more: FetchOptions = {}) => {
    send(wanted, more)
    await clock.settle()
    return receiveFetch(setting.client, more.version)
  }
  const sendLookup = (timestamp: number, timeoutMs = 0): void =>
    setting.client.send(ListOffsets, 11, {
      replicaId: -1,
      timeoutMs,
      topics: [{ name: 't', partitions: [{ partitionIndex: 0, timestamp }] }],
    })
  const lookedUp = (): string => {
    const { errorCode, offset, timestamp, leaderEpoch } = setting.client.receive(ListOffsets, 11).topics[0]!
      .partitions[0]!
    if (errorCode !== 0) return errorName(errorCode)
    return `${offset}${timestamp === -1 ? '' : ` at ${timestamp - TIME}`} in ${leaderEpoch}`
  }
  const lookUp = async (timestamp: number): Promise<string> => {
    sendLookup(timestamp)
    await clock.settle()
    return lookedUp()
  }
  const warnings = () => logger.lines.filter(({ level }) => level === 'warn').map(({ message }) => message)
  const helpers = { partition, append, fill, send, fetch, sendLookup, lookedUp, lookUp, warnings }
  return { ...setting, ...tier, ...helpers, topicId }
}

export type TieredSetting = Awaited<ReturnType<typeof tieredSetting>>

export function timedBatch(timestamps: readonly number[], valueBytes = 900, header: BatchHeaderOptions = {}): Buffer {
  const records = timestamps.map(timestamp => ({ timestamp, key: null, value: Buffer.alloc(valueBytes, timestamp) }))
  return Buffer.from(buildBatch({ ...header, records }))
}

export function transactionalBatch(producerId: number, baseSequence: number, valueBytes = 900): Buffer {
  return timedBatch([TIME], valueBytes, { producerId, producerEpoch: 0, baseSequence, isTransactional: true })
}

export function markerOf(type: 'ABORT' | 'COMMIT', producerId: number): Buffer {
  return buildEndTransactionMarker({ type, producerId, producerEpoch: 0, coordinatorEpoch: 0, timestamp: TIME })
}

export type Wanted = readonly [partition: number, fetchOffset: number, partitionMaxBytes?: number]

export interface FetchOptions {
  readonly version?: number
  readonly replicaId?: number
  readonly maxWaitMs?: number
  readonly minBytes?: number
  readonly maxBytes?: number
  readonly isolationLevel?: number
  readonly sessionId?: number
  readonly sessionEpoch?: number
}

function sendFetch(client: WireClient, topicId: string, wanted: readonly Wanted[], more: FetchOptions): void {
  const { version = 13, ...options } = more
  const partitions = wanted.map(([partition, fetchOffset, partitionMaxBytes = 1 << 20]) => ({
    partition,
    fetchOffset,
    partitionMaxBytes,
  }))
  const topics = wanted.length === 0 ? [] : [{ ...(version >= 13 ? { topicId } : { topic: 't' }), partitions }]
  client.send(Fetch, version, { replicaId: -1, maxWaitMs: 500, minBytes: 1, ...options, topics })
}

export function receiveFetch(client: WireClient, version = 13) {
  const { responses, sessionId } = client.receive(Fetch, version)
  const parts = responses
    .flatMap(({ partitions }) => partitions)
    .map(each => {
      const records = Buffer.from(each.records ?? [])
      return { ...each, records, offsets: [...batchPositions(records)].map(at => baseOffset(records, at)) }
    })
  const lines = parts.map(({ errorCode, offsets }) => (errorCode === 0 ? `[${offsets}]` : errorName(errorCode)))
  return { sessionId, parts, text: lines.join(' ') }
}

export function changeObject(bucket: MemoryBucket, key: string, change: (bytes: Buffer) => Buffer): void {
  bucket.objects.set(key, { bytes: change(Buffer.from(bucket.objects.get(key)!.bytes)), modifiedMs: 0 })
}

export function changeManifest(bucket: MemoryBucket, segment: RemoteSegment, fields: object): void {
  changeObject(bucket, keysOf(segment).manifest, bytes =>
    Buffer.from(JSON.stringify({ ...JSON.parse(bytes.toString()), ...fields })),
  )
}

/** Rewrites a segment as Aiven's plugin stores it with `compression.enabled`. */
export function compressSegment(bucket: MemoryBucket, segment: RemoteSegment, chunkBytes: number): void {
  const frames: Buffer[] = []
  changeObject(bucket, keysOf(segment).log, bytes => {
    for (let at = 0; at < bytes.length; at += chunkBytes) {
      frames.push(compress('zstd', bytes.subarray(at, at + chunkBytes)))
    }
    return Buffer.concat(frames)
  })
  const int = (value: number, width = 4): Buffer => {
    const bytes = Buffer.alloc(width)
    bytes.writeUIntBE(value, 0, width)
    return bytes
  }
  const sizes = frames.map(({ length }) => length)
  const last = sizes.pop()!
  const smallest = Math.min(...sizes)
  const width = Math.max(...sizes) - smallest > 255 ? 3 : 1
  const middle = sizes.length === 0 ? [] : [int(smallest), int(width, 1), ...sizes.map(n => int(n - smallest, width))]
  const transformedChunks = compress('zstd', Buffer.concat([int(frames.length), ...middle, int(last)])).toString(
    'base64',
  )
  const chunkIndex = {
    type: 'variable',
    originalChunkSize: chunkBytes,
    originalFileSize: segment.size,
    transformedChunks,
  }
  changeManifest(bucket, segment, { compression: true, chunkIndex })
}
