import { buildBatch } from '#protocol/records/build.js'
import type { Client } from '#src/kafka-client/client.js'
import { checked } from '#src/kafka-client/failure.js'
import { produceToLeader } from '#src/kafka-client/leader-requests.js'
import { getTopics } from '#src/kafka-client/partitions.js'

/** Writes values to each partition over the network. The test control `produce` would bypass the request counters. */
export async function produceToAll(client: Client, topic: string, values: readonly string[]): Promise<void> {
  const [found] = await getTopics(client, [topic])
  const records = buildBatch({
    records: values.map(value => ({ timestamp: Date.now(), key: null, value: Buffer.from(value) })),
  })
  for (const partition of found!.partitions) {
    const [result] = await produceToLeader(client, [{ ...partition, topicId: found!.id, records }], 30_000)
    checked(result!, topic)
  }
}
