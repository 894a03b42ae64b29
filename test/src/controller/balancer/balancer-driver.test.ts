import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Steps } from '#src/base/slices.js'
import { buildLayout } from '#src/controller/balancer/layout.js'
import { summarizeReplicas } from '#src/controller/balancer/replica-summary.js'
import type { MetadataImage } from '#src/metadata/image.js'
import { CHECK_MS, fileSystem, ModelCluster, TOPIC } from './model-cluster.js'

const PARTITIONS = 3000

/** Three nodes with many partitions, and a new node. */
function largeCluster(): ModelCluster {
  const cluster = new ModelCluster({ 'auto.balance.check.interval.ms': String(10 * CHECK_MS) })
  for (const id of [1, 2, 3]) cluster.add(id, null, [fileSystem(0, 1e12)])
  cluster.create(PARTITIONS, [[1], [2], [3]])
  cluster.add(4, null, [fileSystem(0, 1e12)])
  return cluster
}

/** Makes each look at the clock take a millisecond, and calls `onTurn` between two slices. */
function slowDown({ clock }: ModelCluster, onTurn: () => void): void {
  const [now, at] = [clock.now.bind(clock), clock.at.bind(clock)]
  clock.now = () => {
    clock.jump(1)
    return now()
  }
  clock.at = (deadline, wake) => {
    const isRest = deadline > now() && deadline - now() < 5
    return at(deadline, () => {
      if (isRest) onTurn()
      wake()
    })
  }
}

test('one step of a census or a survey reads at most 256 partitions or logs', () => {
  const { controller, partitions } = largeCluster()
  let reads = 0
  const counted = <Item>(items: readonly Item[]) =>
    new Proxy(items, {
      get: (target, key) => {
        if (typeof key === 'string' && /^\d+$/.test(key)) reads++
        return Reflect.get(target, key)
      },
    })
  const expectSmallSteps = (steps: Steps<unknown>, readsMin: number): void => {
    let all = 0
    for (let isDone = false; !isDone; all += reads) {
      reads = 0
      isDone = steps.next().done === true
      assert.ok(reads <= 256, `${reads} reads in one step`)
    }
    assert.ok(all >= readsMin)
  }
  const { cluster, configs } = controller.image
  const topics = { all: () => [{ name: TOPIC, id: '', partitions: counted(partitions) }].values() }
  const image = { cluster, configs, topics } as unknown as MetadataImage
  const logs = partitions.map((_, partitionIndex) => ({
    partitionIndex,
    partitionSize: 1,
    offsetLag: 0,
    isFutureKey: false,
  }))
  const reports = new Map([[1, [{ errorCode: 0, logDir: '/', topics: [{ name: TOPIC, partitions: counted(logs) }] }]]])
  expectSmallSteps(summarizeReplicas(image, new Set()), PARTITIONS)
  expectSmallSteps(
    buildLayout({ image, config: controller.controller.config, reports, areOthersSilent: false }, []),
    2 * PARTITIONS,
  )
})

test('the controller has its turn throughout a plan, and a round writes few records', async () => {
  const cluster = largeCluster()
  cluster.isCopying = false
  let turns = 0
  slowDown(cluster, () => {
    if (cluster.surveys > 0 && cluster.said(/plans/).length === 0) turns++
  })
  const records = cluster.controller.log.length
  await cluster.clock.advance(45 * CHECK_MS)
  assert.deepEqual(cluster.said(/plans/), ['plans 750 moves to fill node 4'])
  assert.ok(turns > 300, `${turns} turns`)
  assert.ok(cluster.controller.log.length - records < 20)
})

test('a plan is dropped if a node is fenced between two of its slices', async () => {
  const cluster = largeCluster()
  let turns = 0
  slowDown(cluster, () => {
    if (cluster.surveys > 0 && ++turns === 100) cluster.fence(4)
  })
  await cluster.clock.advance(45 * CHECK_MS)
  assert.ok(turns > 100)
  assert.deepEqual(cluster.said(/moves/), [])
})

test('a topic may be deleted between two slices of its plan', async () => {
  const cluster = largeCluster()
  const { controller } = cluster
  const topicId = controller.image.topics.byName(TOPIC)!.id
  let turns = 0
  slowDown(cluster, () => {
    if (cluster.surveys === 0 || ++turns !== 3) return
    controller.append([{ type: 'RemoveTopicRecord', version: 0, value: { topicId } }])
  })
  await cluster.clock.advance(60 * CHECK_MS)
  assert.deepEqual(cluster.said(/moves|failed/), ['plans 750 moves to fill node 4'])
  assert.deepEqual([cluster.driver.balancer!.plannedMoves, cluster.throttles], [0, []])
})

test('after an error of its own, it leaves the controller alone and starts again', async () => {
  const cluster = new ModelCluster()
  cluster.add(1)
  cluster.create(4, [[1]])
  await cluster.pass(1)
  cluster.add(2)
  const { topics } = cluster.controller.image
  const all = topics.all.bind(topics)
  topics.all = () => assert.fail('a bug')
  await cluster.clock.advance(2 * CHECK_MS)
  topics.all = all
  assert.deepEqual(
    cluster.logger.lines.splice(0).map(({ level }) => level),
    ['error'],
  )
  await cluster.pass(25)
  assert.deepEqual(cluster.counts, [2, 2])
})
