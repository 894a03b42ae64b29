/*
 * Checks what clients were promised while processes are killed, frozen and disconnected, and at most one disk at a time
 * is lost (RF 3, min.insync.replicas 2, no unclean elections). A ledger judges the records of each partition, and
 * test/support/ledger/ledger.ts lists its kinds of violations. The other kinds are:
 *
 * - decreased   a committed offset of a group is lower than one acknowledged before
 * - skipped     a group committed offsets that it has not read
 * - transaction consumers with read_committed got a part of a transaction, or an input record was not processed exactly
 *               once
 * - admin       an acknowledged change of a topic or option is missing at the end
 * - wrong       a client noticed an error itself
 *
 * Records sent with acks=1 or acks=0 may be lost, but the other rules apply to them too.
 */

import { Violation as BrokenInvariant } from '../sim/checkers/history.js'
import { TransactionHistory } from '../sim/checkers/transactions.js'
import { type Finding, Ledger, type Origin } from '../support/ledger/ledger.js'
import { GroupCheck } from './group-check.js'
import {
  type ChaosEvent,
  type CommittedRecords,
  parseValue,
  valueText,
  WHOLE_READER,
  type WriterKind,
} from './history.js'

export interface Violation {
  readonly kind: Finding['kind'] | 'decreased' | 'skipped' | 'transaction' | 'admin' | 'wrong'
  readonly text: string
}

/** How many violations of a kind are printed. */
const TOLD_MAX = 20
/** A client library may fail by itself this often. If it happens more often, the cluster is probably the cause. */
const REPLACED_MAX = 2

interface Writer extends WriterKind {
  readonly name: string
  readonly partition: PartitionFacts
  sentTo: number
  acknowledged: number
  gaveUp: number
}

interface PartitionFacts {
  readonly name: string
  readonly ledger: Ledger
  /** Complete reads of the partition, as [start, end). */
  readonly wholes: { readonly reader: string; readonly start: number; readonly end: number }[]
}

export class HistoryChecker {
  readonly #writers = new Map<string, Writer>()
  readonly #partitions = new Map<string, PartitionFacts>()
  /** The number of records that each of these readers has read so far. */
  readonly #reading = new Map<string, number>()
  readonly #groups: GroupCheck
  /** By group. */
  readonly #transactions = new Map<string, TransactionHistory>()
  readonly #topics = new Map<string, { state: 'there' | 'gone' | 'inDoubt'; partitions: number }>()
  /** Options with their last acknowledged value, and values whose change may still happen. */
  readonly #configs = new Map<string, { last: string | null; readonly inDoubt: Set<string> }>()
  readonly #told = new Map<string, number>()
  readonly violations: Violation[] = []
  /** Replaced clients and the reasons. */
  readonly replaced: string[] = []
  reads = 0

  constructor() {
    this.#groups = new GroupCheck((kind, text) => this.#violated(kind, text))
  }

  get totals(): { sent: number; acknowledged: number; gaveUp: number; reads: number; commits: number; topics: number } {
    const total = { sent: 0, acknowledged: 0, gaveUp: 0, reads: this.reads, commits: 0, topics: this.#topics.size }
    for (const writer of this.#writers.values()) {
      total.sent += writer.sentTo + 1
      total.acknowledged += writer.acknowledged
      total.gaveUp += writer.gaveUp
    }
    total.commits = this.#groups.commits
    return total
  }

  /** Number of committed transactions per group. */
  get transactionsBy(): ReadonlyMap<string, number> {
    return new Map([...this.#transactions].map(([group, { commits }]) => [group, commits]))
  }

  /** Number of acknowledged records per writer. */
  get acknowledgedBy(): ReadonlyMap<string, number> {
    return new Map([...this.#writers.values()].map(({ name, acknowledged }) => [name, acknowledged]))
  }

  add(event: ChaosEvent): void {
    switch (event.e) {
      case 'writer': {
        const partition = this.#partition(event.topic, event.p)
        const { idempotent, acks, once } = event
        const counts = { sentTo: -1, acknowledged: 0, gaveUp: 0 }
        this.#writers.set(event.w, { name: event.w, partition, idempotent, acks, once, ...counts })
        break
      }
      case 'send': {
        const writer = this.#writer(event.w)
        writer.sentTo = Math.max(writer.sentTo, event.n)
        break
      }
      case 'ack':
        this.#acknowledged(event)
        break
      case 'gaveUp':
        this.#writer(event.w).gaveUp += event.count
        break
      case 'read':
        this.#read(event)
        break
      case 'whole': {
        const { r: reader, start, end } = event
        const partition = this.#partition(event.topic, event.p)
        const read = this.#reading.get(`${reader} ${partition.name}`) ?? 0
        if (read !== end - start)
          this.#violated('wrong', `${reader} read ${read} of ${end - start} records of ${partition.name}`)
        partition.wholes.push({ reader, start, end })
        break
      }
      case 'processing':
      case 'processed':
        this.#processed(event)
        break
      case 'replaced':
        this.replaced.push(`${event.client}: ${event.why}`)
        break
      case 'wrong':
        this.#violated('wrong', event.what)
        break
      case 'fault':
        break
      default:
        if (!this.#groups.add(event)) this.#admin(event)
    }
  }

  /** Performs the checks that need the complete history. Call once, at the end. */
  finish(): readonly Violation[] {
    for (const partition of this.#partitions.values()) this.#checkPartition(partition)
    this.#groups.finish()
    if (this.replaced.length > REPLACED_MAX) {
      this.#violated('wrong', `${this.replaced.length} clients had to be replaced, more than ${REPLACED_MAX}`)
    }
    return this.violations
  }

  #processed(event: ChaosEvent & { e: 'processing' | 'processed' }): void {
    const { group } = event
    let history = this.#transactions.get(group)
    if (history === undefined) this.#transactions.set(group, (history = new TransactionHistory()))
    try {
      if (event.e === 'processing') history.add(event.event)
      else if (history.begun > 0 && history.commits === 0)
        this.#violated('transaction', `${group} committed no transaction`)
      else history.checkAll(mapOf(event.outputs), mapOf(event.inputs))
    } catch (error) {
      if (!(error instanceof BrokenInvariant)) throw error
      this.#violated('transaction', `${group}: ${error.message}`)
    }
  }

  #writer(name: string): Writer {
    const writer = this.#writers.get(name)
    if (writer === undefined) throw new Error(`unknown writer ${name} in the history`)
    return writer
  }

  #partition(topic: string, p: number): PartitionFacts {
    const name = `${topic}-${p}`
    let found = this.#partitions.get(name)
    if (found === undefined) {
      found = { name, ledger: new Ledger(name, { originOf: value => this.#originOf(name, value) }), wholes: [] }
      this.#partitions.set(name, found)
    }
    return found
  }

  #violated(kind: Violation['kind'], text: string): void {
    const told = (this.#told.get(kind) ?? 0) + 1
    this.#told.set(kind, told)
    if (told <= TOLD_MAX) this.violations.push({ kind, text })
    else if (told === TOLD_MAX + 1) this.violations.push({ kind, text: 'more violations of this kind are not shown' })
  }

  #acknowledged(event: ChaosEvent & { e: 'ack' }): void {
    const writer = this.#writer(event.w)
    writer.acknowledged += event.count
    if (writer.acks !== -1) return
    for (let i = 0; i < event.count; i++) {
      const value = valueText(event.w, event.from + i)
      this.#report(writer.partition.ledger.acknowledge(value, event.offset < 0 ? undefined : event.offset + i))
    }
  }

  #read(event: ChaosEvent & { e: 'read' }): void {
    const partition = this.#partition(event.topic, event.p)
    if (event.r.startsWith(WHOLE_READER)) {
      const key = `${event.r} ${partition.name}`
      this.#reading.set(key, (this.#reading.get(key) ?? 0) + event.values.length)
    }
    event.values.forEach((value, i) => {
      this.reads++
      this.#report(partition.ledger.confirm(event.offset + i, value, `was read by ${event.r}`))
    })
    if (event.group !== undefined) {
      this.#groups.read(event.group, partition.name, event.offset, event.offset + event.values.length)
    }
  }

  #report(finding: Finding | null): void {
    if (finding !== null) this.#violated(finding.kind, finding.text)
  }

  #originOf(partition: string, value: string): Origin | null {
    const order = parseValue(value)
    const writer = order && this.#writers.get(order.writer)
    if (!order || writer?.partition.name !== partition || order.number > writer.sentTo) return null
    return writer.idempotent ? { order } : { mayRepeat: !writer.once }
  }

  /** The records of all reads are in the ledger already, and each changed offset was reported when it was seen. */
  #checkPartition({ ledger, wholes }: PartitionFacts): void {
    const told = ledger.toldRecords()
    for (const finding of ledger.check(told)) if (finding.kind !== 'changed') this.#report(finding)
    for (const { reader, start, end } of wholes) {
      const read = [...told].filter(([offset]) => offset >= start && offset < end)
      if (read.length === told.size) continue
      for (const finding of ledger.check(read, reader)) if (finding.kind === 'lost') this.#report(finding)
    }
  }

  #admin(event: ChaosEvent): void {
    if (event.e === 'creating' || event.e === 'created') {
      const before = this.#topics.get(event.topic)
      const state = event.e === 'created' ? 'there' : before?.state === 'there' ? 'there' : 'inDoubt'
      // The number of partitions may increase later, so this is the minimum.
      const partitions = event.e === 'created' ? event.partitions : (before?.partitions ?? 0)
      this.#topics.set(event.topic, { state, partitions: Math.max(partitions, before?.partitions ?? 0) })
    } else if (event.e === 'deleting' || event.e === 'deleted') {
      const partitions = this.#topics.get(event.topic)?.partitions ?? 0
      this.#topics.set(event.topic, { state: event.e === 'deleted' ? 'gone' : 'inDoubt', partitions })
    } else if (event.e === 'configuring' || event.e === 'configured') {
      this.#configured(event)
    } else if (event.e === 'topics') {
      for (const [name, { state, partitions }] of this.#topics) {
        const found = event.topics[name]
        if (state === 'there' && found === undefined)
          this.#violated('admin', `topic ${name} was created, but does not exist`)
        if (state === 'gone' && found !== undefined) this.#violated('admin', `topic ${name} was deleted, but exists`)
        if (state === 'there' && found !== undefined && found < partitions) {
          this.#violated('admin', `topic ${name} had ${partitions} partitions, but now has ${found}`)
        }
      }
    } else if (event.e === 'config') {
      const known = this.#configs.get(`${event.topic} ${event.name}`)
      if (known === undefined || event.value === known.last || known.inDoubt.has(event.value)) return
      if (known.last === null) return
      const wanted = [known.last, ...known.inDoubt].join(' or ')
      this.#violated('admin', `${event.name} of ${event.topic} was set to ${wanted}, but is ${event.value}`)
    }
  }

  #configured(event: ChaosEvent & { e: 'configuring' | 'configured' }): void {
    const key = `${event.topic} ${event.name}`
    const known = this.#configs.get(key) ?? { last: null, inDoubt: new Set<string>() }
    this.#configs.set(key, known)
    if (event.e === 'configuring') known.inDoubt.add(event.value)
    else {
      known.inDoubt.delete(event.value)
      known.last = event.value
    }
  }
}

function mapOf(records: CommittedRecords): ReadonlyMap<string, ReadonlyMap<number, string>> {
  return new Map(Object.entries(records).map(([partition, pairs]) => [partition, new Map(pairs)]))
}

/** Checks a complete history. */
export function checkHistory(events: Iterable<ChaosEvent>): readonly Violation[] {
  const checker = new HistoryChecker()
  for (const event of events) checker.add(event)
  return checker.finish()
}
