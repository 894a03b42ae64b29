import * as batch from '#protocol/records/batch.js'
import { lastOffsetAt } from '#storage/segment/any-batch.js'
import type { SavedPartition } from '../../transfer/saved.js'
import { type Context, type DifferenceKind, OffsetTally, offsetsText } from './findings.js'
import { FETCH_BYTES_MAX, type LiveLog } from './live-log.js'
import { isSameBytes, isSameEntry, type LogEntry, readEntries, readProducer } from './log-entries.js'
import { type KeyBudget, type RecordSide, TableDifference } from './table-difference.js'

/** The tolerance when comparing timestamps, for clock skew and replication delay. */
const CLOCK_MARGIN_MS = 300_000
const SCANS_MAX = 10

export interface LogParts {
  readonly live: LiveLog
  readonly saved: SavedPartition | undefined
  readonly isCompacted: boolean
  /** Whether a mirror writes the topic. Its records may then be much older than their arrival. */
  readonly isMirrored: boolean
  /** The minimum time for which the topic keeps a tombstone (delete.retention.ms). */
  readonly tombstoneMs: number
  readonly budget: KeyBudget
}

/** Walks through the saved and the live log of one partition side by side. */
export class LogComparison {
  readonly verdicts: [DifferenceKind, string][] = []
  readonly #context: Context
  readonly #parts: LogParts
  readonly #live: LiveLog
  readonly #start: number
  readonly #end: number
  readonly #lateCommits: ReadonlySet<number>
  readonly #table: TableDifference
  readonly #lacking = new OffsetTally()
  readonly #compacted = new OffsetTally()
  /** The producers that have an open transaction at the current position in the saved log. */
  readonly #openProducers = new Set<number>()
  /** The first offset at which the two logs have different entries. The comparison stops there. */
  #divergence: number | null = null

  constructor(context: Context, parts: LogParts) {
    this.#context = context
    this.#parts = parts
    this.#live = parts.live
    this.#start = parts.saved?.startOffset ?? 0
    this.#end = parts.saved?.endOffset ?? 0
    this.#lateCommits = new Set(parts.saved?.lateCommits)
    this.#table = new TableDifference(parts.budget)
  }

  /** Compares the next saved batches with the live log. Afterwards, keeps at most `readAheadBytes` buffered. */
  async compare(batches: Buffer, readAheadBytes: number): Promise<void> {
    for (const at of batch.batchPositions(batches)) {
      if (this.#divergence !== null) break
      const saved = batches.subarray(at, at + batch.sizeInBytes(batches, at))
      const limit = Math.min(lastOffsetAt(saved, 0) + 1, this.#end)
      this.#live.fetchBytes = Math.max(batches.length - at, readAheadBytes)
      const live = await this.#live.peek(limit)
      if (limit <= this.#live.start) this.#skipDeleted()
      else if (this.#isPlain(saved, limit) && isSameBytes(saved, live)) this.#skipEqual(saved, limit)
      else await this.#merge(await readEntries(saved, this.#start, limit), limit)
    }
    this.#live.keepAtMost(readAheadBytes)
  }

  /** Finishes the comparison and fills in `verdicts`. Call it after the last saved batch. */
  async finish(): Promise<void> {
    const live = this.#live
    live.fetchBytes = FETCH_BYTES_MAX
    if (this.#divergence === null) await this.#merge([], this.#end)
    if (this.#lacking.count > 0) this.#say('wrong', `the backup lacks ${this.#lacking.text('record')}`)
    if (this.#divergence !== null) return
    if (live.end < this.#end) {
      return this.#say('wrong', `the backup has ${offsetsText(live.end, this.#end)}, but the log ends at ${live.end}`)
    }
    this.#table.endBackup()
    await this.#judgeEnd()
    await this.#judgeTable()
    const deletedEnd = Math.min(live.start, this.#end)
    // In a restored cluster, expect one extra ABORT marker for each transaction that was open.
    const end = this.#end + (this.#context.isSource ? 0 : (this.#parts.saved?.openTransactions.length ?? 0))
    const changes = [
      ...(deletedEnd > this.#start ? [`deleted ${offsetsText(this.#start, deletedEnd)}`] : []),
      ...(this.#compacted.count > 0 ? [`compacted ${this.#compacted.text('record')}`] : []),
      ...(live.end > end ? [`added ${offsetsText(end, live.end)}`] : []),
    ]
    const isExplained = this.verdicts.every(([verdict]) => verdict !== 'wrong')
    if (isExplained && changes.length > 0) this.#say('changed', `the cluster has ${changes.join(', and ')}`)
  }

  release(): void {
    this.#table.clear()
    this.#live.keepAtMost(0)
  }

  /** Whether a batch can be compared by its bytes alone, without decoding its records. */
  #isPlain(saved: Buffer, limit: number): boolean {
    if (!this.#table.isEmpty || batch.magic(saved, 0) < batch.CURRENT_MAGIC || batch.isControl(saved, 0)) return false
    return batch.baseOffset(saved, 0) >= Math.max(this.#start, this.#live.offset) && batch.lastOffset(saved, 0) < limit
  }

  #skipEqual(saved: Buffer, limit: number): void {
    const count = batch.recordsCount(saved, 0)
    if (count > 0 && batch.isTransactional(saved, 0)) this.#openProducers.add(readProducer(saved))
    this.#context.findings.records += count
    this.#live.offset = limit
  }

  /** Forgets the differences found so far, because the cluster has deleted all records up to here. */
  #skipDeleted(): void {
    this.#table.clear()
    this.#openProducers.clear()
  }

  /** Compares the `saved` entries with the live log, offset by offset, up to `limit`. */
  async #merge(saved: readonly LogEntry[], limit: number): Promise<void> {
    let next = 0
    const takeSavedBefore = (offset: number) => {
      while ((saved[next]?.record.offset ?? Infinity) < offset) this.#take(saved[next++]!, 'backup')
    }
    for await (const entries of this.#live.read(limit)) {
      for (const live of entries) {
        const { offset } = live.record
        takeSavedBefore(offset)
        const own = saved[next]?.record.offset === offset ? saved[next++]! : null
        if (own !== null && !isSameEntry(own, this.#asAtBackup(live))) {
          this.#divergence = offset
          this.#table.clear()
          return this.#say('wrong', `the backup and the cluster have different records from offset ${offset} on`)
        }
        this.#take(own ?? live, own === null ? 'cluster' : 'both')
      }
    }
    takeSavedBefore(limit)
  }

  /**
   * Turns a COMMIT marker from the cluster into ABORT if the backup lists it in `lateCommits`, so that both sides
   * compare equal. A marker clearly older than the backup should not be listed, so we let it show up as a difference.
   */
  #asAtBackup(live: LogEntry): LogEntry {
    const isLate = live.marker === 'COMMIT' && this.#lateCommits.has(live.record.offset) && !this.#isOld(live)
    return isLate ? { ...live, marker: 'ABORT' } : live
  }

  #isOld({ record: { timestamp }, isCopied }: LogEntry, marginMs = CLOCK_MARGIN_MS): boolean {
    if (isCopied || this.#parts.isMirrored) return false
    return timestamp >= 0 && timestamp < this.#context.manifest.timeMs - marginMs
  }

  #take(entry: LogEntry, side: RecordSide): void {
    const { marker, producerId, record } = entry
    if (marker !== null) return this.#takeMarker(entry, side)
    if (side === 'cluster' && (!this.#parts.isCompacted || record.offset < this.#start)) {
      return this.#lacking.add(record.offset)
    }
    if (side === 'both') this.#context.findings.records++
    if (side === 'backup' && record.offset >= this.#live.start) this.#compacted.add(record.offset)
    if (side !== 'cluster' && producerId !== null) this.#openProducers.add(producerId)
    this.#table.add(entry, side)
  }

  #takeMarker({ marker, producerId, record: { offset } }: LogEntry, side: RecordSide): void {
    if (producerId === null) return
    const wasOpen = this.#openProducers.delete(producerId)
    if (wasOpen && side === 'cluster' && marker === 'COMMIT') this.#lacking.add(offset)
    const otherwise = this.#lateCommits.has(offset) ? 'later' : 'aborted'
    this.#table.endTransaction(producerId, marker === 'COMMIT' ? 'committed' : otherwise)
  }

  /** Checks that the backup does not end too early: the first unsaved record must be newer than the backup. */
  async #judgeEnd(): Promise<void> {
    const { isSource, isSuspect } = this.#context
    const live = this.#live
    if (!isSource) return
    const first = await live.peekEntry()
    if (first === null) return
    const lack = `the backup lacks the records from offset ${first.record.offset} on`
    const isEmpty = this.#end === 0
    if (this.#parts.saved?.isStale) this.#say('wrong', `${lack}, because it could not read them`)
    else if ((first.hasBrokerTime && this.#isOld(first)) || (isSuspect && isEmpty && this.#isOld(first, 0))) {
      this.#say('wrong', `${lack}, although the first is older than the backup`)
    } else if (this.#isOld(first)) {
      this.#say('unchecked', `${lack}. The first has an older timestamp, but its producer may have sent it later`)
    }
  }

  async #judgeTable(): Promise<void> {
    const table = this.#table
    if (table.hasOverflowed) {
      return this.#say('unchecked', 'too many keys have been compacted to compare the tables; compare a --full backup')
    }
    const [lacking, undeleted] = [table.tally('lacking'), table.tally('undeleted')]
    if (lacking.count > 0) this.#say('wrong', `the backup lacks the last value of ${lacking.text('key')}`)
    if (undeleted.count > 0) this.#say('wrong', `the backup lacks ${undeleted.text('tombstone')}`)
    if (table.tally('extra').count === 0) return
    const { gaps, isSettled } = await this.#readLaterWrites()
    const extra = table.tally('extra', this.#live.start)
    if (extra.count === 0) return
    // The keys may have been deleted since the backup, by tombstones that have themselves expired. That requires a
    // backup older than delete.retention.ms, and at least one missing offset per key in the later log.
    const ageMs = this.#context.wallTime() - this.#context.manifest.timeMs
    const mayBeDeleted = gaps >= extra.count && ageMs + CLOCK_MARGIN_MS >= this.#parts.tombstoneMs
    const fact = `the backup has values for ${extra.text('key')} that the cluster lacks`
    if (mayBeDeleted || !isSettled) this.#say('unchecked', `${fact}. Compaction may have removed their later records`)
    else this.#say('wrong', `${fact}, and no later record explains that`)
  }

  /**
   * Reads the records written since the backup, which may explain why saved values were compacted away. Also counts the
   * offsets missing there (`gaps`). If a scan finds new gaps, the records that replaced them may lie beyond its end, so
   * we scan again. `isSettled` is false if the gaps kept growing.
   */
  async #readLaterWrites(): Promise<{ gaps: number; isSettled: boolean }> {
    const live = this.#live
    live.fetchBytes = FETCH_BYTES_MAX
    let [found, gaps] = [0, 0]
    for (let scan = 0; scan < SCANS_MAX; scan++) {
      await live.refreshRange()
      for await (const entries of live.read(live.end)) {
        found += entries.length
        for (const entry of entries) this.#table.addLater(entry)
        if (this.#table.isEmpty) return { gaps, isSettled: true }
      }
      if (live.offset - this.#end - found === gaps) return { gaps, isSettled: true }
      gaps = live.offset - this.#end - found
    }
    return { gaps, isSettled: false }
  }

  #say(verdict: DifferenceKind, text: string): void {
    this.verdicts.push([verdict, `${this.#live.name}: ${text}.`])
  }
}
