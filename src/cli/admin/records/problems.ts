/** Counts the records that `consume` could not decode or filter, so that they are not mistaken for non-matches. */
import { Failure } from '../../../kafka-client/failure.js'
import { nameOf } from '../../../kafka-client/partitions.js'
import { NO_REGISTRY } from '../../../serde/registry/registry-calls.js'
import type { PlacedRecord } from '../../../serde/types.js'
import { counted } from '../table.js'

const SENTENCES = {
  undecoded: (records: string) => `skipped ${records} that could not be decoded`,
  unfiltered: (records: string) => `skipped ${records} for which the filter could not be evaluated`,
  unreadable: (records: string) => `printed ${records} without decoding`,
}

/** Matches the filter's error for a record that lacks a field, which is ordinary with several event types. */
const MISSING_FIELD = / no (field|header|item) /

export type ProblemKind = keyof typeof SENTENCES

interface Tally {
  count: number
  /** The value of `count` when the last warning was printed. */
  reported: number
  readonly first: string
}

export class Problems {
  readonly #warn: (message: string) => void
  readonly #follows: boolean
  readonly #tallies = new Map<ProblemKind, Tally>()
  /** The first record that the filter skipped although it has the fields, so that it may be a match. */
  #undecided: string | undefined

  constructor(warn: (message: string) => void, follows: boolean) {
    this.#warn = warn
    this.#follows = follows
  }

  /** Counts a problem. With --follow there may be no final report, so it warns at the 1st, 10th, 100th and so on. */
  add(kind: ProblemKind, record: PlacedRecord, reason: string): void {
    const tally = this.#tallies.get(kind) ?? { count: 0, reported: 0, first: `${placeOf(record)}: ${reason}` }
    this.#tallies.set(kind, tally)
    tally.count++
    if (kind === 'unfiltered' && !MISSING_FIELD.test(reason)) this.#undecided ??= `${placeOf(record)}: ${reason}`
    if (this.#follows && tally.count >= 10 * tally.reported) this.#report(kind, tally)
  }

  /** Prints a warning for the problems that have not been reported yet. */
  report(): void {
    for (const [kind, tally] of this.#tallies) if (tally.count > tally.reported) this.#report(kind, tally)
  }

  /** Throws Failure if records were not decoded, if the filter failed on a value, or if it had errors and no match. */
  check(printed: number): void {
    const undecoded = this.#tallies.get('undecoded') ?? this.#tallies.get('unreadable')
    if (undecoded !== undefined) {
      const advice = undecoded.first.includes(NO_REGISTRY)
        ? 'add --registry URL. If all have one schema, --no-registry with --value-schema FILE or --key-schema FILE works too'
        : undecoded.first.includes("reader's schema")
          ? 'to decode each with its own schema, leave out the schema file'
          : 'if they have no schema, name their format with --key-format or --value-format'
      throw new Failure(`some records could not be decoded; ${advice}`)
    }
    if (printed === 0 && this.#tallies.size > 0) {
      const isMissing = MISSING_FIELD.test(this.#tallies.get('unfiltered')!.first)
      const advice = isMissing ? '; has() guards an optional field' : ''
      throw new Failure(`no record matched, but the filter did not fit all of them${advice}`)
    }
    if (this.#undecided !== undefined) {
      throw new Failure(`matches may be missing, because the filter failed on ${this.#undecided}`)
    }
  }

  #report(kind: ProblemKind, tally: Tally): void {
    tally.reported = tally.count
    const first = tally.count === 1 ? ': ' : '; the first is '
    this.#warn(SENTENCES[kind](counted(tally.count, 'record')) + first + tally.first)
  }
}

export function placeOf(record: PlacedRecord): string {
  return `${nameOf(record)}@${record.offset}`
}
