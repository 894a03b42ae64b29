import { ErrorCode, errorName } from '#protocol/errors.js'
import type { VerificationGuard } from '#storage/producers/verification-guards.js'
import { errorForOldClients, type PartitionVerifier } from '../../coordinator/transaction/partition-verifier.js'
import type { ProducerIdentity } from '../../coordinator/transaction/transaction-coordinator.js'
import type { Clock, Millis } from '../../runtime/ports.js'
import type { Partition } from '../partition/partition.js'
import { absenceCode, type HostedTopic } from '../partition/topic-index.js'
import { produceErrorCodeOf } from '../replication-error.js'

const ABORTABLE_FROM = 11
const ADDS_PARTITIONS_FROM = 12

/** Whether the batch of a partition may be appended. */
export interface VerificationResult {
  /** An error for the producer, or NONE. */
  readonly code: ErrorCode
  readonly message: string | null
  /** The token that the append requires as proof of verification; null if the batch is rejected. */
  readonly guard: VerificationGuard | null
}

export interface TransactionalBatch {
  /** The position of the partition in the request. */
  readonly position: number
  readonly topic: HostedTopic
  readonly partition: number
  readonly baseSequence: number
}

/** `add.partitions.to.txn.retry.backoff.ms` and `add.partitions.to.txn.retry.backoff.max.ms`. */
export interface VerificationRetry {
  readonly verificationRetryMs: Millis
  readonly verificationRetryMsMax: Millis
}

export interface CoordinatorAccess {
  readonly verifier: PartitionVerifier
  readonly clock: Clock
  readonly retry: VerificationRetry
}

/**
 * Verifies that a Produce request's partitions belong to the producer's open transaction (KIP-890). Without this check,
 * a late batch could start a transaction that nobody ends. From Produce v12 on, the leader also adds the partitions to
 * the transaction. See `maybeSendPartitionsToTransactionCoordinator` in Kafka's ReplicaManager.
 */
export class TransactionVerification {
  readonly #transactionalId: string
  readonly #producer: ProducerIdentity
  readonly #apiVersion: number
  readonly #batches: readonly TransactionalBatch[]
  /** The result for each batch, by its position in the request. */
  readonly #verdicts = new Map<number, VerificationResult>()
  /** The batches that need verification by the transaction coordinator. */
  #asked: TransactionalBatch[] = []
  readonly #unavailable = new Map<Partition, ErrorCode>()

  constructor(
    transactionalId: string,
    producer: ProducerIdentity,
    apiVersion: number,
    batches: readonly TransactionalBatch[],
  ) {
    this.#transactionalId = transactionalId
    this.#producer = producer
    this.#apiVersion = apiVersion
    this.#batches = batches
  }

  /**
   * The verdict for a batch. It is undefined if the batch has no transaction, or if its transaction is already open in
   * the partition.
   */
  verdictOf(position: number): VerificationResult | undefined {
    return this.#verdicts.get(position)
  }

  /** Fails a partition's batches without verification. Used when the producer state is not available. */
  reject(partition: Partition, code: ErrorCode): void {
    this.#unavailable.set(partition, code)
  }

  /** Yields the local replicas that the batches are for. `begin` needs their producer state. */
  *replicas(): Generator<Partition, void, void> {
    for (const { topic, partition } of this.#batches) {
      const replica = topic.hosted[partition]
      if (replica?.isLeader === true && !replica.isOffline && !this.#unavailable.has(replica)) yield replica
    }
  }

  /** Verifies the batches locally. Returns false if the coordinator must be asked too; call `complete` then. */
  begin(nowMs: number): boolean {
    this.#verdicts.clear()
    this.#asked = []
    for (const batch of this.#batches) this.#begin(batch, nowMs)
    return this.#asked.length === 0
  }

  #begin(batch: TransactionalBatch, nowMs: number): void {
    const { position, topic, partition, baseSequence } = batch
    const replica = topic.hosted[partition]
    if (replica === undefined || this.#unavailable.has(replica)) {
      const code = replica === undefined ? absenceCode(topic, partition) : this.#unavailable.get(replica)!
      this.#verdicts.set(position, rejected(code))
      return
    }
    try {
      const { producerId, producerEpoch } = this.#producer
      const producer = { producerId, producerEpoch, baseSequence, addsPartition: this.#addsPartitions }
      const guard = replica.appender.beginVerification(producer, nowMs)
      if (guard === null) return
      this.#verdicts.set(position, { code: ErrorCode.NONE, message: null, guard })
      this.#asked.push(batch)
    } catch (error) {
      this.#verdicts.set(position, rejected(produceErrorCodeOf(error)))
    }
  }

  get #addsPartitions(): boolean {
    return this.#apiVersion >= ADDS_PARTITIONS_FROM
  }

  /**
   * Asks the coordinator to verify the partitions. If the producer's previous transaction is still completing, retries
   * for a short time, which is faster than having the producer resend its records.
   */
  async complete({ verifier, clock, retry }: CoordinatorAccess): Promise<void> {
    const until = clock.now() + retry.verificationRetryMsMax
    for (;;) {
      const isBusy = await this.#ask(verifier)
      if (!isBusy || !this.#addsPartitions || clock.now() >= until) return
      await new Promise<void>(resolve => clock.at(clock.now() + retry.verificationRetryMs, resolve))
      if (this.begin(clock.wallTime())) return
    }
  }

  /** Asks the coordinator once. Returns true if the producer's previous transaction is still completing. */
  async #ask(verifier: PartitionVerifier): Promise<boolean> {
    const partitions = this.#asked.map(({ topic, partition }) => ({ topic: topic.name, partition }))
    const codes = await verifier.verify(this.#transactionalId, this.#producer, partitions, this.#addsPartitions)
    this.#asked.forEach(({ position }, index) => {
      const code = codes[index]!
      if (code !== ErrorCode.NONE) this.#verdicts.set(position, this.#rejectedBy(code))
    })
    return codes.includes(ErrorCode.CONCURRENT_TRANSACTIONS)
  }

  /**
   * Translates a coordinator error for the producer. Older clients do not retry coordinator errors, so those are mapped
   * to a retriable error.
   */
  #rejectedBy(error: ErrorCode): VerificationResult {
    const code = this.#apiVersion >= ABORTABLE_FROM ? error : errorForOldClients(error)
    if (code === ErrorCode.INVALID_TXN_STATE) return rejected(code, 'Partition was not added to the transaction')
    if (!UNRETRIED_ERRORS.has(code) || (code === ErrorCode.CONCURRENT_TRANSACTIONS && this.#addsPartitions))
      return rejected(code)
    const text = 'Unable to verify the partition has been added to the transaction. Underlying error: '
    return rejected(ErrorCode.NOT_ENOUGH_REPLICAS, text + errorName(code))
  }
}

/** Temporary coordinator errors that some producers would not retry. They get NOT_ENOUGH_REPLICAS instead. */
const UNRETRIED_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.NETWORK_EXCEPTION,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.CONCURRENT_TRANSACTIONS,
])

function rejected(code: ErrorCode, message: string | null = null): VerificationResult {
  return { code, message, guard: null }
}

/** The verifier for a broker without a transaction coordinator. It rejects all transactional batches. */
export const NO_TRANSACTIONS: PartitionVerifier = {
  verify: (_transactionalId, _producer, partitions) =>
    Promise.resolve(partitions.map(() => ErrorCode.INVALID_TXN_STATE)),
}
