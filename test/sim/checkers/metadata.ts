import { messageCodec } from '#protocol/codec.js'
import { LeaderChangeMessage, VotersRecord } from '#protocol/internal/raft-records.js'
import { Reader } from '#protocol/reader.js'
import { isControl } from '#protocol/records/batch.js'
import { readStoredMetadata } from '#src/cli/recovery/stored-metadata.js'
import { isEmptyDelta, type MetadataDelta } from '#src/metadata/delta.js'
import { imageDifference } from '#src/metadata/image-difference.js'
import { imageToRecords } from '#src/metadata/image-to-records.js'
import type { MetadataRecord } from '#src/metadata/record.js'
import {
  decodeControlRecords,
  decodeMetadataRecords,
  openSnapshot,
  parseSnapshotFileName,
} from '#src/metadata/snapshot-file.js'
import { MetadataState } from '#src/metadata/state/metadata-state.js'
import type { SimDisk } from '../../support/disks/sim-disk.js'
import type { Coverage } from '../coverage.js'
import { Violation } from './history.js'
import type { LoggedBatch, LogWatcher } from './logs.js'

export const METADATA_PARTITION = '__cluster_metadata-0'

interface KnownBatch extends LoggedBatch {
  readonly records: readonly MetadataRecord[]
}

interface VoterKey {
  readonly id: number
  /** Empty for static voters. */
  readonly directoryId: string
}

interface VotersBatch extends LoggedBatch {
  readonly voters: readonly VoterKey[]
}

/**
 * The committed metadata, determined only from the files of the nodes and the rules of Raft. A batch is committed if a
 * majority of the voters has synced it and no node has written in a newer epoch. Every later leader must have it.
 *
 * One leader per epoch: the first batch of an epoch names its leader, and all nodes agree.
 * One vote per epoch: a node votes for one candidate in an epoch, even across crashes.
 * Leader completeness: a new leader has everything committed in earlier epochs.
 * Committed metadata is kept, and every snapshot equals the log that it replaces.
 */
export class MetadataTruth {
  /** The image of all committed records. */
  image = new MetadataState()
  committedEnd = 0
  /** Called with each committed record, while `image` has the state before it. */
  beforeReplay: (record: MetadataRecord) => void = () => {}
  readonly #logs: LogWatcher
  readonly #coverage: Coverage
  readonly #onDelta: (delta: MetadataDelta) => void
  readonly #known = new Map<number, KnownBatch[]>()
  /** `commitEpoch` is the epoch of the leader that has committed the batch, which may be later than the batch's own. */
  readonly #committed: (KnownBatch & { readonly commitEpoch: number })[] = []
  readonly #committedEpoch = new Map<number, number>()
  readonly #leaders = new Map<number, number>()
  readonly #votes = new Map<string, number>()
  readonly #epochs = new Map<number, number>()
  readonly #snapshots = new Map<number, { readonly endOffset: number; readonly epoch: number }>()
  /** The last synced batch of a disk when its machine last lost power, by directory id. */
  readonly #had = new Map<string, LoggedBatch>()
  /**
   * The latest batch that each disk has synced, by directory id. The leader may still count it after damage has cost
   * the voter its log. That is safe, because the voter abstains until it has caught up.
   */
  readonly #acknowledged = new Map<string, LoggedBatch>()
  readonly #votersBatches: VotersBatch[] = []
  readonly #directoryOf: (nodeId: number) => string
  #committedVoters: readonly VoterKey[] = []
  #newestEpoch = 0
  /** The node whose metadata files a fault has damaged. */
  #damagedNode = -1
  /** The node whose quorum-state a fault has damaged. */
  #forgetfulNode = -1
  /** The contents that faults have put into quorum-state files, as `<node id> <content>`. */
  readonly #forgedVotes = new Set<string>()

  constructor(
    logs: LogWatcher,
    coverage: Coverage,
    directoryOf: (nodeId: number) => string,
    onDelta: (delta: MetadataDelta) => void,
  ) {
    this.#logs = logs
    this.#coverage = coverage
    this.#directoryOf = directoryOf
    this.#onDelta = onDelta
  }

  /** Sets the initial voters. */
  setVoters(voters: readonly VoterKey[]): void {
    this.#committedVoters = voters.map(({ id, directoryId }) => ({ id, directoryId }))
  }

  /** Whether every change of the voters is committed, and has reached this node. A node goes by its own log. */
  knowsVoters(nodeId: number): boolean {
    const end = Math.min(this.committedEnd, this.#logs.log(nodeId, METADATA_PARTITION)?.end ?? 0)
    return this.#votersBatches.every(({ lastOffset }) => lastOffset < end)
  }

  isVoter({ id, directoryId }: VoterKey): boolean {
    return this.#committedVoters.some(voter => voter.id === id && ['', directoryId].includes(voter.directoryId))
  }

  /** An operator has run recover-quorum in this log directory. The metadata continues from the new snapshot. */
  recovered(voter: VoterKey, disk: SimDisk, directory: string): void {
    const { image, end } = readStoredMetadata(disk, directory)
    const missing = [...this.image.topics.all()].find(({ id }) => image.topics.byId(id) === undefined)
    if (missing !== undefined) throw new Violation(`committed metadata is kept: the recovery loses ${missing.name}`)
    const records = [...imageToRecords(image)]
    const position = { baseOffset: end.endOffset - 1, lastOffset: end.endOffset - 1, leaderEpoch: end.epoch }
    this.#committed.splice(0, Infinity, { ...this.#committed.at(-1)!, ...position, records, commitEpoch: end.epoch })
    this.image = new MetadataState()
    for (const record of records) this.image.replay(record)
    this.image.takeDelta()
    this.committedEnd = end.endOffset
    this.#snapshots.set(voter.id, end)
    this.setVoters([voter])
  }

  /** The leader of the newest epoch in which a node has written. */
  get leaderId(): number | undefined {
    return this.#leaders.get(this.#newestEpoch)
  }

  get voterCount(): number {
    return this.#committedVoters.length
  }

  /** Whether the other voters are no majority. */
  isNeededVoter(nodeId: number): boolean {
    return this.#committedVoters.length <= 2 && this.#committedVoters.some(({ id }) => id === nodeId)
  }

  /** The newest voters in the log of the newest leader, committed or not. */
  #voters(): readonly VoterKey[] {
    const leader = this.#leaders.get(this.#newestEpoch)
    const log = leader === undefined ? undefined : this.#logs.log(leader, METADATA_PARTITION)
    // A follower may write a batch of the newest epoch before the leader does.
    const last = this.#votersBatches.findLast(
      ({ baseOffset, leaderEpoch }) =>
        leaderEpoch === this.#newestEpoch || log?.find(baseOffset)?.leaderEpoch === leaderEpoch,
    )
    return last === undefined || last.lastOffset < this.committedEnd ? this.#committedVoters : last.voters
  }

  /** A node wrote a batch of the metadata log. */
  written(nodeId: number, found: LoggedBatch, bytes: Buffer, position: number): void {
    const at = this.#known.get(found.baseOffset)
    if (at?.some(known => known.leaderEpoch === found.leaderEpoch) === true) return
    const isControlBatch = isControl(bytes, position)
    const records = isControlBatch ? [] : decodeMetadataRecords(Buffer.from(bytes), position)
    const known = { ...found, records }
    if (at === undefined) this.#known.set(found.baseOffset, [known])
    else at.push(known)
    this.#newestEpoch = Math.max(this.#newestEpoch, found.leaderEpoch)
    if (isControlBatch) this.#control(nodeId, found, bytes, position)
  }

  #control(nodeId: number, found: LoggedBatch, bytes: Buffer, position: number): void {
    for (const { type, value } of decodeControlRecords(Buffer.from(bytes), position)) {
      if (type === 'LEADER_CHANGE') {
        const { leaderId } = messageCodec(LeaderChangeMessage, 0).read(new Reader(value))
        this.#isLeader(leaderId, found.leaderEpoch)
        this.#coverage.count('quorum leader elected')
        // A follower may write the batch before the leader does. Its log equals that of the leader up to there.
        this.#expectComplete(nodeId, found)
      } else if (type === 'KRAFT_VOTERS') {
        const { voters } = messageCodec(VotersRecord, 0).read(new Reader(value))
        const keys = voters.map(voter => ({ id: voter.voterId, directoryId: voter.voterDirectoryId }))
        this.#votersBatches.push({ ...found, voters: keys })
        this.#votersBatches.sort((left, right) => left.baseOffset - right.baseOffset)
        this.#coverage.count('voters changed')
        // The new voters apply immediately, so more records may be committed.
        this.synced()
      }
    }
  }

  #isLeader(leaderId: number, epoch: number): void {
    const known = this.#leaders.get(epoch)
    if (known !== undefined && known !== leaderId) {
      throw new Violation(`one leader per epoch: nodes ${known} and ${leaderId} both lead in epoch ${epoch}`)
    }
    this.#leaders.set(epoch, leaderId)
  }

  #expectComplete(nodeId: number, first: LoggedBatch): void {
    // A leader that was paused during its election may start after the next leader has committed records. Those
    // can include older records, which were uncommitted when this leader was elected.
    const last = this.#committed.findLast(each => each.commitEpoch < first.leaderEpoch)
    if (last === undefined || this.#has(nodeId, last)) return
    throw new Violation(
      `leader completeness: node ${nodeId} begins epoch ${first.leaderEpoch} without all committed records, ` +
        `which end at offset ${this.committedEnd}`,
    )
  }

  #has(nodeId: number, batch: LoggedBatch): boolean {
    if ((this.#snapshots.get(nodeId)?.endOffset ?? 0) > batch.lastOffset) return true
    const log = this.#logs.log(nodeId, METADATA_PARTITION)
    return log?.find(batch.baseOffset)?.leaderEpoch === batch.leaderEpoch
  }

  /**
   * `isEpochRaised`: a batch now contradicts `quorum-state`. Neither has a checksum, so the node must distrust both.
   */
  damaged(nodeId: number, isEpochRaised = false): void {
    this.#damagedNode = nodeId
    if (isEpochRaised) this.#forgetfulNode = nodeId
  }

  /**
   * Notes that a fault has damaged a node's quorum-state file. The node may now forget its epoch, but it still must not
   * vote twice in any epoch.
   */
  voteDamaged(nodeId: number, text: string): void {
    this.#forgedVotes.add(`${nodeId} ${text}`)
    this.#forgetfulNode = nodeId
  }

  /**
   * Checks a batch that a node has truncated from its metadata log. A committed batch may be truncated only if a
   * snapshot covers it, or if a fault has damaged the node's log. A damaged node must not become leader until it has
   * fetched the batch again.
   */
  cutOff(nodeId: number, batch: LoggedBatch): void {
    this.#coverage.count('metadata log truncated')
    if (this.#committedEpoch.get(batch.baseOffset) !== batch.leaderEpoch || nodeId === this.#damagedNode) return
    if ((this.#snapshots.get(nodeId)?.endOffset ?? 0) > batch.lastOffset) return
    throw new Violation(
      `committed metadata is kept: node ${nodeId} truncates the committed batch at ${batch.baseOffset}`,
    )
  }

  /** A node synced its metadata log. */
  synced(): void {
    const epoch = this.#newestEpoch
    const ends = this.#voters()
      .map(voter => this.#syncedEnd(voter, epoch))
      .sort((left, right) => right - left)
    const end = ends[Math.floor(ends.length / 2)] ?? 0
    if (end > this.committedEnd) this.#commit(end, epoch)
  }

  /** The end of the synced log of a node if its last batch has this epoch; otherwise 0. */
  #syncedEnd({ id: nodeId, directoryId }: VoterKey, epoch: number): number {
    // A node with a new disk is another voter. The leader may already know what the old disk had.
    if (directoryId !== '' && this.#directoryOf(nodeId) !== directoryId) {
      const had = this.#had.get(directoryId)
      return had?.leaderEpoch === epoch ? had.lastOffset + 1 : 0
    }
    const last = this.#logs.log(nodeId, METADATA_PARTITION)?.lastSynced
    const earlier = this.#acknowledged.get(this.#directoryOf(nodeId))
    const isForgotten = earlier?.leaderEpoch === epoch && earlier.lastOffset > (last?.lastOffset ?? -1)
    if (isForgotten && nodeId === this.#damagedNode) return earlier.lastOffset + 1
    if (last !== undefined) this.#acknowledged.set(this.#directoryOf(nodeId), last)
    if (last !== undefined) return last.leaderEpoch === epoch ? last.lastOffset + 1 : 0
    const snapshot = this.#snapshots.get(nodeId)
    return snapshot?.epoch === epoch ? snapshot.endOffset : 0
  }

  /** Replays the newly committed batches. */
  #commit(end: number, epoch: number): void {
    const fresh: KnownBatch[] = []
    const holder = this.#voters().find(({ id: nodeId }) => {
      const last = this.#logs.log(nodeId, METADATA_PARTITION)?.lastSynced
      return last !== undefined && last.leaderEpoch === epoch && last.lastOffset + 1 >= end
    })
    if (holder === undefined) return
    const log = this.#logs.log(holder.id, METADATA_PARTITION)!
    for (const found of log.batchesFrom(this.committedEnd)) {
      if (found.lastOffset >= end) break
      const known = this.#known.get(found.baseOffset)?.find(other => other.leaderEpoch === found.leaderEpoch)
      if (known !== undefined) fresh.push(known)
    }
    if (fresh.length === 0 || fresh[0]!.baseOffset !== this.committedEnd) return
    for (const batch of fresh) {
      this.#committed.push({ ...batch, commitEpoch: epoch })
      this.#committedEpoch.set(batch.baseOffset, batch.leaderEpoch)
      this.committedEnd = batch.lastOffset + 1
      const change = this.#votersBatches.find(
        each => each.baseOffset === batch.baseOffset && each.leaderEpoch === batch.leaderEpoch,
      )
      if (change !== undefined) this.#committedVoters = change.voters
      for (const record of batch.records) {
        this.beforeReplay(record)
        this.image.replay(record)
      }
      this.image.setPosition(batch.lastOffset, batch.leaderEpoch)
      const delta = this.image.takeDelta()
      if (!isEmptyDelta(delta)) this.#onDelta(delta)
    }
  }

  /** Checks the epoch, leader and vote in a quorum-state file that a node has just made durable. */
  voted(nodeId: number, text: string): void {
    if (this.#forgedVotes.has(`${nodeId} ${text}`)) return
    const state = JSON.parse(text) as { leaderId: number; leaderEpoch: number; votedId: number }
    const before = this.#epochs.get(nodeId) ?? 0
    if (state.leaderEpoch < before && nodeId !== this.#forgetfulNode) {
      throw new Violation(`epochs never decrease: node ${nodeId} changes from ${before} to ${state.leaderEpoch}`)
    }
    this.#epochs.set(nodeId, state.leaderEpoch)
    if (state.leaderId >= 0) this.#isLeader(state.leaderId, state.leaderEpoch)
    if (state.votedId < 0) return
    const key = `${nodeId}/${state.leaderEpoch}`
    const vote = this.#votes.get(key)
    if (vote !== undefined && vote !== state.votedId) {
      throw new Violation(
        `one vote per epoch: node ${nodeId} votes for ${vote} and for ${state.votedId} in epoch ${state.leaderEpoch}`,
      )
    }
    this.#votes.set(key, state.votedId)
  }

  /** The candidate that a node has had in its quorum-state file in an epoch. */
  voteOf(nodeId: number, epoch: number): number | undefined {
    return this.#votes.get(`${nodeId}/${epoch}`)
  }

  /** A node has a new snapshot, its own or one from the leader. */
  snapshot(nodeId: number, disk: SimDisk, path: string): void {
    const at = path.lastIndexOf('/')
    const parsed = parseSnapshotFileName(path.slice(at + 1))
    if (parsed === null || parsed.state !== 'complete' || parsed.id.endOffset === 0) return
    const { endOffset, epoch } = parsed.id
    const log = this.#logs.log(nodeId, METADATA_PARTITION)
    const isInstalled = (log?.end ?? 0) < endOffset
    this.#coverage.count(isInstalled ? 'metadata snapshot installed' : 'metadata snapshot written')
    const known = this.#snapshots.get(nodeId)
    if (known === undefined || known.endOffset < endOffset) this.#snapshots.set(nodeId, { endOffset, epoch })
    if (endOffset > this.committedEnd) {
      throw new Violation(
        `committed metadata is kept: node ${nodeId} has a snapshot up to ${endOffset}, but only ${this.committedEnd} is committed`,
      )
    }
    const found = new MetadataState()
    for (const batch of openSnapshot(disk, path.slice(0, at), parsed.id).batches()) {
      for (const record of batch) found.replay(record)
    }
    found.takeDelta()
    const expected = new MetadataState()
    for (const batch of this.#committed) {
      if (batch.lastOffset >= endOffset) break
      for (const record of batch.records) expected.replay(record)
    }
    expected.takeDelta()
    const difference = imageDifference(expected, found)
    if (!isEmptyDelta(difference)) {
      throw new Violation(
        `replay is deterministic: the snapshot of node ${nodeId} at offset ${endOffset} differs from the log`,
      )
    }
  }

  /** Call before a node loses power. */
  powerLost(nodeId: number): void {
    const last = this.#logs.log(nodeId, METADATA_PARTITION)?.lastSynced
    if (last !== undefined) this.#had.set(this.#directoryOf(nodeId), last)
  }

  /** A node has got another disk, which may have an older state of its metadata in this log directory. */
  diskChanged(nodeId: number, disk: SimDisk, directory: string): void {
    const folder = `${directory}/${METADATA_PARTITION}`
    const files = disk.exists(folder) ? disk.list(folder).map(({ name }) => parseSnapshotFileName(name)) : []
    this.#snapshots.set(nodeId, files.findLast(file => file?.state === 'complete')?.id ?? { endOffset: 0, epoch: 0 })
    for (const key of this.#votes.keys()) if (key.startsWith(`${nodeId}/`)) this.#votes.delete(key)
    this.#epochs.delete(nodeId)
  }
}
