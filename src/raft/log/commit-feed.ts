import * as batch from '#protocol/records/batch.js'
import type { ReadResult } from '#storage/log/log-types.js'
import { readRecordsUnblocked } from '#storage/log/reading/unblocked-read.js'
import { completeSizeAt } from '#storage/segment/any-batch.js'
import type { CommittedBatch, LeaderAndEpoch, MetadataLogListener } from '../../metadata/metadata-log.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { decodeMetadataRecords, type OpenedSnapshot } from '../../metadata/snapshot-file.js'
import { checkBatch } from '../repair/batch-check.js'
import type { SnapshotStore } from '../snapshots/snapshot-store.js'
import type { RaftLog } from './raft-log.js'

const READ_BYTES = 1024 * 1024

export interface FeedEvents {
  /** Called once for each committed batch, after the listeners have received it. */
  onBatch(batch: CommittedBatch): void
  /** Called when records have been read from disk. It must call `resume` to deliver them, and catch its errors. */
  onLoaded(resume: () => void): void
}

interface Reading {
  readonly listener: MetadataLogListener
  /** The next offset for this listener; -1 before it received anything. */
  next: number
  leader: LeaderAndEpoch | null
}

/**
 * Hands committed records to the listeners. Each batch is decoded once. A listener first gets a snapshot, if it is new
 * or its next records were deleted from the log. Then it gets the batches, and finally the current leader.
 *
 * Batches that this node appended are kept in memory until they are delivered; others are read from the log. While
 * uncached records are read from disk, the listeners stay behind the high watermark.
 */
export class CommitFeed {
  readonly #log: RaftLog
  readonly #snapshots: SnapshotStore
  /** The snapshot that was just verified at startup or installation, cached to avoid verifying it again. */
  #checked: OpenedSnapshot | null
  readonly #readings: Reading[] = []
  readonly #own = new Map<number, CommittedBatch>()
  readonly #events: FeedEvents
  #isLoading = false
  #highWatermark = -1
  #leader: LeaderAndEpoch = { leaderId: -1, epoch: 0 }
  /**
   * The first offset of this node's epoch as leader; null if it does not lead. Listeners learn of the leadership only
   * after all earlier records were delivered.
   */
  #epochStartOffset: number | null = null
  #announced: LeaderAndEpoch = { leaderId: -1, epoch: 0 }
  #hasCaughtUp = false

  constructor(log: RaftLog, snapshots: SnapshotStore, newest: OpenedSnapshot | null, events: FeedEvents) {
    this.#log = log
    this.#snapshots = snapshots
    this.#checked = newest
    this.#events = events
  }

  /** The leader that was last announced to all listeners. */
  get leader(): LeaderAndEpoch {
    return this.#announced
  }

  /** All records below this offset were delivered to all listeners. */
  get deliveredOffset(): number {
    return Math.min(this.#highWatermark, ...this.#readings.map(reading => reading.next))
  }

  register(listener: MetadataLogListener): void {
    this.#readings.push({ listener, next: -1, leader: null })
    this.advance(this.#highWatermark)
    if (this.#hasCaughtUp) listener.onCaughtUp?.()
  }

  /** Tells the listeners that they are caught up, once they have everything below the leader's high watermark. */
  noteLeaderHighWatermark(offset: number): void {
    if (this.#hasCaughtUp || this.deliveredOffset < offset) return
    this.#hasCaughtUp = true
    for (const { listener } of this.#readings) listener.onCaughtUp?.()
  }

  /** Caches a locally appended batch until it is committed and delivered. */
  remember(appended: CommittedBatch): void {
    this.#own.set(appended.baseOffset, appended)
  }

  /** The log was truncated to `endOffset`: forget the batches after it. */
  truncated(endOffset: number): void {
    for (const baseOffset of this.#own.keys()) if (baseOffset >= endOffset) this.#own.delete(baseOffset)
  }

  /** A snapshot from the leader replaced the log, so the batches that this node had appended are gone. */
  installed(snapshot: OpenedSnapshot): void {
    this.#own.clear()
    this.#checked = snapshot
  }

  setLeader(leader: LeaderAndEpoch, epochStartOffset: number | null): void {
    this.#leader = leader
    this.#epochStartOffset = epochStartOffset
    this.#tellLeader()
  }

  /** Delivers all records below the high watermark. If the high watermark is -1, delivers only the snapshot. */
  advance(highWatermark: number): void {
    this.#highWatermark = Math.max(this.#highWatermark, highWatermark)
    for (const reading of this.#readings) this.#catchUpBySnapshot(reading)
    if (this.#readings.length > 0) this.#checked = null
    while (this.#deliverNext()) {
      // Each call delivers more records, until all listeners are up to date.
    }
    if (this.#own.size > 0) this.#forgetDelivered()
    this.#tellLeader()
  }

  #catchUpBySnapshot(reading: Reading): void {
    const { latest } = this.#snapshots
    const isNew = reading.next === -1
    if (!isNew && reading.next >= this.#log.logStartOffset) return
    if (latest === null || latest.endOffset === 0) {
      if (isNew) reading.next = this.#log.logStartOffset
      return
    }
    const isChecked = this.#checked !== null && this.#checked.id.endOffset === latest.endOffset
    const snapshot = isChecked ? this.#checked! : this.#snapshots.open(latest)
    const { id, lastContainedLogTimestamp } = snapshot
    reading.listener.onSnapshot({ id, lastContainedLogTimestamp, batches: snapshot.batches() })
    reading.next = id.endOffset
  }

  /**
   * Delivers the next batches to the listeners that are furthest behind. Returns false if all listeners are up to date
   * or a disk read is pending.
   */
  #deliverNext(): boolean {
    let next = Infinity
    for (const reading of this.#readings) next = Math.min(next, reading.next)
    if (next >= this.#highWatermark) return false
    const own = this.#own.get(next)
    if (own !== undefined) {
      this.#hand(own, next, own.lastOffset + 1)
      return true
    }
    if (this.#isLoading) return false
    const found = readRecordsUnblocked(this.#log, next, READ_BYTES, this.#highWatermark)
    if (found instanceof Promise) this.#load(next, found)
    else this.#deliver(next, found)
    return !this.#isLoading
  }

  #load(offset: number, reading: Promise<ReadResult | null>): void {
    this.#isLoading = true
    const resume = (deliver: () => void): void =>
      this.#events.onLoaded(() => {
        this.#isLoading = false
        // Skip the delivery if a snapshot replaced these records during the read.
        if (offset >= this.#log.logStartOffset) deliver()
        this.advance(this.#highWatermark)
      })
    reading.then(
      found => resume(() => this.#deliver(offset, found)),
      (error: unknown) =>
        resume(() => {
          throw error
        }),
    )
  }

  /** Delivers the batches that were read at the offset `next`. */
  #deliver(next: number, found: ReadResult | null): void {
    if (found === null) throw new Error(`${this.#log.directoryPath}: cannot read the committed offset ${next}`)
    const { buffer } = found
    const before = next
    for (let position = 0; ; position += batch.sizeInBytes(buffer, position)) {
      if (completeSizeAt(buffer, position, buffer.length - position) === 0) break
      if (next >= this.#highWatermark || this.#own.has(next)) break
      // Never deliver a damaged batch. The listeners act on its records, and might delete partitions because of them.
      if (checkBatch(buffer, position, next, this.#log.epochOf(next)) !== null) {
        throw new Error(`${this.#log.directoryPath}: the batch at offset ${next} is damaged. Start this node again.`)
      }
      const baseOffset = batch.baseOffset(buffer, position)
      const lastOffset = batch.lastOffset(buffer, position)
      if (lastOffset >= this.#highWatermark) break
      this.#hand(this.#decode(buffer, position), baseOffset, lastOffset + 1)
      next = lastOffset + 1
    }
    if (next === before && !this.#own.has(next)) {
      throw new Error(
        `${this.#log.directoryPath}: incomplete batch at the committed offset ${next}. Start this node again.`,
      )
    }
  }

  #hand(committed: CommittedBatch | null, from: number, to: number): void {
    for (const reading of this.#readings) {
      if (reading.next !== from) continue
      reading.next = to
      if (committed !== null) reading.listener.onCommitted(committed)
      else reading.listener.onControlBatch?.(to - 1)
    }
    if (committed !== null) this.#events.onBatch(committed)
  }

  #forgetDelivered(): void {
    const delivered = this.deliveredOffset
    for (const [baseOffset, { lastOffset }] of this.#own) {
      if (lastOffset >= delivered) break
      this.#own.delete(baseOffset)
    }
  }

  #tellLeader(): void {
    const leader = this.#leader
    const threshold = this.#epochStartOffset
    if (threshold !== null && this.#highWatermark <= threshold) return
    let isToldToAll = true
    for (const reading of this.#readings) {
      const known = reading.leader
      if (known !== null && known.leaderId === leader.leaderId && known.epoch === leader.epoch) continue
      // Report the loss of the leader only to listeners that currently know a leader.
      if (leader.leaderId === -1 && (known === null || known.leaderId === -1)) continue
      if (threshold !== null && reading.next <= threshold) {
        isToldToAll = false
        continue
      }
      reading.leader = leader
      reading.listener.onLeaderChange(leader)
    }
    if (isToldToAll) this.#announced = leader
  }

  /** Decodes the batch at `position`; null for a control batch. */
  #decode(buffer: Buffer, position: number): CommittedBatch | null {
    if (batch.isControl(buffer, position)) return null
    const baseOffset = batch.baseOffset(buffer, position)
    let records: MetadataRecord[]
    try {
      records = decodeMetadataRecords(buffer, position)
    } catch (error) {
      throw new Error(
        `${this.#log.directoryPath}: cannot read the records at offset ${baseOffset}: ${(error as Error).message}. If a ` +
          'newer version wrote them, start that version.',
        { cause: error },
      )
    }
    return {
      baseOffset,
      lastOffset: batch.lastOffset(buffer, position),
      epoch: batch.partitionLeaderEpoch(buffer, position),
      appendTimestamp: batch.maxTimestamp(buffer, position),
      sizeInBytes: batch.sizeInBytes(buffer, position),
      records,
    }
  }
}
