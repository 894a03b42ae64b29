import { producerId as producerIdAt } from '#protocol/records/batch.js'
import {
  type AppendContext,
  type AppendPolicy,
  type CheckedRecords,
  newValidatedBatch,
  type RecordSummary,
  type ValidatedBatch,
  validateBatch,
} from '#protocol/records/validate.js'
import type { AppendInfo, AppendOptions } from '#storage/log/log-types.js'
import type { VerificationGuard } from '#storage/producers/verification-guards.js'
import { REMOTE_METADATA_TOPIC } from '../../config/tiering/tiering-settings.js'
import { expectNewOffsets } from '../invariants.js'
import { apiError } from '../replication-error.js'
import { ConditionalAppends, isConditional } from './conditional-append.js'
import type { Partition, PartitionHost } from './partition.js'
import { buildAppendPolicy } from './partition-config.js'

/** The producer of a transactional batch. */
export interface ProducerToVerify {
  readonly producerId: number
  readonly producerEpoch: number
  /** The first sequence of the batch. Offset commits have none. */
  readonly baseSequence?: number
  /** The client uses transaction version 2 (Produce 12+, TxnOffsetCommit 5+). */
  readonly addsPartition?: boolean
}

/**
 * The size limit for coordinator batches that are exempt from `max.message.bytes`. It must stay below 256 MiB, the
 * largest batch that recovery, the log cleaner and followers accept.
 */
const COORDINATOR_BATCH_BYTES_MAX = 128 * 1024 * 1024

/** A reusable validation result. All partitions can share it, because validating and appending is synchronous. */
const validated: ValidatedBatch = newValidatedBatch()

/** Validates the batches of clients and coordinators, and appends them to the log of a partition's leader. */
export class LeaderAppender {
  /** The validation rules of the topic. Each change of the topic's options replaces this object. */
  policy: AppendPolicy
  /** True while the partition has a write scheduled for the end of the turn. */
  isGathered = false
  readonly #partition: Partition
  readonly #host: PartitionHost
  /** `#context` and `#options` are reused for each batch, so that an append does not allocate them. */
  readonly #context: { topicPartition: string; nowMs: number; machineAheadMs: number; isFromClient: boolean }
  readonly #options: {
    readonly origin: AppendOptions['origin']
    readonly verification: { readonly transactionVerification: boolean }
    leaderEpoch: number
    nowMs: number
    guard: VerificationGuard | null
    isInternal: boolean
  }
  #conditional: ConditionalAppends | null = null

  constructor(partition: Partition, host: PartitionHost) {
    this.policy = buildAppendPolicy(partition.config)
    this.#partition = partition
    this.#host = host
    this.#context = { topicPartition: partition.name, nowMs: 0, machineAheadMs: 0, isFromClient: true }
    this.#options = {
      origin: 'client',
      verification: host.verification,
      leaderEpoch: -1,
      nowMs: 0,
      guard: null,
      isInternal: false,
    }
  }

  /** Returns the context in which a client's batch is validated. The next call reuses the object. */
  contextAt(nowMs: number): AppendContext {
    this.#context.nowMs = nowMs
    this.#context.machineAheadMs = this.#host.machineAheadMs ?? 0
    return this.#context
  }

  /**
   * Starts transaction verification (KIP-890). Call this before appending any transactional batch:
   *
   * ```
   * const guard = appender.beginVerification(producer, nowMs)
   * if (guard !== null) await verifier.verify(...)              // append only if the result is NONE
   * appender.appendFromCoordinator(batch, nowMs, 0, guard)
   * ```
   *
   * Returns null if there is nothing to verify: the transaction is already open in this partition, or verification is
   * disabled. A marker or a truncation makes the guard invalid, and then the append throws INVALID_TXN_STATE. After a
   * new leader epoch it throws NOT_LEADER_OR_FOLLOWER, so that the client tries again. Throws ApiError or LogError
   * (INVALID_PRODUCER_EPOCH).
   */
  beginVerification(producer: ProducerToVerify, nowMs: number): VerificationGuard | null {
    this.#partition.requireLeader(-1)
    const { producerId, producerEpoch, baseSequence = -1, addsPartition = false } = producer
    if (!addsPartition && !this.#host.verification.transactionVerification) return null
    const { leaderEpoch } = this.#partition
    return this.#partition.log.beginVerification({
      producerId,
      producerEpoch,
      baseSequence,
      addsPartition,
      leaderEpoch,
      nowMs,
    })
  }

  /**
   * Rejects a transaction verification from an earlier leader epoch. The transaction may have ended since then without
   * this log showing it, because its marker can be lost in a leader change.
   */
  #requireCurrent(guard: VerificationGuard): void {
    if (guard.leaderEpoch !== this.#partition.leaderEpoch) throw apiError('NOT_LEADER_OR_FOLLOWER')
  }

  /**
   * Validates the batch at `start` and stages it for the write at the end of the event loop turn. If this throws
   * ApiError, InvalidRecordError or LogError, the log is unchanged. After a LargeBatchError, validate the batch on a
   * worker thread (see jobs.ts), and call this again with the result as `checked`. See `validateBatch` for `summary`.
   */
  appendFromClient(
    buffer: Buffer,
    start: number,
    nowMs: number,
    needsMinIsr: boolean,
    checked: CheckedRecords | null = null,
    guard: VerificationGuard | null = null,
    summary: RecordSummary | null = null,
  ): AppendInfo {
    const leader = this.#partition.leader
    if (leader === null) throw apiError('NOT_LEADER_OR_FOLLOWER')
    if (guard !== null) this.#requireCurrent(guard)
    if (needsMinIsr && leader.isUnderMinInsync) {
      const text =
        `The size of the current ISR ${this.#partition.isr.length} is insufficient to satisfy ` +
        `the min.isr requirement of ${leader.effectiveMinInsyncReplicas} for partition ${this.#partition.name}`
      throw apiError('NOT_ENOUGH_REPLICAS', text)
    }

    validateBatch(buffer, start, this.policy, this.contextAt(nowMs), validated, checked, summary)
    const isOfRegistry = isConditional(producerIdAt(buffer, start))
    if (isOfRegistry) this.#admit(buffer, start)
    const { log, topic, index } = this.#partition
    const { firstSequences } = this.#host
    if (firstSequences.size > 0 && log.beginsProducer(buffer, start)) firstSequences.admit(topic, index, buffer, start)

    const options = this.#options
    options.leaderEpoch = this.#partition.leaderEpoch
    options.nowMs = nowMs
    options.guard = guard
    options.isInternal = isOfRegistry || topic.isInternal || topic.name === REMOTE_METADATA_TOPIC
    const from = validated.position
    const info = this.#partition.logWithEpoch.appendGathered(
      validated.buffer as Buffer,
      from,
      from + validated.sizeInBytes,
      options,
    )

    if (!info.isDuplicate) {
      this.#onAppended(info)
      if (!this.isGathered) this.#host.markGathered(this.#partition)
    }
    return info
  }

  #admit(buffer: Buffer, start: number): void {
    // Write the gathered batches first, because the log end offset does not include them.
    this.#partition.log.writeGathered()
    this.#conditional ??= new ConditionalAppends()
    this.#conditional.admit(buffer, start, this.#partition.log.logEndOffset, this.#partition.leaderEpoch)
  }

  /**
   * Appends a local coordinator's batch or a transaction marker. Markers need `transactionVersion`, and transactional
   * records need the `guard` from `beginVerification`. Throws the same errors as `appendFromClient`.
   */
  appendFromCoordinator(
    batch: Buffer,
    nowMs: number,
    transactionVersion = 0,
    guard: VerificationGuard | null = null,
    isUnlimited = false,
  ): AppendInfo {
    this.#partition.requireLeader(-1)
    if (guard !== null) this.#requireCurrent(guard)
    if (this.#partition.leader!.isUnderMinInsync) throw apiError('NOT_ENOUGH_REPLICAS')
    const { leaderEpoch } = this.#partition
    const { verification } = this.#host
    const options: AppendOptions = {
      leaderEpoch,
      nowMs,
      origin: 'coordinator',
      isUnlimited: isUnlimited && batch.length <= COORDINATOR_BATCH_BYTES_MAX,
      transactionVersion,
      guard,
      verification,
    }
    const info = this.#partition.logWithEpoch.append(batch, 0, batch.length, options)
    this.#onAppended(info)
    this.#partition.durability.store()
    return info
  }

  /** Appends batches of a copy, which already have their offsets and this leader's epoch. Throws LogError. */
  appendCopied(batches: Buffer, recordCount: number, nowMs: number): void {
    const { leaderEpoch, logWithEpoch: log, durability } = this.#partition
    this.#onAppended(log.append(batches, 0, batches.length, { leaderEpoch, nowMs, origin: 'replication' }), recordCount)
    durability.store()
  }

  #onAppended(info: AppendInfo, recordCount = info.lastOffset - info.baseOffset + 1): void {
    const { topic, durability, name, highWatermark } = this.#partition
    expectNewOffsets(name, info.baseOffset, highWatermark)
    topic.traffic.recordsIn += recordCount
    topic.traffic.bytesIn += info.byteCount
    durability.onAppended(info)
    this.#host.hooks.health.onAppended(this.#partition)
  }

  /** Writes the staged batches to the log. A failure takes the log directory offline and throws LogError. */
  write(): void {
    this.#partition.log.writeGathered()
    this.#partition.durability.store()
  }
}
