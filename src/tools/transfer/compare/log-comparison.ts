import * as batch from '#protocol/records/batch.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { lastOffsetAt } from '#storage/segment/any-batch.js'
import { Failure } from '../../../kafka-client/failure.js'
import { sentence } from '../../../runtime/text.js'
import { type DifferenceKind, OffsetTally, offsetsText } from './findings.js'
import { FETCH_BYTES_MAX, LiveLog } from './live-log.js'
import { isSameBatch, isSameEntry, type LogEntry, readEntries, readProducer } from './log-entries.js'
import { type KeyBudget, type RecordSide, TableDifference } from './table-difference.js'

/** The tolerance when comparing timestamps, for clock skew and replication delay. */
export const CLOCK_MARGIN_MS = 300_000
export const KEYS_MAX = 1_000_000
const SCANS_MAX = 10
/**
 * The longest offset gap that we attribute to transactions. Redpanda skips one offset whenever a transaction begins.
 */
const SHORT_GAP_MAX = 16

export interface LogParts {
  /** What messages call the two sides, such as 'the backup' and 'the cluster'. */
  readonly nouns: { readonly copy: string; readonly original: string }
  readonly original: LiveLog
  /** A mirrored partition, or a log in a backup. A mirrored partition can change while we compare it. */
  readonly copy: LiveLog | { readonly start: number }
  /** The end of the compared range. */
  readonly end: number
  /** Yields the batches of the copy before `end`, one or several at a time. */
  readCopy(): AsyncIterable<Uint8Array>
  readonly isCompacted: boolean
  readonly allowsGaps: boolean
  /** Whether a tombstone after `end` may have expired by now. */
  mayLoseTombstones(): boolean
  /** Whether the retention of the copy may have deleted a record with this timestamp. */
  isExpired?(timestamp: number): boolean
  /** Whether the copy, at this size, is large enough that `retention.bytes` may have deleted its oldest records. */
  isFull?(bytes: number): boolean
  /**
   * Whether this COMMIT marker came too late for the backup's snapshot. If so, the backup rightly has ABORT instead.
   */
  isLateCommit?(entry: LogEntry): boolean
  readonly budget: KeyBudget
  /** Counts the equal records. */
  readonly findings: { records: number }
}

/** Walks through a partition and its copy side by side. */
export class LogComparison {
  readonly verdicts: [DifferenceKind, string][] = []
  /** The records that only the copy has, at or after the original's start offset. */
  readonly extra = new OffsetTally()
  /** True after a read failure, or after the two logs differed at the same offset. The rest is not compared. */
  isStopped = false
  readonly parts: LogParts
  readonly #table: TableDifference
  /** The records that only the original has, at or after the copy's start offset. */
  readonly #lacking = new OffsetTally()
  /** The records that only the original has, before the copy's start offset. */
  readonly #deleted = new OffsetTally()
  /** The offsets that neither side has. */
  readonly #gaps = { short: new OffsetTally(), long: new OffsetTally() }
  /** The producers that have an open transaction at the current position in the copy. */
  readonly #openProducers = new Set<number>()
  #markers = 0
  #copyBytes = 0
  /** The offset that follows the last record or marker that we have seen in either log. */
  #next = 0

  constructor(parts: LogParts) {
    this.parts = parts
    this.#table = new TableDifference(parts.budget, parts.copy instanceof LiveLog)
  }

  /** Runs `step` unless the comparison has stopped. If the step cannot read a log, the comparison stops. */
  async attempt(step: () => Promise<void>): Promise<void> {
    if (this.isStopped) return
    await step().catch(error => {
      if (!(error instanceof Failure || error instanceof InvalidRecordError)) throw error
      this.#stop()
      this.verdicts.push(['incomplete', `${this.parts.original.name} cannot be read: ${sentence(error.message)}`])
    })
  }

  /** Compares the next batches of the copy with the original. */
  async compare(batches: Uint8Array): Promise<void> {
    const { original, copy, end } = this.parts
    this.#copyBytes += batches.length
    for (const at of batch.batchPositions(batches)) {
      const own = batches.subarray(at, at + batch.sizeInBytes(batches, at))
      const limit = Math.min(lastOffsetAt(own, 0) + 1, end)
      const other = await original.peek(limit)
      if (other !== null && isSameBatch(own, other) && this.#isPlain(own, limit)) this.#skipEqual(own, limit)
      else await this.#merge(readEntries(own, copy.start, limit), limit)
      if (this.isStopped) return
    }
  }

  /** Finishes the comparison and fills in `verdicts`. Call it after the last batch of the copy. */
  async finish(): Promise<void> {
    const { original, end, nouns, isCompacted, allowsGaps } = this.parts
    original.fetchBytes = FETCH_BYTES_MAX
    await this.#merge([], end)
    if (this.isStopped) return
    if (original.end < end) {
      const fact = `${nouns.copy} has ${offsetsText(original.end, end)}, but the log ends at ${original.end}`
      return this.#stop(`${fact} in ${nouns.original}`)
    }
    this.#table.endPass()
    const mayLack = this.#deleted.count > 0 && !this.parts.isFull?.(this.#copyBytes)
    if (mayLack) await original.refreshRange()
    if (mayLack && this.#deleted.end > original.start)
      this.say('wrong', `${nouns.copy} lacks ${this.#deleted.text('record')}`)
    this.#sayLacking()
    if (isCompacted) await this.#judgeTable()
    else if (!allowsGaps) this.#judgeGaps()
  }

  /** Frees the tracked keys and the fetched batches. */
  release(): void {
    this.#table.clear()
    for (const log of [this.parts.original, this.parts.copy]) if (log instanceof LiveLog) log.keepAtMost(0)
  }

  say(kind: DifferenceKind, text: string): void {
    this.verdicts.push([kind, `${this.parts.original.name}: ${text}.`])
  }

  /** The first offset that neither side has deleted. */
  get #start(): number {
    return Math.max(this.parts.copy.start, this.parts.original.start)
  }

  #sayLacking(): void {
    if (this.#lacking.count > 0) this.say('wrong', `${this.parts.nouns.copy} lacks ${this.#lacking.text('record')}`)
  }

  #stop(difference?: string): void {
    if (this.verdicts.length === 0) this.#sayLacking()
    if (difference !== undefined) this.say('wrong', difference)
    this.isStopped = true
    this.release()
  }

  /** Whether a batch that is identical on both sides can be counted as equal without decoding its records. */
  #isPlain(own: Uint8Array, limit: number): boolean {
    const { copy, original, isCompacted } = this.parts
    const first = batch.baseOffset(own, 0)
    if (!this.#table.isEmpty || batch.isControl(own, 0) || first < Math.max(copy.start, original.offset)) return false
    return batch.lastOffset(own, 0) < limit && (isCompacted || batch.recordsCount(own, 0) === limit - first)
  }

  #skipEqual(own: Uint8Array, limit: number): void {
    const count = batch.recordsCount(own, 0)
    if (count > 0 && batch.isTransactional(own, 0)) this.#openProducers.add(readProducer(own))
    this.parts.findings.records += count
    this.#advance(batch.baseOffset(own, 0), limit)
    this.parts.original.offset = limit
  }

  /** Compares entries of the copy with the original, offset by offset, up to `limit`. */
  async #merge(entries: readonly LogEntry[], limit: number): Promise<void> {
    const { original, nouns, isLateCommit } = this.parts
    const own = entries.filter(({ marker }) => marker !== 'FILLER')
    let next = 0
    const takeOwnBefore = (offset: number) => {
      while ((own[next]?.record.offset ?? Infinity) < offset) this.#take(own[next++]!, 'copy')
    }
    for await (const others of original.read(limit)) {
      for (const other of others) {
        const { offset } = other.record
        takeOwnBefore(offset)
        const twin = own[next]?.record.offset === offset ? own[next++]! : null
        const isLate = isLateCommit?.(other) ?? false
        if (twin === null || isSameEntry(twin, isLate ? { ...other, marker: 'ABORT' } : other)) {
          this.#take(other, twin === null ? 'original' : 'both', isLate)
        } else {
          const detail = twin.marker && other.marker ? ` (${twin.marker} instead of ${other.marker})` : ''
          const sides = `${nouns.copy} and ${nouns.original}`
          return this.#stop(`${sides} have different records from offset ${offset} on${detail}`)
        }
      }
    }
    takeOwnBefore(limit)
  }

  #take(entry: LogEntry, side: RecordSide, isLate = false): void {
    const { original, copy, isCompacted, isExpired } = this.parts
    const { marker, producerId } = entry
    const { offset, timestamp } = entry.record
    this.#advance(offset, offset + 1)
    if (side === 'original' && offset < copy.start) {
      if (marker === null && !isExpired?.(timestamp)) this.#deleted.add(offset)
    } else if (marker !== null) {
      this.#markers++
      const wasOpen = this.#openProducers.delete(producerId!)
      if (wasOpen && side === 'original' && (marker === 'COMMIT' || !isCompacted)) this.#lacking.add(offset)
    } else if (side !== 'original') {
      if (producerId !== null) this.#openProducers.add(producerId)
      if (side === 'both') this.parts.findings.records++
      else if (offset >= original.start) this.extra.add(offset)
    } else if (!isCompacted) this.#lacking.add(offset)
    if (isCompacted && (marker !== null || offset >= this.#start)) this.#table.add(entry, side, isLate)
  }

  /** Notes that one of the sides has the offsets from `start` to `end`. */
  #advance(start: number, end: number): void {
    const expected = Math.max(this.#next, this.parts.copy.start)
    if (start > expected) this.#gaps[start - expected > SHORT_GAP_MAX ? 'long' : 'short'].add(expected, start)
    this.#next = end
  }

  /**
   * Reports unexplained offset gaps. An uncompacted log should have no gaps, except that some brokers skip one offset
   * per transaction.
   */
  #judgeGaps(): void {
    const { nouns, end } = this.parts
    this.#advance(end, end)
    const transactions = this.#markers + this.#openProducers.size
    const { short, long } = this.#gaps
    const isExplained = transactions > 0 && short.count <= transactions + SHORT_GAP_MAX
    const rest = 'although the topic is not compacted. To accept that, add --allow-gaps'
    if (this.extra.count > 0) this.say('wrong', `${nouns.original} lacks ${this.extra.text('record')}, ${rest}`)
    for (const gaps of isExplained ? [long] : [long, short]) {
      if (gaps.count > 0) this.say('incomplete', `both sides lack ${gaps.text('record')}, ${rest}`)
    }
  }

  async #judgeTable(): Promise<void> {
    const { original, copy, nouns, end, readCopy } = this.parts
    const table = this.#table
    if (table.tally('deleted').count > 0) {
      for await (const batches of readCopy()) {
        for (const at of batch.batchPositions(batches)) {
          for (const entry of readEntries(batches.subarray(at), copy.start, end)) table.add(entry, 'copy again')
        }
      }
      table.endPass()
    }
    await this.#judgeKeys('lacking', copy, `${nouns.copy} lacks the last value of`)
    await this.#judgeKeys('extra', original, `${nouns.copy} has values for`, ` that ${nouns.original} lacks`)
    const undeleted = table.tally('undeleted', this.#start)
    if (undeleted.count > 0) this.say('wrong', `${nouns.copy} lacks ${undeleted.text('tombstone')}`)
    if (table.hasOverflowed) this.say('unchecked', 'too many keys differ by compaction to compare the tables')
  }

  /**
   * Reports the keys whose latest value is missing from `log`. It first scans `log` beyond the compared range: if a key
   * has a later record there, compaction was right to remove the value.
   */
  async #judgeKeys(kind: 'lacking' | 'extra', log: LogParts['copy'], prefix: string, suffix = '') {
    const { original, copy, end, mayLoseTombstones } = this.parts
    const tally = () => this.#table.tally(kind, this.#start)
    let [found, gaps, isSettled] = [0, 0, true]
    if (log instanceof LiveLog && tally().count > 0) {
      log.seek(end)
      isSettled = false
      // Compaction continues while we scan. If we find new offset gaps, a key's later record may itself have been
      // replaced by one beyond the end of this scan. So we repeat the scan until it finds no new gaps.
      for (let scan = 0; scan < SCANS_MAX && !isSettled; scan++) {
        await log.refreshRange()
        for await (const entries of log.read(log.end)) {
          found += entries.length
          for (const entry of entries) this.#table.add(entry, kind === 'extra' ? 'later in original' : 'later in copy')
          if (this.#table.isEmpty) return
        }
        isSettled = log.offset - end - found === gaps
        gaps = log.offset - end - found
      }
      this.#table.endPass()
    }
    const keys = tally()
    if (keys.count === 0) return
    // The keys may have been deleted by tombstones that have since expired. We look for two signs of that. If the
    // tombstones came after the compared range, `log` lacks at least one offset per key there. If they were within the
    // range, the other log had them too, and so it no longer has the values either.
    const other = log === copy ? original : copy
    const isDropped = async () =>
      other instanceof LiveLog && (await other.find(keys.start))?.record.offset !== keys.start
    const mayBeDeleted = !isSettled || (mayLoseTombstones() && (gaps >= keys.count || (await isDropped())))
    const fact = `${prefix} ${keys.text('key')}${suffix}`
    if (!mayBeDeleted) this.say('wrong', `${fact}, and no later record explains that`)
    else this.say('unchecked', `${fact}. Compaction may have removed their later records`)
  }
}
