import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { SecurityProtocol } from '#src/config/listeners.js'
import {
  type Kind,
  type Programs,
  type Properties,
  pemStores,
  propertiesOf,
  type Roles,
  TestNode,
} from '../harness/node.js'
import { freePort } from '../harness/ports.js'
import { createCertificates } from './certificates.js'
import { allowUrls, IdentityProvider } from './identity-provider.js'
import { installPrograms, withoutJava } from './mixed/programs.js'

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

/** Nodes with several listeners on free ports. Ottla and Apache Kafka get the same properties files. */
export class NodeGroup {
  /** Contains the data, and the files of `ottla certificates` if a listener uses TLS. */
  readonly folder = mkdtempSync(join(tmpdir(), 'ottla-nodes-'))
  readonly plan: GroupPlan
  readonly provider: IdentityProvider | null
  readonly nodes: readonly TestNode[]

  private constructor(plan: GroupPlan, programs: Programs, port: number, provider: IdentityProvider | null) {
    this.plan = plan
    this.provider = provider
    const protocols = Object.values(plan.listeners)
    const flags = provider === null ? [] : [allowUrls([provider.keysUrl])]
    this.nodes = plan.nodes.map(
      ({ kind, id, roles }, at) =>
        new TestNode({
          ...{ kind, id, roles, programs, folder: this.folder, host: 'localhost', name: `${plan.name}-${id}` },
          port: port + at * (protocols.length + 1),
          listeners: { ...plan.listeners, CONTROLLER: protocols[0]! },
          ca: protocols[0]!.endsWith('SSL') ? this.ca : undefined,
          javaFlags: [...KAFKA_FLAGS, ...flags],
          env: kind === 'kafka' ? {} : { KAFKA_OPTS: flags.join(' ') },
        }),
    )
  }

  /** Formats all nodes, and starts those with these ids. */
  static async start(plan: GroupPlan, ids = plan.nodes.map(node => node.id)): Promise<NodeGroup> {
    const hasKafka = plan.nodes.some(({ kind }) => kind === 'kafka')
    const programs = plan.programs ?? (hasKafka ? await installPrograms() : withoutJava())
    const port = await freePort(plan.nodes.length * (Object.keys(plan.listeners).length + 1))
    const group = new NodeGroup(plan, programs, port, 'OAUTH' in plan.listeners ? await IdentityProvider.start() : null)
    try {
      const names = plan.nodes.map(({ id }) => `node-${id}`)
      if (group.#usesTls) await createCertificates(group.folder, names, plan.clients ?? [])
      for (const node of group.nodes) {
        rmSync(node.logFile, { force: true })
        node.configure(group.#propertiesOf(node))
      }
      await Promise.all(plan.nodes.map(({ id }) => group.format(id)))
      await Promise.all(ids.map(id => group.node(id).start()))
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

  node(id: number): TestNode {
    return this.nodes.find(node => node.id === id)!
  }

  address(listener: string, id: number): string {
    return this.node(id).addressOf(listener)
  }

  /** Returns the addresses of a listener on all running brokers, in the order of the nodes. */
  bootstrap(listener: string): string {
    const brokers = this.nodes.filter(({ roles, mayEnd }) => roles !== 'controller' && !mayEnd)
    return brokers.map(node => node.addressOf(listener)).join()
  }

  async remove(): Promise<void> {
    await Promise.all(this.nodes.map(node => node.kill()))
    this.provider?.stop()
    rmSync(this.folder, { recursive: true, force: true })
  }

  [Symbol.asyncDispose] = () => this.remove()

  get #usesTls(): boolean {
    return Object.values(this.plan.listeners).some(protocol => protocol.endsWith('SSL'))
  }

  /** Formats the empty data folder of a node. */
  format(id: number, clusterId = CLUSTER_ID): Promise<void> {
    const users = this.node(id).roles === 'broker' ? [] : (this.plan.scram ?? [])
    const flags = users.flatMap(user => ['--add-scram', user])
    return this.node(id).format(clusterId, flags)
  }

  #propertiesOf(node: TestNode): Properties {
    const { nodes, listeners, advertised = {}, options } = this.plan
    const at = this.nodes.indexOf(node)
    const shown = (name: string) =>
      `${name}://${name in advertised ? `localhost:${advertised[name]![at]}` : node.addressOf(name)}`
    const replicas = Math.min(3, nodes.filter(other => other.roles !== 'controller').length)
    return {
      ...node.placeIn(this.nodes.filter(other => other.roles !== 'broker')),
      'broker.rack': nodes[at]!.rack,
      'advertised.listeners': node.roles === 'controller' ? undefined : Object.keys(listeners).map(shown).join(),
      // The suites of other projects expect Kafka's defaults.
      'default.replication.factor': 1,
      'min.insync.replicas': 1,
      'offsets.topic.num.partitions': 5,
      'offsets.topic.replication.factor': replicas,
      'transaction.state.log.num.partitions': 5,
      'transaction.state.log.replication.factor': replicas,
      'transaction.state.log.min.isr': Math.min(2, replicas),
      ...(this.#usesTls && pemStores(this.keyStore(node.id), this.ca)),
      ...propertiesOf([...(this.provider?.brokerOptions('OAUTH') ?? []), ...options]),
    }
  }
}
