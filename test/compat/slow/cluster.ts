import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ElectLeaders } from '#protocol/messages/elect-leaders.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { LONG_MAX_TEXT } from '#src/config/option.js'
import type { IoMode } from '#storage/directory-io.js'
import { ClusterClient } from '../../chaos/cluster-client.js'
import { propertiesOf, TestNode } from '../../harness/node.js'
import { freePort } from '../../harness/ports.js'
import { askAddress } from '../../support/cluster-client.js'
import { SlowDisk } from '../../support/slow/disk.js'
import { eventually } from '../../support/wait.js'

export const SETTLE_MS = 120_000
/** For cases that keep the disk busy, and measure what else the clients wait for. Synced writes must wait for it. */
export const UNSYNCED = `log.flush.interval.messages=${LONG_MAX_TEXT}`
const CLUSTER_ID = 'b3R0bGEtc2xvdy1kaXNrcw'
/** Only nodes with `hasOauth` listen on the last one. */
const LISTENERS = { CLIENT: 'PLAINTEXT', INTERNAL: 'PLAINTEXT', CONTROLLER: 'PLAINTEXT', OAUTH: 'SASL_PLAINTEXT' }
const PORTS_PER_NODE = Object.keys(LISTENERS).length

/** What is tested. */
export interface Subject {
  /** The script of the command `ottla`. */
  readonly entry: string
  /** null leaves the option out, which releases without it need. */
  readonly mode: IoMode | null
  /** Further options of all nodes as `name=value`. */
  readonly overrides: readonly string[]
}

export interface ClusterPlan {
  readonly name: string
  /** Default 3. */
  readonly size?: number
  /** The log directories of each node. The first has the metadata log. `slow` is on the node's own slow disk. */
  readonly directories: readonly ('fast' | 'slow')[]
  /** The nodes find each other by `hostNameOf`, which only `SlowCalls` can resolve. Clients always use addresses. */
  readonly usesNames?: boolean
  readonly hasOauth?: boolean
  readonly env?: (nodeId: number) => Readonly<Record<string, string>>
  readonly options?: readonly string[]
}

export function hostNameOf(id: number): string {
  return `node-${id}.test`
}

/** Nodes with default timeouts, each of them broker and controller. Their ids begin with 1. */
export class SlowCluster {
  readonly nodes: TestNode[] = []
  readonly client: ClusterClient
  readonly #folder = mkdtempSync(join(tmpdir(), 'ottla-slow-'))
  readonly #disks = new Map<number, SlowDisk>()

  private constructor(ports: readonly number[]) {
    const addresses = ports.map(port => `127.0.0.1:${port}`)
    this.client = new ClusterClient({ name: 'slow-observer', addresses, requestTimeoutMs: 60_000 })
  }

  /** Starts a cluster, runs the body and removes the cluster. That also happens if this process exits meanwhile. */
  static async run(subject: Subject, plan: ClusterPlan, body: (cluster: SlowCluster) => Promise<void>): Promise<void> {
    const size = plan.size ?? 3
    const first = await freePort(size * PORTS_PER_NODE)
    const ports = Array.from({ length: size }, (_, at) => first + at * PORTS_PER_NODE)
    const cluster = new SlowCluster(ports)
    const abandon = () => {
      for (const node of cluster.nodes) void node.kill()
      rmSync(cluster.#folder, { recursive: true, force: true, maxRetries: 10 })
    }
    process.once('exit', abandon)
    try {
      for (const port of ports) await cluster.#addNode(port, subject, plan)
      for (const node of cluster.nodes) cluster.#configure(node, subject, plan)
      await Promise.all(cluster.nodes.map(node => node.format(CLUSTER_ID)))
      await Promise.all(cluster.nodes.map(node => node.start()))
      await cluster.settle()
      await body(cluster)
    } finally {
      cluster.client.close()
      const ended = cluster.nodes.map(node => node.kill())
      await Promise.all([...ended, ...[...cluster.#disks.values()].map(disk => disk.close())])
      process.off('exit', abandon)
      abandon()
    }
  }

  diskOf({ id }: TestNode): SlowDisk {
    return this.#disks.get(id) ?? assert.fail(`node ${id} has no slow disk`)
  }

  /** The node that is so many places after another one, in a circle. */
  after({ id }: TestNode, places = 1): TestNode {
    return this.nodes[(id - 1 + places) % this.nodes.length]!
  }

  /** The ids of a node and of those that follow it. */
  replicasFrom(node: TestNode, count = this.nodes.length): number[] {
    return Array.from({ length: count }, (_, places) => this.after(node, places).id)
  }

  quorumLeader(): Promise<TestNode> {
    return this.client.until('a quorum leader', SETTLE_MS, async () => {
      const { leaderId } = await this.client.quorum()
      return this.nodes.find(node => node.id === leaderId) ?? null
    })
  }

  /** Throws unless each node lists all brokers, full ISRs and, without `anyLeader`, the preferred leaders. */
  async assertWhole(anyLeader = false): Promise<void> {
    for (const node of this.nodes) {
      const { brokers, topics } = await askAddress(node.address, Metadata, { topics: null })
      assert.equal(brokers.length, this.nodes.length, `node ${node.id} knows ${brokers.length} brokers`)
      for (const { name, partitions } of topics) {
        for (const { partitionIndex, leaderId, replicaNodes, isrNodes } of partitions) {
          if ((anyLeader || leaderId === replicaNodes[0]) && isrNodes.length === replicaNodes.length) continue
          throw new Error(`${name}-${partitionIndex} has leader ${leaderId} and ISR ${isrNodes} of ${replicaNodes}`)
        }
      }
    }
  }

  /** Elects the preferred leaders until the cluster is whole. */
  async settle(): Promise<void> {
    const attempt = async () => {
      await this.client.ask(ElectLeaders, 2, { electionType: 0, topicPartitions: null, timeoutMs: 5000 })
      await this.assertWhole()
    }
    await eventually(attempt, SETTLE_MS, 200)
  }

  async #addNode(port: number, { entry: script }: Subject, plan: ClusterPlan): Promise<void> {
    const { name, directories: kinds, env, usesNames, hasOauth } = plan
    const [id, folder] = [this.nodes.length + 1, this.#folder]
    if (kinds.includes('slow')) this.#disks.set(id, await SlowDisk.create())
    const directories = kinds.map(kind => join(kind === 'slow' ? this.#disks.get(id)!.path : folder, `${kind}-${id}`))
    const listeners = Object.fromEntries(Object.entries(LISTENERS).slice(0, hasOauth ? 4 : 3))
    const advertise = (listener: string, address: string) =>
      usesNames && listener !== 'CLIENT' ? address.replace('127.0.0.1', hostNameOf(id)) : address
    const launch = { name: `slow-${name}-${id}`, script, env: env?.(id) ?? {}, niceness: 0, hasChannel: true }
    this.nodes.push(new TestNode({ id, port, folder, directories, listeners, advertise, ...launch }))
  }

  #configure(node: TestNode, { mode, overrides }: Subject, { options = [] }: ClusterPlan): void {
    node.configure({
      ...node.placeIn(this.nodes),
      'listener.security.protocol.map': Object.entries(LISTENERS)
        .map(pair => pair.join(':'))
        .join(),
      'inter.broker.listener.name': 'INTERNAL',
      'min.insync.replicas': Math.min(2, this.nodes.length),
      'offsets.topic.num.partitions': this.nodes.length,
      'auto.create.topics.enable': 'false',
      'log.dir.io.mode': mode ?? undefined,
      ...propertiesOf([...options, ...overrides]),
    })
  }
}
