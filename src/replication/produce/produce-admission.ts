import { ErrorCode } from '#protocol/errors.js'
import * as batch from '#protocol/records/batch.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { checkProduceRecords } from '#protocol/records/validate.js'
import type { ProducerIdentity } from '../../coordinator/transaction/transaction-coordinator.js'
import type { RawRequest } from '../../request/raw-handler.js'
import type { Clock } from '../../runtime/ports.js'
import type { Hooks } from '../hooks.js'
import type { FirstSequences } from '../partition/first-sequences.js'
import type { Partition } from '../partition/partition.js'
import { noteRefusal } from '../partition/recent-refusals.js'
import { absenceCode, type HostedTopic, NAME_BYTES_MAX, type TopicIndex, UUID_BYTES } from '../partition/topic-index.js'
import type { ProduceChecks } from '../permission-checks.js'
import { produceErrorCodeOf } from '../replication-error.js'
import type { PendingProduce } from './pending-produce.js'
import { ACKS_ALL, ACKS_LEADER, ACKS_NONE, type ProduceRequestReader, TOPIC_IDS_FROM } from './produce-request.js'
import { type TransactionalBatch, TransactionVerification } from './transaction-verification.js'

export interface AdmissionParts {
  readonly clock: Clock
  readonly topics: TopicIndex
  readonly checks: ProduceChecks | null
  readonly hooks: Hooks
  readonly firstSequences: FirstSequences
}

/**
 * Decides which batches of a Produce request may go to their logs. Error codes and their order follow Kafka's
 * KafkaApis.handleProduceRequest and ReplicaManager.
 */
export class ProduceAdmission {
  readonly #options: AdmissionParts
  readonly #request: ProduceRequestReader
  readonly #pending: PendingProduce

  constructor(options: AdmissionParts, request: ProduceRequestReader, pending: PendingProduce) {
    this.#options = options
    this.#request = request
    this.#pending = pending
  }

  /** Runs the checks that apply to the whole request. If one fails, fails all partitions and returns true. */
  rejectsWhole(raw: RawRequest): boolean {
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

  /** Prepares the transaction's verification. Returns true if it fails the request for mixing several producers. */
  #rejectsTransaction(raw: RawRequest, transactionalId: string): boolean {
    const request = this.#request
    const { buffer, apiVersion } = raw
    const batches: TransactionalBatch[] = []
    let producer: ProducerIdentity = { producerId: batch.NO_PRODUCER_ID, producerEpoch: batch.NO_PRODUCER_EPOCH }
    for (let i = 0; i < request.partitionCount; i++) {
      const topic = this.topicOf(raw, i)
      if (this.checkRequest(raw, i, topic) !== ErrorCode.NONE) continue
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

  topicOf(raw: RawRequest, i: number): HostedTopic | undefined {
    const request = this.#request
    const { topics } = this.#options
    const topic = request.partitionTopic[i]!
    const at = request.topicAt[topic]!
    if (raw.apiVersion >= TOPIC_IDS_FROM) return topics.byIdBytes(raw.buffer, at)
    return topics.byNameBytes(raw.buffer, at, request.topicBytes[topic]!)
  }

  /** Runs the checks that do not need the partition's log. Returns an error code, or NONE if they pass. */
  checkPartition(raw: RawRequest, i: number, topic: HostedTopic | undefined, allowInternal: boolean): ErrorCode {
    const code = this.checkRequest(raw, i, topic)
    if (code !== ErrorCode.NONE) return code
    const { acks, partitionIndex } = this.#request
    if (acks !== ACKS_NONE && acks !== ACKS_LEADER && acks !== ACKS_ALL) return ErrorCode.INVALID_REQUIRED_ACKS
    if (topic!.isInternal && !allowInternal) return ErrorCode.INVALID_TOPIC_EXCEPTION
    const index = partitionIndex[i]!
    const partition = topic!.hosted[index]
    if (partition === undefined) return absenceCode(topic!, index)
    if (partition.isOffline) return ErrorCode.KAFKA_STORAGE_ERROR
    return this.turnsAway(raw, partition) || !partition.isLeader ? ErrorCode.NOT_LEADER_OR_FOLLOWER : ErrorCode.NONE
  }

  turnsAway({ channel }: RawRequest, { canMove }: Partition): boolean {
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
  checkRequest(raw: RawRequest, i: number, topic: HostedTopic | undefined): ErrorCode {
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

  /** Notes refused batches for the doctor and FirstSequences. Call this before the connection's next request starts. */
  noteRefusals(raw: RawRequest): void {
    const { partitionCount, partitionIndex, recordsAt, recordsBytes } = this.#request
    for (let i = 0; i < partitionCount; i++) {
      const code = this.#pending.results.errorCode[i]!
      if (code === ErrorCode.NONE || recordsBytes[i]! <= 0) continue
      const hosted = this.topicOf(raw, i)
      if (hosted !== undefined)
        noteRefusal(hosted, true, code, raw.channel.session.principal, this.#options.clock.now())
      const topic = hosted?.name ?? this.#readUnknownTopic(raw, i)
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
}
