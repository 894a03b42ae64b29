/** State of the raft machine and its role changes. The handlers of requests are in the files next to this one. */
import { strict as assert } from 'node:assert'
import { ErrorCode } from '#protocol/errors.js'
import {
  addressOn,
  endpointsOf,
  isVoter,
  kraftVersions,
  matchesVoter,
  needsUpdate,
  QuorumHistory,
  type RaftEndpoint,
  type ReplicaKey,
  replicaKey,
  sameAddress,
  type Voter,
  withUpdatedVoter,
} from '../../metadata/voters.js'
import type { Address } from '../../runtime/host-addresses.js'
import type { Ticket } from '../../runtime/machine.js'
import type { Millis } from '../../runtime/ports.js'
import { QuorumConnections } from './connections.js'
import { Election, sameElection } from './election.js'
import {
  expectNextElection,
  expectNextRole,
  expectOneLeader,
  expectOneVote,
  expectStored,
  expectSyncedClaim,
} from './invariants.js'
import { expectSafeVoterChange, expectWriter } from './log-invariants.js'
import { LogPositions } from './log-positions.js'
import type { ElectionState, LogQueries, Loss, RaftStart } from './log-queries.js'
import { LeaderProgress } from './progress.js'
import type { FetchResult, OutboundCall, OutboundResult, QuorumHint } from './raft-calls.js'
import type { RaftConfig } from './raft-config.js'
import type { DiskState, RaftControlRecord, RaftEffect } from './raft-events.js'
import {
  type CandidateRole,
  comingElection,
  type FollowerRole,
  type LeaderRole,
  leaderEndpointsOf,
  leaderOf,
  type ProspectiveRole,
  type RaftRole,
  type ResignedRole,
  type UnattachedRole,
} from './roles.js'

/** With `quickElections`, how long a follower waits before it sends UpdateRaftVoter to a new leader. */
const REPORT_MS: Millis = 100
/** The delay between the first elections of voters that start at the same time. */
const TURN_MS: Millis = 20

export class RaftCore {
  readonly config: RaftConfig
  readonly log: LogQueries
  readonly local: ReplicaKey
  readonly history: QuorumHistory
  readonly connections: QuorumConnections
  readonly positions: LogPositions
  readonly #randomBelow: (bound: number) => number
  #effects: RaftEffect[] = []
  #now: Millis = 0
  #epoch = 0
  #role: RaftRole = { name: 'unattached', leaderId: -1, voted: null, electionDeadline: Infinity }
  #persisted: ElectionState | null
  #announced: { readonly leaderId: number; readonly epoch: number } | null = null
  /** The leader whose silence made this node stand for election, or -1. A split vote does not wait for it. */
  #silentLeaderId = -1
  shutdownDeadline: Millis | null = null
  isShutDown = false
  disk: DiskState = { isStalled: false, isFull: false }
  /**
   * Set while this node abstains: it neither votes nor stands for election, because disk damage has cost it records or
   * its stored vote. Otherwise it could help to elect a leader that lacks committed records, or vote twice in one
   * epoch.
   *
   * The node may also have forgotten the newest epoch, and must not help an outdated leader to commit records. So until
   * `anonymousUntil`, it fetches without its replica id. Such a fetch acknowledges nothing. By that time, any outdated
   * leader has resigned for lack of a majority.
   *
   * `acknowledgedEpoch` is the last epoch whose leader has answered a fetch that carried our replica id. That leader
   * knows our real log end, and no longer counts the lost records towards a majority.
   *
   * `heardFrom` has the nodes that have told this process their epoch.
   */
  abstention: {
    readonly loss: Loss
    readonly heardFrom: Set<number>
    anonymousUntil: Millis
    acknowledgedEpoch: number
  } | null

  constructor(config: RaftConfig, log: LogQueries, start: RaftStart, randomBelow: (bound: number) => number) {
    this.config = config
    this.log = log
    this.local = replicaKey(config.nodeId, config.directoryId)
    this.#randomBelow = randomBelow
    this.history = new QuorumHistory(config.staticVoters)
    for (const change of start.changes) this.history.add(change)
    this.connections = new QuorumConnections(config.requestTimeoutMs, config.retryBackoffMs)
    this.#persisted = start.election
    this.abstention = start.loss
      ? { loss: start.loss, heardFrom: new Set(), anonymousUntil: Infinity, acknowledgedEpoch: -1 }
      : null
    this.positions = new LogPositions(log, start, config.isController, effect => this.emit(effect))
  }

  get now(): Millis {
    return this.#now
  }

  get epoch(): number {
    return this.#epoch
  }

  get role(): RaftRole {
    return this.#role
  }

  /** The offset of the next record. */
  get endOffset(): number {
    return this.positions.endOffset
  }

  /** The epoch of the last record. */
  get lastEpoch(): number {
    return this.positions.lastEpoch
  }

  /** Everything below this offset is on disk. */
  get syncedOffset(): number {
    return this.positions.syncedOffset
  }

  /** Everything below this offset is known to be committed; -1 if unknown. */
  get highWatermark(): number {
    return this.positions.highWatermark
  }

  /**
   * Whether this controller fetches without its replica id, because its disk is stalled or it abstains. Such a fetch
   * acknowledges nothing, so the node can keep receiving committed records without syncing them first.
   */
  get isAnonymous(): boolean {
    return (
      (this.disk.isStalled && this.config.isController) || this.#now < (this.abstention?.anonymousUntil ?? -Infinity)
    )
  }

  get isVoter(): boolean {
    return this.config.isController && isVoter(this.history.voters, this.local)
  }

  /**
   * Whether this node may become leader. Every voter may. A removed voter also may until its removal is known to be
   * committed, because its log may be needed to commit the removal (Ongaro's thesis, 4.2.2).
   */
  get mayLead(): boolean {
    if (this.abstention !== null) return false
    if (this.isVoter) return true
    const { votersOffset, previousVoters } = this.history
    const isOpen = votersOffset !== null && votersOffset >= this.highWatermark
    return isOpen && this.config.isController && isVoter(previousVoters, this.local)
  }

  get isOnlyVoter(): boolean {
    return this.isVoter && this.history.voters.length === 1 && this.abstention === null
  }

  /** The leader as this node knows it; -1 if unknown. */
  get leaderId(): number {
    return leaderOf(this.#role, this.config.nodeId)
  }

  get leaderEndpoints(): readonly RaftEndpoint[] {
    return leaderEndpointsOf(this.#role, this.config.localEndpoints)
  }

  /** This node's entry in the voter set. */
  get localVoter(): Voter {
    return {
      key: this.local,
      endpoints: this.config.localEndpoints,
      minKRaftVersion: kraftVersions.min,
      maxKRaftVersion: kraftVersions.max,
    }
  }

  /**
   * The voter entry that this node may write for itself as leader. The entry keeps the old address, because a new one
   * must first pass the UpdateRaftVoter check. A sole voter skips the check: no election depends on its address.
   */
  get storableLocalVoter(): Voter {
    const endpoints = endpointsOf(this.history.voters, this.config.nodeId)
    const isKnown = sameAddress(this.addressOf(endpoints), this.addressOf(this.config.localEndpoints))
    return isKnown || this.isOnlyVoter ? this.localVoter : { ...this.localVoter, endpoints }
  }

  beginStep(now: Millis): void {
    assert(now >= this.#now, `time went back from ${this.#now} to ${now}`)
    this.#now = now
    this.#effects = []
  }

  takeEffects(): readonly RaftEffect[] {
    return this.#effects
  }

  emit(effect: RaftEffect): void {
    if (effect.type === 'call' || effect.type === 'response') expectStored(this.#persisted, this.#epoch, this.#voted)
    if (effect.type === 'persistElection') this.#dropSupersededElection()
    this.#effects.push(effect)
  }

  /** Saves a disk write by dropping the previous `persistElection` effect, unless a message or write came after it. */
  #dropSupersededElection(): void {
    const index = this.#effects.findLastIndex(effect => effect.type !== 'leaderChanged')
    if (this.#effects[index]?.type === 'persistElection') this.#effects.splice(index, 1)
  }

  warn(message: string): void {
    this.emit({ type: 'warn', message })
  }

  response(ticket: Ticket, response: OutboundResult): void {
    this.emit({ type: 'response', ticket, response })
  }

  hint(error: ErrorCode): QuorumHint {
    return { error, epoch: this.#epoch, leaderId: this.leaderId, leaderEndpoints: this.leaderEndpoints }
  }

  random(bound: number): number {
    return this.#randomBelow(Math.max(1, Math.floor(bound)))
  }

  randomElectionDeadline(): Millis {
    const { electionTimeoutMs } = this.config
    return this.#now + electionTimeoutMs + this.random(electionTimeoutMs)
  }

  /** The time of a quick retry. It is random, so that voters do not start their elections at the same moment. */
  #soon(): Millis {
    return this.#now + TURN_MS + this.random(this.config.electionTimeoutMs / 5)
  }

  /** The time of this node's first election, staggered by its position in the voter set to avoid split votes. */
  #soonInTurn(): Millis {
    const turn = this.history.voters.findIndex(voter => voter.key.id === this.config.nodeId)
    return this.#now + Math.max(0, turn) * TURN_MS + (turn > 0 ? this.random(TURN_MS) : 0)
  }

  /** Sends a request, unless the node has a request pending or is in backoff. Returns whether it was sent. */
  call(nodeId: number, address: Address | null, call: OutboundCall): boolean {
    if (address === null || this.connections.readyAt(nodeId) > this.#now) return false
    expectSyncedClaim(call, this.#role.name, this.syncedOffset)
    const correlationId = this.connections.begin(nodeId, call, this.#now)
    this.emit({ type: 'call', correlationId, nodeId, address, call })
    return true
  }

  addressOf(endpoints: readonly RaftEndpoint[]): Address | null {
    return addressOn(endpoints, this.config.listenerName)
  }

  // Roles

  /** Chooses the first role from the state on disk. */
  start(): void {
    const found = this.#persisted ?? { epoch: 0, leaderId: -1, voted: null }
    const { nodeId } = this.config
    this.#epoch = Math.max(found.epoch, this.lastEpoch)
    if (this.abstention !== null) this.abstention.anonymousUntil = this.#now + 2 * this.config.fetchTimeoutMs

    const unattached = (leaderId: number, voted: ReplicaKey | null): UnattachedRole => ({
      name: 'unattached',
      leaderId,
      voted,
      electionDeadline: this.config.quickElections ? this.#soonInTurn() : this.randomElectionDeadline(),
    })

    const endpoints = endpointsOf(this.history.voters, found.leaderId)
    if (found.epoch < this.lastEpoch) {
      this.#enter(unattached(-1, null), this.#epoch)
    } else if (found.leaderId === nodeId) {
      // Do not lead again in this epoch. The restart may have lost unflushed records, and new records would then reuse
      // the same offsets and epoch.
      const others = this.history.voters.map(voter => voter.key).filter(key => key.id !== nodeId)
      this.#enter(this.#resignedRole(this.config.quickElections ? others : []), found.epoch)
    } else if (found.leaderId !== -1 && endpoints.length > 0) {
      this.#enter(this.#followerRole(found.leaderId, endpoints, found.voted), found.epoch)
    } else if (found.voted !== null && matchesVoter(found.voted, this.local) && this.mayLead) {
      this.#enter(this.#candidateRole(), found.epoch)
    } else {
      this.#enter(unattached(found.leaderId, found.voted), found.epoch)
    }

    if (this.isOnlyVoter && this.#role.name !== 'candidate') this.becomeCandidate()
    else this.afterVote()
    this.positions.requestSync()
  }

  /** The replica that this node voted for in this epoch. Null if it has not voted, or has won the election. */
  get #voted(): ReplicaKey | null {
    const role = this.#role
    if (role.name === 'candidate') return this.local
    return role.name === 'leader' || role.name === 'resigned' ? null : role.voted
  }

  becomeUnattached(epoch: number, leaderId = -1): void {
    const sameEpoch = epoch === this.#epoch
    const voted = sameEpoch ? this.#voted : null
    // Keep the deadline of a pending election. Otherwise a node that keeps hearing of new epochs would never start one.
    const pending = comingElection(this.#role)
    const electionDeadline = pending !== null && !sameEpoch ? pending : this.randomElectionDeadline()
    this.#enter({ name: 'unattached', leaderId, voted, electionDeadline }, epoch)
  }

  /** Votes for a candidate. Requires that no leader is known and that this node has not voted for another candidate. */
  grantVote(candidate: ReplicaKey): void {
    const role = this.#role
    expectOneVote(role, this.#epoch, candidate)
    const electionDeadline = this.randomElectionDeadline()
    if (role.name === 'unattached') {
      this.#enter({ ...role, voted: candidate, electionDeadline }, this.#epoch)
    } else {
      const election = new Election(this.history.voters, this.config.nodeId)
      this.#enter({ ...role, voted: candidate, electionDeadline, election }, this.#epoch)
    }
  }

  becomeProspective(): void {
    const role = this.#role
    assert(this.mayLead && role.name !== 'leader' && role.name !== 'resigned')
    const { leaderId, leaderEndpoints } = this
    const leaderHasResigned = role.name === 'follower' && role.leaderHasResigned
    if (role.name === 'follower') this.#silentLeaderId = leaderHasResigned ? -1 : leaderId
    const known = { leaderId, leaderEndpoints, leaderHasResigned, voted: this.#voted }
    const election = new Election(this.history.voters, this.config.nodeId)
    const electionDeadline = this.randomElectionDeadline()
    this.#enter({ name: 'prospective', ...known, election, electionDeadline }, this.#epoch)
    this.afterVote()
  }

  becomeCandidate(): void {
    assert(this.mayLead && this.#role.name !== 'leader')
    this.#enter(this.#candidateRole(), this.#epoch + 1)
    this.afterVote()
  }

  #candidateRole(): CandidateRole {
    const election = new Election(this.history.voters, this.config.nodeId)
    election.recordDown(this.#silentLeaderId)
    return { name: 'candidate', election, electionDeadline: this.randomElectionDeadline() }
  }

  /** Acts on the votes so far: a won pre-vote starts the real election, and a won election makes this node leader. */
  afterVote(): void {
    const role = this.#role
    if (role.name === 'prospective') {
      if (role.election.isWon) this.becomeCandidate()
      else if (role.election.isLost) this.loseProspective(role)
    } else if (role.name === 'candidate' && role.election.isWon) {
      this.#becomeLeader(role)
    } else if (role.name === 'candidate' && role.election.isSplit && this.config.quickElections) {
      role.electionDeadline = Math.min(role.electionDeadline, this.#soon())
    }
  }

  /** Handles a failed pre-vote round: the node follows its previous leader again, if it knows that leader's address. */
  loseProspective(role: ProspectiveRole): void {
    if (role.leaderId !== -1 && role.leaderId !== this.config.nodeId && role.leaderEndpoints.length > 0) {
      const follower = this.#followerRole(role.leaderId, role.leaderEndpoints, role.voted)
      // Retry soon, because the voters that refused had not yet heard of the leader's resignation.
      if (role.leaderHasResigned) follower.fetchDeadline = this.#soon()
      this.#enter({ ...follower, leaderHasResigned: role.leaderHasResigned }, this.#epoch)
    } else {
      this.becomeUnattached(this.#epoch, role.leaderId)
    }
  }

  #becomeLeader(candidate: CandidateRole): void {
    const voters = this.history.voters
    const epochStartOffset = this.endOffset
    const progress = new LeaderProgress(this.local, voters, epochStartOffset, this.config.fetchTimeoutMs, this.#now)
    progress.setLocalEndOffset(this.syncedOffset)
    progress.isStalled = this.disk.isStalled
    this.#enter(
      { name: 'leader', epochStartOffset, progress, parked: new Map(), pending: null, reported: new Map() },
      this.#epoch,
    )
    const records: RaftControlRecord[] = [
      {
        type: 'leaderChange',
        leaderId: this.config.nodeId,
        voters: voters.map(voter => voter.key.id),
        granting: [...candidate.election.granting],
      },
    ]
    const { kraftVersion, votersOffset } = this.history
    if (kraftVersion > 0) {
      if (votersOffset === null) throw new Error(`kraft.version is ${kraftVersion}, but no record contains the voters`)
      if (votersOffset === -1 || needsUpdate(voters, this.storableLocalVoter)) {
        const updated = withUpdatedVoter(voters, this.storableLocalVoter) ?? voters
        records.push({ type: 'kraftVersion', kraftVersion }, { type: 'voters', voters: updated })
      }
    }
    this.appendControl(records)
  }

  /** Follows a leader of the current or a later epoch. */
  becomeFollower(epoch: number, leaderId: number, endpoints: readonly RaftEndpoint[]): void {
    expectOneLeader(this, epoch, leaderId, endpoints)
    const voted = epoch === this.#epoch ? this.#voted : null
    this.#enter(this.#followerRole(leaderId, endpoints, voted), epoch)
  }

  #followerRole(leaderId: number, leaderEndpoints: readonly RaftEndpoint[], voted: ReplicaKey | null): FollowerRole {
    const { fetchTimeoutMs, quickElections } = this.config
    const reportAfterMs = quickElections ? Math.min(REPORT_MS, 2 * fetchTimeoutMs) : 2 * fetchTimeoutMs
    return {
      name: 'follower',
      leaderId,
      leaderEndpoints,
      voted,
      fetchDeadline: this.#now + fetchTimeoutMs,
      hasFetched: false,
      leaderHasResigned: false,
      leaderHighWatermark: -1,
      snapshot: null,
      updateVoterDeadline: this.#now + reportAfterMs,
      hasUpdatedLeader: false,
      anonymousFetchAt: this.#now,
    }
  }

  becomeResigned(): void {
    const role = this.#role
    assert(role.name === 'leader')
    this.#enter(this.#resignedRole(role.progress.successors), this.#epoch)
  }

  #resignedRole(preferredCandidates: readonly ReplicaKey[]): ResignedRole {
    const { nodeId } = this.config
    const others = this.history.voters.map(voter => voter.key.id).filter(id => id !== nodeId)
    const electionDeadline = this.randomElectionDeadline()
    return { name: 'resigned', unacknowledged: new Set(others), preferredCandidates, electionDeadline }
  }

  /** All changes of role and epoch go through this method. */
  #enter(role: RaftRole, epoch: number): void {
    const left = this.#role
    expectNextRole(left, role.name, epoch !== this.#epoch)
    this.#role = role
    this.#epoch = epoch
    if (role.name === 'leader' || role.name === 'follower') this.#silentLeaderId = -1
    this.connections.reset()
    this.#persist()
    this.#announce()
    if (left.name === 'leader' && left !== role) this.#closeLeader(left)
  }

  #persist(): void {
    const role = this.#role
    const { nodeId } = this.config
    const leads = role.name === 'leader' || role.name === 'resigned'
    const state = { epoch: this.#epoch, leaderId: leads ? nodeId : this.leaderId, voted: this.#voted }
    const last = this.#persisted
    const isSame = last !== null && sameElection(last, state)
    if (isSame) return
    if (last !== null) expectNextElection(last, state, nodeId)
    this.#persisted = state
    this.emit({ type: 'persistElection', state })
  }

  #announce(): void {
    const { leaderId, epoch } = this
    if (this.#announced !== null && this.#announced.leaderId === leaderId && this.#announced.epoch === epoch) return
    this.#announced = { leaderId, epoch }
    const epochStartOffset = this.#role.name === 'leader' ? this.#role.epochStartOffset : null
    this.emit({ type: 'leaderChanged', leaderId, epoch, epochStartOffset })
  }

  /** Rejects the pending requests when this node stops being the leader. */
  #closeLeader(leader: LeaderRole): void {
    for (const { ticket } of leader.parked.values())
      this.response(ticket, this.fetchError(ErrorCode.NOT_LEADER_OR_FOLLOWER))
    leader.parked.clear()
    if (leader.pending !== null) {
      const { kind, ticket } = leader.pending
      this.response(ticket, { api: kind, error: ErrorCode.NOT_LEADER_OR_FOLLOWER, message: null })
      leader.pending = null
    }
  }

  fetchError(error: ErrorCode): FetchResult {
    return {
      api: 'fetch',
      ...this.hint(error),
      highWatermark: -1,
      logStartOffset: this.log.startOffset,
      diverging: null,
      snapshotId: null,
      read: null,
    }
  }

  /** The error for a request that only the leader of `epoch` may answer; NONE if this node may answer it. */
  leaderOnly(epoch: number): ErrorCode {
    if (epoch < this.#epoch) return ErrorCode.FENCED_LEADER_EPOCH
    if (epoch > this.#epoch) return ErrorCode.UNKNOWN_LEADER_EPOCH
    if (this.#role.name !== 'leader') return ErrorCode.NOT_LEADER_OR_FOLLOWER
    if (this.shutdownDeadline !== null) return ErrorCode.BROKER_NOT_AVAILABLE
    return ErrorCode.NONE
  }

  /**
   * Updates the epoch and leader from a message. If the message contradicts the known leader, which is a protocol
   * violation, returns false and changes nothing.
   */
  learn(epoch: number, leaderId: number, endpoints: readonly RaftEndpoint[], from: string): boolean {
    if (epoch < this.#epoch) return true
    const known = this.leaderId
    // Ignore a claim that this node is the leader, because it may have resigned or restarted since.
    if (leaderId === this.config.nodeId) leaderId = -1
    if (epoch === this.#epoch && leaderId !== -1 && known !== -1 && leaderId !== known) {
      this.warn(`${from} names node ${leaderId} as the leader of epoch ${epoch}, but node ${known} leads it`)
      return false
    }
    const reachable = endpoints.length > 0 ? endpoints : endpointsOf(this.history.voters, leaderId)
    if (epoch > this.#epoch) {
      if (leaderId !== -1 && reachable.length > 0) this.becomeFollower(epoch, leaderId, reachable)
      else this.becomeUnattached(epoch, leaderId)
    } else if (leaderId !== -1 && reachable.length > 0) {
      const role = this.#role
      if (role.name === 'follower') {
        if (reachable.length > role.leaderEndpoints.length) role.leaderEndpoints = reachable
      } else if (known === -1 || role.name === 'unattached' || this.leaderEndpoints.length === 0) {
        this.becomeFollower(epoch, leaderId, reachable)
      }
    }
    return true
  }

  /** Replaces a follower's leader endpoints with those that the leader itself sent, which are always current. */
  correctLeaderEndpoints(follower: FollowerRole, endpoints: readonly RaftEndpoint[]): void {
    const address = this.addressOf(endpoints)
    if (address !== null && !sameAddress(address, this.addressOf(follower.leaderEndpoints)))
      follower.leaderEndpoints = endpoints
  }

  // Log

  /** Appends control records as one batch. Voter changes apply immediately. */
  appendControl(records: readonly RaftControlRecord[]): number {
    const role = this.#role
    expectWriter(role, 'leader')
    const baseOffset = this.endOffset
    this.emit({ type: 'appendControl', baseOffset, epoch: this.#epoch, records })
    for (const [index, record] of records.entries()) {
      const offset = baseOffset + index
      if (record.type === 'kraftVersion') this.history.add({ offset, kraftVersion: record.kraftVersion })
      if (record.type !== 'voters') continue
      expectSafeVoterChange(this.history, record.voters, role.progress.highWatermark)
      this.history.add({ offset, voters: record.voters })
    }
    this.positions.extend(baseOffset + records.length, this.#epoch)
    role.progress.setVoters(this.history.voters, this.#now)
    return baseOffset + records.length - 1
  }

  /** Truncates the log. Committed records must not be truncated. */
  truncate(endOffset: number): void {
    expectWriter(this.#role, 'follower')
    this.positions.truncate(endOffset)
    this.history.truncateTo(this.endOffset)
  }
}
