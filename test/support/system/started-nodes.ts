import { type SchemaDefinitions, startBroker, startCluster } from '#src/index.js'

type Cleaning = { after(close: () => Promise<void>): void }

/** Starts a broker that is closed after the test. Pass node:test's `{ after }` to keep it for the whole test file. */
export async function startBrokerFor<Schemas extends SchemaDefinitions = never>(
  context: Cleaning,
  options?: Parameters<typeof startBroker<Schemas>>[0],
) {
  const broker = await startBroker(options)
  context.after(() => broker.close())
  return broker
}

/** Like `startBrokerFor`, but starts a cluster. */
export async function startClusterFor<Schemas extends SchemaDefinitions = never>(
  context: Cleaning,
  options?: Parameters<typeof startCluster<Schemas>>[0],
) {
  const cluster = await startCluster(options)
  context.after(() => cluster.close())
  return cluster
}
