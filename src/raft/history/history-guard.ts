/**
 * Filters the messages of the raft machine, so that it talks only to nodes with the same metadata history.
 *
 * - A foreign node is one whose committed history contradicts ours. Its messages are dropped, with their epochs and
 *   votes, so it can neither win nor disturb an election.
 * - This node stops if so many voters are foreign that no majority is left, if a quorum recovery excluded it, or if its
 *   leader lacks committed records. The conflict is not persisted, so the node can start once the right disks are back.
 *   Only responses to its own calls can stop it, because a stray cluster may send requests with the same node ids.
 * - A candidate cannot win if it lacks records that a running voter has committed. Raft alone guarantees this only
 *   while all voters keep their disks.
 */

import { ErrorCode } from '#protocol/errors.js'
import { FOREIGN_NODES_TAG, HISTORY_TAG } from '#protocol/ottla/history-tag.js'
import type { Tagged } from '#protocol/ottla/private-tag.js'
import type { EpochEnd } from '#storage/log/log-types.js'
import { replicaKey, sameAddress, type VoterSet } from '../../metadata/voters.js'
import type { Address } from '../../runtime/host-addresses.js'
import { OnceLog } from '../../runtime/once-log.js'
import type { Clock, Logger, Millis, Timer } from '../../runtime/ports.js'
import type { FetchCall, FetchedResult, InboundResult, OutboundCall } from '../machine/raft-calls.js'
import type { RaftConfig } from '../machine/raft-config.js'
import type { RaftChannel } from '../network/channel.js'
import { type FetchedRecords, type RequestSender, sendCall, type WireContext } from '../network/wire-calls.js'
import {
  agreesToFollow,
  boundedSpans,
  type Conflict,
  committedSpans,
  contradict,
  type EpochSpan,
  findConflict,
  findReusedEpoch,
  type NodeHistory,
  recoveriesIn,
  spanOfBatch,
} from './history.js'
import {
  foreignNodeText,
  foreignVotersError,
  incompleteLeaderError,
  leftOutError,
  NOT_FOUNDING_TEXT,
} from './other-history.js'
import type { OwnHistory } from './own-history.js'
import { PeerHistories } from './peer-histories.js'

export interface HistoryGuardOptions {
  readonly config: RaftConfig
  readonly context: WireContext
  readonly channel: RaftChannel
  readonly clock: Clock
  readonly logger: Logger
  readonly own: OwnHistory
  readonly raft: { readonly epoch: number; readonly voters: VoterSet }
  /** Stops the node. */
  readonly fail: (error: Error) => void
}

const ANNOUNCE_MS: Millis = 5000
/** A peer's reported history is trusted for this many fetch timeouts. */
const VALID_FETCH_TIMEOUTS = 5

/** The template for a fetch that only compares logs. It has no replica id, so the leader does not record it. */
const PROBE: FetchCall = {
  api: 'fetch',
  replica: replicaKey(-1),
  epoch: 0,
  fetchOffset: 0,
  lastFetchedEpoch: 0,
  highWatermark: -1,
  waitMsMax: 0,
  bytesMax: 1024,
}

export class HistoryGuard {
  readonly #options: HistoryGuardOptions
  readonly #peers: PeerHistories
  /** When each voter last responded with a conflicting history, from an address in this node's configuration. */
  readonly #foreignAt = new Map<number, Millis>()
  readonly #errors: OnceLog
  readonly #notes: OnceLog
  #told: { readonly of: NodeHistory; readonly history: NodeHistory; readonly fields: Tagged } | null = null
  #leader: NodeHistory | null = null
  /** The last epoch in which `#probe` found the leader's log to match ours; -1 after a failed call. */
  #probedEpoch = -1
  #abstainsUntil: Millis | null = null
  #timer: Timer | null = null

  constructor(options: HistoryGuardOptions) {
    this.#options = options
    this.#peers = new PeerHistories(VALID_FETCH_TIMEOUTS * options.config.fetchTimeoutMs)
    this.#notes = new OnceLog(options.clock, (fields, message) => options.logger.info(fields, message))
    this.#errors = new OnceLog(options.clock, (fields, message) => options.logger.error(fields, message))
  }

  /** The history in the leader's last fetch response; null if the response had none. */
  get leader(): NodeHistory | null {
    return this.#leader
  }

  /**
   * If this node is the sole voter after `recover-quorum`, periodically sends its history to the bootstrap servers. A
   * sole voter sends no other requests, so it would otherwise not notice a second quorum among those servers.
   */
  announceRecovery(): void {
    const { own, raft, config, clock } = this.#options
    if (recoveriesIn(own.current.spans).length === 0 || raft.voters.length !== 1 || this.#otherVoters.length > 0) return
    for (const [index, address] of config.bootstrapServers.entries()) {
      this.call(-2 - index, address, PROBE, () => false).catch(() => {})
    }
    this.#timer = clock.at(clock.now() + ANNOUNCE_MS, () => this.announceRecovery())
  }

  close(): void {
    this.#timer?.cancel()
  }

  // Requests from peers

  admits(request: Tagged): boolean {
    const peer = HISTORY_TAG.read(request)
    return peer === null || this.#compareHistory(peer) === null
  }

  /**
   * Whether the sender's log uses one of our epoch numbers for different records. Its fetch offset then says nothing
   * about our records, so it must not count towards the high watermark.
   */
  hasReusedEpoch(request: Tagged): boolean {
    return findReusedEpoch(this.#own.history.spans, HISTORY_TAG.read(request)?.spans ?? []) !== undefined
  }

  /**
   * Whether this node withholds its vote. A voter with an empty log may have lost records that the candidate also
   * lacks. It therefore waits for the other voters' histories, for at most the duration of one election.
   */
  abstains(request: Tagged, candidateEnd: EpochEnd): boolean {
    const { own, clock, config } = this.#options
    const candidate = own.current.spans.length === 0 ? HISTORY_TAG.read(request) : null
    if (candidate === null) return false
    if (this.#isBehindVoter(candidateEnd)) {
      if (candidate.spans.length === 0) this.#notes.warn({}, NOT_FOUNDING_TEXT)
      return true
    }
    if (candidate.committedOffset === 0 || candidateEnd.endOffset === 0) return false
    const now = clock.now()
    this.#abstainsUntil ??= now + config.fetchTimeoutMs + 2 * config.electionTimeoutMs
    return now < this.#abstainsUntil && this.#otherVoters.some(id => this.#peers.recent(id, now) === null)
  }

  responseFields(request: Tagged): Tagged {
    return HISTORY_TAG.isIn(request) ? this.#own.fields : {}
  }

  describeFields(request: Tagged): Tagged {
    if (!FOREIGN_NODES_TAG.isIn(request)) return {}
    return FOREIGN_NODES_TAG.write({ nodeIds: this.#peers.foreignNodes(this.#options.clock.now()) })
  }

  // Calls to peers

  /** Sends a call, and rejects if the peer's history conflicts. `isAwaited` says if the result is still needed. */
  async call(nodeId: number, address: Address, call: OutboundCall, isAwaited: () => boolean): Promise<InboundResult> {
    const { channel, context, raft } = this.#options
    const sender = channel.to(nodeId, address, call.api)
    if (call.api === 'apiVersions') return sendCall(sender, context, call)
    const { response, peer } = await this.#exchange(nodeId, address, sender, call)
    if (call.api === 'vote' && response.api === 'vote') {
      const isBehind = this.#isBehindVoter({ epoch: call.lastEpoch, endOffset: call.lastOffset })
      return isBehind ? { ...response, granted: false } : response
    }
    if (response.api !== 'fetch' || response.error !== ErrorCode.NONE) return response
    // Check only the current leader. The leader of an earlier epoch may rightly lack committed records.
    const isCurrent = (): boolean => isAwaited() && response.epoch >= raft.epoch
    const spans = peer?.spans ?? (isCurrent() ? await this.#probe(sender, response) : [])
    if (!isCurrent()) return response
    this.#leader = peer
    return peer !== null && agreesToFollow(this.#own.history, peer) ? response : this.#checkLeader(response, spans)
  }

  async #exchange(nodeId: number, address: Address, sender: RequestSender, call: OutboundCall) {
    const { context, clock } = this.#options
    let peer = null as NodeHistory | null
    const send: RequestSender['send'] = async (api, minVersion, request) => {
      const response = await sender.send(api, minVersion, { ...request, ...this.#own.fields })
      peer = HISTORY_TAG.read(response)
      const conflict = peer && this.#compareHistory(peer)
      if (peer === null || conflict === null) return response
      this.#stopIfExcluded(peer, address, conflict)
      throw new Error(`node ${peer.nodeId} has another history`)
    }
    try {
      const response = await sendCall({ send }, context, call)
      if (peer === null && (call.api === 'vote' || call.api === 'fetch')) {
        this.#peers.note(nodeId, { at: clock.now(), isForeign: false, committed: null })
      }
      return { response, peer }
    } catch (error) {
      this.#probedEpoch = -1
      throw error
    }
  }

  #stopIfExcluded(peer: NodeHistory, address: Address, conflict: Conflict): void {
    const { config, clock, raft, fail } = this.#options
    if (conflict === 'leftOut') fail(leftOutError(this.#own.history, peer))
    // Only a conflict at a configured address counts as a reason to stop. An address that we know only from the
    // metadata log may belong to another cluster by now.
    const listed = [...config.bootstrapServers, ...config.staticVoters.flatMap(({ endpoints }) => endpoints)]
    const isListed = listed.some(other => sameAddress(other, address))
    if (!isListed || !this.#otherVoters.includes(peer.nodeId)) return
    this.#foreignAt.set(peer.nodeId, clock.now())
    const since = clock.now() - VALID_FETCH_TIMEOUTS * config.fetchTimeoutMs
    const foreign = this.#otherVoters.filter(id => (this.#foreignAt.get(id) ?? since) > since)
    if (2 * foreign.length >= raft.voters.length) fail(foreignVotersError(foreign, conflict, this.#own.history, peer))
  }

  /** Compares logs with a leader that sends no history, such as Kafka, by fetching our last epoch's first batch. */
  async #probe(sender: RequestSender, { epoch, diverging, snapshotId }: FetchedResult): Promise<EpochSpan[]> {
    const last = this.#own.history.spans.at(-1)
    if (this.#probedEpoch === epoch || diverging !== null || snapshotId !== null || !last?.isFromStart) return []
    const probe = { ...PROBE, epoch, fetchOffset: last.startOffset, lastFetchedEpoch: last.epoch }
    const { error, batches, handle } = (await sendCall(sender, this.#options.context, probe)) as FetchedResult
    if (error !== ErrorCode.NONE) throw new Error(`cannot compare the logs: error ${error}`)
    // Our batch at this offset is the first of its epoch. Treat the leader's batch as a first batch too, because
    // `contradict` compares timestamps only between first batches.
    const spans = batches
      .slice(0, 1)
      .map(() => ({ ...spanOfBatch((handle as FetchedRecords).buffer, 0), isFromStart: true }))
    if (!contradict([last], spans)) this.#probedEpoch = epoch
    return spans
  }

  #checkLeader(response: FetchedResult, leaderSpans: readonly EpochSpan[]): FetchedResult {
    const { history } = this.#own
    const committed = committedSpans(history)
    const [last, cut] = [committed.at(-1), response.diverging ?? response.snapshotId]
    const cutsCommitted =
      last !== undefined && cut !== null && (cut.endOffset < last.endOffset || cut.epoch < last.epoch)
    if (cutsCommitted || contradict(committed, leaderSpans)) {
      const error = incompleteLeaderError(response.leaderId, history)
      this.#options.fail(error)
      throw error
    }
    // If the leader has different records under one of our epoch numbers, truncate our uncommitted records of that
    // epoch. The leader cannot detect this divergence, because it compares only epochs and offsets.
    const reused = cut === null ? findReusedEpoch(history.spans, leaderSpans) : undefined
    if (reused === undefined) return response
    return { ...response, batches: [], diverging: { epoch: reused.epoch - 1, endOffset: reused.startOffset } }
  }

  // Helpers for both inbound and outbound calls

  /** This node's history in the shortened form that peers receive, so that both sides compare the same spans. */
  get #own(): { readonly history: NodeHistory; readonly fields: Tagged } {
    const { current } = this.#options.own
    if (this.#told?.of !== current) {
      const history = { ...current, spans: boundedSpans(current.spans, current.committedOffset) }
      this.#told = { of: current, history, fields: HISTORY_TAG.write(history) }
    }
    return this.#told
  }

  get #otherVoters(): number[] {
    const { raft, config } = this.#options
    return raft.voters.map(({ key }) => key.id).filter(id => id !== config.nodeId)
  }

  #isBehindVoter(end: EpochEnd): boolean {
    return this.#otherVoters.some(id => this.#peers.isAhead(id, end, this.#options.clock.now()))
  }

  /** Compares the history in a message with ours, and remembers the result. */
  #compareHistory(peer: NodeHistory): Conflict | null {
    const conflict = findConflict(this.#own.history, peer)
    const committed = committedSpans(peer).at(-1) ?? null
    this.#peers.note(peer.nodeId, { at: this.#options.clock.now(), isForeign: conflict !== null, committed })
    if (conflict === null) this.#foreignAt.delete(peer.nodeId)
    else this.#errors.warn({ peerId: peer.nodeId }, foreignNodeText(peer.nodeId, conflict))
    return conflict
  }
}
