import { strict as assert } from 'node:assert'
import { ErrorCode } from '#protocol/errors.js'
import type { SnapshotId } from '#src/metadata/metadata-log.js'
import type { QuorumChange, Voter } from '#src/metadata/voters.js'
import type { ElectionState, LogQueries } from '#src/raft/machine/log-queries.js'
import { Raft } from '#src/raft/machine/raft.js'
import type { ApiVersionsResult, FetchedBatch, InboundResult, OutboundResult } from '#src/raft/machine/raft-calls.js'
import type { RaftConfig } from '#src/raft/machine/raft-config.js'
import type { RaftControlRecord, RaftEffect, RaftEvent } from '#src/raft/machine/raft-events.js'

/** A batch of the simulated log. `text` stands for the records. */
export interface ModelBatch {
  readonly baseOffset: number
  readonly lastOffset: number
  readonly epoch: number
  readonly text: string
  readonly changes: readonly QuorumChange[]
}

export interface ModelSnapshot {
  readonly id: SnapshotId
  readonly changes: readonly QuorumChange[]
  /** The committed batches before its end, for the checker. */
  readonly content: readonly ModelBatch[]
}

/** Data that survives the end of a process. */
export interface ModelDisk {
  election: ElectionState | null
  batches: ModelBatch[]
  startOffset: number
  snapshots: ModelSnapshot[]
  /** Batches below this offset are synced and survive a power failure. */
  syncedOffset: number
}

export function emptyDisk(): ModelDisk {
  return { election: null, batches: [], startOffset: 0, snapshots: [], syncedOffset: 0 }
}

export function endOffsetOf(disk: ModelDisk): number {
  return (disk.batches.at(-1)?.lastOffset ?? disk.startOffset - 1) + 1
}

function compare(a: SnapshotId, b: SnapshotId): number {
  return a.epoch - b.epoch || a.endOffset - b.endOffset
}

/** Like recover.ts: the log has lost its end, or it was not truncated after the installation of a snapshot. */
function isBeyond(id: SnapshotId, disk: ModelDisk): boolean {
  const latestEpoch = disk.batches.at(-1)?.epoch ?? -1
  return id.endOffset > 0 && (id.epoch > latestEpoch || (id.epoch === latestEpoch && id.endOffset > endOffsetOf(disk)))
}

export function queries(disk: ModelDisk): LogQueries {
  return {
    get startOffset() {
      return disk.startOffset
    },
    get latestSnapshot() {
      return disk.snapshots.at(-1)?.id ?? null
    },
    get earliestSnapshot() {
      return disk.snapshots[0]?.id ?? null
    },
    endOffsetOf(epoch) {
      const first = disk.batches[0]
      const last = disk.batches.at(-1)
      if (first === undefined || last === undefined || epoch > last.epoch) return null
      if (epoch < first.epoch) return { epoch, endOffset: first.baseOffset }
      let found = first
      for (const batch of disk.batches) if (batch.epoch <= epoch) found = batch
      return { epoch: found.epoch, endOffset: found.lastOffset + 1 }
    },
    epochOf: offset =>
      disk.batches.find(batch => batch.baseOffset <= offset && offset <= batch.lastOffset)?.epoch ?? -1,
    snapshotSize: id => (disk.snapshots.some(snapshot => compare(snapshot.id, id) === 0) ? snapshotBytes : null),
  }
}

/** The size of every snapshot, which is sent in three parts of at most 40 bytes. */
const snapshotBytes = 100

/** A replica: the machine with an in-memory log. Effects are performed immediately. */
export class Replica {
  readonly config: RaftConfig
  readonly disk: ModelDisk
  raft: Raft
  /** Everything below this offset was delivered to listeners. */
  committedOffset = -1
  leader = { leaderId: -1, epoch: 0 }
  /** The power fails after this many effects. */
  effectsLeft = Infinity
  /** The node has lost power. */
  isGone = false
  /**
   * If false, the replica does not install received snapshots.
   * The test then reports the result to the state machine.
   */
  installsSnapshots = true
  readonly #randomBelow: (bound: number) => number
  #receiving: { id: SnapshotId; bytes: number; handle: ModelSnapshot | null } | null = null

  constructor(config: RaftConfig, disk: ModelDisk, randomBelow: (bound: number) => number) {
    this.config = config
    this.disk = disk
    this.#randomBelow = randomBelow
    const newest = disk.snapshots.at(-1)
    if (newest !== undefined && isBeyond(newest.id, disk)) {
      disk.batches = []
      disk.startOffset = newest.id.endOffset
      disk.snapshots = [newest]
    }
    disk.syncedOffset = Math.max(disk.syncedOffset, disk.startOffset)
    const changes = [...(newest?.changes ?? [])]
    for (const batch of disk.batches)
      if (batch.baseOffset >= (newest?.id.endOffset ?? 0)) changes.push(...batch.changes)
    this.raft = new Raft(
      config,
      queries(disk),
      {
        election: disk.election,
        endOffset: endOffsetOf(disk),
        lastEpoch: disk.batches.at(-1)?.epoch ?? (newest?.id.endOffset === endOffsetOf(disk) ? newest.id.epoch : 0),
        changes,
      },
      bound => this.#randomBelow(bound),
    )
  }

  /** Passes an event to the machine and performs the local effects. Returns all effects in order. */
  step(event: RaftEvent, now: number): RaftEffect[] {
    const all: RaftEffect[] = []
    const events = [event]
    for (let next = events.shift(); next !== undefined; next = events.shift()) {
      for (const effect of this.raft.step(next, now)) {
        if (this.effectsLeft-- <= 0) {
          if (effect.type === 'installSnapshot' && this.#randomBelow(2) === 0) this.#putInPlace()
          this.isGone = true
          return all
        }
        all.push(effect)
        const followUp = this.#perform(effect)
        if (followUp !== null) events.unshift(followUp)
      }
    }
    return all
  }

  #perform(effect: RaftEffect): RaftEvent | null {
    const { disk } = this
    switch (effect.type) {
      case 'persistElection':
        disk.election = effect.state
        return null
      case 'append':
        this.#push(effect.baseOffset, effect.recordCount, effect.epoch, String(effect.handle), [])
        return null
      case 'appendControl':
        this.#push(
          effect.baseOffset,
          effect.records.length,
          effect.epoch,
          describeControl(effect.records),
          changesOf(effect),
        )
        return null
      case 'appendFetched':
        for (const batch of (effect.handle as ModelBatch[]).slice(0, effect.batchCount)) {
          assert.equal(batch.baseOffset, endOffsetOf(disk))
          disk.batches.push({ ...batch })
        }
        assert.equal(endOffsetOf(disk), effect.endOffset)
        return null
      case 'truncate':
        disk.batches = disk.batches.filter(batch => batch.lastOffset < effect.endOffset)
        assert.equal(endOffsetOf(disk), effect.endOffset, 'truncation within a batch')
        disk.syncedOffset = Math.min(disk.syncedOffset, effect.endOffset)
        return null
      case 'highWatermark':
        assert(effect.offset > this.committedOffset, 'the high watermark goes back')
        this.committedOffset = effect.offset
        return null
      case 'leaderChanged':
        this.leader = { leaderId: effect.leaderId, epoch: effect.epoch }
        return null
      case 'writeSnapshot':
        return this.#receive(effect)
      case 'installSnapshot':
        return this.installsSnapshots ? this.#install(effect.id) : null
      default:
        return null
    }
  }

  #push(baseOffset: number, count: number, epoch: number, text: string, changes: QuorumChange[]): void {
    assert.equal(baseOffset, endOffsetOf(this.disk))
    this.disk.batches.push({ baseOffset, lastOffset: baseOffset + count - 1, epoch, text, changes })
  }

  #receive(effect: Extract<RaftEffect, { type: 'writeSnapshot' }>): null {
    const piece = effect.handle as { readonly snapshot: ModelSnapshot; readonly bytes: number }
    if (effect.position === 0) this.#receiving = { id: effect.id, bytes: 0, handle: piece.snapshot }
    assert(this.#receiving !== null && this.#receiving.bytes === effect.position)
    this.#receiving.bytes += piece.bytes
    return null
  }

  #putInPlace(): ModelSnapshot {
    const snapshot = this.#receiving?.handle
    assert(snapshot !== null && snapshot !== undefined)
    this.#receiving = null
    this.#addSnapshot(snapshot)
    return snapshot
  }

  #install(id: SnapshotId): RaftEvent {
    const { disk } = this
    const snapshot = this.#putInPlace()
    disk.batches = []
    disk.startOffset = id.endOffset
    disk.syncedOffset = id.endOffset
    disk.snapshots = [snapshot]
    return { type: 'snapshotInstalled', id, changes: snapshot.changes }
  }

  /** Syncs everything appended so far. */
  syncDisk(): void {
    this.disk.syncedOffset = endOffsetOf(this.disk)
  }

  /** Creates a snapshot of the committed batches below `endOffset`. `addSnapshot` installs it. */
  makeSnapshot(endOffset: number, content: readonly ModelBatch[]): ModelSnapshot {
    const { kraftVersion, voters } = this.raft.quorumAt(endOffset)
    const epoch = queries(this.disk).epochOf(endOffset - 1)
    const id = { endOffset, epoch: epoch === -1 ? 0 : epoch }
    const offset = endOffset - 1
    const changes =
      kraftVersion === 0 ? [] : [voters === null ? { offset, kraftVersion } : { offset, kraftVersion, voters }]
    return { id, changes, content }
  }

  #addSnapshot(added: ModelSnapshot): void {
    this.disk.snapshots = this.disk.snapshots.filter(snapshot => compare(snapshot.id, added.id) !== 0)
    this.disk.snapshots.push(added)
    this.disk.snapshots.sort((a, b) => compare(a.id, b.id))
  }

  /** Installs the snapshot unless a newer one from the leader has replaced the log. */
  addSnapshot(snapshot: ModelSnapshot): void {
    if (snapshot.id.endOffset >= this.disk.startOffset) this.#addSnapshot(snapshot)
  }

  takeSnapshot(endOffset: number, content: readonly ModelBatch[]): void {
    this.addSnapshot(this.makeSnapshot(endOffset, content))
  }

  /** Deletes old snapshots and whole batches below the newest one. */
  clean(): void {
    const newest = this.disk.snapshots.at(-1)
    if (newest === undefined || newest.id.endOffset <= this.disk.startOffset) return
    this.disk.snapshots = [newest]
    this.disk.startOffset = newest.id.endOffset
    this.disk.batches = this.disk.batches.filter(batch => batch.lastOffset >= newest.id.endOffset)
  }

  /** Converts a result as its receiver sees it: with records and parts of snapshots instead of their positions. */
  asInbound(response: OutboundResult): InboundResult {
    switch (response.api) {
      case 'fetch': {
        const { read, ...rest } = response
        const from = read === null ? [] : this.disk.batches.filter(batch => batch.lastOffset >= read.offset).slice(0, 4)
        const batches: FetchedBatch[] = from.map(({ baseOffset, lastOffset, epoch, changes }) => ({
          baseOffset,
          lastOffset,
          epoch,
          changes,
        }))
        return { ...rest, batches, handle: from }
      }
      case 'fetchSnapshot': {
        const { bytesMax, ...rest } = response
        const snapshot = this.disk.snapshots.find(({ id }) => compare(id, response.id) === 0)
        const byteCount = response.error === ErrorCode.NONE && snapshot !== undefined ? bytesMax : 0
        return { ...rest, byteCount, handle: { snapshot, bytes: byteCount } }
      }
      case 'describeQuorum':
        throw new Error('nobody in the quorum asks for that')
      default:
        return response
    }
  }
}

function changesOf(effect: Extract<RaftEffect, { type: 'appendControl' }>): QuorumChange[] {
  return effect.records.flatMap((record, index): QuorumChange[] => {
    const offset = effect.baseOffset + index
    if (record.type === 'kraftVersion') return [{ offset, kraftVersion: record.kraftVersion }]
    return record.type === 'voters' ? [{ offset, voters: record.voters }] : []
  })
}

export function describeControl(records: readonly RaftControlRecord[]): string {
  return records
    .map(record => {
      if (record.type === 'leaderChange') return `leader ${record.leaderId} of ${record.voters} by ${record.granting}`
      if (record.type === 'kraftVersion') return `kraft.version ${record.kraftVersion}`
      return `voters ${record.voters.map(voter => voter.key.id)}`
    })
    .join(', ')
}

export const versionsOfPeer: ApiVersionsResult = {
  api: 'apiVersions',
  error: ErrorCode.NONE,
  kraftVersions: { min: 0, max: 1 },
}

/** The directory id of node n. */
export function directoryOf(n: number): string {
  const bytes = Buffer.alloc(16)
  bytes[15] = 100 + n
  return bytes.toString('base64url')
}

export function endpointOf(id: number): { name: string; host: string; port: number } {
  return { name: 'CONTROLLER', host: `node-${id}`, port: 9093 }
}

/** The voter entry of node n, with its directory id for kraft.version 1. */
export function voterOf(id: number, hasDirectory: boolean): Voter {
  const directoryId = hasDirectory ? directoryOf(id) : 'AAAAAAAAAAAAAAAAAAAAAA'
  const endpoints = [endpointOf(id)]
  return { key: { id, directoryId }, endpoints, minKRaftVersion: 0, maxKRaftVersion: hasDirectory ? 1 : 0 }
}

export function raftConfig(nodeId: number, overrides: Partial<RaftConfig> = {}): RaftConfig {
  return {
    nodeId,
    directoryId: directoryOf(nodeId),
    isController: true,
    listenerName: 'CONTROLLER',
    localEndpoints: [endpointOf(nodeId)],
    staticVoters: [],
    bootstrapServers: [],
    electionTimeoutMs: 1000,
    electionBackoffMsMax: 1000,
    fetchTimeoutMs: 2000,
    requestTimeoutMs: 2000,
    retryBackoffMs: 20,
    fetchWaitMsMax: 500,
    fetchBytesMax: 1024 * 1024,
    fetchSnapshotBytesMax: 40,
    autoJoin: false,
    electWhenLeaderRefuses: false,
    quickElections: false,
    shutdownMsMax: 5000,
    ...overrides,
  }
}
