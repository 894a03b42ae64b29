import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { Metadata } from '#protocol/messages/metadata.js'
import { type SuiteContext, step, temporaryFolder } from '../../harness/checks.js'
import { TestNode } from '../../harness/node.js'
import { freePort } from '../../harness/ports.js'
import { askAddress } from '../../support/cluster-client.js'
import { newTopic } from '../../support/fixtures/new-topics.js'
import { createTopicAt, untilLed } from '../../support/plain-requests.js'
import { eventually } from '../../support/wait.js'
import { createMemoryGroup } from './memory-group.js'

const MIB = 1048576

/** A node with a control group of its own. */
export interface SmallNode {
  readonly node: TestNode
  /** Fails if the node has ended, or if its resident memory has ever been above the limit. Returns the peak. */
  expectWithinLimit(): string
}

/** Starts a cluster with default options, in which each node has this much memory. Node 1 is the controller. */
export async function startSmallNodes(context: SuiteContext, count: number, mib: number): Promise<SmallNode[]> {
  const folder = temporaryFolder(context, 'small')
  const small: SmallNode[] = []
  for (let id = 1; id <= count; id++) {
    const group = createMemoryGroup(mib * MIB, false)
    context.defer(() => group.remove())
    const roles = id === 1 ? 'broker,controller' : 'broker'
    const node = new TestNode({ id, roles, folder, port: await freePort(2), wrapper: group.launcher })
    context.defer(() => node.end())
    const expectWithinLimit = () => {
      assert.deepEqual({ kills: group.kills(), isRunning: node.isRunning }, { kills: 0, isRunning: true })
      const status = readFileSync(`/proc/${node.program.pid}/status`, 'utf8')
      const peak = Math.round(Number(/VmHWM:\s+(\d+)/.exec(status)![1]) / 1024)
      assert.ok(peak <= mib, `node ${id} has used ${peak} MiB`)
      return `node ${id}: ${peak} MiB`
    }
    small.push({ node, expectWithinLimit })
    node.configure(node.placeIn([small[0]!.node]))
    await node.format('MkU3OEVBNTcwNTJENDM2Qk')
    await node.start()
  }
  return small
}

/** Creates a topic that node 1 leads and all other nodes follow. */
export async function createFollowedTopic(nodes: readonly SmallNode[], name: string, partitions: number, configs = {}) {
  const brokerIds = nodes.map(({ node }) => node.id)
  const topic = {
    ...newTopic(name, -1),
    replicationFactor: -1,
    assignments: Array.from({ length: partitions }, (_, partitionIndex) => ({ partitionIndex, brokerIds })),
    configs: Object.entries(configs).map(([name, value]) => ({ name, value: String(value) })),
  }
  const { address } = nodes[0]!.node
  await eventually(async () => {
    const { brokers } = await askAddress(address, Metadata, { topics: [] })
    assert.equal(brokers.length, nodes.length)
  }, 60_000)
  await createTopicAt(address, topic)
  await untilLed(address, name)
}

/** Runs a step during which all nodes must stay within their memory, and reports their peaks. */
export function measuredStep(context: SuiteContext, nodes: readonly SmallNode[], name: string, body: () => unknown) {
  return step(context, name, async () => {
    await body()
    return nodes.map(one => one.expectWithinLimit()).join(', ')
  })
}
