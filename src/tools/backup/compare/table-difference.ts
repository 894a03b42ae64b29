/**
 * Finds the keys whose latest value differs between two copies of a compacted log.
 *
 * Either copy may lack records: the cluster may have compacted the log since the backup, or its new leader may have
 * compacted less. A missing record is harmless if the key has a later record. So we start tracking a key at a record
 * that only one copy has, and stop at the key's next record that both have. Equal logs need no memory.
 *
 * Only committed records count. A record is queued until its transaction and all earlier ones have ended.
 */
import { createHash } from 'node:crypto'
import { entryOf } from '../../../base/lists.js'
import { OffsetTally } from './findings.js'
import type { LogEntry } from './log-entries.js'

export type RecordSide = 'backup' | 'cluster' | 'both'
/** How a transaction has ended. 'later' means uncommitted in the backup, but possibly committed since. */
export type CommitState = 'committed' | 'aborted' | 'later'

/** The remaining memory budget shared by all partitions, counted in tracked keys and queued records. */
export interface KeyBudget {
  left: number
}

interface Write {
  readonly key: string
  readonly offset: number
  readonly side: RecordSide
  readonly isTombstone: boolean
  readonly transaction: { outcome: CommitState | null }
}

/**
 * How a key differs. 'extra': only the backup has its last value. 'lacking': only the cluster has it.
 * 'undeleted': the cluster has a tombstone after a value that only the backup has.
 */
type Kind = 'extra' | 'lacking' | 'undeleted'

const NO_TRANSACTION = { outcome: 'committed' } as const
const DIGEST_BYTES = 32

export class TableDifference {
  /** Whether the key budget has run out, which makes the comparison of this partition inconclusive. */
  hasOverflowed = false
  readonly #budget: KeyBudget
  readonly #keys = new Map<string, { readonly kind: Kind; readonly offset: number; readonly isSaved: boolean }>()
  readonly #transactions = new Map<number, Write['transaction']>()
  #queue: Write[] = []
  /** The number of writes at the start of the queue that have been applied. */
  #applied = 0
  #charged = 0

  constructor(budget: KeyBudget) {
    this.#budget = budget
  }

  /** Whether no difference is being tracked. Callers may then skip records that both sides have. */
  get isEmpty(): boolean {
    return this.#charged === 0
  }

  /** Adds a record from before the backup's end offset. Call it in offset order. */
  add({ record: { key, offset, value }, producerId }: LogEntry, side: RecordSide): void {
    if (key === null || this.hasOverflowed || (side === 'both' && this.isEmpty)) return
    const transaction =
      producerId === null ? NO_TRANSACTION : entryOf(this.#transactions, producerId, () => ({ outcome: null }))
    this.#queue.push({ key: identify(key), offset, side, isTombstone: value === null, transaction })
    this.#drain()
    if (this.#budget.left >= 0) return
    this.hasOverflowed = true
    this.clear()
  }

  endTransaction(producerId: number, outcome: CommitState): void {
    const transaction = this.#transactions.get(producerId)
    if (transaction === undefined) return
    transaction.outcome = outcome
    this.#transactions.delete(producerId)
    this.#drain()
  }

  endBackup(): void {
    for (const producerId of this.#transactions.keys()) this.endTransaction(producerId, 'later')
  }

  /** Notes a record written after the backup. It explains why compaction removed the key's older value. */
  addLater({ record: { key }, marker }: LogEntry): void {
    if (key !== null && marker === null) this.#supersede(identify(key))
    this.#charge()
  }

  /** Counts the keys with this kind of difference whose last record is at or after `start`. */
  tally(kind: Kind, start = 0): OffsetTally {
    const tally = new OffsetTally()
    for (const one of this.#keys.values()) if (one.kind === kind && one.offset >= start) tally.add(one.offset)
    return tally
  }

  clear(): void {
    this.#keys.clear()
    this.#transactions.clear()
    this.#queue = []
    this.#applied = 0
    this.#charge()
  }

  #drain(): void {
    while (this.#queue[this.#applied]?.transaction.outcome) this.#apply(this.#queue[this.#applied++]!)
    if (this.#applied * 2 > this.#queue.length) {
      this.#queue = this.#queue.slice(this.#applied)
      this.#applied = 0
    }
    this.#charge()
  }

  #apply({ key, offset, side, isTombstone, transaction: { outcome } }: Write): void {
    if (outcome === 'later') this.#supersede(key)
    if (outcome !== 'committed') return
    const isSaved = side === 'cluster' ? this.#keys.get(key)?.isSaved === true : !isTombstone
    if (side === 'both' || (isTombstone && !isSaved)) this.#keys.delete(key)
    else if (side === 'backup') this.#keys.set(key, { kind: 'extra', offset, isSaved })
    else this.#keys.set(key, { kind: isTombstone ? 'undeleted' : 'lacking', offset, isSaved })
  }

  #supersede(key: string): void {
    if (this.#keys.get(key)?.kind === 'extra') this.#keys.delete(key)
  }

  #charge(): void {
    const size = this.#keys.size + this.#queue.length
    this.#budget.left -= size - this.#charged
    this.#charged = size
  }
}

function identify(key: Uint8Array): string {
  return (key.length < DIGEST_BYTES ? Buffer.from(key) : createHash('sha256').update(key).digest()).toString('latin1')
}
