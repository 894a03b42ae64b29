import assert from 'node:assert/strict'
import { check, type SuiteContext } from '../../harness/checks.js'
import { eventually } from '../../support/wait.js'
import { assertIsrs, kcat, readSorted, untilAcquainted } from '../mixed/mixed-cluster.js'
import { kafkaToolsSuite } from '../suites/kafka-tools.js'
import { copyClient, kafkajsPackages, kafkajsSuite } from '../suites/kafkajs.js'
import { kcatSuite } from '../suites/kcat.js'
import { makeTools, rows, type Tools, votersIn } from '../suites/tools/tools.js'
import { createTopicsAt } from '../three-nodes.js'
import { endLoads, goOn, kafkajsLoad, kcatLoad, type Load } from './load.js'
import { NODES, type StartedCluster } from './started.js'

const EACH_ADDRESS = 'each address leads to all three brokers'
const THROUGH_EACH = 'kcat: writes with acks=all and reads through each address'
/** This node loses its disk when it is killed. */
const ERASED = 1
/** How long clients may be interrupted when a node fails, ms. */
const GO_ON_MS = 60_000

/** Installs kcat, kafkajs and Kafka's tools. */
export async function installClients(): Promise<void> {
  for (const suite of [kcatSuite, kafkajsSuite, kafkaToolsSuite]) await suite.install()
}

/** Returns the context for the checks of this cluster. */
export function contextOf(parent: SuiteContext, { name, addresses }: StartedCluster): SuiteContext {
  console.log(`${name} at ${addresses.join(', ')}`)
  return { ...parent, bootstrap: addresses.join(), prefix: `cluster-${Math.random().toString(36).slice(2, 8)}-` }
}

/** Checks three nodes with clients. The checks run in order, because later ones use the topics of earlier ones. */
export async function clusterChecks(context: SuiteContext, cluster: StartedCluster): Promise<void> {
  const { addresses } = cluster
  const tools = makeTools(context)
  await check(context, EACH_ADDRESS, () => untilAcquainted(addresses))
  await check(context, 'topics: three replicas of every partition, leaders on every node', () => copies(tools, context))
  await check(context, 'console-producer with acks=all, console-consumer through another address', () =>
    consoles(context, addresses),
  )
  await check(context, 'metadata-quorum: three voters without lag', () => quorum(tools))
  await check(context, THROUGH_EACH, () => throughEach(context, addresses))
  await losses(context, cluster, NODES)
  await check(context, 'all nodes shut down in a controlled way and restart with every record', () =>
    restart(context, cluster),
  )
}

/** Runs the short set of cluster checks, which needs no Java and kills only one node. */
export async function shortClusterChecks(context: SuiteContext, cluster: StartedCluster): Promise<void> {
  await check(context, EACH_ADDRESS, () => untilAcquainted(cluster.addresses))
  await check(context, THROUGH_EACH, () => throughEach(context, cluster.addresses))
  await losses(context, cluster, [0])
}

async function copies(tools: Tools, context: SuiteContext): Promise<void> {
  const topic = `${context.prefix}copies`
  const args = ['--create', '--topic', topic, '--partitions', '6', '--replication-factor', '3']
  await tools.succeed('topics', [...args, '--config', 'min.insync.replicas=2'])
  await eventually(async () => {
    const described = await tools.succeed('topics', ['--describe', '--topic', topic])
    const partitions = [...described.matchAll(/Leader: (\d+)\s+Replicas: (\S+)\s+Isr: (\S+)/g)]
    assert.equal(partitions.length, 6, described)
    for (const [, , replicas = '', isr = ''] of partitions) {
      assert.equal(new Set(replicas.split(',')).size, 3, described)
      assert.deepEqual(isr.split(',').sort(), replicas.split(',').sort(), described)
    }
    assert.equal(new Set(partitions.map(([, leader]) => leader)).size, 3, described)
  })
}

async function consoles(context: SuiteContext, addresses: readonly string[]): Promise<void> {
  const [first, second, third] = addresses.map(bootstrap => makeTools({ ...context, bootstrap }))
  const topic = `${context.prefix}console`
  await first!.succeed('topics', ['--create', '--topic', topic, '--partitions', '3', '--replication-factor', '3'])
  const lines = Array.from({ length: 300 }, (_, i) => `line ${i}`)
  const properties = ['--command-property', 'acks=all']
  await second!.succeed('console-producer', ['--topic', topic, ...properties], `${lines.join('\n')}\n`)
  const group = `${topic}-group`
  const reading = ['--topic', topic, '--group', group, '--from-beginning', '--max-messages', '300']
  const read = await third!.succeed('console-consumer', [...reading, '--timeout-ms', '40000'])
  assert.deepEqual(read.trimEnd().split('\n').sort(), lines.sort())
  const described = await first!.succeed('consumer-groups', ['--describe', '--group', group])
  // A partition without records may have no committed offset.
  const committed = rows(described).filter(row => row[1] === topic)
  const lags = committed.map(row => Number(row[5]))
  assert.deepEqual(new Set(lags), new Set([0]), described)
  const offsets = committed.map(row => Number(row[3]))
  assert.equal(
    offsets.reduce((sum, offset) => sum + offset, 0),
    300,
    described,
  )
}

async function quorum(tools: Tools): Promise<void> {
  const status = await tools.succeed('metadata-quorum', ['describe', '--status'])
  assert.match(status, /LeaderId:\s+[123]\n/)
  assert.deepEqual(
    votersIn(status)
      .map(({ id }) => id)
      .sort(),
    [1, 2, 3],
    status,
  )
  await eventually(async () => {
    const replication = await tools.succeed('metadata-quorum', ['describe', '--replication'])
    const [, ...members] = rows(replication)
    assert.equal(members.length, 3, replication)
    assert.deepEqual(members.map(member => member.at(-1)).sort(), ['Follower', 'Follower', 'Leader'], replication)
    for (const member of members) assert.ok(Number(member[3]) <= 2, `the lag of a voter\n${replication}`)
  })
}

async function throughEach(context: SuiteContext, addresses: readonly string[]): Promise<void> {
  const topic = `${context.prefix}each`
  await createTopicsAt(addresses[0]!, [topic], 3)
  const expected: string[] = []
  for (const address of addresses) {
    const lines = Array.from({ length: 200 }, (_, i) => `${address} ${i}`)
    expected.push(...lines)
    const settings = ['-X', 'acks=all', '-X', 'enable.idempotence=true']
    await kcat(['-b', address, '-P', '-t', topic, ...settings], `${lines.join('\n')}\n`)
  }
  for (const address of addresses) {
    assert.deepEqual(await readSorted(address, topic), [...expected].sort(), `through ${address}`)
  }
}

/** Kills and restarts nodes while two clients write with acks=all. */
async function losses(context: SuiteContext, cluster: StartedCluster, nodes: readonly number[]): Promise<void> {
  const packages = await kafkajsPackages()
  copyClient('kafkajs', packages)
  const loads: Load[] = []
  context.defer(endLoads)
  const topics = ['loads-kafkajs', 'loads-kcat'].map(name => context.prefix + name)
  await check(context, 'clients start to write', async () => {
    await createTopicsAt(cluster.addresses[0]!, topics, 6, [{ name: 'min.insync.replicas', value: '2' }])
    await eventually(() => assertIsrs(context.bootstrap, topics, () => 3), GO_ON_MS)
    loads.push(kafkajsLoad(context.bootstrap, topics[0]!, packages), kcatLoad(context.bootstrap, topics[1]!))
    await goOn(loads)
  })
  for (const node of nodes) await lose(context, cluster, node, loads, topics)
  for (const load of loads) {
    await check(context, `${load.name}: no record lost, duplicated or out of order`, () => load.stop())
  }
}

async function lose(
  context: SuiteContext,
  cluster: StartedCluster,
  node: number,
  loads: readonly Load[],
  topics: readonly string[],
): Promise<void> {
  const others = cluster.addresses.filter((_, index) => index !== node).join(',')
  await check(context, `node ${node + 1} is killed, and clients continue`, async () => {
    await cluster.kill(node)
    await goOn(loads)
    await eventually(() => assertIsrs(others, topics, () => 2), GO_ON_MS)
  })
  const isErased = node === ERASED
  await check(context, `node ${node + 1} restarts ${isErased ? 'without data ' : ''}and catches up`, async () => {
    if (isErased) await cluster.erase(node)
    await cluster.start(node)
    await eventually(() => assertIsrs(cluster.addresses.join(','), topics, () => 3), GO_ON_MS)
    await untilAcquainted(cluster.addresses)
    await goOn(loads)
  })
}

async function restart(context: SuiteContext, cluster: StartedCluster): Promise<void> {
  const topic = `${context.prefix}each`
  const readAll = () => readSorted(context.bootstrap, topic, '%p %o %s\n')
  const before = await readAll()
  assert.equal(before.length, 600)
  await cluster.stop()
  await cluster.startAll()
  await eventually(() => assertIsrs(context.bootstrap, [topic], () => 3), GO_ON_MS)
  assert.deepEqual(await readAll(), before)
  await cluster.stop()
}
