/** A stuck consumer is found, and the healthy consumers that look most like it are not. */

import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { commitOffsets } from '#src/kafka-client/admin/group-offsets.js'
import { examineGroups } from '#src/tools/doctor/stuck-groups.js'
import { clientFor } from '../../../support/clients/kafka-client.js'
import { joinIdle } from '../../../support/idle-member.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { startProducer } from '../../../support/transactional-producer.js'
import { eventually } from '../../../support/wait.js'
import { expectParses } from '../../cli/admin/dry-program.js'

const MINUTE_MS = 60_000
const kafka = await startBrokerFor({ after })
const client = await clientFor({ after }, kafka.bootstrapServers)

/** Creates a topic and a group of the same name. The group has committed offset 1 of three records. */
async function lagging(name: string, readTopic: string | null = name) {
  await kafka.createTopics([name])
  await kafka.produce(name, ['a', 'b', 'c'])
  await commitOffsets(client, name, [{ topic: name, partition: 0, offset: 1 }])
  if (readTopic !== null) await joinIdle(client, 'classic', name, readTopic)
}

/** Returns the finding about a group, as the doctor sees it so many minutes from now. */
async function findingOf(group: string, minutes = 10, through = client) {
  const { findings } = await examineGroups(through, Date.now() + minutes * MINUTE_MS, 1, '')
  return findings.find(({ problem }) => problem.startsWith(`Group '${group}'`))
}

test('a member whose next record has waited for five minutes is stuck', async () => {
  await lagging('stuck')
  assert.equal(await findingOf('stuck', 4), undefined)
  const { problem, commands } = (await findingOf('stuck'))!
  assert.match(problem, /stuck or slow in stuck-0\. .* the offset 1 and is 10 minutes old\. The lag there is 2/)
  commands!.forEach(expectParses)
})

test('a group without members is not stuck', async () => {
  await lagging('stopped', null)
  assert.equal(await findingOf('stopped'), undefined)
})

test('a group that has moved on to another topic is not stuck in the old one', async () => {
  await kafka.createTopics(['other'])
  await lagging('moved', 'other')
  assert.equal(await findingOf('moved'), undefined)
})

test('a group that has only a marker and an aborted transaction left is not stuck', async () => {
  await kafka.createTopics(['exact'])
  const producer = await startProducer(() => kafka.brokers, 'exact', 0)
  for (const isCommitted of [true, false]) {
    await producer.send('exact', 0, ['x'])
    await producer.end(isCommitted)
  }
  await commitOffsets(client, 'exact', [{ topic: 'exact', partition: 0, offset: 1 }])
  await joinIdle(client, 'classic', 'exact', 'exact')
  assert.equal(await findingOf('exact'), undefined)

  await kafka.produce('exact', ['next'])
  await eventually(async () => assert.match((await findingOf('exact'))!.problem, /the offset 4 /))
})

test('a group that an old open transaction holds up is told about that transaction', async () => {
  await kafka.createTopics(['held'])
  const producer = await startProducer(() => kafka.brokers, 'held', 0)
  await producer.send('held', 0, ['open'])
  await commitOffsets(client, 'held', [{ topic: 'held', partition: 0, offset: 0 }])
  await joinIdle(client, 'classic', 'held', 'held')
  assert.equal(await findingOf('held', 4), undefined)
  const { problem, commands, runbook } = (await findingOf('held'))!
  assert.match(runbook ?? '', /#a-transaction-blocks-a-group$/)
  assert.match(problem, /waits for an open transaction in held-0\./)
  commands!.forEach(expectParses)
})

test('a member that commits while the doctor watches is catching up', async context => {
  await lagging('slow')
  const watching = await clientFor(context, kafka.bootstrapServers)
  // The doctor fetches the next record just before it begins to watch. From then on, the offset is higher.
  const fetch = context.mock.method(watching, 'toLeader')
  const ask = watching.toBroker.bind(watching)
  context.mock.method(watching, 'toBroker', async (...args: Parameters<typeof ask>) => {
    const response = await ask(...args)
    const isWatching = fetch.mock.calls.some(call => call.arguments[1]?.name === 'Fetch')
    if (!isWatching || args[1].name !== 'OffsetFetch') return response
    return JSON.parse(JSON.stringify(response).replaceAll('"committedOffset":1,', '"committedOffset":2,'))
  })
  assert.equal(await findingOf('slow', 10, watching), undefined)
  assert.notEqual(await findingOf('slow'), undefined)
})
