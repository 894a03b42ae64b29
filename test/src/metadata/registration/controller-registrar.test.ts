import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import type { ControllerRegistrationRequest } from '#protocol/messages/controller-registration.js'
import { ControllerRegistrar } from '#src/metadata/registration/controller-registrar.js'
import { MetadataState } from '#src/metadata/state/metadata-state.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { settled, TestClock } from '../../controller/support.js'
import { record } from '../examples.js'

function begin(metadataVersion = 33) {
  const clock = new TestClock()
  const state = new MetadataState()
  const sent: ControllerRegistrationRequest[] = []
  const world = { clock, state, sent, isRefused: false, errorCode: 0, isVoter: true }
  const logger = keepingLogger()
  const registrar = new ControllerRegistrar({
    controllerId: 1,
    incarnationId: 'mine',
    listeners: () => [{ name: 'CONTROLLER', host: 'h', port: 1, securityProtocol: 0 }],
    register: async request => {
      sent.push(request)
      if (world.isRefused) throw new Error('no controller')
      return { errorCode: world.errorCode, errorMessage: null }
    },
    isVoter: () => world.isVoter,
    clock,
    logger,
  })
  const publish = async () => {
    registrar.onMetadata(state.takeDelta(), state)
    await settled()
  }
  state.replay(record('FeatureLevelRecord', { name: 'metadata.version', featureLevel: metadataVersion }))
  return { ...world, world, logger, registrar, publish }
}

function registered(incarnationId: string) {
  return record('RegisterControllerRecord', {
    controllerId: 1,
    incarnationId,
    zkMigrationReady: false,
    endPoints: [],
    features: [],
  })
}

test('a controller registers when there is an image, and only once', async () => {
  const { sent, publish, state, clock } = begin()
  await publish()
  assert.equal(sent.length, 1)
  assert.deepEqual([sent[0]!.controllerId, sent[0]!.incarnationId], [1, 'mine'])
  state.replay(registered('mine'))
  await publish()
  await clock.advance(1_000_000)
  assert.equal(sent.length, 1)
})

test('a controller that was unregistered registers again only as a voter', async () => {
  const { sent, publish, state, clock, world } = begin()
  state.replay(registered('mine'))
  await publish()
  world.isVoter = false
  state.replay(record('UnregisterControllerRecord', { controllerId: 1 }))
  await publish()
  await clock.advance(10_000)
  assert.equal(sent.length, 0)
  world.isVoter = true
  await clock.advance(1000)
  assert.equal(sent.length, 1)
})

test('the registration of another process is replaced', async () => {
  const { sent, publish, state } = begin()
  state.replay(registered('old'))
  await publish()
  assert.equal(sent.length, 1)
})

test('two processes with one node id take turns slowly, and warn', async () => {
  const { sent, publish, state, clock, logger } = begin()
  for (const incarnationId of ['mine', 'twin', 'mine', 'twin']) {
    state.replay(registered(incarnationId))
    await publish()
  }
  assert.equal(sent.length, 1)
  assert.match(logger.lines[0]!.message, /node.id is unique/)
  await clock.advance(10_000)
  assert.equal(sent.length, 2)
})

test('a failed registration is retried with increasing delays, and immediately with a new controller', async () => {
  const { sent, publish, clock, world, registrar } = begin()
  world.isRefused = true
  await publish()
  await clock.advance(100)
  await clock.advance(199)
  assert.equal(sent.length, 2)
  await clock.advance(1)
  assert.equal(sent.length, 3)
  registrar.controllerChanged()
  await settled()
  assert.equal(sent.length, 4)
  registrar.close()
  await clock.advance(1_000_000)
  assert.equal(sent.length, 4)
})

test('a controller does not register before metadata.version supports it', async () => {
  const { sent, publish, state } = begin(14)
  await publish()
  assert.equal(sent.length, 0)
  state.replay(record('FeatureLevelRecord', { name: 'metadata.version', featureLevel: 15 }))
  await publish()
  assert.equal(sent.length, 1)
})

test('a registration has the ranges of the features', async () => {
  const { sent, publish } = begin()
  await publish()
  assert.deepEqual(
    sent[0]!.features.find(({ name }) => name === 'share.version'),
    { name: 'share.version', minSupportedVersion: 0, maxSupportedVersion: 2 },
  )
})

test('a failed or rejected registration logs a warning with the reason', async () => {
  const failing = begin()
  failing.world.isRefused = true
  await failing.publish()
  assert.deepEqual(
    failing.logger.lines.map(({ level, message }) => [level, message]),
    [['warn', 'controller registration failed, retrying']],
  )
  const refused = begin()
  refused.world.errorCode = ErrorCode.UNSUPPORTED_VERSION
  await refused.publish()
  assert.deepEqual(refused.logger.lines[0]!.fields, { code: 'UNSUPPORTED_VERSION', errorMessage: null })
})
