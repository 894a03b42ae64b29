import { type Address, addressText } from '../runtime/host-addresses.js'
import type { Clock, Logger, Millis, Network } from '../runtime/ports.js'
import type { SilentConnections } from './silent-connections.js'

/** How long an outage must last to be logged. Brief ones are normal during a restart or an election. */
const WARN_AFTER_MS: Millis = 5000
/** The shortest time between two warnings about one address. */
const REPEAT_MS: Millis = 60_000
/** Failures further apart than this count as separate outages, because the peer was not called in between. */
const PAUSE_MS_MAX: Millis = 60_000
const ADDRESSES_MAX = 1000
/** The maximum length of a logged failure cause, which may quote text from the peer. */
const CAUSE_LENGTH_MAX = 300

/** A network with optional trackers, to which connections report failures, responses and silence. */
export interface PeerNetwork extends Network {
  readonly reachability?: Reachability
  readonly silence?: SilentConnections
}

interface Outage {
  /** The start time of the first failed attempt; null if the peer has responded since. */
  since: Millis | null
  failedAt: Millis
  warnedAt: Millis
  isReported: boolean
}

/** Logs peer outages and recoveries. All connections to the same kind of listener share one instance. */
export class Reachability {
  /** When any of the peers has last closed a connection in order, as it does when its process ends. */
  endedAt: Millis = -Infinity
  readonly #peer: string
  readonly #clock: Clock
  readonly #logger: Logger
  /** The outages by address. Ended outages are kept, so that a flapping peer does not flood the log. */
  readonly #outages = new Map<string, Outage>()
  #openCount = 0

  /** `peer` is the word for the peers in log messages, such as 'broker'. */
  constructor(peer: string, clock: Clock, logger: Logger) {
    this.#peer = peer
    this.#clock = clock
    this.#logger = logger
  }

  ended(): void {
    this.endedAt = this.#clock.now()
  }

  /** Records that a connection or request that began at `beganAt` has failed or timed out. */
  failed(peer: Address, cause: string, beganAt: Millis): void {
    const now = this.#clock.now()
    const address = addressText(peer)
    const outage = this.#outages.get(address) ?? this.#add(address)
    if (outage.since === null) this.#openCount++
    if (outage.since === null || beganAt - outage.failedAt > PAUSE_MS_MAX) outage.since = beganAt
    outage.failedAt = now
    if (now - outage.since < WARN_AFTER_MS || now - outage.warnedAt < REPEAT_MS) return
    outage.warnedAt = now
    outage.isReported = true
    const text = `the ${this.#peer} at ${address} has been unreachable for ${secondsOf(now - outage.since)} s`
    this.#logger.warn({ address }, `${text}: ${cause.slice(0, CAUSE_LENGTH_MAX)}`.replace(/\p{Cc}/gu, ' '))
  }

  /** Records a valid response, which ends the peer's outage. This must be cheap, because every fetch calls it. */
  responded(peer: Address): void {
    if (this.#openCount === 0) return
    const address = addressText(peer)
    const outage = this.#outages.get(address)
    if (outage === undefined || outage.since === null) return
    const seconds = secondsOf(this.#clock.now() - outage.since)
    if (outage.isReported)
      this.#logger.info({ address }, `the ${this.#peer} at ${address} is reachable again after ${seconds} s`)
    outage.since = null
    outage.isReported = false
    this.#openCount--
  }

  #add(address: string): Outage {
    const [oldest] = this.#outages
    if (oldest !== undefined && this.#outages.size >= ADDRESSES_MAX) {
      this.#outages.delete(oldest[0])
      if (oldest[1].since !== null) this.#openCount--
    }
    const outage = { since: null, failedAt: -Infinity, warnedAt: -Infinity, isReported: false }
    this.#outages.set(address, outage)
    return outage
  }
}

function secondsOf(ms: Millis): number {
  return Math.round(ms / 1000)
}
