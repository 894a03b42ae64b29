import assert from 'node:assert/strict'
import { test } from 'node:test'
import { effectiveMinIsr } from '#src/controller/cluster-view.js'
import { incrementalAlterConfigs, legacyAlterConfigs } from '#src/controller/configs/alter-configs.js'
import { partitionChanger } from '#src/controller/partitions/partition-changer.js'
import { alterPartitionReassignments } from '#src/controller/partitions/reassignment.js'
import { deleteTopics } from '#src/controller/topics/delete-topics.js'
import { minIsrDefaultRecord } from '#src/metadata/format/bootstrap-records.js'
import { ResourceType } from '#src/metadata/image.js'
import { configRecord } from '#src/metadata/image-to-records.js'
import { growingTopicIds } from '#src/metadata/replica-marks.js'
import { TestController } from '../support.js'

const MIN_ISR = 'min.insync.replicas'
const HOUR_MS = 3_600_000

function begin(brokers: readonly number[], options: Record<string, string> = {}) {
  const controller = new TestController({ options })
  controller.append([minIsrDefaultRecord(1)])
  controller.addBrokers(...brokers)
  const partition = () => controller.image.topics.partition('t', 0)!
  const setIsr = (isr: readonly number[]) =>
    controller.run(context => {
      const record = partitionChanger(context)(context.image.topics.byName('t')!, 0, { target: { isr } })
      return { records: record === null ? [] : [record], response: null }
    })
  return {
    controller,
    partition,
    setIsr,
    create: (replicationFactor = -1, configs: { name: string; value: string }[] = []) =>
      controller.createTopics({ name: 't', numPartitions: 1, replicationFactor, assignments: [], configs }),
    catchUp: () => setIsr(partition().replicas),
    reassign: (replicas: number[]) => {
      const topics = [{ name: 't', partitions: [{ partitionIndex: 0, replicas }] }]
      controller.run(alterPartitionReassignments({ timeoutMs: 1, allowReplicationFactorChange: true, topics }))
    },
    setMinIsr: (resourceType: number, resourceName: string, value: string | null) => {
      const configs = [{ name: MIN_ISR, configOperation: value === null ? 1 : 0, value }]
      controller.run(incrementalAlterConfigs([{ resourceType, resourceName, configs }], false))
    },
    shape: () => ({
      replicas: partition().replicas.length,
      minIsr: controller.run(context => ({ records: [], response: effectiveMinIsr(context, 't') })).response,
    }),
  }
}

for (const [brokers, expected] of [
  [[1], { replicas: 1, minIsr: 1 }],
  [[1, 2], { replicas: 2, minIsr: 1 }],
  [[1, 2, 3], { replicas: 3, minIsr: 2 }],
  [[1, 2, 3, 4, 5], { replicas: 3, minIsr: 2 }],
] as const) {
  test(`with ${brokers.length} brokers, a topic has ${expected.replicas} replicas by default`, () => {
    const { create, shape } = begin(brokers)
    create()
    assert.deepEqual(shape(), expected)
  })
}

for (const [state, wish] of Object.entries({ down: { wantFence: true }, stopping: { wantShutDown: true } })) {
  test(`a topic gets three replicas while one of three brokers is ${state}`, () => {
    const { controller, create, shape, partition } = begin([1, 2, 3])
    controller.createTopics({ name: 'other', numPartitions: 3, replicationFactor: 3, assignments: [], configs: [] })
    controller.heartbeat(3, wish)
    create()
    assert.deepEqual(shape(), { replicas: 3, minIsr: 2 })
    assert.deepEqual(partition().isr.toSorted(), [1, 2])
  })
}

test('a new topic gets its missing replicas as brokers join, also from the next controller', () => {
  const { controller, create, catchUp, shape } = begin([1])
  create()
  controller.addBrokers(2)
  controller.failOver()
  controller.addBrokers(3, 4)
  assert.deepEqual(shape(), { replicas: 3, minIsr: 1 }, 'writes go on while the new replicas copy')
  catchUp()
  assert.deepEqual(shape(), { replicas: 3, minIsr: 2 })
  assert.deepEqual(growingTopicIds(controller.image), [])
})

test('a topic that is older than an hour keeps its replicas when a broker joins', () => {
  const { controller, create, shape } = begin([1])
  create()
  controller.now += HOUR_MS + 1
  controller.addBrokers(2)
  assert.equal(shape().replicas, 1)
  assert.deepEqual(growingTopicIds(controller.image), [])
})

test('a factor from the request, from the configuration or from a reassignment never grows', () => {
  const [requested, configured, moved] = [begin([1]), begin([1], { 'default.replication.factor': '1' }), begin([1, 2])]
  requested.create(1)
  configured.create()
  moved.create()
  moved.reassign([1])
  for (const { controller, shape } of [requested, configured, moved]) {
    controller.addBrokers(3, 4)
    assert.equal(shape().replicas, 1)
  }
})

test('a deleted topic leaves no mark behind', () => {
  const { controller, create } = begin([1])
  create()
  controller.run(deleteTopics({ topics: [], topicNames: ['t'], timeoutMs: 1 }))
  assert.deepEqual(growingTopicIds(controller.image), [])
})

test('the default minimum follows reassignments to fewer and to more replicas', () => {
  const { create, reassign, catchUp, shape } = begin([1, 2, 3])
  create()
  reassign([1, 2])
  assert.deepEqual(shape(), { replicas: 2, minIsr: 1 })
  reassign([1, 2, 3])
  catchUp()
  assert.deepEqual(shape(), { replicas: 3, minIsr: 2 })
})

test("a user's minimum of 2 survives a reassignment to two replicas", () => {
  const { create, reassign, setMinIsr, shape } = begin([1, 2, 3])
  create()
  setMinIsr(ResourceType.TOPIC, 't', '2')
  reassign([1, 2])
  assert.deepEqual(shape(), { replicas: 2, minIsr: 2 })
})

test('a topic of an earlier version keeps its minimum through a failover and a move', () => {
  const { controller, create, reassign, catchUp, shape } = begin([1, 2, 3])
  create()
  controller.append([configRecord(ResourceType.TOPIC, 't', MIN_ISR, null)])
  controller.failOver()
  controller.addBrokers(4)
  reassign([1, 2, 4])
  catchUp()
  assert.deepEqual(shape(), { replicas: 3, minIsr: 1 })
})

for (const minIsr of [1, 3]) {
  test(`a cluster-wide minimum of ${minIsr} replaces the default, and clears the ELR`, () => {
    const { create, setIsr, setMinIsr, shape, partition } = begin([1, 2, 3])
    create()
    setIsr([partition().leader])
    assert.equal(partition().elr.length, 2)
    setMinIsr(ResourceType.BROKER, '', String(minIsr))
    assert.deepEqual({ ...shape(), elr: partition().elr }, { replicas: 3, minIsr, elr: [] })
  })

  test(`a static minimum of ${minIsr} applies although the cluster first started without it`, () => {
    const { create, shape } = begin([1, 2, 3], { [MIN_ISR]: String(minIsr) })
    create()
    assert.deepEqual(shape(), { replicas: 3, minIsr })
  })
}

test('a topic returns to the default when its own minimum is deleted', () => {
  const { create, setMinIsr, shape } = begin([1, 2, 3])
  create(-1, [{ name: MIN_ISR, value: '1' }])
  assert.equal(shape().minIsr, 1)
  setMinIsr(ResourceType.TOPIC, 't', null)
  assert.equal(shape().minIsr, 2)
})

test('AlterConfigs that repeats what DescribeConfigs shows as set keeps the default', () => {
  const { controller, create, shape } = begin([1, 2, 3])
  create()
  const topic = { resourceType: ResourceType.TOPIC, resourceName: 't', configs: [{ name: 'retention.ms', value: '9' }] }
  const cluster = { resourceType: ResourceType.BROKER, resourceName: '', configs: [{ name: MIN_ISR, value: '1' }] }
  controller.run(legacyAlterConfigs([topic, cluster], false))
  assert.equal(shape().minIsr, 2)
})
