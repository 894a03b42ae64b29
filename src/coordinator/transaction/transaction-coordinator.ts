import { ErrorCode, isRetriable } from '#protocol/errors.js'
import { partitionOf } from '../../base/java-order.js'
import { inSlices } from '../../base/slices.js'
import { TRANSACTION_TOPIC } from '../../controller/internal-topics.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'
import { codeOf, coordinatorError } from '../coordinator-error.js'
import type { ShardLog } from '../shard-log.js'
import { ShardRuntime } from '../shard-runtime.js'
import type { StateBudget } from '../state-budget.js'
import { compileIdPattern, type IdPattern } from './id-pattern.js'
import type { MarkerSender, TopicPartitions } from './marker-order.js'
import { verifiedTopics } from './producer-commands.js'
import { decodeTransactionRecord, type TransactionRecord } from './records.js'
import { notDescribed } from './transaction-admin.js'
import type {
  EndCommand,
  IdentityResponse,
  InitializeCommand,
  TransactionCommand,
  TransactionResponse,
  TransactionResponses,
  VerifiedTopic,
  VerifyCommand,
} from './transaction-commands.js'
import { TransactionFinisher } from './transaction-finisher.js'
import { TransactionMachine } from './transaction-machine.js'
import { NO_TIMEOUT_MS, type TransactionConfig } from './transaction-turn.js'
import { TRANSACTION_STATES } from './transitions.js'

export interface ProducerIdentity {
  readonly producerId: number
  readonly producerEpoch: number
}

/** The fields that identify the producer in every transactional request. */
export interface TransactionRequest extends ProducerIdentity {
  readonly transactionalId: string
}

export interface InitRequest {
  readonly transactionalId: string
  readonly transactionTimeoutMs: number
  readonly enable2Pc: boolean
  readonly keepPreparedTransaction: boolean
  /** Waits for the end of the previous transaction, instead of returning CONCURRENT_TRANSACTIONS at once. */
  readonly waitsForPrevious?: boolean
  /** The producer's current id and epoch, sent when it recovers from an error. */
  readonly expected: ProducerIdentity | null
}

/** The id and epoch that the producer uses from now on. Both are -1 after an error. */
export interface IdentityResult extends ProducerIdentity {
  readonly errorCode: ErrorCode
}

export interface TransactionSummary extends ProducerIdentity {
  readonly transactionalId: string
  readonly errorCode: ErrorCode
  readonly transactionState: string
  readonly transactionTimeoutMs: number
  readonly transactionStartTimeMs: number
  readonly topics: readonly TopicPartitions[]
}

export interface ListedTransaction {
  readonly transactionalId: string
  readonly producerId: number
  readonly transactionState: string
}

export interface ListFilters {
  readonly states: readonly string[]
  readonly producerIds: readonly number[]
  /** Lists only transactions that have been running for longer than this. -1 lists all. */
  readonly durationMs: number
  /** A regular expression in RE2 syntax; null or empty for all. */
  readonly transactionalIdPattern: string | null
}

export interface ListResult {
  readonly errorCode: ErrorCode
  readonly unknownStateFilters: readonly string[]
  readonly transactions: readonly ListedTransaction[]
}

export interface AddRequest extends TransactionRequest {
  readonly topics: readonly TopicPartitions[]
  /** The transaction version of the client, derived from the version of its request. */
  readonly transactionVersion: number
  /** Whether this is one of several transactions in a request. If so, CONCURRENT_TRANSACTIONS is returned at once. */
  readonly isBatched?: boolean
}

/** The services of a handler that calls only these methods of the coordinator. */
export interface TransactionServices<Method extends keyof TransactionCoordinator> {
  readonly transactions: Pick<TransactionCoordinator, Method>
}

export interface TransactionCoordinatorOptions {
  readonly config: TransactionConfig
  /** The number of partitions that `__transaction_state` has or will have. */
  readonly partitionCount: () => number
  /** The finalized level of the feature `transaction.version`. */
  readonly transactionVersion: () => number
  /** Returns an unused producer id. Rejects with ApiError if there is none at the moment. */
  readonly nextProducerId: () => Promise<number>
  readonly markers: MarkerSender
  /** Whether this broker may have lost a partition of `__transaction_state` without knowing it. */
  readonly mayBeReplaced?: (partition: number) => boolean
  /** How long a response may wait for the shard's earlier writes to be committed. */
  readonly commitTimeoutMs: Millis
  /** `transaction.state.log.load.buffer.size`. */
  readonly loadBytesMax: number
  /** The memory budget, which is shared with groups. At the limit, new transactional ids and partitions are refused. */
  readonly budget: StateBudget
  readonly clock: Clock
  readonly logger: Logger
}

/** The most requests that may wait in one partition of `__transaction_state`. */
const TICKETS_MAX = 100_000
/** How long ListTransactions matches ids against a pattern before it yields to the event loop. */
const SLICE_MS: Millis = 5
/**
 * How long AddPartitionsToTxn waits for the previous transaction's markers. Kafka instead returns
 * CONCURRENT_TRANSACTIONS at once. We avoid that error because clients back off for up to 300 ms, and because kafkajs
 * may write duplicates if only some of its requests fail.
 */
const PREVIOUS_MS_MAX: Millis = 1000
/**
 * Before transaction version 2, a producer adds partitions on its own connection, so a longer wait holds up nobody
 * else. The end of a transaction takes several syncs in a row, which exceed a second on a slow disk.
 */
const PRODUCER_PREVIOUS_MS_MAX: Millis = 3000
/** The state names that a ListTransactions filter may use. The last two occur only in Kafka's coordinator. */
const STATES_OF_KAFKA = new Set<string>([...TRANSACTION_STATES, 'Dead', 'PrepareEpochFence'])

const NO_IDENTITY = { producerId: -1, producerEpoch: -1 } as const

/**
 * Coordinates the transactional ids in the `__transaction_state` partitions that this broker leads. The methods report
 * protocol errors as error codes instead of rejecting.
 * The coordinator serves nothing until the broker calls `lead` for a partition.
 */
export class TransactionCoordinator {
  readonly #options: TransactionCoordinatorOptions
  readonly #runtime: ShardRuntime<TransactionCommand, TransactionResponse, TransactionRecord>
  /** Each `__transaction_state` partition led here has a finisher, which sends markers and aborts on timeout. */
  readonly #finishers = new Map<number, TransactionFinisher>()

  constructor(options: TransactionCoordinatorOptions) {
    this.#options = options
    const { config, transactionVersion, budget, commitTimeoutMs, loadBytesMax, clock, logger } = options
    const kind = {
      topic: TRANSACTION_TOPIC,
      createMachine: (partition: number, log: ShardLog) =>
        new TransactionMachine({ config, partition, log, transactionVersion, account: budget.open() }),
      decode: decodeTransactionRecord,
      commitTimeoutMs,
      loadBytesMax,
      compression: 'none',
      ticketsMax: TICKETS_MAX,
    } as const
    this.#runtime = new ShardRuntime(kind, clock, logger)
  }

  /** The partition of `__transaction_state` for a transactional id. */
  partitionOf(transactionalId: string): number {
    return partitionOf(transactionalId, this.#options.partitionCount())
  }

  /** Gives a transactional producer its id and epoch, and fences earlier producers with the same transactional id. */
  async initProducerId(request: InitRequest): Promise<IdentityResult> {
    const { transactionalId, transactionTimeoutMs, enable2Pc, keepPreparedTransaction, expected } = request
    const { isTwoPhaseCommitEnabled, timeoutMsMax } = this.#options.config
    const refused = (errorCode: ErrorCode) => ({ errorCode, ...NO_IDENTITY })
    if (transactionalId === '') return refused(ErrorCode.INVALID_REQUEST)
    if (enable2Pc && !isTwoPhaseCommitEnabled) return refused(ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
    if (keepPreparedTransaction) return refused(ErrorCode.UNSUPPORTED_VERSION)
    if (!enable2Pc && (transactionTimeoutMs <= 0 || transactionTimeoutMs > timeoutMsMax)) {
      return refused(ErrorCode.INVALID_TRANSACTION_TIMEOUT)
    }
    const timeoutMs = enable2Pc ? NO_TIMEOUT_MS : transactionTimeoutMs
    const command = { type: 'initialize', transactionalId, timeoutMs, expected, newProducerId: null } as const
    const result = await this.#identify(command)
    if (result.errorCode !== ErrorCode.CONCURRENT_TRANSACTIONS || request.waitsForPrevious !== true) return result
    const finisher = this.#finishers.get(this.partitionOf(transactionalId))
    return (await finisher?.waitFor(transactionalId, PREVIOUS_MS_MAX)) === true ? this.#identify(command) : result
  }

  /** Adds partitions to a transaction. Waits briefly if the previous transaction's markers are still being written. */
  async addPartitions(request: AddRequest): Promise<ErrorCode> {
    const { transactionalId, isBatched = false } = request
    if (transactionalId === '') return ErrorCode.INVALID_REQUEST
    const failed = (errorCode: ErrorCode) => ({ errorCode })
    const partition = this.partitionOf(transactionalId)
    const add = async () => (await this.#submit(partition, { ...request, type: 'add' }, failed)).errorCode
    const errorCode = await add()
    if (errorCode !== ErrorCode.CONCURRENT_TRANSACTIONS || isBatched) return errorCode
    const waitMs = request.transactionVersion < 2 ? PRODUCER_PREVIOUS_MS_MAX : PREVIOUS_MS_MAX
    const isFinished = await this.#finishers.get(partition)?.waitFor(transactionalId, waitMs)
    return isFinished === true ? add() : errorCode
  }

  /** The error code of each partition: NONE if it is part of the open transaction. */
  async verifyPartitions(request: Omit<VerifyCommand, 'type'>): Promise<readonly VerifiedTopic[]> {
    const failed = (errorCode: ErrorCode) => verifiedTopics(request.topics, () => errorCode)
    if (request.transactionalId === '') return failed(ErrorCode.INVALID_REQUEST)
    return this.#submit(this.partitionOf(request.transactionalId), { ...request, type: 'verify' }, failed)
  }

  /** Commits or aborts a transaction. Resolves once that decision is durable, before the markers are written. */
  async end(request: Omit<EndCommand, 'type' | 'newProducerId'>): Promise<IdentityResult> {
    if (request.transactionalId === '') return { errorCode: ErrorCode.INVALID_REQUEST, ...NO_IDENTITY }
    return this.#identify({ ...request, type: 'end', newProducerId: null })
  }

  async describe(transactionalIds: readonly string[]): Promise<readonly TransactionSummary[]> {
    return Promise.all(
      transactionalIds.map(async transactionalId => {
        const failed = (errorCode: ErrorCode) => notDescribed(transactionalId, errorCode)
        if (transactionalId === '') return failed(ErrorCode.INVALID_REQUEST)
        return this.#submit(this.partitionOf(transactionalId), { type: 'describe', transactionalId }, failed)
      }),
    )
  }

  async list(filters: ListFilters): Promise<ListResult> {
    const failed = (errorCode: ErrorCode) => ({ errorCode, unknownStateFilters: [], transactions: [] })
    const shards = this.#runtime.states()
    if ([...shards.values()].includes('loading')) return failed(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
    const pattern = filters.transactionalIdPattern ?? ''
    const matches = pattern === '' ? () => true : await compileIdPattern(pattern)
    if (matches === null) return failed(ErrorCode.INVALID_REGULAR_EXPRESSION)
    const states = new Set(filters.states)
    const command = {
      type: 'list',
      states: states.size === 0 ? null : states,
      producerIds: new Set(filters.producerIds),
      durationMs: filters.durationMs,
    } as const
    const partitions = [...shards.keys()].sort((a, b) => a - b)
    // Skip partitions that fail. They have usually moved to another broker, which lists their transactions.
    const listed = await Promise.all(partitions.map(partition => this.#submit(partition, command, () => [])))
    return {
      errorCode: ErrorCode.NONE,
      unknownStateFilters: [...states].filter(state => !STATES_OF_KAFKA.has(state)),
      transactions: await this.#matching(listed.flat(), matches),
    }
  }

  /** Loads and serves a partition of `__transaction_state` after this broker has become its leader. */
  lead(partition: number, log: ShardLog): void {
    this.#runtime.lead(partition, log)
    const finisher = this.#finishers.get(partition)
    if (finisher !== undefined) {
      finisher.hurry()
      return
    }
    const { config, markers, nextProducerId, clock, logger } = this.#options
    const parts = {
      submit: (command: TransactionCommand) => this.#runtime.submitWhenLoaded(partition, command),
      intervalMs: () => config.timeoutCheckIntervalMs,
    }
    this.#finishers.set(partition, new TransactionFinisher({ ...parts, markers, nextProducerId, clock, logger }))
  }

  resign(partition: number): void {
    this.#finishers.get(partition)?.close()
    this.#finishers.delete(partition)
    this.#runtime.resign(partition)
    this.#options.markers.forget(partition)
  }

  /** Aborts transactions that have timed out, before the next regular check. Waits for their markers. */
  async abortTimedOut(): Promise<void> {
    await Promise.all([...this.#finishers.values()].map(finisher => finisher.sweepNow(this.#options.commitTimeoutMs)))
  }

  close(): void {
    for (const partition of [...this.#finishers.keys()]) this.resign(partition)
  }

  /** Runs InitProducerId or EndTxn, allocating a producer id on demand. Starts the markers of an ended transaction. */
  async #identify(command: InitializeCommand | EndCommand): Promise<IdentityResult> {
    const failed = (errorCode: ErrorCode) => ({ errorCode, ...NO_IDENTITY, decision: null })
    const partition = this.partitionOf(command.transactionalId)
    let response: IdentityResponse | null = await this.#submit(partition, command, failed)
    while (response === null) {
      try {
        const newProducerId = await this.#options.nextProducerId()
        response = await this.#submit(partition, { ...command, newProducerId }, failed)
      } catch (error) {
        response = failed(coordinatorError(codeOf(error)))
      }
    }
    const { errorCode, producerId, producerEpoch, decision } = response
    if (decision !== null) this.#finishers.get(partition)?.finish(decision)
    return { errorCode, producerId, producerEpoch }
  }

  /** Submits a command to a shard. If that fails, `failed` creates the response with the error code. */
  async #submit<Type extends TransactionCommand['type'], Failure>(
    partition: number,
    command: TransactionCommand & { readonly type: Type },
    failed: (code: ErrorCode) => Failure,
  ): Promise<TransactionResponses[Type] | Failure> {
    try {
      const response = await this.#runtime.submit(partition, command)
      // The transaction may have gone on at a new coordinator, and a refusal from our outdated state would end it.
      const isDoubtful = refusesProducer(command, response) && this.#options.mayBeReplaced?.(partition) === true
      return isDoubtful ? failed(ErrorCode.COORDINATOR_NOT_AVAILABLE) : (response as TransactionResponses[Type])
    } catch (error) {
      this.#finishers.get(partition)?.hurry()
      return failed(coordinatorError(codeOf(error)))
    }
  }

  async #matching(
    transactions: readonly ListedTransaction[],
    matches: IdPattern,
  ): Promise<readonly ListedTransaction[]> {
    const matching: ListedTransaction[] = []
    function* work(): Generator<void, void> {
      for (const transaction of transactions) {
        if (matches(transaction.transactionalId)) matching.push(transaction)
        yield
      }
    }
    await inSlices(work(), { clock: this.#options.clock, sliceMs: SLICE_MS, isOver: () => false })
    return matching
  }
}

/** Whether the response gives a producer an error that it does not retry. */
function refusesProducer({ type }: TransactionCommand, response: TransactionResponse): boolean {
  const isFinal = ({ errorCode }: { readonly errorCode: ErrorCode }) =>
    errorCode !== ErrorCode.NONE && !isRetriable(errorCode)
  if (type === 'verify')
    return (response as TransactionResponses['verify']).some(({ partitions }) => partitions.some(isFinal))
  const isOfProducer = type === 'initialize' || type === 'add' || type === 'end'
  return isOfProducer && response !== null && isFinal(response as TransactionResponses['add'])
}
