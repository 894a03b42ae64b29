import { strict as assert } from 'node:assert'
import { encodeMessage } from '#protocol/codec.js'
import { KRaftVersionRecord, LeaderChangeMessage, VotersRecord } from '#protocol/internal/raft-records.js'
import { buildBatch } from '#protocol/records/build.js'
import { buildControlBatch, type ControlRecord } from '#protocol/records/control.js'
import type { EpochEnd } from '#storage/log/log-types.js'
import { kraftVersionToRecord, votersToRecord } from '../../metadata/voters.js'
import type { Clock } from '../../runtime/ports.js'
import type { OwnHistory } from '../history/own-history.js'
import type { RaftControlRecord, RaftEffect } from '../machine/raft-events.js'
import type { FetchedRecords } from '../network/wire-calls.js'
import type { BufferedBatch } from './append-buffer.js'
import type { CommitFeed } from './commit-feed.js'
import type { DiskWatch } from './disk-watch.js'
import type { RaftLog } from './raft-log.js'

type Effect<T extends RaftEffect['type']> = Extract<RaftEffect, { readonly type: T }>

/** Performs the log effects of the machine. Throws LogError if the log fails; then the node must stop. */
export class RaftLogWriter {
  readonly #log: RaftLog
  readonly #feed: CommitFeed
  readonly #clock: Clock
  readonly #watch: DiskWatch
  readonly #history: OwnHistory

  constructor(log: RaftLog, feed: CommitFeed, clock: Clock, watch: DiskWatch, history: OwnHistory) {
    this.#history = history
    this.#watch = watch
    this.#log = log
    this.#feed = feed
    this.#clock = clock
  }

  append({ baseOffset, epoch, recordCount, handle }: Effect<'append'>): void {
    const { records, frames } = handle as BufferedBatch
    assert(records.length === recordCount)
    const appendTimestamp = this.#clock.wallTime()
    const bytes = buildBatch({
      baseOffset,
      partitionLeaderEpoch: epoch,
      records: frames.map(value => ({ timestamp: appendTimestamp, key: null, value })),
    })
    this.#write(bytes, baseOffset, epoch)
    const lastOffset = baseOffset + recordCount - 1
    this.#feed.remember({ baseOffset, lastOffset, epoch, appendTimestamp, sizeInBytes: bytes.length, records })
  }

  appendControl({ baseOffset, epoch, records }: Effect<'appendControl'>): void {
    const options = { baseOffset, partitionLeaderEpoch: epoch }
    this.#write(buildControlBatch(records.map(encodeControl), this.#clock.wallTime(), options), baseOffset, epoch)
  }

  #write(bytes: Buffer, baseOffset: number, leaderEpoch: number): void {
    const options = { leaderEpoch, nowMs: this.#clock.wallTime(), origin: 'raft' as const }
    const info = this.#log.append(bytes, 0, bytes.length, options)
    assert(info.baseOffset === baseOffset, `the log assigned offset ${info.baseOffset} instead of ${baseOffset}`)
    this.#history.appended(bytes, bytes.length)
    this.#watch.noteAppend(bytes.length)
  }

  /** Appends batches that were fetched from the leader. `epoch` is the current epoch of this node. */
  appendFetched({ handle, batchCount, endOffset }: Effect<'appendFetched'>, epoch: number): void {
    const { buffer, ends } = handle as FetchedRecords
    const options = { leaderEpoch: epoch, nowMs: this.#clock.wallTime(), origin: 'replication' as const }
    this.#log.append(buffer, 0, ends[batchCount - 1]!, options)
    this.#expectEnd(endOffset)
    this.#history.appended(buffer, ends[batchCount - 1]!)
    this.#watch.noteAppend(ends[batchCount - 1]!)
  }

  /**
   * Preloads the data that a truncation to `diverging` will read, because the machine cannot wait for the disk during a
   * step. Returns null if nothing needs to be loaded.
   */
  prepareTruncation(diverging: EpochEnd | null): Promise<void> | null {
    if (diverging === null || this.#log.isClosed) return null
    const own = this.#log.endOffsetOf(diverging.epoch)
    if (own.endOffset < 0) return null
    return this.#log.prepareTruncation(
      own.epoch === diverging.epoch ? Math.min(own.endOffset, diverging.endOffset) : own.endOffset,
    )
  }

  /**
   * Truncates the log. `isUnsure` means that no high watermark is known yet, so this node cannot check that the removed
   * records are uncommitted. A copy of them is then kept as a precaution.
   */
  truncate({ endOffset }: Effect<'truncate'>, isUnsure: boolean): void {
    const reason = 'the leader of the quorum does not have them'
    this.#history.truncating(endOffset)
    this.#log.truncateTo(endOffset, isUnsure ? { kind: 'precaution', reason, timeMs: this.#clock.wallTime() } : null)
    this.#expectEnd(endOffset)
    this.#feed.truncated(endOffset)
  }

  #expectEnd(endOffset: number): void {
    const { logEndOffset, directoryPath } = this.#log
    assert(logEndOffset === endOffset, `${directoryPath} ends at ${logEndOffset} instead of ${endOffset}`)
  }
}

function encodeControl(record: RaftControlRecord): ControlRecord {
  switch (record.type) {
    case 'leaderChange': {
      const voters = record.voters.map(voterId => ({ voterId }))
      const grantingVoters = record.granting.map(voterId => ({ voterId }))
      const value = { version: 0, leaderId: record.leaderId, voters, grantingVoters }
      return { type: 'LEADER_CHANGE', value: encodeMessage(LeaderChangeMessage, 0, value) }
    }
    case 'kraftVersion': {
      const value = encodeMessage(KRaftVersionRecord, 0, kraftVersionToRecord(record.kraftVersion))
      return { type: 'KRAFT_VERSION', value }
    }
    case 'voters':
      return { type: 'KRAFT_VOTERS', value: encodeMessage(VotersRecord, 0, votersToRecord(record.voters)) }
  }
}
