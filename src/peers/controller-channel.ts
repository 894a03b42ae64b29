import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { backOffMs, doubling } from '../base/back-off.js'
import type { Clock, Logger, Millis, Network, Timer } from '../runtime/ports.js'
import { PeerError } from './peer.js'
import { UnsupportedVersionError, VersionedPeer } from './versioned-peer.js'

/** Sends requests of a broker or controller to the active controller. */
export interface ControllerChannel {
  /**
   * Sends a request and resolves with the response, which may contain errors. Retries until `deadline` (in
   * `Clock.now()` time) while no controller is known, the connection fails, or the response is NOT_CONTROLLER.
   *
   * Rejects with ApiError: REQUEST_TIMED_OUT at the deadline or if too many calls wait, UNSUPPORTED_VERSION if the
   * controller does not serve the API, BROKER_NOT_AVAILABLE if this node stops. Also rejects if the request is invalid.
   *
   * As in Kafka, a request is resent if the connection fails before the response arrives, even though it may have taken
   * effect. CreateTopics can then return TOPIC_ALREADY_EXISTS for a topic that it created. A retry is usually harmless:
   * most requests are idempotent, and a second producer id block only leaves a gap. But a retry can undo a change that
   * someone else made between the two attempts.
   */
  call<Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    request: Encodable<Q>,
    deadline: Millis,
  ): Promise<DecodedFields<R>>
}

export type ControllerPlace =
  /** The active controller runs in this process. */
  | { readonly kind: 'local' }
  | { readonly kind: 'remote'; readonly nodeId: number; readonly host: string; readonly port: number }

/** Sends requests to the controller in this process. As over the network, errors are part of the response. */
export interface LocalRequests {
  call<Q extends Fields, R extends Fields>(api: Api<Q, R>, request: Encodable<Q>): Promise<DecodedFields<R>>
}

export interface QuorumControllerChannelParts {
  /** The active controller, or null if none is known. */
  readonly find: () => ControllerPlace | null
  readonly local: LocalRequests
  readonly network: Network
  readonly clock: Clock
  readonly logger: Logger
  readonly clientId: string
  readonly connectTimeoutMs: Millis
  /** How long to wait for a response before closing the connection. */
  readonly requestTimeoutMs: Millis
  /** The maximum number of concurrent requests. */
  readonly callsMax: number
  /** Whether this node is shutting down. */
  readonly isLeaving: () => boolean
}

const BACK_OFF = doubling(10, 200)
/** How long the connection to a former controller stays open for responses in flight. */
const LAST_RESPONSES_MS: Millis = 100

interface Link {
  readonly place: ControllerPlace & { readonly kind: 'remote' }
  /** Rejects if the link is closed while it is still connecting, as it may be to a controller that has vanished. */
  readonly peer: Promise<VersionedPeer>
  readonly close: () => void
}

/**
 * A ControllerChannel that finds the active controller through the quorum. It has one connection, which it opens for
 * the first request and closes when another node becomes the leader.
 */
export class QuorumControllerChannel implements ControllerChannel {
  readonly #parts: QuorumControllerChannelParts
  #link: Link | null = null
  /** Connections to former controllers, which will be closed soon. */
  readonly #retired = new Map<Link, Timer>()
  /** The wake-up callbacks of calls that are waiting for a controller or for a retry. */
  readonly #pausing = new Set<() => void>()
  #calls = 0
  #closed = false
  /** Whether a failure of the connection has been logged since the last response. */
  #isCutOff = false

  constructor(parts: QuorumControllerChannelParts) {
    this.#parts = parts
  }

  async call<Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    request: Encodable<Q>,
    deadline: Millis,
  ): Promise<DecodedFields<R>> {
    if (this.#calls >= this.#parts.callsMax) {
      throw new ApiError(ErrorCode.REQUEST_TIMED_OUT, 'too many requests wait for the controller')
    }
    this.#calls++
    try {
      return await this.#callUntil(api, request, deadline)
    } finally {
      this.#calls--
    }
  }

  /** Switches requests to the new active controller. The old connection stays open briefly for pending responses. */
  controllerChanged(): void {
    const link = this.#link
    const place = this.#parts.find()
    if (link !== null && !(place?.kind === 'remote' && isSame(place, link.place))) this.#retire(link)
    this.#wake()
  }

  close(): void {
    this.#closed = true
    if (this.#link !== null) this.#drop(this.#link)
    for (const [link, timer] of this.#retired) {
      timer.cancel()
      this.#drop(link)
    }
    this.#retired.clear()
    this.#wake()
  }

  #retire(link: Link): void {
    const { clock } = this.#parts
    this.#link = null
    const end = (): void => {
      this.#retired.delete(link)
      this.#drop(link)
    }
    this.#retired.set(link, clock.at(clock.now() + LAST_RESPONSES_MS, end))
  }

  async #callUntil<Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    request: Encodable<Q>,
    deadline: Millis,
  ): Promise<DecodedFields<R>> {
    const { find, clock } = this.#parts
    for (let retries = 0; ; retries++) {
      if (this.#closed) throw new ApiError(ErrorCode.BROKER_NOT_AVAILABLE, 'the node is stopping')
      if (clock.now() >= deadline) throw new ApiError(ErrorCode.REQUEST_TIMED_OUT)
      const place = find()
      if (place !== null) {
        try {
          const response = await this.#within(deadline, this.#send(place, api, request, deadline))
          this.#isCutOff = false
          if (!isNotController(response)) return response
        } catch (error) {
          if (error instanceof TimeIsUp) throw new ApiError(ErrorCode.REQUEST_TIMED_OUT)
          if (error instanceof UnsupportedVersionError) throw new ApiError(ErrorCode.UNSUPPORTED_VERSION, error.message)
          if (error instanceof PeerError) this.#report(place, api.name, error)
          // Other errors come from the request itself, so retrying does not help.
          else if (!(error instanceof ApiError && error.code === ErrorCode.NOT_CONTROLLER)) throw error
        }
      }
      await this.#pause(Math.min(deadline, clock.now() + backOffMs(BACK_OFF, retries)))
    }
  }

  /**
   * Logs a failure. The first one since the last response is a warning; repeats are logged at debug level. So are
   * failures during a shutdown, because the controller may stop first when a whole cluster stops.
   */
  #report(place: ControllerPlace, api: string, error: PeerError): void {
    const fields = { controllerId: place.kind === 'remote' ? place.nodeId : null, api, error: error.message }
    const text = 'the connection to the controller failed, retrying'
    if (this.#isCutOff || this.#closed || this.#parts.isLeaving()) this.#parts.logger.debug(fields, text)
    else this.#parts.logger.warn(fields, text)
    this.#isCutOff = true
  }

  async #send<Q extends Fields, R extends Fields>(
    place: ControllerPlace,
    api: Api<Q, R>,
    request: Encodable<Q>,
    deadline: Millis,
  ): Promise<DecodedFields<R>> {
    if (place.kind === 'local') return this.#parts.local.call(api, request)
    let link = this.#linkTo(place)
    try {
      let peer = await link.peer
      if (peer.isClosed && this.#link === link) {
        // The connection was closed while no request was in progress, so open a new one.
        this.#drop(link)
        link = this.#linkTo(place)
        peer = await link.peer
      }
      // Do not send the request after the deadline, because the caller has already got REQUEST_TIMED_OUT.
      if (this.#parts.clock.now() >= deadline) throw new TimeIsUp()
      return await peer.send(api, 0, request)
    } catch (error) {
      if (error instanceof PeerError) this.#drop(link)
      throw error
    }
  }

  #linkTo(place: ControllerPlace & { readonly kind: 'remote' }): Link {
    const known = this.#link
    if (known !== null && isSame(known.place, place)) return known
    if (known !== null) this.#drop(known)
    const { network, clock, clientId, connectTimeoutMs, requestTimeoutMs } = this.#parts
    const { host, port } = place
    const opening = VersionedPeer.connect(network, clock, { host, port, clientId, connectTimeoutMs, requestTimeoutMs })
    let giveUp: (error: PeerError) => void
    const peer = new Promise<VersionedPeer>((resolve, reject) => {
      giveUp = reject
      opening.then(resolve, reject)
    })
    const close = (): void => {
      giveUp(new PeerError(`the connection to ${host}:${port} was closed`))
      opening.then(
        // To the controller, an orderly close suggests that this process has ended (see DeadBrokers).
        opened => (this.#closed ? opened.close() : opened.reset()),
        () => {},
      )
    }
    const link = { place, peer, close }
    this.#link = link
    return link
  }

  #drop(link: Link): void {
    if (this.#link === link) this.#link = null
    link.close()
  }

  /** Waits until the given time, or until the controller changes. */
  #pause(until: Millis): Promise<void> {
    if (this.#closed) return Promise.resolve()
    return new Promise(resolve => {
      let timer: Timer | null = null
      const wake = (): void => {
        timer?.cancel()
        this.#pausing.delete(wake)
        resolve()
      }
      this.#pausing.add(wake)
      timer = this.#parts.clock.at(until, wake)
    })
  }

  #wake(): void {
    for (const wake of [...this.#pausing]) wake()
  }

  /** Rejects with TimeIsUp if `work` is not done by the deadline. A later result is ignored. */
  #within<T>(deadline: Millis, work: Promise<T>): Promise<T> {
    if (deadline === Number.POSITIVE_INFINITY) return work
    return new Promise((resolve, reject) => {
      const timer = this.#parts.clock.at(deadline, () => reject(new TimeIsUp()))
      work.then(resolve, reject).finally(() => timer.cancel())
    })
  }
}

class TimeIsUp extends Error {}

function isSame(a: ControllerPlace & { readonly kind: 'remote' }, b: ControllerPlace): boolean {
  return b.kind === 'remote' && a.nodeId === b.nodeId && a.host === b.host && a.port === b.port
}

function isNotController(response: unknown): boolean {
  return (response as { readonly errorCode?: number }).errorCode === ErrorCode.NOT_CONTROLLER
}
