/** A cluster in memory, as a backup sees it. Tests change it between any two partitions of a response. */
import { responseCodec } from '#protocol/codec.js'
import { ErrorCode } from '#protocol/errors.js'
import type { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import type { Fetch } from '#protocol/messages/fetch.js'
import type { ListOffsets } from '#protocol/messages/list-offsets.js'
import type { ListTransactions } from '#protocol/messages/list-transactions.js'
import type { Metadata } from '#protocol/messages/metadata.js'
import type { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import * as batch from '#protocol/records/batch.js'
import { type BatchHeaderOptions, buildBatch } from '#protocol/records/build.js'
import { readRecords } from '#protocol/records/reader.js'
import { type Api, type RequestOf, ZERO_UUID } from '#protocol/schema.js'
import { Writer } from '#protocol/writer.js'
import { steadily } from '#src/base/back-off.js'
import { Deadline, Retry } from '#src/base/retry.js'
import { readerOf } from '#src/coordinator/record-codec.js'
import { Client } from '#src/kafka-client/client.js'
import type { ClientSettings } from '#src/kafka-client/connections.js'
import { Failure, isTemporary, Status } from '#src/kafka-client/failure.js'
import type { ObjectStore } from '#src/object-store/object-store.js'
import { type BackupOptions, backUp } from '#src/tools/backup/back-up.js'
import type { SavedOffset } from '#src/tools/transfer/saved.js'
import { SeededRandom } from '../../../support/random.js'

export const HOUR_MS = 3_600_000
const TIMEOUT_MS = 300
const VERSIONS: Readonly<Record<string, number>> = { Fetch: 12, Metadata: 12, OffsetFetch: 9, ListOffsets: 7 }

export class ModelLog {
  batches: { readonly bytes: Buffer; readonly end: number }[] = []
  start = 0
  end = 0
  leader = 1
  epoch = 0
  /** The timestamp of all records. */
  timestamp = 1
  /** Whether a fetch at this offset gets no records, as from slow storage. */
  isSilent: (offset: number) => boolean = () => false
  /** The first offsets of the open transactions, by producer. */
  readonly open = new Map<number, number>()

  get stableOffset(): number {
    return Math.min(this.end, ...this.open.values())
  }

  /** Each text is `key=value`, `key=` for a tombstone, or a value. */
  write(texts: readonly string[], options: BatchHeaderOptions = {}): void {
    const records = texts.map(text => {
      const [value, key] = text.split('=').reverse()
      return { timestamp: this.timestamp, key: key ? Buffer.from(key) : null, value: value ? Buffer.from(value) : null }
    })
    this.append(buildBatch({ ...options, records }))
  }

  append(bytes: Buffer): void {
    const producerId = batch.producerId(bytes, 0)
    if (batch.isControl(bytes, 0)) this.open.delete(producerId)
    else if (batch.isTransactional(bytes, 0) && !this.open.has(producerId)) this.open.set(producerId, this.end)
    batch.stamp(bytes, 0, this.end, this.epoch)
    this.end = batch.lastOffset(bytes, 0) + 1
    this.batches.push({ bytes, end: this.end })
  }

  findByTime(timestamp: number): number {
    const records = this.batches.flatMap(({ bytes }) => [...readRecords(bytes, 0)])
    return records.find(one => one.timestamp >= timestamp && one.offset >= this.start)?.offset ?? -1
  }

  /** Keeps the last record of each key, unless it is a tombstone. Each batch must have one record. */
  compact(): void {
    const recordOf = (bytes: Buffer) => [...readRecords(bytes, 0)][0]!
    const last = new Map(this.batches.map(({ bytes }) => [String(recordOf(bytes).key), bytes]))
    this.batches = this.batches.filter(({ bytes }) => {
      const { key, value } = recordOf(bytes)
      return last.get(String(key)) === bytes && value !== null
    })
  }

  /** An unclean election. */
  truncate(end: number): void {
    this.batches = this.batches.filter(one => one.end <= end)
    this.end = end
    this.epoch++
  }
}

export class ModelCluster {
  clusterId = 'model'
  nowMs = 1_800_000_000_000
  /** False for a Kafka without topic ids and leader epochs in its metadata. */
  isModern = true
  /**
   * Whether the model reports itself as Kafka 4, whose log cleaner never removes the last batch. `ModelLog.compact` may
   * remove that batch, as older cleaners do.
   */
  isKafka4 = false
  fetchedBytes = 0
  /** The most that a fetch returns, apart from its first batch. */
  responseBytes = Infinity
  readonly topics = new Map<string, { id: string; options: Record<string, string>; logs: ModelLog[] }>()
  readonly groups = new Map<string, SavedOffset[]>()
  /** The groups for which an unfinished transaction has committed offsets. */
  readonly unstableGroups = new Set<string>()
  /** The states of transactions that the user may see, by producer. */
  readonly transactions = new Map<number, string>()
  /** Runs before each request, and before each partition of ListOffsets. */
  before: (api: string) => unknown = () => {}
  errorOf: (api: string, topic: string, partition: number) => number = () => ErrorCode.NONE
  readonly client: Client
  readonly #random = new SeededRandom(1)

  constructor() {
    const security = { tls: null, mechanism: null }
    const settings = { timeoutMs: TIMEOUT_MS, bootstrap: [{ host: '127.0.0.1', port: 1 }], security }
    const client = new Client(settings as unknown as ClientSettings, () => {})
    const send = (api: Api, request: never) => this.#respond(api, request)
    // The time of retries passes only in their pauses, so a busy machine causes no timeout.
    const retry = (signal?: AbortSignal) => {
      const deadline = Object.defineProperty(new Deadline(0), 'leftMs', { get: () => 20 - pauses })
      let pauses = 0
      const made = new Retry(deadline, { backOff: steadily(0), isTemporary, signal })
      return Object.assign(made, { pause: async () => void pauses++ })
    }
    this.client = Object.assign(client, {
      retry,
      supports: async () => this.isModern && this.isKafka4,
      toAny: send,
      toCoordinator: (_: string, api: Api, request: never) => send(api, request),
      toBroker: (_: number, api: Api, request: never) => send(api, request),
    })
  }

  create(name: string, partitions = 1, options: Record<string, string> = {}): ModelLog[] {
    const logs = Array.from({ length: partitions }, (_, at) => Object.assign(new ModelLog(), { leader: 1 + (at % 2) }))
    this.topics.set(name, { id: this.#random.uuid(), options, logs })
    return logs
  }

  backUp(store: ObjectStore, options: Partial<BackupOptions> = {}) {
    return backUp(this.client, store, { ...DEFAULTS, wallTime: () => this.nowMs, objectBytes: 4096, ...options })
  }

  async #respond(api: Api, request: never): Promise<unknown> {
    // Distinguish two kinds of fetches by `maxWaitMs`. A fetch that copies records sets it to a third of the timeout.
    // Any other fetch only checks the log, and is passed to the hook as 'checking Fetch'.
    const { maxWaitMs = TIMEOUT_MS / 3 } = request as { maxWaitMs?: number }
    await this.before(maxWaitMs === TIMEOUT_MS / 3 ? api.name : 'checking Fetch')
    const response = this.handlers[api.name]?.(request)
    if (response === undefined) throw new Failure(`no ${api.name}`, Status.FAILED, ErrorCode.UNSUPPORTED_VERSION)
    const codec = responseCodec(api, VERSIONS[api.name] ?? api.versions.to)
    const writer = new Writer()
    codec.write(writer, response as never)
    return codec.read(readerOf(writer.toBuffer()))
  }

  readonly handlers: Record<string, (request: never) => object> = {
    Metadata: request => this.#metadata(request),
    ListOffsets: request => this.#listOffsets(request),
    Fetch: request => this.#fetch(request),
    DescribeConfigs: request => this.#configs(request),
    OffsetFetch: request => this.#offsets(request),
    ListTransactions: request => this.#listTransactions(request),
    ListGroups: () => ({
      errorCode: this.errorOf('ListGroups', '', 0),
      groups: [...this.groups.keys()].map(groupId => ({ groupId, protocolType: '', groupState: '', groupType: '' })),
    }),
    DescribeGroups: () => ({ groups: [] }),
    DescribeAcls: () => ({ errorCode: ErrorCode.SECURITY_DISABLED, errorMessage: null, resources: [] }),
    DescribeClientQuotas: () => ({ errorCode: 0, errorMessage: null, entries: [] }),
    DescribeUserScramCredentials: () => ({ errorCode: 0, errorMessage: null, results: [] }),
  }

  #metadata(request: RequestOf<typeof Metadata>) {
    const topics = (request.topics?.map(({ name }) => name!) ?? [...this.topics.keys()]).map(name => {
      const topic = this.topics.get(name)
      const partitions = (topic?.logs ?? []).map(({ leader, epoch }, partitionIndex) => {
        const replicas = { replicaNodes: [1, 2], isrNodes: [], offlineReplicas: [] }
        return { errorCode: 0, partitionIndex, leaderId: leader, leaderEpoch: this.isModern ? epoch : -1, ...replicas }
      })
      const errorCode = topic ? 0 : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
      return { errorCode, name, topicId: (this.isModern && topic?.id) || ZERO_UUID, partitions }
    })
    const brokers = [1, 2].map(nodeId => ({ nodeId, host: '127.0.0.1', port: 1 }))
    return { brokers, clusterId: this.clusterId, topics }
  }

  #find(api: string, topic: string, partition: number, epoch: number | undefined) {
    const log = this.topics.get(topic)?.logs[partition]
    if (log === undefined) return { log: new ModelLog(), errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION }
    const isFenced = epoch !== -1 && epoch !== log.epoch
    return { log, errorCode: isFenced ? ErrorCode.FENCED_LEADER_EPOCH : this.errorOf(api, topic, partition) }
  }

  #listOffsets({ topics, isolationLevel }: RequestOf<typeof ListOffsets>) {
    return {
      topics: topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex, timestamp, currentLeaderEpoch }) => {
          this.before('partition')
          const { log, errorCode } = this.#find('ListOffsets', name, partitionIndex, currentLeaderEpoch)
          const end = isolationLevel === 1 ? log.stableOffset : log.end
          const offset = timestamp === -2 ? log.start : timestamp === -1 ? end : log.findByTime(timestamp)
          return { partitionIndex, errorCode, offset, timestamp: log.timestamp }
        }),
      })),
    }
  }

  #fetch({ topics, maxBytes }: RequestOf<typeof Fetch>) {
    let left = Math.min(maxBytes!, this.responseBytes)
    let isFirst = true
    const responses = topics.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map(({ partition, fetchOffset, currentLeaderEpoch }) => {
        const { log, errorCode: code } = this.#find('Fetch', topic!, partition, currentLeaderEpoch)
        const errorCode = code || (fetchOffset < log.start || fetchOffset > log.end ? ErrorCode.OFFSET_OUT_OF_RANGE : 0)
        const all =
          errorCode || log.isSilent(fetchOffset)
            ? []
            : log.batches.filter(({ end }) => end > fetchOffset).map(({ bytes }) => bytes)
        // Like Kafka, this cuts the last batch off.
        const records = Buffer.concat(all).subarray(0, Math.max(left, isFirst ? (all[0]?.length ?? 0) : 0))
        isFirst &&= records.length === 0
        left -= records.length
        this.fetchedBytes += records.length
        return { partitionIndex: partition, errorCode, highWatermark: log.end, abortedTransactions: null, records }
      }),
    }))
    return { responses }
  }

  #configs({ resources }: RequestOf<typeof DescribeConfigs>) {
    const defaults = { 'cleanup.policy': 'delete', 'retention.ms': '-1', 'delete.retention.ms': String(24 * HOUR_MS) }
    const results = resources.map(({ resourceType, resourceName }) => {
      const own = this.topics.get(resourceName)?.options ?? {}
      const configs = Object.entries({ ...defaults, ...own }).map(([name, value]) => {
        const rest = { readOnly: false, isSensitive: false, synonyms: [], documentation: null }
        return { name, value, configSource: name in own ? 1 : 5, ...rest }
      })
      return { errorCode: 0, errorMessage: null, resourceType, resourceName, configs }
    })
    return { results }
  }

  #offsets({ groups, requireStable }: RequestOf<typeof OffsetFetch>) {
    return {
      groups: groups!.map(({ groupId }) => ({
        groupId,
        errorCode: requireStable && this.unstableGroups.has(groupId) ? ErrorCode.UNSTABLE_OFFSET_COMMIT : 0,
        topics: (this.groups.get(groupId) ?? []).map(({ topic, partition, offset, metadata }) => ({
          name: topic,
          partitions: [{ partitionIndex: partition, committedOffset: offset, metadata, errorCode: 0 }],
        })),
      })),
    }
  }

  #listTransactions({ stateFilters, producerIdFilters }: RequestOf<typeof ListTransactions>) {
    const transactionStates = [...this.transactions]
      .filter(([id]) => producerIdFilters.length === 0 || producerIdFilters.includes(id))
      .filter(([, state]) => stateFilters.length === 0 || stateFilters.includes(state))
      .map(([producerId, transactionState]) => ({ transactionalId: 'id', producerId, transactionState }))
    return { errorCode: 0, unknownStateFilters: [], transactionStates }
  }
}

export const DEFAULTS: BackupOptions = {
  topics: [],
  exclude: [],
  without: [],
  isFull: false,
  takesOver: false,
  registry: async () => null,
  signal: new AbortController().signal,
  wallTime: () => Date.now(),
  onProgress() {},
}
