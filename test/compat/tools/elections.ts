import assert from 'node:assert/strict'
import { check } from '../../harness/checks.js'
import { eventually } from '../../support/wait.js'
import { SETTLE_MS } from '../mixed/mixed-cluster.js'
import { TOPIC, type ToolCluster } from './checks.js'

const LOSSY = 'lossy'

/**
 * Checks preferred and unclean leader elections, the tool's reports about unavailable partitions, and cluster
 * unregister.
 */
export async function electionChecks(checks: ToolCluster): Promise<void> {
  await check(checks, 'topics: reports under-replicated partitions when a node fails', () => nodeGone(checks))
  await check(checks, 'leader-election: preferred leaders of one partition, a list and all partitions', () =>
    preferred(checks),
  )
  await check(checks, 'leader-election: unclean, when the only in-sync replica has failed', () => unclean(checks))
  await check(checks, 'cluster: unregisters a broker, which registers again', () => unregister(checks))
}

async function nodeGone({ cluster, tools }: ToolCluster): Promise<void> {
  await cluster.node(2).stop()
  await cluster.untilInSync([TOPIC], 2)
  const under = async (kind: string) => {
    const described = await tools().succeed('topics', ['--describe', '--topic', TOPIC, `--${kind}-partitions`])
    return [...described.matchAll(/Partition: \d+/g)].length
  }
  assert.equal(await under('under-replicated'), 6)
  assert.equal(await under('at-min-isr'), 6)
  assert.equal(await under('under-min-isr'), 0)
  assert.equal(await under('unavailable'), 0)
  await cluster.node(2).start()
  await cluster.untilInSync([TOPIC], 3)
  assert.equal(await under('under-replicated'), 0)
}

async function preferred({ cluster, tools }: ToolCluster): Promise<void> {
  const astray = async () =>
    (await cluster.partitions(TOPIC)).filter(({ leader, replicas }) => leader !== replicas[0]).map(one => one.partition)
  const [first, ...others] = await astray()
  assert.ok(first !== undefined && others.length > 0, 'node 2 has lost the leadership of some partitions')
  const elect = ['--election-type', 'preferred']
  const one = await tools().succeed('leader-election', [...elect, '--topic', TOPIC, '--partition', String(first)])
  assert.match(one, /Successfully completed leader election \(PREFERRED\) for partitions orders-\d/)
  assert.deepEqual(await astray(), others)
  const list = { partitions: [{ topic: TOPIC, partition: others[0] }] }
  const file = tools().file('elect.json', JSON.stringify(list))
  await tools().succeed('leader-election', [...elect, '--path-to-json-file', file])
  assert.deepEqual(await astray(), others.slice(1))
  await tools().succeed('leader-election', [...elect, '--all-topic-partitions'])
  assert.deepEqual(await astray(), [])
  const again = await tools().run('leader-election', [...elect, '--topic', TOPIC, '--partition', String(first)])
  assert.match(again.stdout, /Valid replica already elected for partitions/)
}

/** With acks=1, a follower that is killed next might not have the record yet. */
async function produce({ tools }: ToolCluster, value: string): Promise<void> {
  await tools().succeed('console-producer', ['--topic', LOSSY, '--command-property', 'acks=all'], `${value}\n`)
}

/**
 * Elects a leader that lacks a record: kills the only node with the record, and then starts one without it. Two of
 * three voters are still running.
 */
async function unclean(checks: ToolCluster): Promise<void> {
  const { cluster, tools } = checks
  const create = ['--create', '--topic', LOSSY, '--replica-assignment', '2:3', '--config', 'min.insync.replicas=1']
  await tools().succeed('topics', create)
  await cluster.untilInSync([LOSSY], 2)
  await produce(checks, 'both')
  await cluster.node(3).kill()
  await eventually(async () => assert.deepEqual((await cluster.partitions(LOSSY))[0]?.isr, [2]), SETTLE_MS)
  await produce(checks, 'two alone')
  await cluster.node(2).kill()
  await cluster.node(3).start()
  const leader = async () => (await cluster.partitions(LOSSY))[0]?.leader
  await eventually(async () => assert.equal(await leader(), -1), SETTLE_MS)
  const unavailable = await tools().succeed('topics', ['--describe', '--unavailable-partitions'])
  assert.match(unavailable, /Topic: lossy\s+Partition: 0\s+Leader: none/)
  const place = ['--topic', LOSSY, '--partition', '0']
  await tools().fail('leader-election', ['--election-type', 'preferred', ...place], /PreferredLeaderNotAvailable/)
  assert.equal(await leader(), -1)
  const elected = await tools().succeed('leader-election', ['--election-type', 'unclean', ...place])
  assert.match(elected, /Successfully completed leader election \(UNCLEAN\) for partitions lossy-0/)
  await eventually(async () => assert.equal(await leader(), 3))
  await produce(checks, 'three alone')
  await cluster.node(2).start()
  await cluster.untilInSync([LOSSY, TOPIC], 3)
  const reading = ['--topic', LOSSY, '--from-beginning', '--max-messages', '2', '--timeout-ms', '20000']
  const read = () => tools().succeed('console-consumer', reading)
  assert.equal(await read(), 'both\nthree alone\n')
  await tools().succeed('leader-election', ['--election-type', 'preferred', ...place])
  await eventually(async () => assert.equal(await leader(), 2))
  assert.equal(await read(), 'both\nthree alone\n', 'the returned node must truncate its own record')
}

async function unregister({ cluster, tools, controllerTools }: ToolCluster): Promise<void> {
  await tools().fail('cluster', ['unregister', '--id', '77'], /not currently registered/, 'any')
  await cluster.node(3).stop()
  const listed = () => tools().succeed('cluster', ['list-endpoints', '--include-fenced-brokers'])
  assert.match(await listed(), /^3\s.*\sfenced\s/m)
  await controllerTools().succeed('cluster', ['unregister', '--id', '3'])
  await eventually(async () => assert.doesNotMatch(await listed(), /^3\s/m))
  await cluster.node(3).start()
  await eventually(async () => assert.match(await listed(), /^3\s.*\sunfenced\s/m))
  await cluster.untilInSync([TOPIC], 3)
}
