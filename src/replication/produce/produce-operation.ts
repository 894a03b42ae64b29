import { ErrorCode } from '#protocol/errors.js'
import * as batch from '#protocol/records/batch.js'
import { InvalidRecordError, LargeBatchError } from '#protocol/records/error.js'
import type { RunBatchJob } from '#protocol/records/jobs.js'
import { checkProduceRecords, keepsCompression, validateHeader } from '#protocol/records/validate.js'
import type { VerificationGuard } from '#storage/producers/verification-guards.js'
import { explainReadOnly } from '../../config/copy-writer.js'
import type { PartitionVerifier } from '../../coordinator/transaction/partition-verifier.js'
import type { ProducerIdentity } from '../../coordinator/transaction/transaction-coordinator.js'
import type { DeferredOrder, RawRequest, Response } from '../../request/raw-handler.js'
import type { ParkingPlace } from '../../runtime/parked.js'
import type { Clock, Logger, Millis, ValidationPool } from '../../runtime/ports.js'
import type { Turn } from '../../runtime/turn.js'
import { HEAVY_BYTES, type WorkBudget } from '../../runtime/work-budget.js'
import type { Hooks } from '../hooks.js'
import type { FirstSequences } from '../partition/first-sequences.js'
import type { LeaderHint } from '../partition/leader-hint.js'
import type { Partition } from '../partition/partition.js'
import { absenceCode, type HostedTopic, NAME_BYTES_MAX, type TopicIndex, UUID_BYTES } from '../partition/topic-index.js'
import type { ProduceChecks } from '../permission-checks.js'
import { apiError, isExpectedError, produceErrorCodeOf } from '../replication-error.js'
import type { Acknowledgements } from './acknowledgements.js'
import { DelayedProduce, lostLeadershipCode } from './delayed-produce.js'
import { DirectoryWait } from './directory-wait.js'
import type { GatheredAppends } from './gathered-appends.js'
import { KeptRequest } from './kept-request.js'
import { type Need, PendingProduce } from './pending-produce.js'
import { ProduceRequestReader } from './produce-request.js'
import { responseBytesMax, writeResponse } from './produce-response.js'
import type { RoomLine } from './room-line.js'
import type { Later, SchemaCheck, SchemaCheckedBatch } from './schema-check.js'
import { type TransactionalBatch, TransactionVerification, type VerificationRetry } from './transaction-verification.js'

const TOPIC_IDS_FROM = 13
const LEADER_FROM = 10

/** The only client that may write to internal topics. */
const ADMIN_CLIENT = Buffer.from('__admin_client')

const ACKS_NONE = 0
const ACKS_LEADER = 1
const ACKS_ALL = -1

/**
 * If a request has at least this many partitions, its appends count as costly, because each may need a slow segment
 * roll. An append is also costly if, for example, its batch is compressed or has at least HEAVY_BYTES. We measure the
 * time of costly appends, and charge it to the event loop's time budget. Cheap appends are not worth measuring.
 */
const METERED_PARTITIONS = 256

/** The arrays of an operation never shrink. If they have grown beyond this length, it is not kept as a spare. */
const REUSED_PARTITIONS_MAX = 1024

/** A request with at least this many partitions makes its connection use a large read buffer. */
const WIDE_PARTITIONS_MIN = 16

/**
 * The minimum time that a request waits for its log directories. Clients without acks=all may send a timeout of 0,
 * because Kafka applies the timeout only to replication.
 */
const DIRECTORY_TIMEOUT_MS_MIN: Millis = 1000

export interface ProduceOptions {
  readonly topics: TopicIndex
  readonly appends: GatheredAppends
  readonly acknowledgements: Acknowledgements
  readonly parking: ParkingPlace
  readonly clock: Clock
  readonly turn: Turn
  readonly logger: Logger
  readonly work: WorkBudget
  readonly roomLine: RoomLine
  readonly runJob: RunBatchJob
  readonly validationPool: ValidationPool | undefined
  readonly validationThreadsMax: () => number
  /** Returns the partition's current leader, to redirect a producer that has reached the wrong broker. */
  readonly leaderHint: (topic: HostedTopic, partition: number, listenerName: string) => LeaderHint | null
  readonly verifier: PartitionVerifier
  readonly retry: VerificationRetry
  readonly config: { readonly checksAcksOne: boolean }
  readonly checks: ProduceChecks | null
  readonly hooks: Hooks
  readonly firstSequences: FirstSequences
  readonly schemaCheck: () => SchemaCheck
}

/**
 * A Produce request in progress: reads it in place, gathers its batches and writes the response, which is sent at the
 * end of the turn. Error codes and their order follow Kafka's KafkaApis.handleProduceRequest and ReplicaManager.
 *
 * Most requests are handled in one turn. A request continues in later turns in four cases. If a thread reads its
 * batches, or if its transaction must be verified, the whole request waits. If a batch needs CPU time or a check (see
 * `Need`), the following batches wait for it. If a log directory is not ready, its batches are skipped and retried
 * after the other batches.
 */
export class ProduceOperation {
  readonly #options: ProduceOptions
  readonly #wallTime: () => number
  readonly #onReusable: (operation: ProduceOperation) => void
  readonly #request = new ProduceRequestReader()
  readonly #pending = new PendingProduce()

  constructor(options: ProduceOptions, wallTime: () => number, onReusable: (operation: ProduceOperation) => void) {
    this.#onReusable = onReusable
    this.#options = options
    this.#wallTime = wallTime
  }

  /** Whether the request continues in later turns. Otherwise this object may begin the next request. */
  get isDeferred(): boolean {
    return this.#pending.findings !== null
  }

  begin(raw: RawRequest): void {
    const request = this.#request
    request.read(raw.buffer, raw.start, raw.end, raw.apiVersion)
    const { acks } = request

    const pending = this.#pending
    pending.reset()
    raw.channel.hasWideRequests = request.partitionCount >= WIDE_PARTITIONS_MIN
    pending.results.throttleMs = raw.channel.throttle?.onProduce(raw.end - raw.start, acks !== ACKS_NONE) ?? 0

    const summarized = this.#summarize(raw)
    if (summarized !== null || raw.channel.produceChain != null) return this.#chain(raw, summarized)
    const next = this.#start(raw)
    if (next !== null) {
      // Later requests of the connection wait until the last batch is appended, so records keep their order.
      return void this.#defer(raw, 'serial', (kept, response) => this.#finish(kept, response, next))
    }

    if (pending.hasErrors) this.#noteRefusals(raw)
    if (acks === ACKS_NONE) this.#respondNothing(raw)
    else if (pending.mustWait) this.#respondLater(raw)
    else this.#respond(raw)
  }

  /**
   * Appends batches until one has to wait. Returns null if all are done. Otherwise returns the position of the next
   * batch, or -1 if the transaction must be verified first.
   */
  #start(raw: RawRequest): number | null {
    const pending = this.#pending
    if (this.#rejectsWhole(raw)) return null
    const nowMs = this.#wallTime()
    if (pending.verification !== null && !this.#beginVerification(raw, nowMs)) return -1
    const allowInternal = isAdminClient(raw)
    let i = 0
    for (; i < this.#request.partitionCount; i++) {
      this.#append(raw, i, nowMs, allowInternal)
      if (pending.need !== null) break
    }
    this.#options.work.end(raw.channel, raw.end - raw.start)
    return pending.need !== null || pending.skipped !== null ? i : null
  }

  /** Offers batches to the ValidationPool. If it takes them, returns a promise that their summaries are stored. */
  #summarize(raw: RawRequest): Promise<void> | null {
    const { validationPool: pool, validationThreadsMax } = this.#options
    // A quota on request time counts the time of the event loop, so its work must stay there.
    if (pool === undefined || raw.channel.throttle?.limitsWork === true) return null
    const { buffer } = raw
    const { partitionCount, partitionIndex, recordsAt, recordsBytes } = this.#request
    let offered: number[] | undefined
    for (let i = 0; i < partitionCount; i++) {
      const code = recordsBytes[i]! < batch.BATCH_HEADER_BYTES ? 0 : batch.compressionCode(buffer, recordsAt[i]!)
      if (code === 0 || !pool.isWanted(raw.end - raw.start, code)) continue
      const topic = this.#topicOf(raw, i)
      const partition = topic?.hosted[partitionIndex[i]!]
      if (partition?.isLeader !== true || this.#checkRequest(raw, i, topic) !== ErrorCode.NONE) continue
      if (keepsCompression(buffer, recordsAt[i]!, partition.appender.policy)) (offered ??= []).push(i)
    }
    if (offered === undefined) return null
    const positions = offered.map(i => recordsAt[i]!)
    const job = pool.summarize(buffer, positions, validationThreadsMax())
    if (job === null) return null
    return job.then(summaries => {
      for (let at = 0; at < summaries.length; at++) this.#pending.findings!.summaries[offered[at]!] = summaries[at]!
    })
  }

  /**
   * Starts the request when it has its summaries and the earlier requests of its connection have been appended. It then
   * meets all checks as if it had just arrived. While a thread has it, the connection reads on for the threads.
   */
  #chain(raw: RawRequest, summarized: Promise<void> | null): void {
    const { channel } = raw
    const earlier = channel.produceChain
    const chain = this.#defer(raw, summarized === null ? 'serial' : 'chained', async (kept, response) => {
      await summarized
      if ((await earlier) === false) {
        response.sendNothing()
        return false
      }
      const next = this.#inTurn(() => {
        const next = this.#start(kept)
        if (next === null) this.#respondDeferred(kept, response)
        return next
      })
      return next === null ? this.#keepsConnection : this.#finish(kept, response, next)
    })
    channel.produceChain = chain
    void chain.then(mayProceed => {
      if (mayProceed && channel.produceChain === chain) channel.produceChain = null
    })
  }

  /** False if the request closes its connection, which is how a producer with acks=0 learns of an error. */
  get #keepsConnection(): boolean {
    return this.#request.acks !== ACKS_NONE || !this.#pending.hasErrors
  }

  /** Keeps the request for `finish`, which takes several turns. Resolves with whether later requests may proceed. */
  async #defer(
    raw: RawRequest,
    order: DeferredOrder,
    finish: (kept: RawRequest, response: Response) => Promise<boolean>,
  ): Promise<boolean> {
    const kept = new KeptRequest(raw)
    const response = raw.channel.responses.defer(order, kept.copiedBytes)
    this.#pending.defer()
    this.#request.read(kept.buffer, kept.start, kept.end, kept.apiVersion)
    try {
      return await finish(kept, response)
    } catch (error) {
      this.#options.logger.error({ err: error }, 'a Produce request that took several turns failed')
      kept.channel.refuse('a Produce request that took several turns failed')
      response.sendNothing()
      return false
    } finally {
      kept.release()
      this.#recycle()
    }
  }

  /** Offers this object for another request. It may stay unused for long, so it must not keep much memory alive. */
  #recycle(): void {
    const request = this.#request
    if (Math.max(request.partitionIndex.length, request.topicAt.length) > REUSED_PARTITIONS_MAX) return
    request.forget()
    this.#pending.reset()
    this.#onReusable(this)
  }

  /** Goes on where `#start` has returned `next`. Resolves with whether later requests may proceed. */
  async #finish(raw: RawRequest, response: Response, next: number): Promise<boolean> {
    const pending = this.#pending
    const request = this.#request
    if (next < 0) await this.#verify(raw)
    let positions = Array.from({ length: request.partitionCount }, (_, i) => i).slice(Math.max(0, next))
    for (;;) {
      await this.#appendAll(raw, positions)
      const { skipped } = pending
      if (skipped === null || !(await this.#waitFor(skipped))) break
      pending.skipped = null
      positions = skipped.positions
      for (const i of positions) {
        const failure = skipped.failures.get(this.#partitionOf(raw, i)!)
        if (failure !== undefined) pending.findings!.errors.set(i, { error: failure, isExplained: false })
      }
    }
    for (const i of pending.skipped?.positions ?? []) pending.fail(i, ErrorCode.REQUEST_TIMED_OUT, -1, null)
    this.#inTurn(() => this.#respondDeferred(raw, response))
    return this.#keepsConnection
  }

  #inTurn<T>(work: () => T): T {
    const { turn } = this.#options
    turn.enter()
    try {
      return work()
    } finally {
      turn.leave()
    }
  }

  /** Verifies the transaction. Waits for the producer state to load, then checks with the coordinator if needed. */
  async #verify(raw: RawRequest): Promise<void> {
    const pending = this.#pending
    const verification = pending.verification!
    for (let cold = pending.skipped; cold !== null; cold = pending.skipped) {
      const isInTime = await this.#waitFor(cold)
      pending.skipped = null
      for (const [partition, error] of cold.failures) verification.reject(partition, produceErrorCodeOf(error))
      for (const partition of isInTime ? [] : [...verification.replicas()]) {
        if (cold.has(partition)) verification.reject(partition, ErrorCode.REQUEST_TIMED_OUT)
      }
      if (this.#beginVerification(raw, this.#options.clock.wallTime())) return
    }
    await verification.complete(this.#options)
  }

  #waitFor(wait: DirectoryWait): Promise<boolean> {
    this.#pending.timeoutAt ??= this.#options.clock.now() + Math.max(DIRECTORY_TIMEOUT_MS_MIN, this.#request.timeoutMs)
    return wait.until(this.#pending.timeoutAt)
  }

  /** Appends the batches at `positions`, waiting for CPU time or checks as needed. Skips logs that are not ready. */
  async #appendAll(raw: RawRequest, positions: readonly number[]): Promise<void> {
    const pending = this.#pending
    const { work } = this.#options
    const allowInternal = isAdminClient(raw)
    let at = 0
    const proceed = (): void => {
      const nowMs = this.#wallTime()
      pending.need = null
      for (; at < positions.length; at++) {
        this.#append(raw, positions[at]!, nowMs, allowInternal)
        if (pending.need !== null) break
      }
      work.end(raw.channel, raw.end - raw.start)
    }
    while (at < positions.length) {
      if (pending.need === 'time') await work.later(raw.channel, raw.end - raw.start, () => this.#inTurn(proceed))
      else {
        if (pending.need !== null) await this.#check(raw, positions[at]!, pending.need)
        this.#inTurn(proceed)
      }
    }
  }

  /** Checks a batch's schema ids or records, and stores the result in the request's `findings`. */
  async #check(raw: RawRequest, i: number, need: Need): Promise<void> {
    const { clock, work, runJob, schemaCheck } = this.#options
    const findings = this.#pending.findings!
    const partition = this.#partitionOf(raw, i)
    if (partition === undefined) return
    const at = this.#request.recordsAt[i]!
    const bytes = raw.buffer.subarray(at, at + batch.sizeInBytes(raw.buffer, at))
    try {
      if (need === 'records') {
        const { policy } = partition.appender
        const context = { ...partition.appender.contextAt(clock.wallTime()) }
        findings.schemas.add(i)
        findings.records.set(i, { policy, checked: await runJob({ kind: 'check', bytes, policy, context }) })
      } else if (this.#needsSchemaCheck(i, partition)) {
        const later: Later = step =>
          work.later(raw.channel, bytes.length, () => {
            work.admit()
            return step()
          })
        await schemaCheck().check(this.#schemaCheckedBatch(raw, i, partition), later)
        findings.schemas.add(i)
      }
    } catch (error) {
      if (!isExpectedError(error)) throw error
      findings.errors.set(i, { error: error as Error, isExplained: need === 'schemas' })
    }
  }

  #needsSchemaCheck(i: number, partition: Partition): boolean {
    return partition.config.schemaValidation != null && this.#pending.findings?.schemas.has(i) !== true
  }

  /** Prepares a batch for the check of its schema ids. Throws InvalidRecordError if its header is invalid. */
  #schemaCheckedBatch({ buffer }: RawRequest, i: number, partition: Partition): SchemaCheckedBatch {
    const position = this.#request.recordsAt[i]!
    validateHeader(buffer, position, partition.appender.policy, {
      topicPartition: partition.name,
      nowMs: 0,
      isFromClient: true,
    })
    return { topic: partition.topic.name, validation: partition.config.schemaValidation!, buffer, position }
  }

  #partitionOf(raw: RawRequest, i: number): Partition | undefined {
    return this.#topicOf(raw, i)?.hosted[this.#request.partitionIndex[i]!]
  }

  /** Runs the checks that apply to the whole request. If one fails, fails all partitions and returns true. */
  #rejectsWhole(raw: RawRequest): boolean {
    const request = this.#request
    let hasTransactional = false
    try {
      for (let i = 0; i < request.partitionCount && !hasTransactional; i++) {
        const at = request.recordsAt[i]!
        const bytes = request.recordsBytes[i]!
        if (bytes > 0 && batch.batchExtentAt(raw.buffer, at, at + bytes) > 0 && raw.buffer[at + 16] === 2) {
          hasTransactional = batch.isTransactional(raw.buffer, at)
        }
      }
    } catch (error) {
      if (!(error instanceof InvalidRecordError)) throw error
      this.#failAll(produceErrorCodeOf(error), error.message)
      return true
    }
    if (!hasTransactional) return false
    const { transactionalIdAt: idAt, transactionalIdBytes: idBytes } = request
    const id = idBytes < 0 ? null : raw.buffer.utf8Slice(idAt, idAt + idBytes)
    const { checks } = this.#options
    if (id !== null && (checks === null || checks.transactionalId.allows(raw.channel.session, id))) {
      return this.#rejectsTransaction(raw, id)
    }
    this.#failAll(ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED, null)
    return true
  }

  /** Starts to verify the transaction. Returns false if that must wait for the coordinator or for producer state. */
  #beginVerification(raw: RawRequest, nowMs: number): boolean {
    const pending = this.#pending
    const verification = pending.verification!
    for (const partition of verification.replicas()) {
      if (this.#turnsAway(raw, partition)) verification.reject(partition, ErrorCode.NOT_LEADER_OR_FOLLOWER)
      const loading = partition.log.prepare()
      if (loading !== null) (pending.skipped ??= new DirectoryWait(this.#options, raw.channel)).add(partition, loading)
    }
    return pending.skipped === null && verification.begin(nowMs)
  }

  /** Prepares the transaction's verification. Returns true if it fails the request for mixing several producers. */
  #rejectsTransaction(raw: RawRequest, transactionalId: string): boolean {
    const request = this.#request
    const { buffer, apiVersion } = raw
    const batches: TransactionalBatch[] = []
    let producer: ProducerIdentity = { producerId: batch.NO_PRODUCER_ID, producerEpoch: batch.NO_PRODUCER_EPOCH }
    for (let i = 0; i < request.partitionCount; i++) {
      const topic = this.#topicOf(raw, i)
      if (this.#checkRequest(raw, i, topic) !== ErrorCode.NONE) continue
      const at = request.recordsAt[i]!
      if (!batch.isTransactional(buffer, at) || !batch.hasProducerId(buffer, at)) continue
      const producerId = batch.producerId(buffer, at)
      const producerEpoch = batch.producerEpoch(buffer, at)
      if (batches.length === 0) producer = { producerId, producerEpoch }
      else if (producerId !== producer.producerId || producerEpoch !== producer.producerEpoch) {
        const text = 'Transactional records contained more than one producer ID'
        this.#failAll(ErrorCode.INVALID_PRODUCER_ID_MAPPING, text)
        return true
      }
      const partition = request.partitionIndex[i]!
      batches.push({ position: i, topic: topic!, partition, baseSequence: batch.baseSequence(buffer, at) })
    }
    this.#pending.verification = new TransactionVerification(transactionalId, producer, apiVersion, batches)
    return false
  }

  #failAll(code: ErrorCode, message: string | null): void {
    const details = message === null ? null : { recordErrors: [], message }
    for (let i = 0; i < this.#request.partitionCount; i++) this.#pending.fail(i, code, -1, details)
  }

  #append(raw: RawRequest, i: number, nowMs: number, allowInternal: boolean): void {
    const pending = this.#pending
    const topic = this.#topicOf(raw, i)
    const verdict = pending.verification?.verdictOf(i)
    const isRejected = verdict !== undefined && verdict.code !== ErrorCode.NONE
    const code = isRejected ? verdict.code : this.#checkPartition(raw, i, topic, allowInternal)
    if (code === ErrorCode.NONE) {
      const partition = topic!.hosted[this.#request.partitionIndex[i]!]!
      if (partition.config.copyWriter == null) this.#appendTo(raw, i, partition, nowMs, verdict?.guard ?? null)
      else this.#refuseCopy(i, partition)
    } else {
      const message = verdict?.message ?? null
      pending.fail(i, code, -1, message === null ? null : { recordErrors: [], message })
      if (code === ErrorCode.NOT_LEADER_OR_FOLLOWER) this.#addLeaderHint(raw, i, topic!)
    }
  }

  /** Tells FirstSequences about the refused batches. Call this before the connection's next request starts. */
  #noteRefusals(raw: RawRequest): void {
    const { partitionCount, partitionIndex, recordsAt, recordsBytes } = this.#request
    for (let i = 0; i < partitionCount; i++) {
      const code = this.#pending.results.errorCode[i]!
      if (code === ErrorCode.NONE || recordsBytes[i]! <= 0) continue
      const topic = this.#topicOf(raw, i)?.name ?? this.#readUnknownTopic(raw, i)
      const records = raw.buffer.subarray(recordsAt[i]!, recordsAt[i]! + recordsBytes[i]!)
      this.#options.firstSequences.noteRefusal(topic, partitionIndex[i]!, records, code)
    }
  }

  /** Returns the name or the id by which the request refers to a topic that this broker does not know. */
  #readUnknownTopic({ buffer, apiVersion }: RawRequest, i: number): string {
    const topic = this.#request.partitionTopic[i]!
    const at = this.#request.topicAt[topic]!
    if (apiVersion >= TOPIC_IDS_FROM) return buffer.toString('base64url', at, at + UUID_BYTES)
    return buffer.toString('latin1', at, at + Math.min(this.#request.topicBytes[topic]!, NAME_BYTES_MAX))
  }

  #refuseCopy(i: number, partition: Partition): void {
    const message = explainReadOnly(partition.topic.name, partition.config.copyWriter!)
    this.#failAppend(i, partition, apiError('POLICY_VIOLATION'))
    this.#pending.results.details[i] = { recordErrors: [], message }
  }

  #topicOf(raw: RawRequest, i: number): HostedTopic | undefined {
    const request = this.#request
    const { topics } = this.#options
    const topic = request.partitionTopic[i]!
    const at = request.topicAt[topic]!
    if (raw.apiVersion >= TOPIC_IDS_FROM) return topics.byIdBytes(raw.buffer, at)
    return topics.byNameBytes(raw.buffer, at, request.topicBytes[topic]!)
  }

  /** Runs the checks that do not need the partition's log. Returns an error code, or NONE if they pass. */
  #checkPartition(raw: RawRequest, i: number, topic: HostedTopic | undefined, allowInternal: boolean): ErrorCode {
    const code = this.#checkRequest(raw, i, topic)
    if (code !== ErrorCode.NONE) return code
    const { acks, partitionIndex } = this.#request
    if (acks !== ACKS_NONE && acks !== ACKS_LEADER && acks !== ACKS_ALL) return ErrorCode.INVALID_REQUIRED_ACKS
    if (topic!.isInternal && !allowInternal) return ErrorCode.INVALID_TOPIC_EXCEPTION
    const index = partitionIndex[i]!
    const partition = topic!.hosted[index]
    if (partition === undefined) return absenceCode(topic!, index)
    if (partition.isOffline) return ErrorCode.KAFKA_STORAGE_ERROR
    return this.#turnsAway(raw, partition) || !partition.isLeader ? ErrorCode.NOT_LEADER_OR_FOLLOWER : ErrorCode.NONE
  }

  #turnsAway({ channel }: RawRequest, { canMove }: Partition): boolean {
    channel.canMove ||= canMove
    if (this.#request.acks === ACKS_NONE) channel.hasAcksNone = true
    if (!canMove || !this.#options.hooks.health.refusesWrite(this.#request.acks === ACKS_ALL)) return false
    channel.isDismissed = true
    return true
  }

  /**
   * Whether the client lacks permission to write to the topic. A denial stays in force for the whole request. Denied
   * batches skip transaction verification, so they must not be appended if the ACLs change while the request waits.
   */
  #isDenied(raw: RawRequest, i: number, topic: HostedTopic | undefined, checks: ProduceChecks): boolean {
    const pending = this.#pending
    const request = this.#request
    const position = request.partitionTopic[i]!
    if (pending.denied?.has(position)) return true
    let name = topic?.name
    if (name === undefined) {
      // Skip unknown topic ids: ACLs need a name. Check an unknown name only at its first partition, as it may be long.
      if (raw.apiVersion >= TOPIC_IDS_FROM || i !== request.topicFirst[position]) return false
      const at = request.topicAt[position]!
      name = raw.buffer.utf8Slice(at, at + request.topicBytes[position]!)
    }
    if (checks.topic.allows(raw.channel.session, name)) return false
    pending.denied = (pending.denied ?? new Set<number>()).add(position)
    return true
  }

  /** The error code for a missing permission, an unknown partition or malformed records, else NONE. */
  #checkRequest(raw: RawRequest, i: number, topic: HostedTopic | undefined): ErrorCode {
    const { partitionIndex, recordsAt, recordsBytes } = this.#request
    const { checks } = this.#options
    if (checks !== null && this.#isDenied(raw, i, topic, checks)) return ErrorCode.TOPIC_AUTHORIZATION_FAILED
    if (topic === undefined) {
      return raw.apiVersion >= TOPIC_IDS_FROM ? ErrorCode.UNKNOWN_TOPIC_ID : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    }
    const index = partitionIndex[i]!
    if (index < 0 || index >= topic.partitionCount) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    const at = recordsAt[i]!
    try {
      checkProduceRecords(raw.buffer, at, at + Math.max(0, recordsBytes[i]!), raw.apiVersion)
    } catch (error) {
      if (!(error instanceof InvalidRecordError)) throw error
      return produceErrorCodeOf(error)
    }
    return ErrorCode.NONE
  }

  #addLeaderHint(raw: RawRequest, i: number, topic: HostedTopic): void {
    if (raw.apiVersion < LEADER_FROM) return
    const index = this.#request.partitionIndex[i]!
    this.#pending.results.hints[i] = this.#options.leaderHint(topic, index, raw.channel.listenerName)
  }

  #appendTo(raw: RawRequest, i: number, partition: Partition, nowMs: number, guard: VerificationGuard | null): void {
    const pending = this.#pending
    const { acks, recordsAt } = this.#request
    const { findings } = pending
    const found = findings?.errors.get(i)
    if (found !== undefined) {
      this.#failAppend(i, partition, found.error)
      if (found.isExplained) pending.results.details[i] ??= { recordErrors: [], message: found.error.message }
      return
    }

    try {
      if (acks === ACKS_NONE) partition.leader!.succession.onAcksNone()
      if (this.#skips(raw, i, partition)) return
      const records = findings?.records.get(i)
      const checked = records !== undefined && records.policy === partition.appender.policy ? records.checked : null
      if (checked === null) pending.need = this.#findNeed(raw, i, partition)
      if (pending.need !== null) return

      findings?.records.delete(i)
      const isAtRisk = acks === ACKS_LEADER && partition.leader!.endangersAcksOne && this.#options.config.checksAcksOne
      const info = partition.appender.appendFromClient(
        raw.buffer,
        recordsAt[i]!,
        nowMs,
        acks === ACKS_ALL || isAtRisk,
        checked,
        guard,
        findings?.summaries[i],
      )

      const end = info.lastOffset + 1
      if (acks !== ACKS_ALL) partition.onAccepted(end)
      partition.topic.traffic.produces++
      pending.results.set(i, ErrorCode.NONE, info.baseOffset, info.logAppendTimeMs, info.logStartOffset)
      pending.partitions[i] = partition
      pending.ends[i] = end
      if (findings !== null) findings.leaders[i] = partition.leader

      if (acks === ACKS_ALL) pending.mustWait ||= !partition.commitsAtOnce && end > partition.highWatermark
      else pending.mustWait ||= !partition.durability.isStored(end)
    } catch (error) {
      if (error instanceof LargeBatchError) pending.need = 'records'
      else this.#failAppend(i, partition, error)
    }
  }

  /** Skips the batch if its log is not ready, if writes are held, or if an earlier one of its partition was skipped. */
  #skips(raw: RawRequest, i: number, partition: Partition): boolean {
    const pending = this.#pending
    if (pending.skipped?.has(partition) !== true) {
      const preparing = partition.leader!.succession.hold ?? this.#prepareAppend(i, partition)
      if (preparing === null) return false
      pending.skipped ??= new DirectoryWait(this.#options, raw.channel)
      pending.skipped.add(partition, preparing)
    }
    pending.skipped!.positions.push(i)
    pending.results.set(i, ErrorCode.REQUEST_TIMED_OUT, -1, -1, -1)
    pending.partitions[i] = null
    return true
  }

  /** Returns a promise if an append must wait for the log's state or for room in the write queue, otherwise null. */
  #prepareAppend(i: number, { log }: Partition): Promise<void> | null {
    if (log.failure !== null) return null
    const hasWaited = this.#pending.timeoutAt !== null
    return log.prepare() ?? this.#options.roomLine.join(log.io, this.#request.recordsBytes[i]!, hasWaited)
  }

  /** Returns what the batch must wait for before its records are validated, or null. Throws InvalidRecordError. */
  #findNeed(raw: RawRequest, i: number, partition: Partition): Need | null {
    const { recordsAt, recordsBytes, partitionCount } = this.#request
    const checksSchemas = this.#needsSchemaCheck(i, partition)
    const isMetered =
      checksSchemas ||
      batch.compressionCode(raw.buffer, recordsAt[i]!) !== 0 ||
      partition.appender.policy.compression !== 'producer' ||
      recordsBytes[i]! >= HEAVY_BYTES ||
      partitionCount >= METERED_PARTITIONS
    if (isMetered && !this.#options.work.admit()) return 'time'
    // If a large request has only small batches, we append them without waiting for the event loop's time budget. We
    // still charge their time to the budget, so that an overloaded broker also serves the other connections.
    if (raw.end - raw.start >= HEAVY_BYTES) this.#options.work.begin()
    if (!checksSchemas) return null
    return this.#options.schemaCheck().acceptsAtOnce(this.#schemaCheckedBatch(raw, i, partition)) ? null : 'schemas'
  }

  /** Records a failed append. The error decides which fields are set, as in Kafka's ReplicaManager.appendToLocalLog. */
  #failAppend(i: number, partition: Partition, error: unknown): void {
    if (!isExpectedError(error)) {
      this.#options.logger.error({ err: error, partition: partition.name }, 'unexpected error while appending records')
    }
    // Until another broker has confirmed our clock, the producer's may be the right one. So let it try again.
    const isDoubtful = produceErrorCodeOf(error) === ErrorCode.INVALID_TIMESTAMP && partition.expiryLagMs === Infinity
    const code = isDoubtful ? ErrorCode.REQUEST_TIMED_OUT : produceErrorCodeOf(error)
    const { traffic } = partition.topic
    traffic.produces++
    // A change of leader does not count as a failure, because the client finds the new leader.
    if (code !== ErrorCode.NOT_LEADER_OR_FOLLOWER) {
      traffic.failedProduces++
      traffic.bytesRejected += this.#request.recordsBytes[i]!
    }
    const details = error instanceof InvalidRecordError && error.recordErrors.length > 0 && !isDoubtful ? error : null
    const isSilent = details === null && WITHOUT_LOG_START.has(code)
    this.#pending.fail(i, code, isSilent ? -1 : partition.log.logStartOffset, details)
  }

  /** With acks=0 there is no response. After an error the connection is closed, so that the producer notices it. */
  #respondNothing(raw: RawRequest): void {
    const pending = this.#pending
    if (pending.hasErrors) {
      const code = pending.results.errorCode.find((each, i) => i < pending.results.count && each !== ErrorCode.NONE)
      raw.channel.refuse(`records sent with acks=0 were rejected with error ${code}`)
    }
    this.#note(raw, null)
  }

  /** Registers the results whose records are not written yet, so that a failed write can correct the response. */
  #note(raw: RawRequest, target: Buffer | null): void {
    const pending = this.#pending
    const { appends } = this.#options
    const { results } = pending
    for (let i = 0; i < results.count; i++) {
      const partition = pending.partitions[i]!
      if (partition === null || pending.ends[i]! <= partition.log.logEndOffset) continue
      const errorAt = target === null ? 0 : results.errorAt[i]!
      appends.note(partition, pending.ends[i]!, target, errorAt, raw.apiVersion, raw.channel)
    }
  }

  #respond(raw: RawRequest): void {
    const pending = this.#pending
    const { responses } = raw.channel
    responses.reserve(responseBytesMax(this.#request, pending.results))
    const target = responses.buffer
    const { apiVersion, correlationId, buffer } = raw
    const end = writeResponse(target, responses.at, apiVersion, correlationId, buffer, this.#request, pending.results)
    responses.commit(end)
    this.#note(raw, target)
    const { acknowledgements } = this.#options
    const { count, errorAt } = pending.results
    for (let i = 0; i < count; i++) {
      const partition = pending.partitions[i]!
      if (partition === null || !partition.dependsOnLeadership(pending.ends[i]!)) continue
      acknowledgements.add(partition, pending.ends[i]!, raw.channel, target, errorAt[i]!, this.#request.timeoutMs)
    }
  }

  /** Responds to a request whose appends took several event loop turns. */
  #respondDeferred(raw: RawRequest, response: Response): void {
    const pending = this.#pending
    const { results } = pending
    for (let i = 0; i < results.count; i++) {
      const partition = pending.partitions[i]!
      if (partition === null) continue
      // The write at the end of an earlier turn failed.
      if (partition.log.failure !== null) pending.fail(i, ErrorCode.KAFKA_STORAGE_ERROR, -1, null)
      // This broker was a follower in the meantime, so other records may have these offsets now.
      else if (partition.leader !== pending.findings!.leaders[i])
        pending.fail(i, lostLeadershipCode(this.#request.acks === ACKS_ALL), -1, null)
    }
    if (pending.hasErrors) this.#noteRefusals(raw)
    response.allowNext?.()
    if (this.#request.acks === ACKS_NONE) {
      this.#respondNothing(raw)
      response.sendNothing()
    } else this.#respondLater(raw, response)
  }

  #respondLater(raw: RawRequest, response = raw.channel.responses.defer('free', 0)): void {
    const pending = this.#pending
    const { clock } = this.#options
    const request = this.#request
    const { results } = pending
    const { apiVersion, correlationId, buffer } = raw
    const target = Buffer.allocUnsafe(responseBytesMax(request, results))
    const end = writeResponse(target, 0, apiVersion, correlationId, buffer, request, results)
    const deadline = pending.timeoutAt ?? clock.now() + Math.max(this.#timeoutMsMin(), request.timeoutMs)
    const frame = target.subarray(0, end)
    const delayed = new DelayedProduce(this.#options, raw.channel, response, frame, deadline, request.timeoutMs)
    for (let i = 0; i < results.count; i++) {
      const partition = pending.partitions[i]!
      if (partition !== null) delayed.add(partition, pending.ends[i]!, results.errorAt[i]!, request.acks === ACKS_ALL)
    }
    this.#note(raw, target)
    delayed.start()
  }

  /** The lower bound for the request's timeout. It is 0 unless the response waits only for queued disk writes. */
  #timeoutMsMin(): Millis {
    if (this.#request.timeoutMs >= DIRECTORY_TIMEOUT_MS_MIN) return 0
    const needsAll = this.#request.acks === ACKS_ALL
    const waitsForQueue = (partition: Partition | null): boolean =>
      partition === null || (partition.log.io.mode !== 'inline' && (!needsAll || partition.isr.length === 1))
    const { partitions, results } = this.#pending
    return partitions.slice(0, results.count).every(waitsForQueue) ? DIRECTORY_TIMEOUT_MS_MIN : 0
  }
}

/** Error codes for which the response omits the log start offset. */
const WITHOUT_LOG_START: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.MESSAGE_TOO_LARGE,
  ErrorCode.RECORD_LIST_TOO_LARGE,
  ErrorCode.CORRUPT_MESSAGE,
  ErrorCode.KAFKA_STORAGE_ERROR,
  ErrorCode.UNKNOWN_TOPIC_ID,
])

function isAdminClient(raw: RawRequest): boolean {
  const { clientIdBytes, clientIdAt, buffer } = raw
  return (
    clientIdBytes === ADMIN_CLIENT.length &&
    buffer.compare(ADMIN_CLIENT, 0, clientIdBytes, clientIdAt, clientIdAt + clientIdBytes) === 0
  )
}
