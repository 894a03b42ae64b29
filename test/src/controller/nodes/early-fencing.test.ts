import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ControllerContext } from '#src/controller/command.js'
import { BrokerSessions } from '#src/controller/nodes/broker-sessions.js'
import { brokerLooksDead, brokerSilentSince } from '#src/controller/nodes/early-fencing.js'
import { registration, TestController } from '../support.js'

const typesOf = ({ records }: { records: readonly { type: string }[] }) => records.map(record => record.type)

test('a broker that seems dead is fenced at once, and its next process can register', () => {
  const controller = new TestController().addBrokers(1, 2)
  const { epoch } = controller.image.cluster.broker(1)!
  controller.now = 100
  const outcome = controller.run(brokerLooksDead(1, epoch))
  assert.equal(outcome.response, true)
  assert.deepEqual(typesOf(outcome), ['BrokerRegistrationChangeRecord'])
  assert.equal(controller.image.cluster.broker(1)!.fenced, true)
  assert.ok(controller.register(1) > epoch)
})

test('a live broker that was fenced by mistake is unfenced by its next heartbeat', () => {
  const controller = new TestController().addBrokers(1)
  controller.run(brokerLooksDead(1, controller.image.cluster.broker(1)!.epoch))
  assert.equal(controller.heartbeat(1).response.isFenced, false)
  assert.deepEqual(controller.tick(), [])
})

test('a fenced broker only loses its session', () => {
  const controller = new TestController()
  const epoch = controller.register(1)
  controller.heartbeat(1, { wantFence: true })
  assert.throws(() => controller.register(1, registration(1)), { code: 101 })
  const { records, response } = controller.run(brokerLooksDead(1, epoch))
  assert.deepEqual([records, response], [[], true])
  controller.register(1)
})

test('outdated information changes nothing', () => {
  const controller = new TestController().addBrokers(1)
  const { epoch } = controller.image.cluster.broker(1)!
  controller.now = 50
  controller.heartbeat(1)
  const nothing = { records: [], response: false }
  assert.deepEqual(controller.run(brokerLooksDead(1, epoch, 49)), nothing, 'it was heard of since')
  assert.deepEqual(controller.run(brokerLooksDead(1, epoch - 1)), nothing, 'it is another process')
  assert.deepEqual(controller.run(brokerLooksDead(9, 0)), nothing, 'nobody knows it')
  assert.equal(controller.run(brokerLooksDead(1, epoch, 50)).response, true)
})

test('a broker in this process is never considered dead', () => {
  const controller = new TestController()
  const epoch = controller.register(1, {}, true)
  controller.heartbeat(1)
  assert.equal(controller.run(brokerLooksDead(1, epoch)).response, false)
})

/** A controller that starts at 1000, with brokers 1 and 2. */
function begin() {
  const controller = new TestController().addBrokers(1, 2)
  const sessions = new BrokerSessions(controller.image, 1000)
  const context = { sessions, config: controller.controller.config, now: 1000 } as ControllerContext
  const run = (brokerId: number, since: number) => brokerSilentSince(brokerId, since)(context)
  return { sessions, run, lastContacts: () => [1, 2].map(id => sessions.get(id)!.lastContact) }
}

test("the session of the previous controller's broker counts from its last contact", () => {
  const { run, lastContacts } = begin()
  assert.deepEqual(run(2, 400), { records: [], response: undefined })
  assert.deepEqual(lastContacts(), [1000, 400])
  run(2, 700)
  assert.deepEqual(lastContacts(), [1000, 400])
})

test("after a long time without a quorum, the previous controller's broker keeps two thirds of its session", () => {
  const { run, lastContacts } = begin()
  run(2, -20_000)
  assert.deepEqual(lastContacts(), [1000, -2000])
})

test('the session of a broker with a heartbeat, or in this process, does not change', () => {
  const { sessions, run, lastContacts } = begin()
  sessions.get(2)!.metadataOffset = 5
  sessions.get(1)!.lastContact = Number.POSITIVE_INFINITY
  run(1, 400)
  run(2, 400)
  run(3, 400)
  assert.deepEqual(lastContacts(), [Number.POSITIVE_INFINITY, 1000])
})
