import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ElectLeaders } from '#protocol/messages/elect-leaders.js'
import { Metadata } from '#protocol/messages/metadata.js'
import type { IoMode } from '#storage/directory-io.js'
import { ClusterClient } from '../../chaos/cluster-client.js'
import { freePort } from '../../harness/ports.js'
import { askAddress } from '../../support/cluster-client.js'
import { SlowDisk } from '../../support/slow/disk.js'
import { eventually } from '../../support/wait.js'
import { SlowNode } from './node.js'

export const SETTLE_MS = 120_000
/** Each node has a port for each of these, in this order. Only nodes with `hasOauth` listen on the last one. */
const LISTENERS = ['CLIENT', 'INTERNAL', 'CONTROLLER', 'OAUTH'] as const
type Listener = (typeof LISTENERS)[number]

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
  readonly env?: Readonly<Record<string, string>>
  readonly options?: readonly string[]
}

export function hostNameOf(id: number): string {
  return `node-${id}.test`
}

/** Nodes with default timeouts, each of them broker and controller. Their ids begin with 1. */
export class SlowCluster {
  readonly nodes: SlowNode[] = []
  readonly client: ClusterClient
  readonly #folder = mkdtempSync(join(tmpdir(), 'ottla-slow-'))
  readonly #disks: SlowDisk[] = []
  readonly #plan: ClusterPlan
  readonly #port: number
  readonly #ids: readonly number[]

  private constructor(plan: ClusterPlan, ids: readonly number[], port: number) {
    this.#plan = plan
    this.#ids = ids
    this.#port = port
    const addresses = ids.map(id => this.address('CLIENT', id))
    this.client = new ClusterClient({ name: 'slow-observer', addresses, requestTimeoutMs: 60_000 })
  }

  /** Starts a cluster, runs the body and removes the cluster. That also happens if this process exits meanwhile. */
  static async run(subject: Subject, plan: ClusterPlan, body: (cluster: SlowCluster) => Promise<void>): Promise<void> {
    const ids = Array.from({ length: plan.size ?? 3 }, (_, index) => index + 1)
    const cluster = new SlowCluster(plan, ids, await freePort(ids.length * LISTENERS.length))
    const abandon = () => {
      for (const node of cluster.nodes) void node.end('SIGKILL')
      rmSync(cluster.#folder, { recursive: true, force: true, maxRetries: 10 })
    }
    process.once('exit', abandon)
    try {
      for (const id of ids) await cluster.#addNode(id, subject)
      await Promise.all(cluster.nodes.map(node => node.format()))
      await Promise.all(cluster.nodes.map(node => node.start()))
      await cluster.settle()
      await body(cluster)
    } finally {
      cluster.client.close()
      const ended = cluster.nodes.map(node => node.end('SIGKILL'))
      await Promise.all([...ended, ...cluster.#disks.map(disk => disk.close())])
      process.off('exit', abandon)
      abandon()
    }
  }

  address(listener: Listener, id: number, host = '127.0.0.1'): string {
    return `${host}:${this.#port + (id - 1) * LISTENERS.length + LISTENERS.indexOf(listener)}`
  }

  /** The node that is so many places after another one, in a circle. */
  after({ id }: SlowNode, places = 1): SlowNode {
    return this.nodes[(id - 1 + places) % this.nodes.length]!
  }

  /** The ids of a node and of those that follow it. */
  replicasFrom(node: SlowNode, count = this.nodes.length): number[] {
    return Array.from({ length: count }, (_, places) => this.after(node, places).id)
  }

  quorumLeader(): Promise<SlowNode> {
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

  async #addNode(id: number, subject: Subject): Promise<void> {
    const { name, directories: kinds, env = {}, options = [] } = this.#plan
    const disk = kinds.includes('slow') ? await SlowDisk.create() : null
    if (disk !== null) this.#disks.push(disk)
    const directories = kinds.map(kind => join(kind === 'slow' ? disk!.path : this.#folder, `${kind}-${id}`))
    const mode = subject.mode === null ? [] : [`log.dir.io.mode=${subject.mode}`]
    const all = [...this.#optionsOf(id), `log.dirs=${directories}`, ...mode, ...options, ...subject.overrides]
    const place = { id, name: `slow-${name}-${id}`, folder: this.#folder, address: this.address('CLIENT', id) }
    this.nodes.push(new SlowNode({ ...place, directories, disk, entry: subject.entry, env, options: all }))
  }

  #optionsOf(id: number): string[] {
    const { usesNames = false, hasOauth = false } = this.#plan
    const listeners = LISTENERS.filter(listener => hasOauth || listener !== 'OAUTH')
    const advertised = (listener: Listener, of: number) =>
      usesNames && listener !== 'CLIENT' ? this.address(listener, of, hostNameOf(of)) : this.address(listener, of)
    return [
      'process.roles=broker,controller',
      `node.id=${id}`,
      `controller.quorum.voters=${this.#ids.map(voter => `${voter}@${advertised('CONTROLLER', voter)}`)}`,
      `listeners=${listeners.map(listener => `${listener}://${this.address(listener, id)}`)}`,
      `advertised.listeners=${listeners.map(listener => `${listener}://${advertised(listener, id)}`)}`,
      'listener.security.protocol.map=CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,OAUTH:SASL_PLAINTEXT',
      'inter.broker.listener.name=INTERNAL',
      'controller.listener.names=CONTROLLER',
      `min.insync.replicas=${Math.min(2, this.#ids.length)}`,
      `offsets.topic.num.partitions=${this.#ids.length}`,
      'auto.create.topics.enable=false',
    ]
  }
}
