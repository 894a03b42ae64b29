import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { Produce } from '#protocol/messages/produce.js'
import type { Api, FieldSpec, Fields } from '#protocol/schema.js'
import { startBroker } from '#src/index.js'
import { versionMaxOf } from '#src/request/api-table.js'
import { CLIENT_APIS } from '#src/services/trace/client-apis.js'
import type { ApiBody } from '#src/services/trace/client-request.js'
import { canFilter } from '#src/services/trace/layouts.js'
import { connect, fetchFrom, produceRequest, valuesOf } from './support.js'

/** No handler returns this error. */
const error = ErrorCode.NETWORK_EXCEPTION
const NAMES = ['a', 'b']
const GROUPS = ['g', 'h']

/** A request whose lists have two elements: the topics a and b, the partitions 0 and 1, the groups g and h. */
function sample(fields: Fields, ids: readonly string[], index = 0): ApiBody {
  const valueFor = (name: string, spec: FieldSpec, at: number): unknown => {
    if (/^(cursor|forgottenTopicsData|configs|assignments)$/.test(name)) return undefined
    if (spec.kind === 'array') return [0, 1].map(each => valueFor(name, spec.element!, each))
    if (spec.kind === 'struct') return sample(spec.fields!, ids, at)
    if (/^(name|topic|topicNames?|resourceName)$/.test(name)) return NAMES[at]
    if (/^(groupIds?|groups|groupsNames|key|coordinatorKeys)$/.test(name)) return GROUPS[at]
    if (/^(index|partitions?|partitionIndex(es)?)$/.test(name)) return at
    if (spec.kind === 'string') return 'x'
    if (name === 'producerIdFilters') return at
    return { topicId: ids[at], acks: 1, resourceType: 2, replicaId: -1, timeoutMs: 30_000 }[name]
  }
  return Object.fromEntries(Object.entries(fields).map(([name, { spec }]) => [name, valueFor(name, spec, index)]))
}

/** Each place of a response with an error code, such as 'g/a/1', and whether it has the injected error. */
function placesOf(message: ApiBody, ids: readonly string[], outer: readonly unknown[] = []): [string, boolean][] {
  const { name, topic, topicName, resourceName, topicId, groupId, key } = message
  const own =
    message.partitionIndex ??
    message.index ??
    message.partition ??
    message.partitionId ??
    (name || topic || topicName || resourceName || groupId || key || NAMES[ids.indexOf(topicId)])
  const path = own === undefined ? outer : [...outer, own]
  const inner = Object.values(message)
    .filter(Array.isArray)
    .flat()
    .filter(element => typeof element === 'object')
  const isFailed = (message.errorCode ?? message.partitionErrorCode) === error
  return [[path.join('/'), isFailed], ...inner.flatMap(element => placesOf(element, ids, path))]
}

/** Sends a sample of each version of the APIs while a fault with this filter is active. */
async function* outcomes(t: TestContext, filter: object, isWanted: (api: Api) => boolean) {
  await using kafka = await startBroker({ topics: { a: 2, b: 2 }, options: { 'delete.topic.enable': false } })
  const peer = await connect(t, kafka)
  const { topics } = await peer.send(Metadata, 12, { topics: null })
  const ids = NAMES.map(wanted => topics.find(({ name }) => name === wanted)!.topicId)
  for (const api of [...CLIENT_APIS.values()].filter(isWanted)) {
    const last = api.name === 'AddPartitionsToTxn' ? 3 : versionMaxOf(api, false)
    if (api.name.includes('ShareGroup')) await peer.send(FindCoordinator, 3, { key: 'h' })
    // Earlier versions of DescribeLogDirs have no error code.
    for (let version = api.name === 'DescribeLogDirs' ? 3 : api.versions.from; version <= last; version++) {
      const fault = kafka.fault({ api: api.name, error, ...filter })
      const request = sample(api.request.fields, api.name === 'Metadata' && version < 12 ? [] : ids)
      const places = placesOf(await peer.send(api, version, request), ids)
      const what = `${api.name} ${version}`
      assert.equal(fault.hits, 1, what)
      fault.remove()
      const named = (wanted: boolean) => places.filter(([, isFailed]) => isFailed === wanted).map(([place]) => place)
      yield { name: api.name, version, what, failed: named(true).sort(), others: named(false) }
    }
  }
}

/** Their responses have no error codes for topics. */
const FAIL_WHOLE = ['DescribeLogDirs', 'ListPartitionReassignments']

test('every version of every API returns the error', async t => {
  for await (const { name, what, failed } of outcomes(t, {}, () => true)) {
    assert.notDeepEqual(failed, [], what)
    if (name === 'Fetch' || name === 'Produce') assert.deepEqual(failed, ['a/0', 'a/1', 'b/0', 'b/1'], what)
    if (name === 'Metadata') assert.deepEqual(failed, ['a', 'b'], what)
  }
})

test('a partition filter fails only that partition, by topic name or id', async t => {
  const filter = { topic: 'b', partition: 1 }
  for await (const { name, version, what, failed, others } of outcomes(t, filter, api => canFilter(api, 'partition'))) {
    const hasGroups = (name === 'OffsetFetch' && version >= 8) || name === 'DescribeShareGroupOffsets'
    assert.deepEqual(failed, FAIL_WHOLE.includes(name) ? [''] : hasGroups ? ['g/b/1', 'h/b/1'] : ['b/1'], what)
    // The samples of these two fail as a whole, because their group does not exist.
    if (FAIL_WHOLE.includes(name) || name === 'OffsetFetch' || name === 'OffsetDelete') continue
    const ofFirstGroup = others.map(place => place.replace(/^g\//, ''))
    assert.deepEqual(ofFirstGroup.filter(place => /^[ab]\/\d$/.test(place)).sort(), ['a/0', 'a/1', 'b/0'], what)
  }
})

test('a topic filter fails only that topic', async t => {
  const isWanted = (api: Api) => canFilter(api, 'topic') && !FAIL_WHOLE.includes(api.name)
  for await (const { what, failed, others } of outcomes(t, { topic: 'a' }, isWanted)) {
    assert.match(failed.join(' '), /^(a|a\/0 a\/1|g\/a\/0 g\/a\/1 h\/a\/0 h\/a\/1)$/, what)
    assert.deepEqual(
      others.filter(place => failed.includes(place)),
      [],
      what,
    )
  }
})

test('a group filter fails only that group', async t => {
  const isWanted = (api: Api) => canFilter(api, 'group') && !api.name.endsWith('Configs')
  for await (const { what, failed, others } of outcomes(t, { group: 'g' }, isWanted)) {
    assert.notDeepEqual(failed, [], what)
    assert.equal(others.includes('h'), failed.includes('g'), what)
  }
})

test('several faults share a Produce: failed partitions are not written, and the rest is', async t => {
  await using kafka = await startBroker({ topics: { a: 3 } })
  kafka.fault({ api: 'Produce', partition: 0, error: 'NOT_LEADER_OR_FOLLOWER' })
  kafka.fault({ topic: 'a', partition: 2, error: 'NOT_ENOUGH_REPLICAS' })
  const misses = [{ topic: 'b' }, { group: 'g' }, { clientId: 'other' }, { api: 'Fetch' }, { partition: 0 }]
  const missed = misses.map(filter => kafka.fault({ ...filter, error }))
  const { responses } = await (await connect(t, kafka)).send(Produce, 9, produceRequest('x', [0, 1, 2]))
  const results = responses[0]!.partitionResponses.map(
    ({ index, errorCode, baseOffset }) => `${index} ${errorCode} ${baseOffset}`,
  )
  assert.deepEqual(results.sort(), ['0 6 -1', '1 0 0', '2 19 -1'])
  assert.deepEqual(await Promise.all([0, 1, 2].map(partition => valuesOf(kafka, partition))), [[], ['x'], []])
  assert.deepEqual(
    missed.map(({ hits }) => hits),
    [0, 0, 0, 0, 0],
  )
})

test('a failed Metadata request has the brokers and creates no topic', async t => {
  await using kafka = await startBroker({ topics: ['a'] })
  const peer = await connect(t, kafka)
  const fault = kafka.fault({ api: 'Metadata', error })
  await peer.send(Metadata, 12, { topics: [] })
  assert.equal(fault.hits, 0)
  const { brokers } = await peer.send(Metadata, 12, { topics: [{ name: 'new' }], allowAutoTopicCreation: true })
  assert.equal(brokers.length, 1)
  const { topics } = await peer.send(Metadata, 12, { topics: null })
  assert.deepEqual(
    topics.map(({ name, errorCode, partitions }) => [name, errorCode, partitions]),
    [['a', error, []]],
  )
})

test('a fault finds the partitions of a fetch session, and leaves other sessions alone', async t => {
  await using kafka = await startBroker({ topics: { a: 3 }, records: { a: [{ value: 'x', partition: 0 }] } })
  const peer = await connect(t, kafka)
  const { sessionId } = await fetchFrom(peer, [0, 1, 2], { sessionEpoch: 0 })
  const missed = kafka.fault({ api: 'Fetch', partition: 2, error })
  const forgottenTopicsData = [{ topic: 'a', partitions: [2] }]
  const untouched = await fetchFrom(peer, [], { sessionId, sessionEpoch: 1, forgottenTopicsData })
  assert.deepEqual([untouched.errorCode, untouched.sessionId, missed.hits], [0, sessionId, 0])
  kafka.fault({ api: 'Fetch', partition: 1, error })
  const moved = await fetchFrom(await connect(t, kafka), [], { sessionId, sessionEpoch: 2 })
  assert.equal(moved.errorCode, ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
  const hit = await fetchFrom(peer, [], { sessionId, sessionEpoch: 2 })
  const results = hit.responses[0]!.partitions.map(({ errorCode, records }) => [errorCode, records!.length > 0])
  assert.deepEqual([hit.sessionId, ...results], [0, [0, true], [error, false]])
})
