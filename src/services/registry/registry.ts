import type { Broker } from '../../broker/create-broker.js'
import { JobThread, scriptBeside } from '../../runtime/node/job-thread.js'
import { RegistryState } from '../../serde/registry/state/registry-state.js'
import type { CompatibilityLevel } from '../../serde/registry/stored/records.js'
import type { Identify } from '../http/logins.js'
import type { Route } from '../http/route.js'
import { withConfirmedAbsence } from './confirmed-absence.js'
import { ParsedSchemas, type SchemaThread } from './operations/parsed-schemas.js'
import { registryRoutes } from './rest/routes.js'
import { TopicLog } from './store/topic-log.js'
import { SchemaIdCheck } from './validation/schema-id-check.js'

export interface RegistryOptions {
  /** The node that hosts the registry. It must have started. */
  readonly broker: Broker
  readonly identify: Identify
}

/** The schema registry of a node, from the node's start until it stops. */
export interface Registry {
  /** The REST routes. They may be called before `ready` resolves; requests then wait until the schemas are loaded. */
  readonly routes: readonly Route[]
  /** Resolves when the schemas topic is loaded or the registry is closed. Never rejects. */
  readonly ready: Promise<void>
  /** Returns the schemas and settings that have been read so far. */
  state(): RegistryState
  close(): void
}

/** The worker thread for large schemas, shared by all registries in the process. It starts with its first job. */
let thread: SchemaThread | undefined

export function openRegistry({ broker, identify }: RegistryOptions): Registry {
  const parts = broker.parts!
  const { clock, logger } = parts.ports
  const log = new TopicLog(broker, () => new RegistryState())
  thread ??= new JobThread(scriptBeside(import.meta.url, 'schema-worker'))
  const schemas = new ParsedSchemas(thread, logger)
  const defaultLevel = parts.config().get('registry.compatibility.level').toUpperCase() as CompatibilityLevel
  const routes = registryRoutes({ log, identify, clock, defaultLevel, clusterId: () => broker.clusterId, schemas })
  if (parts.broker !== null) {
    parts.broker.replicas.schemaCheck = new SchemaIdCheck({
      log,
      parse: (state, version) => schemas.parse(state, version),
    })
  }
  return {
    routes: routes.map(route => withConfirmedAbsence(route, log)),
    ready: log.ready,
    state: () => log.content,
    close: () => log.close(),
  }
}
