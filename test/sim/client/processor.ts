import { ErrorCode } from '#protocol/errors.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { PeerError } from '#src/peers/peer.js'
import { Violation } from '../checkers/history.js'
import { outputValue } from '../checkers/transactions.js'
import { INPUT_TOPIC, OUTPUT_TOPIC } from '../plan.js'
import type { ClusterClient } from './cluster-client.js'
import { isPassing, unexpected } from './errors.js'
import { Membership, Rejoin } from './membership.js'
import { READ_COMMITTED, type ReadRecord, recordsIn } from './reader.js'
import {
  Crash,
  Fenced,
  MustAbort,
  type ProcessorWorld,
  type TransactionalOptions,
  TransactionalProducer,
} from './transactional-producer.js'

export const PROCESSOR_GROUP = 'processors'
const BYTES_MAX = 1 << 16
/** Requests of a client that has ended may arrive during this time, ms. */
const LINGER_MS = 3000

export interface ProcessorOptions extends TransactionalOptions {
  /** The input partition; null for the partitions that the group assigns. */
  readonly partition: number | null
  readonly outputPartitions: number
  readonly recordsMax: number
  /** One in this many transactions is aborted on purpose. */
  readonly abortOneIn: number
  /** One in this many transactions takes longer than its timeout. */
  readonly stallOneIn: number
  /** One in this many transactions is aborted while its records are under way. By default none. */
  readonly giveUpOneIn?: number
  /** One in this many clients gets a successor while it is running. */
  readonly doubleOneIn: number
}

/** The options of a client that neither crashes nor aborts on purpose. */
export const NO_MISTAKES = {
  abortOneIn: Infinity,
  crashOneIn: Infinity,
  stallOneIn: Infinity,
  doubleOneIn: Infinity,
  giveUpOneIn: Infinity,
}

/**
 * A fenced client ends without leaving its group, and so stops it for one session timeout. Without this limit, enough
 * of them gather during an outage to use up all the time that the cluster has for its recovery.
 */
const RUNNING_MAX = 3

/**
 * Processes the input topic exactly once. Its clients crash and are replaced. All of them use the same transactional
 * id, so a new one fences its predecessor.
 */
export class Processor {
  readonly #world: ProcessorWorld
  readonly #host: ClusterClient
  readonly #options: ProcessorOptions
  #clients = 0
  #running = 0
  #makesMistakes = (): boolean => true

  /** All its clients run on the machine of `host`. */
  constructor(world: ProcessorWorld, host: ClusterClient, options: ProcessorOptions) {
    this.#world = world
    this.#host = host
    this.#options = options
  }

  /** After `delayMs`, new clients make no mistakes while `isStuck` returns true. */
  endMistakesAfter(delayMs: number, isStuck: () => boolean): void {
    const { clock } = this.#host
    const endsAt = clock.now() + delayMs
    this.#makesMistakes = () => clock.now() < endsAt || !isStuck()
  }

  /** After a disaster, nothing can be promised, so the clients end. */
  async run(isOver: () => boolean): Promise<void> {
    const { clock, random, process } = this.#host
    const { coverage, transactions } = this.#world
    const all: Promise<void>[] = []
    while (!isOver() && !transactions.isVoid) {
      const client = this.#world.client(`${process.name}.${this.#clients++}`, process.name)
      const options = this.#makesMistakes() ? this.#options : { ...this.#options, ...NO_MISTAKES }
      const ended = new ProcessorClient(this.#world, client, options).run(isOver)
      this.#running++
      const forget = () => this.#running--
      ended.then(forget, forget)
      all.push(ended)
      const isDoubled = random.below(options.doubleOneIn) === 0 && this.#running < RUNNING_MAX
      if (isDoubled) coverage.count('two producers with the same transactional id')
      await (isDoubled ? Promise.race([ended, clock.sleep(random.below(5000))]) : ended)
      await this.#host.pause(random.pick([10, 500]))
    }
    await Promise.all(all)
  }
}

interface Input {
  readonly records: readonly ReadRecord[]
  readonly next: number
}

/**
 * A client that reads input partitions, and writes one output record for each record. It commits the output and its
 * positions in one transaction.
 */
class ProcessorClient {
  readonly #world: ProcessorWorld
  readonly #client: ClusterClient
  readonly #options: ProcessorOptions
  readonly #producer: TransactionalProducer
  readonly #membership: Membership
  #positions = new Map<number, number>()
  #transactions = 0

  constructor(world: ProcessorWorld, client: ClusterClient, options: ProcessorOptions) {
    this.#world = world
    this.#client = client
    this.#options = options
    this.#producer = new TransactionalProducer(world, client, options)
    this.#membership = new Membership(client, PROCESSOR_GROUP, INPUT_TOPIC)
  }

  async run(isOver: () => boolean): Promise<void> {
    const { transactions, coverage } = this.#world
    const client = this.#client
    try {
      // First fence the predecessor. Only then are the committed positions final.
      await this.#producer.initialize()
      while (!isOver() && !transactions.isVoid) await this.#work(isOver)
      await this.#membership.leave()
    } catch (error) {
      const isExpected = error instanceof Crash || error instanceof Fenced
      if (!isExpected && !(error instanceof Violation && transactions.isVoid)) throw error
      coverage.count(error instanceof Fenced ? 'transactional producer fenced' : 'transactional client crashed')
      this.#world.note(this.#producer.name, `ends: ${error.message}`)
    }
    client.clock.at(client.clock.now() + client.random.below(LINGER_MS), () => client.close())
  }

  async #work(isOver: () => boolean): Promise<void> {
    const { transactions } = this.#world
    try {
      if (!(await this.#takePartitions(isOver))) return
      while (!isOver() && !transactions.isVoid) {
        if (this.#options.partition === null) await this.#membership.heartbeat()
        const inputs = await this.#readAll()
        if (inputs.size > 0) await this.#process(inputs)
        await this.#client.pause(200)
      }
    } catch (error) {
      if (error instanceof PeerError) this.#membership.forgetCoordinator()
      else if (!(error instanceof Rejoin)) throw error
      await this.#client.pause(50)
    }
  }

  /** Gets partitions and their committed positions. */
  async #takePartitions(isOver: () => boolean): Promise<boolean> {
    const membership = this.#membership
    if (!membership.isCoordinatorKnown && !(await membership.findCoordinator())) return false
    const { partition } = this.#options
    const partitions = partition === null ? await membership.join() : [partition]
    this.#positions = new Map()
    if (partitions.length === 0) return true
    for (;;) {
      const isReplaced = this.#world.isReplacedCoordinator?.(membership.coordinator.host, PROCESSOR_GROUP)
      const answer = await this.#client.askAt(membership.coordinator, OffsetFetch, 7, {
        groupId: PROCESSOR_GROUP,
        topics: [{ name: INPUT_TOPIC, partitionIndexes: [...partitions] }],
        requireStable: true,
      })
      membership.mind('OffsetFetch', answer.errorCode)
      if (isReplaced) {
        this.#world.coverage.count('offsets of a replaced coordinator ignored')
        membership.forgetCoordinator()
        throw new Rejoin()
      }
      const found = answer.topics[0]!.partitions
      const isUnstable = found.some(({ errorCode }) => errorCode === ErrorCode.UNSTABLE_OFFSET_COMMIT)
      if (!isUnstable) {
        for (const { partitionIndex, committedOffset, errorCode } of found) {
          membership.mind('OffsetFetch', errorCode)
          const place = `${INPUT_TOPIC}-${partitionIndex}`
          this.#world.transactions.add({ e: 'position', partition: place, offset: committedOffset })
          this.#positions.set(partitionIndex, Math.max(0, committedOffset))
        }
        return true
      }
      if (isOver()) return false
      // A transaction with positions is still open.
      this.#world.coverage.count('waited for a stable offset')
      await this.#client.pause(100)
      if (partition === null) await membership.heartbeat()
    }
  }

  async #readAll(): Promise<Map<number, Input>> {
    const inputs = new Map<number, Input>()
    for (const [partition, position] of this.#positions) {
      const input = await this.#read(partition, position)
      if (input !== null && input.records.length > 0) inputs.set(partition, input)
    }
    return inputs
  }

  async #read(partition: number, position: number): Promise<Input | null> {
    const client = this.#client
    const place = client.place(INPUT_TOPIC, partition)
    if (place === undefined || place.leaderId < 0) {
      await client.refreshQuietly([INPUT_TOPIC])
      return null
    }
    const { leaderId, leaderEpoch: currentLeaderEpoch } = place
    const partitions = [{ partition, currentLeaderEpoch, fetchOffset: position, partitionMaxBytes: BYTES_MAX }]
    try {
      const answer = await client.ask(leaderId, Fetch, 11, {
        maxWaitMs: 100,
        minBytes: 1,
        maxBytes: BYTES_MAX,
        isolationLevel: READ_COMMITTED,
        topics: [{ topic: INPUT_TOPIC, partitions }],
      })
      const { errorCode, records, abortedTransactions } = answer.responses[0]!.partitions[0]!
      if (errorCode !== ErrorCode.NONE) {
        if (!isPassing(errorCode)) throw unexpected(`Fetch at ${position} of ${INPUT_TOPIC}-${partition}`, errorCode)
        await client.refreshQuietly([INPUT_TOPIC])
        return null
      }
      const found = recordsIn(records ?? Buffer.alloc(0), position, `${INPUT_TOPIC}-${partition}`, abortedTransactions)
      const { recordsMax } = this.#options
      if (found.records.length <= recordsMax) return found
      const some = found.records.slice(0, recordsMax)
      return { records: some, next: some.at(-1)!.offset + 1 }
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      await client.refreshQuietly([INPUT_TOPIC])
      return null
    }
  }

  /** One transaction. */
  async #process(inputs: ReadonlyMap<number, Input>): Promise<void> {
    const { random, clock } = this.#client
    const { transactions, coverage } = this.#world
    const { abortOneIn, stallOneIn, timeoutMs, outputPartitions } = this.#options
    const producer = this.#producer
    const transaction = `${producer.name}-${this.#transactions++}`
    const outputs = new Map<number, string[]>()
    const positions = new Map<number, number>()
    let count = 0
    for (const [partition, { records, next }] of inputs) {
      positions.set(partition, next)
      for (const { value } of records) {
        const output = random.below(outputPartitions)
        outputs.getOrInsert(output, []).push(outputValue(transaction, count++, value))
      }
    }
    const named = <T>(topic: string, map: ReadonlyMap<number, T>) => {
      return Object.fromEntries([...map].map(([partition, value]) => [`${topic}-${partition}`, value]))
    }
    const [values, offsets] = [named(OUTPUT_TOPIC, outputs), named(INPUT_TOPIC, positions)]
    transactions.add({ e: 'transaction', t: transaction, values, offsets })
    try {
      const areOffsetsFirst = random.below(2) === 0
      if (areOffsetsFirst) await producer.commitOffsets(this.#membership, INPUT_TOPIC, positions)
      const givesUp = random.below(this.#options.giveUpOneIn ?? Infinity) === 0
      for (const [partition, values] of outputs)
        await producer.send(OUTPUT_TOPIC, partition, values, givesUp ? transaction : null)
      if (random.below(stallOneIn) === 0) {
        coverage.count('transaction took longer than its timeout')
        await clock.sleep(timeoutMs * (1 + random.next()))
      }
      if (!areOffsetsFirst) await producer.commitOffsets(this.#membership, INPUT_TOPIC, positions)
      const isCommit = random.below(abortOneIn) !== 0
      await producer.end(transaction, isCommit)
      coverage.count(isCommit ? 'transaction committed' : 'transaction aborted')
      if (isCommit) for (const [partition, next] of positions) this.#positions.set(partition, next)
    } catch (error) {
      if (!(error instanceof MustAbort)) throw error
      coverage.count('transaction aborted after an error')
      await producer.end(transaction, false)
      // The group may have assigned the partitions to another member.
      throw new Rejoin()
    }
  }
}
