import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { Client } from '#src/kafka-client/client.js'
import { Failure, Status } from '#src/kafka-client/failure.js'
import { DEMOTION_OPTION } from '#src/metadata/demotion.js'
import { endsBelowMinIsr } from '#src/planner/layout.js'
import { keepProcessAlive } from '#src/runtime/node/real-time.js'
import { balancing } from '#src/tools/balance/balance.js'
import { needsItsMove } from '#src/tools/balance/cancel.js'
import { drainPlan } from '#src/tools/balance/drain.js'
import { moveInProgress, whyBlocked } from '#src/tools/balance/move-state.js'
import { readLayout } from '#src/tools/balance/read-layout.js'
import { demotionOf } from '../../../support/fixtures/demotions.js'

type Responders = Record<string, (request: never, node: number) => unknown>

const described = (partitionIndex: number, replicaNodes: number[], isrNodes = replicaNodes) => {
  return { partitionIndex, replicaNodes, isrNodes, leaderId: isrNodes[0] ?? -1, offlineReplicas: [] }
}
const log = (partitionIndex: number, partitionSize: number, isFutureKey = false) => {
  return { partitionIndex, partitionSize, isFutureKey }
}
const logDir = (path: string, partitions: ReturnType<typeof log>[], more = {}) => {
  const topics = [{ name: 't', partitions }]
  return { errorCode: 0, logDir: path, topics, totalBytes: -1, usableBytes: -1, isCordoned: false, ...more }
}
const metadata = (topics: { name: string; partitions: ReturnType<typeof described>[] }[]) => ({
  brokers: [1, 2, 3].map(nodeId => ({ nodeId, rack: 'a' })),
  topics: topics.map(topic => ({ errorCode: 0, topicId: topic.name, ...topic })),
})
const minIsrs = ({ resources }: { resources: { resourceName: string }[] }) => ({
  results: resources.map(one => ({ ...one, errorCode: 0, configs: [{ name: 'min.insync.replicas', value: '2' }] })),
})

/** A client without connections, whose requests get these responses. */
function clientOf(responders: Responders, timeoutMs = 30_000) {
  const requests: string[] = []
  const all: Responders = {
    ListPartitionReassignments: () => ({ errorCode: 0, topics: [] }),
    DescribeCluster: () => ({ errorCode: 0, brokers: [] }),
    DescribeLogDirs: () => ({ errorCode: 0, results: [] }),
    DescribeConfigs: minIsrs,
    ...responders,
  }
  const toBroker = async (node: number, { name }: { name: string }, request: never) => {
    requests.push(name)
    return all[name]!(request, node)
  }
  const settings = { bootstrap: [], security: { tls: null, mechanism: null }, clientId: '', timeoutMs }
  const toAny = (api: { name: string }, request: never) => toBroker(1, api, request)
  return { client: Object.assign(new Client(settings, () => {}), { toAny, toBroker }), requests }
}

test('a layout shows fenced nodes, failed and cordoned directories, and where replicas are going', async () => {
  const reassignment = { partitionIndex: 0, replicas: [2, 3, 1], addingReplicas: [3], removingReplicas: [1] }
  const logDirs = [
    [logDir('/a', [log(0, 70), log(1, 50)]), logDir('/b', [log(1, 5, true)], { totalBytes: 9, usableBytes: 4 })],
    [logDir('/a', [log(0, 71)], { isCordoned: true }), logDir('/b', [], { errorCode: ErrorCode.KAFKA_STORAGE_ERROR })],
    [logDir('/a', [], { topics: [{ name: 'hidden', partitions: [log(4, 1)] }] })],
  ]
  const partitions = [described(0, [2, 3, 1], [1, 3]), described(1, [1, 2], [1]), described(2, [4], [])]
  const { client } = clientOf({
    Metadata: () => metadata([{ name: 't', partitions }]),
    ListPartitionReassignments: () => ({ errorCode: 0, topics: [{ name: 't', partitions: [reassignment] }] }),
    DescribeCluster: () => ({ errorCode: 0, brokers: [{ brokerId: 4, rack: 'b' }] }),
    DescribeLogDirs: (_, node) => ({ errorCode: 0, results: logDirs[node - 1] }),
  })
  const layout = await readLayout(client)
  assert.deepEqual(layout.nodes[3], { id: 4, rack: 'b', isUp: false, directories: [] })
  assert.deepEqual(layout.nodes[0]!.directories[1]!.space, { totalBytes: 9, freeBytes: 4 })
  assert.deepEqual(layout.nodes[1]!.directories, [
    { path: '/a', isOnline: true, isCordoned: true, space: null },
    { path: '/b', isOnline: false, isCordoned: false, space: null },
  ])
  assert.deepEqual(
    layout.partitions.map(one => [one.replicas, one.directories, one.leader, one.bytes, one.minIsr, one.isMoving]),
    [
      [[2, 3], ['/a', null], 1, 70, 2, true],
      [[1, 2], ['/b', '/b'], 1, 50, 2, true],
      [[4], [null], null, 0, 2, false],
    ],
  )
  assert.deepEqual(layout.partitions.map(needsItsMove), [true, false, false])
  assert.deepEqual(
    layout.unlistedLogs.map(({ topic, node }) => [topic, node]),
    [['hidden', 3]],
  )
})

test('a node that hangs counts as down, and an old cluster or a missing permission is no failure', async () => {
  const responders: Responders = {
    Metadata: () => metadata([{ name: 't', partitions: [described(0, [1, 2, 3])] }]),
    DescribeCluster: () => Promise.reject(new Failure('too old', Status.FAILED, ErrorCode.UNSUPPORTED_VERSION)),
    DescribeLogDirs: (_, node) => (node === 2 ? new Promise(() => {}) : { errorCode: 0, results: [] }),
    DescribeConfigs: () => ({ results: [{ resourceName: 't', errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }] }),
  }
  const release = keepProcessAlive()
  const { nodes, partitions } = await readLayout(clientOf(responders, 10).client).finally(release)
  assert.deepEqual(
    nodes.map(({ isUp }) => isUp),
    [true, false, true],
  )
  assert.ok(endsBelowMinIsr(partitions[0]!, [1, 2]))
})

test('100,000 partitions of 5,000 topics take 18 requests', async () => {
  const partitions = Array.from({ length: 20 }, (_, at) => described(at, [1, 2, 3]))
  const topics = Array.from({ length: 5000 }, (_, at) => ({ name: `t${at}`, partitions }))
  const logs = topics.map(({ name }) => ({ name, partitions: partitions.map((_, at) => log(at, 1)) }))
  const { client, requests } = clientOf({
    Metadata: () => metadata(topics),
    DescribeLogDirs: () => ({ errorCode: 0, results: [logDir('/a', [], { topics: logs })] }),
  })
  assert.equal((await readLayout(client)).partitions.length, 100_000)
  assert.equal(requests.length, 18)
})

/** Reads a layout in which node 1 has all four replicas, and node 2 is demoted. */
function readDemotedLayout() {
  const configs = [{ name: DEMOTION_OPTION, value: JSON.stringify(demotionOf(2)) }]
  const { client } = clientOf({
    Metadata: () => metadata([{ name: 't', partitions: [0, 1, 2, 3].map(at => described(at, [1])) }]),
    DescribeConfigs: () => ({ results: [{ resourceName: '', errorCode: 0, configs }] }),
  })
  return readLayout(client)
}

test('a drain moves nothing onto a demoted node', async () => {
  const { moves } = drainPlan([{ node: 1 }])(await readDemotedLayout())
  assert.deepEqual(new Set(moves.flatMap(({ to }) => to)), new Set([3]))
})

test('balancing is refused while a node is demoted', async () => {
  const layout = await readDemotedLayout()
  assert.throws(() => balancing({}).planOf(layout), /node 2 is demoted as sick/)
})

test('a running move onto a demoted node says why it waits', async () => {
  const { nodes, partitions } = await readDemotedLayout()
  const state = { ...partitions[0]!, replicas: [1, 2], adding: [2] }
  const nodesById = new Map(nodes.map(node => [node.id, node]))
  assert.equal(whyBlocked(moveInProgress(state), state, nodesById), 'node 2 is demoted as sick')
})
