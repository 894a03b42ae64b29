/** Saves embedded brokers, restores them, and asks the new ones. */

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { startBroker } from '#src/index.js'
import { ResourceType } from '#src/metadata/image.js'
import { askAddress } from '../../../../support/cluster-client.js'
import { heartbeatMember } from '../../../../support/heartbeat-member.js'
import { keepingLogger } from '../../../../support/quiet-logger.js'
import { until } from '../../../../support/wait.js'
import { testFolder } from '../../../cli/admin/folder.js'
import { commandsFor, numbered } from '../../../cli/admin/run.js'
import { restoreWith } from './restoring.js'

type Kafka = Awaited<ReturnType<typeof startBroker>>

const { TOPIC, BROKER, GROUP, CLIENT_METRICS } = ResourceType
const AUTHORIZED = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': true }
const { path } = testFolder()
let folders = 0

async function backUp(kafka: Kafka, flags = '--no-group', status = 0): Promise<string> {
  const folder = join(path, `backup${folders++}`)
  const { ok, fails } = commandsFor(kafka)
  const line = `backup ${folder} ${flags}`
  await (status === 0 ? ok(line) : fails(line, status, /Problem: Share group/))
  return folder
}

async function optionsOf(kafka: Kafka, resourceType: number, resourceName: string) {
  const resources = [{ resourceType, resourceName, configurationKeys: null }]
  const { results } = await askAddress(kafka.bootstrapServers, DescribeConfigs, { resources })
  return Object.fromEntries(results[0]!.configs.map(({ name, value }) => [name, value]))
}

async function set(kafka: Kafka, resourceType: number, resourceName: string, name: string, value: string) {
  const resources = [{ resourceType, resourceName, configs: [{ name, value, configOperation: 0 }] }]
  await askAddress(kafka.bootstrapServers, IncrementalAlterConfigs, { resources, validateOnly: false })
  await until(
    () => optionsOf(kafka, resourceType, resourceName),
    options => options[name] === value,
  )
}

test('the defaults of the old brokers are carried over or named', async () => {
  const options = {
    'min.insync.replicas': 2,
    'log.flush.interval.messages': 5,
    'unclean.leader.election.enable': true,
    'log.message.timestamp.before.max.ms': 5000,
    'log.roll.hours': 3,
    'offsets.retention.minutes': 99_999,
    'auto.create.topics.enable': false,
    'group.share.delivery.count.limit': 9,
  }
  await using source = await startBroker({ topics: ['t'], options })
  await set(source, BROKER, '', 'compression.type', 'gzip')
  await set(source, BROKER, '', 'max.connections', '777')
  const dataDirectory = join(path, 'defaults')
  const { text } = await restoreWith(await backUp(source), { data: dataDirectory })
  await using restored = await startBroker({ dataDirectory })
  assert.deepEqual(await optionsOf(restored, TOPIC, 't'), await optionsOf(source, TOPIC, 't'))
  assert.deepEqual(await optionsOf(restored, BROKER, ''), { 'min.insync.replicas': '2', 'compression.type': 'gzip' })
  for (const [name, value] of Object.entries({ ...options, 'max.connections': 777 })) {
    assert.ok(text.includes(`${name}=${value}`), `${name} in ${text}`)
  }
})

test('min.insync.replicas=1 of the old brokers does not win over the file of the first start', async () => {
  await using source = await startBroker({ topics: ['t'] })
  const dataDirectory = join(path, 'stricter')
  await restoreWith(await backUp(source), { data: dataDirectory })
  await using restored = await startBroker({ dataDirectory, options: { 'min.insync.replicas': 2 } })
  assert.equal((await optionsOf(restored, TOPIC, 't'))['min.insync.replicas'], '2')
  assert.deepEqual(await optionsOf(restored, BROKER, ''), { 'min.insync.replicas': '2' })
})

test('the options of groups and of client metrics survive two rounds', async () => {
  const settings = [
    [GROUP, 'unborn', 'share.auto.offset.reset', 'earliest'],
    [GROUP, 'consumer', 'consumer.session.timeout.ms', '50000'],
    [CLIENT_METRICS, 'all', 'interval.ms', '1234'],
  ] as const
  await using source = await startBroker({ topics: ['t'] })
  for (const [type, resource, name, value] of settings) await set(source, type, resource, name, value)
  using member = await heartbeatMember(source.bootstrapServers, 'consumer', 't')
  await member.join()
  await member.finish(0, 0)
  await using first = await startBroker({ restore: await backUp(source) })
  await using second = await startBroker({ restore: await backUp(first) })
  const found = settings.map(async ([type, resource, name]) => (await optionsOf(second, type, resource))[name])
  assert.deepEqual(await Promise.all(found), ['earliest', '50000', '1234'])
  assert.equal((await commandsFor(source).json(`backup ${join(path, 'none')} --without groups`)).groups, 0)
})

test('a user without rights on the cluster saves the options of the visible groups, and is told the rest', async () => {
  await using source = await startBroker({ topics: ['t'], options: AUTHORIZED })
  const { ok } = commandsFor(source)
  await source.produce('t', 'a')
  await ok('consume t -g plain')
  await set(source, GROUP, 'plain', 'consumer.session.timeout.ms', '50000')
  await ok('acls create --principal other --operation describe --cluster --force')
  const dataDirectory = join(path, 'restricted')
  const folder = await backUp(source, '--without acls,quotas,users,hidden')
  const { text } = await restoreWith(folder, { data: dataDirectory })
  await using restored = await startBroker({ dataDirectory })
  assert.equal((await optionsOf(restored, GROUP, 'plain'))['consumer.session.timeout.ms'], '50000')
  assert.match(text, /lacks the configs of the old brokers/)
})

const SHARE_CASES = [
  { mayRead: true, acknowledged: [[0, 299]], delivered: [[300, 300]], isTold: false },
  { mayRead: false, acknowledged: [[0, 299]], delivered: [[300, 300]], isTold: false },
  {
    mayRead: true,
    acknowledged: [
      [200, 299],
      [0, 99],
    ],
    delivered: [
      [100, 199],
      [300, 300],
    ],
    isTold: false,
  },
  { mayRead: false, acknowledged: [[1, 299]], delivered: [[0, 300]], isTold: true },
] as const

for (const { mayRead, acknowledged, delivered, isTold } of SHARE_CASES) {
  const ranges = acknowledged.map(range => range.join(' to ')).join(' and ')
  test(`a share group has acknowledged ${ranges}, and its state is ${mayRead ? 'readable' : 'hidden'}`, async () => {
    await using source = await startBroker({ topics: ['t'], options: AUTHORIZED })
    const { ok } = commandsFor(source)
    await set(source, GROUP, 'share', 'share.auto.offset.reset', 'earliest')
    await ok('produce t', { input: numbered(300) })
    using member = await heartbeatMember(source.bootstrapServers, 'share', 't')
    await member.join()
    for (const [first, last] of acknowledged) await member.finish(first, last)
    if (!mayRead) await ok('acls create --principal other --operation read --topic __share_group_state')
    const logger = keepingLogger()
    await using first = await startBroker({ restore: await backUp(source, undefined, isTold ? 4 : 0), logger })
    await using second = await startBroker({ restore: await backUp(first) })
    await second.produce('t', 'new')
    using next = await heartbeatMember(second.bootstrapServers, 'share', 't')
    await until(next.heartbeat, ({ assigned }) => Boolean(assigned?.length))
    const got: [number, number][] = []
    await until(next.acquire, acquired => {
      for (const { firstOffset, lastOffset } of acquired) {
        got.push([got.at(-1)?.[1] === firstOffset - 1 ? got.pop()![0] : firstOffset, lastOffset])
      }
      return got.at(-1)?.[1] === 300
    })
    assert.deepEqual(got, delivered)
    assert.equal(JSON.stringify(logger.lines).includes('may get acknowledged records again'), isTold)
  })
}
