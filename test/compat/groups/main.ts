import assert from 'node:assert/strict'
import { check, type SuiteContext, step } from '../../harness/checks.js'
import type { Kind } from '../../harness/node.js'
import { defineSuite } from '../../harness/suite.js'
import { installClients } from '../cluster/checks.js'
import { clusterPart } from '../mixed/cluster-part.js'
import { complaintsOf } from '../mixed/complaints.js'
import { MixedCluster } from '../mixed/mixed-cluster.js'
import type { MixedPlan } from '../mixed/node.js'
import { CLUSTER_FLAGS, KAFKA, placeOf } from '../mixed/options.js'
import { installPrograms } from '../mixed/programs.js'
import { withToolServer } from '../tool-server.js'
import { Clients } from './clients.js'
import { directoriesPart } from './directories.js'
import { failuresPart } from './failures.js'
import { migrationPart } from './migration.js'
import { mixedPart } from './mixed.js'
import type { Part } from './part.js'
import { toolsPart } from './tools.js'

const ALL = [toolsPart, migrationPart, directoriesPart, mixedPart, failuresPart]
const PARTS: Readonly<Record<string, Part>> = Object.fromEntries(ALL.map(part => [part.name, part]))

export const suite = defineSuite({
  about: "Tests classic, consumer, share and streams groups with Kafka's Java clients and tools.",
  parts: PARTS,
  flags: { kafka: KAFKA, ...CLUSTER_FLAGS },
  install: installClients,
  async run(parent, { flags, parts }) {
    const tested = flags.kafka ? 'kafka' : 'ottla'
    const programs = await installPrograms()
    for (const name of parts) {
      const cluster = await MixedCluster.make(planOf(PARTS[name]!, tested), programs, placeOf(flags, name))
      await clusterPart(parent, name, cluster, context => runPart(PARTS[name]!, context, cluster, tested))
    }
  },
})

function planOf(part: Part, tested: Kind): MixedPlan {
  const nodes = part.nodes.map(
    (kind, index) => ({ kind: kind === 'ottla' ? tested : kind, id: index + 1, roles: 'broker,controller' }) as const,
  )
  const replicas = String(nodes.length)
  const inSync = String(Math.min(2, nodes.length))
  const options: Record<string, string> = {
    'default.replication.factor': replicas,
    'offsets.topic.replication.factor': replicas,
    'share.coordinator.state.topic.replication.factor': replicas,
    'min.insync.replicas': inSync,
    'share.coordinator.state.topic.min.isr': inSync,
    // The state log should contain snapshots as well as updates.
    'share.coordinator.snapshot.update.records.per.snapshot': '5',
    'group.streams.initial.rebalance.delay.ms': '0',
  }
  for (const type of ['consumer', 'share', 'streams']) {
    options[`group.${type}.min.heartbeat.interval.ms`] = '200'
    options[`group.${type}.heartbeat.interval.ms`] = '200'
    options[`group.${type}.assignment.interval.ms`] = '100'
  }
  return { nodes, quorum: { kind: 'static', voters: nodes.map(({ id }) => id) }, options }
}

async function runPart(part: Part, context: SuiteContext, cluster: MixedCluster, tested: Kind): Promise<void> {
  await cluster.startAll()
  const clients = await Clients.start(cluster, part.name, part.partitions)
  context.defer(() => clients.kill())
  await part.run({ ...withToolServer(context), cluster, clients, tested, step: (...call) => step(context, ...call) })
  await clients.stopMembers()
  if (tested === 'kafka') return
  await check(context, 'Ottla has logged no errors', async () => {
    assert.deepEqual(cluster.nodes.filter(({ kind }) => kind === 'ottla').flatMap(complaintsOf), [])
  })
}
