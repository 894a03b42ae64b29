import { entryOf, groupBy } from '../../base/lists.js'
import { shown } from '../../base/place.js'
import type { Millis } from '../../runtime/ports.js'
import type { RecordPosition } from '../controls/data/data-types.js'
import { NotShown } from './check-target.js'
import type { CheckFinding, CheckScenario } from './check-types.js'
import type { CommittedRange } from './client-watch.js'

/** A record that the check has written. */
export interface Entry extends RecordPosition {
  readonly key: string
  readonly isCopy: boolean
  readonly writtenAt: Millis
  /** Set if the consumer has committed or skipped the record before processing it. Kafka will not redeliver it. */
  passed?: Passing
  /** True if the consumer may have been processing this record at a crash: it was next in line in its partition. */
  wasInterrupted?: boolean
}

export interface Passing {
  /**
   * How the consumer moved past the record without processing it:
   *
   * - 'early': it committed the record before it had finished processing;
   * - 'dropped': it crashed during the processing. After the restart it committed the record without processing it,
   *   probably because it took the record for a duplicate;
   * - 'skipped': after a restart, it began to fetch at a later offset.
   */
  readonly kind: 'early' | 'dropped' | 'skipped'
  readonly scenario: CheckScenario
  readonly cause: string
}

const FINDINGS_MAX = 1000

/** Compares what the consumer has finished with what was written and committed, and collects the findings. */
export class Ledger {
  readonly counts = { written: 0, lost: 0, repeated: 0, 'out of order': 0, stalled: 0 }
  readonly findings: CheckFinding[] = []
  /** The kinds of problems found in each scenario, including problems that did not fit into the `findings` list. */
  readonly kinds = new Map<CheckScenario, Set<CheckFinding['kind']>>()
  /** The unfinished records, oldest first. */
  readonly open = new Set<Entry>()
  /** The partitions that have records, but no commit yet. */
  readonly uncommitted = new Set<number>()
  scenario: CheckScenario
  finishedCount = 0
  finishedSinceCommit = 0
  /** The shortest time from writing a record to seeing it finished. */
  fastestMs = Infinity
  hasFinishedCopy = false
  hasSkipped = false
  /** True if the consumer starts at the log end offset when a partition has no committed offset. */
  startsAtEnd = false
  /** The first key that the consumer reported as processed, but that matches no record written by this check. */
  strangeLine: string | null = null
  /**
   * Describes the first time that the consumer finished a record before an older one in the same partition. The two
   * records have different keys, so this is only a warning.
   */
  overtaking: string | null = null
  readonly #byKey = new Map<string, Entry[]>()
  readonly #repeated = new Set<Entry>()
  /** The records that count as finished only because they have appeared in a retry or dead letter topic. */
  readonly #handedOver = new Set<Entry>()
  readonly #commits = new Map<number, string>()
  #fault: { readonly text: string; readonly commits: ReadonlyMap<number, string> } | null = null

  constructor(scenario: CheckScenario) {
    this.scenario = scenario
  }

  /** The unfinished records that the consumer has not committed or skipped yet. */
  get backlog(): Entry[] {
    return [...this.open].filter(entry => entry.passed === undefined)
  }

  add(entry: Entry): void {
    entryOf(this.#byKey, entry.key, () => []).push(entry)
    this.open.add(entry)
    if (!this.#commits.has(entry.partition)) this.uncommitted.add(entry.partition)
    this.counts.written++
  }

  /** Remembers the fault that the check has just injected, so that later duplicates can name it as their cause. */
  onFault(text: string): void {
    this.#fault = { text, commits: new Map(this.#commits) }
  }

  /** Marks the records that the consumer may have been processing when it was killed. */
  onCrash(): void {
    for (const [oldest] of groupBy(this.backlog, entry => entry.partition).values()) oldest!.wasInterrupted = true
  }

  /**
   * Returns the record for a line ('KEY' or 'KEY OFFSET') that the consumer has reported. Throws NotShown if the line
   * is ambiguous, because it has no offset and several records have that key.
   */
  entryOf(line: string): Entry | undefined {
    const entries = this.#byKey.get(line)
    if (entries === undefined) {
      const [, key = '', offset] = /^(.*\S)\s+(\d+)$/.exec(line) ?? []
      return this.#byKey.get(key)?.findLast(entry => entry.offset === Number(offset))
    }
    if (entries.length === 1) return entries[0]
    throw new NotShown(
      `several records have the key ${shown(line)}, so the consumer must report their offsets too: ` +
        "as a line 'KEY OFFSET', or in the header 'offset' of its output",
    )
  }

  /**
   * Marks a record as finished, given the consumer's line for it ('KEY' or 'KEY OFFSET'). Reports a duplicate if the
   * record was finished already.
   */
  finish(line: string, nowMs: Millis): void {
    const entry = this.entryOf(line)
    if (entry === undefined) this.strangeLine ??= line
    else if (this.open.delete(entry)) this.#onFirstFinish(entry, nowMs)
    else if (!this.#handedOver.delete(entry) && !this.#repeated.has(entry)) {
      this.#repeated.add(entry)
      const commit = this.#fault?.commits.get(entry.partition)
      const after = `after ${this.#fault?.text}; the last commit before that was ${commit ?? 'none'}`
      this.report('repeated', entry, `it was finished again ${this.#fault === null ? 'without any fault' : after}`)
    }
  }

  /**
   * Marks a record as finished because it has appeared in a retry or dead letter topic. If the consumer later finishes
   * the record itself, that is not a duplicate.
   */
  handOver(line: string): void {
    const entry = this.entryOf(line)
    if (entry === undefined || !this.open.delete(entry)) return
    this.#handedOver.add(entry)
    this.finishedCount++
  }

  #onFirstFinish(entry: Entry, nowMs: Millis): void {
    this.finishedCount++
    this.finishedSinceCommit++
    this.fastestMs = Math.min(this.fastestMs, nowMs - entry.writtenAt)
    this.hasFinishedCopy ||= entry.isCopy
    const older = this.backlog.filter(other => other.partition === entry.partition && other.offset < entry.offset)
    const twin = older.find(({ key }) => key === entry.key)
    if (twin !== undefined) this.report('out of order', entry, `it was finished before offset ${twin.offset}`)
    else if (older.length > 0 && this.#byKey.size === this.counts.written) {
      this.overtaking ??= `offset ${entry.offset} of partition ${entry.partition} before offset ${older[0]!.offset}`
    }
  }

  /** Notes that the consumer has committed `ranges`. Returns the records in them that it has not yet processed. */
  commit(ranges: readonly CommittedRange[]): Entry[] {
    this.finishedSinceCommit = 0
    return ranges.flatMap(({ partition, from, to, text }) => {
      this.#commits.set(partition, text)
      this.uncommitted.delete(partition)
      const entries = this.#within(partition, from, to)
      const isDropped = entries.length === 1 && entries[0]!.wasInterrupted === true
      const cause = isDropped
        ? `it was in work during a crash; then ${text} arrived, but the record was never finished`
        : `${text} arrived before the record was finished`
      for (const entry of entries)
        entry.passed = { kind: isDropped ? 'dropped' : 'early', scenario: this.scenario, cause }
      return entries
    })
  }

  /**
   * Notes the offset at which a new consumer process starts to fetch a partition. Unfinished records before that offset
   * have been skipped.
   */
  resume(partition: number, offset: number): void {
    const commit = this.#commits.get(partition)
    const cause = `the restarted consumer began at offset ${offset}; its last commit was ${commit}`
    for (const entry of this.#within(partition, 0, offset)) {
      if (commit === undefined) {
        // Do not count the record as lost. The group has no committed offset, and the user may have set
        // auto.offset.reset=latest on purpose.
        this.startsAtEnd = true
        this.open.delete(entry)
      } else {
        this.hasSkipped = true
        entry.passed = { kind: 'skipped', scenario: this.scenario, cause }
      }
    }
  }

  #within(partition: number, from: number, to: number): Entry[] {
    return this.backlog.filter(each => each.partition === partition && each.offset >= from && each.offset < to)
  }

  report(kind: CheckFinding['kind'], { key, partition, offset }: Entry, cause: string, scenario = this.scenario): void {
    entryOf(this.kinds, scenario, () => new Set()).add(kind)
    if (++this.counts[kind] <= FINDINGS_MAX) this.findings.push({ kind, scenario, key, partition, offset, cause })
  }
}
