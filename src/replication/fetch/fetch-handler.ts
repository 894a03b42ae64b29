import { ErrorCode } from '#protocol/errors.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { ColdRead } from '#storage/directory-io.js'
import { FRESH_MS } from '#storage/log/reading/fresh-ranges.js'
import { readLocation } from '#storage/log/reading/reader.js'
import { LogError } from '#storage/log-error.js'
import { isStagingPartition } from '../../config/copy-writer.js'
import { CLUSTER_NAME } from '../../metadata/acl/acl-codes.js'
import type { MetadataImage } from '../../metadata/image.js'
import type { Channel, RawRequest } from '../../request/raw-handler.js'
import type { BufferPool } from '../../runtime/buffer-pool.js'
import type { MemoryBudget } from '../../runtime/memory-budget.js'
import type { ParkingPlace } from '../../runtime/parked.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'
import type { Hooks } from '../hooks.js'
import type { LeaderHint } from '../partition/leader-hint.js'
import type { Partition } from '../partition/partition.js'
import { noteRefusal } from '../partition/recent-refusals.js'
import { absenceCode, type HostedTopic, type TopicIndex } from '../partition/topic-index.js'
import type { FetchChecks } from '../permission-checks.js'
import type { ReplicationConfig } from '../replication-config.js'
import { checkEarly, findLongCheck, findNextSlices } from './early-checks.js'
import { FetchOperation, type FetchOutcome } from './fetch-operation.js'
import type { FetchPartition } from './fetch-partition.js'
import { estimateBytes, FetchPass, startLoad } from './fetch-pass.js'
import {
  type FetchParameters,
  isConsumer,
  isEmptyEnd,
  isOnOlderSegment,
  ORDINARY_CONSUMER,
  presenceCode,
  readBound,
  readErrorCode,
} from './fetch-reading.js'
import { type FetchRequestData, readFetchRequest } from './fetch-request.js'
import { FetchResponseWriter } from './fetch-response.js'
import { type FetchContext, type FetchSessions, withoutRepeats } from './fetch-session.js'
import { LeaderThrottle } from './leader-throttle.js'
import { PreferredReplicas } from './preferred-replicas.js'
import type { RecordLoad } from './record-load.js'
import { RecordLoads } from './record-loads.js'
import { ResponseRecords, suitsFile } from './response-records.js'

const ERROR_CODE_FROM = 7
const STORAGE_ERROR_FROM = 6
const CLIENT_METADATA_FROM = 11
/** kafka-go, which uses version 10, goes back to offset 1 after a response that has only an empty batch. */
const EMPTY_END_FROM = 11
const EMPTY_BATCHES_FROM = 12
const TOPIC_IDS_FROM = 13
const LEADER_FROM = 16

const READ_UNCOMMITTED = 0
const READ_COMMITTED = 1

/** The response size that is always allowed, even under memory pressure. */
const RESPONSE_BYTES_MIN = 64 * 1024
/** A consumer's records are checked on the event loop, so one response must not have too many of them. */
const CONSUMER_BYTES_MAX = 16 * 1024 * 1024
/** The largest share of the free memory that one response may use. */
const BUDGET_SHARE = 0.5
/** Memory that a waiting fetch needs per partition. */
const PARTITION_BYTES = 300

export interface FetchHandlerOptions {
  readonly topics: TopicIndex
  readonly sessions: FetchSessions
  readonly parking: ParkingPlace
  readonly pool: BufferPool
  readonly budget: MemoryBudget
  readonly clock: Clock
  readonly logger: Logger
  /** `fetch.max.bytes`. */
  readonly maxBytes: () => number
  readonly leaderHint: (topic: HostedTopic, partition: number, listenerName: string) => LeaderHint | null
  /** Called for each partition that a follower fetches, to update the high watermark and the ISR. */
  readonly onFollowerFetch: (asked: FetchPartition, parameters: FetchParameters) => void
  readonly image: () => MetadataImage | null
  readonly nodeId: number
  readonly checks: FetchChecks | null
  readonly config: ReplicationConfig
  readonly hooks: Hooks
}

/** A response of at least this size suggests that the consumer is catching up and will fetch again at once. */
const CATCHING_UP_BYTES = 32 * 1024
/** A response up to this size is faster if it is copied. */
const COPIED_BYTES_MAX = 128 * 1024

/**
 * Handles Fetch requests. A consumer gets only checked records (see ResponseRecords). Followers check their own.
 * Uncached records are read off the event loop (see FetchPass). A fetch with too few records waits until one of its
 * partitions changes, its disk reads finish, or `maxWaitMs` expires.
 */
export class FetchHandler {
  readonly parking: ParkingPlace
  readonly clock: Clock
  readonly loads: RecordLoads
  /** A callback that records the duration of each fetch; null while metrics are off. */
  onTime: ((elapsed: Millis, isFollower: boolean) => void) | null = null
  readonly #options: FetchHandlerOptions
  readonly #preferred: PreferredReplicas
  readonly #throttle: LeaderThrottle
  readonly #waitMsMax: Millis
  /**
   * A scratch ReadLocation in which `bytesReadable` locates records. That method must not use the ReadLocation of the
   * fetched partition, because the response may still need its content.
   */
  readonly #counted = readLocation()
  readonly #onUnexpected = (error: unknown): void => {
    this.#options.logger.error({ err: error }, 'unexpected error while handling a fetch')
  }

  constructor(options: FetchHandlerOptions) {
    this.#options = options
    this.parking = options.parking
    this.clock = options.clock
    this.loads = new RecordLoads(options)
    this.#waitMsMax = options.config.consumerFetchWaitMsMax ?? -1
    this.#preferred = new PreferredReplicas(options)
    this.#throttle = new LeaderThrottle(options)
  }

  /** Whether a fetch may get records of a partition now. A follower may have to wait, for safety or for a quota. */
  mayGetRecords(partition: Partition, { replicaId }: FetchParameters): boolean {
    if (replicaId < 0) return true
    if (!this.#options.hooks.repair.maySendTo(replicaId)) return false
    return !this.#throttle.isThrottled(partition, replicaId)
  }

  /** Caps a consumer's `maxWaitMs` at `consumer.fetch.max.wait.ms`. */
  consumerWaitMs(maxWaitMs: Millis): Millis {
    return this.#waitMsMax >= 0 ? Math.min(maxWaitMs, this.#waitMsMax) : maxWaitMs
  }

  /** Responds to a Fetch request, or parks it until there are records. Throws ProtocolError if it is malformed. */
  handle(raw: RawRequest): void {
    const { topics, sessions, clock, checks } = this.#options
    const { apiVersion: version } = raw
    const request = readFetchRequest(raw.buffer, raw.start, raw.end, version, topics)
    if (request.isolationLevel !== READ_UNCOMMITTED && request.isolationLevel !== READ_COMMITTED) {
      this.#refuse(raw, request)
      return
    }
    const { session } = raw.channel
    const isFollower = request.replicaId >= 0
    if (isFollower && checks !== null && !checks.cluster.allows(session, CLUSTER_NAME)) {
      this.#denyFollower(raw, request)
      return
    }
    const context = sessions.open(request, version >= TOPIC_IDS_FROM, clock.now(), session.principal)
    const operation = this.#operation(raw, request, context)
    if (isFollower) raw.channel.expectReplication?.()
    const pass = this.#readAll(operation)
    this.#updateFollower(operation)
    this.#respondOrPark(operation, pass, false, operation.startedAt)
  }

  /** Rereads a waiting fetch's partitions. If `isWoken` is true, the fetch stops waiting for new records. */
  resume(operation: FetchOperation, isWoken: boolean): void {
    this.#refresh(operation)
    this.#respondOrPark(operation, this.#readAll(operation), isWoken, this.clock.now())
  }

  #respondOrPark(operation: FetchOperation, pass: FetchPass, isWoken: boolean, now: Millis): void {
    const { budget } = this.#options
    let deadline = operation.deadlineAfter(pass, isWoken, now)
    if (deadline > now || pass.overflowBytes <= budget.hugeBytes) operation.releaseReservation()
    else deadline = operation.reserve(budget.buffers, pass.bytes, now)
    if (deadline <= now && this.#startLongCheck(operation, now)) deadline = now + FRESH_MS
    if (deadline > now) {
      operation.response ??= operation.channel.responses.defer('alone', operation.partitions.length * PARTITION_BYTES)
      if (operation.park(deadline)) return
    }
    if (operation.reservation?.isGranted === false) {
      for (const asked of operation.partitions) if (asked.bytes > 0) withholdRecords(operation, asked)
    }
    operation.leaveLoads()
    this.#respond(operation, now)
  }

  /** Spreads a long check over several turns of the event loop. Returns whether the fetch must wait for that. */
  #startLongCheck(operation: FetchOperation, now: Millis): boolean {
    const { partitions, parameters, hasAwaitedCheck } = operation
    if (hasAwaitedCheck || !isConsumer(parameters.replicaId) || !sendsFiles(operation, partitions)) return false
    const slices = findLongCheck(partitions, now)
    if (slices.length === 0) return false
    operation.hasAwaitedCheck = true
    operation.leaveLoads()
    checkEarly(slices, this.clock)
      .then(() => operation.wake())
      .catch(this.#onUnexpected)
    return true
  }

  /** Responds to an unknown isolation level with an error, as Kafka does. */
  #refuse(raw: RawRequest, request: FetchRequestData): void {
    const partitions = raw.apiVersion >= TOPIC_IDS_FROM ? [] : request.partitions
    this.#failAll(raw, ErrorCode.UNKNOWN_SERVER_ERROR, partitions, ErrorCode.UNKNOWN_SERVER_ERROR)
  }

  /**
   * Refuses the fetch of an unauthorized follower. It gets no fetch session, because sessions of followers can evict
   * those of consumers.
   */
  #denyFollower(raw: RawRequest, { sessionEpoch, partitions }: FetchRequestData): void {
    if (sessionEpoch > 0) this.#failAll(raw, ErrorCode.FETCH_SESSION_ID_NOT_FOUND, [], ErrorCode.NONE)
    else this.#failAll(raw, ErrorCode.NONE, withoutRepeats(partitions), ErrorCode.TOPIC_AUTHORIZATION_FAILED)
  }

  #failAll(raw: RawRequest, errorCode: ErrorCode, partitions: FetchPartition[], partitionCode: ErrorCode): void {
    for (const partition of partitions) {
      partition.fail(partitionCode)
      partition.abortedTransactions = []
    }
    const { apiVersion: version, correlationId } = raw
    const head = { version, correlationId, errorCode, sessionId: 0, throttleMs: 0 }
    const response = new FetchResponseWriter(this.#options.pool, head, partitions)
    this.#options.budget.take(response.bufferBytes)
    raw.channel.responses.send(response.frames(), () => this.#release(response))
  }

  #operation(raw: RawRequest, request: FetchRequestData, context: FetchContext): FetchOperation {
    const { clock } = this.#options
    const { replicaId, replicaEpoch, isolationLevel, minBytes, maxBytes } = request
    const throttle = replicaId >= 0 ? null : raw.channel.throttle
    const bytesMax = Math.min(maxBytes, this.#options.maxBytes(), throttle?.fetchBytesMax ?? maxBytes)
    const parameters: FetchParameters = {
      replicaId,
      replicaEpoch,
      isReadCommitted: isolationLevel === READ_COMMITTED && isConsumer(replicaId),
      rackId: isConsumer(replicaId) && raw.apiVersion >= CLIENT_METADATA_FROM ? request.rackId : '',
      onlyLeader: replicaId >= 0 || (isConsumer(replicaId) && raw.apiVersion < CLIENT_METADATA_FROM),
      skipsEmpty: replicaId === ORDINARY_CONSUMER && raw.apiVersion < EMPTY_BATCHES_FROM,
      minBytes: Math.min(minBytes, bytesMax),
      maxBytes: bytesMax,
    }
    const partitions = context.kind === 'error' ? [] : context.partitions
    const { known, unknown } = this.#sortAll(partitions, raw.apiVersion, raw.channel, parameters)
    const startedAt = clock.now()
    const waitsUntil = startedAt + (replicaId < 0 ? this.consumerWaitMs(request.maxWaitMs) : request.maxWaitMs)
    const wire = { version: raw.apiVersion, correlationId: raw.correlationId, startedAt, waitsUntil }
    return new FetchOperation(this, raw.channel, wire, parameters, context, known, unknown)
  }

  #sortAll(
    partitions: Iterable<FetchPartition>,
    version: number,
    channel: Channel,
    parameters: FetchParameters,
  ): { known: FetchPartition[]; unknown: FetchPartition[] } {
    const known: FetchPartition[] = []
    const unknown: FetchPartition[] = []
    for (const partition of partitions) {
      this.#lookUp(partition)
      partition.followerSession?.attach(partition, partition.topic?.hosted[partition.index])
      const isDenied = this.#isDenied(partition, version, channel, parameters)
      const code = isDenied ? ErrorCode.TOPIC_AUTHORIZATION_FAILED : presenceCode(partition)
      if (code === ErrorCode.NONE) {
        known.push(partition)
        continue
      }
      // An empty topic name yields UNKNOWN_TOPIC_ID. Translate that error for versions that have no topic ids.
      const isUnnamed = code === ErrorCode.UNKNOWN_TOPIC_ID && version < TOPIC_IDS_FROM
      partition.fail(isUnnamed ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : code)
      // Kafka sends an empty list, not null, for unknown partitions.
      partition.abortedTransactions = []
      unknown.push(partition)
    }
    return { known, unknown }
  }

  /** Updates a waiting follower fetch with the session partitions that have changed in the meantime. */
  #refresh(operation: FetchOperation): void {
    const { followerSession, version, channel, parameters } = operation
    if (followerSession === null) return
    const { known, unknown } = this.#sortAll(followerSession.unsettled, version, channel, parameters)
    operation.partitions = known
    operation.unknown = unknown
  }

  #isDenied(asked: FetchPartition, version: number, channel: Channel, { replicaId }: FetchParameters): boolean {
    const { checks } = this.#options
    if (checks === null) return false
    if (replicaId >= 0) return !checks.cluster.allows(channel.session, CLUSTER_NAME)
    if (asked.topic === undefined && version >= TOPIC_IDS_FROM) return false
    if (!checks.topic.allows(channel.session, asked.topicName)) return true
    return isStagingPartition(asked.topicName, asked.index) && !checks.staging.allows(channel.session, CLUSTER_NAME)
  }

  /** Looks up the topic again if necessary. A session can outlive a topic, or contain a topic that is created later. */
  #lookUp(partition: FetchPartition): void {
    if (partition.topic !== undefined && !partition.topic.isRemoved) return
    const { topics } = this.#options
    const byId = partition.topicId !== ZERO_UUID || partition.topicName === ''
    partition.topic = byId ? topics.byId(partition.topicId) : topics.byName(partition.topicName)
    if (byId) partition.topicName = partition.topic?.name ?? ''
  }

  /** Locates the records of each partition, in their order in the request, until the response is full. */
  #readAll(operation: FetchOperation): FetchPass {
    const { budget } = this.#options
    const { parameters } = operation
    const room = isConsumer(parameters.replicaId)
      ? Math.min(CONSUMER_BYTES_MAX, budget.leftForConsumers * BUDGET_SHARE)
      : budget.left * BUDGET_SHARE
    const bytesMax = Math.min(parameters.maxBytes, Math.max(RESPONSE_BYTES_MIN, Math.floor(room)))
    const pass = new FetchPass(this.loads, parameters, bytesMax, this.#onUnexpected)
    for (const asked of operation.partitions) {
      this.#lookUp(asked)
      const partition = asked.topic?.hosted[asked.index]
      // The client may have lost the permission while its fetch was waiting.
      if (operation.response !== null && this.#isDenied(asked, operation.version, operation.channel, parameters)) {
        asked.fail(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
      } else if (partition === undefined) {
        asked.fail(asked.topic === undefined ? presenceCode(asked) : absenceCode(asked.topic, asked.index))
      } else this.#read(operation, asked, partition, pass)
      if (asked.errorCode !== ErrorCode.NONE) this.#addLeaderHint(operation, asked)
    }
    return pass
  }

  #read({ parameters, channel }: FetchOperation, asked: FetchPartition, partition: Partition, pass: FetchPass): void {
    const { rackId } = parameters
    channel.canMove ||= partition.canMove
    const preferred =
      rackId === '' ? -1 : this.#preferred.of(partition, asked.fetchOffset, rackId, channel.listenerName)
    pass.read(asked, partition, preferred === -1 && this.mayGetRecords(partition, parameters))
    if (asked.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE && isConsumer(parameters.replicaId)) {
      // The consumer may come from our successor, which has more records. OFFSET_OUT_OF_RANGE would reset its position.
      const { health, repair } = this.#options.hooks
      const isAhead = partition.isLeader && asked.fetchOffset > partition.log.logEndOffset
      if (isAhead && health.mayBeReplaced(partition)) asked.fail(ErrorCode.NOT_LEADER_OR_FOLLOWER)
      else repair.onOutOfRange(partition.log, asked.fetchOffset)
    }
    // Name a preferred replica only after the fetch offset has been validated.
    if (asked.errorCode === ErrorCode.NONE && !asked.isUnchecked) asked.preferredReadReplica = preferred
  }

  /** Adds the current leader if the client needs it, and translates errors that old clients do not know. */
  #addLeaderHint(operation: FetchOperation, asked: FetchPartition): void {
    const { version, channel } = operation
    const code = asked.errorCode
    if (code === ErrorCode.KAFKA_STORAGE_ERROR && version < STORAGE_ERROR_FROM) {
      asked.errorCode = ErrorCode.NOT_LEADER_OR_FOLLOWER
    }
    if (version < LEADER_FROM || asked.topic === undefined) return
    if (code === ErrorCode.NOT_LEADER_OR_FOLLOWER || code === ErrorCode.FENCED_LEADER_EPOCH) {
      const hint = this.#options.leaderHint(asked.topic, asked.index, channel.listenerName)
      // Leave out the leader's address for a follower, which finds it in its own metadata.
      asked.hint = hint !== null && operation.parameters.replicaId >= 0 ? { ...hint, endpoint: null } : hint
    }
  }

  #updateFollower({ partitions, parameters }: FetchOperation): void {
    if (parameters.replicaId < 0) return
    for (const asked of partitions) {
      if (asked.errorCode === ErrorCode.NONE && asked.divergingEpoch === -1 && !asked.isUnchecked) {
        this.#options.onFollowerFetch(asked, parameters)
      }
    }
  }

  /**
   * Returns how many bytes of one partition count towards the fetch's `minBytes`. The result is an estimate if the
   * records are not in the page cache. If the fetch reads from an older segment, the result is `minBytes`, which ends
   * the wait: that segment will get no more records.
   */
  bytesReadable({ parameters }: FetchOperation, asked: FetchPartition): number {
    const partition = asked.topic?.hosted[asked.index]
    if (partition === undefined || partition.isOffline || !partition.log.isHistoryLoaded) return 0
    const { log } = partition
    const bound = readBound(partition, parameters)
    if (bound <= asked.fetchOffset || asked.fetchOffset < log.localStartOffset) return 0
    if (!this.mayGetRecords(partition, parameters)) return 0
    let bytes: number
    try {
      log.io.withoutWaiting(() => log.locate(asked.fetchOffset, asked.maxBytes, bound, true, this.#counted))
      bytes = this.#counted.length
    } catch (error) {
      // Estimate the size of uncached records. Ignore other errors here: the final read of the fetch reports them.
      bytes = error instanceof ColdRead ? estimateBytes(asked, partition) : 0
    }
    this.#counted.segment = null
    return bytes > 0 && isOnOlderSegment(asked, log, bound) ? parameters.minBytes : Math.min(bytes, asked.maxBytes)
  }

  #respond(operation: FetchOperation, now: Millis): void {
    const { version, correlationId } = operation
    const { results, sessionId, errorCode, throttleMs } = (operation.outcome ??= this.#outcome(operation, now))
    // Old versions have no top-level error code. They need none, because only fetch sessions cause such errors.
    const head = {
      version,
      correlationId,
      errorCode: version >= ERROR_CODE_FROM ? errorCode : 0,
      sessionId,
      throttleMs,
    }
    const partitions = errorCode === ErrorCode.NONE ? results : []
    const records = new ResponseRecords(this.loads, operation.parameters, this.clock, now)
    const takesFiles = sendsFiles(operation, partitions)
    for (const asked of partitions) {
      try {
        if (asked.bytes > 0 && asked.remote === null) records.prepare(asked, takesFiles)
      } catch (error) {
        this.#withdraw(operation, asked, error)
      }
      if (version < EMPTY_END_FROM && isEmptyEnd(operation.parameters, asked.bytes)) asked.bytes = 0
    }
    const response = new FetchResponseWriter(this.#options.pool, head, partitions)
    this.#options.budget.take(response.bufferBytes)
    records.onLaidOut()
    const next = takesFiles && isConsumer(operation.parameters.replicaId) ? findNextSlices(partitions, now) : null
    if (next !== null && next.length > 0) checkEarly(next, this.clock).catch(this.#onUnexpected)
    for (const asked of partitions) asked.records = null

    if (operation.parameters.replicaId >= 0) {
      this.#throttle.record(partitions)
      this.#options.hooks.health.onFollowerServed(operation.parameters.replicaId, totalBytes(partitions))
    }
    this.#sendResponse(operation, response, this.#takeLoads(partitions), records)
  }

  /**
   * Claims the background reads that the response uses. Returns the disk reads, to give back after sending, or null.
   */
  #takeLoads(partitions: readonly FetchPartition[]): RecordLoad[] | null {
    let taken: RecordLoad[] | null = null
    for (const { load, remote, bytes, remoteNextOffset } of partitions) {
      remote?.request.partition.remote.take(remote, bytes, remoteNextOffset)
      if (load === null) continue
      this.loads.take(load)
      taken ??= []
      taken.push(load)
    }
    return taken
  }

  /** Drops a partition's records from the response after a page cache miss, damage or a disk failure. */
  #withdraw(operation: FetchOperation, asked: FetchPartition, error: unknown): void {
    if (error instanceof ColdRead) {
      withholdRecords(operation, asked)
      startLoad(this.loads, asked, asked.topic!.hosted[asked.index]!, operation.parameters, true)
      return
    }
    if (!(error instanceof LogError)) this.#options.logger.error({ err: error }, 'reading records failed')
    asked.fail(readErrorCode(error, asked.topic?.hosted[asked.index]))
    this.#addLeaderHint(operation, asked)
  }

  /** Decides which partitions and session id to return. A throttled consumer gets no partitions or new session. */
  #outcome({ partitions, unknown, context, channel, parameters }: FetchOperation, now: Millis): FetchOutcome {
    const throttleMs = parameters.replicaId >= 0 ? 0 : (channel.throttle?.onFetch(totalBytes(partitions)) ?? 0)
    const results = throttleMs > 0 ? [] : unknown.length === 0 ? partitions.slice() : partitions.concat(unknown)
    if (throttleMs > 0 && context.kind === 'full')
      return { results, sessionId: 0, errorCode: ErrorCode.NONE, throttleMs }
    const { sessionId, errorCode } = this.#options.sessions.close(context, results, now)
    return { results, sessionId, errorCode, throttleMs }
  }

  #noteRefusals({ outcome, parameters, channel }: FetchOperation): void {
    if (parameters.replicaId >= 0) return
    for (const { topic, errorCode } of outcome!.results) {
      if (errorCode === ErrorCode.NONE || topic === undefined) continue
      noteRefusal(topic, false, errorCode, channel.session.principal, this.#options.clock.now())
    }
  }

  #sendResponse(
    operation: FetchOperation,
    response: FetchResponseWriter,
    loads: RecordLoad[] | null,
    records: ResponseRecords,
  ): void {
    const isHuge = operation.reservation !== null || loads?.some(load => load.reservation !== null) === true
    const endHold = isHuge ? operation.channel.holdReservation?.() : undefined
    const release = (): void => {
      this.#release(response)
      records.onSent()
      if (loads !== null) for (const load of loads) this.loads.giveBack(load)
      operation.releaseReservation()
      endHold?.()
    }
    countTraffic(operation)
    this.#noteRefusals(operation)
    this.onTime?.(this.#options.clock.now() - operation.startedAt, operation.parameters.replicaId >= 0)
    const { results } = operation.outcome!
    const isBehind = operation.parkedAt === -1 && totalBytes(results) >= CATCHING_UP_BYTES
    if (isBehind && operation.parameters.replicaId < 0 && !response.hasRanges) operation.channel.expectRequest?.()
    if (response.hasRanges) operation.channel.responses.sendFiles!(operation.response, response.parts(), release)
    else if (operation.response !== null) operation.response.send(response.frames(), release)
    else operation.channel.responses.send(response.frames(), release)
  }

  #release(response: FetchResponseWriter): void {
    this.#options.budget.give(response.bufferBytes)
    response.release()
  }
}

/** Whether to send the large ranges of committed records from the page cache to the socket, without a copy. */
function sendsFiles({ response, channel }: FetchOperation, partitions: readonly FetchPartition[]): boolean {
  if (totalBytes(partitions) <= COPIED_BYTES_MAX) return false
  return partitions.some(suitsFile) && channel.responses.takesFiles?.(response) === true
}

function withholdRecords({ parameters }: FetchOperation, asked: FetchPartition): void {
  asked.bytes = 0
  if (parameters.isReadCommitted) asked.abortedTransactions = []
}

function countTraffic({ partitions, parameters, outcome }: FetchOperation): void {
  // The response to a throttled consumer has no partitions.
  if (outcome!.throttleMs > 0) return
  for (const { topic, bytes, errorCode } of partitions) {
    if (topic === undefined) continue
    const { traffic } = topic
    traffic.fetches++
    if (parameters.replicaId >= 0) traffic.replicationBytesOut += bytes
    else traffic.bytesOut += bytes
    if (errorCode === ErrorCode.KAFKA_STORAGE_ERROR || errorCode === ErrorCode.UNKNOWN_SERVER_ERROR)
      traffic.failedFetches++
  }
}

function totalBytes(partitions: readonly FetchPartition[]): number {
  let bytes = 0
  for (const { bytes: each } of partitions) bytes += each
  return bytes
}
