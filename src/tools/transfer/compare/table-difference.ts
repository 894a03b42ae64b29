/**
 * Finds the keys whose latest value differs between a compacted log and its copy.
 *
 * Either log may lack records, because each is compacted on its own. A missing record is harmless if the key has a
 * later record. So we start tracking a key when only one log has a record for it, and stop when both logs have a later
 * record for it. If the logs are equal, no key is tracked.
 *
 * Only committed records count. A record is queued until its transaction and all earlier ones have ended.
 */
import { createHash } from 'node:crypto'
import { entryOf } from '../../../base/lists.js'
import { OffsetTally } from './findings.js'
import type { LogEntry } from './log-entries.js'

export type RecordSide = 'copy' | 'original' | 'both'
/** The extra reads after the main comparison: of the copy once more, or of either log beyond the compared range. */
export type Pass = 'copy again' | 'later in copy' | 'later in original'
/** How a transaction has ended. 'later' means open in the compared range, but possibly committed since. */
export type CommitState = 'committed' | 'aborted' | 'later'

/** The remaining memory budget shared by all partitions, counted in tracked keys and queued records. */
export interface KeyBudget {
  left: number
}

interface Write {
  readonly key: string
  readonly offset: number
  readonly side: RecordSide | Pass
  readonly isTombstone: boolean
  readonly transaction: { outcome: CommitState | null }
}

/**
 * How a key differs:
 * - 'extra': only the copy has the key's last value.
 * - 'lacking': only the original has the key's last value.
 * - 'deleted': only the original has the key's tombstone.
 * - 'undeleted': only the original has the key's tombstone, and the copy is known to still have a value for the key.
 */
type Kind = 'extra' | 'lacking' | 'deleted' | 'undeleted'

const NO_TRANSACTION = { outcome: 'committed' } as const
const DIGEST_BYTES = 32

export class TableDifference {
  /** Whether the key budget has run out, which makes the comparison of this partition inconclusive. */
  hasOverflowed = false
  readonly #budget: KeyBudget
  readonly #isCopyCompacted: boolean
  readonly #keys = new Map<string, { readonly kind: Kind; readonly offset: number }>()
  readonly #transactions = new Map<number, Write['transaction']>()
  #queue: Write[] = []
  /** The number of writes at the start of the queue that have been applied. */
  #applied = 0
  #charged = 0

  constructor(budget: KeyBudget, isCopyCompacted: boolean) {
    this.#isCopyCompacted = isCopyCompacted
    this.#budget = budget
  }

  /** Whether no difference is being tracked. Callers may then skip records that both sides have. */
  get isEmpty(): boolean {
    return this.#charged === 0
  }

  /** Adds a record or a marker. Call it in offset order. */
  add({ record: { key, offset, value }, producerId, marker }: LogEntry, side: Write['side'], isLate = false): void {
    if (marker !== null) return this.#end(producerId!, isLate ? 'later' : marker === 'COMMIT' ? 'committed' : 'aborted')
    if (key === null || this.hasOverflowed || (side === 'both' && this.isEmpty)) return
    const transaction =
      producerId === null ? NO_TRANSACTION : entryOf(this.#transactions, producerId, () => ({ outcome: null }))
    this.#queue.push({ key: identify(key), offset, side, isTombstone: value === null, transaction })
    this.#drain()
    if (this.#budget.left >= 0) return
    this.hasOverflowed = true
    this.clear()
  }

  /** Call this after each read through a log. Transactions that are still open get the outcome 'later'. */
  endPass(): void {
    for (const producerId of this.#transactions.keys()) this.#end(producerId, 'later')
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

  #end(producerId: number, outcome: CommitState): void {
    const transaction = this.#transactions.get(producerId)
    if (transaction === undefined) return
    transaction.outcome = outcome
    this.#transactions.delete(producerId)
    this.#drain()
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
    const known = this.#keys.get(key)
    if (outcome === 'aborted') return
    if (side === 'copy again') {
      const isBeforeTombstone = known?.kind.endsWith('deleted') && offset < known.offset && outcome === 'committed'
      if (isBeforeTombstone) this.#keys.set(key, { ...known!, kind: isTombstone ? 'deleted' : 'undeleted' })
    } else if (outcome === 'later' || side.startsWith('later')) {
      // If the log that lacks the key's value has a later record for that key, compaction explains the difference. In
      // that case, stop tracking the key.
      const isInCopy = !side.endsWith('original') && this.#isCopyCompacted
      if (known?.kind === 'extra' ? side !== 'later in copy' : isInCopy) this.#keys.delete(key)
    } else if (side === 'original') this.#keys.set(key, { kind: isTombstone ? 'deleted' : 'lacking', offset })
    else if (side === 'both' || isTombstone) this.#keys.delete(key)
    else this.#keys.set(key, { kind: 'extra', offset })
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
