import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Api, Encodable, Fields } from '#protocol/schema.js'
import type { DialSecurity } from '#src/peers/dialer.js'
import type { Peer } from '#src/peers/peer.js'
import { run, runOrThrow } from '../../harness/process.js'
import { Program } from '../../harness/program.js'
import { clientTls, connectTo } from '../../support/cluster-client.js'
import { SlowDisk } from '../../support/slow/disk.js'
import { OTTLA_NODE } from '../brokers.js'
import { ipOf, PORTS, PrivateNetwork } from './network.js'
import type { ClusterPlan } from './plan.js'

const CLUSTER_ID = 'b3R0bGEtc2ljay1ub2Rlcw'
/** The load is light, so the optimizing compiler would only take CPU time from the other processes. */
export const JAVA = [
  ...['java', '-Xmx1G', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1'],
  ...['-Dorg.slf4j.simpleLogger.showDateTime=true', '-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS'],
]

export interface ClusterNeeds {
  /** What each node keeps on a disk that can be slowed down: its partitions, or also its metadata log. */
  readonly slowDisk?: 'partitions' | 'everything'
  /** True if Ottla's nodes serve their metrics. */
  readonly hasMetrics?: boolean
  readonly configs?: readonly string[]
}

const HTTP_PORT = 9644

const addressOf = (id: number) => `${ipOf(id)}:${PORTS.clients}`

/** Combined nodes, each in its own network namespace. This process must run in the namespace of the clients. */
export class Cluster {
  readonly ids: readonly number[]
  readonly network: PrivateNetwork
  readonly programs = new Map<number, Program>()
  readonly disks = new Map<number, SlowDisk>()
  readonly bootstrap: string
  /** The certificate that clients trust, if the cluster uses TLS. */
  readonly caFile: string | undefined
  readonly #plan: ClusterPlan
  readonly #needs: ClusterNeeds
  #security: DialSecurity = { tls: null, mechanism: null }

  constructor(plan: ClusterPlan, needs: ClusterNeeds) {
    this.#plan = plan
    this.#needs = needs
    this.ids = Array.from({ length: plan.nodes }, (_, index) => index + 1)
    this.network = new PrivateNetwork(plan.network)
    this.bootstrap = this.ids.map(addressOf).join(',')
    this.caFile = plan.hasTls ? join(plan.folder, 'ca.pem') : undefined
  }

  async start(): Promise<void> {
    const ca = this.caFile === undefined ? undefined : await this.#createCertificates(this.caFile)
    await Promise.all(this.ids.map(async id => (await this.#startNode(id)).untilServing(addressOf(id), ca)))
  }

  async stop(): Promise<void> {
    const ended = [...this.programs.values()].map(program => program.stop('SIGKILL'))
    await Promise.all([...ended, ...[...this.disks.values()].map(disk => disk.close())])
  }

  /** Starts a node again that has ended, with the data that it had. */
  async restart(id: number): Promise<void> {
    await this.#spawn(id).untilServing(addressOf(id), this.caFile === undefined ? undefined : readFileSync(this.caFile))
  }

  /** Returns the node that is so many places after another one, in a circle. */
  after(id: number, places = 1): number {
    return this.ids.at((id - 1 + places) % this.ids.length)!
  }

  connect(id: number, timeoutMs: number): Promise<Peer> {
    const timeouts = { connectTimeoutMs: timeoutMs, requestTimeoutMs: timeoutMs }
    return connectTo(addressOf(id), { clientId: 'probe', security: this.#security, ...timeouts })
  }

  /** Sends one request on a new connection. */
  async ask<Q extends Fields, R extends Fields>(id: number, api: Api<Q, R>, version: number, request: Encodable<Q>) {
    const peer = await this.connect(id, 10_000)
    return peer.send(api, version, request).finally(() => peer.close())
  }

  metadataDirectory(id: number): string {
    return this.#needs.slowDisk === 'partitions' ? join(this.#plan.folder, `metadata-${id}`) : this.#dataDirectory(id)
  }

  /** Returns the metrics of an Ottla node in Prometheus' text format. */
  async readMetrics(id: number): Promise<string> {
    const response = await fetch(`http://${ipOf(id)}:${HTTP_PORT}/metrics`, { signal: AbortSignal.timeout(10_000) })
    assert.equal(response.status, 200)
    return response.text()
  }

  /** Returns the output of `ottla doctor`. */
  async runDoctor(): Promise<string> {
    const file = join(this.#plan.folder, 'client.properties')
    writeFileSync(file, this.#plan.hasTls ? ['security.protocol=SSL', ...this.#trustConfigs()].join('\n') : '')
    const args = ['doctor', this.bootstrap, '--command-config', file]
    const { stdout, stderr } = await run(OTTLA_NODE, [this.#plan.ottla, ...args])
    return stdout + stderr
  }

  #dataDirectory(id: number): string {
    return join(this.disks.get(id)?.path ?? this.#plan.folder, `data-${id}`)
  }

  async #createCertificates(caFile: string): Promise<Buffer> {
    const { ottla, folder } = this.#plan
    await runOrThrow(OTTLA_NODE, [ottla, 'certificates', '--out', folder, '--node', `node=${this.ids.map(ipOf)}`])
    const ca = readFileSync(caFile)
    this.#security = { tls: await clientTls(ca.toString()), mechanism: null }
    return ca
  }

  async #startNode(id: number): Promise<Program> {
    const { kafka, configs } = this.#plan
    // Every node gets a slow disk, because the victim is known only after the controller has been elected.
    if (this.#needs.slowDisk !== undefined) this.disks.set(id, await SlowDisk.create())
    mkdirSync(this.#dataDirectory(id))
    const file = this.#propertiesFile(id)
    writeFileSync(file, [...this.#configsOf(id), ...(this.#needs.configs ?? []), ...configs, ''].join('\n'))

    if (kafka !== null) {
      const format = ['kafka.tools.StorageTool', 'format', '-t', CLUSTER_ID, '-c', file]
      await runOrThrow('java', [...JAVA.slice(1), ...kafka, ...format])
    }
    return this.#spawn(id, this.#plan.earlier)
  }

  #propertiesFile(id: number): string {
    return join(this.#plan.folder, `node-${id}.properties`)
  }

  #spawn(id: number, ottla = this.#plan.ottla): Program {
    const { folder, kafka } = this.#plan
    const file = this.#propertiesFile(id)
    const command = kafka === null ? [OTTLA_NODE, ottla, 'start', file] : [...JAVA, ...kafka, 'kafka.Kafka', file]
    const options = { logFile: join(folder, `node-${id}.log`), niceness: 0, hasChannel: kafka === null }
    const program = new Program(`node ${id}`, this.network.inside(id, command), options)
    this.programs.set(id, program)
    return program
  }

  #trustConfigs(): string[] {
    return ['ssl.truststore.type=PEM', `ssl.truststore.location=${this.caFile}`]
  }

  #configsOf(id: number): string[] {
    const { hasTls, hasBrokerListener, folder, kafka } = this.#plan
    const ports = Object.entries(PORTS).filter(([name]) => hasBrokerListener || name !== 'brokers')
    const listeners = ports.map(([name, port]) => `${name.toUpperCase()}://${ipOf(id)}:${port}`)
    const protocols = ports.map(([name]) => `${name.toUpperCase()}:${hasTls ? 'SSL' : 'PLAINTEXT'}`)
    const keyConfigs = ['ssl.keystore.type=PEM', `ssl.keystore.location=${join(folder, 'node.pem')}`]
    return [
      'process.roles=broker,controller',
      `node.id=${id}`,
      `controller.quorum.voters=${this.ids.map(voter => `${voter}@${ipOf(voter)}:${PORTS.controllers}`)}`,
      `listeners=${listeners}`,
      `advertised.listeners=${listeners}`,
      `listener.security.protocol.map=${protocols}`,
      `inter.broker.listener.name=${hasBrokerListener ? 'BROKERS' : 'CLIENTS'}`,
      'controller.listener.names=CONTROLLERS',
      `log.dirs=${this.#dataDirectory(id)}`,
      ...(this.#needs.slowDisk === 'partitions' ? [`metadata.log.dir=${this.metadataDirectory(id)}`] : []),
      ...(this.#needs.hasMetrics && kafka === null ? [`http.listener=${ipOf(id)}:${HTTP_PORT}`] : []),
      'default.replication.factor=3',
      'min.insync.replicas=2',
      ...(hasTls ? [...keyConfigs, ...this.#trustConfigs()] : []),
    ]
  }
}
