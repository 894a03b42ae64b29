import { messageCodec } from '#protocol/codec.js'
import { LeaderChangeMessage } from '#protocol/internal/raft-records.js'
import { Reader } from '#protocol/reader.js'
import * as batch from '#protocol/records/batch.js'
import type { Disk } from '#storage/disk.js'
import { folderName, logSuffix, offsetOfName } from '#storage/file-names.js'
import type { MetadataImage } from '../../metadata/image.js'
import { METADATA_TOPIC, type SnapshotId } from '../../metadata/metadata-log.js'
import {
  decodeControlRecords,
  decodeMetadataRecords,
  newestSnapshotOf,
  openSnapshot,
  readBatches,
} from '../../metadata/snapshot-file.js'
import { MetadataState } from '../../metadata/state/metadata-state.js'
import type { VoterSet } from '../../metadata/voters.js'
import type { LogHistory } from '../../raft/history/history.js'
import { HistoryReader } from '../../raft/history/history-reader.js'
import { decodeQuorumChanges } from '../../raft/network/wire-calls.js'

/** The contents of a node's metadata log on disk, including uncommitted records. */
export interface StoredMetadataLog {
  readonly folder: string
  readonly image: MetadataImage
  /** The end offset, with the epoch of the last record. */
  readonly end: SnapshotId
  /** The time of the last record, ms since 1970; null if there is none. */
  readonly timestamp: number | null
  /** The voters of a dynamic quorum; null for a static quorum. */
  readonly voters: VoterSet | null
  /** The voters in the last LeaderChange record; empty if a snapshot has replaced that record. */
  readonly leaderVoters: readonly number[]
  /** Why the log could not be read to its end; null if it could. */
  readonly damage: string | null
  readonly history: LogHistory
}

type Reading = { -readonly [Key in Exclude<keyof StoredMetadataLog, 'history'>]: StoredMetadataLog[Key] } & {
  readonly image: MetadataState
}

export function metadataFolderOf(logDirectory: string): string {
  return `${logDirectory}/${folderName(METADATA_TOPIC, 0)}`
}

/**
 * Reads a node's newest metadata snapshot and the log after it. It takes no lock and changes no file, so the node may
 * be running. Throws if the snapshot is damaged or a record is unknown, because the image would be incomplete.
 */
export function readStoredMetadata(disk: Disk, logDirectory: string): StoredMetadataLog {
  const folder = metadataFolderOf(logDirectory)
  const image = new MetadataState()
  const end = { endOffset: 0, epoch: 0 }
  const read: Reading = { folder, image, end, timestamp: null, voters: null, leaderVoters: [], damage: null }
  const names = disk.exists(folder) ? disk.list(folder).map(({ name }) => name) : []
  const newest = newestSnapshotOf(names)
  // Skip a snapshot at offset 0: it holds the bootstrap records, which the log repeats.
  const snapshot = newest !== undefined && newest.endOffset > 0 ? openSnapshot(disk, folder, newest) : null
  const history = new HistoryReader(disk, folder, snapshot)
  if (snapshot !== null) {
    for (const records of snapshot.batches()) for (const record of records) image.replay(record)
    Object.assign(read, { end: newest, timestamp: snapshot.lastContainedLogTimestamp, voters: snapshot.voters })
  }
  const segments = names.filter(name => name.endsWith(logSuffix) && offsetOfName(name) >= 0)
  const first = segments.findLastIndex(name => offsetOfName(name) <= read.end.endOffset)
  for (const name of segments.slice(Math.max(first, 0)))
    read.damage ??= readSegment(disk, `${folder}/${name}`, read, history)
  return { ...read, history: history.finish() }
}

/** Replays a segment into `read`. Returns a message if damage stopped the replay, and null otherwise. */
function readSegment(disk: Disk, path: string, read: Reading, history: HistoryReader): string | null {
  const batches = readBatches(disk, path)
  try {
    for (;;) {
      const next = nextBatch(batches)
      if (next === null || typeof next === 'string') return next && `${path}: ${next}`
      const { buffer, position } = next
      const [offset, epoch] = [batch.baseOffset(buffer, position), batch.partitionLeaderEpoch(buffer, position)]
      if (offset < read.end.endOffset || epoch < read.end.epoch) {
        if (history.needsWholeLog && batch.hasValidCrc(buffer, position)) history.add(buffer, position)
        continue
      }
      if (offset > read.end.endOffset) return `${path}: the records from offset ${read.end.endOffset} are missing`
      if (!batch.hasValidCrc(buffer, position)) return `${path}: the checksum at offset ${offset} is wrong`
      if (batch.isControl(buffer, position)) readControl(buffer, position, read)
      else for (const record of decodeMetadataRecords(buffer, position)) read.image.replay(record)
      history.add(buffer, position)
      read.end = { endOffset: batch.lastOffset(buffer, position) + 1, epoch }
      read.timestamp = batch.maxTimestamp(buffer, position)
    }
  } finally {
    batches.return()
  }
}

/** Returns the next batch, null at the end, or a message for malformed bytes. Throws file system errors. */
function nextBatch(batches: ReturnType<typeof readBatches>) {
  try {
    return batches.next().value ?? null
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== undefined) throw error
    return (error as Error).message
  }
}

function readControl(buffer: Buffer, position: number, read: Reading): void {
  for (const { voters } of decodeQuorumChanges(buffer, position)) read.voters = voters ?? read.voters
  for (const { type, value } of decodeControlRecords(buffer, position)) {
    if (type !== 'LEADER_CHANGE') continue
    const { voters } = messageCodec(LeaderChangeMessage, value.readInt16BE(0)).read(new Reader(value))
    read.leaderVoters = voters.map(({ voterId }) => voterId)
  }
}
