/** Fetch and FetchSnapshot: how followers copy records and snapshots from the leader. */

import { ErrorCode } from '#protocol/errors.js'
import type { EpochEnd } from '#storage/log/log-types.js'
import type { SnapshotId } from '../../metadata/metadata-log.js'
import { replicaKey, sameReplica } from '../../metadata/voters.js'
import type { Ticket } from '../../runtime/machine.js'
import type { RaftCore } from './core.js'
import { requireCommittedKept } from './log-positions.js'
import type {
  FetchCall,
  FetchedBatch,
  FetchedResult,
  FetchedSnapshotResult,
  FetchResult,
  FetchSnapshotCall,
  FetchSnapshotResult,
} from './raft-calls.js'
import type { FollowerRole, LeaderRole } from './roles.js'

/** The snapshot written by `format`. It is never sent to other nodes. */
const bootstrapSnapshotId: SnapshotId = { endOffset: 0, epoch: 0 }

/** Limits of waiting fetches, in total and per replica. */
const PARKED_FETCHES_MAX = 1000
const PARKED_FETCHES_PER_REPLICA_MAX = 4

// Leader

/** Answers a fetch. If there is no new data, parks the fetch and returns null. */
export function handleFetch(core: RaftCore, ticket: Ticket, call: FetchCall): FetchResult | null {
  const isMalformed =
    call.waitMsMax < 0 || call.fetchOffset < 0 || call.lastFetchedEpoch < 0 || call.lastFetchedEpoch > call.epoch
  if (isMalformed) return core.fetchError(ErrorCode.INVALID_REQUEST)
  const response = completeFetch(core, call, true)
  const { role } = core
  const isNews =
    response.error !== ErrorCode.NONE ||
    response.read !== null ||
    response.diverging !== null ||
    response.snapshotId !== null ||
    call.highWatermark < response.highWatermark
  if (isNews || call.waitMsMax === 0 || role.name !== 'leader') return response
  park(core, role, ticket, call)
  return null
}

/** Builds a fetch response. Also records the replica's progress, unless the fetch is invalid or was parked earlier. */
function completeFetch(core: RaftCore, call: FetchCall, isArrival: boolean): FetchResult {
  const error = core.leaderOnly(call.epoch)
  const role = core.role
  if (error !== ErrorCode.NONE || role.name !== 'leader') return core.fetchError(error)
  const { diverging, snapshotId } = validate(core, call.fetchOffset, call.lastFetchedEpoch)
  const isValid = diverging === null && snapshotId === null
  if (isArrival && isValid && call.replica.id >= 0 && call.replica.id !== core.local.id) {
    role.progress.recordFetch(call.replica, call.fetchOffset, core.endOffset, core.now)
    advanceLeader(core, role)
  }
  const hasRecords = isValid && call.fetchOffset < core.endOffset
  return {
    api: 'fetch',
    ...core.hint(ErrorCode.NONE),
    highWatermark: role.progress.highWatermark,
    logStartOffset: core.log.startOffset,
    diverging,
    snapshotId,
    read: hasRecords
      ? { offset: call.fetchOffset, bytesMax: Math.min(call.bytesMax, core.config.fetchBytesMax) }
      : null,
  }
}

/**
 * Checks whether a log that ends at `offset` with `epoch` matches this log up to there. If not, returns where the logs
 * diverge, or the snapshot to fetch instead.
 */
function validate(
  core: RaftCore,
  offset: number,
  epoch: number,
): { readonly diverging: EpochEnd | null; readonly snapshotId: SnapshotId | null } {
  const { earliestSnapshot, latestSnapshot, startOffset } = core.log
  // A follower with an empty log catches up faster from a snapshot, even if our log still starts at offset 0.
  if (offset === 0 && latestSnapshot !== null && latestSnapshot.endOffset > bootstrapSnapshotId.endOffset) {
    return { diverging: null, snapshotId: latestSnapshot }
  }
  if (startOffset === 0 && offset === 0) return { diverging: null, snapshotId: null }
  if (earliestSnapshot !== null) {
    const isBefore = offset < startOffset || epoch < earliestSnapshot.epoch
    if (isBefore || (offset === startOffset && epoch !== earliestSnapshot.epoch)) {
      return { diverging: null, snapshotId: latestSnapshot }
    }
  }
  const end = core.positions.endOffsetForEpoch(epoch)
  return { diverging: end.epoch !== epoch || end.endOffset < offset ? end : null, snapshotId: null }
}

function park(core: RaftCore, leader: LeaderRole, ticket: Ticket, call: FetchCall): void {
  // Limit the waiting fetches per replica, since older ones are usually abandoned. Allow more than one, so that two
  // nodes with the same id do not keep cancelling each other's fetches.
  const own = [...leader.parked.values()].filter(parked => sameReplica(parked.call.replica, call.replica))
  if (call.replica.id >= 0 && own.length >= PARKED_FETCHES_PER_REPLICA_MAX) unpark(core, leader, own[0]!.ticket)
  if (leader.parked.size >= PARKED_FETCHES_MAX) unpark(core, leader, leader.parked.keys().next().value!)
  leader.parked.set(ticket, { ticket, call, deadline: core.now + call.waitMsMax })
}

function unpark(core: RaftCore, leader: LeaderRole, ticket: Ticket): void {
  const parked = leader.parked.get(ticket)
  if (parked === undefined) return
  leader.parked.delete(ticket)
  core.response(ticket, completeFetch(core, parked.call, false))
}

/** Answers the waiting fetches that have new data or have timed out. */
export function serveParked(core: RaftCore): void {
  const role = core.role
  if (role.name !== 'leader') return
  for (const { ticket, call, deadline } of [...role.parked.values()]) {
    const isNews = core.endOffset > call.fetchOffset || role.progress.highWatermark > call.highWatermark
    if (isNews || deadline <= core.now) unpark(core, role, ticket)
  }
}

/** Advances the leader's high watermark to the offset that a majority of voters has reached. */
export function advanceLeader(core: RaftCore, leader: LeaderRole): void {
  if (leader.progress.advance()) core.positions.raiseHighWatermark(leader.progress.highWatermark)
}

export function handleFetchSnapshot(core: RaftCore, call: FetchSnapshotCall): FetchSnapshotResult {
  const { id, position } = call
  const respond = (error: ErrorCode, size = 0, bytesMax = 0): FetchSnapshotResult => ({
    api: 'fetchSnapshot',
    ...core.hint(error),
    id,
    size,
    position,
    bytesMax,
  })

  const error = core.leaderOnly(call.epoch)
  const role = core.role
  if (error !== ErrorCode.NONE || role.name !== 'leader') return respond(error)
  const isBootstrap = call.id.endOffset === 0 && call.id.epoch === 0
  const size = isBootstrap ? null : core.log.snapshotSize(call.id)
  if (size === null) return respond(ErrorCode.SNAPSHOT_NOT_FOUND)
  if (call.position < 0 || call.position >= size) return respond(ErrorCode.POSITION_OUT_OF_RANGE)
  if (call.replica.id >= 0) role.progress.recordContact(call.replica, core.now)
  const bytesMax = Math.min(call.bytesMax, core.config.fetchSnapshotBytesMax, size - position)
  return respond(ErrorCode.NONE, size, Math.max(1, bytesMax))
}

// Follower

/** Builds the follower's next request to the leader: Fetch or FetchSnapshot. */
export function nextFetch(
  core: RaftCore,
  follower: FollowerRole | null,
  isAnonymous = core.isAnonymous,
): FetchCall | FetchSnapshotCall {
  const { config, epoch } = core
  const replica = isAnonymous ? replicaKey(-1) : core.local
  if (follower !== null && follower.snapshot !== null) {
    const { id, position } = follower.snapshot
    return { api: 'fetchSnapshot', replica, epoch, id, position, bytesMax: config.fetchSnapshotBytesMax }
  }
  return {
    api: 'fetch',
    replica,
    epoch,
    fetchOffset: core.endOffset,
    lastFetchedEpoch: core.lastEpoch,
    highWatermark: core.highWatermark,
    waitMsMax: isAnonymous ? 0 : config.fetchWaitMsMax,
    bytesMax: config.fetchBytesMax,
  }
}

/** Processes a fetch response. Returns false if it was unusable, so that the follower backs off. */
export function handleFetchResponse(core: RaftCore, call: FetchCall, response: FetchedResult): boolean {
  const follower = core.role
  if (response.error !== ErrorCode.NONE || follower.name !== 'follower' || response.leaderId !== follower.leaderId)
    return false
  core.correctLeaderEndpoints(follower, response.leaderEndpoints)

  if (follower.snapshot !== null) {
    // A snapshot download is in progress, so this response only shows that the leader is alive. It answers an earlier
    // fetch, sent while the leader was unknown or unresponsive.
    noteSuccess(core, follower)
    return true
  }

  // Ignore the response if the log has changed since the request.
  if (call.fetchOffset !== core.endOffset || call.lastFetchedEpoch !== core.lastEpoch) return false

  if (response.diverging !== null) truncateTo(core, response.diverging)
  else if (response.snapshotId !== null) {
    const id = response.snapshotId
    if (id.epoch < 0 || id.endOffset < 0 || id.endOffset < core.highWatermark) {
      core.warn(`leader ${follower.leaderId} sent an invalid snapshot id ${id.endOffset}-${id.epoch}`)
      return false
    }
    follower.snapshot = { id, position: 0, size: -1 }
  } else {
    // While our disk is stalled, we fetch without a replica id and append only committed records. If the quorum
    // cannot commit without us, our log then stops growing. The disk can catch up, and we can acknowledge again.
    const isCommitted = (batch: FetchedBatch): boolean => batch.lastOffset < response.highWatermark
    const batches = call.replica.id < 0 ? response.batches.filter(isCommitted) : response.batches
    if (!appendFetched(core, follower, { ...response, batches })) return false
    follower.leaderHighWatermark = Math.max(follower.leaderHighWatermark, response.highWatermark)
    if (core.abstention !== null && call.replica.id >= 0) core.abstention.acknowledgedEpoch = core.epoch
    advanceFollower(core)
  }

  noteSuccess(core, follower)
  return true
}

/**
 * Truncates the log to the last offset at which it may match the leader's log. For example, if epoch 2 ends at offset
 * 30 on the leader:
 *
 *   a log with epoch 1 at offsets 0..20 and epoch 2 at 20..35 is truncated to 30
 *   a log with epoch 1 at offsets 0..20 and epoch 3 at 20..35 is truncated to 20
 */
function truncateTo(core: RaftCore, leaderEnd: EpochEnd): void {
  const own = core.positions.endOffsetForEpoch(leaderEnd.epoch)
  const endOffset = own.epoch === leaderEnd.epoch ? Math.min(own.endOffset, leaderEnd.endOffset) : own.endOffset
  requireCommittedKept(endOffset, core.highWatermark)
  core.truncate(endOffset)
}

function appendFetched(core: RaftCore, follower: FollowerRole, response: FetchedResult): boolean {
  let endOffset = core.endOffset
  let lastEpoch = core.lastEpoch
  const taken: FetchedBatch[] = []
  for (const batch of response.batches) {
    // Stop at a batch from a later epoch, because only that epoch's leader may send it.
    if (batch.epoch > core.epoch) break
    if (batch.baseOffset !== endOffset || batch.epoch < lastEpoch || batch.lastOffset < batch.baseOffset) {
      core.warn(
        `leader ${follower.leaderId} sent a batch at offset ${batch.baseOffset}, epoch ${batch.epoch}; expected offset ${endOffset}`,
      )
      return false
    }
    endOffset = batch.lastOffset + 1
    lastEpoch = batch.epoch
    taken.push(batch)
  }
  const [first] = response.batches
  if (first === undefined) return true
  if (taken.length === 0) {
    core.warn(`leader ${follower.leaderId} of epoch ${core.epoch} sent a batch of epoch ${first.epoch}`)
    return false
  }
  core.emit({ type: 'appendFetched', handle: response.handle, batchCount: taken.length, endOffset })
  for (const batch of taken) for (const change of batch.changes) core.history.add(change)
  core.positions.extend(endOffset, lastEpoch)
  return true
}

/**
 * Raises a follower's high watermark to the leader's, but not beyond the follower's synced offset. If the disk is
 * stalled, the limit is the log end offset instead. That is safe: committed records can be fetched again after a crash.
 */
export function advanceFollower(core: RaftCore): void {
  const role = core.role
  if (role.name !== 'follower') return
  const held = core.disk.isStalled ? core.endOffset : core.syncedOffset
  core.positions.raiseHighWatermark(Math.min(role.leaderHighWatermark, held))
  // A leader reports a high watermark only after it has committed a record of its own epoch, and with it all earlier
  // records. A follower that has synced up to that high watermark therefore has every committed record.
  const hasAll = role.leaderHighWatermark > 0 && core.syncedOffset >= role.leaderHighWatermark
  if (hasAll && core.abstention?.acknowledgedEpoch === core.epoch) {
    core.abstention = null
    core.emit({ type: 'caughtUp' })
  }
}

export function handleFetchSnapshotResponse(
  core: RaftCore,
  call: FetchSnapshotCall,
  response: FetchedSnapshotResult,
): boolean {
  const follower = core.role
  if (follower.name !== 'follower' || follower.snapshot === null) return false

  const { snapshot } = follower
  const isOther = snapshot.id.endOffset !== response.id.endOffset || snapshot.id.epoch !== response.id.epoch
  if (response.error === ErrorCode.SNAPSHOT_NOT_FOUND || response.error === ErrorCode.POSITION_OUT_OF_RANGE) {
    // The leader has a newer snapshot. The next fetch will name it.
    follower.snapshot = null
    noteSuccess(core, follower)
    return true
  }
  if (response.error !== ErrorCode.NONE) return false

  const isWrong = isOther || response.position !== snapshot.position || call.position !== snapshot.position
  const isOversized =
    response.byteCount === 0 ||
    response.position + response.byteCount > response.size ||
    (snapshot.size !== -1 && snapshot.size !== response.size)
  if (isWrong || isOversized) {
    core.warn(
      `leader ${follower.leaderId} sent an invalid part of snapshot ${snapshot.id.endOffset} at position ${snapshot.position}`,
    )
    follower.snapshot = null
    return false
  }

  core.emit({ type: 'writeSnapshot', id: snapshot.id, position: snapshot.position, handle: response.handle })
  snapshot.position += response.byteCount
  snapshot.size = response.size
  if (snapshot.position === snapshot.size) core.emit({ type: 'installSnapshot', id: snapshot.id })
  noteSuccess(core, follower)
  return true
}

/** Ends the fetching of a snapshot, after it was installed or rejected. */
export function endSnapshot(core: RaftCore, id: SnapshotId): void {
  const role = core.role
  if (role.name === 'follower' && role.snapshot !== null && role.snapshot.id.endOffset === id.endOffset) {
    role.snapshot = null
  }
}

function noteSuccess(core: RaftCore, follower: FollowerRole): void {
  follower.hasFetched = true
  follower.fetchDeadline = core.now + core.config.fetchTimeoutMs
}
