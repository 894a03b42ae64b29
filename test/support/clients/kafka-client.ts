import { DeleteRecords } from '#protocol/messages/delete-records.js'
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

/** Returns the text of a client's properties file for SASL/PLAIN without TLS. */
export function plainLogin(username: string, password: string): string {
  const module = 'org.apache.kafka.common.security.plain.PlainLoginModule'
  const jaas = `${module} required username="${username}" password="${password}";`
  return `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${jaas}\n`
}

/** Deletes the records of partition 0 below `offset`. */
export function deleteBefore(client: Client, name: string, offset: number) {
  const topics = [{ name, partitions: [{ partitionIndex: 0, offset }] }]
  return client.toAny(DeleteRecords, { topics, timeoutMs: 60_000 })
}
