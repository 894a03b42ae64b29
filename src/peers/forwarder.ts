import { ApiError, ErrorCode } from '#protocol/errors.js'
import { decodeResponse, encodeRequest, FRAME_SIZE_BYTES } from '#protocol/frame.js'
import { DescribeQuorum } from '#protocol/messages/describe-quorum.js'
import { Envelope } from '#protocol/messages/envelope.js'
import { ListPartitionReassignments } from '#protocol/messages/list-partition-reassignments.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { ipBytes } from '../config/ip-address.js'
import { METADATA_TOPIC } from '../metadata/metadata-log.js'
import type { PublishedWait } from '../metadata/publisher.js'
import type { Clock, Logger, Millis, Timer } from '../runtime/ports.js'
import { encodePrincipal } from '../security/principal.js'
import type { Session } from '../security/session.js'
import type { ControllerChannel } from './controller-channel.js'

/** The header and client of a forwarded request. */
export interface ForwardedHeader {
  readonly apiVersion: number
  readonly correlationId: number
  readonly clientId: string | null
  readonly session: Session
}

export interface ForwarderParts {
  readonly channel: ControllerChannel
  /** Whether the active controller is in this process. */
  readonly isLocal: () => boolean
  /** Waits until this node's metadata image includes the record at an offset. */
  readonly waitFor: (offset: number) => PublishedWait
  readonly clock: Clock
  readonly logger: Logger
  /** The timeout of a forwarded request: `request.timeout.ms`. Kafka uses a fixed minute instead. */
  readonly requestTimeoutMs: Millis
}

/** The read-only APIs. After forwarding one of them, this node need not wait for new metadata. */
const READ_ONLY_KEYS: ReadonlySet<number> = new Set([DescribeQuorum.key, ListPartitionReassignments.key])
/** The retry interval while the quorum leader does not yet know its high watermark. */
const ASK_AGAIN_MS: Millis = 20

/** Forwards client requests to the active controller, in an Envelope with their principal and address (KIP-590). */
export class Forwarder {
  readonly #parts: ForwarderParts

  constructor(parts: ForwarderParts) {
    this.#parts = parts
  }

  get isLocal(): boolean {
    return this.#parts.isLocal()
  }

  /** Returns the deadline, in `Clock.now()` time, for a request that arrives now. */
  deadline(): Millis {
    return this.#parts.clock.now() + this.#parts.requestTimeoutMs
  }

  /**
   * Forwards a request and resolves with the controller's response in the same API version. Resolves only after this
   * node's image includes the change, so that the client's next request sees it. Rejects with REQUEST_TIMED_OUT if
   * there is no response by `deadline`; the change may still take effect.
   */
  async forward<Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    header: ForwardedHeader,
    request: Encodable<Q>,
    deadline: Millis = this.deadline(),
  ): Promise<DecodedFields<R>> {
    const { channel } = this.#parts
    const { apiVersion: version, correlationId, clientId, session } = header
    const frame = Buffer.concat(encodeRequest(api, { version, correlationId, clientId }, request))
    const enveloped = {
      requestData: frame.subarray(FRAME_SIZE_BYTES),
      requestPrincipal: encodePrincipal(session.principal),
      clientHostAddress: ipBytes(session.clientAddress) ?? Buffer.alloc(4),
    }
    const { errorCode, responseData } = await channel.call(Envelope, enveloped, deadline)
    if (errorCode !== ErrorCode.NONE || responseData === null) throw envelopeError(errorCode as ErrorCode)
    const { response } = decodeResponse(api, version, Buffer.from(responseData))
    if (!READ_ONLY_KEYS.has(api.key)) await this.catchUp(deadline)
    return response
  }

  /** Waits until this node has all committed metadata. A failure is just logged: the request itself has succeeded. */
  async catchUp(deadline: Millis): Promise<void> {
    try {
      await this.confirm(deadline)
    } catch (error) {
      const text = 'the controller made a change that this node has not received in time'
      this.#parts.logger.debug({ error: String(error) }, text)
    }
  }

  /** Waits until this node has all committed metadata. Rejects if the deadline passes first. */
  async confirm(deadline: Millis): Promise<void> {
    const { clock, waitFor } = this.#parts
    const wait = waitFor((await this.#committedEnd(deadline)) - 1)
    let timer: Timer | null = null
    const expired = new Promise<never>((_, reject) => {
      timer = clock.at(deadline, () => reject(new ApiError(ErrorCode.REQUEST_TIMED_OUT)))
    })
    try {
      await Promise.race([wait.reached, expired])
    } finally {
      wait.cancel()
      ;(timer as Timer | null)?.cancel()
    }
  }

  /** Asks the leader of the quorum for its high watermark. */
  async #committedEnd(deadline: Millis): Promise<number> {
    const { channel, clock } = this.#parts
    const request = { topics: [{ topicName: METADATA_TOPIC, partitions: [{ partitionIndex: 0 }] }] }
    for (;;) {
      const { errorCode, topics } = await channel.call(DescribeQuorum, request, deadline)
      if (errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED) throw new ApiError(errorCode)
      const partition = topics[0]?.partitions[0]
      if (partition?.errorCode === ErrorCode.NONE && partition.highWatermark >= 0) return partition.highWatermark
      if (clock.now() >= deadline) throw new ApiError(ErrorCode.REQUEST_TIMED_OUT)
      await new Promise<void>(resolve => clock.at(clock.now() + ASK_AGAIN_MS, resolve))
    }
  }
}

/** The error that Kafka returns to the client if the envelope failed. */
function envelopeError(code: ErrorCode): ApiError {
  return new ApiError(code === ErrorCode.UNSUPPORTED_VERSION ? code : ErrorCode.UNKNOWN_SERVER_ERROR)
}
