/** The interface between the console's server and its routes. */

import type { Method } from '../../base/http.js'
import type { Broker } from '../../broker/create-broker.js'
import type { Client } from '../../kafka-client/client.js'
import type { ClientSettings } from '../../kafka-client/connections.js'
import type { RegistryAccess } from '../../serde/registry/registry-calls.js'
import type { HttpRequest, Route } from '../http/route.js'
import type { History } from './history/history.js'

export interface ConsoleRoute {
  readonly method: Method
  /** The URL path, which begins with /api/. */
  readonly path: string
  /** The route changes nothing although its method is not GET, so a read-only console serves it. */
  readonly isReading?: boolean
  /** The result is sent as JSON. An HttpError or a Failure becomes `{ error }` with a matching status. */
  handle(request: HttpRequest, context: ConsoleContext): Promise<unknown>
}

export function route(method: Method, path: string, handle: ConsoleRoute['handle']): ConsoleRoute {
  return { method, path, handle }
}

/** Declares a route that a read-only console serves although its method is not GET. */
export function readingRoute(method: Method, path: string, handle: ConsoleRoute['handle']): ConsoleRoute {
  return { method, path, handle, isReading: true }
}

/** A route for a download link. A link cannot send the session key, so the route checks a one-time ticket instead. */
export interface TicketRoute extends Route {
  readonly takesTicket: true
}

/** The client and settings of one user. All their requests get the same object, so it can key a WeakMap of caches. */
export interface ConsoleContext {
  /** A client with the user's permissions. Avoid long polls, which would block the user's other requests. */
  readonly client: Client
  readonly settings: ClientSettings
  /** The name of the signed-in user. Null if all users share one Kafka identity. */
  readonly userName: string | null
  readonly registry: RegistryAccess | null
  /** The node that serves the console; null for `ottla console`. Using it bypasses the user's permissions. */
  readonly node: Broker | null
  /** The node's measurements; absent for `ottla console`. They are not filtered by the user's permissions. */
  readonly history?: Pick<History, 'snapshots' | 'traffic' | 'lagsOf'>
  /** Aborted when this context is discarded, as after signing out or a node restart. */
  readonly signal: AbortSignal
}
