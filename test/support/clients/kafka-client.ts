import { loadClientSettings } from '#src/cli/connection/client-settings.js'
import { Client } from '#src/kafka-client/client.js'

/** Returns a Kafka client like the one that the `ottla` command uses. */
export async function clientOf(bootstrapServer: string, timeout = 60_000): Promise<Client> {
  return new Client(await loadClientSettings({ bootstrapServer, timeout }), () => {})
}

/** Returns a client that is closed after the test. */
export async function clientFor(context: { after(close: () => void): void }, address: string): Promise<Client> {
  const client = await clientOf(address)
  context.after(() => client.close())
  return client
}
