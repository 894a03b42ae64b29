import assert from 'node:assert/strict'
import { VirtualClock } from '../../../support/virtual-clock.js'
import { MemoryNetwork, type NodeOptions, openNode, type RaftNode, staticVoters, topicRecord } from './rig.js'

/** Nodes with a shared clock that exchange encoded requests and responses. */
export class Cluster {
  readonly clock = new VirtualClock()
  readonly network = new MemoryNetwork()
  readonly nodes = new Map<number, RaftNode>()

  start(nodeId: number, options: NodeOptions = {}): RaftNode {
    const node = openNode({ nodeId, clock: this.clock, channel: this.network.channelOf(nodeId), ...options })
    this.nodes.set(nodeId, node)
    this.network.add(node)
    node.driver.start()
    return node
  }

  /** Ends the process; its disk stays. */
  kill(nodeId: number): RaftNode {
    const node = this.nodes.get(nodeId)!
    this.nodes.delete(nodeId)
    this.network.remove(nodeId)
    return node
  }

  get leader(): RaftNode {
    const leaders = [...this.nodes.values()].filter(node => node.driver.leader.leaderId === node.nodeId)
    assert.equal(leaders.length, 1, `leaders: ${leaders.map(node => node.nodeId)}`)
    return leaders[0]!
  }

  async append(...names: string[]): Promise<void> {
    const { driver } = this.leader
    for (const name of names) driver.append(driver.leader.epoch, [topicRecord(name)])
    const committed = driver.whenCommitted(driver.leader.epoch, driver.endOffset)
    await this.clock.advance(1000)
    await committed
  }

  assertHealthy(): void {
    for (const node of this.nodes.values()) assert.deepEqual(node.faults, [], `node ${node.nodeId}`)
  }
}

export async function threeVoters(options: NodeOptions = {}): Promise<Cluster> {
  const cluster = new Cluster()
  for (const nodeId of [1, 2, 3]) cluster.start(nodeId, { voters: staticVoters([1, 2, 3]), ...options })
  await cluster.clock.advance(5000)
  return cluster
}
