import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError, ErrorCode } from '#protocol/errors.js'
import { COPY_FENCE_TAG } from '#protocol/ottla/copy-fence-tag.js'
import { COPY_WRITER_OPTION } from '#src/config/copy-writer.js'
import type { Command } from '#src/controller/command.js'
import { incrementalAlterConfigs } from '#src/controller/configs/alter-configs.js'
import { registerBroker } from '#src/controller/nodes/register-broker.js'
import { registerController } from '#src/controller/nodes/register-controller.js'
import { createTopics } from '#src/controller/topics/create-topics.js'
import { COPY_FEATURE } from '#src/metadata/registration/copy-feature.js'
import { applyCopyFence } from '#src/request/copy-fence.js'
import { ALL_PERMISSIONS } from '#src/security/acl/authorizer.js'
import { newTopic } from '../../../support/fixtures/new-topics.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { registration, TestController } from '../support.js'

const WRITER = 'mirror:1:n:east'
const seed = testSeed()

function setWriter(value: string) {
  const configs = [{ name: COPY_WRITER_OPTION, configOperation: 0, value }]
  return incrementalAlterConfigs([{ resourceType: 2, resourceName: 't', configs }], false)
}

function setting() {
  const controller = new TestController()
  controller.register(1, { features: [...registration(1).features, COPY_FEATURE] })
  controller.heartbeat(1)
  const topics = [newTopic('t', 1, 1, { [COPY_WRITER_OPTION]: WRITER })]
  return {
    controller,
    create: () => controller.run(createTopics({ topics, timeoutMs: 1, validateOnly: false })),
    services: { metadata: controller, controller: { run: (command: Command<unknown>) => controller.run(command) } },
    fence: () => COPY_FENCE_TAG.write({ topic: 't', writer: WRITER }),
  }
}

test('the option precedes the partitions, so that no broker ever serves a new copy as an ordinary topic', () => {
  const { records } = setting().create()
  assert.deepEqual(
    records.map(({ type }) => type),
    ['TopicRecord', 'ConfigRecord', 'PartitionRecord'],
  )
})

test('no copy is created while a fenced broker or a controller lacks the feature', () => {
  const { controller, create } = setting()
  controller.register(2)
  controller.run(registerController({ ...registration(7), controllerId: 7, zkMigrationReady: false }))
  const { errorCode, errorMessage } = create().response.topics[0]!
  assert.equal(errorCode, ErrorCode.UNSUPPORTED_VERSION)
  assert.match(errorMessage!, /: 2, 7\. Replace them with Ottla/)
})

test('a broker without the feature can register only after the last copy is released', () => {
  const { controller, create } = setting()
  create()
  const register = registerBroker(registration(2), false)
  const { response, records, notes } = controller.run(register)
  assert.deepEqual([response.errorCode, records], [ErrorCode.UNSUPPORTED_VERSION, []])
  assert.match(notes![0]!.message, /^broker 2 cannot register while topic 't'/)
  assert.deepEqual(controller.run(register).notes, [])
  controller.run(setWriter(''))
  assert.equal(controller.run(register).response.errorCode, ErrorCode.NONE)
})

test('the controller checks a fence again when it runs the command', () => {
  const { controller, create, services, fence } = setting()
  assert.throws(() => applyCopyFence(services, fence(), ALL_PERMISSIONS), { code: ErrorCode.UNKNOWN_LEADER_EPOCH })
  create()
  const fenced = applyCopyFence(services, fence(), ALL_PERMISSIONS)
  controller.run(setWriter('promotion:2:n:east'))
  assert.throws(() => fenced.controller.run(setWriter('')), { code: ErrorCode.PRODUCER_FENCED })
})

test(`a damaged fence never lets a request pass (seed ${seed})`, () => {
  const random = new SeededRandom(seed)
  const { create, services, fence } = setting()
  create()
  for (let round = 0; round < 1000; round++) {
    const request = fence()
    const { data } = request.unknownTaggedFields![0]!
    data[random.below(data.length)]! ^= 1 + random.below(255)
    assert.throws(() => applyCopyFence(services, request, ALL_PERMISSIONS), ApiError)
  }
})
