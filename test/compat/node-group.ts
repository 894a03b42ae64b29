import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { SecurityProtocol } from '#src/config/listeners.js'
import { logPath } from '../harness/folders.js'
import { freePort } from '../harness/ports.js'
import { runOrThrow } from '../harness/process.js'
import { Program } from '../harness/program.js'
import { createCertificates } from './certificates.js'
import { allowUrls, IdentityProvider } from './identity-provider.js'
import type { Kind, Roles } from './mixed/node.js'
import { installPrograms, type Programs, withoutJava } from './mixed/programs.js'

const KAFKA_FLAGS = [
  '-Xmx768M',
  '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn',
  '-Dorg.slf4j.simpleLogger.log.org.apache.kafka.raft=warn',
]
export const CLUSTER_ID = 'b3R0bGEtdXBzdHJlYW0tMQ'

/** The option that turns ACLs on. */
export const AUTHORIZER = 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer'

export interface GroupNode {
  readonly kind: Kind
  readonly id: number
  readonly roles: Roles
  readonly rack?: string
}

/** The listeners and users of all nodes. */
export interface Access {
  /**
   * The broker listeners. Brokers use the first one among themselves, and the controller listener has its protocol. A
   * listener named OAUTH accepts the tokens of `NodeGroup.provider`.
   */
  readonly listeners: Readonly<Record<string, SecurityProtocol>>
  /** Ports that a listener advertises instead of its real ones, in the order of the nodes. */
  readonly advertised?: Readonly<Record<string, readonly number[]>>
  /** Values of `--add-scram`. */
  readonly scram?: readonly string[]
  /** Users that get a client certificate. */
  readonly clients?: readonly string[]
}

export interface GroupPlan extends Access {
  /** The start of the names of the log files. */
  readonly name: string
  readonly nodes: readonly GroupNode[]
  /** Options of all nodes as `name=value`. */
  readonly options: readonly string[]
  /** Default: the Ottla of this working directory, and Apache Kafka if a node needs it. */
  readonly programs?: Programs
}

/** What one start of a node adds to its command. */
export interface Launch {
  /** Both Ottla and Kafka accept `--override name=value`. */
  readonly args?: readonly string[]
  readonly env?: Readonly<Record<string, string>>
}

/** Nodes with several listeners on free ports. Ottla and Apache Kafka get the same properties files. */
export class NodeGroup {
  /** Contains the data, and the files of `ottla certificates` if a listener uses TLS. */
  readonly folder = mkdtempSync(join(tmpdir(), 'ottla-nodes-'))
  readonly plan: GroupPlan
  readonly provider: IdentityProvider | null
  readonly #programs: Programs
  readonly #port: number
  readonly #running = new Map<number, Program>()

  private constructor(plan: GroupPlan, programs: Programs, port: number, provider: IdentityProvider | null) {
    this.plan = plan
    this.provider = provider
    this.#programs = programs
    this.#port = port
  }

  /** Formats all nodes, and starts those with these ids. */
  static async start(plan: GroupPlan, ids = plan.nodes.map(node => node.id)): Promise<NodeGroup> {
    const hasKafka = plan.nodes.some(({ kind }) => kind === 'kafka')
    const programs = plan.programs ?? (hasKafka ? await installPrograms() : withoutJava())
    const port = await freePort(plan.nodes.length * (Object.keys(plan.listeners).length + 1))
    const group = new NodeGroup(plan, programs, port, 'OAUTH' in plan.listeners ? await IdentityProvider.start() : null)
    try {
      if (group.#usesTls)
        await createCertificates(
          group.folder,
          plan.nodes.map(({ id }) => `node-${id}`),
          plan.clients ?? [],
        )
      for (const { id } of plan.nodes) rmSync(group.logFile(id), { force: true })
      await Promise.all(plan.nodes.map(({ id }) => group.format(id)))
      await Promise.all(ids.map(id => group.startNode(id)))
    } catch (error) {
      await group.remove()
      throw error
    }
    return group
  }

  /** The path of the certificate of the CA. */
  get ca(): string {
    return join(this.folder, 'ca.pem')
  }

  /** Returns the path of a node's key and certificate. */
  keyStore(id: number): string {
    return join(this.folder, `node-${id}.pem`)
  }

  address(listener: string, id: number): string {
    const names = [...Object.keys(this.plan.listeners), 'CONTROLLER']
    if (!names.includes(listener)) throw new Error(`there is no listener ${listener}`)
    const index = this.plan.nodes.findIndex(node => node.id === id)
    return `localhost:${this.#port + index * names.length + names.indexOf(listener)}`
  }

  /** Returns the addresses of a listener on all running brokers, in the order of the nodes. */
  bootstrap(listener: string): string {
    const brokers = this.plan.nodes.filter(({ id, roles }) => roles !== 'controller' && this.#running.has(id))
    return brokers.map(({ id }) => this.address(listener, id)).join()
  }

  logFile(id: number): string {
    return logPath(`${this.plan.name}-${id}`)
  }

  dataFolder(id: number): string {
    return join(this.folder, `data-${id}`)
  }

  /** Returns the latest process of a node, unless `kill` has ended it. */
  program(id: number): Program | undefined {
    return this.#running.get(id)
  }

  /** Resolves when the node responds. */
  async startNode(id: number, { args = [], env = {} }: Launch = {}): Promise<void> {
    const { kind, roles } = this.plan.nodes.find(node => node.id === id)!
    const flags = this.provider === null ? [] : [allowUrls([this.provider.keysUrl])]
    const command =
      kind === 'kafka'
        ? this.#programs.kafkaServer(this.#file(id), [...KAFKA_FLAGS, ...flags])
        : [process.execPath, this.#programs.ottla, 'start', this.#file(id)]
    const variables = kind === 'kafka' ? env : { KAFKA_OPTS: flags.join(' '), ...env }
    const program = new Program(`${this.plan.name}-${id}`, [...command, ...args], { env: variables })
    this.#running.set(id, program)
    const [listener, protocol] = Object.entries(this.plan.listeners)[0]!
    const address = this.address(roles === 'controller' ? 'CONTROLLER' : listener, id)
    const ca = protocol.endsWith('SSL') ? readFileSync(this.ca) : undefined
    await program.untilServing(address, ca)
  }

  /** Kills a node with SIGKILL. */
  async kill(id: number): Promise<void> {
    await this.#running.get(id)?.stop('SIGKILL')
    this.#running.delete(id)
  }

  async remove(): Promise<void> {
    await Promise.all(this.plan.nodes.map(({ id }) => this.kill(id)))
    this.provider?.stop()
    rmSync(this.folder, { recursive: true, force: true })
  }

  get #usesTls(): boolean {
    return Object.values(this.plan.listeners).some(protocol => protocol.endsWith('SSL'))
  }

  #file(id: number): string {
    return join(this.folder, `node-${id}.properties`)
  }

  /** Writes the properties file of a node, and formats its empty data folder. */
  async format(id: number, clusterId = CLUSTER_ID): Promise<void> {
    const node = this.plan.nodes.find(node => node.id === id)!
    writeFileSync(this.#file(node.id), `${this.#optionsOf(node).join('\n')}\n`)
    const users = node.roles === 'broker' ? [] : (this.plan.scram ?? [])
    const args = [this.#file(node.id), '--cluster-id', clusterId, ...users.flatMap(user => ['--add-scram', user])]
    if (node.kind === 'ottla') await runOrThrow(process.execPath, [this.#programs.ottla, 'format', ...args])
    else await runOrThrow(...this.#programs.kafkaTool('kafka.tools.StorageTool', ['format', '--config', ...args]))
  }

  #optionsOf(node: GroupNode): string[] {
    const { nodes, listeners, advertised = {}, options } = this.plan
    const { id, roles, rack } = node
    const names = Object.keys(listeners)
    const endpoint = (name: string) => `${name}://${this.address(name, id)}`
    const shown = (name: string) =>
      name in advertised ? `${name}://localhost:${advertised[name]![nodes.indexOf(node)]}` : endpoint(name)
    const own = [...(roles === 'controller' ? [] : names), ...(roles === 'broker' ? [] : ['CONTROLLER'])]
    const protocols = Object.entries({ ...listeners, CONTROLLER: listeners[names[0]!] })
    const voters = nodes.filter(other => other.roles !== 'broker')
    const replicas = Math.min(3, nodes.filter(other => other.roles !== 'controller').length)
    const stores = [
      'ssl.keystore.type=PEM',
      `ssl.keystore.location=${this.keyStore(id)}`,
      'ssl.truststore.type=PEM',
      `ssl.truststore.location=${this.ca}`,
    ]
    return [
      `process.roles=${roles}`,
      `node.id=${id}`,
      ...(rack === undefined ? [] : [`broker.rack=${rack}`]),
      `controller.quorum.voters=${voters.map(voter => `${voter.id}@${this.address('CONTROLLER', voter.id)}`).join()}`,
      `listeners=${own.map(endpoint).join()}`,
      ...(roles === 'controller' ? [] : [`advertised.listeners=${names.map(shown).join()}`]),
      `inter.broker.listener.name=${names[0]}`,
      'controller.listener.names=CONTROLLER',
      `listener.security.protocol.map=${protocols.map(pair => pair.join(':')).join()}`,
      `log.dirs=${this.dataFolder(id)}`,
      'offsets.topic.num.partitions=5',
      `offsets.topic.replication.factor=${replicas}`,
      'transaction.state.log.num.partitions=5',
      `transaction.state.log.replication.factor=${replicas}`,
      `transaction.state.log.min.isr=${Math.min(2, replicas)}`,
      ...(this.#usesTls ? stores : []),
      ...(this.provider?.brokerOptions('OAUTH') ?? []),
      ...options,
    ]
  }
}
