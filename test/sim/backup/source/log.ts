import { type Batch, committed, findMarkers, isEmpty, isMarker, type Row, rowsFrom } from '../batches.js'
import { type BackupWorld, DAY_MS } from '../world.js'
import type { Habit } from './habits.js'
import { Timeline } from './timeline.js'

const PRODUCER_EXPIRY_MS = DAY_MS

export interface Transaction {
  readonly producerId: number
  readonly producerEpoch: number
  /** When its last marker was written. */
  completedMs: number
}

export interface SourceBatch extends Batch {
  readonly transaction: Transaction | null
}

export interface OffsetRange {
  readonly startOffset: number
  readonly endOffset: number
}

/** One partition of the source: what its leader has now, and all that it ever had. */
export class SourceLog {
  readonly topic: string
  readonly partition: number
  readonly name: string
  readonly createdMs: number
  /** What a fetch reads. */
  batches: SourceBatch[] = []
  /** The batches as they were written. A truncation begins a new branch, which shares the batches before it. */
  readonly branch: Timeline<SourceBatch[]>
  readonly start: Timeline<number>
  /** The records that compaction has removed. */
  readonly cleaned = new Set<Row>()
  /**
   * `cleanedMs` is when compaction last changed a batch. `skippedMs` is when the log last skipped an offset at the
   * start of a transaction, as Redpanda does.
   */
  cleanedMs = -Infinity
  skippedMs = -Infinity
  end = 0
  /** -1 while the partition is offline. */
  leader: number
  leaderEpoch = 0
  /** The offsets before this one are only in tiered storage. */
  localStart = 0
  /** The offsets of a tiered segment that cannot be read. */
  unreadable: { readonly from: number; readonly until: number } | null = null
  /** The segments that are gone from the middle of the log. */
  readonly missing: OffsetRange[] = []
  /** The true offsets of the batches whose base offset a fault has lowered. A reader may see only a gap there. */
  readonly lowered: OffsetRange[] = []
  /**
   * The offset gaps that remain of truncated transactions. On Redpanda, a transaction leaves a gap of one offset before
   * its first batch. If a truncation removes that batch but not the gap, the gap looks like a lost record.
   */
  readonly #orphanedGaps: OffsetRange[] = []
  /**
   * The batch that has a flipped bit. `offsetBit` is the bit's position in the base offset, or null if the bit is in
   * the bytes that the checksum covers.
   */
  damage: { readonly baseOffset: number; readonly offsetBit: number | null } | null = null
  wasDamaged = false
  /** Until this time, a fault may have prevented clients from reading the partition. */
  troubledUntilMs = -Infinity
  /** Whether the log stores messages with magic 1, the format of Kafka 0.10. */
  readonly isOld: boolean
  /** Whether compaction may remove the last batch of the log, as it did before Kafka 2.1. */
  readonly hasOldCleaner: boolean
  /** Compaction has seen the offsets before this one. */
  cleanedUntil = 0
  /** Compaction has relied on the offsets before this one, which include the markers of the batches that it has seen. */
  settledUntil = 0
  #epochs = [{ epoch: 0, startOffset: 0 }]
  /** By base offset: from when on compaction may remove the tombstones or the marker of a batch. */
  readonly #deleteHorizons = new Map<number, number>()
  /**
   * The transactions that have skipped one offset before their first batch, as transactions do on Redpanda. Null if
   * this log does not simulate that behavior.
   */
  readonly #begun: Set<Transaction> | null
  readonly #world: BackupWorld

  constructor(world: BackupWorld, habits: ReadonlySet<Habit>, topic: string, partition: number, leader: number) {
    this.isOld = habits.has('old-brokers') || (habits.has('old-topic') && topic === 'table')
    this.hasOldCleaner = this.isOld || habits.has('old-cleaner')
    this.#begun = habits.has('transaction-gaps') && !topic.startsWith('__') ? new Set() : null
    this.#world = world
    this.topic = topic
    this.partition = partition
    this.name = `${topic}-${partition}`
    this.createdMs = world.nowMs
    this.leader = leader
    this.branch = new Timeline<SourceBatch[]>(world, [])
    this.start = new Timeline(world, 0)
  }

  get isOnline(): boolean {
    return this.leader >= 0
  }

  get stableOffset(): number {
    const open = new Map<number, number>()
    for (const { kind, producerId, baseOffset, endOffset } of this.batches) {
      if (kind === 'plain' || endOffset <= this.cleanedUntil) continue
      if (kind !== 'transactional') open.delete(producerId)
      else if (!open.has(producerId)) open.set(producerId, baseOffset)
    }
    return Math.max(this.start.value, Math.min(this.end, ...open.values()))
  }

  noteTrouble(forMs: number): void {
    this.troubledUntilMs = Math.max(this.troubledUntilMs, this.#world.nowMs + forMs)
  }

  /** The offsets that a reader may find missing, although the topic is not compacted. */
  get gaps(): OffsetRange[] {
    return [...this.missing, ...this.lowered, ...this.#orphanedGaps]
  }

  isMissing(offset: number): boolean {
    return [...this.missing, ...this.lowered].some(
      ({ startOffset, endOffset }) => offset >= startOffset && offset < endOffset,
    )
  }

  /** Returns whether a fault may ever have made this offset unreadable while later offsets could still be read. */
  wasUnreadable(offset: number): boolean {
    return this.wasDamaged || (this.troubledUntilMs > 0 && offset < this.localStart)
  }

  removeSegment(startOffset: number, endOffset: number): void {
    this.batches = this.batches.filter(({ baseOffset }) => baseOffset < startOffset || baseOffset >= endOffset)
    this.missing.push({ startOffset, endOffset })
  }

  write(records: readonly Omit<Row, 'offset'>[], transaction: Transaction | null = null): SourceBatch {
    if (transaction !== null && this.#begun?.has(transaction) === false) {
      this.#begun.add(transaction)
      this.end++
      this.skippedMs = this.#world.nowMs
      this.#world.count('source: offset taken by a transaction')
    }
    const rows = records.map(({ key, value }, at) => ({ offset: this.end + at, key, value }))
    return this.#append(transaction ? 'transactional' : 'plain', rows, transaction, transaction?.producerEpoch ?? -1)
  }

  mark(kind: 'COMMIT' | 'ABORT', transaction: Transaction, producerEpoch: number): void {
    this.#append(kind, [], transaction, producerEpoch)
  }

  /** Gives a new log the content of a restored one. */
  load(batches: readonly Batch[], start: number, end: number): void {
    for (const batch of batches) {
      if (batch.leaderEpoch > this.leaderEpoch) this.#beginEpoch(batch.leaderEpoch)
      this.batches.push({ ...batch, transaction: null })
      this.end = batch.endOffset
    }
    this.end = end
    this.start.set(start)
    this.elect(this.leader)
  }

  elect(leader: number): void {
    this.leader = leader
    this.#beginEpoch(this.leaderEpoch + 1)
  }

  /** Returns the first record whose timestamp is at least `wanted`. Control records count too. */
  findByTimestamp(wanted: number): { offset: number; timestamp: number; leaderEpoch: number } | null {
    for (const batch of this.batches) {
      const { baseOffset, timestamp, leaderEpoch, rows } = batch
      if (timestamp < wanted || isEmpty(batch)) continue
      const offset = isMarker(batch) ? baseOffset : rows.find(row => row.offset >= this.start.value)?.offset
      if (offset !== undefined) return { offset, timestamp, leaderEpoch }
    }
    return null
  }

  /** What OffsetForLeaderEpoch answers. */
  endOfEpoch(wanted: number): { epoch: number; endOffset: number } {
    if (this.isOld) return { epoch: -1, endOffset: -1 }
    if (wanted === this.leaderEpoch) return { epoch: wanted, endOffset: this.end }
    const next = this.#epochs.findIndex(({ epoch }) => epoch > wanted)
    if (wanted < 0 || next < 0) return { epoch: -1, endOffset: -1 }
    return { epoch: this.#epochs[next - 1]?.epoch ?? wanted, endOffset: this.#epochs[next]!.startOffset }
  }

  /** The offset may be within a batch. */
  deleteBefore(offset: number): void {
    if (offset <= this.start.value) return
    this.start.set(offset)
    this.batches = this.batches.filter(({ endOffset }) => endOffset > offset)
    const [first, ...rest] = this.#epochs.slice(this.#epochs.findLastIndex(({ startOffset }) => startOffset <= offset))
    this.#epochs = [{ epoch: first!.epoch, startOffset: offset }, ...rest]
  }

  /** The new leader has only the batches before `end`. If it lacks compacted ones, it has not compacted at all. */
  truncate(end: number, leader: number): void {
    const keptEnd = this.branch.value.findLast(({ endOffset }) => endOffset <= end)?.endOffset ?? 0
    if (this.#begun && keptEnd < end) this.#orphanedGaps.push({ startOffset: keptEnd, endOffset: end })
    this.branch.set(this.branch.value.filter(({ endOffset }) => endOffset <= end))
    if (end < this.settledUntil) {
      this.settledUntil = 0
      this.batches = this.branch.value
      this.cleanedUntil = 0
      this.#deleteHorizons.clear()
    }
    this.batches = this.batches.filter(({ endOffset }) => endOffset <= end && endOffset > this.start.value)
    this.end = end
    this.elect(leader)
  }

  /**
   * Runs one pass of Kafka's log cleaner over the batches before `until`, which is at most the last stable offset.
   *
   * Aborted and superseded records are removed at once. A tombstone, or a marker whose transaction has no batch left,
   * gets a delete horizon in one pass, and is removed by a pass after that time. The last batch of each active producer
   * stays, even if it has no records left. So does the last batch of the log, unless `hasOldCleaner` is true.
   */
  compact(until: number, deleteRetentionMs: number): void {
    const { nowMs } = this.#world
    const range = this.batches.filter(({ endOffset }) => endOffset <= until)
    const valid = committed(this.batches).filter(({ endOffset }) => endOffset <= until)
    const latest = new Map(rowsFrom(valid, 0).map(row => [row.key, row]))
    const markers = findMarkers(this.batches)
    const neededMarkers = new Set(markers.values())
    const lastOfProducers = this.#lastOfActiveProducers()
    const isExpired = ({ baseOffset }: Batch): boolean => {
      const horizonMs = this.#deleteHorizons.get(baseOffset)
      if (horizonMs === undefined) this.#deleteHorizons.set(baseOffset, nowMs + deleteRetentionMs)
      else if (horizonMs <= nowMs) this.#world.count('source: tombstone or marker cleaned')
      return (horizonMs ?? Infinity) <= nowMs
    }
    const clean = (batch: SourceBatch): SourceBatch => {
      if (isEmpty(batch) || neededMarkers.has(batch)) return batch
      if (isMarker(batch)) return isExpired(batch) ? { ...batch, kind: 'emptied marker' } : batch
      const rows = batch.rows.filter(row => latest.get(row.key) === row && (row.value !== null || !isExpired(batch)))
      for (const row of batch.rows) if (!rows.includes(row)) this.cleaned.add(row)
      if (rows.length === batch.rows.length) return batch
      if (batch.format === undefined || rows.length === 0) return { ...batch, rows }
      return { ...batch, rows, baseOffset: rows[0]!.offset, endOffset: rows.at(-1)!.offset + 1 }
    }
    const stays = (batch: Batch) =>
      !isEmpty(batch) || (batch.endOffset === this.end && !this.hasOldCleaner) || lastOfProducers.has(batch.baseOffset)
    const kept = range.map(clean).filter(stays)
    if (range.some((batch, at) => batch !== kept[at])) this.cleanedMs = nowMs
    this.batches = [...kept, ...this.batches.slice(range.length)]
    this.cleanedUntil = until
    this.settledUntil = Math.max(this.settledUntil, until, ...range.map(batch => markers.get(batch)?.endOffset ?? 0))
  }

  /** The base offsets of their last records, or of their markers if those have begun a new producer epoch. */
  #lastOfActiveProducers(): Set<number> {
    const last = new Map<number, Batch>()
    for (const batch of this.batches) {
      if (batch.producerId < 0 || batch.timestamp < this.#world.nowMs - PRODUCER_EXPIRY_MS) continue
      if (!isMarker(batch) || last.get(batch.producerId)?.producerEpoch !== batch.producerEpoch)
        last.set(batch.producerId, batch)
    }
    return new Set([...last.values()].map(({ baseOffset }) => baseOffset))
  }

  #beginEpoch(epoch: number): void {
    this.leaderEpoch = epoch
    this.#epochs = [
      ...this.#epochs.filter(({ startOffset }) => startOffset < this.end),
      { epoch, startOffset: this.end },
    ]
  }

  #append(kind: Batch['kind'], rows: Row[], transaction: Transaction | null, producerEpoch: number): SourceBatch {
    const baseOffset = this.end
    const producerId = transaction?.producerId ?? -1
    const timestamp = Math.floor(this.#world.nowMs)
    this.end += Math.max(1, rows.length)
    const batch: SourceBatch = {
      baseOffset,
      endOffset: this.end,
      leaderEpoch: this.isOld ? -1 : this.leaderEpoch,
      timestamp,
      producerId,
      producerEpoch,
      kind,
      rows,
      transaction,
      ...(this.isOld && { format: rows.length > 1 ? 'magic 1, compressed' : 'magic 1' }),
    }
    if (batch.format !== undefined) this.#world.count(`source: message with ${batch.format}`)
    this.batches.push(batch)
    this.branch.value.push(batch)
    const { scheduler } = this.#world
    if (scheduler.echo !== null) {
      const content = this.topic.startsWith('__') ? '' : rows.map(({ key, value }) => `${key}=${value}`).join(' ')
      const producer = transaction ? `${kind} of ${producerId}/${producerEpoch} ` : ''
      scheduler.echo(
        `${scheduler.now.toFixed(3).padStart(11)} write    ${this.name}@${baseOffset} ${producer}${content}`,
      )
    }
    return batch
  }
}
