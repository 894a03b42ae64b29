import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { runOrThrow } from '../../harness/process.js'
import { Program } from '../../harness/program.js'
import type { Programs } from './programs.js'

export type Kind = 'kafka' | 'ottla'
export type Roles = 'broker' | 'controller' | 'broker,controller'

/** The settings of a node. */
export interface NodePlan {
  readonly kind: Kind
  readonly id: number
  readonly roles: Roles
  /** A controller that becomes a voter later. */
  readonly joins?: boolean
  /** Options of this node. They override those of all nodes. */
  readonly options?: Readonly<Record<string, string>>
}

/** The voters of the metadata quorum, which decide how directories are formatted. */
export interface QuorumPlan {
  /**
   * `static`: the voters are in controller.quorum.voters (kraft.version 0). `dynamic`: they are in the metadata log.
   */
  readonly kind: 'static' | 'dynamic'
  /** The ids of the initial voters. */
  readonly voters: readonly number[]
}

export interface MixedPlan {
  readonly nodes: readonly NodePlan[]
  readonly quorum: QuorumPlan
  /** The number of log directories of each broker. Default: 1. */
  readonly directories?: number
  /** The metadata.version of the new directories. Default: the latest. */
  readonly releaseVersion?: string
  /** If true, the nodes run at normal CPU priority instead of a lower one, so that busy clients cannot starve them. */
  readonly isUnderLoad?: boolean
  /** Options of all nodes. They override those of every run. */
  readonly options: Readonly<Record<string, string>>
}

/** Returns a static quorum of nodes with the ids 1 to `count`, each of them broker and controller. */
export function combinedNodes(kind: Kind, count: number): Pick<MixedPlan, 'nodes' | 'quorum'> {
  const voters = Array.from({ length: count }, (_, at) => at + 1)
  return { nodes: voters.map(id => ({ kind, id, roles: 'broker,controller' })), quorum: { kind: 'static', voters } }
}

/** The folder and the ports of a cluster. */
export interface Place {
  readonly folder: string
  /** Node n listens for clients on `port + 2 n` and for controllers on the next port. */
  readonly port: number
  readonly clusterId: string
  readonly programs: Programs
}

/** The number of partitions of __transaction_state, which are the coordinators of transactions. */
export const TRANSACTION_PARTITIONS = 3

/** Returns the options through which a node finds the voters. */
function quorumOptions(node: NodePlan, plan: MixedPlan, place: Place): Record<string, string> {
  const controllers = plan.nodes.filter(node => node.roles.includes('controller'))
  const addressOf = (id: number) => `localhost:${place.port + 2 * id + 1}`
  if (plan.quorum.kind === 'dynamic' || node.joins === true) {
    return { 'controller.quorum.bootstrap.servers': controllers.map(({ id }) => addressOf(id)).join(',') }
  }
  return { 'controller.quorum.voters': plan.quorum.voters.map(id => `${id}@${addressOf(id)}`).join(',') }
}

/**
 * Returns the options of a node: internal topics have few partitions, sessions are short, and leaders move only when a
 * check asks for it.
 */
function optionsOf(
  node: NodePlan,
  plan: MixedPlan,
  place: Place,
  directories: readonly string[],
): Record<string, string> {
  const clientPort = place.port + 2 * node.id
  const isBroker = node.roles.includes('broker')
  const listeners = [
    ...(isBroker ? [`PLAINTEXT://localhost:${clientPort}`] : []),
    ...(node.roles.includes('controller') ? [`CONTROLLER://localhost:${clientPort + 1}`] : []),
  ]
  return {
    'process.roles': node.roles,
    'node.id': String(node.id),
    ...quorumOptions(node, plan, place),
    listeners: listeners.join(','),
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
    'controller.listener.names': 'CONTROLLER',
    'inter.broker.listener.name': 'PLAINTEXT',
    'log.dirs': directories.join(','),
    'default.replication.factor': '3',
    'min.insync.replicas': '2',
    'offsets.topic.num.partitions': '5',
    'transaction.state.log.num.partitions': String(TRANSACTION_PARTITIONS),
    'share.coordinator.state.topic.num.partitions': '3',
    'group.initial.rebalance.delay.ms': '0',
    'broker.heartbeat.interval.ms': '1000',
    'broker.session.timeout.ms': '8000',
    'auto.leader.rebalance.enable': 'false',
    'replica.lag.time.max.ms': '10000',
    // The default does not fit into the small heap of these Kafka nodes.
    'log.cleaner.dedupe.buffer.size': '8388608',
    ...plan.options,
    ...node.options,
  }
}

/** A node of the cluster. It can be stopped and restarted with its directory. */
export class MixedNode {
  readonly id: number
  readonly roles: Roles
  /** Whether it is a controller that becomes a voter later. */
  readonly joins: boolean
  /** host:port for clients; empty if the node is not a broker. */
  readonly address: string
  /** host:port for controllers and tools; empty if the node is not a controller. */
  readonly controllerAddress: string
  /** The first log directory, which contains the metadata log. */
  readonly data: string
  readonly directories: readonly string[]
  readonly logFile: string
  readonly properties: string
  readonly #plan: MixedPlan
  readonly #place: Place
  readonly #options: Map<string, string>
  #kind: Kind
  /** The command of Ottla that the node runs. */
  #ottla: string
  #process: Program | null = null

  constructor(node: NodePlan, plan: MixedPlan, place: Place) {
    this.#kind = node.kind
    this.id = node.id
    this.roles = node.roles
    this.joins = node.joins ?? false
    const port = place.port + 2 * node.id
    this.address = node.roles.includes('broker') ? `localhost:${port}` : ''
    this.controllerAddress = node.roles.includes('controller') ? `localhost:${port + 1}` : ''
    const home = join(place.folder, `${node.kind}-${node.id}`)
    mkdirSync(home, { recursive: true })
    this.data = join(home, 'data')
    const count = this.roles.includes('broker') ? (plan.directories ?? 1) : 1
    this.directories = Array.from({ length: count }, (_, i) => (i === 0 ? this.data : `${this.data}-${i + 1}`))
    this.logFile = join(home, 'log')
    this.properties = join(home, 'server.properties')
    this.#plan = plan
    this.#place = place
    this.#ottla = place.programs.ottla
    this.#options = new Map()
    this.configure(optionsOf(node, plan, place, this.directories))
  }

  /** Changes the properties file for the next start. null removes an option. */
  configure(changes: Readonly<Record<string, string | null>>): void {
    for (const [name, value] of Object.entries(changes)) {
      if (value === null) this.#options.delete(name)
      else this.#options.set(name, value)
    }
    writeFileSync(this.properties, [...this.#options].map(([name, value]) => `${name}=${value}\n`).join(''))
  }

  /** Uses another version of Ottla from the next start on. */
  install(ottla: string): void {
    this.#ottla = ottla
  }

  get kind(): Kind {
    return this.#kind
  }

  get isRunning(): boolean {
    return this.#process?.isRunning === true
  }

  /** The name in the output. */
  get name(): string {
    return `${this.kind === 'kafka' ? 'Kafka' : 'Ottla'} ${this.id}`
  }

  /** Formats the directory with the command of its kind. `joins`: as a node that is not a voter yet. */
  async format(joins = false): Promise<void> {
    const { quorum } = this.#plan
    const flags = [this.properties, '--cluster-id', this.#place.clusterId]
    const { releaseVersion } = this.#plan
    if (releaseVersion !== undefined) flags.push('--release-version', releaseVersion)
    if (quorum.kind === 'dynamic' || this.joins) {
      const isVoter = !joins && quorum.voters.includes(this.id)
      const addressOf = (id: number) => `localhost:${this.#place.port + 2 * id + 1}`
      const voters = quorum.voters.map(id => `${id}@${addressOf(id)}:${directoryIdOf(id)}`)
      flags.push(...(isVoter ? ['--initial-controllers', voters.join(',')] : ['--no-initial-controllers']))
    }
    const { kafkaTool } = this.#place.programs
    if (this.kind === 'ottla') await runOrThrow(process.execPath, [this.#ottla, 'format', ...flags])
    else await runOrThrow(...kafkaTool('kafka.tools.StorageTool', ['format', '--config', ...flags]))
  }

  /** Starts the node. Resolves when it responds. */
  async start(): Promise<void> {
    if (this.isRunning) throw new Error(`${this.name} runs already`)
    const { kafkaServer } = this.#place.programs
    const ottlaArgs = [this.#ottla, 'start', this.properties, '--log-level', 'debug', '--log-format', 'text']
    const command = this.kind === 'kafka' ? kafkaServer(this.properties) : [process.execPath, ...ottlaArgs]
    const niceness = this.#plan.isUnderLoad === true ? 0 : 5
    this.#process = new Program(this.name, command, { logFile: this.logFile, niceness })
    await this.#process.untilServing(this.address || this.controllerAddress)
  }

  /** Starts the program of this kind with the same options and directories. */
  async startAs(kind: Kind): Promise<void> {
    this.#kind = kind
    await this.start()
  }

  /** Kills the node with SIGKILL. */
  async kill(): Promise<void> {
    await this.#process?.stop('SIGKILL')
  }

  /** Freezes the process (SIGSTOP). */
  freeze(): void {
    this.#process?.signal('SIGSTOP')
  }

  /** Continues a frozen process. */
  thaw(): void {
    this.#process?.signal('SIGCONT')
  }

  /** Stops the node. Throws unless it shuts down in a controlled way. */
  async stop(): Promise<void> {
    if (!this.isRunning) return
    const code = await this.#process!.stop()
    // Java exits with status 143 after SIGTERM.
    const good = this.kind === 'kafka' ? [0, 143] : [0]
    if (!good.includes(code)) throw new Error(`${this.name} ended with ${code}: see ${this.logFile}`)
  }

  /** Deletes the data, as if the disk had been replaced. The node has to be formatted again. */
  wipe(): void {
    if (this.isRunning) throw new Error(`${this.name} runs`)
    for (const directory of this.directories) rmSync(directory, { recursive: true, force: true })
  }
}

/** Returns the directory id of an initial voter. All nodes need it before the directory is formatted. */
export function directoryIdOf(id: number): string {
  return Buffer.alloc(16, 0x40 + id).toString('base64url')
}
