import assert from 'node:assert/strict'
import { test } from 'node:test'
import { encodeRequest } from '#protocol/frame.js'
import { AlterUserScramCredentials } from '#protocol/messages/alter-user-scram-credentials.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { JoinGroup } from '#protocol/messages/join-group.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { Produce } from '#protocol/messages/produce.js'
import { SaslAuthenticate } from '#protocol/messages/sasl-authenticate.js'
import type { Api } from '#protocol/schema.js'
import { startBroker } from '#src/index.js'
import { type ApiBody, readClientRequest } from '#src/services/trace/client-request.js'
import { ENTRIES_MAX, SIZE_MAX, TraceLog } from '#src/services/trace/trace-log.js'
import { parseRequestFilter } from '#src/testing/controls/faults/request-filter.js'
import { VirtualClock } from '../../../support/virtual-clock.js'
import { connect, fetchFrom, produce, produceRequest } from '../../testing/controls/faults/support.js'

const ALL = parseRequestFilter('trace', {}, new Set())

function add(log: TraceLog, api: Api, body: ApiBody, clientId = 'test') {
  const frame = Buffer.concat(
    encodeRequest(api, { version: api.versions.to, correlationId: 0, clientId }, body),
  ).subarray(4)
  return log.addRequest(readClientRequest(1, frame)!, frame, 0)
}

test('a trace shows requests, faults and rebalances as data and as text', async t => {
  await using kafka = await startBroker({ topics: { a: 2 } })
  const peer = await connect(t, kafka, 'a\u001b\n')
  kafka.fault({ error: 'NOT_LEADER_OR_FOLLOWER', times: 1 })
  for (const value of ['small', 'large'.repeat(20_000)]) await produce(peer, value)
  for (const partition of [0, 1, 1, 1]) await fetchFrom(peer, [partition])
  await peer.send(FindCoordinator, 0, { key: 'g' })
  const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }]
  await peer.send(JoinGroup, 0, { groupId: 'g', memberId: '', sessionTimeoutMs: 60_000, protocolType: 'x', protocols })
  const trace = kafka.trace()
  assert.deepEqual(trace.text.replace(/^ *[\d.]+ {2}node 1 {2}| in \d+ ms|-[\da-f-]{36}/gm, '').split('\n'), [
    'a\\u001b\\n  Produce v9, topic a, 1 record -> NOT_LEADER_OR_FOLLOWER [fault: error]',
    'a\\u001b\\n  Produce v9, topic a, 1 record -> ok',
    'a\\u001b\\n  Fetch v12, topic a -> 1 record',
    'a\\u001b\\n  Fetch v12, topic a -> 0 records (3 times)',
    'a\\u001b\\n  FindCoordinator v0, group g -> ok',
    'a\\u001b\\n  JoinGroup v0, group g -> generation 1',
    'group g rebalances: new member a\\u001b\\n',
    "Warning: The producer 'a\\u001b\\n' has retried a write to a without idempotence, which can duplicate and reorder records. Turn on idempotence.",
  ])
  assert.deepEqual(JSON.parse(JSON.stringify(trace)), trace)
  const { request, errors, fault } = trace.requests[0]!
  assert.deepEqual([request!.acks, errors, fault], [-1, ['NOT_LEADER_OR_FOLLOWER'], 'error'])
  const filters = [{ api: 'Fetch' }, { topic: 'a' }, { group: 'g' }, { group: 'h' }, { clientId: 'b' }, { nodeId: 1 }]
  const counts = filters
    .map(filter => kafka.trace(filter))
    .map(each => `${each.requests.length} ${each.rebalances.length}`)
  assert.deepEqual(counts, ['4 0', '6 0', '2 1', '0 0', '0 0', '8 1'])
  assert.throws(() => kafka.trace({ api: 'fetch' }), /trace: unknown API 'fetch': did you mean 'Fetch'/)
})

test('topic ids have their names, also after the topic was deleted', async t => {
  await using kafka = await startBroker({ topics: ['a'] })
  const peer = await connect(t, kafka)
  const { topicId } = (await peer.send(Metadata, 12, { topics: null })).topics[0]!
  const sent = produceRequest('x')
  await peer.send(Produce, 13, { ...sent, topicData: [{ ...sent.topicData[0]!, topicId }] })
  await peer.send(DeleteTopics, 5, { topicNames: ['a'], timeoutMs: 30_000 })
  assert.equal(kafka.trace({ api: 'Produce', topic: 'a' }).requests[0]!.request!.topicData[0].name, 'a')
})

test('credentials are neither kept nor shown', () => {
  const log = new TraceLog(new VirtualClock())
  const secret = Buffer.from('sesame')
  const names = ['ssl.key.password', 'listener.name.x.plain.sasl.jaas.config', 'unknown']
  const configs = [...names.map(name => ({ name, value: 'sesame' })), { name: 'retention.ms', value: '5' }]
  const entries = [
    add(log, SaslAuthenticate, { authBytes: secret }),
    add(log, AlterUserScramCredentials, { upsertions: [{ salt: secret, saltedPassword: secret }] }),
    add(log, IncrementalAlterConfigs, { resources: [{ configs }] }),
  ]
  assert.doesNotMatch(entries.map(({ request }) => request.text).join(), /sesame/)
  const [login, user, altered] = log.read(ALL).requests.map(({ request }) => request)
  assert.deepEqual([login, user!.upsertions[0].saltedPassword], [null, { bytes: 6 }])
  assert.deepEqual(
    altered!.resources[0].configs.map(({ value }: ApiBody) => value),
    ['[hidden]', '[hidden]', '[hidden]', '5'],
  )
})

test('the number of entries, their total size and the size of a message are limited', () => {
  const log = new TraceLog(new VirtualClock())
  for (let index = 0; index < ENTRIES_MAX + 2; index++) add(log, Metadata, {}, String(index))
  const { requests, dropped, text } = log.read(ALL)
  assert.deepEqual([requests.length, requests[0]!.clientId, dropped], [ENTRIES_MAX, '2', 2])
  assert.match(text, /^\(2 older entries were dropped\)\n/)
  for (let index = 0; index < 400; index++) add(log, Metadata, {}, 'x'.repeat(30_000))
  assert.ok(log.read(ALL).requests.length <= SIZE_MAX / 30_000)
  log.clear()
  add(log, Metadata, { topics: Array.from({ length: 10_000 }, (_, index) => ({ name: `t${index}` })) })
  assert.deepEqual(
    log.read(ALL).requests.map(({ request, topics }) => [request, topics.length]),
    [[null, 10_000]],
  )
})
