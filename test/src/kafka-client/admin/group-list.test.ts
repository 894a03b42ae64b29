import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { startBroker } from '#src/index.js'
import { groupLags } from '#src/kafka-client/admin/group-list.js'
import { groupOffsets } from '#src/kafka-client/admin/group-offsets.js'
import { Survey } from '#src/kafka-client/admin/survey.js'
import { clientFor } from '../../../support/clients/kafka-client.js'

const kafka = await startBroker()
const client = await clientFor({ after }, kafka.bootstrapServers)
after(() => kafka.close())
await kafka.createTopics({ jobs: 1 })
await kafka.produce('jobs', [{ value: 'a' }, { value: 'b' }])
const offsets = Array.from({ length: 450 }, (_, at) => at % 4)
await Promise.all(
  offsets.map((offset, at) => groupOffsets(client, `g${1000 + at}`).write([{ topic: 'jobs', partition: 0, offset }])),
)

test('the lag of hundreds of groups takes a few requests', async () => {
  const requests = kafka.fault({ delay: 1 })
  const groups = await groupLags(new Survey(client, 60_000))
  requests.remove()
  assert.deepEqual(
    groups.map(({ lag }) => lag),
    offsets.map(offset => Math.max(2 - offset, 0)),
  )
  assert.ok(requests.hits <= 7, `${requests.hits} requests`)
})

test('groups whose offsets cannot be read are listed without a lag', async () => {
  const fault = kafka.fault({ api: 'OffsetFetch', error: 'COORDINATOR_LOAD_IN_PROGRESS', times: 1 })
  const survey = new Survey(client, 60_000)
  const groups = await groupLags(survey)
  assert.deepEqual([fault.hits, groups.length, groups[0]!.lag, groups.at(-1)!.lag], [1, 450, null, 1])
  assert.deepEqual(survey.gaps, ['Some groups could not be read: COORDINATOR_LOAD_IN_PROGRESS.'])
})

test('the known part of a lag is reported if the end of a partition is unknown', async () => {
  await kafka.createTopics({ pair: 2 })
  await groupOffsets(client, 'pair').write([0, 1].map(partition => ({ topic: 'pair', partition, offset: 0 })))
  const { lag, lagAtLeast } = (await groupLags(new Survey(client, 60_000), new Map([['pair-0', 200]]))).at(-1)!
  assert.deepEqual([lag, lagAtLeast], [null, 200])
})

test('a coordinator that waits neither makes its broker silent, nor holds up other reads', async () => {
  const fault = kafka.fault({ api: 'ListGroups', noResponse: true })
  const survey = new Survey(client)
  assert.deepEqual(await groupLags(survey, new Map()), [])
  assert.deepEqual(await groupLags(survey, new Map()), [])
  assert.notEqual(await survey.ask(1, DescribeLogDirs, { topics: [] }), null)
  assert.deepEqual(survey.gaps, ['The groups on node 1 are unavailable: it may be waiting for other replicas.'])
  assert.deepEqual({ isSilent: survey.isSilent(1), requests: fault.hits }, { isSilent: false, requests: 1 })
})

test('a silent broker is reported instead of awaited', async () => {
  kafka.fault({ api: 'ListGroups', noResponse: true })
  kafka.fault({ api: 'Metadata', skip: 1, noResponse: true })
  const survey = new Survey(client, 50)
  assert.deepEqual(await groupLags(survey, new Map()), [])
  assert.deepEqual(survey.gaps, ['Node 1 does not respond.'])
})
