import { ErrorCode, errorName } from '#protocol/errors.js'
import { AddPartitionsToTxn, type AddPartitionsToTxnResponse } from '#protocol/messages/add-partitions-to-txn.js'
import { groupBy } from '../../base/lists.js'
import type { BrokerClients } from '../../peers/broker-clients.js'
import { type Parkable, ParkingPlace } from '../../runtime/parked.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'
import type { TopicPartitions } from './marker-order.js'
import type { ProducerIdentity, TransactionCoordinator } from './transaction-coordinator.js'

export interface VerifiedPartition {
  readonly topic: string
  readonly partition: number
}

/** Lets a partition leader ask the transaction coordinator whether a partition is part of a transaction (KIP-890). */
export interface PartitionVerifier {
  /**
   * Resolves with an error code for each of `partitions`: NONE if it is part of the open transaction. With `adds`, the
   * coordinator first adds the partitions (transaction version 2). Never rejects.
   *
   * For clients that predate KIP-890, the caller must translate the codes with `errorForOldClients`.
   */
  verify(
    transactionalId: string,
    producer: ProducerIdentity,
    partitions: readonly VerifiedPartition[],
    adds: boolean,
  ): Promise<readonly ErrorCode[]>
}

/** Replaces TRANSACTION_ABORTABLE, which clients with Produce 0-10 or TxnOffsetCommit 0-3 do not know. */
export function errorForOldClients(code: ErrorCode): ErrorCode {
  return code === ErrorCode.TRANSACTION_ABORTABLE ? ErrorCode.INVALID_TXN_STATE : code
}

export interface PartitionVerifierOptions {
  /** The coordinator of this broker. */
  readonly coordinator: Pick<TransactionCoordinator, 'partitionOf' | 'addPartitions' | 'verifyPartitions'>
  readonly nodeId: number
  /** The live leader of a partition of `__transaction_state`; -1 if there is none. */
  readonly leaderOf: (coordinatorPartition: number) => number
  readonly clients: Pick<BrokerClients, 'call'>
  readonly clock: Clock
  readonly logger: Logger
  /** `request.timeout.ms` */
  readonly timeoutMs: Millis
}

/** The maximum number of verifications that may wait for a coordinator's response. */
const WAITING_MAX = 100_000
/** How many transactions go into one request. */
const TRANSACTIONS_MAX = 1000

const ADD_PARTITIONS_FOR_BROKERS = 4
const TRANSACTION_VERSION = 2

export function createPartitionVerifier(options: PartitionVerifierOptions): PartitionVerifier {
  return new Verifier(options)
}

/**
 * Sends one request at a time to each transaction coordinator. Verifications that arrive while a request is in flight
 * are batched into the next request.
 */
class Verifier implements PartitionVerifier {
  readonly #options: PartitionVerifierOptions
  readonly #parking: ParkingPlace
  /** The verifications that wait while a request to their coordinator is in flight, in the order of arrival. */
  readonly #queues = new Map<number, Call[]>()

  constructor(options: PartitionVerifierOptions) {
    this.#options = options
    this.#parking = new ParkingPlace(options.clock, WAITING_MAX)
  }

  verify(
    transactionalId: string,
    producer: ProducerIdentity,
    partitions: readonly VerifiedPartition[],
    adds: boolean,
  ): Promise<readonly ErrorCode[]> {
    const { coordinator, leaderOf, clock, timeoutMs, nodeId } = this.#options
    const leader = leaderOf(coordinator.partitionOf(transactionalId))
    return new Promise(resolve => {
      const deadline = clock.now() + timeoutMs
      const call = new Call({ transactionalId, producer, partitions, adds }, deadline, this.#parking, resolve)
      if (leader === -1) call.settleAll(ErrorCode.COORDINATOR_NOT_AVAILABLE)
      else if (!this.#parking.park(call)) call.settleAll(ErrorCode.NETWORK_EXCEPTION)
      else if (leader === nodeId) this.#askHere(call)
      else this.#enqueue(leader, call)
    })
  }

  async #askHere(call: Call): Promise<void> {
    const { coordinator, logger } = this.#options
    const { transactionalId, producer, adds } = call.asked
    const { producerId, producerEpoch } = producer
    const request = { transactionalId, producerId, producerEpoch, topics: call.topics }
    try {
      if (adds) {
        call.settleAll(await coordinator.addPartitions({ ...request, transactionVersion: TRANSACTION_VERSION }))
        return
      }
      const codes = new Map<string, ErrorCode>()
      for (const { name, partitions } of await coordinator.verifyPartitions(request)) {
        for (const { partitionIndex, errorCode } of partitions) codes.set(partitionKey(name, partitionIndex), errorCode)
      }
      call.settle(codes)
    } catch (error) {
      logger.error({ err: error, transactionalId }, 'verifying a transaction failed')
      call.settleAll(ErrorCode.UNKNOWN_SERVER_ERROR)
    }
  }

  #enqueue(leader: number, call: Call): void {
    const queue = this.#queues.get(leader)
    if (queue !== undefined) queue.push(call)
    else void this.#askRemote(leader, [call])
  }

  /** Sends the queued verifications to the coordinator on another broker, one request at a time. */
  async #askRemote(leader: number, queue: Call[]): Promise<void> {
    this.#queues.set(leader, queue)
    for (let calls = takeCalls(queue); calls.size > 0; calls = takeCalls(queue)) await this.#ask(leader, calls)
    this.#queues.delete(leader)
  }

  async #ask(leader: number, calls: ReadonlyMap<string, Call>): Promise<void> {
    const { clients, logger } = this.#options
    const transactions = Array.from(calls.values(), ({ asked, topics }) => ({
      transactionalId: asked.transactionalId,
      producerId: asked.producer.producerId,
      producerEpoch: asked.producer.producerEpoch,
      verifyOnly: !asked.adds,
      topics,
    }))
    const settleAll = (code: ErrorCode): void => {
      for (const call of calls.values()) call.settleAll(code)
    }
    try {
      const request = { transactions }
      const response = await clients.call(leader, AddPartitionsToTxn, ADD_PARTITIONS_FOR_BROKERS, request)
      if (response.errorCode === ErrorCode.NONE) settleEach(calls, response)
      else {
        logger.warn({ coordinator: leader, error: errorName(response.errorCode) }, 'cannot verify transactions')
        // An authorization error concerns this broker, not the producer, so report INVALID_TXN_STATE to the producer.
        const isRefused = response.errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED
        settleAll(isRefused ? ErrorCode.INVALID_TXN_STATE : (response.errorCode as ErrorCode))
      }
    } catch (error) {
      // Brokers before Kafka 3.6 cannot verify transactions. As in Kafka, the verification then counts as passed.
      const isTooOld = (error as Error).name === 'UnsupportedVersionError'
      logger.warn({ coordinator: leader, reason: (error as Error).message }, 'cannot verify transactions')
      settleAll(isTooOld ? ErrorCode.NONE : ErrorCode.NETWORK_EXCEPTION)
      // Let the producers in the queue retry too. Their coordinator may have moved, and this one may stay unreachable.
      if (!isTooOld) for (const call of this.#queues.get(leader)!) call.settleAll(ErrorCode.NETWORK_EXCEPTION)
    }
  }
}

/** Dequeues the verifications for the next request: at most one per transactional id. The rest stay queued. */
function takeCalls(queue: Call[]): Map<string, Call> {
  const taken = new Map<string, Call>()
  for (const call of queue.splice(0)) {
    if (call.isOver) continue
    const { transactionalId } = call.asked
    if (taken.size < TRANSACTIONS_MAX && !taken.has(transactionalId)) taken.set(transactionalId, call)
    else queue.push(call)
  }
  return taken
}

function settleEach(calls: ReadonlyMap<string, Call>, { resultsByTransaction }: AddPartitionsToTxnResponse): void {
  for (const { transactionalId, topicResults } of resultsByTransaction ?? []) {
    const codes = new Map<string, ErrorCode>()
    for (const { name, resultsByPartition } of topicResults) {
      for (const { partitionIndex, partitionErrorCode } of resultsByPartition) {
        codes.set(partitionKey(name, partitionIndex), partitionErrorCode as ErrorCode)
      }
    }
    calls.get(transactionalId)?.settle(codes)
  }
  // Fail any call that the response did not answer, with an error that makes the producer retry.
  for (const call of calls.values()) call.settleAll(ErrorCode.NETWORK_EXCEPTION)
}

interface Verification {
  readonly transactionalId: string
  readonly producer: ProducerIdentity
  readonly partitions: readonly VerifiedPartition[]
  readonly adds: boolean
}

/** A pending call of `verify`. It ends with the response or the timeout, whichever comes first. */
class Call implements Parkable {
  readonly asked: Verification
  readonly deadline: Millis
  parkedAt = -1
  isOver = false
  readonly #parking: ParkingPlace
  readonly #resolve: (codes: readonly ErrorCode[]) => void

  constructor(
    asked: Verification,
    deadline: Millis,
    parking: ParkingPlace,
    resolve: (codes: readonly ErrorCode[]) => void,
  ) {
    this.asked = asked
    this.deadline = deadline
    this.#parking = parking
    this.#resolve = resolve
  }

  get topics(): readonly TopicPartitions[] {
    const byName = groupBy(this.asked.partitions, ({ topic }) => topic)
    return Array.from(byName, ([name, asked]) => ({ name, partitions: asked.map(({ partition }) => partition) }))
  }

  onDeadline(): void {
    this.settleAll(ErrorCode.NETWORK_EXCEPTION)
  }

  settleAll(code: ErrorCode): void {
    const result = errorForLeader(code)
    this.#finish(() => result)
  }

  /** Resolves the call with each partition's error code. A partition missing from `codes` gets a retriable error. */
  settle(codes: ReadonlyMap<string, ErrorCode>): void {
    this.#finish(({ topic, partition }) =>
      errorForLeader(codes.get(partitionKey(topic, partition)) ?? ErrorCode.NETWORK_EXCEPTION),
    )
  }

  #finish(codeOf: (partition: VerifiedPartition) => ErrorCode): void {
    if (this.isOver) return
    this.isOver = true
    this.#parking.leave(this)
    this.#resolve(this.asked.partitions.map(codeOf))
  }
}

/** Replaces PRODUCER_FENCED by INVALID_PRODUCER_EPOCH, which producers expect from a partition leader. */
function errorForLeader(code: ErrorCode): ErrorCode {
  return code === ErrorCode.PRODUCER_FENCED ? ErrorCode.INVALID_PRODUCER_EPOCH : code
}

function partitionKey(topic: string, partition: number): string {
  return `${topic}-${partition}`
}
