import assert from 'node:assert/strict'
import { test } from 'node:test'
import { placedTopic } from '../../support/fixtures/new-topics.js'
import { directoryOf, TestController } from './support.js'

/** The log lines since the last call. */
function told({ notable }: TestController): readonly string[] {
  return notable
    .splice(0)
    .map(({ level, message, partitions, names }) =>
      [level, message, ...(partitions === undefined ? [] : [partitions, ...names!])].join(' '),
    )
}

test('the log reports state changes of brokers and offline partitions', () => {
  const controller = new TestController()
  controller.register(1, { logDirs: [directoryOf(1), directoryOf(7)] })
  controller.heartbeat(1)
  assert.deepEqual(told(controller), ['debug broker 1 is registered', 'debug broker 1 is unfenced'])
  controller.register(2)
  controller.heartbeat(2)
  told(controller)
  controller.createTopics(placedTopic('t', [[1], [1]]))
  assert.deepEqual(told(controller), [])
  controller.heartbeat(1, { offlineLogDirs: [directoryOf(7)] })
  assert.deepEqual(told(controller), ['info broker 1 has failed log directories'])
  controller.heartbeat(1, { wantShutDown: true })
  const leaderless = 'warn partitions are offline: they have no leader 2 t-0 t-1'
  assert.deepEqual(told(controller), ['debug broker 1 starts controlled shutdown', leaderless])
  controller.heartbeat(2)
  controller.heartbeat(1, { wantShutDown: true })
  assert.deepEqual(told(controller), ['info broker 1 is fenced'])
})

test('offline partitions are no warning if the only broker is stopped, but they are if it fails', () => {
  for (const [wish, level] of [
    [{ wantShutDown: true }, 'debug'],
    [{ wantFence: true }, 'warn'],
  ] as const) {
    const controller = new TestController()
    controller.register(1)
    controller.heartbeat(1)
    controller.createTopics(placedTopic('t', [[1]]))
    controller.heartbeat(1, wish)
    assert.equal(told(controller).at(-1), `${level} partitions are offline: they have no leader 1 t-0`)
  }
})

test('the election of the last known leader has its own log line', () => {
  const controller = new TestController()
  controller.register(1)
  controller.heartbeat(1)
  controller.createTopics(placedTopic('t', [[1], [1]]))
  controller.heartbeat(1, { wantShutDown: true })
  controller.heartbeat(1, { wantShutDown: true })
  told(controller)
  // It was killed after that, so it may lack committed records.
  controller.register(1)
  controller.heartbeat(1)
  assert.deepEqual(told(controller), [
    'debug broker 1 is registered',
    'debug broker 1 is unfenced',
    'warn elected the last known leader: it lacks records only if it lost unsynced writes or its files were changed 2 t-0 t-1',
  ])
})

test('the log reports unclean leader elections, with the names of ten partitions at most', () => {
  const controller = new TestController({ elr: 0, options: { 'unclean.leader.election.enable': 'true' } })
  for (const id of [1, 2]) {
    controller.register(id)
    controller.heartbeat(id)
  }
  controller.createTopics(placedTopic('t', Array(12).fill([1, 2])))
  controller.heartbeat(2, { wantFence: true })
  told(controller)
  controller.heartbeat(1, { wantFence: true })
  const first = Array.from({ length: 10 }, (_, i) => `t-${i}`).join(' ')
  assert.deepEqual(told(controller), [
    'info broker 1 is fenced',
    `warn partitions are offline: they have no leader 12 ${first} and 2 more`,
  ])
  controller.heartbeat(2)
  assert.deepEqual(told(controller), [
    'debug broker 2 is unfenced',
    `warn unclean leader election: records may be lost 12 ${first} and 2 more`,
  ])
})

test('offline partitions are no warning if the last broker is stopped, but they are if it fails', () => {
  for (const [wish, level] of [
    [{ wantShutDown: true }, 'debug'],
    [{ wantFence: true }, 'warn'],
  ] as const) {
    const controller = new TestController()
    for (const id of [1, 2]) {
      controller.register(id)
      controller.heartbeat(id)
    }
    controller.createTopics(placedTopic('t', [[1, 2]]))
    controller.heartbeat(1, { wantShutDown: true })
    controller.heartbeat(2, wish)
    assert.equal(told(controller).at(-1), `${level} partitions are offline: they have no leader 1 t-0`)
  }
})
