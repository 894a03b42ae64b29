import { ApiError, ErrorCode } from '#protocol/errors.js'
import { encodeResponse } from '#protocol/frame.js'
import type { ShareAcknowledgeRequest, ShareAcknowledgeResponse } from '#protocol/messages/share-acknowledge.js'
import { ShareFetch, type ShareFetchRequest, type ShareFetchResponse } from '#protocol/messages/share-fetch.js'
import type { BrokerConfig } from '../config/broker-config.js'
import { ClusterView } from '../coordinator/group/cluster-view.js'
import type { ShareKey, ShareStateClient } from '../coordinator/share/share-state.js'
import type { StateBudget } from '../coordinator/state-budget.js'
import type { MetadataImage } from '../metadata/image.js'
import type { ReplicaManager } from '../replication/replica-manager.js'
import type { Channel, RawRequest, Response } from '../request/raw-handler.js'
import type { BufferPool } from '../runtime/buffer-pool.js'
import type { MemoryBudget } from '../runtime/memory-budget.js'
import { OnceLog } from '../runtime/once-log.js'
import { ParkingPlace } from '../runtime/parked.js'
import type { Clock, Logger, Millis } from '../runtime/ports.js'
import type { Permissions } from '../security/acl/authorizer.js'
import { type AcknowledgedPartition, acknowledgeAll, type Requester } from './acknowledgements.js'
import type { DeadLetters } from './dead-letter/dead-letters.js'
import { type DeliveryConfig, deliveryConfigOf } from './share-config.js'
import { AcquireMode, type FetchedPartition, ShareFetchOperation } from './share-fetch.js'
import { SharePartitions } from './share-partitions.js'
import { ShareResponseBuilder } from './share-response.js'
import { CLOSE_EPOCH, OPEN_EPOCH, type ShareSession, ShareSessions } from './share-sessions.js'

const MEMBER_ID_LENGTH_MAX = 36
/** Memory estimates for an active fetch: per request byte, and per partition in the session. */
const DECODED_BYTES_PER_BYTE = 8
const PARTITION_BYTES = 150

export interface ShareLeaderOptions {
  readonly replicas: Pick<ReplicaManager, 'topics' | 'leaderHint' | 'parking' | 'fetchHandler'>
  readonly state: Pick<ShareStateClient, 'read' | 'write'>
  readonly deadLetters: DeadLetters
  readonly config: () => BrokerConfig
  readonly image: () => MetadataImage
  readonly clock: Clock
  /** The clock for the expiry of record locks. Tests can advance it. */
  readonly dataClock: Clock
  readonly logger: Logger
  readonly pool: BufferPool
  readonly budget: MemoryBudget
  readonly stateBudget: StateBudget
}

/**
 * What the leaders of partitions do for share groups: ShareFetch and ShareAcknowledge.
 *
 *   request -> ShareSessions -> acknowledgeAll ------> SharePartition -> share coordinator -.
 *                           '-> ShareFetchOperation -> SharePartition, log -----------------+-> response
 */
export class ShareLeader {
  readonly #options: ShareLeaderOptions
  readonly #cluster: ClusterView
  readonly #locks: ParkingPlace
  readonly #warnings: OnceLog
  readonly #shares: SharePartitions
  readonly #sessions: ShareSessions

  constructor(options: ShareLeaderOptions) {
    const { state, deadLetters, dataClock, logger, config } = options
    const account = options.stateBudget.open()
    this.#options = options
    this.#cluster = new ClusterView(config, options.image)
    // This queue needs no size limit: it has one entry per share partition, and their memory is already limited.
    this.#locks = new ParkingPlace(dataClock, Infinity)
    this.#warnings = new OnceLog(options.clock, (fields, message) => logger.warn(fields, message))
    this.#shares = new SharePartitions({
      state,
      deadLetters,
      clock: dataClock,
      locks: this.#locks,
      account,
      logger,
      warnings: this.#warnings,
      configOf: groupId => this.#configOf(groupId),
    })
    this.#sessions = new ShareSessions(this.#shares, account, () => config().get('group.share.max.share.sessions'))
  }

  #configOf(groupId: string): DeliveryConfig {
    return deliveryConfigOf(this.#cluster.optionsOf(groupId), this.#options.deadLetters.isEnabled(groupId))
  }

  /** Runs the checks that ShareFetch and ShareAcknowledge have in common. Throws ApiError. */
  #check({ groupId, memberId }: Pick<ShareFetchRequest, 'groupId' | 'memberId'>, permissions: Permissions): void {
    if (this.#cluster.levelOf('share') < 1) {
      this.#shares.closeAll()
      this.#sessions.closeAll()
      throw new ApiError(ErrorCode.UNSUPPORTED_VERSION)
    }
    if (groupId === null) throw new ApiError(ErrorCode.INVALID_REQUEST)
    if (!permissions.allows('READ', 'GROUP', groupId)) throw new ApiError(ErrorCode.GROUP_AUTHORIZATION_FAILED)
    if (!memberId || memberId.length > MEMBER_ID_LENGTH_MAX) throw new ApiError(ErrorCode.INVALID_REQUEST)
  }

  acknowledge(
    request: ShareAcknowledgeRequest,
    listenerName: string,
    permissions: Permissions,
  ): ShareAcknowledgeResponse | Promise<ShareAcknowledgeResponse> {
    const { replicas } = this.#options
    const response = new ShareResponseBuilder(replicas, listenerName)
    let session: ShareSession
    try {
      this.#check(request, permissions)
      session = this.#sessions.advance(request.groupId!, request.memberId!, request.shareSessionEpoch)
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      return response.message(error.code, 0, 0)
    }
    const config = this.#configOf(session.groupId)
    return new Promise(resolve => {
      acknowledgeAll(replicas.topics, this.#shares, { session, permissions, config }, request, partitions => {
        if (request.shareSessionEpoch === CLOSE_EPOCH) this.#sessions.close(session)
        for (const { topicId, index, result } of partitions) response.set(topicId, index, result)
        resolve(response.message(ErrorCode.NONE, config.lockDurationMs, 0))
      })
    })
  }

  fetch(request: ShareFetchRequest, raw: RawRequest, permissions: Permissions): void {
    const { channel, apiVersion, correlationId } = raw
    if (channel.closed) return

    const acknowledges = request.topics.some(topic =>
      topic.partitions.some(each => each.acknowledgementBatches.length > 0),
    )
    let session: ShareSession
    try {
      this.#check(request, permissions)
      session = this.#updateSession(request, acknowledges, channel)
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      // Delay the response if the session limit is reached, so that the client does not retry immediately.
      this.#refuse(raw, error.code, error.code === ErrorCode.SHARE_SESSION_LIMIT_REACHED ? request.maxWaitMs : 0)
      return
    }

    const keptBytes = (raw.end - raw.start) * DECODED_BYTES_PER_BYTE + session.partitions.size * PARTITION_BYTES
    const response = channel.responses.defer('alone', keptBytes)
    const requester: Requester = { session, permissions, config: this.#configOf(session.groupId) }

    // Send the response when both halves are done: the fetch, and the acknowledgements if there are any.
    let acknowledged: readonly AcknowledgedPartition[] = []
    let halves = acknowledges ? 2 : 1
    const finishHalf = (): void => {
      if (--halves > 0) return
      const message = this.#finishFetch(request, session, operation, acknowledged, channel)
      this.#send(response, encodeResponse(ShareFetch, apiVersion, correlationId, message), operation)
    }
    const operation = new ShareFetchOperation(this.#options, requester, request, channel, finishHalf)

    if (acknowledges) {
      acknowledgeAll(this.#options.replicas.topics, this.#shares, requester, request, partitions => {
        acknowledged = partitions
        finishHalf()
      })
    }
    if (request.isRenewAck || request.shareSessionEpoch === CLOSE_EPOCH || operation.isAbandoned) finishHalf()
    else operation.start(this.#shares)
  }

  #send(response: Response, chunks: readonly Uint8Array[], operation: ShareFetchOperation): void {
    const { budget } = this.#options
    // Charge only the rest of the response to the budget. The operation has already charged the records.
    const bytes = Math.max(0, chunks.reduce((sum, { length }) => sum + length, 0) - operation.bytes)
    budget.take(bytes)
    response.send(chunks, () => {
      operation.releaseBuffers()
      budget.give(bytes)
    })
  }

  #updateSession(request: ShareFetchRequest, acknowledges: boolean, channel: Channel): ShareSession {
    const { groupId, memberId, shareSessionEpoch: epoch, shareAcquireMode: mode } = request
    const fetches = (request.maxBytes | request.minBytes | request.maxRecords | request.maxWaitMs) !== 0
    if ((request.isRenewAck && fetches) || (epoch === OPEN_EPOCH && acknowledges)) {
      throw new ApiError(ErrorCode.INVALID_REQUEST)
    }
    const sessions = this.#sessions
    const session =
      epoch === OPEN_EPOCH ? sessions.open(groupId!, memberId!, channel) : sessions.advance(groupId!, memberId!, epoch)
    if (session === null || (epoch !== CLOSE_EPOCH && !sessions.update(session, request))) {
      const limits = 'group.share.max.share.sessions, the partitions of a session, or the memory of groups'
      this.#warnings.warn({ group: groupId }, `refused a share session because a limit is reached: ${limits}`)
      throw new ApiError(ErrorCode.SHARE_SESSION_LIMIT_REACHED)
    }
    // Reject an unknown acquire mode with a generic error, because Kafka has no specific code for it.
    if (mode !== AcquireMode.BATCH_OPTIMIZED && mode !== AcquireMode.RECORD_LIMIT) {
      throw new ApiError(ErrorCode.UNKNOWN_SERVER_ERROR)
    }
    return session
  }

  #refuse({ channel, apiVersion, correlationId }: RawRequest, errorCode: ErrorCode, pauseMs: Millis): void {
    const { replicas, clock } = this.#options
    const response = channel.responses.defer('alone', 0)
    let stopWatching = (): void => {}
    const respond = (): void => {
      stopWatching()
      replicas.parking.leave(pause)
      const throttleMs = channel.throttle?.onRequest() ?? 0
      const message = new ShareResponseBuilder(replicas, channel.listenerName).message(errorCode, 0, throttleMs)
      response.send(encodeResponse(ShareFetch, apiVersion, correlationId, message))
    }
    const pause = { deadline: clock.now() + pauseMs, parkedAt: -1, onDeadline: respond }
    if (pauseMs > 0 && replicas.parking.park(pause)) stopWatching = channel.onceClosed(respond)
    else respond()
  }

  #finishFetch(
    { shareSessionEpoch: epoch }: ShareFetchRequest,
    session: ShareSession,
    operation: ShareFetchOperation,
    acknowledged: readonly AcknowledgedPartition[],
    channel: Channel,
  ): ShareFetchResponse {
    const response = new ShareResponseBuilder(this.#options.replicas, channel.listenerName)
    const { isAbandoned } = operation
    const throttleMs = isAbandoned ? 0 : (channel.throttle?.onFetch(operation.bytes) ?? 0)
    if (isAbandoned || throttleMs > 0) operation.undo()
    else for (const fetched of operation.partitions) report(fetched, epoch === OPEN_EPOCH, response)
    for (const { topicId, index, result } of acknowledged) {
      const partition = response.of(topicId, index)
      partition.acknowledgeErrorCode = result.errorCode
      partition.acknowledgeErrorMessage = result.errorMessage
    }
    if (epoch === CLOSE_EPOCH) this.#sessions.close(session)
    const errorCode = isAbandoned && epoch > 0 ? ErrorCode.INVALID_SHARE_SESSION_EPOCH : ErrorCode.NONE
    return response.message(errorCode, operation.config.lockDurationMs, throttleMs)
  }

  /** Whether the share partition is loaded on this broker, which means that its start offset has been chosen. */
  hasStartOffset({ groupId, topicId, partition }: ShareKey): boolean {
    return this.#shares.find(groupId, this.#options.replicas.topics.byId(topicId)?.hosted[partition])?.inFlight != null
  }

  /** Ends the share sessions of members, which releases the records that they have acquired. */
  closeSessions(groupId: string, memberIds: readonly string[]): void {
    for (const memberId of memberIds) this.#sessions.closeOf(groupId, memberId)
  }

  /** Drops a group's share partitions from memory. The next fetch loads them from the share coordinator. */
  unload(groupId: string): void {
    this.#shares.closeGroup(groupId)
  }

  /** Shuts down without persisting any state. The next leader of each partition redelivers its locked records. */
  close(): void {
    this.#shares.closeAll()
    this.#locks.close()
  }
}

/** Adds a partition to the response. After the first response of a session, unchanged partitions are left out. */
function report(fetched: FetchedPartition, isFirst: boolean, response: ShareResponseBuilder): void {
  const { asked, errorCode, share } = fetched
  const hasError = errorCode !== ErrorCode.NONE
  // Send no records if the share partition has closed since they were acquired. Its state may have been stale.
  const records = share?.isOpen === true ? fetched.records : null
  if (!hasError && !(fetched.isTried && (isFirst || asked.mustReport || records !== null))) return
  asked.mustReport = hasError && !isFirst
  const result = response.set(asked.topicId, asked.index, { errorCode, errorMessage: null })
  if (records === null) return
  result.records = records
  result.acquiredRecords = fetched.acquired
  asked.topic!.traffic.bytesOut += records.length
}
