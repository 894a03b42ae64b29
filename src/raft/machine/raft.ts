import { ErrorCode } from '#protocol/errors.js'
import type { VoterSet } from '../../metadata/voters.js'
import type { Address } from '../../runtime/host-addresses.js'
import type { Machine, Ticket } from '../../runtime/machine.js'
import type { Millis } from '../../runtime/ports.js'
import type { CallUnderWay } from './connections.js'
import { RaftCore } from './core.js'
import {
  advanceFollower,
  advanceLeader,
  endSnapshot,
  handleFetch,
  handleFetchResponse,
  handleFetchSnapshot,
  handleFetchSnapshotResponse,
} from './fetch-calls.js'
import type { LogQueries, RaftStart } from './log-queries.js'
import { poll } from './poll.js'
import type {
  CallFailure,
  DescribeQuorumResult,
  InboundCall,
  InboundResult,
  OutboundResult,
  QuorumHint,
} from './raft-calls.js'
import type { RaftConfig } from './raft-config.js'
import type { DiskState, RaftEffect, RaftEvent } from './raft-events.js'
import type { FollowerRole, RaftRole } from './roles.js'
import {
  handleBeginQuorumEpoch,
  handleEndQuorumEpoch,
  handleEndQuorumEpochResponse,
  handleVote,
  handleVoteResponse,
} from './vote-calls.js'
import {
  handleAddVoter,
  handleNewVoterVersions,
  handleRemoveVoter,
  handleUpdateVoter,
  handleUpgradeKRaftVersion,
} from './voter-calls.js'

/** The errors of a fetch with which a node of this cluster says that it does not lead the epoch, and names its own. */
const NO_LEADER_ERRORS: readonly ErrorCode[] = [
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.UNKNOWN_LEADER_EPOCH,
]

/**
 * One replica of the metadata log. It implements KRaft (KIP-595, 630, 853, 996, 1166): Raft in which followers fetch.
 * The machine knows offsets and epochs, but not the records. It gets events and returns effects, to be performed in
 * order.
 *
 *              election timeout        pre-votes          votes
 *   unattached ---------------> prospective ----> candidate ----> leader
 *        ^  \                    |   ^                              |
 *        |   \ leader found      v   | fetch timeout                | no majority, shutdown
 *        |    `-------------> follower                              v
 *        `------------------------------------------------------ resigned
 *
 * Three rules make it safe:
 *
 * - A vote and an epoch are on disk before another node hears of them.
 * - Only records on disk count for the high watermark.
 * - A leader commits records of earlier epochs only together with one of its own epoch.
 */
export class Raft implements Machine<RaftEvent, RaftEffect> {
  readonly #core: RaftCore
  #deadline: Millis = Infinity

  /** `randomBelow` returns a uniform integer in [0, bound). */
  constructor(config: RaftConfig, log: LogQueries, start: RaftStart, randomBelow: (bound: number) => number) {
    this.#core = new RaftCore(config, log, start, randomBelow)
  }

  get deadline(): Millis {
    return this.#deadline
  }

  get role(): RaftRole['name'] {
    return this.#core.role.name
  }

  get epoch(): number {
    return this.#core.epoch
  }

  /** The leader that this node knows; -1 if it knows none. */
  get leaderId(): number {
    return this.#core.leaderId
  }

  /** The address of the leader's controller listener; null if unknown. */
  get leaderAddress(): Address | null {
    return this.#core.leaderId === -1 ? null : this.#core.addressOf(this.#core.leaderEndpoints)
  }

  /** The high watermark as the leader last reported it; -1 if unknown. */
  get leaderHighWatermark(): number {
    const { role } = this.#core
    if (role.name === 'leader') return role.progress.highWatermark
    return role.name === 'follower' ? role.leaderHighWatermark : -1
  }

  get isOnlyVoter(): boolean {
    return this.#core.isOnlyVoter
  }

  /** Whether this node has lost records or its vote, and has not caught up with a leader yet. */
  get abstains(): boolean {
    return this.#core.abstention !== null
  }

  isLeaderOf(epoch: number): boolean {
    return this.#core.role.name === 'leader' && this.#core.epoch === epoch
  }

  /** Whether this node has stopped fetching until its pending writes are complete. */
  get waitsForDisk(): boolean {
    const { role, disk } = this.#core
    const snapshot = role.name === 'follower' ? role.snapshot : null
    return disk.isFull || (snapshot !== null && snapshot.position === snapshot.size)
  }

  /** Whether the machine still waits for the response to a call. */
  awaits(correlationId: number): boolean {
    return this.#core.connections.find(correlationId) !== undefined
  }

  /** The offset of the next record. */
  get endOffset(): number {
    return this.#core.endOffset
  }

  /** All records below this offset are committed; -1 if unknown. */
  get highWatermark(): number {
    return this.#core.highWatermark
  }

  /** The current voters, even if their record is not committed. */
  get voters(): VoterSet {
    return this.#core.history.voters
  }

  get kraftVersion(): number {
    return this.#core.history.kraftVersion
  }

  /** The voters and kraft.version for a snapshot that ends at `endOffset`. */
  quorumAt(endOffset: number): { readonly kraftVersion: number; readonly voters: VoterSet | null } {
    const { history } = this.#core
    return { kraftVersion: history.kraftVersionAt(endOffset - 1), voters: history.votersAt(endOffset - 1) }
  }

  step(event: RaftEvent, now: Millis): readonly RaftEffect[] {
    const core = this.#core
    core.beginStep(now)
    this.#handle(event)
    this.#deadline = poll(core)
    return core.takeEffects()
  }

  #handle(event: RaftEvent): void {
    const core = this.#core
    switch (event.type) {
      case 'start':
        core.start()
        break
      case 'tick':
        break
      case 'append':
        this.#append(event.epoch, event.recordCount, event.handle)
        break
      case 'synced':
        this.#synced(event.token)
        break
      case 'disk':
        this.#diskChanged(event.state)
        break
      case 'call':
        this.#call(event.ticket, event.call)
        break
      case 'cancel':
        if (core.role.name === 'leader') core.role.parked.delete(event.ticket)
        break
      case 'response':
        this.#response(event.correlationId, event.response)
        break
      case 'callFailed':
        this.#callFailed(event.correlationId, event.failure)
        break
      case 'snapshotInstalled':
        core.history.reset(event.changes)
        core.positions.restartAfter(event.id)
        endSnapshot(core, event.id)
        break
      case 'snapshotRejected':
        endSnapshot(core, event.id)
        // The leader's snapshot is probably still damaged. Wait before fetching it again.
        core.connections.backOff(core.leaderId, core.now + core.config.fetchTimeoutMs / 2)
        break
      case 'logCleaned':
        core.history.trimBefore(core.log.startOffset)
        break
      case 'resign':
        if (this.isLeaderOf(event.epoch)) core.becomeResigned()
        break
      case 'shutdown':
        core.shutdownDeadline ??= core.now + core.config.shutdownMsMax
        break
    }
  }

  #append(epoch: number, recordCount: number, handle: unknown): void {
    const core = this.#core
    if (!this.isLeaderOf(epoch)) throw new Error(`append in epoch ${epoch} as ${core.role.name} of ${core.epoch}`)
    core.emit({ type: 'append', baseOffset: core.endOffset, epoch, recordCount, handle })
    core.positions.extend(core.endOffset + recordCount, epoch)
  }

  #synced(token: number): void {
    const core = this.#core
    core.positions.synced(token)
    if (core.role.name === 'leader') {
      core.role.progress.setLocalEndOffset(core.syncedOffset)
      advanceLeader(core, core.role)
    }
    advanceFollower(core)
  }

  #diskChanged(state: DiskState): void {
    const core = this.#core
    const { role, isAnonymous: wasAnonymous } = core
    core.disk = state
    if (role.name === 'leader') {
      role.progress.isStalled = state.isStalled
      // Resign if the write queue is stalled and full, because further appends would fill the memory.
      if (state.isStalled && state.isFull) core.becomeResigned()
    }
    // The disk has just stalled, and the pending fetch may be stuck in the outbox behind a write. Forget that fetch, so
    // that the follower can send one without its replica id, which need not wait for the disk.
    if (role.name === 'follower' && core.isAnonymous && !wasAnonymous) core.connections.reset()
    advanceFollower(core)
  }

  #call(ticket: Ticket, call: InboundCall): void {
    const response = this.#handleCall(ticket, call)
    if (response !== null) this.#core.response(ticket, response)
  }

  /** Handles an inbound request. Returns its response, or null if the response comes later. */
  #handleCall(ticket: Ticket, call: InboundCall): OutboundResult | null {
    const core = this.#core
    switch (call.api) {
      case 'vote':
        return handleVote(core, call)
      case 'beginQuorumEpoch':
        return handleBeginQuorumEpoch(core, call)
      case 'endQuorumEpoch':
        return handleEndQuorumEpoch(core, call)
      case 'fetch':
        return handleFetch(core, ticket, call)
      case 'fetchSnapshot':
        return handleFetchSnapshot(core, call)
      case 'addVoter':
        return handleAddVoter(core, ticket, call)
      case 'removeVoter':
        return handleRemoveVoter(core, ticket, call)
      case 'updateVoter':
        return handleUpdateVoter(core, call)
      case 'upgradeKRaftVersion':
        return handleUpgradeKRaftVersion(core, call)
      case 'describeQuorum':
        return this.#describe()
    }
  }

  #describe(): DescribeQuorumResult {
    const core = this.#core
    const { role, epoch, leaderId } = core
    if (role.name !== 'leader') {
      const error = ErrorCode.NOT_LEADER_OR_FOLLOWER
      const nothing = { voters: [], observers: [], nodes: [], highWatermark: -1 }
      return { api: 'describeQuorum', error, leaderId, epoch, ...nothing }
    }
    return {
      api: 'describeQuorum',
      error: ErrorCode.NONE,
      leaderId,
      epoch,
      highWatermark: role.progress.highWatermark,
      ...role.progress.view(core.endOffset, core.now),
      nodes: core.history.voters.map(voter => ({ id: voter.key.id, endpoints: voter.endpoints })),
    }
  }

  #response(correlationId: number, response: InboundResult): void {
    const core = this.#core
    const call = core.connections.find(correlationId)
    if (call === undefined) return
    const { epoch } = core
    const isUseful = this.#learnFrom(call, response) && this.#takeIn(call, response)
    // This is a no-op after a role or epoch change, which has already cleared all pending calls.
    core.connections.end(call, isUseful || core.epoch !== epoch, core.now)
    if (response.api === 'fetch') this.#replaceLostVote(call.nodeId, response)
  }

  /**
   * Ends the abstention of a voter that has lost only its vote, and finds no leader to catch up with. That happens when
   * an operator deletes `quorum-state` on most voters.
   *
   * A forgotten vote matters only if its candidate still knows that epoch. So once all other voters have told their
   * epochs, this node can safely vote in any later one. It gets there by standing for election.
   */
  #replaceLostVote(from: number, { error, epoch }: QuorumHint): void {
    const core = this.#core
    const { abstention, role, history, local } = core
    if (abstention?.loss !== 'vote' || !NO_LEADER_ERRORS.includes(error) || epoch > core.epoch) return
    abstention.heardFrom.add(from)

    const hasHeardAll = history.voters.every(({ key }) => key.id === local.id || abstention.heardFrom.has(key.id))
    const hasLeader = role.name === 'follower' && core.now < role.fetchDeadline
    if (!hasHeardAll || hasLeader || core.isAnonymous || !core.isVoter) return
    core.abstention = null
    core.becomeCandidate()
    core.emit({ type: 'caughtUp' })
  }

  /** Updates the epoch and leader from a response. Returns whether to process the rest of the response. */
  #learnFrom(call: CallUnderWay, response: InboundResult): boolean {
    const core = this.#core
    if (!('leaderId' in response)) return true
    const hint: QuorumHint = response
    if (hint.epoch < core.epoch) return false
    return core.learn(hint.epoch, hint.leaderId, hint.leaderEndpoints, call.call.api)
  }

  #takeIn({ nodeId, call }: CallUnderWay, response: InboundResult): boolean {
    const core = this.#core
    switch (response.api) {
      case 'vote':
        return handleVoteResponse(core, nodeId, response)
      case 'beginQuorumEpoch':
        return response.error === ErrorCode.NONE
      case 'endQuorumEpoch':
        return handleEndQuorumEpochResponse(core, nodeId, response)
      case 'fetch':
        return call.api === 'fetch' && handleFetchResponse(core, call, response)
      case 'fetchSnapshot':
        return call.api === 'fetchSnapshot' && handleFetchSnapshotResponse(core, call, response)
      case 'apiVersions':
        return handleNewVoterVersions(core, nodeId, response)
      case 'updateVoter':
        if (core.role.name === 'follower' && response.error === ErrorCode.NONE) core.role.hasUpdatedLeader = true
        return response.error === ErrorCode.NONE
      case 'addVoter':
      case 'removeVoter':
      case 'upgradeKRaftVersion':
        return response.error === ErrorCode.NONE
    }
  }

  #callFailed(correlationId: number, failure: CallFailure): void {
    const core = this.#core
    const call = core.connections.find(correlationId)
    if (call === undefined) return
    core.connections.end(call, false, core.now)
    const { role } = core
    if (call.call.api === 'apiVersions') handleNewVoterVersions(core, call.nodeId, null)
    // An old voter that does not support pre-votes must not block elections: continue without them.
    if (failure === 'unsupportedVersion' && call.call.api === 'vote' && role.name === 'prospective')
      core.becomeCandidate()
    // During shutdown, a dead voter cannot acknowledge the resignation, so do not wait for it.
    const isGoing = core.shutdownDeadline !== null
    if (failure === 'refused' && role.name === 'resigned' && isGoing) role.unacknowledged.delete(call.nodeId)
    if (failure === 'refused' && role.name === 'follower' && role.leaderId === call.nodeId) this.#leaderRefused(role)
    if (failure === 'refused' && role.name === 'candidate' && role.election.recordDown(call.nodeId)) core.afterVote()
  }

  /** Schedules an early pre-vote, because the leader refuses connections and is probably down. */
  #leaderRefused(follower: FollowerRole): void {
    const core = this.#core
    if (!core.config.electWhenLeaderRefuses || !core.mayLead) return
    // A random delay avoids split votes.
    const soon = core.now + core.random(core.config.electionTimeoutMs / 5)
    follower.hasFetched = false
    follower.fetchDeadline = Math.min(follower.fetchDeadline, soon)
  }
}
