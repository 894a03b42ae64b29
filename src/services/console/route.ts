/** What the server of the console and its routes know of each other. */

import type { Method } from '../../base/http.js'
import type { Broker } from '../../broker/create-broker.js'
import type { Client } from '../../kafka-client/client.js'
import type { ClientSettings } from '../../kafka-client/connections.js'
import type { RegistryAccess } from '../../serde/registry/registry-calls.js'
import type { HttpRequest, Route } from '../http/route.js'
import type { History } from './history/history.js'

export interface ConsoleRoute {
  readonly method: Method
  /** Begins with /api/. */
  readonly path: string
  /** The route changes nothing although its method is not GET, so a read-only console serves it. */
  readonly isReading?: boolean
  /** The result is sent as JSON. An HttpError or a Failure becomes `{ error }` with a matching status. */
  handle(request: HttpRequest, context: ConsoleContext): Promise<unknown>
}

/** A route for a link, which cannot carry the key of a session. It checks a ticket that a user got before. */
export interface TicketRoute extends Route {
  readonly takesTicket: true
}

/** The view of one user. It is the same object for all their requests, so a WeakMap can keep caches with it. */
export interface ConsoleContext {
  /** Has the permissions of the user. Its connections are shared, so requests must not wait in the broker. */
  readonly client: Client
  readonly settings: ClientSettings
  /** Null if people share an identity. */
  readonly userName: string | null
  /** Null without a schema registry. */
  readonly registry: RegistryAccess | null
  /** The node that serves the console; null for `ottla console`. Using it bypasses the user's permissions. */
  readonly node: Broker | null
  /** Only the console of a node has one. It has all topics and groups, whatever the user may see. */
  readonly history?: Pick<History, 'moments'>
  /** Aborted when the context ends. */
  readonly signal: AbortSignal
}
