import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { logDirectory } from '../../harness/folders.js'
import type { Kind, Programs, TestNode } from '../../harness/node.js'
import { freePort } from '../../harness/ports.js'
import { outputOf, run } from '../../harness/process.js'
import { describeQuorum } from '../../support/plain-requests.js'
import { eventually } from '../../support/wait.js'
import { createNodes, directoryIdOf, type MixedPlan } from './node.js'

/** How long metadata may take to reach all nodes, and replicas to get in sync, ms. */
export const SETTLE_MS = 60_000
const IDS_MAX = 10

export interface ListedPartition {
  readonly partition: number
  readonly leader: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
}

/** A cluster with nodes of Ottla and Apache Kafka. Each node is a process on this machine. */
export class MixedCluster {
  readonly nodes: readonly TestNode[]
  readonly folder: string
  readonly plan: MixedPlan
  readonly #isKept: boolean
  readonly #clusterId = randomBytes(16).toString('base64url').replace(/^-/, 'A')

  private constructor(plan: MixedPlan, nodes: readonly TestNode[], folder: string, isKept: boolean) {
    this.plan = plan
    this.nodes = nodes
    this.folder = folder
    this.#isKept = isKept
  }

  /** Formats the directories without starting the nodes. */
  static async make(
    plan: MixedPlan,
    programs: Programs,
    options: { port?: number | undefined; folder?: string | undefined } = {},
  ): Promise<MixedCluster> {
    const folder = options.folder ?? mkdtempSync(join(tmpdir(), 'ottla-mixed-'))
    const port = options.port ?? (await freePort(2 * IDS_MAX))
    const cluster = new MixedCluster(
      plan,
      createNodes(plan, programs, folder, port),
      folder,
      options.folder !== undefined,
    )
    await Promise.all(cluster.nodes.map(node => cluster.format(node)))
    return cluster
  }

  /** Formats the directories of a node. `isNewVoter`: as a node that is not a voter yet. */
  format(node: TestNode, isNewVoter = false): Promise<void> {
    const { quorum, releaseVersion } = this.plan
    const flags = releaseVersion === undefined ? [] : ['--release-version', releaseVersion]
    if (quorum.kind === 'dynamic' || this.joining.includes(node)) {
      const voters = quorum.voters.map(id => `${id}@${this.node(id).controllerAddress}:${directoryIdOf(id)}`)
      const isVoter = !isNewVoter && quorum.voters.includes(node.id)
      flags.push(...(isVoter ? ['--initial-controllers', voters.join()] : ['--no-initial-controllers']))
    }
    return node.format(this.#clusterId, flags)
  }

  /** The controllers that become voters later. */
  get joining(): readonly TestNode[] {
    return this.nodes.filter((_, at) => this.plan.nodes[at]!.joins)
  }

  get brokers(): readonly TestNode[] {
    return this.nodes.filter(node => node.address !== '')
  }

  get controllers(): readonly TestNode[] {
    return this.nodes.filter(node => node.controllerAddress !== '')
  }

  /** The addresses of the running brokers. */
  get bootstrap(): string {
    return this.brokers
      .filter(node => node.isRunning)
      .map(node => node.address)
      .join(',')
  }

  get allAddresses(): string {
    return this.brokers.map(node => node.address).join(',')
  }

  node(id: number): TestNode {
    return this.nodes.find(node => node.id === id) ?? assert.fail(`no node ${id}`)
  }

  kindOf(id: number): Kind {
    return this.node(id).kind
  }

  /** Starts all nodes at the same time, except those that join later. Controllers respond only when a majority runs. */
  async startAll(): Promise<void> {
    await Promise.all(
      this.nodes.filter(node => !node.isRunning && !this.joining.includes(node)).map(node => node.start()),
    )
  }

  /** Stops the brokers one by one, so that each can hand over its partitions, and then the controllers. */
  async stopAll(): Promise<void> {
    const alone = (node: TestNode) => (node.controllerAddress === '' ? 0 : 1)
    const running = this.nodes.filter(node => node.isRunning).toSorted((a, b) => alone(a) - alone(b))
    for (const node of running) {
      // The last Kafka broker waits five minutes for a controller that allows it to stop.
      const isStuck = node.kind === 'kafka' && node.address !== '' && node === running.at(-1)
      await (isStuck ? node.kill() : node.stop())
    }
  }

  /** Kills all nodes and removes the folder. Keeps their logs. */
  async remove(): Promise<void> {
    for (const node of this.nodes) await node.kill()
    if (this.#isKept) return
    mkdirSync(logDirectory, { recursive: true })
    for (const node of this.nodes) {
      if (existsSync(node.logFile)) copyFileSync(node.logFile, join(logDirectory, `${node.kind}-${node.id}.log`))
    }
    rmSync(this.folder, { recursive: true, force: true })
  }

  /** Returns the partitions of a topic from the metadata of one broker. */
  async partitions(topic: string, through = this.bootstrap): Promise<ListedPartition[]> {
    return partitionsIn(JSON.parse(await kcat(['-b', through, '-L', '-J', '-t', topic])), topic)
  }

  /** Waits until every running broker reports this many in-sync replicas and a leader for each partition. */
  async untilInSync(topics: readonly string[], count: number): Promise<void> {
    for (const { address } of this.brokers.filter(node => node.isRunning)) {
      await eventually(() => assertIsrs(address, topics, replicas => Math.min(count, replicas)), SETTLE_MS)
    }
  }

  /** Asks the running controllers for the leader of the metadata quorum. */
  async quorumLeader(): Promise<TestNode> {
    return eventually(async () => {
      for (const controller of this.controllers.filter(node => node.isRunning)) {
        const quorum = await describeQuorum(controller.controllerAddress).catch(() => undefined)
        if (quorum?.errorCode === 0 && quorum.leaderId === controller.id) return controller
      }
      throw new Error('no controller says that it leads')
    }, SETTLE_MS)
  }
}

interface Listing {
  readonly brokers: readonly { readonly id: number; readonly name: string }[]
  readonly topics: readonly {
    readonly topic: string
    readonly partitions: readonly {
      readonly partition: number
      readonly leader: number
      readonly replicas: readonly { readonly id: number }[]
      readonly isrs: readonly { readonly id: number }[]
    }[]
  }[]
}

function partitionsIn({ topics }: Listing, name: string): ListedPartition[] {
  const ids = (list: readonly { id: number }[]) => list.map(({ id }) => id)
  return (topics.find(({ topic }) => topic === name)?.partitions ?? [])
    .map(({ partition, leader, replicas, isrs }) => ({
      partition,
      leader,
      replicas: ids(replicas),
      isr: ids(isrs).sort(),
    }))
    .sort((a, b) => a.partition - b.partition)
}

/** Throws unless each partition has a leader, and as many in-sync replicas as `countOf` returns for its replicas. */
export async function assertIsrs(bootstrap: string, topics: readonly string[], countOf: (replicas: number) => number) {
  const listing = JSON.parse(await kcat(['-b', bootstrap, '-L', '-J'])) as Listing
  for (const topic of topics) {
    const partitions = partitionsIn(listing, topic)
    const isInSync = partitions.every(one => one.leader > 0 && one.isr.length === countOf(one.replicas.length))
    assert.ok(partitions.length > 0 && isInSync, `${topic} through ${bootstrap}: ${JSON.stringify(partitions)}`)
  }
}

/** Waits until each of these brokers lists exactly these brokers. */
export async function untilAcquainted(addresses: readonly string[], timeoutMs?: number): Promise<void> {
  for (const address of addresses) {
    await eventually(async () => {
      const { brokers } = JSON.parse(await kcat(['-b', address, '-L', '-J'])) as Listing
      assert.deepEqual(brokers.map(({ name }) => name).sort(), addresses.toSorted(), `through ${address}`)
    }, timeoutMs)
  }
}

export async function kcat(args: readonly string[], input = ''): Promise<string> {
  return outputOf(`kcat ${args.join(' ')}`, await run('kcat', args, { timeoutMs: 60_000, input }))
}

/** Reads a topic to its end with kcat, and returns the sorted lines. `format` is kcat's format string. */
export async function readSorted(bootstrap: string, topic: string, format = '%s\n'): Promise<string[]> {
  return (await kcat(['-b', bootstrap, '-C', '-t', topic, '-e', '-q', '-f', format])).trimEnd().split('\n').sort()
}
