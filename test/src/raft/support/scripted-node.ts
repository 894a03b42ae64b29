/**
 * One Raft state machine whose peers are scripted, so that a test can send messages that a healthy cluster never sends.
 *
 * By default, the machine is node 1 of the voters 1, 2 and 3, with kraft.version 1. It starts in epoch 3, and its log
 * has two records of epoch 1 and two of epoch 2. Every random number is half of its upper bound, so an election timeout
 * is 1500 ms.
 */
import assert from 'node:assert/strict'
import { ErrorCode } from '#protocol/errors.js'
import type { SnapshotId } from '#src/metadata/metadata-log.js'
import { type QuorumChange, type ReplicaKey, replicaKey, type VoterSet } from '#src/metadata/voters.js'
import type { ElectionState } from '#src/raft/machine/log-queries.js'
import type { Raft } from '#src/raft/machine/raft.js'
import type {
  CallFailure,
  FetchCall,
  InboundCall,
  InboundResult,
  OutboundCall,
  OutboundResult,
} from '#src/raft/machine/raft-calls.js'
import type { RaftConfig } from '#src/raft/machine/raft-config.js'
import type { DiskState, RaftEffect, RaftEvent } from '#src/raft/machine/raft-events.js'
import { describeEffect, describeResponse } from './cluster.js'
import { directoryOf, type ModelBatch, type ModelDisk, Replica, raftConfig, voterOf } from './replica.js'

export interface Setup {
  readonly voters?: readonly number[]
  /** The voters come from the configuration, and kraft.version is 0. */
  readonly isStatic?: boolean
  /** The control records in the log and its snapshots. If they are given, `voters` is ignored. */
  readonly changes?: readonly QuorumChange[]
  /** The epoch of each record, from `startOffset` on. */
  readonly log?: readonly number[]
  readonly startOffset?: number
  readonly snapshots?: readonly SnapshotId[]
  readonly election?: Partial<ElectionState> | null
  readonly config?: Partial<RaftConfig>
  /** A sync completes only when the test calls `sync`. */
  readonly holdsSyncs?: boolean
}

type SentCall = Extract<RaftEffect, { type: 'call' }>
type ResponseFields = InboundResult extends infer Result ? (Result extends unknown ? Partial<Result> : never) : never

export const keyOf = (id: number): ReplicaKey => replicaKey(id, directoryOf(id))
/** Returns the key of a node whose disk was replaced. */
export const otherDiskOf = (id: number): ReplicaKey => replicaKey(id, directoryOf(99))
export const votersOf = (...ids: number[]): VoterSet => ids.map(id => voterOf(id, true))

/** Returns the control records of a log whose first record has these voters. */
export function storedVoters(voters: VoterSet): QuorumChange[] {
  return [{ offset: 0, kraftVersion: 1, voters }]
}

export function batch(baseOffset: number, epoch: number, changes: Partial<ModelBatch> = {}): ModelBatch {
  return { baseOffset, lastOffset: baseOffset, epoch, text: '', changes: [], ...changes }
}

function diskOf(setup: Setup): ModelDisk {
  const { voters = [1, 2, 3], log = [1, 1, 2, 2], startOffset = 0, snapshots = [] } = setup
  const changes = setup.changes ?? (setup.isStatic ? [] : storedVoters(votersOf(...voters)))
  return {
    election: setup.election === null ? null : { epoch: 3, leaderId: -1, voted: null, ...setup.election },
    batches: log.map((epoch, index) =>
      batch(startOffset + index, epoch, { changes: changes.filter(({ offset }) => offset === startOffset + index) }),
    ),
    startOffset,
    snapshots: snapshots.map(id => ({
      id,
      changes: changes.filter(({ offset }) => offset < id.endOffset),
      content: [],
    })),
    syncedOffset: 0,
  }
}

export class ScriptedNode {
  readonly replica: Replica
  readonly raft: Raft
  /** The effects of the last step. */
  effects: RaftEffect[] = []
  now = 0
  /** The id under which the last request was passed to the state machine. Its response carries the same id. */
  ticket = 0
  holdsSyncs: boolean
  /** The value of all further random numbers, as a fraction of their upper bound. */
  chance = 0.5
  readonly #calls: SentCall[] = []
  readonly #syncTokens: number[] = []

  constructor(setup: Setup = {}) {
    const staticVoters = setup.isStatic ? (setup.voters ?? [1, 2, 3]).map(id => voterOf(id, false)) : []
    const config = raftConfig(setup.config?.nodeId ?? 1, { staticVoters, ...setup.config })
    this.replica = new Replica(config, diskOf(setup), bound => Math.floor(bound * this.chance))
    this.raft = this.replica.raft
    this.holdsSyncs = setup.holdsSyncs ?? false
    this.step({ type: 'start' })
  }

  get state(): string {
    return `${this.raft.role} epoch=${this.raft.epoch} leader=${this.raft.leaderId}`
  }

  /** The effects of the last step, in the text format of the transcript tests. */
  get lines(): string[] {
    return this.effects.filter(effect => this.holdsSyncs || effect.type !== 'sync').map(describeEffect)
  }

  /** The time until the machine wants its next tick. */
  get dueIn(): number {
    return this.raft.deadline - this.now
  }

  /** The requests that wait for a response, each as the receiver's id and the API. */
  get awaited(): string[] {
    return this.#awaitedCalls().map(({ nodeId, call }) => `${nodeId} ${call.api}`)
  }

  #awaitedCalls(): SentCall[] {
    return this.#calls.filter(({ correlationId }) => this.raft.awaits(correlationId))
  }

  callTo(nodeId: number): SentCall {
    const sent = this.#awaitedCalls().find(call => call.nodeId === nodeId)
    assert(sent !== undefined, `no request to node ${nodeId} waits for a response`)
    return sent
  }

  step(event: RaftEvent): string[] {
    this.effects = []
    this.#perform(event)
    while (!this.holdsSyncs && this.#syncTokens.length > 0)
      this.#perform({ type: 'synced', token: this.#syncTokens.shift()! })
    return this.lines
  }

  #perform(event: RaftEvent): void {
    for (const effect of this.replica.step(event, this.now)) {
      this.effects.push(effect)
      if (effect.type === 'call') this.#calls.push(effect)
      if (effect.type === 'sync') this.#syncTokens.push(effect.token)
    }
    assert(this.dueIn > 0, `the machine would spin: its deadline is in ${this.dueIn} ms`)
  }

  /** Lets time pass, and then ticks once. */
  wait(ms: number): string[] {
    this.now += ms
    return this.step({ type: 'tick' })
  }

  /** Completes the oldest sync. */
  sync(): string[] {
    assert(this.#syncTokens.length > 0, 'no sync is running')
    return this.step({ type: 'synced', token: this.#syncTokens.shift()! })
  }

  setDisk(state: Partial<DiskState>): string[] {
    return this.step({ type: 'disk', state: { isStalled: false, isFull: false, ...state } })
  }

  /**
   * Tells the node that a snapshot with these voters is installed.
   * This can happen after the node has changed its role.
   */
  installVoters(...ids: number[]): void {
    const id = { endOffset: 10, epoch: this.raft.epoch }
    this.step({ type: 'snapshotInstalled', id, changes: storedVoters(votersOf(...ids)) })
  }

  append(): string[] {
    return this.step({ type: 'append', epoch: this.raft.epoch, recordCount: 1, handle: 'records' })
  }

  /** Passes a request to the machine. Returns its response as text, or 'waits'. */
  ask(call: InboundCall): string {
    this.step({ type: 'call', ticket: ++this.ticket, call })
    return this.response === undefined ? 'waits' : describeResponse(this.response)
  }

  /** The response to the last request, if the last step has sent it. */
  get response(): OutboundResult | undefined {
    const responses = this.effects.filter(effect => effect.type === 'response')
    return responses.find(({ ticket }) => ticket === this.ticket)?.response
  }

  /** Sends a fetch from replica `id`. By default, that replica has the whole log and does not wait for more records. */
  fetch(id: number, changes: Partial<FetchCall> = {}): string {
    const { epoch, endOffset } = this.raft
    const { fetchOffset = endOffset } = changes
    const lastFetchedEpoch = this.replica.disk.batches.findLast(one => one.baseOffset < fetchOffset)?.epoch ?? 0
    const limits = { highWatermark: Infinity, waitMsMax: 0, bytesMax: 1000 }
    return this.ask({ api: 'fetch', replica: keyOf(id), epoch, fetchOffset, lastFetchedEpoch, ...limits, ...changes })
  }

  /** Answers the pending request to `nodeId`. By default, the response is a success and names the same leader. */
  respond(nodeId: number, changes: ResponseFields = {}): string[] {
    const { correlationId, call } = this.callTo(nodeId)
    const handle = 'batches' in changes ? { handle: changes.batches } : {}
    const response = { ...this.#successOf(call), ...handle, ...changes } as InboundResult
    return this.step({ type: 'response', correlationId, response })
  }

  #successOf(call: OutboundCall): InboundResult {
    const error = ErrorCode.NONE
    const hint = { error, epoch: this.raft.epoch, leaderId: this.raft.leaderId, leaderEndpoints: [] }
    switch (call.api) {
      case 'vote':
        return { api: call.api, ...hint, granted: true }
      case 'fetch': {
        const nothing = { diverging: null, snapshotId: null, batches: [], handle: [] }
        return { api: call.api, ...hint, highWatermark: -1, logStartOffset: 0, ...nothing }
      }
      case 'fetchSnapshot': {
        const { api, id, position } = call
        const byteCount = Math.min(call.bytesMax, 100 - position)
        const handle = { snapshot: { id, changes: storedVoters(votersOf(1, 2, 4)), content: [] }, bytes: byteCount }
        return { api, ...hint, id, position, size: 100, byteCount, handle }
      }
      case 'apiVersions':
        return { api: call.api, error, kraftVersions: { min: 0, max: 1 } }
      case 'addVoter':
      case 'removeVoter':
        return { api: call.api, error, message: null }
      default:
        return { api: call.api, ...hint }
    }
  }

  fail(nodeId: number, failure: CallFailure = 'disconnected'): string[] {
    return this.step({ type: 'callFailed', correlationId: this.callTo(nodeId).correlationId, failure })
  }

  /** Answers the pending requests with success, as long as the machine has this role. */
  agreeWhile(role: Raft['role']): this {
    for (const { nodeId } of this.#awaitedCalls()) if (this.raft.role === role) this.respond(nodeId)
    return this
  }
}

export function unattached(setup: Setup = {}): ScriptedNode {
  return new ScriptedNode(setup)
}

/** Returns a follower of node 2 in epoch 3, which has sent its first fetch. */
export function follower(setup: Setup = {}): ScriptedNode {
  return new ScriptedNode({ ...setup, election: { leaderId: 2, ...setup.election } })
}

/** Returns a prospective node that has sent its pre-vote requests in epoch 3. */
export function prospective(setup: Setup = {}): ScriptedNode {
  const node = new ScriptedNode(setup)
  node.wait(node.raft.role === 'follower' ? 2000 : 1500)
  return node
}

/** Returns a candidate that has sent its vote requests in epoch 4. */
export function candidate(setup: Setup = {}): ScriptedNode {
  return prospective(setup).agreeWhile('prospective')
}

/**
 * Returns the new leader of epoch 4, whose first record is at offset 4.
 * No voter has answered BeginQuorumEpoch or fetched yet.
 */
export function newLeader(setup: Setup = {}): ScriptedNode {
  return candidate(setup).agreeWhile('candidate')
}

/** Returns the leader of epoch 4, after all voters have fetched its whole log. */
export function leader(setup: Setup = {}): ScriptedNode {
  const node = newLeader(setup).agreeWhile('leader')
  for (const { key } of node.raft.voters) if (key.id !== node.replica.config.nodeId) node.fetch(key.id)
  return node
}

/** Returns a node that has resigned as the leader of epoch 4, and has sent EndQuorumEpoch. */
export function resigned(setup: Setup = {}): ScriptedNode {
  const node = leader(setup)
  node.step({ type: 'resign', epoch: node.raft.epoch })
  return node
}
