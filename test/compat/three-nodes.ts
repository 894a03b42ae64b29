import assert from 'node:assert/strict'
import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { part, type SuiteContext } from '../harness/checks.js'
import { MATCH } from '../harness/flags.js'
import { defineSuite, type SuiteMain } from '../harness/suite.js'
import { askAddress } from '../support/cluster-client.js'
import { newTopic } from '../support/fixtures/new-topics.js'
import { eventually } from '../support/wait.js'
import { clusterPart } from './mixed/cluster-part.js'
import { MixedCluster, SETTLE_MS } from './mixed/mixed-cluster.js'
import { combinedNodes, type MixedPlan } from './mixed/node.js'
import { CLUSTER_FLAGS, KAFKA, placeOf } from './mixed/options.js'
import { installPrograms } from './mixed/programs.js'
import { kcatSuite } from './suites/kcat.js'

/** A suite that tests another system with three nodes, each of them broker and controller. */
interface ThreeNodeSuite {
  readonly name: string
  /** One or two sentences for the help text. */
  readonly about: string
  /** Installs what the suite needs besides kcat, Java and Kafka. */
  readonly install: () => Promise<unknown>
  /** Options of all nodes. */
  readonly options?: MixedPlan['options']
  /** Groups of checks by name, which work alone. The nodes are running and have the ids 1 to 3. */
  readonly parts: Readonly<Record<string, ThreeNodePart>>
}

interface ThreeNodePart {
  readonly about: string
  readonly run: (context: SuiteContext, cluster: MixedCluster) => Promise<void>
}

export function defineThreeNodeSuite({ name, about, install, options = {}, parts }: ThreeNodeSuite): SuiteMain {
  return defineSuite({
    about,
    parts,
    flags: { kafka: KAFKA, match: MATCH, ...CLUSTER_FLAGS },
    async install() {
      await kcatSuite.install()
      await installPrograms()
      await install()
    },
    async run(parent, { flags, parts: chosen }) {
      const plan = { ...combinedNodes(flags.kafka ? 'kafka' : 'ottla', 3), options }
      const cluster = await MixedCluster.make(plan, await installPrograms(), placeOf(flags))
      await clusterPart(parent, name, cluster, async context => {
        await cluster.startAll()
        for (const [key, { run }] of Object.entries(parts)) {
          if (chosen.includes(key)) await part(context, '', own => run(own, cluster))
        }
      })
    },
  })
}

/** Creates topics with three replicas and waits until all are in sync. */
export async function createTopics(cluster: MixedCluster, names: readonly string[], partitions: number): Promise<void> {
  await createTopicsAt(cluster.node(1).address, names, partitions)
  await cluster.untilInSync(names, 3)
}

/** Creates topics with three replicas through one broker. */
export async function createTopicsAt(
  address: string,
  names: readonly string[],
  partitions: number,
  configs: { name: string; value: string }[] = [],
): Promise<void> {
  const topics = names.map(name => ({ ...newTopic(name, partitions, 3), configs }))
  // The controller refuses three replicas until all brokers are registered.
  await eventually(async () => {
    const response = await askAddress(address, CreateTopics, { topics })
    const created: readonly number[] = [ErrorCode.NONE, ErrorCode.TOPIC_ALREADY_EXISTS]
    const failed = response.topics.filter(({ errorCode }) => !created.includes(errorCode))
    assert.deepEqual(failed, [])
  }, SETTLE_MS)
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
