import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { BrokerHeartbeat } from '#protocol/messages/broker-heartbeat.js'
import { BrokerRegistration } from '#protocol/messages/broker-registration.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { registeredFeatures } from '#src/metadata/supported-features.js'
import { Reachability } from '#src/peers/reachability.js'
import { PeerChannel } from '#src/raft/network/peer-channel.js'
import { FakeNetwork, FakeTransport } from '../../support/network/fake-network.js'
import { keepingLogger } from '../../support/quiet-logger.js'
import { VirtualClock } from '../../support/virtual-clock.js'
import { startVirtualNode } from '../../support/virtual-node.js'

const peer = { host: 'kafka-0', port: 9092 }

function watched() {
  const clock = new VirtualClock()
  const logger = keepingLogger()
  const take = () => logger.lines.splice(0).map(({ level, message }) => `${level}: ${message}`)
  return { clock, reachability: new Reachability('controller', clock, logger), take }
}

test('an outage is logged after five seconds and then once a minute, and so is its end', async () => {
  const { clock, reachability, take } = watched()
  const failFor = async (seconds: number): Promise<void> => {
    for (let second = 0; second < seconds; second++) {
      reachability.failed(peer, 'no\nroute', clock.now())
      await clock.advance(1000)
    }
  }
  await failFor(5)
  reachability.responded(peer)
  await failFor(1)
  await clock.advance(3_600_000)
  await failFor(5)
  assert.deepEqual(take(), [])
  await failFor(61)
  reachability.responded(peer)
  await failFor(10)
  reachability.responded(peer)
  assert.deepEqual(take(), [
    'warn: the controller at kafka-0:9092 has been unreachable for 5 s: no route',
    'warn: the controller at kafka-0:9092 has been unreachable for 65 s: no route',
    'info: the controller at kafka-0:9092 is reachable again after 66 s',
  ])
})

test('a voter that accepts connections and never responds is logged', async () => {
  const { clock, reachability, take } = watched()
  const network = Object.assign(new FakeNetwork(), { reachability, connect: async () => new FakeTransport('') })
  const channel = new PeerChannel({ network, clock, clientId: '', connectTimeoutMs: 2000, requestTimeoutMs: 2000 })
  for (let attempt = 0; attempt < 3; attempt++) {
    const refused = assert.rejects(channel.to(2, peer, 'vote').send(ApiVersions, 0, {}))
    await clock.advance(0)
    await Promise.all([refused, clock.advance(2000)])
  }
  assert.match(take().join(), /^warn: .* unreachable for 6 s: kafka-0:9092 did not respond to ApiVersions in time$/)
})

/** A node that follows broker 2, which exists only in the metadata. */
async function follower(t: TestContext, listenerName: string, hangs = false) {
  const node = await startVirtualNode(t)
  const { ports, image } = node.broker.parts!
  if (hangs) ports.network.connect = async () => new FakeTransport('')
  const { brokerEpoch } = await node.ask(node.connect('127.0.0.1', 1), BrokerRegistration, 4, {
    brokerId: 2,
    clusterId: node.broker.clusterId,
    incarnationId: ports.random.uuid(),
    listeners: [{ name: listenerName, ...peer, securityProtocol: 0 }],
    features: registeredFeatures(),
    rack: null,
    logDirs: [ports.random.uuid()],
  })
  const heartbeat = {
    brokerId: 2,
    brokerEpoch,
    currentMetadataOffset: brokerEpoch,
    wantFence: false,
    wantShutDown: false,
  }
  await node.ask(node.connect('127.0.0.1', 1), BrokerHeartbeat, 0, heartbeat)
  const assignments = [{ partitionIndex: 0, brokerIds: [2, 1] }]
  await node.ask(node.connect(), CreateTopics, 7, {
    topics: [{ name: 'a', numPartitions: -1, replicationFactor: -1, assignments, configs: [] }],
  })
  assert.equal(image().topics.partition('a', 0)?.leader, 2)
  return node
}

test('a follower logs a leader that it cannot reach, that hangs, or that lacks the listener for brokers', async t => {
  for (const [listenerName, hangs, ms, line] of [
    ['PLAINTEXT', false, 8000, /the broker at kafka-0:9092 has been unreachable for \d s: .*there is nobody/],
    ['PLAINTEXT', true, 31_000, /kafka-0:9092 has been unreachable for 30 s: it did not respond to a fetch/],
    ['OTHER', false, 0, /cannot fetch from broker 2: it advertises no listener PLAINTEXT/],
  ] as const) {
    const node = await follower(t, listenerName, hangs)
    for (let passed = 0; passed < ms; passed += 500) await node.clock.advance(500)
    assert.equal(node.warnings().filter(warning => line.test(warning)).length, 1, node.warnings().join('\n'))
  }
})
