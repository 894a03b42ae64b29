/*
 * What transactional producers know, and what must follow from it. See docs/internals/invariants.md.
 *
 * - Transactions are atomic: with read_committed, a consumer gets all records of a committed transaction in order, and
 *   none of any other. A transaction whose commit request got no response is committed or aborted as a whole.
 * - Exactly once: clients read input records, write one output record for each, and commit the output and their
 *   positions in one transaction. At the end, each input record has exactly one committed output record.
 *
 * These promises need the records of the coordinators and of both topics. If a disaster loses some of them (see
 * history.ts), the promises are void, as in Kafka.
 */
import { Violation } from './history.js'

/** What producers and consumers report. Partitions are named like `output-0`. */
export type TransactionEvent =
  /** A producer begins transaction t with these values for each partition, and these positions in input partitions. */
  | {
      readonly e: 'transaction'
      readonly t: string
      readonly values: Readonly<Record<string, readonly string[]>>
      readonly offsets: Readonly<Record<string, number>>
    }
  /** The producer asks for a commit. Its result is unknown until the next event. */
  | { readonly e: 'committing'; readonly t: string }
  | { readonly e: 'transactionCommitted'; readonly t: string }
  | { readonly e: 'transactionAborted'; readonly t: string }
  /** A consumer with read_committed has read a partition from offset `from` up to `to`, and got these records. */
  | {
      readonly e: 'stable'
      readonly partition: string
      readonly from: number
      readonly to: number
      readonly records: readonly (readonly [offset: number, value: string])[]
    }
  /** A client got the stable position of a group in an input partition; -1 for none. */
  | { readonly e: 'position'; readonly partition: string; readonly offset: number }

type Outcome = 'open' | 'committing' | 'committed' | 'aborted'

interface Transaction {
  readonly name: string
  readonly values: Readonly<Record<string, readonly string[]>>
  readonly offsets: Readonly<Record<string, number>>
  outcome: Outcome
}

/** The output record of a transaction for an input record. `index` makes it unique. */
export function outputValue(transaction: string, index: number, input: string): string {
  return `${transaction}/${index} ${input}`
}

function transactionOf(value: string): string {
  return value.slice(0, value.indexOf('/'))
}

function inputOf(value: string): string {
  return value.slice(value.indexOf(' ') + 1)
}

type Values = ReadonlyMap<number, string>

export class TransactionHistory {
  readonly #transactions = new Map<string, Transaction>()
  /** What consumers with read_committed got, by partition and offset. */
  readonly #seen = new Map<string, Map<number, string>>()
  /** Offsets up to which these consumers have read from the start. */
  readonly #seenEnds = new Map<string, number>()
  /** The highest committed position that a client knows, by input partition. */
  readonly reached = new Map<string, number>()
  /** Number of transactions whose commit was acknowledged. */
  commits = 0
  /** A disaster may have lost records that transactions need. */
  isVoid = false

  /** Number of transactions. */
  get begun(): number {
    return this.#transactions.size
  }

  /** Throws Violation. */
  add(event: TransactionEvent): void {
    switch (event.e) {
      case 'transaction': {
        const { t: name, values, offsets } = event
        this.#transactions.set(name, { name, values, offsets, outcome: 'open' })
        break
      }
      case 'committing':
        this.#transaction(event.t).outcome = 'committing'
        break
      case 'transactionCommitted': {
        const transaction = this.#transaction(event.t)
        transaction.outcome = 'committed'
        this.commits++
        for (const [partition, offset] of Object.entries(transaction.offsets)) this.#reach(partition, offset)
        break
      }
      case 'transactionAborted':
        this.#transaction(event.t).outcome = 'aborted'
        break
      case 'stable':
        if (!this.isVoid) this.#read(event)
        break
      case 'position':
        if (!this.isVoid && event.offset >= 0) this.#fetched(event.partition, event.offset)
        break
    }
  }

  #transaction(name: string): Transaction {
    const transaction = this.#transactions.get(name)
    if (transaction === undefined) throw new Error(`unknown transaction ${name}`)
    return transaction
  }

  #reach(partition: string, offset: number): void {
    this.reached.set(partition, Math.max(offset, this.reached.get(partition) ?? 0))
  }

  #read({ partition, from, to, records }: TransactionEvent & { e: 'stable' }): void {
    const seen = this.#seen.getOrInsertComputed(partition, () => new Map())
    for (const [offset, value] of records) {
      const outcome = this.#transactions.get(transactionOf(value))?.outcome
      if (outcome !== 'committing' && outcome !== 'committed') {
        const text = `read_committed returns ${value} at offset ${offset} of ${partition}, whose transaction is ${outcome}`
        throw new Violation(`transactions are atomic: ${text}`)
      }
      seen.set(offset, value)
    }
    const end = this.#seenEnds.get(partition) ?? 0
    if (from <= end) this.#seenEnds.set(partition, Math.max(end, to))
  }

  #fetched(partition: string, offset: number): void {
    this.#reach(partition, offset)
    for (const { outcome, offsets } of this.#transactions.values()) {
      if (offsets[partition] === offset && (outcome === 'committing' || outcome === 'committed')) return
    }
    throw new Violation(`transactions are atomic: offset ${offset} of ${partition} belongs to no committed transaction`)
  }

  /** A disaster: see the comment at the top. */
  excuseLoss(): void {
    this.isVoid = true
  }

  /** `outputs`: all output partitions, read with read_committed. `inputs`: all input partitions. */
  checkAll(outputs: ReadonlyMap<string, Values>, inputs: ReadonlyMap<string, Values>): void {
    if (this.isVoid) return
    for (const [partition, values] of outputs) this.#expectAsSeen(partition, values)
    this.expectWhole(outputs)
    expectExactlyOnce(outputs, inputs)
  }

  /** Consumers that read early must get the same records as those that read later. */
  #expectAsSeen(partition: string, values: Values): void {
    const seen = this.#seen.get(partition) ?? new Map<number, string>()
    const end = this.#seenEnds.get(partition) ?? 0
    for (const offset of new Set([...values.keys(), ...seen.keys()])) {
      if (offset >= end || values.get(offset) === seen.get(offset)) continue
      const text = `at offset ${offset} of ${partition}, read_committed first returned ${seen.get(offset)}, then ${values.get(offset)}`
      throw new Violation(`transactions are atomic: ${text}`)
    }
  }

  /** Each transaction must be visible completely or not at all, as its producer was told. */
  expectWhole(outputs: ReadonlyMap<string, Values>): void {
    const returned = new Map<string, Map<string, string[]>>()
    for (const [partition, values] of outputs) {
      for (const value of values.values()) {
        const name = transactionOf(value)
        const partitions = returned.getOrInsertComputed(name, () => new Map())
        partitions.getOrInsertComputed(partition, () => []).push(value)
      }
    }
    for (const [name, { outcome, values }] of this.#transactions) {
      const partitions = returned.get(name)
      if (partitions === undefined && (outcome !== 'committed' || Object.keys(values).length === 0)) continue
      const isAllowed = outcome === 'committed' || outcome === 'committing'
      const isWhole = Object.entries(values).every(([partition, sent]) => {
        return String(partitions?.get(partition) ?? []) === String(sent)
      })
      if (isAllowed && isWhole) continue
      const found = partitions === undefined ? 'nothing' : JSON.stringify(Object.fromEntries(partitions))
      const text = `${name} is ${outcome} and wrote ${JSON.stringify(values)}, but read_committed returns ${found}`
      throw new Violation(`transactions are atomic: ${text}`)
    }
  }
}

function expectExactlyOnce(outputs: ReadonlyMap<string, Values>, inputs: ReadonlyMap<string, Values>): void {
  const offsetOf = new Map<string, string>()
  for (const [partition, values] of outputs) {
    for (const [offset, value] of values) {
      const input = inputOf(value)
      const place = `${partition}@${offset}`
      const other = offsetOf.get(input)
      if (other !== undefined) throw new Violation(`exactly once: ${input} has two outputs, at ${other} and ${place}`)
      offsetOf.set(input, place)
    }
  }
  for (const [partition, values] of inputs) {
    for (const [offset, value] of values) {
      if (!offsetOf.delete(value)) throw new Violation(`exactly once: ${value} at ${partition}@${offset} has no output`)
    }
  }
  for (const [input, place] of offsetOf) throw new Violation(`exactly once: ${place} is the output of unknown ${input}`)
}
