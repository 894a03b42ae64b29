import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { BrokerRegistrationRequest, BrokerRegistrationResponse } from '#protocol/messages/broker-registration.js'
import { isReservedDirectoryId } from '../../metadata/directory-id.js'
import { brokerRecord } from '../../metadata/image-to-records.js'
import { METADATA_VERSION, metadataAllows } from '../../metadata/metadata-version.js'
import { supportsCopies } from '../../metadata/registration/copy-feature.js'
import { KILLED_FEATURE, sharePageCache, wasKilled } from '../../metadata/registration/recovery-features.js'
import { findRebootEpoch, wasRebooted, withRebootEpoch } from '../../metadata/registration/sync-features.js'
import { withEarlierDirectories } from '../../metadata/registration/wipe-features.js'
import type { Command, CommandResult, ControllerContext } from '../command.js'
import { acceptSyncClaim, coveredBy } from '../recovery/reboot.js'
import { findEarlierDirectories } from '../recovery/wipe.js'
import { olderBrokerProblem } from '../topics/copy-guard.js'
import { brokerStopped, unregisterRecords } from './broker-changes.js'

/**
 * Registers a broker as fenced; a heartbeat unfences it. A restarted broker is first removed from its ISRs, and its new
 * epoch is the offset of this command's first record. If the same process registers again to update its data, it keeps
 * its epoch and state. The session starts with the first heartbeat. Until then, another process can take the id.
 *
 * `isThisProcess` means that the broker runs in the controller's process. No other process can then have its id, so any
 * unexpired session belongs to a dead process. The new session never expires.
 */
export function registerBroker(
  request: BrokerRegistrationRequest,
  isThisProcess: boolean,
): Command<BrokerRegistrationResponse> {
  return context => {
    const { image, sessions, now } = context
    const { brokerId, incarnationId } = request
    check(context, request, isThisProcess)
    const problem = supportsCopies(request) ? null : olderBrokerProblem(image, brokerId)
    if (problem !== null) return refuseVersion(context, request, problem)

    const existing = image.cluster.broker(brokerId)
    const isSameProcess = existing?.incarnationId === incarnationId
    // "Killed" means that the previous process died but the machine kept running, so no write was lost. It requires
    // that there is no clean shutdown marker at all: one with an outdated epoch means that the disk was restored from a
    // copy.
    const isKilled = isSameProcess
      ? wasKilled(existing)
      : request.previousBrokerEpoch === -1 && sharePageCache(existing, request)
    const hasAllWrites = isKilled || existing?.epoch === request.previousBrokerEpoch
    const claim = isSameProcess || hasAllWrites ? null : acceptSyncClaim(existing, request)
    const rebootEpoch = isSameProcess
      ? findRebootEpoch(existing)
      : (claim?.brokerEpoch ?? (hasAllWrites && wasRebooted(existing) ? -1 : null))

    const isComplete = hasAllWrites ? () => true : coveredBy(image, claim)
    const cleanup = isSameProcess ? [] : brokerStopped(context, request, isComplete)
    const epoch = isSameProcess ? existing.epoch : context.nextOffset
    const features = withRebootEpoch(
      withEarlierDirectories(request, findEarlierDirectories(image, request)),
      rebootEpoch,
    )
    const record = brokerRecord(
      {
        id: brokerId,
        epoch,
        incarnationId,
        endpoints: request.listeners,
        features: isKilled ? [...features, KILLED_FEATURE] : features,
        rack: request.rack,
        fenced: isSameProcess ? existing.fenced : true,
        inControlledShutdown: isSameProcess && existing.inControlledShutdown,
        isMigratingZkBroker: false,
        directories: request.logDirs,
        cordonedDirectories: isSameProcess ? existing.cordonedDirectories : null,
      },
      image.features.metadataVersion,
    )

    const before = sessions.get(brokerId)
    sessions.begin({
      id: brokerId,
      epoch,
      lastContact: isThisProcess
        ? Number.POSITIVE_INFINITY
        : isSameProcess
          ? (before?.lastContact ?? now)
          : Number.NEGATIVE_INFINITY,
      metadataOffset: isSameProcess ? (before?.metadataOffset ?? -1) : -1,
      registrationOffset: context.nextOffset + cleanup.length,
      shutdownOffset: isSameProcess ? (before?.shutdownOffset ?? -1) : -1,
    })

    return {
      records: [...cleanup, record],
      response: { throttleTimeMs: 0, errorCode: ErrorCode.NONE, brokerEpoch: epoch },
    }
  }
}

/** Refuses a broker. The response has no field for the reason, so the controller logs it, once for each process. */
function refuseVersion(
  { sessions }: ControllerContext,
  { incarnationId }: BrokerRegistrationRequest,
  message: string,
): CommandResult<BrokerRegistrationResponse> {
  return {
    records: [],
    response: { throttleTimeMs: 0, errorCode: ErrorCode.UNSUPPORTED_VERSION, brokerEpoch: -1 },
    notes: sessions.noteRefusal(incarnationId) ? [{ level: 'warn', message }] : [],
  }
}

function check(context: ControllerContext, request: BrokerRegistrationRequest, isThisProcess: boolean): void {
  const { identity, image, sessions, config, now } = context
  if (request.clusterId !== identity.clusterId) {
    throw new ApiError(
      ErrorCode.INCONSISTENT_CLUSTER_ID,
      `Expected cluster ID ${identity.clusterId}, but got cluster ID ${request.clusterId}`,
    )
  }

  // Reject negative ids, because the protocol uses them to mean "no broker".
  if (request.brokerId < 0) throw new ApiError(ErrorCode.INVALID_REQUEST, `Invalid broker ID ${request.brokerId}`)

  const existing = image.cluster.broker(request.brokerId)
  if (
    existing !== undefined &&
    existing.incarnationId !== request.incarnationId &&
    !isThisProcess &&
    sessions.isValid(request.brokerId, now, config.get('broker.session.timeout.ms'))
  ) {
    throw new ApiError(
      ErrorCode.DUPLICATE_BROKER_REGISTRATION,
      'Another broker is registered with that broker id. If the broker was recently restarted this should ' +
        "self-resolve once the heartbeat manager expires the broker's session.",
    )
  }

  if (request.isMigratingZkBroker) {
    throw new ApiError(ErrorCode.BROKER_ID_NOT_REGISTERED, 'Controller does not support registering ZK brokers.')
  }
  checkDirectories(context, request)
  checkFeatures(context, request)
}

function checkDirectories({ image }: ControllerContext, { brokerId, logDirs }: BrokerRegistrationRequest): void {
  if (!metadataAllows(image.features.metadataVersion, 'directoryAssignment')) return
  const refuse = (message: string): never => {
    throw new ApiError(ErrorCode.INVALID_REGISTRATION, message)
  }
  if (logDirs.length === 0) refuse('No directories specified in request')
  if (logDirs.some(isReservedDirectoryId)) refuse('Reserved directory ID in request')
  const directories = new Set(logDirs)
  if (directories.size !== logDirs.length) refuse('Duplicate directory ID in request')
  for (const other of image.cluster.brokers.values()) {
    if (other.id === brokerId) continue
    const taken = other.directories.find(directory => directories.has(directory))
    if (taken !== undefined) refuse(`Broker ${other.id} is already registered with directory ${taken}`)
  }
}

/** Checks that the broker supports every finalized level. A feature that it does not list has level 0. */
function checkFeatures({ image }: ControllerContext, { features }: BrokerRegistrationRequest): void {
  const finalized = new Map([[METADATA_VERSION, image.features.metadataVersion], ...image.features.levels])
  for (const [name, level] of finalized) {
    const range = features.find(feature => feature.name === name)
    if (range === undefined && name === METADATA_VERSION) {
      throw new ApiError(ErrorCode.INVALID_REGISTRATION, `Request features do not contain '${METADATA_VERSION}'`)
    }
    const min = range?.minSupportedVersion ?? 0
    const max = range?.maxSupportedVersion ?? 0
    if (level >= min && level <= max) continue
    throw new ApiError(
      ErrorCode.UNSUPPORTED_VERSION,
      `Unable to register because the broker does not support finalized version ${level} of ${name}. The broker ` +
        `wants a version between ${min} and ${max}, inclusive.`,
    )
  }
}

/** Unregisters a broker and removes it from all ISRs. */
export function unregisterBroker(brokerId: number): Command<void> {
  return context => {
    const existing = context.image.cluster.broker(brokerId)
    if (existing === undefined) {
      throw new ApiError(ErrorCode.BROKER_ID_NOT_REGISTERED, `Broker ID ${brokerId} is not currently registered`)
    }
    context.sessions.end(brokerId)
    return { records: unregisterRecords(context, brokerId, existing.epoch), response: undefined }
  }
}

/** Throws STALE_BROKER_EPOCH if the broker is not registered with this epoch. */
export function checkBrokerEpoch({ image }: ControllerContext, brokerId: number, brokerEpoch: number): void {
  const broker = image.cluster.broker(brokerId)
  if (broker === undefined) {
    throw new ApiError(ErrorCode.STALE_BROKER_EPOCH, `No broker registration found for broker id ${brokerId}`)
  }
  if (broker.epoch !== brokerEpoch) {
    throw new ApiError(
      ErrorCode.STALE_BROKER_EPOCH,
      `Expected broker epoch ${broker.epoch}, but got broker epoch ${brokerEpoch}`,
    )
  }
}
