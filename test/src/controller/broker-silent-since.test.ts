import assert from 'node:assert/strict'
import { test } from 'node:test'
import { brokerSilentSince } from '#src/controller/broker-silent-since.js'
import type { ControllerContext } from '#src/controller/command.js'
import { BrokerSessions } from '#src/controller/nodes/broker-sessions.js'
import { TestController } from './support.js'

/** A controller that starts at 1000, with brokers 1 and 2. */
function begin() {
  const controller = new TestController()
  controller.addBrokers(1, 2)
  const sessions = new BrokerSessions(controller.image, 1000)
  const run = (brokerId: number, since: number) => brokerSilentSince(brokerId, since)({ sessions } as ControllerContext)
  return { sessions, run, lastContacts: () => [1, 2].map(id => sessions.get(id)!.lastContact) }
}

test("the session of the previous controller's broker counts from its last contact", () => {
  const { run, lastContacts } = begin()
  assert.deepEqual(run(2, 400), { records: [], response: undefined })
  assert.deepEqual(lastContacts(), [1000, 400])
  run(2, 700)
  assert.deepEqual(lastContacts(), [1000, 400])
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
