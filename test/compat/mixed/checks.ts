import assert from 'node:assert/strict'
import { check, type SuiteContext } from '../../harness/checks.js'
import type { Kind, TestNode } from '../../harness/node.js'
import { eventually } from '../../support/wait.js'
import { goOn, kafkajsLoad, kcatLoad, type Load } from '../cluster/load.js'
import { copyClient, kafkajsPackages } from '../suites/kafkajs.js'
import { makeTools, rows, type Tools, votersIn } from '../suites/tools/tools.js'
import { adminChecks } from './admin-checks.js'
import { complaintsOf } from './complaints.js'
import { divergenceChecks } from './divergence.js'
import { beganWithSnapshot, compareFiles, snapshotsOf } from './files.js'
import { compareSnapshots } from './images.js'
import { kcat, type MixedCluster, readSorted, SETTLE_MS, untilAcquainted } from './mixed-cluster.js'
import { changeMetadata, moveQuorumLeader, replaceVoter } from './quorum.js'
import type { Scenario } from './scenarios.js'
import { STATE, TRANSACTIONS, Transactions } from './transactions.js'

const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd']

/** The topic of all checks of leadership. It has one partition for each order of the three brokers. */
const BOTH = 'both'
/** A topic with one partition led by each broker. DeleteRecords moves the start of all of them. */
const CUT = 'cut'
const CUT_OFFSET = 50

export type Checks = SuiteContext & { readonly cluster: MixedCluster; readonly tools: () => Tools }

/** Checks a cluster of both kinds. The checks run in order, because later ones use the results of earlier ones. */
export async function mixedChecks(context: SuiteContext, cluster: MixedCluster, scenario: Scenario): Promise<void> {
  const tools = () => makeTools({ ...context, bootstrap: cluster.bootstrap })
  const checks: Checks = { ...context, cluster, tools }
  await cluster.startAll()
  await check(context, 'every broker knows all brokers', () => everyBroker(cluster))
  await check(context, 'metadata-quorum: all voters and observers without lag', () => quorum(checks, scenario))
  await check(context, 'topics: three replicas on both kinds, in sync', () => topics(checks))
  await check(context, 'records with every codec: written with acks=all and read through each address', () =>
    records(cluster),
  )
  await check(context, 'console-producer and console-consumer: every broker reports the same committed offsets', () =>
    groups(checks),
  )
  await check(context, 'delete-records: the log start offset moves on both kinds', () => deleteRecords(checks))
  await adminChecks(checks)
  const transactions = new Transactions(cluster)
  await check(context, 'transactions: coordinators and leaders move from one kind to the other', async () => {
    await transactions.moveLeaders()
    await transactions.verify()
  })
  await divergenceChecks(checks)
  await losses(checks, scenario, transactions)
  await check(context, 'transactions: every replica shows the committed ones, and none is open', () =>
    transactions.verify(),
  )
  if (scenario.plan.quorum.kind === 'static') {
    await check(context, 'features: kraft.version is upgraded to 1', () => raiseKRaftVersion(checks))
  }
  await check(context, 'all nodes shut down in a controlled way and restart with every record', () =>
    restart(cluster, transactions),
  )
  await check(context, 'all replicas have the same bytes', () => sameFiles(checks))
  await check(context, 'no node logged an error', async () => {
    assert.deepEqual(cluster.nodes.flatMap(complaintsOf), [])
  })
  await check(context, 'snapshots of the same offset have the same records', async () => {
    return `${await compareSnapshots(cluster, tools())} snapshots`
  })
}

function everyBroker(cluster: MixedCluster): Promise<void> {
  return untilAcquainted(cluster.allAddresses.split(','), SETTLE_MS)
}

async function quorum({ cluster, tools }: Checks, { plan }: Scenario): Promise<void> {
  const status = await tools().succeed('metadata-quorum', ['describe', '--status'])
  const ids = votersIn(status).map(({ id }) => id)
  assert.deepEqual(ids.toSorted(), [...plan.quorum.voters], status)
  await eventually(async () => {
    const replication = await tools().succeed('metadata-quorum', ['describe', '--replication'])
    const [, ...members] = rows(replication)
    const role = (id: number) => (plan.quorum.voters.includes(id) ? 'voter' : 'Observer')
    const told = members.map(row => [Number(row[0]), row.at(-1) === 'Observer' ? 'Observer' : 'voter'] as const)
    const expected = cluster.nodes.map(({ id }) => [id, role(id)] as const)
    assert.deepEqual(
      told.toSorted(([a], [b]) => a - b),
      expected,
      replication,
    )
    for (const member of members) assert.ok(Number(member[3]) <= 3, `a lag\n${replication}`)
  }, SETTLE_MS)
}

async function topics({ cluster, tools }: Checks): Promise<void> {
  const ids = cluster.brokers.map(({ id }) => id)
  const rotations = ids.map((_, turn) => [...ids.slice(turn), ...ids.slice(0, turn)].join(':'))
  const assignment = ['--replica-assignment', [...rotations, ...rotations].join(',')]
  await tools().succeed('topics', ['--create', '--topic', BOTH, ...assignment, '--config', 'min.insync.replicas=2'])
  await cluster.untilInSync([BOTH], 3)
  const leaders = (await cluster.partitions(BOTH)).map(({ leader }) => leader)
  assert.deepEqual(leaders, [...ids, ...ids])
  const cut = ['--create', '--topic', CUT, '--replica-assignment', rotations.join(',')]
  await tools().succeed('topics', cut)
  const transactions = ['--create', '--topic', TRANSACTIONS, '--replica-assignment', rotations.join(',')]
  await tools().succeed('topics', transactions)
  const placed = ['--create', '--topic', 'placed', '--partitions', '6', '--replication-factor', '3']
  await tools().succeed('topics', placed)
  await cluster.untilInSync(['placed'], 3)
  assert.equal(new Set((await cluster.partitions('placed')).map(({ leader }) => leader)).size, 3)
}

/** DeleteRecords must move the log start offset of every replica, whatever the kind of the leader. */
async function deleteRecords({ cluster, tools }: Checks): Promise<void> {
  const partitions = cluster.brokers.map((_, partition) => partition)
  for (const partition of partitions) {
    const lines = Array.from({ length: 100 }, (_, i) => `line ${i}`)
    await kcat(['-b', cluster.bootstrap, '-P', '-t', CUT, '-p', String(partition), '-X', 'acks=all'], lines.join('\n'))
  }
  const ends = partitions.map(partition => ({ topic: CUT, partition, offset: CUT_OFFSET }))
  const file = tools().file('cut.json', JSON.stringify({ version: 1, partitions: ends }))
  const deleted = await tools().succeed('delete-records', ['--offset-json-file', file])
  for (const partition of partitions)
    assert.match(deleted, new RegExp(`cut-${partition}\\s+low_watermark: ${CUT_OFFSET}`))
  await startsAtCut(cluster)
}

async function startsAtCut(cluster: MixedCluster): Promise<void> {
  for (const partition of cluster.brokers.keys()) {
    const told = await kcat(['-b', cluster.bootstrap, '-Q', '-t', `${CUT}:${partition}:-2`])
    assert.match(told, new RegExp(`offset ${CUT_OFFSET}$`, 'm'), told)
  }
}

async function records(cluster: MixedCluster): Promise<void> {
  const expected: string[] = []
  const write = async (address: string) => {
    for (const codec of CODECS) {
      const lines = Array.from({ length: 200 }, (_, i) => `${address} ${codec} ${i}`)
      expected.push(...lines)
      const settings = ['acks=all', 'enable.idempotence=true', `compression.codec=${codec}`]
      const flags = settings.flatMap(setting => ['-X', setting])
      await kcat(['-b', address, '-P', '-t', BOTH, ...flags], `${lines.join('\n')}\n`)
    }
  }
  await Promise.all(cluster.brokers.map(({ address }) => write(address)))
  expected.sort()
  for (const { address } of cluster.brokers) {
    assert.deepEqual(await readSorted(address, BOTH), expected, `through ${address}`)
  }
}

const GROUP = 'both-group'

/** Returns the committed offsets of the group for each partition. */
async function committed(tools: Tools): Promise<string[]> {
  const described = await tools.succeed('consumer-groups', ['--describe', '--group', GROUP])
  const found = rows(described).filter(row => row[1] === 'placed')
  assert.ok(found.length > 0, described)
  return found.map(row => `${row[2]} ${row[3]}`).sort()
}

async function groups({ cluster, tools, ...context }: Checks): Promise<void> {
  const lines = Array.from({ length: 300 }, (_, i) => `line ${i}`)
  const all = ['--command-property', 'acks=all']
  await tools().succeed('console-producer', ['--topic', 'placed', ...all], `${lines.join('\n')}\n`)
  const reading = ['--topic', 'placed', '--group', GROUP, '--from-beginning', '--max-messages', '300']
  const read = await tools().succeed('console-consumer', [...reading, '--timeout-ms', '40000'])
  assert.deepEqual(read.trimEnd().split('\n').sort(), lines.sort())
  const offsets = await committed(tools())
  for (const { address } of cluster.brokers) {
    const through = makeTools({ ...context, bootstrap: address })
    assert.deepEqual(await committed(through), offsets, `through ${address}`)
  }
}

/** Kills and restarts nodes, and moves the leader of the quorum, while clients write with acks=all. */
async function losses(checks: Checks, scenario: Scenario, transactions: Transactions): Promise<void> {
  const { cluster, tools } = checks
  const packages = await kafkajsPackages()
  copyClient('kafkajs', packages)
  const loads: Load[] = []
  const written = ['load-kafkajs', 'load-kcat']
  await check(checks, 'clients start to write', async () => {
    for (const topic of written) {
      const args = ['--topic', topic, '--partitions', '6', '--replication-factor', '3']
      await tools().succeed('topics', ['--create', ...args, '--config', 'min.insync.replicas=2'])
    }
    loads.push(
      kafkajsLoad(cluster.allAddresses, written[0]!, packages),
      kcatLoad(cluster.allAddresses, written[1]!),
      transactions.load(),
    )
    await goOn(loads)
  })
  const watched = [...written, BOTH, CUT, TRANSACTIONS, STATE]
  for (const id of scenario.losses) await lose(checks, cluster.node(id), loads, watched)
  await check(checks, 'the leader of the quorum is killed, and clients continue', async () => {
    const leader = await cluster.quorumLeader()
    await leader.kill()
    assert.notEqual((await cluster.quorumLeader()).id, leader.id)
    await goOn(loads)
    await leader.start()
    await cluster.untilInSync(watched, 3)
    await everyBroker(cluster)
  })
  for (const { id, leader } of scenario.wiped) await wipe(checks, cluster.node(id), leader, loads, watched)
  for (const load of loads) {
    await check(checks, `${load.name}: no record lost, duplicated or out of order`, () => load.stop())
  }
}

const KIND_NAMES: Readonly<Record<Kind, string>> = { kafka: 'Kafka', ottla: 'Ottla' }

async function lose(checks: Checks, node: TestNode, loads: readonly Load[], watched: readonly string[]): Promise<void> {
  const { cluster, tools } = checks
  let before: string[] = []
  await check(checks, `${node.name} is killed: others become leaders, and clients continue`, async () => {
    before = await committed(tools())
    await node.kill()
    await cluster.untilInSync(watched, 2)
    const led = await cluster.partitions(BOTH)
    assert.ok(
      led.every(({ leader }) => leader !== node.id),
      JSON.stringify(led),
    )
    await goOn(loads)
    assert.deepEqual(await committed(tools()), before)
    await startsAtCut(cluster)
  })
  await check(checks, `${node.name} restarts and catches up`, async () => {
    if (!node.isRunning) await node.start()
    await cluster.untilInSync([...watched, '__consumer_offsets'], 3)
    await goOn(loads)
    assert.deepEqual(await committed(tools()), before)
  })
  await check(checks, `leader-election: ${node.name} leads its preferred partitions again`, async () => {
    const elect = ['--election-type', 'preferred', '--all-topic-partitions']
    await tools().succeed('leader-election', elect)
    for (const { address } of cluster.brokers) {
      await eventually(async () => {
        const led = await cluster.partitions(BOTH, address)
        for (const { leader, replicas } of led) assert.equal(leader, replicas[0], JSON.stringify(led))
      }, SETTLE_MS)
    }
    await goOn(loads)
  })
}

/** Restarts a node with an empty directory. It must get a snapshot and copy all records. */
async function wipe(
  checks: Checks,
  node: TestNode,
  kind: Kind,
  loads: readonly Load[],
  watched: readonly string[],
): Promise<void> {
  const { cluster } = checks
  await check(checks, `${KIND_NAMES[kind]} leads the quorum`, async () => {
    await moveQuorumLeader(cluster, leader => leader.kind === kind && leader !== node)
    await cluster.untilInSync(watched, 3)
    await goOn(loads)
  })
  await check(checks, 'every node takes metadata snapshots', async () => {
    const before = new Map(cluster.nodes.map(one => [one, Math.max(0, ...snapshotsOf(one))]))
    await eventually(async () => {
      await changeMetadata(cluster)
      for (const one of cluster.nodes) {
        assert.ok(Math.max(0, ...snapshotsOf(one)) > before.get(one)!, `no new snapshot of ${one.name}`)
      }
    }, SETTLE_MS)
  })
  await check(checks, `${node.name} loses its data and gets a snapshot from ${KIND_NAMES[kind]}`, async () => {
    await node.kill()
    node.wipe()
    await cluster.format(node, true)
    await goOn(loads)
    await node.start()
    await eventually(async () => assert.ok(beganWithSnapshot(node)), SETTLE_MS)
    await replaceVoter(checks.tools(), cluster, node)
    await cluster.untilInSync([...watched, 'placed', '__consumer_offsets'], 3)
    await everyBroker(cluster)
    await goOn(loads)
  })
}

/** Upgrades from a static to a dynamic quorum. */
async function raiseKRaftVersion({ cluster, tools }: Checks): Promise<void> {
  // The leader refuses until every voter has sent UpdateRaftVoter, which takes some seconds.
  await eventually(() => tools().succeed('features', ['upgrade', '--feature', 'kraft.version=1']), SETTLE_MS)
  const status = await tools().succeed('metadata-quorum', ['describe', '--status'])
  const voters = votersIn(status)
  assert.deepEqual(
    voters.map(({ id, endpoints }) => [id, endpoints]).sort(),
    cluster.controllers.map(({ id, controllerAddress }) => [id, [`CONTROLLER://${controllerAddress}`]]),
  )
  assert.equal(new Set(voters.map(({ directoryId }) => directoryId)).size, voters.length)
  const before = await cluster.quorumLeader()
  await moveQuorumLeader(cluster, leader => leader.id !== before.id)
  await everyBroker(cluster)
}

async function restart(cluster: MixedCluster, transactions: Transactions): Promise<void> {
  const readAll = () => readSorted(cluster.bootstrap, BOTH, '%p %o %s\n')
  const before = await readAll()
  assert.equal(before.length, 3 * CODECS.length * 200)
  await cluster.stopAll()
  await cluster.startAll()
  await everyBroker(cluster)
  await cluster.untilInSync([BOTH, 'placed', TRANSACTIONS, STATE, '__consumer_offsets'], 3)
  assert.deepEqual(await readAll(), before)
  await transactions.verify()
}

async function sameFiles({ cluster, tools }: Checks): Promise<string> {
  // Killed clients leave their groups after the session timeout, which writes another record.
  await eventually(async () => {
    const states = await tools().succeed('consumer-groups', ['--describe', '--all-groups', '--state'])
    assert.doesNotMatch(states, /Stable|Rebalance/)
  }, SETTLE_MS)
  const compare = () => {
    const compared = compareFiles(cluster.nodes)
    const problems = compared.flatMap(one => one.problems.map(problem => `${one.partition}: ${problem}`))
    assert.deepEqual(problems, [])
    return compared
  }
  // The last records take a moment to reach all replicas.
  await eventually(async () => compare(), SETTLE_MS)
  await cluster.stopAll()
  const compared = compare()
  const batches = compared.reduce((sum, one) => sum + one.batches, 0)
  return `${batches} batches of ${compared.length} partitions`
}
