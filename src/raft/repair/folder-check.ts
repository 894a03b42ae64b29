/** Checks the metadata folder at startup, before log recovery changes any file. */
import * as batch from '#protocol/records/batch.js'
import type { Disk } from '#storage/disk.js'
import { epochCheckpointName, offsetOfName } from '#storage/file-names.js'
import { completeSizeAt } from '#storage/segment/any-batch.js'
import { isSegmentName } from '#storage/set-aside/entry.js'
import { setFolderAside } from '#storage/set-aside/write-entry.js'
import { listContent } from '#storage/system-entries.js'
import { METADATA_TOPIC, METADATA_TOPIC_ID, type SnapshotId } from '../../metadata/metadata-log.js'
import {
  compareSnapshots,
  decodeControlRecords,
  openSnapshot,
  parseSnapshotFileName,
  SnapshotDamagedError,
} from '../../metadata/snapshot-file.js'
import { isVoter, replicaKey } from '../../metadata/voters.js'
import type { Logger } from '../../runtime/ports.js'
import { readPositionFile, readSnapshotTime, SYNCED_NAME } from '../history/history-files.js'
import { MetadataStartError, quorumStateName, readQuorumState } from '../log/quorum-state.js'
import type { ElectionState, Loss } from '../machine/log-queries.js'
import type { RaftConfig } from '../machine/raft-config.js'
import { decodeQuorumChanges } from '../network/wire-calls.js'
import { type BatchVisitor, checkBatch, checkBatchesNow, headerTimeOf } from './batch-check.js'

/** While this file is in the metadata folder, the node neither votes nor stands for election. It holds the reason. */
export const ABSTAINS_NAME = 'quorum-abstains'
/** The file begins with this text if the node still has all its records. */
const ONLY_VOTE = 'only the vote is lost: '
const TAIL_BYTES = 1024 * 1024

/** Returns what a node that abstains has lost; null if it does not abstain. */
export function readLoss(disk: Disk, folder: string): Loss | null {
  const path = `${folder}/${ABSTAINS_NAME}`
  if (!disk.exists(path)) return null
  return disk.readFile(path).toString().startsWith(ONLY_VOTE) ? 'vote' : 'records'
}

export interface FolderCheckOptions {
  /** The disk, accessed directly and not through a write queue. */
  readonly disk: Disk
  /** The metadata folder. This process must hold the lock of its log directory. */
  readonly folder: string
  readonly config: RaftConfig
  readonly wasCleanShutdown: boolean
  readonly logger: Logger
  readonly nowMs: number
}

/**
 * Checks the metadata folder. If it is damaged, sets the files aside so that the node fetches the metadata again, and
 * returns a description of the damage. Returns null if nothing is damaged. Also returns null if the quorum is too small
 * to elect a leader without this node; `recoverMetadata` then decides what to do.
 */
export function repairFolder(options: FolderCheckOptions): string | null {
  const { disk, folder, config, logger } = options
  if (!disk.exists(folder)) return null
  const check = new FolderCheck(options)
  if (!check.isReplicated) return null
  const election = readElection(disk, folder)
  const electionPath = `${folder}/${quorumStateName}`
  // Neither `quorum-state` nor the epoch of a batch has a checksum. If they disagree, either may be damaged.
  const isContradicted = typeof election === 'object' && election !== null && check.contradicts(election)
  const logDamage = check.damage ?? (isContradicted ? `${electionPath} contradicts the leader epochs of the log` : null)
  const isVoteLost = typeof election === 'string' || (election === null && check.end.epoch > 0)
  const reason = logDamage ?? (isVoteLost && config.isController ? `${electionPath} ${election ?? 'is missing'}` : null)

  // Remove the leader epoch checkpoint. Recovery rebuilds the epochs from the batches, but for offsets before the log
  // start it would trust this file unchecked.
  if (check.startOffset > 0) disk.remove(`${folder}/${epochCheckpointName}`)
  // A node that is only a broker never votes, so it can drop a doubtful `quorum-state`. If it kept an epoch that is too
  // high, it could not follow any leader.
  const isUnconfirmed = isVoteLost || (election?.epoch ?? 0) > check.end.epoch
  if (!config.isController && isUnconfirmed) disk.remove(electionPath)
  if (reason === null) return null

  const log = { topic: METADATA_TOPIC, partition: 0, topicId: METADATA_TOPIC_ID, startOffset: 0, endOffset: null }
  const copy = setFolderAside(disk, folder, { ...log, kind: 'precaution', reason, timeMs: options.nowMs })
  logger.warn({ reason, setAside: copy.path }, 'found damage in the metadata log')
  if (config.isController) {
    const hasAllRecords = logDamage === null && readLoss(disk, folder) !== 'records'
    disk.replaceFile(`${folder}/${ABSTAINS_NAME}`, Buffer.from(hasAllRecords ? ONLY_VOTE + reason : reason))
  }
  // The names are sorted, so `quorum-synced` is removed last. If the node crashes during this loop, it can still tell
  // from that file after the restart that records are missing.
  for (const { name, isDirectory } of listContent(disk, folder)) {
    const isDropped = name === quorumStateName ? isVoteLost || isContradicted : logDamage !== null
    if (isDropped && !isDirectory && name !== ABSTAINS_NAME) disk.remove(`${folder}/${name}`)
  }
  disk.syncDirectory(folder)
  return reason
}

function readElection(disk: Disk, folder: string): ElectionState | 'is invalid' | null {
  try {
    return readQuorumState(disk, folder)
  } catch (error) {
    if (error instanceof MetadataStartError) return 'is invalid'
    throw error
  }
}

/** Reads all batches of the metadata folder, and distinguishes damage from the torn write of a power failure. */
class FolderCheck {
  readonly damage: string | null
  readonly startOffset: number
  /** The offset and epoch up to which all batches of the log are intact. The epoch is 0 if no batch is intact. */
  end: SnapshotId
  readonly #options: FolderCheckOptions
  readonly #snapshots: SnapshotId[]
  /** Maps the end offset of each snapshot to the timestamp of the log batch that ends there, if the log has one. */
  readonly #timesBefore = new Map<number, number>()
  /** The leader of the epoch `end.epoch`; -1 if unknown. */
  #leaderId = -1
  /** The newest voter set in any readable batch. */
  #voters: { readonly offset: number; readonly voters: RaftConfig['staticVoters'] }
  /** True if a batch has a valid checksum but a wrong offset or epoch. A torn write cannot cause that. */
  #hasWrongHeader = false
  /** True if intact batches follow damage after a clean shutdown. Recovery refuses such a log. */
  readonly #hasHole: boolean

  constructor(options: FolderCheckOptions) {
    const names = options.disk.list(options.folder).map(({ name }) => name)
    const segments = names.filter(isSegmentName)
    this.#options = options
    this.#voters = { offset: -Infinity, voters: options.config.staticVoters }
    this.#snapshots = names.map(parseSnapshotFileName).flatMap(file => (file?.state === 'complete' ? [file.id] : []))
    this.startOffset = Math.max(0, offsetOfName(segments[0] ?? ''))
    this.end = { endOffset: this.startOffset, epoch: 0 }
    let problem: string | null = null
    for (const name of segments) {
      problem ??= this.#checkSegment(name)
      if (problem !== null) this.#read(name, (buffer, at) => this.#noteVoters(buffer, at, null))
    }
    const snapshots = names.filter(name => parseSnapshotFileName(name)?.state === 'complete')
    const misplaced = snapshots.map(name => this.#checkSnapshot(name)).find(found => found !== null)
    this.#hasHole = problem !== null && options.wasCleanShutdown && this.#endsIntact(segments.at(-1)!)
    this.damage = misplaced ?? (this.#hasHole ? problem : this.#judge(problem))
  }

  /** Whether the other voters have all committed metadata, and can elect a leader without this node. */
  get isReplicated(): boolean {
    const { isController, nodeId, directoryId, bootstrapServers } = this.#options.config
    const { voters } = this.#voters
    if (!isController) return true
    if (voters.length === 0) return bootstrapServers.length >= 3
    // The records in the hole may have added voters, and the node could not start anyway.
    if (this.#hasHole && this.#voters.offset > -Infinity && bootstrapServers.length >= 3) return true
    return voters.length >= 3 || !isVoter(voters, replicaKey(nodeId, directoryId))
  }

  /**
   * Whether `quorum-state` contradicts the log. A node stores an epoch before it appends batches of that epoch, so the
   * file cannot have an older epoch than the log, or another leader for the same epoch.
   */
  contradicts({ epoch, leaderId }: ElectionState): boolean {
    const isOtherLeader = leaderId !== -1 && this.#leaderId !== -1 && leaderId !== this.#leaderId
    return epoch < this.end.epoch || (epoch === this.end.epoch && isOtherLeader)
  }

  /** Whether the end of a segment has an intact batch that comes after the first problem. */
  #endsIntact(name: string): boolean {
    const file = this.#options.disk.open(`${this.#options.folder}/${name}`, { readOnly: true })
    const length = Math.min(file.size, TAIL_BYTES)
    const tail = file.read(file.size - length, length)
    file.close()
    for (let at = 0; at + batch.BATCH_HEADER_BYTES <= tail.length; at++) {
      if (batch.magic(tail, at) !== batch.CURRENT_MAGIC || completeSizeAt(tail, at, tail.length - at) === 0) continue
      if (
        batch.baseOffset(tail, at) > this.end.endOffset &&
        batch.magic(tail, at) === batch.CURRENT_MAGIC &&
        batch.hasValidCrc(tail, at)
      )
        return true
    }
    return false
  }

  #judge(problem: string | null): string | null {
    const { disk, folder, wasCleanShutdown } = this.#options
    const synced = readPositionFile(disk, folder, SYNCED_NAME)
    const wasSynced = synced === null ? wasCleanShutdown : this.end.endOffset < synced.endOffset
    if (problem !== null && (wasSynced || this.#hasWrongHeader)) return problem
    // A crash never damages a snapshot, so a damaged snapshot shows that the disk is at fault. In that case, treat the
    // problem in the log as disk damage too, and not as a torn write.
    if (problem !== null && this.#snapshots.some(id => !this.#opens(id))) return problem
    const intact = this.#snapshots.findLast(id => this.#opens(id))
    const snapshot = intact ?? { endOffset: 0, epoch: 0 }
    // If the log is empty, the bootstrap snapshot is the only metadata. So if that snapshot exists, it must be intact.
    const isBootstrapLost = intact === undefined && this.#snapshots.length > 0 && this.end.endOffset === 0
    if (snapshot.endOffset < this.startOffset || isBootstrapLost) {
      return `${folder} has no intact snapshot of the records before offset ${this.startOffset}`
    }
    // The log or a snapshot must reach the synced position that `quorum-synced` records. A later epoch is enough, even
    // with a lower offset: Kafka may have run on this folder since, and it truncates the log without updating that
    // file.
    if (synced === null || [this.end, snapshot].some(end => compareSnapshots(end, synced) >= 0)) return null
    return `${folder} ends at offset ${this.end.endOffset}, but was synced up to offset ${synced.endOffset}`
  }

  #checkSegment(name: string): string | null {
    if (offsetOfName(name) !== this.end.endOffset) {
      return `${this.#options.folder}/${name} does not continue the log, which ends at offset ${this.end.endOffset}`
    }
    return this.#read(name, (buffer, at) => {
      const first = batch.isControl(buffer, at) ? decodeControlRecords(buffer, at)[0] : undefined
      const beginsEpoch = first?.type === 'LEADER_CHANGE'
      const found = batch.partitionLeaderEpoch(buffer, at)
      // The epoch rises at each LeaderChangeMessage, and nowhere else.
      const epoch = beginsEpoch || this.end.epoch === 0 ? Math.max(found, this.end.epoch + 1) : this.end.epoch
      const problem = checkBatch(buffer, at, this.end.endOffset, epoch, false)
      this.#hasWrongHeader = problem !== null
      if (problem !== null) return problem
      // The message begins with an int16 version and the leader's id.
      if (beginsEpoch) this.#leaderId = first.value.readInt32BE(2)
      const endOffset = batch.lastOffset(buffer, at) + 1
      this.end = { endOffset, epoch }
      if (this.#snapshots.some(id => id.endOffset === endOffset))
        this.#timesBefore.set(endOffset, batch.maxTimestamp(buffer, at))
      return this.#noteVoters(buffer, at, null)
    })
  }

  /**
   * Detects a snapshot file that has the content of another snapshot. Such a file would pass all checksums and load the
   * wrong metadata. It is recognized by the epoch of its header batch, or by a header timestamp that belongs to another
   * snapshot or contradicts `quorum-history`. Returns a description of the damage, or null.
   */
  #checkSnapshot(name: string): string | null {
    const { id } = parseSnapshotFileName(name)!
    const savedMs = readSnapshotTime(this.#options.disk, this.#options.folder, id.endOffset)
    let isMisplaced = false
    this.#read(name, (buffer, at) => {
      const timeMs = headerTimeOf(buffer, at)
      if (timeMs === null) return this.#noteVoters(buffer, at, id.endOffset - 1)
      const isDisowned = savedMs === null ? [...this.#timesBefore.values()].includes(timeMs) : savedMs !== timeMs
      const isOthers = this.#timesBefore.get(id.endOffset) !== timeMs && isDisowned
      const hasOtherEpoch = batch.partitionLeaderEpoch(buffer, at) !== id.epoch
      // The bootstrap snapshot follows no batch, so one sign alone proves nothing there.
      isMisplaced = id.endOffset > 0 ? isOthers || hasOtherEpoch : isOthers && hasOtherEpoch
      return isMisplaced ? null : this.#noteVoters(buffer, at, id.endOffset - 1)
    })
    return isMisplaced ? `${this.#options.folder}/${name} has the content of another snapshot` : null
  }

  #noteVoters(buffer: Buffer, position: number, snapshotOffset: number | null): null {
    for (const { offset: own, voters } of decodeQuorumChanges(buffer, position)) {
      const offset = snapshotOffset ?? own
      if (voters !== undefined && offset > this.#voters.offset) this.#voters = { offset, voters }
    }
    return null
  }

  #opens(id: SnapshotId): boolean {
    try {
      openSnapshot(this.#options.disk, this.#options.folder, id)
      return true
    } catch (error) {
      if (error instanceof SnapshotDamagedError) return false
      throw error
    }
  }

  #read(name: string, visit: BatchVisitor): string | null {
    const file = this.#options.disk.open(`${this.#options.folder}/${name}`, { readOnly: true })
    try {
      const problem = checkBatchesNow(file.size, ({ position, length }) => file.read(position, length), visit)
      return problem && `${file.path}: ${problem}`
    } finally {
      file.close()
    }
  }
}
