import type { ListenerKind } from '#protocol/schema.js'
import { addCount } from '../base/lists.js'

/** Limits on the number of connections. */
export interface ConnectionCountLimits {
  /** `max.connections`, applied to broker and controller listeners separately. Excess connections wait unread. */
  readonly connectionsMax: number
  /** `listener.name.<listener>.max.connections`, for listeners that set it. */
  readonly connectionsMaxByListener: ReadonlyMap<string, number>
  /**
   * The inter-broker listener, if clients use other listeners. Its connections do not wait when `max.connections` is
   * reached: a connection of another listener is closed instead.
   */
  readonly protectedListener: string | null
  /** `max.connections.per.ip` and its overrides by address. Further connections are closed. */
  readonly connectionsPerIpMax: number
  readonly connectionsPerIpOverrides: ReadonlyMap<string, number>
}

/** The properties by which connections are counted. */
export interface CountedConnection {
  readonly kind: ListenerKind
  readonly listener: string
  readonly address: string
}

/**
 * Counts connections as Kafka does. Connections of controllers are counted separately, so that clients cannot block the
 * quorum.
 */
export class ConnectionCounts {
  readonly #ofKind: Record<ListenerKind, number> = { broker: 0, controller: 0 }
  readonly #ofListener = new Map<string, number>()
  readonly #ofAddress: Record<ListenerKind, Map<string, number>> = { broker: new Map(), controller: new Map() }

  /** Whether the address may have another connection. */
  mayHave({ kind, address }: CountedConnection, limits: ConnectionCountLimits): boolean {
    return (this.#ofAddress[kind].get(address) ?? 0) < addressLimit(limits, address)
  }

  /** Whether the limits of the listener and of the node allow another connection. If not, the connection waits. */
  hasPlace({ kind, listener }: CountedConnection, limits: ConnectionCountLimits): boolean {
    const { connectionsMax, connectionsMaxByListener, protectedListener } = limits
    const ofListener = this.#ofListener.get(listener) ?? 0
    if (ofListener >= (connectionsMaxByListener.get(listener) ?? connectionsMax)) return false
    return listener === protectedListener || this.#ofKind[kind] < connectionsMax
  }

  /** The number of broker or controller connections above `max.connections`. */
  excess(kind: ListenerKind, { connectionsMax }: ConnectionCountLimits): number {
    return Math.max(0, this.#ofKind[kind] - connectionsMax)
  }

  add(connection: CountedConnection): void {
    this.#change(connection, 1)
  }

  remove(connection: CountedConnection): void {
    this.#change(connection, -1)
  }

  #change({ kind, listener, address }: CountedConnection, by: number): void {
    this.#ofKind[kind] += by
    addCount(this.#ofListener, listener, by)
    addCount(this.#ofAddress[kind], address, by)
  }
}

/** The number of connections that an address may have. */
export function addressLimit(limits: ConnectionCountLimits, address: string): number {
  // Ignore the interface in an IPv6 address, as in fe80::1%eth0.
  return limits.connectionsPerIpOverrides.get(address.replace(/%.*$/, '')) ?? limits.connectionsPerIpMax
}
