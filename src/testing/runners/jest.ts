import { afterAll, beforeAll } from '@jest/globals'
import {
  type ContentWith,
  type EmbeddedBroker,
  type EmbeddedCluster,
  type SchemaDefinitions,
  type SeedPath,
  type StartBrokerOptions,
  type StartClusterOptions,
  startBroker,
  startCluster,
} from '../../index.js'
import { runningLast } from './jest-hook-order.js'
import { setup } from './setup.js'

const hooks = { beforeAll, afterAll: runningLast(afterAll) }

/**
 * Starts a broker before the tests of this file or `describe` block, and closes it after them. Use the result in tests
 * and hooks.
 *
 *     const kafka = setupBroker({ topics: { orders: 3 } })
 *     beforeEach(() => kafka.reset())
 */
export function setupBroker<Schemas extends SchemaDefinitions = never, Seed extends SeedPath = never>(
  options?: StartBrokerOptions & { readonly schemas?: Schemas; readonly seed?: Seed | NoInfer<SeedPath> },
): EmbeddedBroker<ContentWith<Schemas | Seed>> {
  return setup('setupBroker', hooks, () => startBroker<Schemas, Seed>(options))
}

/** Like `setupBroker`, for a cluster. */
export function setupCluster<Schemas extends SchemaDefinitions = never, Seed extends SeedPath = never>(
  options?: StartClusterOptions & { readonly schemas?: Schemas; readonly seed?: Seed | NoInfer<SeedPath> },
): EmbeddedCluster<ContentWith<Schemas | Seed>> {
  return setup('setupCluster', hooks, () => startCluster<Schemas, Seed>(options))
}
