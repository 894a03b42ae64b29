import { type EmbeddedBroker, type EmbeddedCluster, type Logger, startBroker, startCluster } from 'ottla'
import * as jest from 'ottla/jest'
import * as vitest from 'ottla/vitest'

/** Compiled without the types of Node.js. */
export async function run(logger: Logger): Promise<readonly string[]> {
  const broker = await startBroker({ logger })
  await broker.close()
  await using cluster = await startCluster({ brokers: 3 })
  return cluster.nodes.map(node => node.bootstrapServers)
}

export const brokers: EmbeddedBroker[] = [jest.setupBroker(), vitest.setupBroker({ topics: { orders: 3 } })]
export const clusters: EmbeddedCluster[] = [jest.setupCluster({ brokers: 3 }), vitest.setupCluster()]
// @ts-expect-error: the arguments have types
jest.setupBroker({ port: 'any' })
// @ts-expect-error: the result has a type
vitest.setupBroker().nodes
