import type { Broker } from '../broker.js'
import type { Identify } from '../http/caller.js'
import type { Route } from '../http/route.js'
import { withConfirmedAbsence } from './confirmed-absence.js'
import { RegistryState } from './state/registry-state.js'
import { TopicLog } from './store/topic-log.js'

export interface RegistryOptions {
  /** A node that has started. */
  readonly broker: Broker
  readonly identify: Identify
}

/** The schema registry of one run of a node. */
export interface Registry {
  /** They wait for the load of the schemas by themselves. */
  readonly routes: readonly Route[]
  /** Resolves after the load, which needs a leader of the schemas topic, or after `close`. Never rejects. */
  readonly ready: Promise<void>
  close(): void
}

export function openRegistry({ broker }: RegistryOptions): Registry {
  const log = new TopicLog(broker, () => new RegistryState())
  const routes: Route[] = []
  return { routes: routes.map(route => withConfirmedAbsence(route, log)), ready: log.ready, close: () => log.close() }
}
