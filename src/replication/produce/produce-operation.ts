import { ErrorCode } from '#protocol/errors.js'
import * as batch from '#protocol/records/batch.js'
import { InvalidRecordError, LargeBatchError } from '#protocol/records/error.js'
import type { RunBatchJob } from '#protocol/records/jobs.js'
import { keepsCompression, validateHeader } from '#protocol/records/validate.js'
import type { VerificationGuard } from '#storage/producers/verification-guards.js'
import { explainReadOnly } from '../../config/copy-writer.js'
import type { PartitionVerifier } from '../../coordinator/transaction/partition-verifier.js'
import type { DeferredOrder, RawRequest, Response } from '../../request/raw-handler.js'
import type { OnceLog } from '../../runtime/once-log.js'
import type { Logger, ValidationPool } from '../../runtime/ports.js'
import type { Turn } from '../../runtime/turn.js'
import { HEAVY_BYTES, type WorkBudget } from '../../runtime/work-budget.js'
import type { LeaderHint } from '../partition/leader-hint.js'
import type { Partition } from '../partition/partition.js'
import type { HostedTopic } from '../partition/topic-index.js'
import { apiError, isExpectedError, produceErrorCodeOf } from '../replication-error.js'
import { lostLeadershipCode } from './delayed-produce.js'
import { DIRECTORY_TIMEOUT_MS_MIN, DirectoryWait, prepareAppend } from './directory-wait.js'
import { KeptRequest } from './kept-request.js'
import { type Need, PendingProduce } from './pending-produce.js'
import { type AdmissionParts, ProduceAdmission } from './produce-admission.js'
import { ACKS_ALL, ACKS_LEADER, ACKS_NONE, ProduceRequestReader } from './produce-request.js'
import { ProduceResponder, type ResponderParts } from './produce-responder.js'
import { LEADER_FROM } from './produce-response.js'
import type { RoomLine } from './room-line.js'
import type { Later, SchemaCheck, SchemaCheckedBatch } from './schema-check.js'
import type { VerificationRetry } from './transaction-verification.js'

/** The only client that may write to internal topics. */
const ADMIN_CLIENT = Buffer.from('__admin_client')

/**
 * If a request has at least this many partitions, its appends count as costly, because each may need a slow segment
 * roll. An append is also costly if, for example, its batch is compressed or has at least HEAVY_BYTES. We measure the
 * time of costly appends, and charge it to the event loop's time budget. Cheap appends are not worth measuring.
 */
const METERED_PARTITIONS = 256

/**
 * The batches of a larger request are written one by one, so that they wait when the write queue is full. At the end of
 * the turn, the queue would copy all of them.
 */
const GATHERED_BYTES_MAX = 4 * 1024 * 1024

/** The arrays of an operation never shrink. If they have grown beyond this length, it is not kept as a spare. */
const REUSED_PARTITIONS_MAX = 1024

/** A request with at least this many partitions makes its connection use a large read buffer. */
const WIDE_PARTITIONS_MIN = 16

export interface ProduceOptions extends AdmissionParts, ResponderParts {
  readonly turn: Turn
  readonly logger: Logger
  /** For invalid batches whose error code does not tell the producer what is wrong. */
  readonly refusals: OnceLog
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
  readonly schemaCheck: () => SchemaCheck
}

/**
 * A Produce request in progress: reads it in place, and gathers the batches that ProduceAdmission lets through. Then
 * ProduceResponder writes the response, which is sent at the end of the turn.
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
  readonly #admission: ProduceAdmission
  readonly #responder: ProduceResponder

  constructor(options: ProduceOptions, wallTime: () => number, onReusable: (operation: ProduceOperation) => void) {
    this.#onReusable = onReusable
    this.#options = options
    this.#wallTime = wallTime
    this.#admission = new ProduceAdmission(options, this.#request, this.#pending)
    this.#responder = new ProduceResponder(options, this.#request, this.#pending)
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

    if (pending.hasErrors) this.#admission.noteRefusals(raw)
    if (acks === ACKS_NONE) this.#responder.respondNothing(raw)
    else if (pending.mustWait) this.#responder.respondLater(raw)
    else this.#responder.respond(raw)
  }

  /**
   * Appends batches until one has to wait. Returns null if all are done. Otherwise returns the position of the next
   * batch, or -1 if the transaction must be verified first.
   */
  #start(raw: RawRequest): number | null {
    const pending = this.#pending
    if (this.#admission.rejectsWhole(raw)) return null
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
      const topic = this.#admission.topicOf(raw, i)
      const partition = topic?.hosted[partitionIndex[i]!]
      if (partition?.isLeader !== true || this.#admission.checkRequest(raw, i, topic) !== ErrorCode.NONE) continue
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
    return this.#admission.topicOf(raw, i)?.hosted[this.#request.partitionIndex[i]!]
  }

  /** Starts to verify the transaction. Returns false if that must wait for the coordinator or for producer state. */
  #beginVerification(raw: RawRequest, nowMs: number): boolean {
    const pending = this.#pending
    const verification = pending.verification!
    for (const partition of verification.replicas()) {
      if (this.#admission.turnsAway(raw, partition)) verification.reject(partition, ErrorCode.NOT_LEADER_OR_FOLLOWER)
      const loading = partition.log.prepare()
      if (loading !== null) (pending.skipped ??= new DirectoryWait(this.#options, raw.channel)).add(partition, loading)
    }
    return pending.skipped === null && verification.begin(nowMs)
  }

  #append(raw: RawRequest, i: number, nowMs: number, allowInternal: boolean): void {
    const pending = this.#pending
    const topic = this.#admission.topicOf(raw, i)
    const verdict = pending.verification?.verdictOf(i)
    const isRejected = verdict !== undefined && verdict.code !== ErrorCode.NONE
    const code = isRejected ? verdict.code : this.#admission.checkPartition(raw, i, topic, allowInternal)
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

  #refuseCopy(i: number, partition: Partition): void {
    const message = explainReadOnly(partition.topic.name, partition.config.copyWriter!)
    this.#failAppend(i, partition, apiError('POLICY_VIOLATION'))
    this.#pending.results.details[i] = { recordErrors: [], message }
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
      if (raw.end - raw.start > GATHERED_BYTES_MAX) partition.log.writeGathered()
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
      const hasWaited = pending.timeoutAt !== null
      const preparing =
        partition.leader!.succession.hold ??
        prepareAppend(partition.log, this.#options.roomLine, this.#request.recordsBytes[i]!, hasWaited)
      if (preparing === null) return false
      pending.skipped ??= new DirectoryWait(this.#options, raw.channel)
      pending.skipped.add(partition, preparing)
    }
    pending.skipped!.positions.push(i)
    pending.results.set(i, ErrorCode.REQUEST_TIMED_OUT, -1, -1, -1)
    pending.partitions[i] = null
    return true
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
    } else if (error instanceof InvalidRecordError && error.kind === 'UNKNOWN_SERVER_ERROR') {
      const message = `a producer got UNKNOWN_SERVER_ERROR, because its batch for topic ${partition.topic.name} is invalid`
      this.#options.refusals.warn({ reason: error.message }, message)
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
    if (pending.hasErrors) this.#admission.noteRefusals(raw)
    response.allowNext?.()
    if (this.#request.acks === ACKS_NONE) {
      this.#responder.respondNothing(raw)
      response.sendNothing()
    } else this.#responder.respondLater(raw, response)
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
