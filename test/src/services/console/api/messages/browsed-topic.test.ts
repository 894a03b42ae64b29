import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { BrowsedTopic, existingTopic } from '#src/services/console/api/messages/browsed-topic.js'
import { clientFor } from '../../../../../support/clients/kafka-client.js'
import { fillUntilRemote, storeOptions, TIERED, temporaryStore } from '../../../../../support/tiered-topic.js'

test('remote records are waited for, although each response is empty until the store has answered', async context => {
  await using kafka = await startBroker({
    options: storeOptions(temporaryStore()),
    topics: { events: { config: TIERED } },
  })
  await fillUntilRemote(kafka.bootstrapServers, 'events')
  const client = await clientFor(context, kafka.bootstrapServers)
  const log = new BrowsedTopic(client, await existingTopic(client, 'events'))
  const [bounds] = await log.bounds([0])
  let emptyResponses = 0
  const toLeader = client.toLeader.bind(client)
  client.toLeader = async (partitions, api, request) => {
    const response = await toLeader(partitions, api, request)
    if (api.name !== 'Fetch' || emptyResponses-- <= 0) return response
    const { responses } = response as unknown as { responses: { partitions: object[] }[] }
    Object.assign(responses[0]!.partitions[0]!, { records: null })
    return response
  }
  emptyResponses = 6
  const batches = await log.fetch(bounds!, 0, 1)
  assert.ok(Array.isArray(batches) && batches[0]!.header.baseOffset === 0)
  emptyResponses = 6
  assert.equal(await log.fetch(bounds!, 12, 1), null, 'local records get only the usual four attempts')
})
