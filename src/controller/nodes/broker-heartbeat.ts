import { ErrorCode } from '#protocol/errors.js'
import type { BrokerHeartbeatRequest, BrokerHeartbeatResponse } from '#protocol/messages/broker-heartbeat.js'
import { BROKER_HEALTH_TAG, HAND_OVER_TAG } from '#protocol/ottla/broker-health-tag.js'
import { LOG_ENDS_TAG } from '#protocol/ottla/log-ends-tag.js'
import { PLANNED_MOVES_TAG, READY_MOVES_TAG } from '#protocol/ottla/planned-moves-tag.js'
import { joinTags, type Tagged } from '#protocol/ottla/private-tag.js'
import { sortedUuids } from '../../metadata/directory-id.js'
import type { BrokerRegistration } from '../../metadata/image.js'
import { metadataAllows } from '../../metadata/metadata-version.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { reportsLogEnds } from '../../metadata/registration/recovery-features.js'
import type { Command, ControllerContext } from '../command.js'
import { forgetReboot } from '../recovery/reboot.js'
import { distrustDamaged, electByLogEnds } from '../recovery/reported-logs.js'
import {
  enterControlledShutdown,
  fenceBroker,
  hasLeaderships,
  leaderAndIsrChanges,
  registrationChange,
  unfenceBroker,
} from './broker-changes.js'
import type { BrokerSession } from './broker-sessions.js'
import { checkBrokerEpoch } from './register-broker.js'

/**
 * The states of a broker. A heartbeat causes these transitions, among others:
 *
 *   FENCED               --wants to unfence, has replayed its registration-->  UNFENCED
 *   UNFENCED             --wants to be fenced------------------------------->  FENCED
 *   UNFENCED             --wants to stop, leads partitions------------------>  CONTROLLED_SHUTDOWN
 *   UNFENCED             --wants to stop, leads nothing--------------------->  SHUTDOWN_NOW
 *   CONTROLLED_SHUTDOWN  --leads nothing, all others have replayed that----->  SHUTDOWN_NOW
 */
export type BrokerState = 'FENCED' | 'UNFENCED' | 'CONTROLLED_SHUTDOWN' | 'SHUTDOWN_NOW'

/**
 * Renews a broker's session, and moves the broker to its requested state if possible. The session ends as soon as the
 * controlled shutdown completes, so a restarted broker can register at once. Kafka waits for the session timeout
 * instead. `isThisProcess` means that the broker runs in the controller's process.
 */
export function processHeartbeat(
  request: BrokerHeartbeatRequest,
  isThisProcess = false,
): Command<BrokerHeartbeatResponse> {
  return context => {
    const { brokerId, brokerEpoch, currentMetadataOffset } = request
    checkBrokerEpoch(context, brokerId, brokerEpoch)
    const broker = context.image.cluster.broker(brokerId)!
    const { ends, damaged } = LOG_ENDS_TAG.read(request) ?? { ends: [], damaged: [] }
    // A fenced broker may not know that it has lost its partitions, and then it blames its former followers.
    if (!broker.fenced) context.health.hear(context, brokerId, BROKER_HEALTH_TAG.read(request))

    const moves = exchangeMoves(context, request)

    const session = ensureSession(context, broker)
    const state = stateOf(broker, session)
    const next = nextState(context, broker, request, session, state)

    const staysFenced = broker.fenced && next !== 'UNFENCED'
    if (broker.fenced && !staysFenced && reportsLogEnds(broker))
      context.reports.awaitBroker(brokerId, broker.epoch, context.now)
    const transition = staysFenced
      ? distrustDamaged(context, brokerId, damaged)
      : transitionRecords(context, broker, state, next)
    // If `transition` has records, failed directories need no ISR changes. Either the broker is fenced or stopping, and
    // so has left its ISRs, or it is being unfenced, which `nextState` postpones after a directory failure.
    const changes = [...transition, ...directoryRecords(context, broker, request, transition.length > 0)]

    // Elect leaders only if this heartbeat changes nothing else, because the image does not show those changes yet. A
    // skipped election can run at a later heartbeat, which repeats the broker's report.
    const elections = changes.length === 0 && ends.length > 0 ? electByLogEnds(context, broker, ends) : null
    const changed = elections?.records ?? changes
    const records = changed.length === 0 && next === 'UNFENCED' ? forgetReboot(context.image, broker) : changed

    if (next === 'SHUTDOWN_NOW') session.lastContact = Number.NEGATIVE_INFINITY
    else if (isThisProcess) session.lastContact = Number.POSITIVE_INFINITY
    else if (session.lastContact !== Number.POSITIVE_INFINITY) session.lastContact = context.now
    session.metadataOffset = currentMetadataOffset
    if (next === 'FENCED' || next === 'SHUTDOWN_NOW') session.shutdownOffset = -1
    else if (next === 'CONTROLLED_SHUTDOWN' && session.shutdownOffset < 0) {
      session.shutdownOffset = context.nextOffset + records.length - 1
    }

    return {
      ...elections,
      records,
      response: {
        throttleTimeMs: 0,
        errorCode: ErrorCode.NONE,
        isCaughtUp: currentMetadataOffset >= session.registrationOffset,
        isFenced: next === 'FENCED' || next === 'SHUTDOWN_NOW',
        shouldShutDown: next === 'SHUTDOWN_NOW',
        ...joinTags(
          BROKER_HEALTH_TAG.isIn(request) ? HAND_OVER_TAG.write(context.health.asksForHandOver(context, brokerId)) : {},
          moves,
        ),
      },
    }
  }
}

function exchangeMoves({ moves, image, now }: ControllerContext, request: BrokerHeartbeatRequest): Tagged {
  const ready = READY_MOVES_TAG.read(request)
  if (ready === null) return {}
  return PLANNED_MOVES_TAG.write({
    moves: moves.hear(request.brokerId, ready.moves, now),
    metadataOffset: image.offset,
  })
}

function ensureSession({ sessions, image, now }: ControllerContext, broker: BrokerRegistration): BrokerSession {
  const session = sessions.get(broker.id)
  if (session !== undefined && session.epoch === broker.epoch) return session
  sessions.begin({
    id: broker.id,
    epoch: broker.epoch,
    lastContact: now,
    metadataOffset: -1,
    registrationOffset: image.offset,
    shutdownOffset: -1,
  })
  return sessions.get(broker.id)!
}

function stateOf(broker: BrokerRegistration, session: BrokerSession): BrokerState {
  if (broker.fenced) return 'FENCED'
  return session.shutdownOffset >= 0 ? 'CONTROLLED_SHUTDOWN' : 'UNFENCED'
}

function nextState(
  context: ControllerContext,
  broker: BrokerRegistration,
  request: BrokerHeartbeatRequest,
  session: BrokerSession,
  state: BrokerState,
): BrokerState {
  const { brokerId, wantFence, wantShutDown, currentMetadataOffset } = request
  switch (state) {
    case 'FENCED':
      if (wantShutDown) return 'SHUTDOWN_NOW'
      if (wantFence || currentMetadataOffset < session.registrationOffset) return 'FENCED'
      // Keep the broker fenced for one more heartbeat, so that its failed directories are recorded before it can lead.
      return newlyFailed(context, broker, request).size > 0 ? 'FENCED' : 'UNFENCED'
    case 'UNFENCED':
      if (wantFence) return wantShutDown ? 'SHUTDOWN_NOW' : 'FENCED'
      if (!wantShutDown) return 'UNFENCED'
      return hasLeaderships(context, brokerId) ? 'CONTROLLED_SHUTDOWN' : 'SHUTDOWN_NOW'
    default: {
      if (hasLeaderships(context, brokerId)) return 'CONTROLLED_SHUTDOWN'
      const othersAt = context.sessions.lowestActiveOffset(context.image)
      return session.shutdownOffset <= othersAt ? 'SHUTDOWN_NOW' : 'CONTROLLED_SHUTDOWN'
    }
  }
}

function transitionRecords(
  context: ControllerContext,
  broker: BrokerRegistration,
  state: BrokerState,
  next: BrokerState,
): readonly MetadataRecord[] {
  if (state === next) return []
  switch (next) {
    case 'UNFENCED':
      return unfenceBroker(context, broker.id, broker.epoch)
    case 'CONTROLLED_SHUTDOWN':
      return enterControlledShutdown(context, broker.id, broker.epoch)
    default:
      return fenceBroker(context, broker.id, broker.epoch)
  }
}

/** Removes replicas in failed directories from their ISRs, and stores which directories are cordoned (KIP-1066). */
function directoryRecords(
  context: ControllerContext,
  broker: BrokerRegistration,
  request: BrokerHeartbeatRequest,
  isOutOfIsrs: boolean,
): readonly MetadataRecord[] {
  const { metadataVersion } = context.image.features
  const records: MetadataRecord[] = []
  const ids = { brokerId: broker.id, brokerEpoch: broker.epoch }

  const failed = newlyFailed(context, broker, request)
  if (failed.size > 0) {
    const isLost = (directory: string | undefined): boolean => directory !== undefined && failed.has(directory)
    const changes = leaderAndIsrChanges(context, { removed: broker.id }, partition => {
      if (isOutOfIsrs || !partition.isr.includes(broker.id)) return false
      return isLost(partition.directories[partition.replicas.indexOf(broker.id)])
    })
    // Push the records one by one, because a spread call is limited to about 100,000 arguments.
    for (const change of changes) records.push(change)
    const logDirs = broker.directories.filter(directory => !failed.has(directory))
    records.push(registrationChange(2, { ...ids, logDirs }))
  }

  const { cordonedLogDirs } = request
  if (metadataAllows(metadataVersion, 'cordonedDirectories') && cordonedLogDirs !== null) {
    const cordoned = sortedUuids(cordonedLogDirs)
    if (cordoned.join() !== (broker.cordonedDirectories ?? []).join()) {
      records.push(registrationChange(3, { ...ids, cordonedLogDirs: cordoned }))
    }
  }

  return records
}

/** Registered directories that the heartbeat reports as offline for the first time. */
function newlyFailed(
  { image }: ControllerContext,
  broker: BrokerRegistration,
  { offlineLogDirs }: BrokerHeartbeatRequest,
): ReadonlySet<string> {
  if (offlineLogDirs.length === 0 || !metadataAllows(image.features.metadataVersion, 'directoryAssignment')) {
    return new Set()
  }
  const offline = new Set(offlineLogDirs)
  return new Set(broker.directories.filter(directory => offline.has(directory)))
}
