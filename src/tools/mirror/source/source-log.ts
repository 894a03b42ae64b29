import { strict as assert } from 'node:assert'
import * as batch from '#protocol/records/batch.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import { buildFiller, sourceProducerId } from '#protocol/records/foreign-producers.js'
import { sortedBy } from '../../../base/lists.js'
import type { Failure } from '../../../kafka-client/failure.js'
import { type Gap, GapFinder } from '../../../kafka-client/gaps.js'
import { leaderless, type TopicPartition } from '../../../kafka-client/partitions.js'
import { joinIds, SchemaIdSampler } from '../../transfer/schema-ids.js'
import { mayHaveExpired } from '../../transfer/source/holes.js'
import { isHole, isLoss, REPARTITION_TOPIC, widen } from '../../transfer/source/losses.js'
import type { Copy } from '../target/mirror-target.js'
import { type Chunk, isCommitMarker } from '../target/staging.js'
import type { HistoryRow } from '../target/state.js'
import { identifyBatch, isAdded, type LastBatch } from './batch-identity.js'
import { Freshness } from './freshness.js'
import { extendOutage, type Outage, type SourceStage } from './stage.js'
import { producerOf, type TrackedPart, TransactionTracker } from './transaction-tracker.js'

/** How many leader epochs before those of the newest chunk are kept, in case the target loses its last records. */
const EPOCHS_KEPT = 4
/** A mirror keeps up with a partition if a fetch has reached its end within this time. */
const KEEPING_UP_MS = 2000

export interface TakenChunk extends Chunk {
  readonly log: SourceLog
  readonly hasCommit: boolean
}

/** The validated batches of a fetch response, in the current record format, and the offset gaps between them. */
export interface Arrival {
  readonly records: Uint8Array
  readonly gaps: readonly Gap[]
}

/** What the mirror knows about the compaction of a topic. */
export interface Compaction {
  readonly isOn: boolean
  /** How long the source keeps a tombstone, or a transaction marker whose records compaction has removed. */
  readonly tombstoneMs: number
  /** Set while the topic's options cannot be read. */
  readonly isGuess?: true
}

/**
 * Tracks how far the mirror has read one partition of the source. It does no I/O. These offsets divide the source's log
 * into ranges, in ascending order:
 *
 *   up to copy.endOffset    The batches are in the mirrored partition.
 *   up to storedOffset      The batches wait in the mirror's state topic until a checkpoint includes them.
 *   up to endOffset         The batches are fetched, and are being written to the target.
 *   up to reachedOffset     The source has no batches at these offsets.
 *   up to sourceEndOffset   The batches are not fetched yet.
 */
export class SourceLog implements TopicPartition {
  readonly topic: string
  readonly partition: number
  readonly name: string
  readonly copy: Copy
  readonly transactions = new TransactionTracker()
  readonly gaps = new GapFinder()
  readonly freshness: Freshness
  /** The id of the topic in the source. */
  topicId: string
  compaction: Compaction = { isOn: false, tombstoneMs: 0 }
  storedOffset: number
  sourceEndOffset: number
  /** The offset that the last attempt at a checkpoint has waited for. */
  neededOffset = 0
  readonly #schemaIds = new SchemaIdSampler()
  #history: HistoryRow
  #stage: SourceStage = { name: 'checking', outage: null }
  #leader: { readonly id: number | null; readonly epoch: number; readonly highestEpoch: number }
  #generation = 0
  #gapCounts = { suspect: 0, ofTransactions: 0 }
  #endOffset: number
  #emptyTailEnd = 0
  #lastBatch: LastBatch | null | undefined
  /** Set by `skipTo`: the log start offset to which we skipped, and when each producer last wrote to the source. */
  #start = { offset: 0, idleSinceMs: new Map() as ReadonlyMap<number, number> }
  /**
   * 'new': nothing was mirrored before this session. 'resumed': we continue an earlier run, and the source may have
   * received records in between. Both change to 'caught up' when a fetch reaches the high watermark.
   */
  #pass: 'new' | 'resumed' | 'caught up'
  /** When a fetch last reached the high watermark, or else when the copy began. */
  #completeMs: number
  /** Whether the topic's initial copy was already complete when this `SourceLog` was created. */
  readonly #wasComplete: boolean

  constructor(copy: Copy, topicId: string, history: HistoryRow | undefined, sinceMs: number, wasComplete: boolean) {
    const { topic, partition } = copy
    this.topic = topic
    this.partition = partition
    this.name = copy.name
    this.topicId = topicId
    this.copy = copy
    this.freshness = new Freshness(sinceMs)
    this.#history = history ?? {
      topic,
      partition,
      epochs: [],
      firstLeader: null,
      stopped: null,
      mayLackTombstones: false,
    }
    this.#leader = { id: null, epoch: -1, highestEpoch: Math.max(-1, ...this.#history.epochs.map(([epoch]) => epoch)) }
    this.storedOffset = this.#endOffset = this.sourceEndOffset = copy.endOffset
    this.#completeMs = sinceMs
    this.#wasComplete = wasComplete
    this.#pass = copy.endOffset > 0 ? 'resumed' : 'new'
    for (const one of copy.open) {
      this.transactions.begin(sourceProducerId(one.producerId), one.producerEpoch, one.firstOffset)
    }
  }

  /**
   * What the state topic keeps about this partition, such as its leader epochs and gaps. It must be stored before the
   * fetched batches are written to the target. Each change creates a new object.
   */
  get history(): HistoryRow {
    return this.#history
  }

  get stage(): SourceStage {
    return this.#stage
  }

  get outage(): Outage | null {
    return 'outage' in this.#stage ? this.#stage.outage : null
  }

  /** Why the partition is not copied now, or null. */
  get stopped(): string | null {
    if (this.#stage.name === 'absent') return this.#stage.reason
    return this.#history.stopped ?? (this.outage?.isForbidden ? 'the source does not let this user read it' : null)
  }

  get leader(): number | null {
    return this.#leader.id
  }

  get leaderEpoch(): number {
    return this.#leader.epoch
  }

  /** Whether we have seen a higher leader epoch than this leader's. If so, it is stale, but may not know that yet. */
  get hasOldLeader(): boolean {
    return this.#leader.epoch < this.#leader.highestEpoch
  }

  /**
   * A counter that increases after an error or a leader change, and when we find that the source has removed records.
   * Fetch responses and high watermarks that we got before an increase must not be used after it.
   */
  get generation(): number {
    return this.#generation
  }

  /**
   * Two counters of offset gaps. `suspect` counts the gaps where compaction may have removed a tombstone.
   * `ofTransactions` counts the gaps that may only be offsets which the broker skipped for transactions.
   */
  get gapCounts() {
    return this.#gapCounts
  }

  get endOffset(): number {
    return this.#endOffset
  }

  /**
   * The offset up to which there is nothing left to fetch. It is above `endOffset` if we have confirmed that the source
   * has no batches at the offsets in between. See transfer/source/empty-tail.ts.
   */
  get reachedOffset(): number {
    return Math.max(this.#endOffset, this.#emptyTailEnd)
  }

  get fetchOffset(): number {
    return Math.max(this.#endOffset, this.#start.offset)
  }

  /** Whether we have skipped ahead to the source's log start offset, and have copied nothing since. */
  get isSkipping(): boolean {
    return this.#start.offset > this.#endOffset
  }

  /** Whether a fetch has reached the high watermark in this session. */
  get hasCaughtUp(): boolean {
    return this.#pass === 'caught up'
  }

  /** The last batch from the source. It is null if the log ends with an added one, and undefined if not read yet. */
  get lastBatch(): LastBatch | null | undefined {
    return this.#lastBatch
  }

  /** The source's leader epoch at the last copied offset, or -1. */
  get lastEpoch(): number {
    return this.#history.epochs.findLast(([, offset]) => offset < this.#endOffset)?.[0] ?? -1
  }

  /**
   * If the source's log ends with an offset gap that begins at `offset`, returns the end of that gap. Otherwise returns
   * `offset`.
   */
  withEmptyTail(offset: number): number {
    return offset === this.#endOffset ? this.reachedOffset : offset
  }

  isLoss(gap: Gap): boolean {
    return isLoss(gap, this.compaction.isOn || this.#history.wasCompacted === true)
  }

  remember(change: Partial<HistoryRow>): void {
    const isNew = Object.entries(change).some(([name, value]) => this.#history[name as keyof HistoryRow] !== value)
    if (isNew) this.#history = { ...this.#history, ...change }
  }

  /** Looks for schema ids in fetched batches. */
  sampleSchemaIds(records: Uint8Array): void {
    this.#schemaIds.add(records)
    const known = this.#history.schemaIds ?? []
    const { ids } = this.#schemaIds
    if (ids.some(id => !known.includes(id))) this.remember({ schemaIds: joinIds(known, ids) })
  }

  setLeader(id: number | null, epoch: number, now: number): void {
    const isSame = id === this.leader && epoch === this.leaderEpoch && this.#stage.name !== 'absent'
    this.#leader = { id, epoch, highestEpoch: Math.max(this.#leader.highestEpoch, epoch) }
    if (!isSame) this.#enter({ name: 'checking', outage: this.outage })
    if (id === null && this.outage === null) this.fail(leaderless(this), now)
  }

  setAbsent(reason: string): void {
    this.#leader = { ...this.#leader, id: null, epoch: -1 }
    this.#enter({ name: 'absent', reason })
  }

  requireRecheck(): void {
    if (this.#stage.name !== 'absent') this.#enter({ name: 'checking', outage: this.outage })
  }

  fail(error: Failure, now: number): void {
    if (this.#stage.name !== 'absent') this.#enter({ name: 'checking', outage: extendOutage(this.outage, error, now) })
  }

  /**
   * Resumes mirroring after a check found no divergence. If the partition was stopped, it resumes only if the source
   * still has the last mirrored batch.
   */
  passCheck(hasLastBatch: boolean): void {
    assert.equal(this.#stage.name, 'checking')
    if (hasLastBatch && this.#history.stopped !== null) this.remember({ stopped: null })
    this.#stage = this.#history.stopped === null ? { name: 'copying', outage: this.outage } : { name: 'stopped' }
  }

  stop(reason: string, isSourceDamaged = false): void {
    assert.notEqual(this.#stage.name, 'absent')
    this.remember({ stopped: reason, isSourceDamaged })
    this.#enter({ name: 'stopped' })
  }

  /** Requests a check for keys that the source has deleted but the target still has. See tombstone-check.ts. */
  suspectTombstones(): void {
    this.#gapCounts = { ...this.#gapCounts, suspect: this.#gapCounts.suspect + 1 }
    this.remember({ mayLackTombstones: true })
  }

  /**
   * Skips ahead to `offset`, the source's log start offset. `idleSinceMs` has the time of each producer's last write in
   * the source. `cutOffset` is this partition's end offset in the last checkpoint.
   */
  skipTo(offset: number, idleSinceMs: ReadonlyMap<number, number>, cutOffset = 0): void {
    assert(offset > this.fetchOffset)
    const startOffset = Math.max(this.fetchOffset, this.reachedOffset)
    // The skipped records count as lost unless the initial copy is just starting. In that case, the source deleted them
    // before the mirror began.
    const hasBegun = this.#endOffset > 0 || this.#wasComplete || this.hasCaughtUp
    // Kafka Streams deletes the records of a repartition topic once it has read them, which is normally no loss. So for
    // these topics, report only the records below `cutOffset`. After a failover, consumers resume from the offsets of
    // the last checkpoint, and may still need those records.
    const endOffset = REPARTITION_TOPIC.test(this.topic) ? Math.min(offset, cutOffset) : offset
    if (hasBegun && endOffset > startOffset) {
      this.remember({ deleted: widen(this.#history.deleted, { startOffset, endOffset }) })
    }
    this.#start = { offset, idleSinceMs }
    this.#generation++
  }

  /** Takes `skipTo` back, because the source has records before that offset after all. So it has another log now. */
  undoSkip(): void {
    assert(this.isSkipping)
    this.#start = { offset: 0, idleSinceMs: new Map() }
    this.requireRecheck()
  }

  /** Notes a high watermark from a successful fetch that was sent at `sentMs`. */
  seeEnd(highWatermark: number, sentMs: number): void {
    assert.equal(this.#stage.name, 'copying')
    if (this.outage !== null) this.#stage = { name: 'copying', outage: null }
    if (highWatermark < this.#endOffset) return
    this.sourceEndOffset = highWatermark
    this.freshness.see(highWatermark, sentMs)
    if (highWatermark > this.reachedOffset) return
    if (this.compaction.isOn && this.#isFirstPass) this.remember({ caughtUpOffset: this.#endOffset })
    this.#pass = 'caught up'
    this.#completeMs = sentMs
  }

  /** Notes that the source has no batches between the fetch offset and `endOffset`. The fetch offset stays as it is. */
  seeEmptyTail(endOffset: number, nowMs: number): void {
    assert(endOffset > this.fetchOffset)
    this.#addGap(this.gaps.explain({ startOffset: this.fetchOffset, endOffset }), nowMs)
    this.#emptyTailEnd = endOffset
  }

  /** Continues after a chunk that an earlier run has staged. */
  replay({ afterOffset, records }: Chunk): void {
    if (afterOffset > this.#endOffset) return
    for (const at of batch.batchPositions(records)) {
      if (batch.baseOffset(records, at) >= this.#endOffset) this.#advance(records, at)
    }
    this.storedOffset = this.sourceEndOffset = this.#endOffset
    this.#pass = 'resumed'
  }

  /** Remembers the batch that ends the log. It may come from the copy, which has other leader epochs. */
  setLastBatch(bytes: Uint8Array, at: number): void {
    this.#lastBatch = isAdded(bytes, at) ? null : identifyBatch(bytes, at, this.lastEpoch)
  }

  /**
   * Advances the log past the new batches of a fetch response, and returns these batches for the caller to store.
   * Returns null if there are none to store.
   */
  take({ records, gaps }: Arrival, sentMs: number, nowMs: number): TakenChunk | null {
    assert.equal(this.#stage.name, 'copying')
    let start = 0
    while (start < records.length && batch.lastOffset(records, start) < this.fetchOffset)
      start += batch.sizeInBytes(records, start)
    if (start === records.length) return null
    const baseOffset = batch.baseOffset(records, start)
    if (baseOffset < this.#endOffset) {
      this.stop(`the source has diverged: its batch at offset ${baseOffset} overlaps the copied records`)
      return null
    }

    // This batch lies at offsets where we had assumed that the source has none. A checkpoint in progress may rely on
    // that assumption. Increasing the generation makes that checkpoint start again.
    if (baseOffset < this.#emptyTailEnd) this.#generation++
    this.#emptyTailEnd = 0
    for (const gap of gaps) {
      this.#addGap(gap, nowMs)
      if (this.isLoss(gap)) this.remember({ missing: widen(this.#history.missing, gap) })
    }
    if (this.#endOffset <= this.#start.offset) this.#beginCopy(sentMs)
    const aborts = this.#abortSkipped(Math.min(baseOffset, this.#start.offset))
    const fetched = records.subarray(start)
    return this.#accept(aborts.length === 0 ? fetched : Buffer.concat([...aborts, fetched]))
  }

  /**
   * Returns batches without data that advance the mirrored partition to the source's log start offset. They are needed
   * when the source has deleted all of its records, so that no real batch follows.
   */
  padToStart(): TakenChunk {
    const { offset } = this.#start
    assert(offset > this.#endOffset)
    const aborts = this.#abortSkipped(offset)
    const filler = this.#endOffset + aborts.length < offset ? [buildFiller(offset - 1)] : []
    return this.#accept(Buffer.concat([...aborts, ...filler]))
  }

  /**
   * Returns the open transactions whose COMMIT or ABORT marker we may have missed: `records` has an offset gap where
   * the source may have lost the marker, or removed it by compaction.
   */
  findTransactionsAtRisk({ records, gaps }: Arrival, nowMs: number): TrackedPart[] {
    const mayLackMarkers = this.#mayMissRemovals(nowMs) || gaps.some(gap => this.isLoss(gap))
    if (this.transactions.open.size === 0 || !mayLackMarkers) return []
    const open = new Map(this.transactions.open)
    let next = this.fetchOffset
    for (const at of batch.batchPositions(records)) {
      const isControl = batch.isControl(records, at)
      const isEmptied = isControl && batch.recordsCount(records, at) === 0
      if (batch.baseOffset(records, at) > next || isEmptied) return [...open.values()]
      if (isControl) open.delete(producerOf(records, at))
      next = batch.lastOffset(records, at) + 1
    }
    return []
  }

  #enter(stage: SourceStage): void {
    this.#stage = stage
    this.#generation++
    // Stop assuming that the source has no batches after `endOffset`. A new leader may still have records there that
    // the old leader had compacted away.
    this.#emptyTailEnd = 0
  }

  get #isFirstPass(): boolean {
    return !this.#wasComplete && this.#endOffset < (this.#history.caughtUpOffset ?? Infinity)
  }

  /**
   * True while we copy records that were produced while no mirror ran. We cannot know whether compaction was turned on
   * during that time.
   */
  get #readsUnwatched(): boolean {
    return this.#pass === 'resumed' && this.#endOffset > this.#start.offset
  }

  /**
   * Whether compaction in the source may have removed a tombstone or a transaction marker before we could fetch it.
   * This matters only if we have already mirrored records that it could apply to. See transfer/source/holes.ts.
   */
  #mayMissRemovals(nowMs: number): boolean {
    const { isOn, tombstoneMs } = this.compaction
    if (!(isOn || this.#readsUnwatched) || this.#endOffset <= this.#start.offset) return false
    const isOtherReplica = this.#isFirstPass && !this.hasCaughtUp && this.leader !== this.#history.firstLeader
    return isOtherReplica || mayHaveExpired(Math.abs(nowMs - this.#completeMs), tombstoneMs)
  }

  #addGap(gap: Gap, nowMs: number): void {
    // If records were removed in this gap, increase the generation, which makes a checkpoint in progress start again.
    // Do not increase it for the offset that some brokers skip for every transaction, or no checkpoint would ever
    // complete.
    const isRemoval = gap.cause !== 'transactions'
    if (isRemoval) this.#generation++
    else this.#gapCounts = { ...this.#gapCounts, ofTransactions: this.#gapCounts.ofTransactions + 1 }
    if (!isHole(gap, this.compaction.isOn || this.#history.wasCompacted === true)) return

    // The configs that we have read prove nothing here. Between two reads, compaction may have been on, or
    // delete.retention.ms may have been lower. A gap that transactions explain is spared while we keep up, because on
    // some brokers every transaction would cause a check.
    const isLate = this.compaction.isOn && Math.abs(nowMs - this.#completeMs) >= KEEPING_UP_MS
    const isSuspect = (isRemoval || isLate) && this.#endOffset > this.#start.offset
    if (isSuspect || this.#readsUnwatched || this.#mayMissRemovals(nowMs)) this.suspectTombstones()
  }

  #beginCopy(sentMs: number): void {
    this.#completeMs = sentMs
    this.remember({ firstLeader: this.leader, caughtUpOffset: null, mayLackTombstones: false })
  }

  /**
   * Builds ABORT markers for the offsets that the source has deleted before they were copied. The real markers may have
   * been among them, and the copied records of these transactions are deleted there too. If not all markers fit, some
   * transactions have outlasted the gap. Those are of the producers that have written last, and need no marker.
   */
  #abortSkipped(gapEnd: number): Buffer[] {
    if (gapEnd <= this.#endOffset) return []
    const { idleSinceMs } = this.#start
    const open = sortedBy(this.transactions.open.values(), ({ producerId }) => idleSinceMs.get(producerId) ?? 0)
    return open.slice(0, gapEnd - this.#endOffset).map(({ producerId, batches }, index) =>
      buildEndTransactionMarker({
        type: 'ABORT',
        producerId,
        producerEpoch: batches.at(-1)!.epoch,
        coordinatorEpoch: 0,
        timestamp: batch.NO_TIMESTAMP,
        baseOffset: this.#endOffset + index,
      }),
    )
  }

  #accept(records: Uint8Array): TakenChunk {
    const afterOffset = this.#endOffset
    const earlier = this.#history.epochs.filter(([, offset]) => offset < afterOffset)
    const epochs = earlier.slice(-EPOCHS_KEPT)
    const known = epochs.length
    let hasCommit = false
    for (const at of batch.batchPositions(records)) {
      const leaderEpoch = batch.partitionLeaderEpoch(records, at)
      if (leaderEpoch !== epochs.at(-1)?.[0]) epochs.push([leaderEpoch, batch.baseOffset(records, at)])
      hasCommit ||= isCommitMarker(records, at)
    }
    if (epochs.length > known || earlier.length < this.#history.epochs.length) this.remember({ epochs })
    for (const at of batch.batchPositions(records)) this.#advance(records, at)
    return { log: this, copy: this.copy, afterOffset, endOffset: this.#endOffset, records, hasCommit }
  }

  #advance(records: Uint8Array, at: number): void {
    assert(batch.baseOffset(records, at) >= this.#endOffset, 'the offsets of a log only rise')
    this.transactions.add(records, at)
    this.#endOffset = batch.lastOffset(records, at) + 1
    if (at + batch.sizeInBytes(records, at) === records.length) this.setLastBatch(records, at)
  }
}
