import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { AlterPartitionReassignments } from '#protocol/messages/alter-partition-reassignments.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { ElectLeaders } from '#protocol/messages/elect-leaders.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { SmallDisk } from '../../chaos/small-disk.js'
import type { SuiteContext } from '../../harness/checks.js'
import { logPath } from '../../harness/folders.js'
import type { Programs, Properties, TestNode } from '../../harness/node.js'
import { askAddress } from '../../support/cluster-client.js'
import { placedTopic } from '../../support/fixtures/new-topics.js'
import { describeQuorum } from '../../support/plain-requests.js'
import { eventually } from '../../support/wait.js'
import { Site } from '../mistakes/site.js'

/** The program under test. */
export interface Target {
  /** The script of the `ottla` command. */
  readonly script: string
  /** If set, Apache Kafka runs instead. */
  readonly kafka: Programs | null
  /** How long a check waits for a repair. */
  readonly patienceMs: number
}

export interface Plan {
  readonly options?: Properties
  readonly nodeCount?: number
  /** The nodes that get a file system of their own, for `withFreeSpace`. That needs root. */
  readonly smallDisks?: readonly number[]
  /** The `log.scrub.interval.ms` of the nodes that scrub often, by id. The others scrub only after each start. */
  readonly scrubIntervals?: Readonly<Record<number, number>>
}

export type TopicConfigs = Readonly<Record<string, string | number>>
export type LogLine = Readonly<Record<string, unknown>>

export const IDS = [1, 2, 3]
export const METADATA = '__cluster_metadata'
/** The node that gets the damaged files or the wrong clock, except in scenarios that need the active controller. */
export const VICTIM = 1
export const HEALTHY = 2
export const OTHERS = IDS.filter(id => id !== VICTIM)

const TOPIC_RESOURCE = 2
const SETUP_MS = 60_000
const CLUSTER_ID = 'b3R0bGEtZGFtYWdlLXRlcw'
const OPTIONS: Properties = {
  'auto.leader.rebalance.enable': 'false',
  'broker.heartbeat.interval.ms': '250',
  'broker.session.timeout.ms': '4000',
  'controller.quorum.append.linger.ms': '0',
  'controller.quorum.election.backoff.max.ms': '300',
  'replica.fetch.backoff.ms': '100',
  'log.initial.task.delay.ms': '0',
  'log.retention.check.interval.ms': '250',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
}

/** Three nodes, or one. Each topic has one partition with a replica on each node. */
export class Cluster {
  readonly site: Site
  readonly target: Target
  readonly #smallDisks = new Map<number, SmallDisk | null>()

  private constructor(target: Target) {
    this.site = new Site(target.script)
    this.target = target
  }

  /** Starts a cluster. The output of its nodes is saved in log files whose names contain `name`. */
  static async start(context: SuiteContext, name: string, target: Target, plan: Plan): Promise<Cluster> {
    const { options = {}, scrubIntervals = {}, nodeCount = IDS.length } = plan
    const cluster = new Cluster(target)
    const { site } = cluster
    context.defer(async () => {
      for (const { id, output } of site.nodes) writeFileSync(logPath(`damage-${name}-${id}`), output)
      await site.kill()
      for (const disk of cluster.#smallDisks.values()) disk?.unmount()
      // Remove asynchronously. On a busy disk, blocking here would make the checks of another cluster time out.
      await rm(site.folder, { recursive: true, force: true })
    })
    await site.install(nodeCount, { ...OPTIONS, ...options })
    for (const id of plan.smallDisks ?? []) cluster.#smallDisks.set(id, SmallDisk.mount(site.node(id).data))
    // Kafka has no scrubber.
    for (const [id, intervalMs] of Object.entries(target.kafka === null ? scrubIntervals : {})) {
      // Raise the scrub rate. At the default, a pass over a thousand small segments would take over half a minute.
      const rate = { 'log.scrub.interval.ms': String(intervalMs), 'log.scrub.bytes.per.second': '1000000000' }
      Object.assign(site.node(Number(id)).properties, rate)
    }
    await Promise.all(site.nodes.map(node => cluster.#prepare(node)))
    await site.start()
    return cluster
  }

  readonly addresses = (): string[] => this.site.nodes.filter(node => node.isRunning).map(node => node.address)

  folder(topic: string, id = VICTIM): string {
    return join(this.site.node(id).data, `${topic}-0`)
  }

  /** Repeats a check until it passes, or throws its last error. */
  eventually<T>(check: () => T | Promise<T>, timeoutMs = this.target.patienceMs): Promise<T> {
    return eventually(async () => check(), timeoutMs, 150)
  }

  async createTopics(names: readonly string[], leader: number, configs: TopicConfigs): Promise<void> {
    const replicas = preferring(leader).slice(0, this.site.nodes.length)
    const topics = names.map(name => placedTopic(name, [replicas], configs))
    await this.eventually(async () => {
      const response = await askAddress(this.#anyAddress, CreateTopics, { topics, timeoutMs: SETUP_MS })
      const failed = response.topics.find(({ errorCode }) => errorCode !== 0)
      assert(failed === undefined, `cannot create ${failed?.name}: ${failed?.errorMessage}`)
    }, SETUP_MS)
    await this.eventually(() => this.assertInSync(names), SETUP_MS)
  }

  async configure(resourceName: string, changes: TopicConfigs): Promise<void> {
    const configs = Object.entries(changes).map(([name, value]) => ({ name, value: `${value}`, configOperation: 0 }))
    const request = { resources: [{ resourceType: TOPIC_RESOURCE, resourceName, configs }], validateOnly: false }
    await this.eventually(async () => {
      const [response] = (await askAddress(this.#anyAddress, IncrementalAlterConfigs, request)).responses
      assert(response!.errorCode === 0, `cannot configure ${resourceName}: ${response!.errorMessage}`)
    }, SETUP_MS)
  }

  /** Reassigns a topic, and waits until exactly these replicas are in sync. */
  async assign(name: string, replicas: number[]): Promise<void> {
    const topics = [{ name, partitions: [{ partitionIndex: 0, replicas }] }]
    await this.eventually(async () => {
      await askAddress(this.#anyAddress, AlterPartitionReassignments, { topics })
      assert.deepEqual((await this.describe([name]))[0]!.isrNodes.toSorted(), replicas.toSorted())
    }, SETUP_MS)
  }

  /** Stops nodes and runs `body`. Starts them again even if it fails, because later scenarios need them. */
  async whileStopped(ids: readonly number[], body: () => unknown): Promise<void> {
    await this.site.stop(...ids)
    try {
      await body()
    } finally {
      await this.site.start(...ids)
    }
  }

  /**
   * Shrinks the disks of these nodes until only `bytes` are free, and runs `body`. Throws if a disk runs full.
   * Without small disks, `body` runs all the same, and the returned remark says so.
   */
  async withFreeSpace(ids: readonly number[], bytes: number, body: () => Promise<void>): Promise<string> {
    const nodes = ids.map(id => this.site.node(id))
    const disks = ids.flatMap(id => this.#smallDisks.get(id) ?? [])
    const known = nodes.map(({ output }) => output.length)
    const freeKib = Math.ceil(bytes / 1024)
    for (const disk of disks) disk.fill(freeKib)
    try {
      await body()
      for (const { id, isRunning } of nodes) assert(isRunning, `node ${id} has ended`)
    } finally {
      for (const disk of disks) disk.free()
      await Promise.all(nodes.filter(node => !node.isRunning).map(({ id }) => this.site.start(id)))
      // A full disk explains any other failure, so this error replaces that of `body`.
      const full = nodes.find(({ output }, at) => output.includes('ENOSPC', known[at]))
      assert(full === undefined, `node ${full?.id} has filled its disk`)
    }
    return disks.length === 0 ? 'with unlimited space, because mounting a disk needs root' : `${freeKib} KiB free`
  }

  /** Returns the metadata of the only partition of each named topic. If `names` is null, it describes all topics. */
  async describe(names: readonly string[] | null, address = this.#anyAddress) {
    const request = { topics: names?.map(name => ({ name })) ?? null, allowAutoTopicCreation: false }
    const { topics } = await askAddress(address, Metadata, request, 12)
    return topics.map(({ name, partitions }) => ({ name, ...(partitions[0] ?? assert.fail(`${name} is unknown`)) }))
  }

  /** Throws unless each running node knows that all running nodes are in the ISR. */
  async assertInSync(names: readonly string[] | null): Promise<void> {
    const addresses = this.addresses()
    for (const address of addresses) {
      for (const { name, isrNodes } of await this.describe(names, address)) {
        assert(isrNodes.length === addresses.length, `the ISR of ${name} is ${isrNodes}`)
      }
    }
  }

  /** Makes a node the preferred leader, and elects it as soon as it is in the ISR. */
  async lead(names: readonly string[], id: number): Promise<void> {
    const topics = names.map(name => ({ name, partitions: [{ partitionIndex: 0, replicas: preferring(id) }] }))
    const topicPartitions = names.map(topic => ({ topic, partitions: [0] }))
    await this.eventually(async () => {
      const findOther = async () =>
        (await this.describe(names, this.site.node(id).address)).find(({ leaderId }) => leaderId !== id)
      if ((await findOther()) === undefined) return
      await askAddress(this.#anyAddress, AlterPartitionReassignments, { topics })
      await askAddress(this.#anyAddress, ElectLeaders, { electionType: 0, topicPartitions })
      const other = await findOther()
      assert(other === undefined, `node ${id} cannot lead ${other?.name}, whose ISR is ${other?.isrNodes}`)
    })
  }

  async activeController(): Promise<number> {
    return this.eventually(async () => {
      const quorum = await describeQuorum(this.#anyAddress)
      assert(quorum?.errorCode === 0, 'there is no active controller')
      return quorum.leaderId
    })
  }

  /** Moves the wall clock of a node to the real time plus `shiftMs`. */
  async shiftClock(shiftMs: number, id = VICTIM): Promise<void> {
    const node = this.site.node(id)
    const known = node.output.length
    writeFileSync(this.#shiftFile(id), String(shiftMs))
    if (!node.isRunning) return
    node.signal('SIGUSR2')
    await this.eventually(() => assert(node.output.includes(`clock by ${shiftMs} ms`, known), 'the clock is unchanged'))
  }

  /** Returns the warnings and errors of a node, after the first `known` characters of its output. */
  warnings(id: number, known = 0): LogLine[] {
    const lines = this.site.node(id).output.slice(known).split('\n').slice(0, -1)
    return lines.filter(line => /^\{"level":[456]0/.test(line)).map(line => JSON.parse(line))
  }

  get #anyAddress(): string {
    return this.addresses().at(-1)!
  }

  #shiftFile(id: number): string {
    return join(this.site.folder, `clock-shift-${id}`)
  }

  async #prepare(node: TestNode): Promise<void> {
    const { kafka } = this.target
    if (kafka !== null) {
      node.kind = 'kafka'
      node.launchWith({ programs: kafka, javaFlags: ['-Dorg.slf4j.simpleLogger.log.org.apache.kafka.raft=warn'] })
      await node.format(CLUSTER_ID)
    } else {
      writeFileSync(this.#shiftFile(node.id), '0')
      const preload = fileURLToPath(new URL('shifted-clock.cjs', import.meta.url))
      node.launchWith({ env: { CLOCK_SHIFT_FILE: this.#shiftFile(node.id) }, nodeFlags: ['--require', preload] })
    }
  }
}

function preferring(leader: number): number[] {
  return [leader, ...IDS.filter(id => id !== leader)]
}
