import { OWN_SESSION, type Session } from '../security/session.js'
import type { Login } from './login.js'

/** The connection id of requests that a node sends to itself. */
export const OWN_PROCESS = -1

/** The properties of a client's connection that handlers use. */
export interface ClientConnection {
  readonly clientPort: number
  /** The name and version of the client software, as sent in ApiVersions (KIP-511). */
  software: { readonly name: string; readonly version: string } | null
  /** Whether another connection with the same client id and principal has a request in progress. */
  readonly hasBusySibling?: boolean
}

/** The information about a request, other than its body, that is available to handlers. */
export interface RequestContext {
  /** The version of the request, for the few handlers whose behaviour depends on it. */
  readonly apiVersion: number
  readonly correlationId: number
  readonly clientId: string | null
  /** The name of the listener that received the request, as configured in `listeners`. */
  readonly listenerName: string
  /** Whether the request came on a broker listener or a controller listener. */
  readonly listenerKind: 'broker' | 'controller'
  /** The client's IP address, such as '127.0.0.1'. A forwarded request has the address of the original client. */
  readonly clientAddress: string
  /** Who sent the request. A forwarded request has the principal and address of the original client. */
  readonly session: Session
  /** The SASL login. Only connections of a listener with SASL have one. */
  readonly login?: Login | null
  /** The client's connection. Only requests that arrived directly on a connection have one. */
  readonly connection?: ClientConnection
  /** The request came inside an Envelope. */
  readonly isForwarded: boolean
  /** Tells the audit log that the active controller has answered this part of the request, and so has logged it. */
  readonly onForwarded?: (request: unknown, response: object) => void
  /** The id of the connection, unique within this process; OWN_PROCESS for a request that a node sends to itself. */
  readonly connectionId: number
  /**
   * Calls `forget` once when the connection is closed or half-closed, and returns a function that unsubscribes.
   * `isByClient` is false if this node closed the connection. `isReset` is true if it has ended with an error.
   */
  onClose(forget: (isByClient?: boolean, isReset?: boolean) => void): () => void
}

/** The context of a request that this process sends to itself. */
export function ownRequestContext(
  listenerName: string,
  listenerKind: RequestContext['listenerKind'],
  apiVersion: number,
): RequestContext {
  return {
    apiVersion,
    correlationId: 0,
    clientId: null,
    listenerName,
    listenerKind,
    clientAddress: '127.0.0.1',
    session: OWN_SESSION,
    isForwarded: false,
    connectionId: OWN_PROCESS,
    onClose: () => () => {},
  }
}
