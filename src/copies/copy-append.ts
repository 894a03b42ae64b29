import { ErrorCode } from '#protocol/errors.js'
import type { PartitionWrite, WriteResult } from '#protocol/ottla/write-copies.js'
import { baseOffset } from '#protocol/records/batch.js'
import { buildFiller } from '#protocol/records/foreign-producers.js'
import type { ActiveProducer } from '#storage/producers/producer-state.js'
import { sortedBy } from '../base/lists.js'
import type { Steps } from '../base/slices.js'
import { type CopyWriter, requireCopyWriter } from '../config/copy-writer.js'
import type { Partition } from '../replication/partition/partition.js'
import type { ReplicaManager } from '../replication/replica-manager.js'
import { apiError } from '../replication/replication-error.js'
import { buildAbortMarker, checkCopiedBatches, findAppendEnd, skipBelow, stampCopiedBatches } from './copied-batches.js'
import type { CopyWaits } from './copy-waits.js'

/** The most transactions that are aborted in one step. */
const ABORTS_MAX = 5000

/**
 * One write of a copy writer to one partition: first `append`, then `commit`. Both reject with the errors of appends.
 *
 * A large write takes several turns of the event loop. Between two steps the leader or the writer may change, or a
 * repetition of the write may get ahead of it. So each step checks the leader and the writer, and reads the log end.
 */
export class CopyAppend {
  readonly #replicas: ReplicaManager
  readonly #partition: Partition
  readonly #writer: CopyWriter
  readonly #waits: CopyWaits
  readonly #leaderEpoch: number
  /** The log end offset and the open transactions after the last step. */
  #endOffset = -1
  #open: readonly ActiveProducer[] = []

  constructor(replicas: ReplicaManager, partition: Partition, writer: CopyWriter, waits: CopyWaits) {
    this.#replicas = replicas
    this.#partition = partition
    this.#writer = writer
    this.#waits = waits
    this.#leaderEpoch = partition.leaderEpoch
  }

  /** Appends to the leader's log. It changes the bytes of the records, and no longer needs them when it has ended. */
  async append(write: PartitionWrite): Promise<void> {
    if (this.#leaderEpoch < write.leaderEpochMin) throw apiError('UNKNOWN_LEADER_EPOCH')
    const steps = this.#steps(write)
    for (;;) {
      this.#requireWriter()
      if (this.#partition.leader!.isUnderMinInsync) throw apiError('NOT_ENOUGH_REPLICAS')
      const waiting = this.#waits.beforeStep(this.#partition)
      if (waiting !== null) await waiting
      else if (steps.next().done === true) return
    }
  }

  /** Waits until the log is committed, and then raises its start offset on all live replicas. */
  async commit(startOffset: number): Promise<WriteResult> {
    const partition = this.#partition
    await this.#waits.forCommit(partition, this.#endOffset)
    this.#requireWriter()
    if (partition.leader!.isMaximalIsrUnderMin) throw apiError('NOT_ENOUGH_REPLICAS_AFTER_APPEND')
    const start = Math.min(startOffset, this.#endOffset)
    if (start > 0) {
      partition.advanceStart(start)
      await this.#replicas.whenDeleted(partition, start, this.#waits.deadline)
    }
    this.#requireUndisputed()
    return {
      errorCode: ErrorCode.NONE,
      errorMessage: null,
      leaderEpoch: this.#leaderEpoch,
      startOffset: partition.log.logStartOffset,
      endOffset: this.#endOffset,
      open: this.#open.map(one => ({ ...one, firstOffset: one.currentTransactionStartOffset })),
    }
  }

  *#steps({ records, afterOffset, abortsOpen, startOffset }: PartitionWrite): Steps {
    const partition = this.#partition
    if (partition.log.logEndOffset < afterOffset) {
      this.#requireUndisputed()
      const message = `The log ends at offset ${partition.log.logEndOffset}, but the writer expects ${afterOffset}.`
      throw apiError('OUT_OF_ORDER_SEQUENCE_NUMBER', message)
    }
    yield* checkCopiedBatches(records)
    for (let at = skipBelow(records, 0, partition.log.logEndOffset); at < records.length;) {
      const end = findAppendEnd(records, at, partition.config)
      this.#anchorEpoch(baseOffset(records, at))
      this.#appendForeign(Buffer.from(records.buffer, records.byteOffset + at, end - at))
      if (end < records.length) yield
      at = skipBelow(records, end, partition.log.logEndOffset)
    }
    while (abortsOpen && this.#abortSome()) yield
    // This is the last write before a release, after which nobody could repeat what a power failure has lost.
    if (abortsOpen) partition.durability.requireSync()
    // Raise the start offset as far as is possible now, so that the followers learn it together with the records.
    partition.advanceStart(Math.min(startOffset, partition.highWatermark))
    this.#endOffset = partition.log.logEndOffset
    if (records.length === 0) this.#open = this.#listOpen()
  }

  /**
   * Keeps a leader epoch from beginning with a gap. Followers learn the start of an epoch from its first batch. If that
   * batch came after a gap, they would count the gap to the previous epoch. As leaders, they would then accept a
   * replica that has uncommitted records of the previous epoch in that gap.
   */
  #anchorEpoch(firstOffset: number): void {
    const { log, leaderEpochStartOffset } = this.#partition
    if (this.#leaderEpoch === 0 || log.logEndOffset > leaderEpochStartOffset) return
    if (firstOffset > log.logEndOffset) this.#appendForeign(buildFiller(log.logEndOffset))
  }

  #appendForeign(batches: Buffer): void {
    const recordCount = stampCopiedBatches(batches, this.#leaderEpoch)
    this.#partition.appender.appendCopied(batches, recordCount, this.#replicas.wallTime())
  }

  /** Aborts the oldest open transactions. Returns false if there are none. */
  #abortSome(): boolean {
    const { log, appender } = this.#partition
    const nowMs = this.#replicas.wallTime()
    const open = this.#listOpen().slice(0, ABORTS_MAX)
    const markers = open.map((one, index) => buildAbortMarker(one, log.logEndOffset + index, this.#leaderEpoch, nowMs))
    if (open.length > 0) appender.appendCopied(Buffer.concat(markers), open.length, nowMs)
    return open.length > 0
  }

  #listOpen(): ActiveProducer[] {
    const open = this.#partition.log.activeProducers().filter(one => one.currentTransactionStartOffset >= 0)
    return sortedBy(open, one => one.currentTransactionStartOffset)
  }

  #requireWriter(): void {
    const partition = this.#partition
    partition.requireLeader(this.#leaderEpoch)
    requireCopyWriter(partition.topic.name, partition.config.copyWriter ?? null, this.#writer)
  }

  /** Refuses to tell where the log ends if another broker may lead by now, as after a pause of this process. */
  #requireUndisputed(): void {
    if (this.#partition.isLeadershipInDoubt) throw apiError('NOT_LEADER_OR_FOLLOWER')
  }
}
