import { entryOf } from '../../base/lists.js'
import { shown } from '../../base/place.js'
import { nameOf } from '../../kafka-client/partitions.js'
import type { Millis } from '../../runtime/ports.js'
import type { RecordPosition } from '../controls/data/data-types.js'
import { NotShown } from './check-target.js'
import type { CheckFinding, CheckReport, CheckScenario } from './check-types.js'
import type { CommittedRange, TopicRange } from './client-watch.js'
import type { WorkRecord } from './workload.js'

/** What a record may have met. 'status' and 'statusOutage' are 'error' and 'outage' in the form of HTTP status 503. */
export type FaultKind = 'hold' | 'error' | 'outage' | 'status' | 'statusOutage' | 'deadLetter' | 'other'

/** A record that the check has written. Only the ledger changes it. */
export type Entry = Readonly<OwnEntry>

interface OwnEntry extends RecordPosition, WorkRecord {
  readonly writtenAt: Millis
  /** True if the record was written to tell a filter from a loss. */
  readonly isProbe?: boolean
  /** The number of lines that the consumer has reported for the record. */
  results?: number
  /** The latest fault during which the record waited for the consumer. */
  fault?: FaultKind
  /** The latest HTTP error status with which the dependency itself answered a request that named the record. */
  errorStatus?: number
  /** True if the record has no result, and yet the consumer skips it as a duplicate. */
  isMarkedAsSeen?: boolean
  /** Set if the consumer has committed or skipped the record before processing it. Kafka will not redeliver it. */
  passed?: Passing
  /** True if the consumer may have been processing this record at a crash: it was next in line in its partition. */
  wasInterrupted?: boolean
  /** Set once the consumer has moved the record to a retry or dead letter topic. The first is its original position. */
  stops?: Stop[]
}

export interface TopicPosition extends RecordPosition {
  readonly topic: string
}

/** A position from which the consumer can get a moved record. Kafka redelivers the record until all are committed. */
interface Stop extends TopicPosition {
  /** The latest fault when the record arrived here. It is compared only by identity. */
  readonly fault: object | null
  /** Describes the commit that has covered this position. */
  commit?: string | undefined
}

export interface Passing {
  /**
   * How the consumer moved past the record without processing it:
   *
   * - 'early': it committed the record before it had finished processing;
   * - 'dropped': it crashed during the processing. After the restart it committed the record without processing it,
   *   probably because it took the record for a duplicate;
   * - 'skipped': after a restart, it began to fetch at a later offset;
   * - 'unread': the partition had no committed offset, and the consumer began to fetch at its end.
   */
  readonly kind: 'early' | 'dropped' | 'skipped' | 'unread'
  readonly scenario: CheckScenario
  readonly cause: string
  readonly at: Millis
  /** The commit that has passed the record. */
  readonly commit?: Commit & {
    /** The committed offset, and the highest offset of the partition that was finished then. */
    readonly to: number
    readonly newestFinished: number
  }
}

export interface Commit {
  readonly at: Millis
  /** The time since the previous commit, or since the process began to fetch. */
  readonly gapMs: Millis
  /** The records whose results are in the transaction that this commit ends. */
  readonly inTransaction?: ReadonlySet<Entry | undefined>
}

const FINDINGS_MAX = 1000

/** What the ledger has seen of the consumer so far. */
class Sightings {
  finishedCount = 0
  finishedSinceCommit = 0
  /** The most records that were finished between two commits. */
  largestBatch = 0
  /** The shortest time from writing a record to seeing it finished. */
  fastestMs = Infinity
  hasResults = false
  hasFinishedCopy = false
  /** A record is finished when it has this many results. */
  resultsPerRecord = 1
  hasRepeatedWithoutFault = false
  /** The first key that the consumer reported as processed, but that matches no record written by this check. */
  strangeLine: string | null = null
  /**
   * Describes the first time that the consumer finished a record before an older one in the same partition. The two
   * records have different keys, so this is only a warning.
   */
  overtaking: string | null = null

  /** The most unfinished records that one commit has covered. */
  mostEarly = 0
  /** True once a record was finished after its commit. That proves an early commit, which no filter can explain. */
  hasFinishedLate = false
  /** True once the newest record of a commit was finished after that commit. */
  commitsBeforeWork = false
  hasSkipped = false

  /** The longest time by which the commit of a retry came before its result. Null if none came too early. */
  lateRetryMs: Millis | null = null
  deadLetterCount = 0
  /** For each topic, the topics from which the consumer has moved records there. */
  readonly sources = new Map<string, Set<string>>()
  /** True if failing work has led to a dead letter that names none of our records. */
  hasStrangeDeadLetter = false
  filtersByKey = false
  firstFiltered: Entry | null = null
  /** The first lost record, apart from those that were skipped at the start. */
  firstLost: Entry | null = null

  firstFaultAt = Infinity
  /** The fault that lasts right now, so that it can hit new records too. */
  lastingFault: FaultKind | null = null
}

/**
 * Compares what the consumer has finished with what was written and committed, and collects the findings. Other code
 * tells it of events, and reads the results.
 */
export class Ledger {
  readonly #seen = new Sightings()
  readonly #counts = { written: 0, lost: 0, repeated: 0, 'out of order': 0, stalled: 0, filtered: 0 }
  readonly #open = new Set<OwnEntry>()
  readonly #uncommitted = new Set<number>()
  readonly seen: Readonly<Sightings> = this.#seen
  readonly counts: CheckReport['counts'] = this.#counts
  /** The unfinished records, oldest first. */
  readonly open: ReadonlySet<Entry> = this.#open
  /** The partitions that have records, but no commit yet. */
  readonly uncommitted: ReadonlySet<number> = this.#uncommitted
  #scenario: CheckScenario
  #findings: CheckFinding[] = []
  /** The kinds of problems found in each scenario, including problems that did not fit into the `findings` list. */
  readonly #kinds = new Map<CheckScenario, Set<CheckFinding['kind']>>()
  readonly #byKey = new Map<string, OwnEntry[]>()
  /** The `backlog` of each partition, oldest first. */
  readonly #backlogs = new Map<number, Set<OwnEntry>>()
  #waiting: OwnEntry[] = []
  readonly #skippedAtStart: OwnEntry[] = []
  /** The highest finished offset of each partition. */
  readonly #newest = new Map<number, number>()
  #newestWrittenAt = -Infinity
  #hasSharedKeys = false
  #seemsToFilter = false
  readonly #outOfOrder = new Set<Entry>()
  readonly #topic: string
  /** The positions of the records that the check has written, as `PARTITION OFFSET`. */
  readonly #written = new Set<string>()
  /** The topics that the consumer reads. A record in one of them is not finished. */
  readonly #followed = new Set<string>()
  /** The topics from which a record has led to a result, or to another topic. The others may be only logged. */
  readonly #retryTopics = new Set<string>()
  readonly #commits = new Map<number, CommittedRange>()
  #fault: { readonly text: string; readonly commits: ReadonlyMap<number, CommittedRange> } | null = null

  constructor(scenario: CheckScenario, topic: string) {
    this.#scenario = scenario
    this.#topic = topic
    this.#followed.add(topic)
    this.#retryTopics.add(topic)
  }

  get scenario(): CheckScenario {
    return this.#scenario
  }

  get findings(): readonly CheckFinding[] {
    return this.#findings
  }

  /** The unfinished records that the consumer has not committed or skipped yet. */
  get backlog(): Entry[] {
    return [...this.#backlogs.values()].flatMap(entries => [...entries])
  }

  /** The unfinished records that the consumer has committed or skipped. */
  get passed(): Entry[] {
    return [...this.#open].filter(entry => entry.passed !== undefined)
  }

  /** The unfinished records that the consumer has moved to a topic that it reads. */
  get retries(): Entry[] {
    return [...this.#open].filter(entry => entry.stops !== undefined)
  }

  /** The records that the consumer never read, because it started behind them in a partition without a commit. */
  get skippedAtStart(): Entry[] {
    return this.#skippedAtStart.filter(entry => entry.results === undefined)
  }

  /** The records that the consumer probably has yet to work on, whether or not it has committed them. */
  get waiting(): readonly Entry[] {
    this.#waiting = this.#waiting.filter(entry => this.#open.has(entry) && !entry.stops && !this.isBehind(entry))
    return this.#waiting
  }

  /** True if a filter is the likely reason why a committed record has no result. */
  get filters(): boolean {
    return this.#seemsToFilter && !this.#seen.hasFinishedLate
  }

  readonly isKey = (text: string): boolean => this.#byKey.has(text)

  hasFound(kind: CheckFinding['kind'], scenario: CheckScenario): boolean {
    return this.#kinds.get(scenario)?.has(kind) ?? false
  }

  /** Whether the consumer committed the record at least `graceMs` before the first fault. */
  isBeforeFaults({ passed }: Entry, graceMs: Millis): boolean {
    return passed !== undefined && passed.at + graceMs <= this.#seen.firstFaultAt
  }

  isInBacklog(entry: Entry): boolean {
    return this.#open.has(entry) && entry.passed === undefined && entry.stops === undefined
  }

  /** Whether the record is in a topic that the consumer reads, but from which it has never processed a record. */
  isInSilentTopic({ stops }: Entry): boolean {
    return stops !== undefined && !this.#retryTopics.has(stops.at(-1)!.topic)
  }

  /** Whether the consumer has finished a later record: of the same partition, or of any once this one is committed. */
  isBehind({ partition, offset, passed, writtenAt }: Entry): boolean {
    return offset < (this.#newest.get(partition) ?? 0) || (passed !== undefined && writtenAt < this.#newestWrittenAt)
  }

  begin(scenario: CheckScenario): void {
    this.#scenario = scenario
  }

  add(entry: OwnEntry): void {
    if (entryOf(this.#byKey, entry.key, () => []).push(entry) > 1) this.#hasSharedKeys = true
    entryOf(this.#backlogs, entry.partition, () => new Set()).add(entry)
    this.#open.add(entry)
    this.#written.add(`${entry.partition} ${entry.offset}`)
    if (entry.isProbe) return
    this.#waiting.push(entry)
    if (this.#seen.lastingFault !== null) entry.fault = this.#seen.lastingFault
    if (!this.#commits.has(entry.partition)) this.#uncommitted.add(entry.partition)
    this.#counts.written++
  }

  /** Stops tracking a record, so that its key can be written again. */
  forget(entry: Entry): void {
    this.#close(entry)
    const others = this.#byKey.get(entry.key)!.filter(other => other !== entry)
    if (others.length > 0) this.#byKey.set(entry.key, others)
    else this.#byKey.delete(entry.key)
  }

  #close(entry: Entry): boolean {
    this.#backlogs.get(entry.partition)!.delete(entry)
    return this.#open.delete(entry)
  }

  /** Notes that a record without any fault gave a result only under a new key. */
  onFilterByKey(): void {
    this.#seen.filtersByKey = true
  }

  /** Notes whether only a copy with a new key gave a result when a lost record was written again. */
  onWrittenAgain(entry: OwnEntry, isMarkedAsSeen: boolean): void {
    entry.isMarkedAsSeen = isMarkedAsSeen
  }

  countFiltered(entry: Entry): void {
    this.#seemsToFilter = true
    this.#seen.firstFiltered ??= entry
    if (entry.results === undefined) this.#counts.filtered++
  }

  /** Learns whether the consumer filters, and how many results a record gives. Does nothing after the first fault. */
  learn(mayFilter = true): void {
    if (this.#fault !== null) return
    this.#seemsToFilter = mayFilter && this.passed.some(entry => entry.stops === undefined)
    const entries = [...this.#byKey.values()].flat()
    const complete = entries.filter(each => each.results && each.offset < (this.#commits.get(each.partition)?.to ?? 0))
    const count = complete[0]?.results ?? 1
    if (count === 1 || !complete.every(({ results }) => results === count)) return
    // The further results of each record were taken for repeats.
    this.#seen.resultsPerRecord = count
    this.#counts.repeated = 0
    this.#seen.hasRepeatedWithoutFault = false
    this.#kinds.get(this.#scenario)?.delete('repeated')
    this.#findings = this.#findings.filter(({ kind }) => kind !== 'repeated')
  }

  /** Remembers the fault that the check has just injected, so that later findings can name it as their cause. */
  onFault(text: string, nowMs: Millis, kind: FaultKind = 'other'): void {
    this.#fault = { text, commits: new Map(this.#commits) }
    this.#seen.firstFaultAt = Math.min(this.#seen.firstFaultAt, nowMs)
    const waiting: readonly OwnEntry[] = this.waiting
    for (const entry of waiting) if (entry.passed === undefined || entry.fault === undefined) entry.fault = kind
  }

  /** Like `onFault`, for a fault that also meets the records that are written until `onFaultsRemoved`. */
  onLastingFault(text: string, nowMs: Millis, kind: FaultKind): void {
    this.onFault(text, nowMs, kind)
    this.#seen.lastingFault = kind
  }

  onFaultsRemoved(): void {
    this.#seen.lastingFault = null
  }

  /** Notes that a dependency itself has answered `request` with an HTTP error status. */
  onErrorStatus(status: number, request: string): void {
    for (const word of request.match(/[\p{L}\d_~-]+/gu) ?? []) {
      for (const entry of this.#byKey.get(word) ?? []) entry.errorStatus = status
    }
  }

  /** Notes that a held request has become an error, because the consumer has stopped waiting for it. */
  onAbandoned(): void {
    for (const entry of this.#open) if (entry.passed === undefined && entry.fault === 'hold') entry.fault = 'error'
  }

  /** Marks the records that the consumer may have been processing when it was killed. */
  onCrash(): void {
    for (const [oldest] of this.#backlogs.values()) if (oldest !== undefined) oldest.wasInterrupted = true
    this.#waiting = this.#waiting.filter(entry => entry.passed === undefined)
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
        "as a line 'KEY OFFSET', or in the header 'offset' of its output. Or use a unique field as --key-column",
    )
  }

  /**
   * Marks a record as finished, given the consumer's line for it ('KEY' or 'KEY OFFSET'). Reports a duplicate if the
   * record was finished already. Returns the record if this line has finished it.
   */
  finish(line: string, nowMs: Millis): Entry | undefined {
    const entry: OwnEntry | undefined = this.entryOf(line)
    if (entry === undefined) {
      this.#seen.strangeLine ??= line
      return
    }
    this.#seen.hasResults = true
    entry.results = (entry.results ?? 0) + 1
    if (entry.results === this.#seen.resultsPerRecord && this.#close(entry)) {
      this.#onFirstFinish(entry, nowMs)
      return entry
    }
    if (entry.results === this.#seen.resultsPerRecord + 1 && !entry.isProbe) {
      const commit = this.#fault?.commits.get(entry.partition)?.text
      this.#seen.hasRepeatedWithoutFault ||= this.#fault === null
      const after = `after ${this.#fault?.text}; the last commit before that was ${commit ?? 'none'}`
      this.report('repeated', entry, `it was finished again ${this.#fault === null ? 'without any fault' : after}`)
    }
    return
  }

  /**
   * Notes that a record has appeared in a retry or dead letter topic. That finishes the record, unless the consumer
   * reads this topic too. If the consumer later finishes the record itself, that is not a duplicate.
   */
  handOver(line: string, position: TopicPosition): void {
    const isBack = position.topic === this.#topic
    if (isBack && this.#written.has(`${position.partition} ${position.offset}`)) return
    const entry: OwnEntry | undefined = this.entryOf(line)
    if (entry === undefined) this.#seen.hasStrangeDeadLetter ||= this.#scenario === 'work-error' && !isBack
    if (entry === undefined || !this.#open.has(entry)) return

    if (entry.stops === undefined) {
      const { partition, offset, passed } = entry
      entry.stops = [{ topic: this.#topic, partition, offset, fault: this.#fault, commit: passed?.cause }]
      this.#backlogs.get(partition)!.delete(entry)
      this.#seen.finishedCount++
      this.#seen.deadLetterCount++
    } else if (entry.stops.at(-1)!.topic !== position.topic) this.#noteRetried(entry.stops)
    // A second copy in a topic may come from a redelivery at an earlier stop, and not from the last one.
    const { stops } = entry
    if (stops.every(({ topic }) => topic !== position.topic) || stops.slice(0, -1).every(({ commit }) => commit))
      entryOf(this.#seen.sources, position.topic, () => new Set()).add(stops.at(-1)!.topic)
    entry.stops.push({ ...position, fault: this.#fault })
    delete entry.passed
    if (!this.#followed.has(position.topic)) this.#open.delete(entry)
  }

  /** Notes that the consumer reads a topic. It may subscribe late, so the records that are there become unfinished. */
  follow(topic: string): void {
    if (this.#followed.has(topic)) return
    this.#followed.add(topic)
    for (const entry of [...this.#byKey.values()].flat()) {
      if (entry.stops?.at(-1)?.topic !== topic || entry.results !== undefined) continue
      // The commit of the original position may have come while the record counted as finished.
      const commit = this.#commits.get(entry.partition)
      if (commit !== undefined && entry.offset < commit.to) entry.stops[0]!.commit ??= commit.text
      this.#open.add(entry)
    }
  }

  /** Learns that a record's last topic is a retry topic, unless an earlier copy may explain its progress. */
  #noteRetried(stops: readonly Stop[]): void {
    const [last, previous] = [stops.at(-1)!, stops.at(-2)!]
    const isOnlyCopy = previous.topic !== last.topic || previous.commit !== undefined
    if (last.fault === this.#fault && isOnlyCopy) this.#retryTopics.add(last.topic)
  }

  /** Notes the commits of moved records. Returns those that are unfinished, and that Kafka will now not redeliver. */
  commitRetries(ranges: readonly TopicRange[], { at, gapMs, inTransaction }: Commit): Entry[] {
    const retries: readonly OwnEntry[] = this.retries.filter(({ passed }) => passed === undefined)
    for (const stop of retries.flatMap(({ stops }) => stops!)) {
      const { offset } = stop
      stop.commit ??= ranges.find(one => nameOf(one) === nameOf(stop) && offset >= one.from && offset < one.to)?.text
    }
    const early = retries.filter(entry => entry.stops!.every(({ commit }) => commit) && !inTransaction?.has(entry))
    for (const entry of early) {
      const last = entry.stops!.at(-1)!
      const cause = `it was moved to ${nameOf(last)} offset ${last.offset}; there, ${last.commit} arrived before the record was finished`
      entry.passed = {
        kind: 'early',
        scenario: this.#scenario,
        cause,
        at,
        commit: { at, gapMs, to: 0, newestFinished: -1 },
      }
    }
    return early
  }

  #onFirstFinish(entry: Entry, nowMs: Millis): void {
    const { stops, passed } = entry
    if (stops !== undefined) this.#noteRetried(stops)
    if (stops && passed) this.#seen.lateRetryMs = Math.max(this.#seen.lateRetryMs ?? 0, nowMs - passed.at)
    this.#seen.finishedCount++
    this.#seen.largestBatch = Math.max(this.#seen.largestBatch, ++this.#seen.finishedSinceCommit)
    this.#seen.fastestMs = Math.min(this.#seen.fastestMs, nowMs - entry.writtenAt)
    this.#seen.hasFinishedCopy ||= entry.isCopy
    this.#seen.hasFinishedLate ||= stops === undefined && passed?.commit !== undefined
    this.#seen.commitsBeforeWork ||= entry.passed?.commit?.to === entry.offset + 1
    this.#newestWrittenAt = Math.max(this.#newestWrittenAt, entry.writtenAt)

    // Judge the order only when the older record is finished. Until then, it may be filtered.
    const { partition, offset, key } = entry
    const newest = this.#newest.get(partition) ?? -1
    if (offset > newest) this.#newest.set(partition, offset)
    else if (!this.#hasSharedKeys && stops === undefined)
      this.#seen.overtaking ??= `offset ${newest} of partition ${partition} before offset ${offset}`
    for (const twin of offset > newest ? [] : this.#byKey.get(key)!) {
      if (twin.partition !== partition || twin.offset <= offset || !twin.results || this.#outOfOrder.has(twin)) continue
      this.#outOfOrder.add(twin)
      this.report('out of order', twin, `it was finished before offset ${offset}`)
    }
  }

  /** Notes that the consumer has committed `ranges`. Returns the records in them that it has not yet processed. */
  commit(ranges: readonly CommittedRange[], { at, gapMs, inTransaction }: Commit): Entry[] {
    this.#seen.finishedSinceCommit = 0
    const covered = ranges.map(({ partition, from, to }) => this.#takeFromBacklog(partition, from, to))
    const early = covered.flat().filter(entry => !inTransaction?.has(entry))
    for (const [index, range] of ranges.entries()) {
      const entries = covered[index]!
      this.#commits.set(range.partition, range)
      this.#uncommitted.delete(range.partition)
      const kind = entries.length === 1 && entries[0]!.wasInterrupted === true ? 'dropped' : 'early'
      const cause =
        kind === 'dropped'
          ? `it was in work during a crash; then ${range.text} arrived, but the record was never finished`
          : `${range.text} arrived before the record was finished`
      const commit = {
        at,
        gapMs,
        to: range.to,
        newestFinished: this.#newest.get(range.partition) ?? -1,
      }
      for (const entry of entries) {
        entry.passed = { kind, scenario: this.#scenario, cause, at, ...(!inTransaction?.has(entry) && { commit }) }
      }
    }
    this.#seen.mostEarly = Math.max(this.#seen.mostEarly, early.length)
    return early
  }

  /**
   * Notes the offset at which a new consumer process starts to fetch a partition. Unfinished records before that offset
   * have been skipped.
   */
  resume(partition: number, offset: number, at: Millis): void {
    const commit = this.#commits.get(partition)?.text
    const cause =
      commit === undefined
        ? `the group had no committed offset, and the consumer began at offset ${offset}`
        : `the restarted consumer began at offset ${offset}; its last commit was ${commit}`
    for (const entry of this.#takeFromBacklog(partition, 0, offset)) {
      entry.passed = { kind: commit === undefined ? 'unread' : 'skipped', scenario: this.#scenario, cause, at }
      if (commit === undefined) {
        // Most clients start at the end by default. The check goes on, so that this loss does not hide other bugs.
        this.#skippedAtStart.push(entry)
        this.#open.delete(entry)
      } else this.#seen.hasSkipped = true
    }
  }

  #takeFromBacklog(partition: number, from: number, to: number): OwnEntry[] {
    const backlog = this.#backlogs.get(partition)
    const taken = []
    for (const entry of backlog ?? []) {
      if (entry.offset >= to) break
      if (entry.offset >= from && backlog!.delete(entry)) taken.push(entry)
    }
    return taken
  }

  report(kind: CheckFinding['kind'], entry: Entry, cause: string, scenario = this.#scenario): void {
    const { key, partition, offset } = entry
    if (kind === 'lost' && entry.passed?.kind !== 'unread') this.#seen.firstLost ??= entry
    entryOf(this.#kinds, scenario, () => new Set()).add(kind)
    if (++this.#counts[kind] <= FINDINGS_MAX) this.#findings.push({ kind, scenario, key, partition, offset, cause })
  }
}
