/** Whole nodes whose configuration names only their roles and addresses, as in a user's own properties files. */

import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { Produce } from '#protocol/messages/produce.js'
import { type Broker, createBroker } from '#src/broker/create-broker.js'
import { CONFIG_SOURCES } from '#src/config/describe.js'
import { format } from '#src/metadata/format/bootstrap.js'
import { buildFormatOptions } from '#src/metadata/format/node-format.js'
import { ResourceType } from '#src/metadata/image.js'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import { embeddedPorts } from '#src/testing/node-ports.js'
import { freePort } from '../../harness/ports.js'
import { askAddress } from '../../support/cluster-client.js'
import { keepingLogger } from '../../support/quiet-logger.js'
import { until } from '../../support/wait.js'
import { commandsFor, numbered } from '../cli/admin/run.js'
import { started } from '../config/recorded.js'
import { CLUSTER_ID } from '../controller/support.js'
import { batchOf, produceRequest } from '../handlers/replica-support.js'

const MIN_ISR = 'min.insync.replicas'

/** Node 0 is an isolated controller. The test starts the brokers. */
async function begin(t: TestContext) {
  const directory = makeTemporaryDirectory()
  const port = await freePort(4)
  const nodes = new Map<number, Broker>()
  t.after(() => {
    for (const node of nodes.values()) node.abandon()
    return directory.remove()
  })
  const logger = keepingLogger()
  const start = (id: number, options: Record<string, string> = {}) => {
    const config = started({
      'node.id': String(id),
      'process.roles': id === 0 ? 'controller' : 'broker',
      'controller.quorum.voters': `0@127.0.0.1:${port}`,
      'controller.listener.names': 'CONTROLLER',
      listeners: `${id === 0 ? 'CONTROLLER' : 'PLAINTEXT'}://127.0.0.1:${port + id}`,
      'log.dirs': `${directory.path}/${id}`,
      'offsets.topic.num.partitions': '2',
      'transaction.state.log.num.partitions': '2',
      ...options,
    })
    const ports = { ...embeddedPorts(true), logger }
    const formatting = buildFormatOptions(config, {
      clusterId: CLUSTER_ID,
      quorum: { kind: 'static' },
      ignoreFormatted: true,
    })
    format(formatting, { disk: ports.disk, wallTime: () => ports.clock.wallTime(), uuid: () => ports.random.uuid() })
    nodes.set(id, createBroker(config, ports))
    return nodes.get(id)!.start()
  }
  await start(0)

  const address = `127.0.0.1:${port + 1}`
  const describe = async (resourceType: number, resourceName: string, name: string) => {
    const resources = [{ resourceType, resourceName, configurationKeys: [name] }]
    return (await askAddress(address, DescribeConfigs, { resources })).results[0]!.configs[0]
  }
  const shapeOf = async (name: string) => {
    const { topics } = await askAddress(address, Metadata, { topics: [{ name }], allowAutoTopicCreation: false })
    const minIsr = Number((await describe(ResourceType.TOPIC, name, MIN_ISR))?.value)
    return { replicas: topics[0]!.partitions[0]?.replicaNodes.length, minIsr }
  }
  const reaches = (name: string, wanted: { replicas: number; minIsr: number }) =>
    until(
      () => shapeOf(name),
      shape => isDeepStrictEqual(shape, wanted),
      { pause: 50 },
    )
  const stop = (id: number) => nodes.get(id)!.stop()
  return { start, stop, address, describe, shapeOf, reaches, logger, ...commandsFor({ bootstrapServers: address }) }
}

test('records written while the brokers come one by one survive the loss of the first broker', async t => {
  const { start, stop, address, describe, shapeOf, reaches, ok } = await begin(t)
  await start(1)
  await ok('topics create orders')
  await ok('produce orders', { input: numbered(5) })
  for (const keyType of [0, 1]) await askAddress(address, FindCoordinator, { keyType, coordinatorKeys: ['a'] })
  const names = ['orders', '__consumer_offsets', '__transaction_state']
  for (const name of names) await reaches(name, { replicas: 1, minIsr: 1 })

  await start(2)
  await start(3)
  for (const name of names) await reaches(name, { replicas: 3, minIsr: 2 })
  const minIsr = await describe(ResourceType.TOPIC, 'orders', MIN_ISR)
  assert.equal(minIsr?.configSource, CONFIG_SOURCES.default)
  assert.equal((await describe(ResourceType.BROKER, '1', 'default.replication.factor'))?.value, '3')

  await ok('topics create scratch')
  assert.deepEqual(await shapeOf('scratch'), { replicas: 3, minIsr: 2 })
  await ok('topics alter scratch --replication-factor 1 --yes')
  assert.deepEqual(await shapeOf('scratch'), { replicas: 1, minIsr: 1 })

  await stop(1)
  const survivor = commandsFor({ bootstrapServers: address.replace(/\d+$/, port => String(Number(port) + 1)) })
  assert.equal(await survivor.ok('consume orders --count 5'), numbered(5))
})

test('two brokers keep writing while one of them is stopped', async t => {
  const { start, stop, shapeOf, ok } = await begin(t)
  await Promise.all([start(1), start(2)])
  await ok('topics create orders')
  await stop(2)
  await ok('produce orders', { input: numbered(5) })
  assert.deepEqual(await shapeOf('orders'), { replicas: 2, minIsr: 1 })
})

for (const [about, assignment, options, errorCode] of [
  ['is refused if an eligible replica would lack it', '1:2:3', {}, ErrorCode.NOT_ENOUGH_REPLICAS],
  ['is accepted if the minimum needs every replica', '1:2', {}, ErrorCode.NONE],
  ['is accepted without the check', '1:2:3', { 'producer.acks.one.check.enable': 'false' }, ErrorCode.NONE],
] as const) {
  test(`below the minimum ISR, a write with acks=1 ${about}`, async t => {
    const { start, stop, address } = await begin(t)
    await Promise.all([1, 2, 3].map(id => start(id, options)))
    const assignments = [{ partitionIndex: 0, brokerIds: assignment.split(':').map(Number) }]
    const configs = [{ name: MIN_ISR, value: '2' }]
    const topics = [{ name: 't', numPartitions: -1, replicationFactor: -1, assignments, configs }]
    await askAddress(address, CreateTopics, { topics, timeoutMs: 10_000, validateOnly: false })
    const write = async () => {
      const request = produceRequest(batchOf(['a'], { timestamp: Date.now() }), { acks: 1 })
      return (await askAddress(address, Produce, request, 9)).responses[0]!.partitionResponses[0]!.errorCode
    }

    await stop(3)
    await until(write, code => code === ErrorCode.NONE)
    await stop(2)
    assert.equal(await write(), errorCode)
    await start(2, options)
    await until(write, code => code === ErrorCode.NONE)
  })
}

test("settings in the brokers' files apply although the controller's file lacks them", async t => {
  const { start, shapeOf, reaches, ok } = await begin(t)
  await Promise.all([1, 2, 3].map(id => start(id, { 'default.replication.factor': '2', [MIN_ISR]: '1' })))
  await ok('topics create pair')
  assert.deepEqual(await shapeOf('pair'), { replicas: 2, minIsr: 1 })
  await ok('topics create triple --replication-factor 3')
  await reaches('triple', { replicas: 3, minIsr: 1 })
})

test("a minimum that is added to a broker's file later applies to existing topics", async t => {
  const { start, stop, reaches, ok } = await begin(t)
  await Promise.all([1, 2, 3].map(id => start(id)))
  await ok('topics create orders')
  await stop(3)
  await start(3, { [MIN_ISR]: '3' })
  await reaches('orders', { replicas: 3, minIsr: 3 })
})

test('a broker whose file lowers the minimum warns with a command that undoes it', async t => {
  const { start, stop, reaches, logger, ok } = await begin(t)
  await Promise.all([1, 2, 3].map(id => start(id)))
  await ok('topics create orders')
  await reaches('orders', { replicas: 3, minIsr: 2 })
  await stop(3)
  await start(3, { [MIN_ISR]: '1' })
  await reaches('orders', { replicas: 3, minIsr: 1 })

  const line = await until(
    async () => logger.lines.find(({ message }) => message.includes('now applies to the whole cluster')),
    found => found !== undefined,
  )
  assert.equal(line!.level, 'warn')
  await ok(/To undo it, run: ottla (.*)/.exec(line!.message)![1]!)
  await reaches('orders', { replicas: 3, minIsr: 2 })
})

test('a broker describes the minimum that a new topic gets', async t => {
  const { start, describe, shapeOf, ok } = await begin(t)
  const expectAsDescribed = async (topic: string, minIsr: number) => {
    await ok(`topics create ${topic}`)
    assert.equal((await shapeOf(topic)).minIsr, minIsr)
    assert.equal((await describe(ResourceType.BROKER, '1', MIN_ISR))?.value, String(minIsr))
  }
  await Promise.all([start(1), start(2)])
  await expectAsDescribed('of-two', 1)
  await start(3)
  await expectAsDescribed('of-three', 2)
  await ok(`configs set --cluster ${MIN_ISR}=1 --yes`)
  await expectAsDescribed('chosen', 1)
})

test('a broker describes an internal topic as it is, or as it would be created', async t => {
  const { start, address, describe, reaches, ok } = await begin(t)
  const readValue = async (name: string) => (await describe(ResourceType.BROKER, '1', name))?.value
  await Promise.all([start(1), start(2)])
  await ok(`configs set --cluster ${MIN_ISR}=2 --yes`)
  assert.equal(await readValue('transaction.state.log.min.isr'), '2')
  await askAddress(address, FindCoordinator, { keyType: 1, coordinatorKeys: ['a'] })
  await reaches('__transaction_state', { replicas: 2, minIsr: 2 })

  await ok(`configs set --topic __transaction_state ${MIN_ISR}=1 --yes`)
  await ok('topics alter __transaction_state --replication-factor 1 --yes')
  assert.equal(await readValue('transaction.state.log.replication.factor'), '1')
  assert.equal(await readValue('transaction.state.log.min.isr'), '1')
})
