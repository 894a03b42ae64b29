import assert from 'node:assert/strict'
import { test } from 'node:test'
import { registerBroker, unregisterBroker } from '#src/controller/nodes/register-broker.js'
import { placedTopic } from '../../../support/fixtures/new-topics.js'
import { directoryOf, registration, TestController } from '../support.js'

const partition = (controller: TestController) => {
  const { isr, elr, lastKnownElr, leader } = controller.image.topics.partition('t', 0)!
  return { isr, elr, lastKnownElr, leader }
}

test('a new broker is fenced, and its epoch is the offset of its registration', () => {
  const controller = new TestController()
  const offset = controller.log.length
  const request = registration(1, { rack: 'r' })
  const { response, records } = controller.run(registerBroker(request, false))
  assert.deepEqual(response, { throttleTimeMs: 0, errorCode: 0, brokerEpoch: offset })
  assert.deepEqual(
    records.map(record => [record.type, record.version]),
    [['RegisterBrokerRecord', 4]],
  )
  assert.deepEqual(controller.image.cluster.broker(1), {
    id: 1,
    epoch: offset,
    incarnationId: request.incarnationId,
    endpoints: [{ name: 'PLAINTEXT', host: 'localhost', port: 9001, securityProtocol: 0 }],
    features: request.features,
    rack: 'r',
    fenced: true,
    inControlledShutdown: false,
    isMigratingZkBroker: false,
    directories: [directoryOf(1)],
    cordonedDirectories: null,
  })
})

test('the same process can register again, and keeps its epoch and state', () => {
  const controller = new TestController()
  const request = registration(1)
  const { response } = controller.run(registerBroker(request, false))
  controller.heartbeat(1)
  const again = controller.run(registerBroker({ ...request, rack: 'elsewhere' }, false))
  assert.equal(again.response.brokerEpoch, response.brokerEpoch)
  const { rack, fenced } = controller.image.cluster.broker(1)!
  assert.deepEqual([rack, fenced], ['elsewhere', false])
})

test('another process is refused while the session of the first one is valid', () => {
  const controller = new TestController().addBrokers(1)
  const duplicate = { code: 101, message: /^Another broker is registered with that broker id\./ }
  assert.throws(() => controller.register(1), duplicate)
  controller.now = 8999
  assert.throws(() => controller.register(1), duplicate)
  controller.now = 9000
  assert.ok(controller.register(1) > 0)
})

test('a broker in this process can register although an old session is valid', () => {
  const controller = new TestController().addBrokers(1)
  assert.ok(controller.register(1, {}, true) > 0)
})

test('a session starts with the first heartbeat, and until then another process can take the id', () => {
  const controller = new TestController()
  const first = controller.register(1)
  const second = controller.register(1)
  assert.ok(second > first)
  controller.heartbeat(1)
  assert.throws(() => controller.register(1), { code: 101 })
})

test('a process that registers again keeps its session', () => {
  const controller = new TestController()
  const incarnationId = 'AAAAAAAAAAAAAAAAAAAABw'
  const epoch = controller.register(1, { incarnationId })
  controller.heartbeat(1)
  controller.now = 4000
  assert.equal(controller.register(1, { incarnationId, rack: 'elsewhere' }), epoch)
  const { fenced, rack } = controller.image.cluster.broker(1)!
  assert.deepEqual([fenced, rack], [false, 'elsewhere'])
  assert.equal(controller.controller.deadline, 9000)
})

test('after controlled shutdown, the next process of a broker can register at once', () => {
  const controller = new TestController().addBrokers(1, 2)
  const { epoch } = controller.image.cluster.broker(1)!
  assert.equal(controller.heartbeat(1, { wantShutDown: true }).response.shouldShutDown, true)
  assert.ok(controller.register(1, { previousBrokerEpoch: epoch }) > epoch)
})

test('an unregistered broker that returns counts as one after an unclean shutdown', () => {
  const controller = new TestController().addBrokers(1, 2)
  controller.createTopics(placedTopic('t', [[1]]))
  controller.run(unregisterBroker(1))
  assert.deepEqual(partition(controller), { isr: [], elr: [1], lastKnownElr: [1], leader: -1 })
  controller.register(1)
  assert.deepEqual(partition(controller), { isr: [], elr: [], lastKnownElr: [1], leader: -1 })
})

/** Invalid registrations, each with its error. */
const refusals: readonly (readonly [string, Parameters<TestController['register']>[1], number, string])[] = [
  ['another cluster', { clusterId: 'x' }, 104, 'Expected cluster ID MkU3OEVBNTcwNTJENDM2Qk, but got cluster ID x'],
  ['no directory', { logDirs: [] }, 119, 'No directories specified in request'],
  ['a reserved directory', { logDirs: ['AAAAAAAAAAAAAAAAAAAAAg'] }, 119, 'Reserved directory ID in request'],
  ['a directory twice', { logDirs: [directoryOf(1), directoryOf(1)] }, 119, 'Duplicate directory ID in request'],
  [
    "another broker's directory",
    { logDirs: [directoryOf(1), directoryOf(2)] },
    119,
    `Broker 2 is already registered with directory ${directoryOf(2)}`,
  ],
  ['no metadata.version', { features: [] }, 119, "Request features do not contain 'metadata.version'"],
  [
    'a metadata.version that is too old',
    { features: [{ name: 'metadata.version', minSupportedVersion: 7, maxSupportedVersion: 32 }] },
    35,
    'Unable to register because the broker does not support finalized version 33 of metadata.version. The broker wants a version between 7 and 32, inclusive.',
  ],
  [
    'a finalized feature that it does not know',
    { features: [{ name: 'metadata.version', minSupportedVersion: 7, maxSupportedVersion: 33 }] },
    35,
    'Unable to register because the broker does not support finalized version 1 of eligible.leader.replicas.version. The broker wants a version between 0 and 0, inclusive.',
  ],
  ['a negative id', { brokerId: -1 }, 42, 'Invalid broker ID -1'],
  [
    'a broker in ZooKeeper mode',
    { isMigratingZkBroker: true },
    102,
    'Controller does not support registering ZK brokers.',
  ],
]

for (const [what, changes, code, message] of refusals) {
  test(`a registration with ${what} is refused`, () => {
    const controller = new TestController().addBrokers(2)
    assert.throws(() => controller.register(1, changes), { code, message })
  })
}

test('after a clean shutdown, a new process can become the leader of its partitions again', () => {
  const controller = new TestController()
  const epoch = controller.register(1, {}, true)
  controller.heartbeat(1)
  controller.createTopics(placedTopic('t', [[1]]))
  controller.register(1, { previousBrokerEpoch: epoch }, true)
  assert.deepEqual(partition(controller), { isr: [], elr: [1], lastKnownElr: [1], leader: -1 })
  controller.heartbeat(1)
  assert.deepEqual(partition(controller), { isr: [1], elr: [], lastKnownElr: [], leader: 1 })
  assert.equal(controller.image.topics.partition('t', 0)!.leaderRecoveryState, 0)
})

test('after an unclean shutdown, a new process becomes the leader only as the last known one, and is then recovering', () => {
  const controller = new TestController()
  controller.register(1, {}, true)
  controller.heartbeat(1)
  controller.createTopics(placedTopic('t', [[1]]))
  controller.register(1, {}, true)
  assert.deepEqual(partition(controller), { isr: [], elr: [], lastKnownElr: [1], leader: -1 })
  controller.heartbeat(1)
  assert.deepEqual(partition(controller), { isr: [1], elr: [], lastKnownElr: [], leader: 1 })
  assert.equal(controller.image.topics.partition('t', 0)!.leaderRecoveryState, 1)
})

test('without the ELR feature the last replica stays in the ISR', () => {
  const controller = new TestController({ elr: 0 })
  controller.register(1, {}, true)
  controller.heartbeat(1)
  controller.createTopics(placedTopic('t', [[1]]))
  controller.register(1, {}, true)
  assert.deepEqual(partition(controller), { isr: [1], elr: [], lastKnownElr: [], leader: -1 })
  controller.heartbeat(1)
  assert.deepEqual(partition(controller), { isr: [1], elr: [], lastKnownElr: [], leader: 1 })
})

test('an unregistered broker leaves all partitions', () => {
  const controller = new TestController().addBrokers(1, 2)
  controller.createTopics(placedTopic('t', [[1, 2]]))
  controller.run(unregisterBroker(1))
  assert.deepEqual(partition(controller), { isr: [2], elr: [], lastKnownElr: [], leader: 2 })
  assert.equal(controller.image.cluster.broker(1), undefined)
  const unknown = { code: 102, message: 'Broker ID 1 is not currently registered' }
  assert.throws(() => controller.run(unregisterBroker(1)), unknown)
})

test('older metadata versions have older record versions', () => {
  for (const [metadataVersion, version] of [
    [7, 1],
    [8, 2],
    [17, 3],
    [30, 4],
  ] as const) {
    const controller = new TestController({ metadataVersion })
    const { records } = controller.run(registerBroker(registration(1), false))
    assert.equal(records[0]!.version, version)
    assert.deepEqual(controller.image.cluster.broker(1)!.directories, version >= 3 ? [directoryOf(1)] : [])
  }
})

test('directories of other brokers are checked in one pass, however many a registration has', () => {
  const controller = new TestController()
  const logDirs = (first: number) =>
    Array.from({ length: 50_000 }, (_, i) =>
      Buffer.from(`a directory ${1e6 + first + i}`.slice(-16)).toString('base64url'),
    )
  controller.run(registerBroker(registration(1, { logDirs: logDirs(0) }), false))
  controller.run(registerBroker(registration(2, { logDirs: logDirs(100_000) }), false))
  assert.throws(
    () => controller.run(registerBroker(registration(3, { logDirs: logDirs(149_999) }), false)),
    /Broker 2 is already registered with directory/,
  )
})
