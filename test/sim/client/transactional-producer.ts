import { ErrorCode, errorName } from '#protocol/errors.js'
import { AddOffsetsToTxn } from '#protocol/messages/add-offsets-to-txn.js'
import { AddPartitionsToTxn } from '#protocol/messages/add-partitions-to-txn.js'
import { EndTxn } from '#protocol/messages/end-txn.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { Produce } from '#protocol/messages/produce.js'
import { TxnOffsetCommit } from '#protocol/messages/txn-offset-commit.js'
import { buildBatch } from '#protocol/records/build.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { PeerError } from '#src/peers/peer.js'
import type { Millis } from '#src/runtime/ports.js'
import type { FencingChecker } from '../checkers/fencing.js'
import { type History, type SentRecord, Violation } from '../checkers/history.js'
import type { TransactionEvent } from '../checkers/transactions.js'
import type { Address, ClusterClient } from './cluster-client.js'
import { isPassing, unexpected } from './errors.js'
import type { Membership } from './membership.js'

const TRANSACTION_KEY = 1
const PRODUCE_TIMEOUT_MS = 10_000
/** A client gives up when a request has failed for this time, ms. */
const GIVE_UP_MS: Millis = 60_000

/** The transaction cannot be committed. The producer must abort it and can then continue. */
export class MustAbort extends Error {}
/** The producer cannot continue: a newer one has the same transactional id, or the transaction timed out. */
export class Fenced extends Error {}
/** The client stops here, without any further request. */
export class Crash extends Error {}

/** The producer has an old epoch, or the coordinator does not know it any more. */
const FENCING = new Set<number>([
  ErrorCode.PRODUCER_FENCED,
  ErrorCode.INVALID_PRODUCER_EPOCH,
  ErrorCode.INVALID_PRODUCER_ID_MAPPING,
  ErrorCode.INVALID_TXN_STATE,
])

/** Errors after which clients abort their transaction. */
const ABORTING = new Set<number>([
  ErrorCode.TRANSACTION_ABORTABLE,
  ErrorCode.UNKNOWN_PRODUCER_ID,
  ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.ILLEGAL_GENERATION,
])

/** What these clients need of a run. The chaos test provides it too. */
export interface ProcessorWorld {
  readonly transactions: { readonly isVoid: boolean; add(event: TransactionEvent): void }
  readonly fencing: Pick<FencingChecker, 'started'>
  readonly history: History
  readonly coverage: { count(what: string): void }
  readonly logsDebug: boolean
  /** Apache Kafka fails with UNKNOWN_SERVER_ERROR if a commit arrives while it fences the producer. Ottla must not. */
  readonly isKafka?: boolean
  /** Only the simulator knows this; see checkers/coordinators.ts. */
  isReplacedCoordinator?(host: string, group: string): boolean
  note(who: string, text: string): void
  /** A new client on the machine `host`. */
  client(name: string, host: string): ClusterClient
}

export interface TransactionalOptions {
  readonly transactionalId: string
  /** 2: the coordinator bumps the epoch with each transaction and adds partitions when records arrive (KIP-890). */
  readonly transactionVersion: number
  readonly timeoutMs: Millis
  /** One in this many requests is the last one of the client; Infinity for none. */
  readonly crashOneIn: number
}

/** A producer with a transactional id. It sends one request at a time. */
export class TransactionalProducer {
  readonly name: string
  readonly #world: ProcessorWorld
  readonly #client: ClusterClient
  readonly #options: TransactionalOptions
  #coordinator: Address | null = null
  #producerId = -1
  #producerEpoch = -1
  /** The next sequence number by partition. */
  #sequences = new Map<string, number>()
  /** Partitions of the open transaction. */
  #partitions = new Set<string>()
  /** The transaction has reached a coordinator or may have done so. */
  #isStarted = false
  /** A request with records has an unknown result, so only a new epoch makes sure that they do not arrive later. */
  #isInDoubt = false
  #number = 0

  constructor(world: ProcessorWorld, client: ClusterClient, options: TransactionalOptions, name = client.process.name) {
    this.#world = world
    this.#client = client
    this.#options = options
    this.name = name
  }

  get #isSecondVersion(): boolean {
    return this.#options.transactionVersion >= 2
  }

  /** Sends a request, or ends the client before or after it. */
  async #ask<Q extends Fields, R extends Fields>(
    address: Address | number,
    api: Api<Q, R>,
    version: number,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>> {
    const client = this.#client
    const isLast = client.random.below(this.#options.crashOneIn) === 0
    if (isLast && client.random.below(2) === 0) throw new Crash(`before ${api.name}`)
    const answer =
      typeof address === 'number'
        ? client.ask(address, api, version, request)
        : client.askAt(address, api, version, request)
    if (!isLast) return answer
    answer.catch(() => {})
    throw new Crash(`after ${api.name}`)
  }

  /**
   * Repeats a request until its error is not one that clients retry, and returns that error. `send` returns the error
   * code of the response.
   */
  async #persist(what: string, send: () => Promise<number>): Promise<{ code: number; isRetried: boolean }> {
    const client = this.#client
    const deadline = client.clock.now() + GIVE_UP_MS
    for (let isRetried = false; client.clock.now() < deadline; isRetried = true) {
      try {
        const code = await send()
        if (code !== ErrorCode.CONCURRENT_TRANSACTIONS && !isPassing(code)) {
          if (this.#world.logsDebug) this.#world.note(this.name, `${what}: ${errorName(code)}`)
          return { code, isRetried }
        }
        this.#world.coverage.count(`${what} retried after ${errorName(code)}`)
        if (code !== ErrorCode.CONCURRENT_TRANSACTIONS) this.#coordinator = null
      } catch (error) {
        if (!(error instanceof PeerError)) throw error
        this.#coordinator = null
      }
      await client.pause(40)
    }
    throw new Crash(`${what} failed for ${GIVE_UP_MS} ms`)
  }

  async #findCoordinator(): Promise<Address> {
    if (this.#coordinator !== null) return this.#coordinator
    const client = this.#client
    const request = { key: this.#options.transactionalId, keyType: TRANSACTION_KEY }
    const answer = await this.#ask(client.anyBrokerId(), FindCoordinator, 3, request)
    if (answer.errorCode === ErrorCode.NONE) return (this.#coordinator = { host: answer.host, port: answer.port })
    if (!isPassing(answer.errorCode)) throw unexpected('FindCoordinator', answer.errorCode)
    throw new PeerError('no coordinator yet')
  }

  /** Throws for errors that end the transaction or the producer. */
  #mind(what: string, code: number): void {
    if (code === ErrorCode.NONE) return
    this.#world.coverage.count(`${what} failed with ${errorName(code)}`)
    if (FENCING.has(code)) throw new Fenced(`${what}: ${errorName(code)}`)
    if (ABORTING.has(code)) throw new MustAbort(`${what}: ${errorName(code)}`)
    if (code === ErrorCode.UNKNOWN_SERVER_ERROR && this.#world.isKafka) throw new Crash(`${what}: ${errorName(code)}`)
    throw unexpected(`${what} of ${this.name}`, code)
  }

  /**
   * Gets a new epoch, which fences all earlier producers with this id. `continues`: this producer had an error and
   * continues, unless another one has fenced it (KIP-360).
   */
  async initialize(continues = false): Promise<void> {
    const { transactionalId, timeoutMs } = this.#options
    const current = continues ? { producerId: this.#producerId, producerEpoch: this.#producerEpoch } : {}
    const request = { transactionalId, transactionTimeoutMs: timeoutMs, ...current }
    const { code } = await this.#persist('InitProducerId', async () => {
      const version = this.#isSecondVersion ? 5 : 4
      const answer = await this.#ask(await this.#findCoordinator(), InitProducerId, version, request)
      if (answer.errorCode === ErrorCode.NONE) {
        this.#producerId = answer.producerId
        this.#producerEpoch = answer.producerEpoch
      }
      return answer.errorCode
    })
    // Without a current epoch, there is nothing to compare with.
    if (!continues && code !== ErrorCode.NONE) throw unexpected('InitProducerId', code)
    this.#mind('InitProducerId', code)
    this.#sequences.clear()
    this.#isInDoubt = false
    const { fencing, transactions } = this.#world
    const identity = { producerId: this.#producerId, producerEpoch: this.#producerEpoch }
    if (!transactions.isVoid) fencing.started(transactionalId, identity)
  }

  /**
   * Writes records as part of the transaction. `values` go to one partition of a topic. `givenUp` names the transaction
   * if the client aborts it instead of waiting for the response.
   */
  async send(
    topic: string,
    partition: number,
    values: readonly string[],
    givenUp: string | null = null,
  ): Promise<void> {
    const key = `${topic}-${partition}`
    if (!this.#isSecondVersion && !this.#partitions.has(key)) await this.#addPartition(topic, partition)
    this.#partitions.add(key)
    this.#isStarted = true
    const history = this.#world.history.partition(topic, partition)
    const sequence = this.#sequences.get(key) ?? 0
    this.#sequences.set(key, sequence + values.length)
    const records = values.map((value): SentRecord => {
      const number = this.#number++
      const record = { value, writer: this.name, number, isIdempotent: true, isSentOnce: false, isAcknowledged: false }
      history.willSend(record)
      return record
    })
    const timestamp = this.#client.clock.wallTime()
    const bytes = buildBatch({
      producerId: this.#producerId,
      producerEpoch: this.#producerEpoch,
      baseSequence: sequence,
      isTransactional: true,
      records: values.map(value => ({ timestamp, key: null, value: Buffer.from(value) })),
    })
    const request = {
      transactionalId: this.#options.transactionalId,
      acks: -1,
      timeoutMs: PRODUCE_TIMEOUT_MS,
      topicData: [{ name: topic, partitionData: [{ index: partition, records: bytes }] }],
    }
    const version = this.#isSecondVersion ? 12 : this.#client.random.pick([8, 10, 11])
    if (givenUp !== null) {
      const leader = await this.#client.leaderOf(topic, partition, () => false)
      await this.#abortDuring(givenUp, () => this.#client.ask(leader!, Produce, version, request))
    }
    this.#isInDoubt = true
    const { code } = await this.#persist('transactional Produce', async () => {
      const { disasters } = history
      const leader = await this.#client.leaderOf(topic, partition, () => false)
      const { leaderEpoch } = this.#client.place(topic, partition)!
      try {
        const answer = await this.#ask(leader!, Produce, version, request)
        const { errorCode, baseOffset } = answer.responses[0]!.partitionResponses[0]!
        if (errorCode === ErrorCode.NONE) {
          const isFirm = disasters === history.disasters && !history.isOutdated(leaderEpoch)
          records.forEach((record, at) => {
            this.#world.history.acknowledged++
            history.acknowledged(record, baseOffset < 0 ? -1 : baseOffset + at, isFirm, disasters)
          })
        } else if (isPassing(errorCode)) await this.#client.refreshQuietly([topic])
        return errorCode === ErrorCode.DUPLICATE_SEQUENCE_NUMBER ? ErrorCode.NONE : errorCode
      } catch (error) {
        if (error instanceof PeerError) await this.#client.refreshQuietly([topic])
        throw error
      }
    })
    // Clients first try to abort, because the epoch may have been bumped by the coordinator.
    if (FENCING.has(code)) {
      this.#world.coverage.count(`transactional Produce failed with ${errorName(code)}`)
      throw new MustAbort(`Produce: ${errorName(code)}`)
    }
    this.#mind('transactional Produce', code)
    this.#isInDoubt = false
  }

  /**
   * Aborts, while a batch arrives shortly before or after the marker, as after a delivery timeout. Without
   * verification, a late batch begins a transaction that no coordinator ends (KIP-890). Then the client ends: with the
   * old protocol, Kafka too would take a late batch as a part of its next transaction.
   */
  async #abortDuring(transaction: string, produce: () => Promise<unknown>): Promise<never> {
    const { clock, random } = this.#client
    this.#world.coverage.count('transaction aborted while its records were under way')
    const produced = clock
      .sleep(random.pick([0, 0, 5, 100]))
      .then(produce)
      .catch(error => {
        if (!(error instanceof PeerError)) throw error
      })
    await clock.sleep(random.below(10))
    await this.end(transaction, false).finally(() => produced)
    throw new Crash('after it gave up a batch')
  }

  get #identity() {
    const { transactionalId } = this.#options
    return { transactionalId, producerId: this.#producerId, producerEpoch: this.#producerEpoch }
  }

  async #addPartition(topic: string, partition: number): Promise<void> {
    const { transactionalId, producerId, producerEpoch } = this.#identity
    const version = this.#client.random.pick([0, 3])
    const { code } = await this.#persist('AddPartitionsToTxn', async () => {
      const answer = await this.#ask(await this.#findCoordinator(), AddPartitionsToTxn, version, {
        v3AndBelowTransactionalId: transactionalId,
        v3AndBelowProducerId: producerId,
        v3AndBelowProducerEpoch: producerEpoch,
        v3AndBelowTopics: [{ name: topic, partitions: [partition] }],
      })
      return answer.resultsByTopicV3AndBelow[0]!.resultsByPartition[0]!.partitionErrorCode
    })
    this.#mind('AddPartitionsToTxn', code)
  }

  /** Commits positions of a group in the input topic as part of the transaction. */
  async commitOffsets(membership: Membership, topic: string, offsets: ReadonlyMap<number, number>): Promise<void> {
    const { group } = membership
    const identity = this.#identity
    if (!this.#isSecondVersion) {
      const { code } = await this.#persist('AddOffsetsToTxn', async () => {
        const request = { ...identity, groupId: group }
        return (await this.#ask(await this.#findCoordinator(), AddOffsetsToTxn, 3, request)).errorCode
      })
      this.#mind('AddOffsetsToTxn', code)
    }
    this.#isStarted = true
    const version = this.#isSecondVersion ? 5 : this.#client.random.pick([3, 4])
    const partitions = [...offsets].map(([partitionIndex, committedOffset]) => {
      return { partitionIndex, committedOffset, committedMetadata: null }
    })
    const { code } = await this.#persist('TxnOffsetCommit', async () => {
      if (!membership.isCoordinatorKnown && !(await membership.findCoordinator())) throw new PeerError('no coordinator')
      const { generation, memberId } = membership
      try {
        const answer = await this.#ask(membership.coordinator, TxnOffsetCommit, version, {
          ...identity,
          groupId: group,
          generationIdOrMemberEpoch: generation,
          memberId,
          topics: [{ name: topic, partitions }],
        })
        const codes = answer.topics[0]!.partitions.map(({ errorCode }) => errorCode)
        const code = codes.find(each => each !== ErrorCode.NONE) ?? ErrorCode.NONE
        if (isPassing(code)) membership.forgetCoordinator()
        return code
      } catch (error) {
        if (error instanceof PeerError) membership.forgetCoordinator()
        throw error
      }
    })
    this.#mind('TxnOffsetCommit', code)
  }

  /** Commits or aborts the transaction. Throws Fenced if the producer cannot continue. */
  async end(transaction: string, isCommit: boolean): Promise<void> {
    const { transactions } = this.#world
    if (isCommit) transactions.add({ e: 'committing', t: transaction })
    if (this.#isStarted) {
      const { code, isRetried } = await this.#persist('EndTxn', () => this.#end(isCommit))
      // The request failed, and there was no earlier one that may have succeeded.
      if (code !== ErrorCode.NONE && !isRetried) transactions.add({ e: 'transactionAborted', t: transaction })
      this.#mind(isCommit ? 'EndTxn to commit' : 'EndTxn to abort', code)
    }
    transactions.add({ e: isCommit ? 'transactionCommitted' : 'transactionAborted', t: transaction })
    this.#partitions.clear()
    this.#isStarted = false
    if (!this.#isSecondVersion && this.#isInDoubt) await this.initialize(true)
    this.#isInDoubt = false
  }

  async #end(committed: boolean): Promise<number> {
    const identity = this.#identity
    const version = this.#isSecondVersion ? 5 : this.#client.random.pick([1, 3, 4])
    const answer = await this.#ask(await this.#findCoordinator(), EndTxn, version, { ...identity, committed })
    if (answer.errorCode === ErrorCode.NONE && this.#isSecondVersion) {
      const { producerId, producerEpoch } = answer
      if (producerId === identity.producerId && producerEpoch <= identity.producerEpoch) {
        const text = `EndTxn of ${this.name} returned epoch ${producerEpoch} after ${identity.producerEpoch}`
        throw new Violation(`fenced producers write nothing: ${text}`)
      }
      this.#producerId = producerId
      this.#producerEpoch = producerEpoch
      this.#sequences.clear()
    }
    return answer.errorCode
  }
}
