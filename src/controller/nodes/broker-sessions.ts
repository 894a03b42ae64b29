import type { MetadataImage } from '../../metadata/image.js'
import type { Millis } from '../../runtime/ports.js'

/** How many refused broker processes are remembered. */
const REFUSED_MAX = 1000

/** The heartbeat state of a broker. Only the active controller has it, in memory. */
export interface BrokerSession {
  readonly id: number
  /** The epoch of the registration that the session belongs to. */
  readonly epoch: number
  /** The time of the last heartbeat. Infinity for a broker in this process, whose session never expires. */
  lastContact: Millis
  /** The highest metadata offset that the broker has reported. */
  metadataOffset: number
  /** Offset of the RegisterBrokerRecord. The broker stays fenced until it has replayed it. */
  readonly registrationOffset: number
  /** The broker may stop when all active brokers have replayed this offset; -1 if it is not shutting down. */
  shutdownOffset: number
}

/** The sessions of all brokers: which are alive, and how much metadata they have replayed. */
export class BrokerSessions {
  readonly #refused = new Set<string>()
  readonly #sessions = new Map<number, BrokerSession>()

  /** A new controller gives every unfenced broker a full session. */
  constructor(image: MetadataImage, now: Millis) {
    for (const broker of image.cluster.brokers.values()) {
      this.#sessions.set(broker.id, {
        id: broker.id,
        epoch: broker.epoch,
        lastContact: broker.fenced ? Number.NEGATIVE_INFINITY : now,
        metadataOffset: -1,
        // The offset of the registration is unknown, so use the end of the image as an upper bound.
        registrationOffset: image.offset,
        shutdownOffset: -1,
      })
    }
  }

  get(brokerId: number): BrokerSession | undefined {
    return this.#sessions.get(brokerId)
  }

  /** Starts the session of a broker that has registered. */
  begin(session: BrokerSession): void {
    this.#sessions.set(session.id, session)
  }

  end(brokerId: number): void {
    this.#sessions.delete(brokerId)
  }

  /** Ends the session of a broker and cancels its controlled shutdown. */
  expire(brokerId: number): void {
    const session = this.#sessions.get(brokerId)
    if (session === undefined) return
    session.lastContact = Number.NEGATIVE_INFINITY
    session.shutdownOffset = -1
  }

  /**
   * Extends the sessions of unfenced brokers by `ms`, to make up for a period in which this controller processed no
   * heartbeats. Also raises each session's `lastContact` to at least `leastContact`.
   */
  prolong(image: MetadataImage, ms: Millis, leastContact: Millis): void {
    for (const session of this.#sessions.values()) {
      if (image.cluster.broker(session.id)?.fenced !== false || session.lastContact === Number.NEGATIVE_INFINITY)
        continue
      session.lastContact = Math.max(session.lastContact + ms, leastContact)
    }
  }

  isValid(brokerId: number, now: Millis, timeoutMs: Millis): boolean {
    const session = this.#sessions.get(brokerId)
    return session !== undefined && session.lastContact + timeoutMs > now
  }

  /** Returns the unfenced brokers whose session has expired, oldest heartbeat first. */
  expired(image: MetadataImage, now: Millis, timeoutMs: Millis): readonly number[] {
    const late: BrokerSession[] = []
    for (const session of this.#sessions.values()) {
      if (session.lastContact + timeoutMs > now) continue
      if (image.cluster.broker(session.id)?.fenced === false) late.push(session)
    }
    return late.sort((a, b) => a.lastContact - b.lastContact || a.id - b.id).map(session => session.id)
  }

  /** Returns the earliest session expiry time among the unfenced brokers. */
  firstExpiry(image: MetadataImage, timeoutMs: Millis): Millis {
    let first = Number.POSITIVE_INFINITY
    for (const session of this.#sessions.values()) {
      if (image.cluster.broker(session.id)?.fenced === false) first = Math.min(first, session.lastContact + timeoutMs)
    }
    return first
  }

  /** The lowest offset that all active brokers have replayed; Infinity if there are none. */
  lowestActiveOffset(image: MetadataImage): number {
    let lowest = Number.POSITIVE_INFINITY
    for (const session of this.#sessions.values()) {
      const broker = image.cluster.broker(session.id)
      if (broker === undefined || broker.fenced || broker.inControlledShutdown || session.shutdownOffset >= 0) continue
      lowest = Math.min(lowest, session.metadataOffset)
    }
    return lowest
  }

  /** Remembers that a broker process could not register. Returns whether that is news. */
  noteRefusal(incarnationId: string): boolean {
    if (this.#refused.has(incarnationId)) return false
    if (this.#refused.size >= REFUSED_MAX) this.#refused.clear()
    this.#refused.add(incarnationId)
    return true
  }
}
