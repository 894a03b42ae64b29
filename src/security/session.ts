import type { SecurityProtocol } from '../config/listeners.js'
import { ANONYMOUS, type Principal } from './principal.js'

/**
 * The identity of the client on a connection. A connection has one session object from its login until it is closed, so
 * the object can serve as a cache key.
 */
export interface Session {
  readonly principal: Principal
  /** The client's address without a port: '127.0.0.1', '::1'. */
  readonly clientAddress: string
  readonly securityProtocol: SecurityProtocol
  /** The SASL mechanism of the login, or null. */
  readonly mechanism: string | null
}

/** The session of a client that has not identified itself. */
export function anonymousSession(clientAddress: string, securityProtocol: SecurityProtocol = 'PLAINTEXT'): Session {
  return { principal: ANONYMOUS, clientAddress, securityProtocol, mechanism: null }
}

/** The session of a node's requests to itself, which bypass authorization. Test for it with `===`. */
export const OWN_SESSION: Session = anonymousSession('127.0.0.1')
