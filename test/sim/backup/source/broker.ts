/**
 * Answers requests as a broker of the source cluster. It behaves like Apache Kafka 4, unless the run makes the source
 * slow, old, damaged or restricted by ACLs.
 */
import { ErrorCode } from '#protocol/errors.js'
import type { DescribeAcls } from '#protocol/messages/describe-acls.js'
import type { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import type { DescribeGroups } from '#protocol/messages/describe-groups.js'
import type { DescribeShareGroupOffsets } from '#protocol/messages/describe-share-group-offsets.js'
import type { Fetch } from '#protocol/messages/fetch.js'
import type { ListConfigResources } from '#protocol/messages/list-config-resources.js'
import type { ListOffsets } from '#protocol/messages/list-offsets.js'
import type { ListTransactions } from '#protocol/messages/list-transactions.js'
import type { Metadata } from '#protocol/messages/metadata.js'
import type { OffsetCommit } from '#protocol/messages/offset-commit.js'
import type { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { FOUNDING_TAG } from '#protocol/ottla/founding-tag.js'
import { type RequestOf, ZERO_UUID } from '#protocol/schema.js'
import { groupBy } from '#src/base/lists.js'
import { type Batch, encodeBatch } from '../batches.js'
import { Violation } from '../world.js'
import { BROKERS, KAFKA_DEFAULTS, type Options, type SourceCluster } from './cluster.js'
import type { SourceLog } from './log.js'

const RESOURCE = { topic: 2, broker: 4, group: 32 }
const CONFIG_SOURCE = { topic: 1, cluster: 3, file: 4, builtIn: 5, group: 8 }
/** The names of defaults among the options of a broker. All others have `log.` before the name of the topic's option. */
const BROKER_NAMES: Options = {
  'delete.retention.ms': 'log.cleaner.delete.retention.ms',
  'min.compaction.lag.ms': 'log.cleaner.min.compaction.lag.ms',
  'min.insync.replicas': 'min.insync.replicas',
  'unclean.leader.election.enable': 'unclean.leader.election.enable',
  'flush.messages': 'log.flush.interval.messages',
  'max.message.bytes': 'message.max.bytes',
}
const NO_BYTES: Buffer = Buffer.alloc(0)

type FetchedPartition = RequestOf<typeof Fetch>['topics'][number]['partitions'][number]

/** A broker, as one client sees it. */
export class SourceBroker {
  /** The extra time that the last ListOffsets request takes because a simulated disk hangs. */
  #lookupMs = 0
  /**
   * For each partition, the version of the log from which this client last fetched. A truncation starts a new version.
   */
  readonly #fetched = new Map<string, readonly Batch[]>()
  readonly #cluster: SourceCluster
  readonly #id: number
  readonly #fetchBytesMax: number

  constructor(cluster: SourceCluster, id: number, fetchBytesMax: number) {
    this.#cluster = cluster
    this.#id = id
    this.#fetchBytesMax = fetchBytesMax
  }

  /** Returns the extra delay of the response to the last request, and resets it. */
  takeDelayMs(): number {
    const delayMs = this.#lookupMs + this.#cluster.faults.drawDelayMs(this.#id)
    this.#lookupMs = 0
    return delayMs
  }

  readonly handlers: Readonly<Record<string, (request: never) => object>> = {
    Metadata: request => this.#metadata(request),
    ListOffsets: request => this.#listOffsets(request),
    Fetch: request => this.#fetch(request),
    DescribeConfigs: request => this.#describeConfigs(request),
    ListConfigResources: request => this.#listConfigResources(request),
    ListGroups: () => this.#listGroups(),
    DescribeGroups: request => this.#describeGroups(request),
    OffsetCommit: request => this.#offsetCommit(request),
    OffsetFetch: request => this.#offsetFetch(request),
    DescribeShareGroupOffsets: request => this.#shareOffsets(request),
    ListTransactions: request => this.#listTransactions(request),
    DescribeTransactions: () => ({ transactionStates: [] }),
    DescribeLogDirs: () => this.#describeLogDirs(),
    DescribeAcls: request => this.#describeAcls(request),
    DescribeClientQuotas: () => ({ errorCode: 0, errorMessage: null, entries: [] }),
    DescribeUserScramCredentials: () => ({ errorCode: 0, errorMessage: null, results: [] }),
  }

  #metadata(request: RequestOf<typeof Metadata>) {
    const cluster = this.#cluster
    const all = [...cluster.topics, cluster.offsetsTopic, ...(cluster.isKafka4 ? [cluster.shareTopic] : [])]
    const topics = (request.topics ?? all.filter(({ name }) => cluster.showsTopic(name))).map(({ name }) => {
      const topic = cluster.showsTopic(name!) ? cluster.topic(name!) : null
      const partitions = (topic?.logs ?? []).map(({ leader, leaderEpoch, partition }) => ({
        errorCode: leader < 0 ? ErrorCode.LEADER_NOT_AVAILABLE : 0,
        partitionIndex: partition,
        leaderId: leader,
        leaderEpoch,
        replicaNodes: BROKERS,
        isrNodes: BROKERS,
        offlineReplicas: [],
      }))
      const absence = cluster.showsTopic(name!) ? 'UNKNOWN_TOPIC_OR_PARTITION' : 'TOPIC_AUTHORIZATION_FAILED'
      const errorCode = topic ? 0 : ErrorCode[absence]
      return { errorCode, name, topicId: topic?.id ?? ZERO_UUID, isInternal: name!.startsWith('__'), partitions }
    })
    const brokers = BROKERS.map(nodeId => ({ nodeId, host: 'model', port: nodeId }))
    // A model that shows `__consumer_offsets` is recognized by that topic, as Kafka is.
    return { brokers, clusterId: cluster.id, topics, ...(!cluster.showsInternalTopics && FOUNDING_TAG.write(0)) }
  }

  /** Returns the log, or an error code. */
  lead(topic: string, partition: number, epoch: number): SourceLog | number {
    if (!this.#cluster.showsTopic(topic)) return ErrorCode.TOPIC_AUTHORIZATION_FAILED
    const log = this.#cluster.topic(topic)?.logs[partition]
    if (log === undefined) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    if (epoch > log.leaderEpoch) return ErrorCode.UNKNOWN_LEADER_EPOCH
    if (epoch >= 0 && epoch < log.leaderEpoch) return ErrorCode.FENCED_LEADER_EPOCH
    return log.leader === this.#id ? log : ErrorCode.NOT_LEADER_OR_FOLLOWER
  }

  #listOffsets({ topics, isolationLevel }: RequestOf<typeof ListOffsets>) {
    return {
      topics: topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex, timestamp, currentLeaderEpoch }) => {
          const log = this.lead(name, partitionIndex, currentLeaderEpoch)
          if (typeof log === 'number') return { partitionIndex, errorCode: log }
          if (timestamp === -2) return { partitionIndex, errorCode: 0, offset: log.start.value }
          if (timestamp < -2) throw new Error(`the model cannot list offsets for the timestamp ${timestamp}`)
          const end = isolationLevel === 1 ? log.stableOffset : log.end
          if (timestamp === -1) return { partitionIndex, errorCode: 0, offset: end, leaderEpoch: log.leaderEpoch }
          const found = log.findByTimestamp(timestamp)
          const { faults } = this.#cluster
          const readOffset = found?.offset ?? log.end
          if (faults.failsLookup(log, readOffset)) return { partitionIndex, errorCode: ErrorCode.REQUEST_TIMED_OUT }
          this.#lookupMs = Math.max(this.#lookupMs, faults.findLookupMs(log, readOffset))
          const none = { offset: -1, timestamp: -1, leaderEpoch: -1 }
          return { partitionIndex, errorCode: 0, ...(found !== null && found.offset < end ? found : none) }
        }),
      })),
    }
  }

  #fetch({ topics, maxBytes, isolationLevel }: RequestOf<typeof Fetch>) {
    if (isolationLevel !== 0) throw new Error('the model serves only fetches of uncommitted records')
    const budget = { bytes: Math.min(maxBytes, this.#fetchBytesMax), isFirst: true, hasReadRemote: false }
    const read = (
      topic: string,
      { partition, currentLeaderEpoch, fetchOffset, lastFetchedEpoch }: FetchedPartition,
    ) => {
      if (topic.startsWith('__') && !this.#cluster.showsInternalTopics)
        return { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }
      const log = this.lead(topic, partition, currentLeaderEpoch)
      if (typeof log === 'number') return { errorCode: log }
      if (this.#hasLostConnection(log)) return { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }
      if (fetchOffset < log.start.value) return { errorCode: ErrorCode.OFFSET_OUT_OF_RANGE }
      const offsets = { highWatermark: log.end, lastStableOffset: log.stableOffset, logStartOffset: log.start.value }
      if (lastFetchedEpoch >= 0) {
        const found = log.endOfEpoch(lastFetchedEpoch)
        if (found.epoch < 0) return { errorCode: ErrorCode.OFFSET_OUT_OF_RANGE }
        if (found.epoch < lastFetchedEpoch || found.endOffset < fetchOffset)
          return { divergingEpoch: found, ...offsets }
      }
      if (fetchOffset > log.end) return { errorCode: ErrorCode.OFFSET_OUT_OF_RANGE }
      const records = this.#read(log, fetchOffset, budget)
      return records === null ? { errorCode: ErrorCode.UNKNOWN_SERVER_ERROR } : { records, ...offsets }
    }
    const responses = topics.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map(one => ({
        partitionIndex: one.partition,
        errorCode: 0,
        highWatermark: -1,
        abortedTransactions: null,
        records: NO_BYTES,
        ...read(topic, one),
      })),
    }))
    return { responses }
  }

  /**
   * Returns whether this client's fetch must fail because the log was truncated since the client's previous fetch. On a
   * real broker without leader epochs, a broken connection is the client's only sign of a truncation. A simulated
   * truncation takes no time and breaks no connection, so we fail the next fetch instead.
   */
  #hasLostConnection({ name, branch }: SourceLog): boolean {
    if (!this.#cluster.isOld) return false
    const before = this.#fetched.get(name) ?? branch.value
    this.#fetched.set(name, branch.value)
    return before !== branch.value
  }

  /**
   * Only the first batch of a response may exceed the limit, and the last one is cut off. Only one partition is read from
   * tiered storage. Returns null if its segment cannot be read.
   */
  #read(log: SourceLog, offset: number, budget: { bytes: number; isFirst: boolean; hasReadRemote: boolean }) {
    const first = log.batches.find(({ endOffset }) => endOffset > offset)
    if (first !== undefined && this.#cluster.faults.withholds(log, offset)) return NO_BYTES
    let segmentEnd = log.end
    if (offset < log.localStart && (first?.baseOffset ?? Infinity) < log.localStart) {
      if (budget.hasReadRemote) return NO_BYTES
      budget.hasReadRemote = true
      this.#cluster.world.count('backup: read from tiered storage')
      segmentEnd = log.unreadable !== null && offset < log.unreadable.until ? log.unreadable.from : log.localStart
      if (Math.max(offset, first!.baseOffset) >= segmentEnd) return null
    }
    const found: Buffer[] = []
    for (const batch of log.batches) {
      if (budget.bytes <= 0 || batch.baseOffset >= segmentEnd) break
      if (batch.endOffset <= offset) continue
      const bytes = this.#encode(log, batch)
      found.push(budget.isFirst || bytes.length <= budget.bytes ? bytes : bytes.subarray(0, budget.bytes))
      budget.bytes -= bytes.length
      budget.isFirst = false
    }
    return Buffer.concat(found)
  }

  /**
   * Encodes a batch, and flips a bit if the batch is damaged. Fetches still find a damaged batch at its true offsets,
   * as if the index had an entry for each batch.
   */
  #encode({ damage }: SourceLog, batch: Batch): Buffer {
    if (damage?.baseOffset !== batch.baseOffset) return encodeBatch(batch)
    this.#cluster.world.count('source: damaged batch served')
    const bytes = Buffer.from(encodeBatch(batch))
    if (damage.offsetBit === null) bytes[bytes.length - 2]! ^= 1
    else bytes.writeBigInt64BE(bytes.readBigInt64BE(0) ^ (1n << BigInt(damage.offsetBit)))
    return bytes
  }

  /**
   * Answers DescribeLogDirs, which reveals hidden topics to a principal with Describe on the cluster. The model lists
   * only the hidden topics.
   */
  #describeLogDirs() {
    if (this.#cluster.access.value.describesCluster === false)
      return { errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED, results: [] }
    const hidden = this.#cluster.topics.filter(({ name }) => !this.#cluster.showsTopic(name))
    const topics = hidden.map(({ name, logs }) => ({
      name,
      partitions: logs.map(({ partition }) => ({
        partitionIndex: partition,
        partitionSize: 0,
        offsetLag: 0,
        isFutureKey: false,
      })),
    }))
    return { errorCode: 0, results: [{ errorCode: 0, logDir: '/data', topics }] }
  }

  #describeAcls({ resourceNameFilter }: RequestOf<typeof DescribeAcls>) {
    const { describesCluster } = this.#cluster.access.value
    const refusal = describesCluster === null ? ErrorCode.SECURITY_DISABLED : ErrorCode.CLUSTER_AUTHORIZATION_FAILED
    if (!describesCluster) return { errorCode: refusal, errorMessage: null, resources: [] }
    const found = this.#cluster.acls.filter(({ resourceName }) => resourceName === (resourceNameFilter ?? resourceName))
    return { errorCode: 0, errorMessage: null, resources: found.map(acl => ({ ...acl, acls: [acl] })) }
  }

  #describeConfigs({ resources }: RequestOf<typeof DescribeConfigs>) {
    if (!this.#cluster.isKafka4 && resources.some(({ resourceType }) => resourceType === RESOURCE.group))
      throw new Violation('old brokers', 'a request for the configs of a group makes them log an error')
    const results = resources.map(({ resourceType, resourceName, configurationKeys }) => {
      const layers = this.#configLayers(resourceType, resourceName)
      const configs = new Map<string, object>()
      for (const [configSource, options] of layers ?? []) {
        for (const [name, value] of Object.entries(options)) {
          if (configurationKeys?.includes(name) === false) continue
          configs.set(name, {
            name,
            value,
            configSource,
            readOnly: false,
            isSensitive: false,
            synonyms: [],
            documentation: null,
          })
        }
      }
      const errorCode = layers === null ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : 0
      return { errorCode, errorMessage: null, resourceType, resourceName, configs: [...configs.values()] }
    })
    return { results }
  }

  /** Later layers win. Any name is valid for a group. */
  #configLayers(type: number, name: string): [source: number, Options][] | null {
    const cluster = this.#cluster
    if (type === RESOURCE.group) return [[CONFIG_SOURCE.group, cluster.groups.get(name)?.options.value ?? {}]]
    const defaultsSource = cluster.hasStaticDefaults ? CONFIG_SOURCE.file : CONFIG_SOURCE.cluster
    if (type === RESOURCE.broker) {
      const renamed = Object.entries(cluster.defaults.value).map(([key, value]) => [
        BROKER_NAMES[key] ?? `log.${key}`,
        value,
      ])
      return name === '' && cluster.hasStaticDefaults ? [] : [[defaultsSource, Object.fromEntries(renamed)]]
    }
    if (type !== RESOURCE.topic) throw new Error(`the model has no options for resources of type ${type}`)
    const topic = cluster.topic(name)
    return (
      topic && [
        [CONFIG_SOURCE.builtIn, KAFKA_DEFAULTS],
        [defaultsSource, cluster.defaults.value],
        [CONFIG_SOURCE.topic, topic.options.value],
      ]
    )
  }

  #listConfigResources({ resourceTypes }: RequestOf<typeof ListConfigResources>) {
    const groups = [...this.#cluster.groups.values()].filter(({ options }) => Object.keys(options.value).length > 0)
    const all = [
      ...groups.map(({ id }) => ({ resourceName: id, resourceType: RESOURCE.group })),
      ...BROKERS.map(id => ({ resourceName: String(id), resourceType: RESOURCE.broker })),
      ...this.#cluster.topics.map(({ name }) => ({ resourceName: name, resourceType: RESOURCE.topic })),
    ]
    return { errorCode: 0, configResources: all.filter(({ resourceType }) => resourceTypes.includes(resourceType)) }
  }

  #listGroups() {
    const cluster = this.#cluster
    const own = [...cluster.groups.values()]
      .filter(({ type, home }) => type !== null && home.leader === this.#id)
      .filter(({ id }) => cluster.access.value.describesCluster || cluster.showsGroup(id))
    const groups = own.map(({ id, type }) => ({ groupId: id, protocolType: '', groupState: 'Stable', groupType: type }))
    return { errorCode: 0, groups }
  }

  /**
   * Returns the error code for a request about a group. As in Kafka, the broker first checks the ACLs, and then whether
   * it is the group's coordinator.
   */
  #findGroupError(groupId: string): number {
    if (!this.#cluster.showsGroup(groupId)) return ErrorCode.GROUP_AUTHORIZATION_FAILED
    return this.#cluster.homeOf(groupId).leader === this.#id ? 0 : ErrorCode.NOT_COORDINATOR
  }

  /** Answers DescribeGroups. Classic groups have the state Stable, and all other group ids have the state Dead. */
  #describeGroups({ groups }: RequestOf<typeof DescribeGroups>) {
    const describe = (groupId: string) => ({
      errorCode: this.#findGroupError(groupId),
      groupState: this.#cluster.groups.get(groupId)?.type === 'classic' ? 'Stable' : 'Dead',
    })
    const empty = { errorMessage: null, protocolType: '', protocolData: '', members: [] }
    return { groups: groups.map(groupId => ({ ...empty, groupId, ...describe(groupId) })) }
  }

  #offsetCommit(request: RequestOf<typeof OffsetCommit>) {
    const group = this.#cluster.groups.get(request.groupId)!
    const topics = request.topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex, committedOffset: offset, committedMetadata }) => {
        const log = this.#cluster.topic(name)?.logs[partitionIndex]
        if (log === undefined) return { partitionIndex, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION }
        const errorCode = this.#findGroupError(group.id)
        if (errorCode !== 0) return { partitionIndex, errorCode }
        this.#cluster.commit(group, log, {
          offset: Number(offset),
          metadata: committedMetadata ?? '',
          transaction: null,
          inputs: [],
          outputs: [],
        })
        return { partitionIndex, errorCode: 0 }
      }),
    }))
    return { topics }
  }

  #offsetFetch(request: RequestOf<typeof OffsetFetch>) {
    const unstable = request.requireStable ? [...this.#cluster.pendingCommits.values()].map(({ id }) => id) : []
    const groups = (this.#cluster.isOld ? [request] : request.groups).map(({ groupId }) => {
      const errorCode =
        this.#findGroupError(groupId) || (unstable.includes(groupId) ? ErrorCode.UNSTABLE_OFFSET_COMMIT : 0)
      const commits = this.#cluster.groups.get(groupId)?.commits
      if (errorCode !== 0 || commits === undefined) return { groupId, errorCode, topics: [] }
      const topics = byTopic(this.#cluster, commits, ({ partition }, { offset, metadata }) => {
        return { partitionIndex: partition, committedOffset: offset, metadata, errorCode: 0 }
      })
      return { groupId, errorCode: 0, topics }
    })
    return this.#cluster.isOld ? groups[0]! : { groups }
  }

  #shareOffsets(request: RequestOf<typeof DescribeShareGroupOffsets>) {
    const groups = request.groups.map(({ groupId }) => {
      const errorCode = this.#findGroupError(groupId)
      if (errorCode !== 0) return { groupId, errorCode, topics: [] }
      const topics = byTopic(
        this.#cluster,
        this.#cluster.groups.get(groupId)!.shares,
        (log, { storedStart, completeCount }) => ({
          partitionIndex: log.partition,
          startOffset: storedStart,
          leaderEpoch: log.leaderEpoch,
          lag: log.end - storedStart - completeCount,
          errorCode: log.isOnline ? 0 : ErrorCode.LEADER_NOT_AVAILABLE,
        }),
      ).map(({ name, partitions }) => ({ topicName: name, topicId: this.#cluster.topic(name)!.id, partitions }))
      return { groupId, errorCode: 0, topics }
    })
    return { groups }
  }

  #listTransactions({ stateFilters, producerIdFilters }: RequestOf<typeof ListTransactions>) {
    const transactionStates = [...this.#cluster.transactionStates]
      .filter(([id]) => BROKERS[id % BROKERS.length] === this.#id)
      .filter(([id]) => producerIdFilters.length === 0 || producerIdFilters.includes(id))
      .filter(([, state]) => stateFilters.length === 0 || stateFilters.includes(state))
      .map(([producerId, transactionState]) => ({ transactionalId: `p${producerId}`, producerId, transactionState }))
    return { errorCode: 0, unknownStateFilters: [], transactionStates }
  }
}

function byTopic<T>(
  cluster: SourceCluster,
  positions: ReadonlyMap<SourceLog, { readonly value: T | null }>,
  describe: (log: SourceLog, value: T) => object,
) {
  const present = [...positions].filter(([log, { value }]) => value !== null && cluster.showsTopic(log.topic))
  return [...groupBy(present, ([log]) => log.topic)].map(([name, own]) => ({
    name,
    partitions: own.map(([log, { value }]) => describe(log, value!)),
  }))
}
