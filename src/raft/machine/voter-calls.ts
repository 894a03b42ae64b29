/** Changes of the voter set and of kraft.version (KIP-853). Only one change runs at a time. */
import { strict as assert } from 'node:assert'
import { ErrorCode } from '#protocol/errors.js'
import {
  describeReplica,
  findVoter,
  hasDirectory,
  isVoter,
  kraftVersions,
  needsUpdate,
  type RaftEndpoint,
  type Voter,
  type VoterSet,
  withoutVoter,
  withUpdatedVoter,
  withVoter,
} from '../../metadata/voters.js'
import type { Ticket } from '../../runtime/machine.js'
import type { RaftCore } from './core.js'
import type {
  AddVoterCall,
  ApiVersionsResult,
  ChangeVoterResult,
  RemoveVoterCall,
  UpdateVoterCall,
  UpdateVoterResult,
  UpgradeKRaftVersionCall,
} from './raft-calls.js'
import type { LeaderRole, PendingChange } from './roles.js'

type Refusal = { readonly error: ErrorCode; readonly message: string }

/** Returns why the voters cannot be changed now; null if they can. */
function refusal(core: RaftCore, leader: LeaderRole, verb: 'adding' | 'removing' | 'updating'): Refusal | null {
  const timedOut = (message: string): Refusal => ({ error: ErrorCode.REQUEST_TIMED_OUT, message })
  if (leader.pending !== null) {
    return timedOut('Request timed out waiting for leader to handle previous voter change request')
  }
  const highWatermark = leader.progress.highWatermark
  if (highWatermark === -1) {
    return timedOut('Request timed out waiting for leader to establish HWM and fence previous voter changes')
  }
  const { kraftVersion, votersOffset } = core.history
  if (kraftVersion < 1) {
    const message = `Cluster doesn't support ${verb} voter because the kraft.version feature is ${kraftVersion}`
    return { error: ErrorCode.UNSUPPORTED_VERSION, message }
  }
  if (votersOffset === null || votersOffset >= highWatermark) {
    return timedOut(
      `Request timed out waiting for voters to commit the latest voter change at ${votersOffset} with HWM ${highWatermark}`,
    )
  }
  return null
}

function responder(api: ChangeVoterResult['api']) {
  return (error: ErrorCode, message: string | null = null): ChangeVoterResult => ({ api, error, message })
}

function listVoters(voters: VoterSet): string {
  return `[${voters.map(voter => describeReplica(voter.key)).join(', ')}]`
}

/** Formats endpoints as in Kafka's messages. */
function listEndpoints(endpoints: readonly RaftEndpoint[]): string {
  const all = endpoints.map(({ name, host, port }) => `ListenerName(${name})=${host}/<unresolved>:${port}`)
  return `Endpoints(endpoints={${all.join(', ')}})`
}

/** Starts adding a voter. Returns an error response, or null if the response is deferred until the change ends. */
export function handleAddVoter(core: RaftCore, ticket: Ticket, call: AddVoterCall): ChangeVoterResult | null {
  const respond = responder('addVoter')

  const error = core.leaderOnly(core.epoch)
  const leader = core.role
  if (error !== ErrorCode.NONE || leader.name !== 'leader') return respond(error, null)
  if (call.voter.id < 0 || !hasDirectory(call.voter)) {
    return respond(ErrorCode.INVALID_REQUEST, "Add voter request didn't include a valid voter")
  }
  const address = core.addressOf(call.endpoints)
  if (address === null) {
    const message =
      `Add voter request didn't include the endpoint (${listEndpoints(call.endpoints)}) for the default listener ` +
      `ListenerName(${core.config.listenerName})`
    return respond(ErrorCode.INVALID_REQUEST, message)
  }
  const refused = refusal(core, leader, 'adding')
  if (refused !== null) return respond(refused.error, refused.message)
  const { voters } = core.history
  if (findVoter(voters, call.voter.id) !== undefined) {
    const message = `The voter id for ${describeReplica(call.voter)} is already part of the set of voters ${listVoters(voters)}.`
    return respond(ErrorCode.DUPLICATE_VOTER, message)
  }
  if (!core.call(call.voter.id, address, { api: 'apiVersions', voter: call.voter })) {
    const message = `New voter ${describeReplica(call.voter)} is not ready to receive requests`
    return respond(ErrorCode.REQUEST_TIMED_OUT, message)
  }
  leader.pending = {
    kind: 'addVoter',
    ticket,
    deadline: core.now + core.config.requestTimeoutMs,
    adding: { key: call.voter, endpoints: call.endpoints, ack: call.ackWhenCommitted },
    offset: -1,
  }
  return null
}

/** Continues AddRaftVoter with the new voter's ApiVersions response. `response` is null if that request failed. */
export function handleNewVoterVersions(core: RaftCore, from: number, response: ApiVersionsResult | null): boolean {
  const leader = core.role
  if (leader.name !== 'leader' || leader.pending === null) return true
  const { pending } = leader
  const { adding, ticket } = pending
  if (adding === null || adding.key.id !== from) return true
  const abort = (error: ErrorCode, message: string): boolean => {
    leader.pending = null
    core.response(ticket, { api: 'addVoter', error, message })
    return error !== ErrorCode.REQUEST_TIMED_OUT
  }

  if (response === null || response.error !== ErrorCode.NONE) {
    const message = 'Aborted add voter operation for since API_VERSIONS returned an error'
    return abort(ErrorCode.REQUEST_TIMED_OUT, message)
  }
  const range = response.kraftVersions ?? { min: 0, max: 0 }
  const { kraftVersion } = core.history
  const who = describeReplica(adding.key)
  if (range.min > kraftVersion || range.max < kraftVersion) {
    const message =
      `Aborted add voter operation for ${who} since the kraft.version range (min: ${range.min}, max: ${range.max}) ` +
      `doesn't support the finalized version ${kraftVersion}`
    return abort(ErrorCode.INVALID_REQUEST, message)
  }
  if (!leader.progress.isCaughtUp(adding.key, core.now)) {
    return abort(ErrorCode.REQUEST_TIMED_OUT, `Aborted add voter operation for ${who} since it is lagging behind`)
  }
  if (response.addressProblem !== undefined) {
    const message = `Aborted add voter operation for ${who} since its address is wrong: ${response.addressProblem}`
    return abort(ErrorCode.REQUEST_TIMED_OUT, message)
  }
  const voter: Voter = {
    key: adding.key,
    endpoints: adding.endpoints,
    minKRaftVersion: range.min,
    maxKRaftVersion: range.max,
  }
  const voters = withVoter(core.history.voters, voter)
  assert(voters !== null)
  const offset = core.appendControl([{ type: 'voters', voters }])
  if (adding.ack) {
    leader.pending = { ...pending, adding: null, offset }
  } else {
    leader.pending = null
    core.response(ticket, { api: 'addVoter', error: ErrorCode.NONE, message: null })
  }
  return true
}

/** Starts removing a voter. Returns an error response, or null if the response is deferred until the commit. */
export function handleRemoveVoter(core: RaftCore, ticket: Ticket, call: RemoveVoterCall): ChangeVoterResult | null {
  const respond = responder('removeVoter')

  const error = core.leaderOnly(core.epoch)
  const leader = core.role
  if (error !== ErrorCode.NONE || leader.name !== 'leader') return respond(error, null)
  if (call.voter.id < 0 || !hasDirectory(call.voter)) {
    return respond(ErrorCode.INVALID_REQUEST, "Remove voter request didn't include a valid voter")
  }
  const refused = refusal(core, leader, 'removing')
  if (refused !== null) return respond(refused.error, refused.message)
  const { voters } = core.history
  const left = withoutVoter(voters, call.voter)
  if (left === null) {
    const message = `Cannot remove voter ${describeReplica(call.voter)} from the set of voters ${listVoters(voters)}`
    return respond(ErrorCode.VOTER_NOT_FOUND, message)
  }
  const offset = core.appendControl([{ type: 'voters', voters: left }])
  const deadline = core.now + core.config.requestTimeoutMs
  leader.pending = { kind: 'removeVoter', ticket, deadline, adding: null, offset }
  return null
}

/** Updates a voter's entry. The driver has already verified a new address: see address-checks.ts. */
export function handleUpdateVoter(core: RaftCore, call: UpdateVoterCall): UpdateVoterResult {
  const respond = (error: ErrorCode): UpdateVoterResult => ({ api: 'updateVoter', ...core.hint(error) })

  const error = core.leaderOnly(call.epoch)
  const leader = core.role
  if (error !== ErrorCode.NONE || leader.name !== 'leader') return respond(error)
  const { minKRaftVersion: min, maxKRaftVersion: max } = call
  const isMalformed = call.voter.id < 0 || !hasDirectory(call.voter) || min < 0 || max < min
  if (isMalformed || core.addressOf(call.endpoints) === null) return respond(ErrorCode.INVALID_REQUEST)
  const { voters, kraftVersion } = core.history
  if (kraftVersion < 1) {
    // kraft.version 0 has no log record for a voter update, so keep the update in memory until the upgrade.
    if (leader.pending !== null || leader.progress.highWatermark === -1) return respond(ErrorCode.REQUEST_TIMED_OUT)
    if (!isVoter(voters, call.voter)) return respond(ErrorCode.VOTER_NOT_FOUND)
    leader.reported.set(call.voter.id, call)
    return respond(ErrorCode.NONE)
  }
  const refused = refusal(core, leader, 'updating')
  if (refused !== null) return respond(refused.error)
  if (min > kraftVersion || max < kraftVersion) return respond(ErrorCode.INVALID_REQUEST)
  const updated = withUpdatedVoter(voters, asVoter(call))
  if (updated === null) return respond(ErrorCode.VOTER_NOT_FOUND)
  core.appendControl([{ type: 'voters', voters: updated }])
  return respond(ErrorCode.NONE)
}

function asVoter(call: UpdateVoterCall): Voter {
  const { voter: key, endpoints, minKRaftVersion, maxKRaftVersion } = call
  return { key, endpoints, minKRaftVersion, maxKRaftVersion }
}

/** Upgrades from static voters (0) to voters stored in the log (1). There is no downgrade. */
export function handleUpgradeKRaftVersion(core: RaftCore, call: UpgradeKRaftVersionCall): ChangeVoterResult {
  const respond = responder('upgradeKRaftVersion')

  const error = core.leaderOnly(call.epoch)
  const leader = core.role
  if (error !== ErrorCode.NONE || leader.name !== 'leader') return respond(error)
  const { kraftVersion, voters } = core.history
  if (call.kraftVersion === kraftVersion) return respond(ErrorCode.NONE)
  if (call.kraftVersion < kraftVersion || call.kraftVersion > kraftVersions.max) {
    const message =
      call.kraftVersion < kraftVersion
        ? `Invalid update version ${call.kraftVersion} for feature kraft.version. Can't downgrade the version of this feature.`
        : `Invalid update version ${call.kraftVersion} for feature kraft.version. Local controller ${core.config.nodeId} only supports versions ${kraftVersions.min}-${kraftVersions.max}`
    return respond(ErrorCode.INVALID_UPDATE_VERSION, message)
  }
  if (leader.progress.highWatermark === -1) {
    return respond(ErrorCode.REQUEST_TIMED_OUT, 'The leader has not committed anything in its epoch yet')
  }
  const known: Voter[] = []
  for (const voter of voters) {
    const report = leader.reported.get(voter.key.id)
    if (report !== undefined) known.push(asVoter(report))
    else if (voter.key.id === core.config.nodeId) known.push(core.storableLocalVoter)
  }
  const unable = known.filter(voter => voter.maxKRaftVersion < call.kraftVersion)
  if (known.length < voters.length || unable.length > 0) {
    const message =
      known.length < voters.length
        ? `Unable to upgrade kraft.version to ${call.kraftVersion}: not all voters have reported their directory ids yet`
        : `Unable to upgrade kraft.version to ${call.kraftVersion}: not supported by ${listVoters(unable)}`
    return respond(ErrorCode.INVALID_UPDATE_VERSION, message)
  }
  if (!call.validateOnly) {
    core.appendControl([
      { type: 'kraftVersion', kraftVersion: call.kraftVersion },
      { type: 'voters', voters: known },
    ])
  }
  return respond(ErrorCode.NONE)
}

/**
 * Completes a pending voter change that is committed or has timed out. Returns whether the leader must resign because
 * it was removed.
 */
export function settleChange(core: RaftCore, leader: LeaderRole): boolean {
  const { pending } = leader
  if (pending !== null) {
    const isCommitted = pending.offset !== -1 && leader.progress.highWatermark > pending.offset
    if (isCommitted) end(core, leader, pending, ErrorCode.NONE)
    else if (pending.deadline <= core.now) end(core, leader, pending, ErrorCode.REQUEST_TIMED_OUT)
  }
  const { votersOffset, voters } = core.history
  const isSetCommitted = votersOffset !== null && leader.progress.highWatermark > votersOffset
  return isSetCommitted && !isVoter(voters, core.local)
}

function end(core: RaftCore, leader: LeaderRole, pending: PendingChange, error: ErrorCode): void {
  leader.pending = null
  core.response(pending.ticket, { api: pending.kind, error, message: null })
}

/** Returns the request with which this node adds, removes or updates its own voter entry; null if none is due. */
export function ownVoterCall(
  core: RaftCore,
  leaderKnows: boolean,
): AddVoterCall | RemoveVoterCall | UpdateVoterCall | null {
  const { config, history, local, epoch } = core
  const { voters, kraftVersion } = history
  if (core.isVoter) {
    const mustUpdate = kraftVersion > 0 ? needsUpdate(voters, core.localVoter) : !leaderKnows
    if (!mustUpdate) return null
    const { endpoints, minKRaftVersion, maxKRaftVersion } = core.localVoter
    return { api: 'updateVoter', epoch, voter: local, endpoints, minKRaftVersion, maxKRaftVersion }
  }
  if (!config.isController || !config.autoJoin || kraftVersion < 1) return null
  // The voter set has this node id with another directory: the disk was replaced. Remove the old entry first.
  const old = findVoter(voters, local.id)
  if (old !== undefined) return { api: 'removeVoter', voter: old.key }
  const { requestTimeoutMs: timeoutMs, localEndpoints: endpoints } = config
  return { api: 'addVoter', voter: local, endpoints, ackWhenCommitted: false, timeoutMs }
}
