import assert from 'node:assert/strict'
import { setTimeout as pause } from 'node:timers/promises'
import { ErrorCode, errorName } from '#protocol/errors.js'
import { DescribeProducers } from '#protocol/messages/describe-producers.js'
import { ListTransactions } from '#protocol/messages/list-transactions.js'
import { partitionOf } from '#src/base/java-order.js'
import { askAddress } from '../../support/cluster-client.js'
import {
  type Addresses,
  committedOffset,
  RefusedError,
  readCommitted,
  TransactionalProducer,
} from '../../support/transactional-producer.js'
import { eventually } from '../../support/wait.js'
import type { Load } from '../cluster/load.js'
import { readCommitted as readWithKcat } from '../committed-reader.js'
import { moveLeaders } from './leaders.js'
import { type MixedCluster, SETTLE_MS } from './mixed-cluster.js'
import { TRANSACTION_PARTITIONS } from './node.js'

/** The topic of all transactions, with one partition led by each broker. */
export const TRANSACTIONS = 'transactions'
export const STATE = '__transaction_state'
const OFFSETS = '__consumer_offsets'
/** One transaction of this many is aborted. */
const ABORT_ONE_IN = 3
/** The time between two transactions of a producer while nodes fail, ms. */
const INTERVAL_MS = 400
const ENDED = new Set(['Empty', 'CompleteCommit', 'CompleteAbort'])

/**
 * Transactions in a cluster of both kinds. For each partition of __transaction_state there are two producers: one adds
 * partitions to its transactions itself, and one leaves that to the leaders (transaction.version 2).
 */
export class Transactions {
  readonly #cluster: MixedCluster
  readonly #writers: readonly Writer[]

  constructor(cluster: MixedCluster) {
    this.#cluster = cluster
    const addresses = () => cluster.brokers.filter(node => node.isRunning).map(({ address }) => address)
    const partitions = cluster.brokers.map((_, partition) => partition)
    this.#writers = Array.from({ length: TRANSACTION_PARTITIONS }, (_, coordinator) =>
      ([0, 2] as const).map(version => {
        return new Writer(addresses, idOf(`version-${version}`, coordinator), version, partitions)
      }),
    ).flat()
  }

  /**
   * Leadership moves during open transactions until each broker has led every partition: those of the topic, the
   * coordinators of the transactions, and those of the groups.
   */
  async moveLeaders(): Promise<void> {
    const writers = this.#writers
    await Promise.all(writers.map(writer => writer.start()))
    for (const turn of this.#cluster.brokers.keys()) {
      await Promise.all(writers.map(writer => writer.begin()))
      await this.#cluster.untilInSync([TRANSACTIONS, STATE, OFFSETS], 3)
      await moveLeaders(this.#cluster, [TRANSACTIONS, STATE, OFFSETS], (_, replicas) => replicas[1]!)
      await Promise.all(writers.map((writer, index) => writer.end((turn + index) % ABORT_ONE_IN !== 0)))
    }
  }

  /** Transactions until `stop`. */
  load(): Load {
    let isOver = false
    const running = Promise.all(this.#writers.map(writer => writer.run(() => isOver)))
    // `stop` reports it.
    running.catch(() => {})
    const written = () => this.#writers.reduce((sum, writer) => sum + writer.recordsWritten, 0)
    const stop = async () => {
      isOver = true
      await running
      const counts = this.#writers.map(({ committed, aborted, interrupted }) => [
        committed.length,
        aborted,
        interrupted,
      ])
      const [committed, aborted, interrupted] = [0, 1, 2].map(i => counts.reduce((sum, count) => sum + count[i]!, 0))
      return `${committed} transactions committed, ${aborted} aborted, ${interrupted} of them after an error`
    }
    return { name: 'transactions', written, stop }
  }

  /** Every replica shows all committed records and offsets and no other, and no transaction is open. */
  async verify(): Promise<void> {
    const { brokers, bootstrap } = this.#cluster
    const addresses = () => brokers.map(({ address }) => address)
    for (const { address, name } of brokers) {
      await eventually(() => this.#hasEnded(address, name), SETTLE_MS)
      for (const partition of brokers.keys()) {
        await eventually(async () => {
          const values = await readCommitted(addresses, TRANSACTIONS, partition, address)
          this.#compare(values, `${TRANSACTIONS}-${partition} of ${name}`)
        }, SETTLE_MS)
      }
    }
    const lines = await readWithKcat(bootstrap, TRANSACTIONS)
    const expected = this.#writers.flatMap(writer => brokers.flatMap(() => writer.committed.flatMap(linesOf)))
    assert.deepEqual(lines.map(line => line.trim()).sort(), expected.sort(), 'librdkafka')
    for (const { id, offset } of this.#writers) {
      assert.equal(await committedOffset(addresses, id, TRANSACTIONS, 0), offset, `the offset of ${id}`)
    }
  }

  /** Compares committed values of a partition, which are in order for each producer. */
  #compare(values: readonly string[], where: string): void {
    for (const { id, committed } of this.#writers) {
      const found = values.filter(value => value.startsWith(`${id} `))
      assert.deepEqual(found, committed.flatMap(linesOf), `${id} in ${where}`)
    }
  }

  async #hasEnded(address: string, name: string): Promise<void> {
    const { transactionStates } = await askAddress(address, ListTransactions, {
      stateFilters: [],
      producerIdFilters: [],
    })
    const open = transactionStates.filter(({ transactionState }) => !ENDED.has(transactionState))
    assert.deepEqual(open, [], `transactions that ${name} coordinates`)
    for (const topic of [TRANSACTIONS, OFFSETS]) {
      const partitionIndexes = (await this.#cluster.partitions(topic)).map(({ partition }) => partition)
      const { topics } = await askAddress(address, DescribeProducers, { topics: [{ name: topic, partitionIndexes }] })
      for (const { partitionIndex, errorCode, activeProducers } of topics[0]!.partitions) {
        const where = `${topic}-${partitionIndex} of ${name}`
        assert.equal(errorCode, ErrorCode.NONE, `${where}: ${errorName(errorCode)}`)
        const writing = activeProducers.filter(({ currentTxnStartOffset }) => currentTxnStartOffset >= 0)
        assert.deepEqual(writing, [], `open transactions in ${where}`)
      }
    }
  }
}

/** Returns a transactional id that a partition of __transaction_state coordinates. */
function idOf(prefix: string, coordinator: number): string {
  for (let number = 0; ; number++) {
    const id = `${prefix}-${number}`
    if (partitionOf(id, TRANSACTION_PARTITIONS) === coordinator) return id
  }
}

/** The two records of a transaction in each partition. */
function linesOf(transaction: string): readonly string[] {
  return [`${transaction} first`, `${transaction} last`]
}

/**
 * A transactional producer. Each transaction writes two records to every partition and two offsets. The second offset is
 * twice the number of the transaction.
 */
class Writer {
  readonly id: string
  /** The names of committed transactions. */
  readonly committed: string[] = []
  aborted = 0
  /** Transactions that ended with an error, which the producer aborted. */
  interrupted = 0
  recordsWritten = 0
  /** The committed offset of its group, which has the same id. */
  offset = -1
  readonly #addresses: Addresses
  readonly #producer: TransactionalProducer
  readonly #partitions: readonly number[]
  #number = 0

  constructor(addresses: Addresses, id: string, version: 0 | 2, partitions: readonly number[]) {
    this.id = id
    this.#addresses = addresses
    this.#producer = new TransactionalProducer(addresses, id, version)
    this.#partitions = partitions
  }

  start(): Promise<void> {
    return this.#producer.init()
  }

  async begin(): Promise<void> {
    this.#number++
    await this.#write(linesOf(this.#name)[0]!, 2 * this.#number - 1)
  }

  async end(isCommitted: boolean): Promise<void> {
    await this.#write(linesOf(this.#name)[1]!, 2 * this.#number)
    await this.#producer.end(isCommitted)
    this.#ended(isCommitted)
  }

  async run(isOver: () => boolean): Promise<void> {
    while (!isOver()) {
      try {
        await this.begin()
        await this.end(this.#number % ABORT_ONE_IN !== 0)
      } catch (error) {
        if (!(error instanceof RefusedError)) throw error
        await this.#recover()
      }
      await pause(INTERVAL_MS)
    }
  }

  get #name(): string {
    return `${this.id} ${this.#number}`
  }

  /** Starts again after an error. The committed offset shows whether the transaction was committed. */
  async #recover(): Promise<void> {
    await this.#producer.init()
    const offset = await committedOffset(this.#addresses, this.id, TRANSACTIONS, 0)
    this.interrupted++
    this.#ended(offset === 2 * this.#number)
  }

  #ended(isCommitted: boolean): void {
    this.recordsWritten += 2 * this.#partitions.length
    if (!isCommitted) {
      this.aborted++
      return
    }
    this.committed.push(this.#name)
    this.offset = 2 * this.#number
  }

  async #write(value: string, offset: number): Promise<void> {
    for (const partition of this.#partitions) await this.#producer.send(TRANSACTIONS, partition, [value])
    await this.#producer.sendOffset(this.id, TRANSACTIONS, 0, offset)
  }
}
