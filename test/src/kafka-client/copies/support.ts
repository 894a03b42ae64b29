import type { CopyWriter } from '#src/config/copy-writer.js'
import type { Client } from '#src/kafka-client/client.js'
import { CopyAppender, type CopyWrite } from '#src/kafka-client/copies/copy-appender.js'
import { createCopy, newCopyWriter } from '#src/kafka-client/copies/copy-topics.js'
import { checked } from '#src/kafka-client/failure.js'
import { fetchFromLeader, produceToLeader } from '#src/kafka-client/leader-requests.js'
import { sourceBatch } from '../../../support/copied-batches.js'

interface CopyChoices {
  readonly kind?: CopyWriter['kind']
  readonly partitions?: number
  readonly replicationFactor?: number
  readonly options?: Readonly<Record<string, string>>
}

/** Creates a copy, and returns requests for its partition 0. */
export async function newCopy(client: Client, topic: string, choices: CopyChoices = {}) {
  const { kind = 'mirror', partitions = 1, replicationFactor = 3 } = choices
  const writer = newCopyWriter(kind, 'east', null)
  const options = new Map(Object.entries({ 'retention.ms': '-1', ...choices.options }))
  const definition = { name: topic, partitions, replicationFactor, options }
  const topicId = await createCopy(client, definition, writer)
  const appender = new CopyAppender(client, writer)
  const first = { topic, topicId, partition: 0, afterOffset: 0 }
  const locate = async () => ({ ...(await client.topics([topic]))[0]!.partitions[0]!, topicId })
  const limits = { isCommitted: true, waitMs: 100, partitionBytes: 1 << 20 }
  return {
    writer,
    definition,
    appender,
    first,
    locate,
    write: async (write: Partial<CopyWrite> = {}) => (await appender.append([{ ...first, ...write }]))[0]!,
    fetch: (offset: number) =>
      client.retrying(async () =>
        checked((await fetchFromLeader(client, [{ ...(await locate()), offset }], limits))[0]!, topic),
      ),
    produce: () =>
      client.retrying(async () => {
        const [result] = await produceToLeader(client, [{ ...(await locate()), records: sourceBatch(0) }], 30_000)
        return checked(result!, topic).baseOffset
      }),
  }
}
