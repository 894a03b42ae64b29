/*
 * The one judge of acknowledged records. A ledger belongs to one log, usually a partition. It knows only what the test
 * has sent and what clients were told, and it uses no code of the product. Kinds of findings:
 *
 * - lost        a record that was acknowledged or read before is missing
 * - changed     an offset has another record than the one that was acknowledged or read there before
 * - duplicated  a record appears again, although its producer is idempotent or has sent it only once
 * - reordered   the records of a producer that must keep its order are in another order
 * - unexpected  nobody sent this record to the log
 * - refused     a record appears, although the client was told that it is not committed
 * - gap         an offset is missing in a log that has no compaction and no transactions
 *
 * A record is identified by its value, so each value must be unique within its log. Whether a transaction is whole
 * depends on several logs: `TransactionHistory` in test/sim/checkers/transactions.ts judges that.
 */
import assert from 'node:assert/strict'

export interface Finding {
  readonly kind: 'lost' | 'changed' | 'duplicated' | 'reordered' | 'unexpected' | 'refused' | 'gap'
  readonly value: string
  readonly text: string
}

/** What was promised for a record that the test has sent. By default, it may appear once, at any place. */
export interface Origin {
  /** True if a producer without idempotence may have sent the record again. */
  readonly mayRepeat?: boolean
  /** The record must come after those of the same writer that have lower numbers. */
  readonly order?: { readonly writer: string; readonly number: number } | undefined
}

export interface LedgerRules {
  /** Returns null for a value that nobody has sent. Without this function, the log may have any value once. */
  readonly originOf?: (value: string) => Origin | null
  readonly hasNoGaps?: boolean
}

/** The values of a log by ascending offset. A reader that gets no offsets passes `values.entries()`. */
export type Log = Iterable<readonly [offset: number, value: string]>

/** How many findings an error shows. */
const SHOWN_MAX = 20
/** Messages leave out the padding of large values. */
const SHOWN_LENGTH_MAX = 60

export class Ledger {
  readonly name: string
  /** The values in the order of their acknowledgements. */
  readonly acknowledged: string[] = []
  readonly #rules: LedgerRules
  /** Records that must stay at their offset, and how we know. */
  readonly #firm = new Map<number, { readonly value: string; readonly how: string }>()
  /** Records that were acknowledged without their offset. */
  readonly #somewhere: string[] = []
  readonly #refused = new Set<string>()
  /** Offsets at which a client was later told of another record. */
  readonly #conflicts: { readonly offset: number; readonly finding: Finding }[] = []

  constructor(name: string, rules: LedgerRules = {}) {
    this.name = name
    this.#rules = rules
  }

  /** The record must stay, and at this offset if the client got one. Returns a finding if the offset is taken. */
  acknowledge(value: string, offset?: number): Finding | null {
    this.acknowledged.push(value)
    if (offset !== undefined) return this.confirm(offset, value, 'was acknowledged')
    this.#somewhere.push(value)
    return null
  }

  /** The record must never appear. A time-out is no refusal: such a record may appear or not, and needs no entry. */
  refuse(value: string): void {
    this.#refused.add(value)
  }

  /** A client was told that this offset has this record, so it must stay. Returns a finding if the offset is taken. */
  confirm(offset: number, value: string, how: string): Finding | null {
    const known = this.#firm.get(offset)
    if (known === undefined) this.#firm.set(offset, { value, how })
    if (known === undefined || known.value === value) return null
    const finding = this.#finding('changed', value, `${how} at ${offset}, where ${shorten(known.value)} ${known.how}`)
    this.#conflicts.push({ offset, finding })
    return finding
  }

  /** Returns what clients were last told about each offset, by ascending offset. */
  toldRecords(): Map<number, string> {
    const told = new Map([...this.#firm].sort(([a], [b]) => a - b).map(([offset, { value }]) => [offset, value]))
    for (const { offset, finding } of this.#conflicts) told.set(offset, finding.value)
    return told
  }

  /** Compares a complete read with the ledger. It changes nothing, so a caller may read and check again. */
  check(log: Log, reader = 'the reader'): Finding[] {
    const records = [...log]
    const conflicts = this.#conflicts.map(({ finding }) => finding)
    return [...conflicts, ...this.#findMissing(records, reader), ...this.#findSurplus(records)]
  }

  /** Throws unless `check` finds nothing. */
  verify(log: Log): void {
    const findings = this.check(log)
    if (findings.length === 0) return
    const counts = [...Map.groupBy(findings, ({ kind }) => kind)].map(([kind, { length }]) => `${length} ${kind}`)
    const summary = `${this.name}: ${counts.join(', ')}, of ${this.acknowledged.length} acknowledged records`
    assert.fail([summary, ...findings.slice(0, SHOWN_MAX).map(({ text }) => text)].join('\n'))
  }

  *#findMissing(records: Log, reader: string): Iterable<Finding> {
    const found = new Map(records)
    const values = new Set(Array.from(records, ([, value]) => value))
    for (const [offset, { value, how }] of this.#firm) {
      const instead = found.get(offset)
      if (instead === value) continue
      const text = `${how} at ${offset}, where ${reader} found ${shorten(instead ?? 'nothing')}`
      if (instead !== undefined) yield this.#finding('changed', value, text)
      if (instead === undefined || !values.has(value)) yield this.#finding('lost', value, text)
    }
    for (const value of this.#somewhere) {
      if (!values.has(value)) yield this.#finding('lost', value, `was acknowledged, but ${reader} did not find it`)
    }
  }

  *#findSurplus(records: Log): Iterable<Finding> {
    const { originOf = (): Origin => ({}), hasNoGaps } = this.#rules
    const offsetOf = new Map<string, number>()
    const lastOf = new Map<string, number>()
    let next = 0
    for (const [offset, value] of records) {
      if (hasNoGaps && offset !== next) yield this.#finding('gap', value, `is at ${offset}, but ${next} is missing`)
      next = offset + 1
      if (this.#refused.has(value)) yield this.#finding('refused', value, `was refused, but is at ${offset}`)

      const origin = originOf(value)
      const first = offsetOf.get(value)
      if (first === undefined) offsetOf.set(value, offset)
      if (origin === null) yield this.#finding('unexpected', value, `is at ${offset}, but nobody sent it there`)
      else if (first !== undefined) {
        if (!origin.mayRepeat) yield this.#finding('duplicated', value, `is at ${first} and at ${offset}`)
      } else if (origin.order !== undefined) {
        const { writer, number } = origin.order
        const last = lastOf.get(writer) ?? -1
        if (number < last) yield this.#finding('reordered', value, `is at ${offset}, after number ${last} of ${writer}`)
        lastOf.set(writer, number)
      }
    }
  }

  #finding(kind: Finding['kind'], value: string, text: string): Finding {
    return { kind, value, text: `${this.name}: ${shorten(value)} ${text}` }
  }
}

/** Returns the values of the findings of one kind. A duplicate is listed once for each surplus copy. */
export function valuesOf(findings: readonly Finding[], kind: Finding['kind']): string[] {
  return findings.filter(finding => finding.kind === kind).map(({ value }) => value)
}

function shorten(value: string): string {
  return value.slice(0, SHOWN_LENGTH_MAX)
}
