import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Api, Encodable, Fields } from '#protocol/schema.js'
import type { DialSecurity } from '#src/peers/dialer.js'
import type { Peer } from '#src/peers/peer.js'
import { pemStores, propertiesOf, TestNode } from '../../harness/node.js'
import { run, runOrThrow } from '../../harness/process.js'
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
  readonly nodes = new Map<number, TestNode>()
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
    if (this.caFile !== undefined) await this.#createCertificates(this.caFile)
    await Promise.all(this.ids.map(id => this.#addNode(id)))
    await Promise.all(this.ids.map(id => this.#startNode(this.nodes.get(id)!)))
  }

  async stop(): Promise<void> {
    const ended = [...this.nodes.values()].map(node => node.kill())
    await Promise.all([...ended, ...[...this.disks.values()].map(disk => disk.close())])
  }

  /** Starts a node again that has ended, with the data that it had. */
  async restart(id: number): Promise<void> {
    const node = this.nodes.get(id)!
    node.script = this.#plan.ottla
    await node.start()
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
    const tls = `security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location=${this.caFile}`
    writeFileSync(file, this.#plan.hasTls ? tls : '')
    const args = ['doctor', this.bootstrap, '--command-config', file]
    const { stdout, stderr } = await run(OTTLA_NODE, [this.#plan.ottla, ...args])
    return stdout + stderr
  }

  #dataDirectory(id: number): string {
    return join(this.disks.get(id)?.path ?? this.#plan.folder, `data-${id}`)
  }

  async #createCertificates(caFile: string): Promise<void> {
    const { ottla, folder } = this.#plan
    await runOrThrow(OTTLA_NODE, [ottla, 'certificates', '--out', folder, '--node', `node=${this.ids.map(ipOf)}`])
    this.#security = { tls: await clientTls(readFileSync(caFile, 'utf8')), mechanism: null }
  }

  async #addNode(id: number): Promise<void> {
    const { folder, kafka, ottla, earlier, hasTls, hasBrokerListener } = this.#plan
    // Every node gets a slow disk, because the victim is known only after the controller has been elected.
    if (this.#needs.slowDisk !== undefined) this.disks.set(id, await SlowDisk.create())
    const data = this.#dataDirectory(id)
    mkdirSync(data)
    const names = Object.keys(PORTS).filter(name => hasBrokerListener || name !== 'brokers')
    const java = [...JAVA.slice(1), ...(kafka ?? [])]
    const node = new TestNode({
      ...{ id, folder, data, host: ipOf(id), port: PORTS.clients, ca: this.caFile, niceness: 0, hasChannel: true },
      kind: kafka === null ? 'ottla' : 'kafka',
      listeners: Object.fromEntries(names.map(name => [name.toUpperCase(), hasTls ? 'SSL' : 'PLAINTEXT'])),
      advertise: (_, address) => address,
      programs: {
        ottla: earlier ?? ottla,
        kafkaServer: file => ['java', ...java, 'kafka.Kafka', file],
        kafkaTool: (main, args) => ['java', [...java, main, ...args]],
      },
      logFile: join(folder, `node-${id}.log`),
      wrapper: this.network.inside(id, []),
      nodeBinary: OTTLA_NODE,
    })
    this.nodes.set(id, node)
  }

  async #startNode(node: TestNode): Promise<void> {
    const { hasBrokerListener, folder, configs } = this.#plan
    const { slowDisk, hasMetrics } = this.#needs
    node.configure({
      ...node.placeIn(this.ids.map(id => this.nodes.get(id)!)),
      'inter.broker.listener.name': hasBrokerListener ? 'BROKERS' : 'CLIENTS',
      'metadata.log.dir': slowDisk === 'partitions' ? this.metadataDirectory(node.id) : undefined,
      'http.listener': hasMetrics && node.kind === 'ottla' ? `${ipOf(node.id)}:${HTTP_PORT}` : undefined,
      'default.replication.factor': 3,
      'min.insync.replicas': 2,
      ...(this.caFile !== undefined && pemStores(join(folder, 'node.pem'), this.caFile)),
      ...propertiesOf([...(this.#needs.configs ?? []), ...configs]),
    })
    if (node.kind === 'kafka') await node.format(CLUSTER_ID)
    await node.start()
  }
}
