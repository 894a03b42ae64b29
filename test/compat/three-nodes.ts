import assert from 'node:assert/strict'
import { parseArgs } from 'node:util'
import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import type { SuiteContext } from '../harness/checks.js'
import { askAddress } from '../support/cluster-client.js'
import { eventually } from '../support/wait.js'
import { MixedCluster, SETTLE_MS } from './mixed/mixed-cluster.js'
import type { Kind, MixedPlan } from './mixed/node.js'
import { clusterOptions, clusterUsage, placeOf } from './mixed/options.js'
import { installPrograms } from './mixed/programs.js'
import { Results, runChecks } from './mixed/results.js'
import { kcatSuite } from './suites/kcat.js'

/** A suite that tests another system with three nodes, each of them broker and controller. */
export interface ThreeNodeSuite {
  readonly name: string
  /** One or two sentences for the help text. */
  readonly about: string
  /** Installs what the suite needs besides kcat and Kafka. */
  readonly install: () => Promise<void>
  /** Options of all nodes. */
  readonly options?: MixedPlan['options']
  /** Groups of checks by name, which work alone. The nodes are running and have the ids 1 to 3. */
  readonly parts: Readonly<Record<string, (context: SuiteContext, cluster: MixedCluster) => Promise<void>>>
}

/** `npm run compat -- NAME`. Returns the exit status. */
export async function runWithThreeNodes(suite: ThreeNodeSuite, args: readonly string[]): Promise<number> {
  const flags = {
    kafka: { type: 'boolean', default: false },
    install: { type: 'boolean', default: false },
    only: { type: 'string', default: Object.keys(suite.parts).join() },
  } as const
  const { values } = parseArgs({ args: [...args], options: { ...clusterOptions, ...flags } })
  if (values.help) {
    process.stdout.write(usageOf(suite))
    return 0
  }
  await kcatSuite.install()
  const programs = await installPrograms()
  await suite.install()
  if (values.install) return 0
  const cluster = await MixedCluster.make(planOf(values.kafka ? 'kafka' : 'ottla', suite), programs, placeOf(values))
  const results = new Results()
  const checks = async (context: SuiteContext) => {
    await cluster.startAll()
    for (const [name, part] of Object.entries(suite.parts)) {
      if (values.only.split(',').includes(name)) await part(context, cluster)
    }
  }
  await runChecks(cluster, checks, { name: suite.name, match: values.match, results })
  return results.summary()
}

function usageOf({ name, about, parts }: ThreeNodeSuite): string {
  return `npm run compat -- ${name} [options]

${about}

  --kafka        test three nodes of Apache Kafka, to validate the checks themselves
  --install      only install what is needed
  --only A,B     only run these parts: ${Object.keys(parts).join(', ')}
  --match TEXT   only run checks whose name contains TEXT (some need earlier ones)
${clusterUsage}`
}

function planOf(kind: Kind, { options = {} }: ThreeNodeSuite): MixedPlan {
  const nodes = [1, 2, 3].map(id => ({ kind, id, roles: 'broker,controller' }) as const)
  return { nodes, quorum: { kind: 'static', voters: [1, 2, 3] }, options }
}

/** Creates topics with three replicas and waits until all are in sync. */
export async function createTopics(cluster: MixedCluster, names: readonly string[], partitions: number): Promise<void> {
  const topics = names.map(name => ({
    name,
    numPartitions: partitions,
    replicationFactor: 3,
    assignments: [],
    configs: [],
  }))
  // The controller refuses three replicas until all brokers are registered.
  await eventually(async () => {
    const response = await askAddress(cluster.node(1).address, CreateTopics, { topics })
    const created: readonly number[] = [ErrorCode.NONE, ErrorCode.TOPIC_ALREADY_EXISTS]
    const failed = response.topics.filter(({ errorCode }) => !created.includes(errorCode))
    assert.deepEqual(failed, [])
  }, SETTLE_MS)
  await cluster.untilInSync(names, 3)
}

/** Kills a node, runs the body and restarts the node, so that a failure does not spread to later checks. */
export async function withoutNode(cluster: MixedCluster, id: number, body: () => Promise<void>): Promise<void> {
  const node = cluster.node(id)
  await node.kill()
  try {
    await body()
  } finally {
    await node.start()
  }
}
