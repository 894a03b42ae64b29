import assert from 'node:assert/strict'
import { parseArgs } from 'node:util'
import { check, type SuiteContext } from '../../harness/checks.js'
import { installClients } from '../cluster/checks.js'
import { complaintsOf } from '../mixed/complaints.js'
import { MixedCluster } from '../mixed/mixed-cluster.js'
import type { Kind, MixedPlan } from '../mixed/node.js'
import { clusterOptions, clusterUsage, placeOf } from '../mixed/options.js'
import { installPrograms } from '../mixed/programs.js'
import { Results, runChecks } from '../mixed/results.js'
import { ToolServer } from '../tool-server.js'
import { Clients } from './clients.js'
import { directoriesPart } from './directories.js'
import { failuresPart } from './failures.js'
import { migrationPart } from './migration.js'
import { mixedPart } from './mixed.js'
import type { Part, PartContext } from './part.js'
import { toolsPart } from './tools.js'

const parts: readonly Part[] = [toolsPart, migrationPart, directoriesPart, mixedPart, failuresPart]

const usage = `npm run compat -- groups [options]

Tests classic, consumer, share and streams groups with Kafka's Java clients and tools.

${parts.map(({ name, about }) => `  ${name.padEnd(15)}${about}`).join('\n')}

  --only A,B     only run these parts
  --kafka        use Apache Kafka for all nodes, to validate the checks themselves
${clusterUsage}`

/** `npm run compat -- groups`. Returns the exit status. */
export async function groupsMain(args: readonly string[]): Promise<number> {
  const { port, keep, help } = clusterOptions
  const { values } = parseArgs({
    args: [...args],
    options: { port, keep, help, only: { type: 'string' }, kafka: { type: 'boolean' } },
  })
  if (values.help) {
    process.stdout.write(usage)
    return 0
  }
  const chosen = values.only?.split(',').map(partNamed) ?? parts
  const tested = values.kafka ? 'kafka' : 'ottla'
  await installClients()
  const programs = await installPrograms()
  const results = new Results()
  for (const part of chosen) {
    const { name } = part
    const cluster = await MixedCluster.make(planOf(part, tested), programs, placeOf(values, name))
    await runChecks(cluster, context => runPart(part, context, cluster, tested), { name, match: '', results })
  }
  return results.summary()
}

function partNamed(name: string): Part {
  const part = parts.find(one => one.name === name)
  if (part === undefined) throw new Error(`unknown part ${name}; there are ${parts.map(one => one.name).join(', ')}`)
  return part
}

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
  const step: PartContext['step'] = async (name, body) => {
    let hasPassed = false
    await check(context, name, async () => {
      await body()
      hasPassed = true
    })
    assert.ok(hasPassed, `the next checks depend on: ${name}`)
  }
  await cluster.startAll()
  const clients = await Clients.start(cluster, part.name, part.partitions)
  const server = new ToolServer()
  try {
    await part.run({ ...context, cluster, clients, tested, step, runTool: (...call) => server.run(...call) })
    await clients.stopMembers()
  } finally {
    clients.kill()
    server.end()
  }
  if (tested === 'kafka') return
  await check(context, 'Ottla has logged no errors', async () => {
    assert.deepEqual(cluster.nodes.filter(({ kind }) => kind === 'ottla').flatMap(complaintsOf), [])
  })
}
