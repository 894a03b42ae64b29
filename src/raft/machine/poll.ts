/** Handles expired timers and sends the requests that are due, for each role. */

import { addressOn, endpointsOf, findVoter, sameAddress } from '../../metadata/voters.js'
import type { Address } from '../../runtime/host-addresses.js'
import type { Millis } from '../../runtime/ports.js'
import type { RaftCore } from './core.js'
import { nextFetch, serveParked } from './fetch-calls.js'
import type { FollowerRole, LeaderRole, ResignedRole } from './roles.js'
import { ownVoterCall, settleChange } from './voter-calls.js'

/** A loop guard for chained role changes within one step. A correct machine never reaches it. */
const ROLE_CHANGES_MAX = 20

/** Does everything that is due, and returns the next deadline. */
export function poll(core: RaftCore): Millis {
  for (let changes = 0; changes < ROLE_CHANGES_MAX; changes++) {
    const { role, epoch } = core
    const deadline = pollRole(core)
    if (core.role === role && core.epoch === epoch) return deadline
  }
  throw new Error(`too many role changes in one step: ${core.role.name} in epoch ${core.epoch}`)
}

function pollRole(core: RaftCore): Millis {
  if (core.isShutDown) return Infinity
  const { role } = core
  const isStopping = core.shutdownDeadline !== null

  switch (role.name) {
    case 'leader':
      return pollLeader(core, role)
    case 'resigned':
      return pollResigned(core, role)
    case 'follower':
      return isStopping ? finishShutdown(core) : pollFollower(core, role)
    case 'candidate':
    case 'prospective': {
      if (isStopping) return finishShutdown(core)
      if (!core.mayLead) {
        core.becomeUnattached(core.epoch, core.leaderId)
      } else if (role.electionDeadline <= core.now) {
        if (role.name === 'candidate') core.becomeProspective()
        else core.loseProspective(role)
      } else if (!role.election.isLost) {
        return Math.min(role.electionDeadline, sendVotes(core, role.election.missing, role.name === 'prospective'))
      }
      return role.electionDeadline
    }
    case 'unattached': {
      if (isStopping) return finishShutdown(core)
      if (core.mayLead && role.electionDeadline <= core.now) {
        core.becomeProspective()
        return Infinity
      }
      // A node that has voted need not search for the leader, because the winner will send it BeginQuorumEpoch.
      const isWaiting = role.voted !== null && role.leaderId === -1 && core.mayLead
      const next = isWaiting ? Infinity : fetchFromAnybody(core)
      return core.mayLead ? Math.min(role.electionDeadline, next) : next
    }
  }
}

function finishShutdown(core: RaftCore): Millis {
  core.isShutDown = true
  core.emit({ type: 'shutdownReady' })
  return Infinity
}

function pollLeader(core: RaftCore, leader: LeaderRole): Millis {
  const { progress } = leader
  const mustResign = settleChange(core, leader) || progress.checkQuorumDeadline <= core.now
  if (mustResign || core.shutdownDeadline !== null) {
    core.becomeResigned()
    return Infinity
  }
  serveParked(core)
  for (const voter of progress.votersToNotify(core.now)) {
    const { epoch, config } = core
    const sent = core.call(voter.key.id, core.addressOf(voter.endpoints), {
      api: 'beginQuorumEpoch',
      voter: voter.key,
      leaderId: config.nodeId,
      epoch,
      leaderEndpoints: config.localEndpoints,
    })
    if (sent) progress.notified(voter.key.id, core.now)
  }
  let next = Math.min(progress.checkQuorumDeadline, leader.pending?.deadline ?? Infinity)
  for (const parked of leader.parked.values()) next = Math.min(next, parked.deadline)
  for (const voter of progress.votersToNotify(core.now)) next = Math.min(next, retryAt(core, voter.key.id))
  return Math.min(next, progress.nextNotificationAfter(core.now))
}

/** When a node that is busy or in backoff can be called again. */
function retryAt(core: RaftCore, nodeId: number): Millis {
  const at = core.connections.readyAt(nodeId)
  // A node that is ready but was not called has no address on our listener. Only a change of the voters can fix that,
  // so schedule no retry.
  return at > core.now ? at : Infinity
}

function pollResigned(core: RaftCore, role: ResignedRole): Millis {
  const { config, epoch, history } = core
  const isStopping = core.shutdownDeadline !== null
  if (isStopping && (role.unacknowledged.size === 0 || core.shutdownDeadline! <= core.now)) return finishShutdown(core)
  if (!isStopping && core.isOnlyVoter) {
    core.becomeCandidate()
    return Infinity
  }
  // A leader that was removed from the voters is not told who succeeds it. Once all voters know of its resignation, it
  // becomes unattached and starts asking for the new leader.
  const isOut = config.quickElections && !core.mayLead && role.unacknowledged.size === 0
  if (!isStopping && (isOut || role.electionDeadline <= core.now)) {
    core.becomeUnattached(epoch + 1)
    return Infinity
  }
  let next = isStopping ? core.shutdownDeadline! : role.electionDeadline
  for (const id of role.unacknowledged) {
    core.call(id, core.addressOf(endpointsOf(history.voters, id)), {
      api: 'endQuorumEpoch',
      leaderId: config.nodeId,
      epoch,
      preferredCandidates: role.preferredCandidates,
      leaderEndpoints: config.localEndpoints,
    })
    next = Math.min(next, retryAt(core, id))
  }
  return next
}

/**
 * Requests votes, but only once the log is synced. Voters judge a candidate by the length of its log, and their votes
 * stay valid if it restarts. Without the sync, it could lose records in a power failure and still win.
 */
function sendVotes(core: RaftCore, missing: readonly number[], preVote: boolean): Millis {
  let next = Infinity
  if (core.syncedOffset < core.endOffset) return next
  for (const id of missing) {
    const voter = findVoter(core.history.voters, id)
    if (voter === undefined) continue
    core.call(id, core.addressOf(voter.endpoints), {
      api: 'vote',
      voter: voter.key,
      candidate: core.local,
      epoch: core.epoch,
      lastEpoch: core.lastEpoch,
      lastOffset: core.endOffset,
      preVote,
    })
    next = Math.min(next, retryAt(core, id))
  }
  return next
}

function pollFollower(core: RaftCore, follower: FollowerRole): Millis {
  if (core.mayLead && follower.fetchDeadline <= core.now) {
    core.becomeProspective()
    if (core.role.name === 'prospective' && !follower.leaderHasResigned) askBootstrapServers(core)
    return Infinity
  }

  // Fetch only after the previous records are on disk, because the next fetch acknowledges them to the leader.
  const isUnsynced = core.syncedOffset < core.endOffset && !core.isAnonymous
  if (isUnsynced || core.disk.isFull) return core.mayLead ? follower.fetchDeadline : Infinity
  // Send no fetch while a fully received snapshot is being installed.
  if (follower.snapshot !== null && follower.snapshot.position === follower.snapshot.size) return Infinity

  const { leaderId } = follower
  const address = core.addressOf(follower.leaderEndpoints)
  if (!core.mayLead && (follower.fetchDeadline <= core.now || core.connections.isFailing(leaderId, core.now))) {
    // The leader does not respond. Ask other nodes, which may know a newer leader.
    const isSearching = core.config.quickElections && core.connections.sentAt(leaderId) >= follower.fetchDeadline
    if (!isSearching) core.connections.giveUp(leaderId, core.now)
    return fetchFromAnybody(core)
  }

  if (core.isAnonymous) {
    const next = fetchAnonymously(core, follower, address)
    return core.mayLead ? Math.min(next, follower.fetchDeadline) : next
  }

  if (follower.updateVoterDeadline <= core.now && core.connections.readyAt(leaderId) <= core.now) {
    follower.updateVoterDeadline = core.now + 2 * core.config.fetchTimeoutMs
    const call = ownVoterCall(core, follower.hasUpdatedLeader)
    if (call !== null) core.call(leaderId, address, call)
  }

  core.call(leaderId, address, nextFetch(core, follower))
  // An overdue UpdateRaftVoter needs no timer: it is sent as soon as the leader can be called again.
  const updateAt = follower.updateVoterDeadline > core.now ? follower.updateVoterDeadline : Infinity
  const next = Math.min(retryAt(core, leaderId), updateAt)
  return core.mayLead ? Math.min(next, follower.fetchDeadline) : next
}

/**
 * Fetches without a replica id while the disk is stalled, and returns when to fetch again. These fetches do not
 * long-poll: once the disk recovers, a pending one would delay the normal fetch that acknowledges our records.
 */
function fetchAnonymously(core: RaftCore, follower: FollowerRole, address: Address | null): Millis {
  if (follower.anonymousFetchAt > core.now) return follower.anonymousFetchAt
  if (core.call(follower.leaderId, address, nextFetch(core, follower))) {
    follower.anonymousFetchAt = core.now + core.config.fetchWaitMsMax / 5
    return follower.anonymousFetchAt
  }
  return retryAt(core, follower.leaderId)
}

/** Lists the addresses of the other voters and any further bootstrap servers. The latter get negative ids. */
function knownPlaces(core: RaftCore) {
  const { config, history } = core
  const places: { readonly nodeId: number; readonly address: Address }[] = []
  for (const voter of history.voters) {
    const address = addressOn(voter.endpoints, config.listenerName)
    if (address !== null && voter.key.id !== config.nodeId) places.push({ nodeId: voter.key.id, address })
  }
  for (const [index, address] of config.bootstrapServers.entries()) {
    const isSame = (other: Address): boolean => sameAddress(other, address)
    const isKnown = config.localEndpoints.some(isSame) || places.some(place => isSame(place.address))
    if (!isKnown) places.push({ nodeId: -2 - index, address })
  }
  return places
}

/**
 * Asks the bootstrap servers for the leader during a pre-vote, because all the voters that this node knows may have
 * left the quorum. The fetch has no replica id, so that the leader does not count this node as a follower.
 */
function askBootstrapServers(core: RaftCore): void {
  if (core.disk.isFull) return
  for (const { nodeId, address } of knownPlaces(core)) {
    if (nodeId < 0) core.call(nodeId, address, nextFetch(core, null, true))
  }
}

/** Sends a fetch to a random voter or bootstrap server to find the leader. Returns when to ask again. */
function fetchFromAnybody(core: RaftCore): Millis {
  if (core.disk.isFull) return Infinity
  const { connections } = core
  const places = knownPlaces(core)
  const leader = core.addressOf(core.leaderEndpoints)
  if (leader !== null && !places.some(place => place.nodeId === core.leaderId)) {
    places.push({ nodeId: core.leaderId, address: leader })
  }
  // Ask one node at a time. Keep waiting for a pending request, because even a late response is useful.
  // An observer soon asks a further node, because it may have picked the leader that has just fallen silent.
  const patienceMs = core.config.quickElections && !core.mayLead ? core.config.fetchTimeoutMs / 8 : Infinity
  const awaitedUntil = (id: number) => Math.min(connections.readyAt(id), connections.sentAt(id) + patienceMs)
  const busy = places.filter(({ nodeId }) => connections.isBusy(nodeId, core.now) && awaitedUntil(nodeId) > core.now)
  if (busy.length > 0) return Math.min(...busy.map(place => awaitedUntil(place.nodeId)))
  const ready = places.filter(place => connections.readyAt(place.nodeId) <= core.now)
  if (ready.length === 0) return Math.min(Infinity, ...places.map(place => connections.readyAt(place.nodeId)))
  const { nodeId, address } = ready[core.random(ready.length)]!
  // The node may be the leader, which would count our records of its epoch towards their commit.
  const isUnsynced = core.lastEpoch === core.epoch && core.syncedOffset < core.endOffset
  core.call(nodeId, address, nextFetch(core, null, core.isAnonymous || isUnsynced))
  return Math.min(connections.readyAt(nodeId), core.now + patienceMs)
}
