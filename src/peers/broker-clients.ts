import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { type MetadataDelta, type MetadataSubscriber, partitionChange } from '../metadata/delta.js'
import { demotionIn } from '../metadata/demotion.js'
import type { MetadataImage } from '../metadata/image.js'
import type { Clock, Millis, Network, Timer } from '../runtime/ports.js'
import type { LocalRequests } from './controller-channel.js'
import { PeerError } from './peer.js'
import { UnsupportedVersionError, VersionedPeer } from './versioned-peer.js'

/** The client id of internal requests, which fault injection and tracing skip. The id grants no permissions. */
export const OWN_CLIENT_ID = 'ottla-internal'

/** Sends requests to any broker of the cluster, this one included. */
export interface BrokerClients {
  /**
   * Sends a request in the highest version that both sides support. Rejects with PeerError if the broker is unknown,
   * does not respond or closes the connection, and with UnsupportedVersionError if that version is below `minVersion`.
   */
  call<Q extends Fields, R extends Fields>(
    nodeId: number,
    api: Api<Q, R>,
    minVersion: number,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>>
  close(): void
}

export interface ConnectedBrokersParts {
  readonly nodeId: number
  /** Handles requests to this broker, without a connection. */
  readonly local: LocalRequests
  readonly image: () => MetadataImage
  /** The listener to connect to (`inter.broker.listener.name`), in capitals. */
  readonly interBrokerListener: string
  readonly network: Network
  readonly clock: Clock
  readonly clientId: string
  readonly connectTimeoutMs: Millis
  /** How long to wait for a response before closing the connection. */
  readonly requestTimeoutMs: Millis
  /** `connections.max.idle.ms`; Infinity for never. */
  readonly idleMs: Millis
  /** The maximum number of concurrent requests to one broker. Further requests are rejected. */
  readonly callsMax: number
}

/** We close an idle connection after this fraction of the idle timeout, before the peer can close it mid-request. */
const IDLE_SHARE = 0.9
/** A caller that still needs a broker repeats a failed request within this time. */
const RETRY_MS_MAX: Millis = 1500

/**
 * Keeps one connection to each broker, opened by the first request. A connection closes after a long idle time, or when
 * its broker is fenced, loses leaderships for being sick, re-registers or changes its address. Closing rejects the
 * pending requests, so that callers do not wait for a dead broker until the timeout.
 *
 * Responses arrive in request order. Use a separate instance for requests that may wait for replication.
 */
export class ConnectedBrokers implements BrokerClients, MetadataSubscriber {
  readonly name: string
  readonly #parts: ConnectedBrokersParts
  readonly #links = new Map<number, Link>()
  /** When a request to each broker has last failed. */
  readonly #failedAt = new Map<number, Millis>()
  #isClosed = false

  constructor(parts: ConnectedBrokersParts) {
    this.#parts = parts
    this.name = `connections of ${parts.clientId}`
  }

  async call<Q extends Fields, R extends Fields>(
    nodeId: number,
    api: Api<Q, R>,
    minVersion: number,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>> {
    if (this.#isClosed) throw new PeerError('this broker is stopping')
    if (nodeId === this.#parts.nodeId) return this.#callLocal(api, request)
    const link = this.#linkTo(nodeId)
    if (link.calls >= this.#parts.callsMax) throw new PeerError(`too many requests to broker ${nodeId} are in progress`)
    link.calls++
    try {
      const peer = await link.peer
      return await peer.send(api, minVersion, request)
    } catch (error) {
      this.#failedAt.set(nodeId, this.#parts.clock.now())
      if (error instanceof PeerError) this.#drop(link, error)
      throw error
    } finally {
      link.calls--
      link.usedAt = this.#parts.clock.now()
    }
  }

  /** Whether a request to the broker is unanswered, or has just failed. */
  isWaitingFor(nodeId: number): boolean {
    const failedAt = this.#failedAt.get(nodeId)
    if (failedAt !== undefined && this.#parts.clock.now() < failedAt + RETRY_MS_MAX) return true
    return (this.#links.get(nodeId)?.calls ?? 0) > 0
  }

  onMetadata({ brokers, topics }: MetadataDelta): void {
    if (topics.size > 0) this.#dropDemoted(topics)
    for (const nodeId of brokers.keys()) {
      const link = this.#links.get(nodeId)
      if (link === undefined || isSame(link.place, this.#placeOf(nodeId))) continue
      this.#drop(link, new PeerError(`broker ${nodeId} was fenced or has registered again`))
    }
  }

  /** Closes the connection to a broker, so that the next request opens a new one. */
  reset(nodeId: number): void {
    const link = this.#links.get(nodeId)
    if (link !== undefined) this.#drop(link, new PeerError(`the connection to broker ${nodeId} was replaced`))
  }

  /** Closes the connections to and from a demoted broker when it loses leaderships, but not before. */
  #dropDemoted(topics: MetadataDelta['topics']): void {
    const demotedId = demotionIn(this.#parts.image())?.brokerId
    if (demotedId === undefined) return
    const changes = [...topics.values()].flatMap(topic => topic.partitions.map(index => partitionChange(topic, index)))
    if (!changes.some(({ before, after }) => before?.leader === demotedId && after?.leader !== demotedId)) return
    for (const [nodeId, link] of [...this.#links]) {
      const isAffected = demotedId === nodeId || demotedId === this.#parts.nodeId
      if (isAffected) this.#drop(link, new PeerError(`broker ${demotedId} was demoted`))
    }
  }

  /** Closes all connections. Requests in progress are rejected. */
  close(): void {
    this.#isClosed = true
    for (const link of [...this.#links.values()]) this.#drop(link, new PeerError('this broker is stopping'))
  }

  async #callLocal<Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>> {
    try {
      return await this.#parts.local.call(api, request)
    } catch (error) {
      const isUnsupported = error instanceof ApiError && error.code === ErrorCode.UNSUPPORTED_VERSION
      throw isUnsupported ? new UnsupportedVersionError(error.message) : error
    }
  }

  #linkTo(nodeId: number): Link {
    const place = this.#placeOf(nodeId)
    if (place === null) throw new PeerError(`broker ${nodeId} is not available`)
    const known = this.#links.get(nodeId)
    if (known !== undefined) {
      if (known.connected?.isClosed !== true && isSame(known.place, place)) return known
      this.#drop(known, new PeerError(`the connection to broker ${nodeId} was closed`))
    }
    const { network, clock } = this.#parts
    const { host, port } = place
    const connecting = VersionedPeer.connect(network, clock, { ...this.#parts, host, port })
    const link = new Link(place, connecting, clock.now())
    this.#links.set(nodeId, link)
    this.#closeWhenIdle(link)
    return link
  }

  /** Returns a broker's address. Null for an unregistered or fenced broker, which leads no partitions. */
  #placeOf(nodeId: number): Place | null {
    const broker = this.#parts.image().cluster.broker(nodeId)
    const endpoint = broker?.endpoints.find(({ name }) => name === this.#parts.interBrokerListener)
    if (broker === undefined || broker.fenced || endpoint === undefined) return null
    return { nodeId, brokerEpoch: broker.epoch, host: endpoint.host, port: endpoint.port }
  }

  /** Checks from time to time whether the link is idle. That is cheaper than a new timer after each response. */
  #closeWhenIdle(link: Link): void {
    const { clock } = this.#parts
    const idleMs = this.#parts.idleMs * IDLE_SHARE
    if (idleMs === Infinity) return
    const since = link.calls > 0 ? clock.now() : link.usedAt
    link.idleTimer = clock.at(since + idleMs, () => {
      if (link.calls > 0 || link.usedAt + idleMs > clock.now()) this.#closeWhenIdle(link)
      else this.#drop(link, new PeerError('the connection was idle'))
    })
  }

  #drop(link: Link, error: PeerError): void {
    const { nodeId } = link.place
    if (this.#links.get(nodeId) === link) this.#links.delete(nodeId)
    link.close(error)
  }
}

/** The listener address of one broker process. */
interface Place {
  readonly nodeId: number
  readonly brokerEpoch: number
  readonly host: string
  readonly port: number
}

function isSame(a: Place, b: Place | null): boolean {
  return b !== null && a.brokerEpoch === b.brokerEpoch && a.host === b.host && a.port === b.port
}

/** The connection to a broker, which may still be opening. */
class Link {
  readonly place: Place
  /** The connected peer. The promise rejects if connecting fails or the link is closed first. */
  readonly peer: Promise<VersionedPeer>
  /** The connected peer; null while the connection is opening. */
  connected: VersionedPeer | null = null
  calls = 0
  usedAt: Millis
  idleTimer: Timer | null = null
  #giveUp: (error: PeerError) => void = () => {}
  #isClosed = false

  constructor(place: Place, connecting: Promise<VersionedPeer>, now: Millis) {
    this.place = place
    this.usedAt = now
    this.peer = new Promise((resolve, reject) => {
      this.#giveUp = reject
      connecting.then(peer => {
        this.connected = peer
        if (this.#isClosed) peer.close()
        else resolve(peer)
      }, reject)
    })
    // Avoid an unhandled rejection if the link is closed while no call waits for it.
    this.peer.catch(() => {})
  }

  close(error: PeerError): void {
    this.#isClosed = true
    this.idleTimer?.cancel()
    this.#giveUp(error)
    this.connected?.abort(error.message)
  }
}
