import type { HeartbeatWatch } from '../../handlers/broker-heartbeat.js'
import type { BrokerRegistration, MetadataImage } from '../../metadata/image.js'
import { isNotListening } from '../../peers/dialer.js'
import type { RequestContext } from '../../request/request-context.js'
import { isLoopback } from '../../runtime/host-addresses.js'
import type { Clock, Logger, Millis, Network, Timer } from '../../runtime/ports.js'

export interface DeadBrokersParts {
  readonly network: Network
  readonly clock: Clock
  readonly logger: Logger
  /** The committed metadata. */
  readonly image: () => MetadataImage
  /**
   * Fences a broker whose process has ended, unless it sent a heartbeat after `silentSince`. Resolves with whether the
   * broker is fenced.
   */
  readonly fence: (brokerId: number, brokerEpoch: number, silentSince?: Millis) => Promise<boolean>
  /** When another node has last closed one of this node's connections in order. */
  readonly peerEndedAt: () => Millis
  /** The id of the broker in this process, which is never probed; -1 if there is none. */
  readonly localId: number
  /** The name of the inter-broker listener; null on a dedicated controller, whose config need not name it. */
  readonly interBrokerListener: string | null
  /** Whether the nodes reach the controllers at loopback addresses, which shows that all share one machine. */
  readonly isOnLoopback: boolean
}

/** The delays before successive probes of a broker. A dying process may keep listening for a moment. */
const RETRIES_MS: readonly Millis[] = [0, 10, 20, 50, 100, 200, 300, 400]
/** The interval between probes of missing brokers. */
const SWEEP_MS: Millis = 1000
/** How long running brokers may need to find a controller that has just started. */
const FIRST_SWEEP_MS: Millis = 3000
const CONNECT_MS_MAX: Millis = 1000
/** How long a disconnected broker must be silent before another process may take over its id. */
const SILENT_MS: Millis = 500
/** The maximum number of concurrent attempts to connect. */
const TRIES_MAX = 50

interface Contact {
  readonly epoch: number
  readonly connectionId: number
  readonly forget: () => void
  heardAt: Millis
}

/**
 * Fences brokers whose process has ended, without waiting for their session to expire. That needs two signs: a
 * connection with the broker was closed in order, and its listener refuses new ones. A firewall may refuse connections
 * too, but it resets or ignores the old ones. A killed process resets a connection with unread data, so an orderly
 * close of any connection with another node counts, if it comes after the broker was last heard.
 */
export class DeadBrokers implements HeartbeatWatch {
  readonly #parts: DeadBrokersParts
  readonly #contacts = new Map<number, Contact>()
  /** The brokers that may have ended, each with the time after which some connection must have closed in order. */
  readonly #missing = new Map<number, Millis>()
  /** Brokers that are being checked, each with the timer of its next attempt. */
  readonly #trying = new Map<number, Timer | null>()
  #sweepTimer: Timer | null = null
  #closed = false

  constructor(parts: DeadBrokersParts) {
    this.#parts = parts
  }

  /** Records a broker's heartbeat. When the heartbeat's connection closes, the broker is probed. */
  heard(
    brokerId: number,
    epoch: number,
    { connectionId, onClose }: Pick<RequestContext, 'connectionId' | 'onClose'>,
  ): void {
    if (brokerId === this.#parts.localId) return
    const known = this.#contacts.get(brokerId)
    const heardAt = this.#parts.clock.now()
    if (known?.connectionId === connectionId && known.epoch === epoch) return void (known.heardAt = heardAt)
    if (this.#parts.image().cluster.broker(brokerId)?.epoch !== epoch) return
    known?.forget()
    const contact = { epoch, connectionId, heardAt, forget: () => {} }
    this.#missing.delete(brokerId)
    this.#contacts.set(brokerId, contact)
    // `onClose` calls back at once if the connection has closed meanwhile.
    contact.forget = onClose((_isByClient, isReset) => {
      if (this.#contacts.get(brokerId) !== contact) return
      this.#contacts.delete(brokerId)
      this.#missing.set(brokerId, isReset ? contact.heardAt : -Infinity)
      this.#try(brokerId, 0)
    })
  }

  /**
   * Handles a new process that registers with a known broker id. Fences the old process if it has stopped sending
   * heartbeats and has no connection to this controller. A running broker would be connected.
   */
  async registering(brokerId: number, incarnationId: string): Promise<void> {
    const { image, clock } = this.#parts
    const broker = image().cluster.broker(brokerId)
    if (broker === undefined || broker.incarnationId === incarnationId || this.#contacts.has(brokerId)) return
    await this.#fence(
      broker,
      `fenced broker ${brokerId}: another process registers with its id`,
      clock.now() - SILENT_MS,
    )
  }

  /**
   * Starts or stops the periodic probes. `leads` says whether this node is the active controller now. It then misses
   * the broker of the `former` leader. If this process has never followed one, it has had no connection that could
   * close, so it misses each broker that does not send a heartbeat soon.
   */
  controllerChanged(leads: boolean, former: { readonly nodeId: number; readonly at: Millis } | null): void {
    const { clock, image } = this.#parts
    this.#sweepTimer?.cancel()
    this.#sweepTimer = null
    this.#missing.clear()
    if (!leads || this.#closed) return
    if (former !== null) {
      this.#missing.set(former.nodeId, former.at)
      this.#sweep()
      return
    }
    this.#sweepTimer = clock.at(clock.now() + FIRST_SWEEP_MS, () => {
      for (const id of image().cluster.brokers.keys()) if (!this.#missing.has(id)) this.#missing.set(id, -Infinity)
      this.#sweep()
    })
  }

  close(): void {
    this.#closed = true
    this.#sweepTimer?.cancel()
    for (const timer of this.#trying.values()) timer?.cancel()
    this.#trying.clear()
    for (const { forget } of this.#contacts.values()) forget()
    this.#contacts.clear()
  }

  #sweep(): void {
    const { clock } = this.#parts
    for (const id of this.#missing.keys()) this.#try(id, RETRIES_MS.length - 1)
    this.#sweepTimer = clock.at(clock.now() + SWEEP_MS, () => this.#sweep())
  }

  /** Returns the broker's registration if it is unfenced but has no heartbeat connection; otherwise null. */
  #suspect(brokerId: number): BrokerRegistration | null {
    const broker = this.#parts.image().cluster.broker(brokerId)
    const isSuspect = broker !== undefined && !broker.fenced && !this.#contacts.has(brokerId)
    return isSuspect && brokerId !== this.#parts.localId && !this.#closed ? broker : null
  }

  #try(brokerId: number, attempt: number): void {
    const broker = this.#suspect(brokerId)
    if (broker === null || this.#trying.has(brokerId) || this.#trying.size >= TRIES_MAX) return
    this.#trying.set(brokerId, null)
    this.#isRefused(broker)
      .then(isRefused => {
        const isStill = this.#suspect(brokerId)?.epoch === broker.epoch
        const hasClosed = this.#parts.peerEndedAt() >= (this.#missing.get(brokerId) ?? Infinity)
        return isStill && isRefused && hasClosed
          ? this.#fence(broker, `fenced broker ${brokerId}: its listener refuses connections`)
          : !isStill
      })
      .then(isOver => {
        this.#trying.delete(brokerId)
        if (!isOver && attempt + 1 < RETRIES_MS.length) this.#tryLater(brokerId, attempt + 1)
      })
  }

  async #fence(
    { id, epoch: brokerEpoch, fenced }: BrokerRegistration,
    message: string,
    silentSince?: Millis,
  ): Promise<boolean> {
    const { logger, fence } = this.#parts
    try {
      const isFenced = await fence(id, brokerEpoch, silentSince)
      if (isFenced && !fenced) logger.info({ brokerId: id, brokerEpoch }, message)
      return isFenced
    } catch (error) {
      // The broker will still be fenced when its session expires.
      logger.debug({ brokerId: id, error: String(error) }, 'cannot fence a broker whose process has ended')
      return false
    }
  }

  #tryLater(brokerId: number, attempt: number): void {
    const { clock } = this.#parts
    const timer = clock.at(clock.now() + RETRIES_MS[attempt]!, () => {
      this.#trying.delete(brokerId)
      this.#try(brokerId, attempt)
    })
    this.#trying.set(brokerId, timer)
  }

  /**
   * Whether a broker refuses connections at an address that is meant for other nodes. An address for clients proves
   * nothing: in a container, `localhost:29092` refuses the controller although the broker runs.
   */
  async #isRefused({ endpoints }: BrokerRegistration): Promise<boolean> {
    const { network, interBrokerListener, isOnLoopback } = this.#parts
    const probed = endpoints
      .filter(({ name }) => interBrokerListener === null || name === interBrokerListener)
      .filter(({ host }) => isOnLoopback || !isLoopback(host))
    for (const { host, port } of probed) {
      if (!(await isNotListening(network, { host, port, timeoutMs: CONNECT_MS_MAX }))) return false
    }
    return probed.length > 0
  }
}
