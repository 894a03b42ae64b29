import { join } from 'node:path'
import { writeCertificates } from '#src/cli/certificates.js'
import { removeDirectory } from '../brokers.js'
import { CpuMeter } from '../cluster/cpu-meter.js'
import { type Cluster, type Name, type NodeId, portOf, portsOf, startNodesWith } from '../cluster/nodes.js'
import { createTopic } from '../cluster/producer.js'
import type { Row } from '../table.js'
import { runLoad } from '../works.js'
import { Clients, PARTITIONS } from './clients.js'

export interface Setting {
  readonly names: readonly Name[]
  readonly rounds: number
  readonly seconds: number
  readonly warmSeconds: number
  readonly rate: number
  readonly backlogMib: number
  readonly hasTlsCatchUp: boolean
  readonly folder: string
  /** The paths of the compiled load.c and clients.go. */
  readonly load: string
  readonly clients: string
  readonly isWanted: (work: string) => boolean
  readonly report: (rows: readonly Row[]) => void
}

/** The topic of the producers, with three replicas. */
const LIVE_TOPIC = 'live'
const TLS_PORT_OFFSET = 2

/** Three nodes with default options, and their clients. */
export class Deployment {
  readonly name: Name
  readonly cluster: Cluster
  /** The clients of the topic with three replicas. */
  readonly live: Clients
  readonly #setting: Setting
  readonly #folder: string
  readonly #hasTls: boolean
  readonly #clients: Clients[] = []
  readonly #meter: CpuMeter

  constructor(name: Name, setting: Setting, hasTls: boolean) {
    this.name = name
    this.#setting = setting
    this.#folder = join(setting.folder, name)
    this.#hasTls = hasTls
    if (hasTls) writeCertificates({ out: setting.folder, node: ['localhost'] }, Date.now())
    this.cluster = startNodesWith(name, this.#folder, node =>
      hasTls ? tlsOptions(portOf(name, node), setting.folder) : {},
    )
    this.#meter = new CpuMeter(this.cluster)
    this.live = this.connect(LIVE_TOPIC)
  }

  /** The length of a warm-up. The JVM needs much longer than V8 to compile a broker. */
  get warmMs(): number {
    return (this.#setting.warmSeconds * 1000) / (this.name === 'Kafka' ? 1 : 3)
  }

  async createLiveTopic(): Promise<void> {
    await Promise.all([...this.cluster.processes.values()].map(node => node.firstResponse()))
    await createTopic(portsOf(this.name), LIVE_TOPIC, PARTITIONS)
    await runLoad(this.#setting.load, this.cluster, LIVE_TOPIC, ['ready'], 60)
  }

  connect(topic: string): Clients {
    const { clients: program, folder } = this.#setting
    const { port } = this.cluster.kind
    const clients = this.#hasTls
      ? new Clients(program, port + TLS_PORT_OFFSET, topic, join(folder, 'ca.pem'))
      : new Clients(program, port, topic)
    this.#clients.push(clients)
    return clients
  }

  dataDirectory(node: NodeId): string {
    return join(this.#folder, String(node), 'data')
  }

  cpuSeconds(nodes?: readonly NodeId[]): number {
    return this.#meter.seconds(nodes)
  }

  async remove(): Promise<void> {
    for (const clients of this.#clients) clients.close()
    await this.cluster.stop('SIGKILL')
    removeDirectory(this.#folder)
  }
}

/** Clients, replication and the quorum use TLS. Only the setup of the benchmark uses the plaintext listener. */
function tlsOptions(port: number, folder: string): Record<string, string> {
  const listeners = `PLAINTEXT://localhost:${port},SSL://localhost:${port + TLS_PORT_OFFSET}`
  return {
    listeners: `${listeners},CONTROLLER://localhost:${port + 1}`,
    'advertised.listeners': listeners,
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:SSL',
    'inter.broker.listener.name': 'SSL',
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': join(folder, 'localhost.pem'),
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': join(folder, 'ca.pem'),
  }
}

/** Starts a deployment of each kind of broker, and removes them all after `work`. */
export async function withDeployments(
  setting: Setting,
  hasTls: boolean,
  work: (deployments: readonly Deployment[]) => Promise<void>,
): Promise<void> {
  const deployments: Deployment[] = []
  try {
    for (const name of setting.names) {
      const deployment = new Deployment(name, setting, hasTls)
      deployments.push(deployment)
      await deployment.createLiveTopic()
      console.error(`${name} runs as processes ${[...deployment.cluster.processes.values()].map(({ pid }) => pid)}`)
    }
    await work(deployments)
  } finally {
    for (const deployment of deployments) await deployment.remove()
  }
}
