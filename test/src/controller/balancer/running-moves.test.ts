import assert from 'node:assert/strict'
import { test } from 'node:test'
import { NodeWatch } from '#src/controller/balancer/node-watch.js'
import { RunningMoves } from '#src/controller/balancer/running-moves.js'
import { readBalanceSettings } from '#src/controller/balancer/settings.js'
import { ModelCluster, TOPIC } from './model-cluster.js'

test('a move that has reached its node rests, although it has missed its directory', () => {
  const cluster = new ModelCluster({ 'auto.balance.enable': 'false' })
  for (const id of [1, 2]) cluster.add(id)
  cluster.create(2, [[2]])
  const { image, controller } = cluster.controller
  const common = { topicId: image.topics.byName(TOPIC)!.id, topic: TOPIC, reason: 'fill', bytes: 1 } as const
  const running = new RunningMoves(image)
  running.replace([
    { ...common, partition: 0, from: [1], to: [2], directories: ['/b'] },
    { ...common, partition: 1, from: [2], to: [2], directories: ['/b'] },
  ])
  const settings = readBalanceSettings(controller.config)
  const nodes = new NodeWatch(image.cluster, 0)
  const { ended } = running.review({ reports: new Map(), nodes, settings, isRepairing: false, now: 0 })
  assert.equal(ended.filter(({ failure }) => failure !== null).length, 2)
  assert.deepEqual(
    running.arrivedWithin(1, 0).map(({ partition }) => partition),
    [0],
  )
})
