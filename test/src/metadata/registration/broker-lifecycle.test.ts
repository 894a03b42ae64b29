import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { BrokerHeartbeatRequest } from '#protocol/messages/broker-heartbeat.js'
import { BrokerLifecycle } from '#src/metadata/registration/broker-lifecycle.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { registration, settled, TestClock } from '../../controller/support.js'

/** A controller whose responses the test determines. */
class FakeController {
  readonly registrations: number[] = []
  readonly heartbeats: BrokerHeartbeatRequest[] = []
  readonly #clock: TestClock
  /** Errors for the next registrations. */
  refusals: ErrorCode[] = []
  isFenced = true
  brokerEpoch = 42
  /** Whether brokers that want to be unfenced are. */
  letsIn = true
  letsGo: boolean[] = []
  failure: ErrorCode | null = null
  hangs = false

  constructor(clock: TestClock) {
    this.#clock = clock
  }

  async register(): Promise<{ errorCode: number; brokerEpoch: number }> {
    this.registrations.push(this.#clock.now())
    const refusal = this.refusals.shift()
    if (refusal === ErrorCode.NOT_CONTROLLER) throw new ApiError(refusal)
    return { errorCode: refusal ?? 0, brokerEpoch: refusal === undefined ? this.brokerEpoch : -1 }
  }

  heartbeat(request: BrokerHeartbeatRequest) {
    this.heartbeats.push(request)
    if (this.hangs) return new Promise<never>(() => {})
    if (this.failure !== null) return Promise.reject(new ApiError(this.failure))
    if (!request.wantFence && this.letsIn) this.isFenced = false
    const shouldShutDown = request.wantShutDown && (this.letsGo.shift() ?? true)
    return Promise.resolve({ errorCode: 0, isCaughtUp: true, isFenced: this.isFenced, shouldShutDown })
  }
}

function begin() {
  const clock = new TestClock()
  const controller = new FakeController(clock)
  const faults: string[] = []
  const logger = keepingLogger()
  const lifecycle = new BrokerLifecycle({
    registration: () => registration(7),
    controller,
    metadataOffset: () => 99,
    clock,
    logger,
    heartbeatIntervalMs: 2000,
    registrationTimeoutMs: 60_000,
    onFault: error => faults.push(error.message),
  })
  return { clock, controller, lifecycle, faults, logger }
}

/** Returns a lifecycle whose broker is registered and ready. */
async function running() {
  const begun = begin()
  begun.lifecycle.start()
  await begun.lifecycle.setReady()
  return begun
}

test('a broker registers, waits until it is ready, and is unfenced immediately', async () => {
  const { clock, controller, lifecycle } = begin()
  assert.equal(lifecycle.state, 'idle')
  lifecycle.start()
  await settled()
  assert.deepEqual([lifecycle.state, lifecycle.epoch, controller.heartbeats.at(-1)!.wantFence], ['fenced', 42, true])
  let isIn = false
  lifecycle.setReady().then(() => (isIn = true))
  await settled()
  assert.deepEqual([lifecycle.state, isIn, clock.now()], ['running', true, 0])
  assert.deepEqual(controller.heartbeats.at(-1), {
    brokerId: 7,
    brokerEpoch: 42,
    currentMetadataOffset: 99,
    wantFence: false,
    wantShutDown: false,
    offlineLogDirs: [],
    cordonedLogDirs: [],
  })
})

test('a broker can be ready before it is registered', async () => {
  const { lifecycle, controller } = begin()
  lifecycle.start()
  const ready = lifecycle.setReady()
  await ready
  assert.deepEqual([lifecycle.state, controller.heartbeats.length], ['running', 1])
})

test('a heartbeat is sent every interval', async () => {
  const { clock, controller } = await running()
  const before = controller.heartbeats.length
  await clock.advance(6000)
  assert.equal(controller.heartbeats.length, before + 3)
})

test('a rejected registration is retried with increasing delays, and immediately with a new controller', async () => {
  const { clock, controller, lifecycle } = begin()
  controller.refusals = Array.from({ length: 9 }, () => ErrorCode.NOT_CONTROLLER)
  lifecycle.start()
  await clock.advance(700)
  assert.deepEqual(controller.registrations, [0, 10, 30, 70, 150, 310, 630])
  lifecycle.controllerChanged()
  await settled()
  assert.equal(controller.registrations.at(-1), 700)
  controller.refusals = []
  await clock.advance(10)
  assert.equal(lifecycle.epoch, 42)
})

test('a registration that never succeeds stops the node', async () => {
  const { clock, controller, lifecycle, faults } = begin()
  controller.refusals = Array.from({ length: 999 }, () => ErrorCode.DUPLICATE_BROKER_REGISTRATION)
  lifecycle.start()
  await clock.advance(59_999)
  assert.deepEqual(faults, [])
  await clock.advance(1001)
  assert.deepEqual(
    [faults, lifecycle.state],
    [
      ['broker registration timed out: no controller accepted it within initial.broker.registration.timeout.ms'],
      'stopped',
    ],
  )
})

test('a broker registers again if a delayed request of an earlier process replaced its registration', async () => {
  const { controller, lifecycle, faults } = await running()
  controller.brokerEpoch = 60
  controller.isFenced = true
  lifecycle.seenOther(50)
  await settled()
  assert.deepEqual([lifecycle.state, lifecycle.epoch, controller.registrations.length], ['running', 60, 2])
  lifecycle.seenOther(59)
  await settled()
  assert.deepEqual([controller.registrations.length, faults], [2, []])
})

test('the same happens if the metadata shows it before the response arrives', async () => {
  const { clock, controller, lifecycle } = begin()
  lifecycle.start()
  lifecycle.seenOther(50)
  await settled()
  assert.deepEqual([lifecycle.state, lifecycle.epoch], ['registering', 42])
  controller.brokerEpoch = 60
  await clock.advance(10)
  assert.deepEqual([lifecycle.state, lifecycle.epoch], ['fenced', 60])
})

test('a broker stops if another running process uses its id', async () => {
  const { controller, lifecycle, faults } = await running()
  controller.refusals = [ErrorCode.DUPLICATE_BROKER_REGISTRATION]
  lifecycle.seenOther(50)
  await settled()
  assert.equal(lifecycle.state, 'stopped')
  assert.deepEqual(faults, ['another running broker has the same node.id'])
})

test('a fenced broker asks to be unfenced', async () => {
  const { clock, controller, lifecycle } = await running()
  controller.isFenced = true
  controller.letsIn = false
  await clock.advance(2000)
  assert.equal(lifecycle.state, 'fenced')
  controller.letsIn = true
  await clock.advance(10)
  assert.equal(lifecycle.state, 'running')
})

test('a failed directory is reported immediately and in every later heartbeat', async () => {
  const { clock, controller, lifecycle } = await running()
  lifecycle.setOfflineDirectories(['d'])
  await settled()
  await clock.advance(2000)
  assert.deepEqual(
    controller.heartbeats.slice(-2).map(heartbeat => heartbeat.offlineLogDirs),
    [['d'], ['d']],
  )
})

test('a failed heartbeat is retried soon', async () => {
  const { clock, controller, lifecycle } = await running()
  controller.failure = ErrorCode.NOT_CONTROLLER
  await clock.advance(2000)
  const before = controller.heartbeats.length
  controller.failure = null
  await clock.advance(10)
  assert.deepEqual([controller.heartbeats.length, lifecycle.state], [before + 1, 'running'])
})

test('a controlled shutdown sends heartbeats until the controller has completed it', async () => {
  const { clock, controller, lifecycle } = await running()
  controller.letsGo = [false, false, true]
  let released: boolean | undefined
  lifecycle.stop(30_000).then(result => (released = result))
  await clock.advance(19)
  assert.deepEqual([lifecycle.state, controller.letsGo.length], ['stopping', 2])
  await clock.advance(1)
  assert.equal(controller.letsGo.length, 1)
  await clock.advance(39)
  assert.equal(controller.letsGo.length, 1)
  await clock.advance(1)
  assert.deepEqual([released, lifecycle.state, clock.timerCount], [true, 'stopped', 0])
})

test('the controlled shutdown of a broker that was unregistered ends at once', async () => {
  const { clock, controller, lifecycle } = await running()
  controller.failure = ErrorCode.STALE_BROKER_EPOCH
  void lifecycle.stop(30_000)
  await clock.advance(1)
  assert.deepEqual([lifecycle.state, clock.timerCount], ['stopped', 0])
})

test('a controlled shutdown ends after its timeout, even without a response', async () => {
  for (const hangs of [false, true]) {
    const { clock, controller, lifecycle } = await running()
    controller.hangs = hangs
    controller.letsGo = Array.from({ length: 99 }, () => false)
    let released: boolean | undefined
    lifecycle.stop(5000).then(result => (released = result))
    await clock.advance(4999)
    assert.equal(released, undefined)
    await clock.advance(1)
    assert.deepEqual([released, clock.timerCount], [false, 0])
  }
})

test('an unregistered broker stops immediately', async () => {
  const { lifecycle } = begin()
  assert.equal(await lifecycle.stop(1000), true)
  assert.equal(await lifecycle.stop(1000), true)
})

test('closing leaves no timer behind', async () => {
  const { clock, lifecycle } = await running()
  lifecycle.close()
  assert.equal(clock.timerCount, 0)
})

test('each reason for a failure is logged once until the next success, rejected heartbeats as warnings', async () => {
  const { clock, controller, lifecycle, logger } = begin()
  const told = () => {
    const lines = logger.lines.splice(0).filter(({ message }) => /failed/.test(message))
    return lines.map(({ level, fields }) => `${level} ${(fields as { readonly reason: string }).reason}`)
  }
  controller.refusals = [ErrorCode.NOT_CONTROLLER, ErrorCode.NOT_CONTROLLER, ErrorCode.INCONSISTENT_CLUSTER_ID]
  lifecycle.start()
  await clock.advance(1000)
  assert.deepEqual(told(), ['info NOT_CONTROLLER', 'debug NOT_CONTROLLER', 'info INCONSISTENT_CLUSTER_ID'])
  controller.failure = ErrorCode.STALE_BROKER_EPOCH
  await clock.advance(2020)
  assert.deepEqual(told().slice(0, 2), ['warn STALE_BROKER_EPOCH', 'debug STALE_BROKER_EPOCH'])
  controller.failure = ErrorCode.REQUEST_TIMED_OUT
  await clock.advance(2000)
  assert.equal(
    told().find(line => !line.startsWith('debug')),
    'info REQUEST_TIMED_OUT',
  )
  controller.failure = null
  await clock.advance(4000)
  controller.failure = ErrorCode.REQUEST_TIMED_OUT
  await clock.advance(2000)
  assert.equal(told()[0], 'info REQUEST_TIMED_OUT')
})

test('the response to an earlier heartbeat does not count as a renewal of the session', async () => {
  const { clock, controller, lifecycle } = await running()
  await settled()
  lifecycle.reportSoon()
  controller.failure = ErrorCode.NOT_CONTROLLER
  let isRenewed = false
  lifecycle.renewSession().then(() => (isRenewed = true))
  await clock.advance(100)
  assert.equal(isRenewed, false)
  controller.failure = null
  await clock.advance(2000)
  assert.equal(isRenewed, true)
})

test('a broker has just joined for one minute', async () => {
  const { clock, lifecycle } = await running()
  await clock.advance(59_000)
  assert.equal(lifecycle.hasJustJoined, true)
  await clock.advance(1000)
  assert.equal(lifecycle.hasJustJoined, false)
})

test('a broker no longer counts as just joined when a heartbeat is overdue', async () => {
  const { clock, controller, lifecycle } = await running()
  controller.hangs = true
  await clock.advance(4000)
  assert.equal(lifecycle.hasJustJoined, false)
})
