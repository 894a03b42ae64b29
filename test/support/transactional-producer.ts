/** A transactional producer without a client library, and a consumer of committed records. */

import { ErrorCode, errorName } from '#protocol/errors.js'
import { AddOffsetsToTxn } from '#protocol/messages/add-offsets-to-txn.js'
import { AddPartitionsToTxn } from '#protocol/messages/add-partitions-to-txn.js'
import { EndTxn } from '#protocol/messages/end-txn.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { Produce } from '#protocol/messages/produce.js'
import { TxnOffsetCommit } from '#protocol/messages/txn-offset-commit.js'
import { buildBatch } from '#protocol/records/build.js'
import { PeerError } from '#src/peers/peer.js'
import { recordsIn } from '../sim/client/reader.js'
import { askAddress } from './cluster-client.js'

/** Errors after which clients repeat a request. */
const RETRIABLE = new Set<number>([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.LEADER_NOT_AVAILABLE,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  ErrorCode.CONCURRENT_TRANSACTIONS,
  ErrorCode.UNSTABLE_OFFSET_COMMIT,
])
/** Long enough for a broker to lose its session on a busy machine. */
const RETRY_MS_MAX = 60_000
/** The first and the longest pause between two attempts, ms. */
const RETRY_PAUSE_MS = 10
const RETRY_PAUSE_MS_MAX = 160
const GROUP = 0
const TRANSACTION = 1

/** A request failed with an error that clients do not retry. */
export class RefusedError extends Error {
  readonly code: number

  constructor(what: string, code: number) {
    super(`${what}: ${errorName(code)}`)
    this.code = code
  }
}

/** The addresses of the brokers that are running, each 'host:port'. */
export type Addresses = () => readonly string[]

/** Repeats a request as clients do, while its error code is retriable or a broker does not respond. */
async function retrying<T>(
  what: string,
  ask: (attempt: number) => Promise<readonly [errorCode: number, result: T]>,
): Promise<T> {
  const deadline = Date.now() + RETRY_MS_MAX
  let pauseMs = RETRY_PAUSE_MS
  for (let attempt = 0; ; attempt++) {
    let problem: string
    try {
      const [code, result] = await ask(attempt)
      if (code === ErrorCode.NONE) return result
      if (!RETRIABLE.has(code)) throw new RefusedError(what, code)
      problem = errorName(code)
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      problem = error.message
    }
    if (Date.now() > deadline) throw new Error(`${what} still fails after ${RETRY_MS_MAX} ms: ${problem}`)
    await new Promise(resolve => setTimeout(resolve, pauseMs))
    pauseMs = Math.min(2 * pauseMs, RETRY_PAUSE_MS_MAX)
  }
}

/** Another broker for each attempt, because one of them may have failed. */
function oneOf(addresses: Addresses, attempt: number): string {
  const running = addresses()
  return running[attempt % running.length]!
}

async function coordinatorOf(addresses: Addresses, keyType: number, key: string): Promise<string> {
  return retrying(`FindCoordinator ${key}`, async attempt => {
    const request = { keyType, coordinatorKeys: [key] }
    const found = await askAddress(oneOf(addresses, attempt), FindCoordinator, request)
    const { errorCode, host, port } = found.coordinators[0]!
    return [errorCode, `${host}:${port}`]
  })
}

async function leaderOf(addresses: Addresses, topic: string, partition: number): Promise<string> {
  return retrying(`leader of ${topic}-${partition}`, async attempt => {
    const { brokers, topics } = await askAddress(oneOf(addresses, attempt), Metadata, {
      topics: [{ name: topic }],
      allowAutoTopicCreation: false,
    })
    const leaderId = topics[0]!.partitions.find(({ partitionIndex }) => partitionIndex === partition)?.leaderId
    const leader = brokers.find(({ nodeId }) => nodeId === leaderId)
    return [leader === undefined ? ErrorCode.LEADER_NOT_AVAILABLE : ErrorCode.NONE, `${leader?.host}:${leader?.port}`]
  })
}

/**
 * A transactional producer. `version`: the transaction.version that it uses, 0 or 2. With version 2, partitions join the
 * transaction when they are written, and each transaction has a new epoch.
 */
export class TransactionalProducer {
  /** The key of all records. A compacted topic needs one. */
  recordKey: Buffer | null = null
  /** How long ago the records claim to have been created. */
  recordAgeMs = 0
  readonly transactionalId: string
  readonly #addresses: Addresses
  readonly #version: 0 | 2
  #producerId = -1
  #producerEpoch = -1
  /** The partitions of the open transaction, with version 0. */
  readonly #added = new Set<string>()
  readonly #sequences = new Map<string, number>()

  constructor(addresses: Addresses, transactionalId: string, version: 0 | 2) {
    this.#addresses = addresses
    this.transactionalId = transactionalId
    this.#version = version
  }

  get identity() {
    return { producerId: this.#producerId, producerEpoch: this.#producerEpoch }
  }

  /** Fences earlier producers with this transactional id, and aborts their transaction. */
  async init(transactionTimeoutMs = 60_000): Promise<void> {
    const { transactionalId } = this
    const next = await this.#ask('InitProducerId', async coordinator => {
      const request = { transactionalId, transactionTimeoutMs }
      const answer = await askAddress(coordinator, InitProducerId, request, 5)
      return [answer.errorCode, answer]
    })
    this.#continueAs(next)
  }

  async send(topic: string, partition: number, values: readonly string[]): Promise<void> {
    const key = `${topic}-${partition}`
    if (this.#version === 0 && !this.#added.has(key)) await this.#addPartition(topic, partition)
    this.#added.add(key)
    await this.sendLate(topic, partition, values)
  }

  /** Writes without telling the coordinator, like a batch that the network has delayed. */
  async sendLate(topic: string, partition: number, values: readonly string[]): Promise<void> {
    const { transactionalId } = this
    const key = `${topic}-${partition}`
    const baseSequence = this.#sequences.get(key) ?? 0
    const timestamp = Date.now() - this.recordAgeMs
    const records = buildBatch({
      records: values.map(value => ({ timestamp, key: this.recordKey, value: Buffer.from(value) })),
      ...this.identity,
      baseSequence,
      isTransactional: true,
    })
    const topicData = [{ name: topic, partitionData: [{ index: partition, records }] }]
    await retrying(`Produce ${key}`, async () => {
      const leader = await leaderOf(this.#addresses, topic, partition)
      const request = { transactionalId, acks: -1, timeoutMs: 5000, topicData }
      const answer = await askAddress(leader, Produce, request, this.#version === 0 ? 11 : 12)
      return [answer.responses[0]!.partitionResponses[0]!.errorCode, null]
    })
    this.#sequences.set(key, baseSequence + values.length)
  }

  async sendOffset(groupId: string, topic: string, partition: number, committedOffset: number): Promise<void> {
    const { transactionalId, identity } = this
    if (this.#version === 0) {
      await this.#ask('AddOffsetsToTxn', async coordinator => {
        const answer = await askAddress(coordinator, AddOffsetsToTxn, { transactionalId, ...identity, groupId })
        return [answer.errorCode, null]
      })
    }
    const partitions = [{ partitionIndex: partition, committedOffset, committedMetadata: '' }]
    await retrying('TxnOffsetCommit', async () => {
      const coordinator = await coordinatorOf(this.#addresses, GROUP, groupId)
      const request = { transactionalId, groupId, ...identity, topics: [{ name: topic, partitions }] }
      const answer = await askAddress(coordinator, TxnOffsetCommit, request, this.#version === 0 ? 4 : 5)
      return [answer.topics[0]!.partitions[0]!.errorCode, null]
    })
  }

  async end(committed: boolean): Promise<void> {
    const { transactionalId, identity } = this
    const next = await this.#ask('EndTxn', async coordinator => {
      const request = { transactionalId, ...identity, committed }
      const answer = await askAddress(coordinator, EndTxn, request, this.#version === 0 ? 4 : 5)
      return [answer.errorCode, answer]
    })
    this.#added.clear()
    if (this.#version === 2) this.#continueAs(next)
  }

  #continueAs({ producerId: id, producerEpoch }: { readonly producerId: number; readonly producerEpoch: number }) {
    this.#producerId = id
    this.#producerEpoch = producerEpoch
    this.#sequences.clear()
  }

  async #addPartition(topic: string, partition: number): Promise<void> {
    await this.#ask('AddPartitionsToTxn', async coordinator => {
      const request = {
        v3AndBelowTransactionalId: this.transactionalId,
        v3AndBelowProducerId: this.#producerId,
        v3AndBelowProducerEpoch: this.#producerEpoch,
        v3AndBelowTopics: [{ name: topic, partitions: [partition] }],
      }
      const answer = await askAddress(coordinator, AddPartitionsToTxn, request, 3)
      return [answer.resultsByTopicV3AndBelow[0]!.resultsByPartition[0]!.partitionErrorCode, null]
    })
  }

  #ask<T>(api: string, ask: (coordinator: string) => Promise<readonly [number, T]>): Promise<T> {
    return retrying(`${api} ${this.transactionalId}`, async () =>
      ask(await coordinatorOf(this.#addresses, TRANSACTION, this.transactionalId)),
    )
  }
}

/**
 * Reads a partition from an offset on, like a consumer with `isolation.level=read_committed`: from its leader, or from the
 * replica of the broker `replica`.
 */
export async function readCommitted(
  addresses: Addresses,
  topic: string,
  partition: number,
  replica?: string,
  fromOffset = 0,
): Promise<string[]> {
  const values: string[] = []
  let fetchOffset = fromOffset
  for (;;) {
    const partitions = [{ partition, fetchOffset, partitionMaxBytes: 1_000_000 }]
    const fetched = await retrying(`Fetch ${topic}-${partition}`, async () => {
      const leader = replica ?? (await leaderOf(addresses, topic, partition))
      const request = { maxWaitMs: 0, minBytes: 0, isolationLevel: 1, topics: [{ topic, partitions }] }
      const answer = await askAddress(leader, Fetch, request, 12)
      const data = answer.responses[0]!.partitions[0]!
      return [data.errorCode, data]
    })
    const where = `${topic}-${partition}`
    const { records, next } = recordsIn(
      fetched.records ?? Buffer.alloc(0),
      fetchOffset,
      where,
      fetched.abortedTransactions,
      String,
    )
    for (const { value } of records) values.push(value)
    if (next === fetchOffset) return values
    fetchOffset = next
  }
}

/** The committed offset of a group, once no transaction that changes it is open; -1 if there is none. */
export async function committedOffset(
  addresses: Addresses,
  groupId: string,
  topic: string,
  partition: number,
): Promise<number> {
  return retrying(`OffsetFetch ${groupId}`, async () => {
    const coordinator = await coordinatorOf(addresses, GROUP, groupId)
    const groups = [{ groupId, topics: [{ name: topic, partitionIndexes: [partition] }] }]
    const answer = await askAddress(coordinator, OffsetFetch, { groups, requireStable: true }, 9)
    const group = answer.groups[0]!
    const found = group.topics[0]?.partitions[0]
    return [group.errorCode || (found?.errorCode ?? ErrorCode.NONE), found?.committedOffset ?? -1]
  })
}

/** Returns a transactional producer that has its producer id, and is ready to send. */
export async function startProducer(addresses: Addresses, transactionalId: string, version: 0 | 2) {
  const producer = new TransactionalProducer(addresses, transactionalId, version)
  await producer.init()
  return producer
}
