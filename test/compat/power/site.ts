import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { ClusterClient } from '../../chaos/cluster-client.js'
import type { SuiteContext } from '../../harness/checks.js'
import { type Programs, type Properties, TestNode } from '../../harness/node.js'
import { freePort } from '../../harness/ports.js'
import { waitFor } from '../../support/wait.js'
import { CLUSTER_ID } from '../node-group.js'
import type { Volume } from './volume.js'

/** The limit for all that must happen by itself. It is generous, because only a failure reaches it. */
export const SETTLE_MS = 120_000

/** The replication settings of the files in config/. */
const ONE_NODE = {
  'offsets.topic.replication.factor': 1,
  'transaction.state.log.replication.factor': 1,
  'transaction.state.log.min.isr': 1,
}
const THREE_NODES = { 'default.replication.factor': 3, 'min.insync.replicas': 2 }
/** With its default pause of 15 seconds, the cleaner would hardly ever run between two cuts. */
const EAGER_CLEANER = { 'log.cleaner.backoff.ms': 300 }

/** What the command line says about the nodes. */
export interface Setting {
  readonly programs: Programs
  readonly overrides: Properties
}

/** One or three nodes, each on its own volume. */
export class Site {
  readonly nodes: readonly TestNode[]
  readonly client: ClusterClient
  readonly #volumes: readonly Volume[]

  private constructor(nodes: readonly TestNode[], volumes: readonly Volume[]) {
    this.nodes = nodes
    this.#volumes = volumes
    const addresses = nodes.map(({ address }) => address)
    this.client = new ClusterClient({ name: 'power', addresses, requestTimeoutMs: 15_000 })
  }

  /** Formats and starts a node for each volume. `name` names the folder of their logs. */
  static async start(
    context: SuiteContext,
    name: string,
    volumes: readonly Volume[],
    { programs, overrides }: Setting,
    directoryNames: readonly string[] = ['data'],
  ): Promise<Site> {
    const port = await freePort(2 * volumes.length)
    const nodes = volumes.map(({ path }, at) => {
      const place = { folder: join(path, '..'), data: join(path, 'data'), port: port + 2 * at }
      return new TestNode({
        ...place,
        directories: directoryNames.map(one => join(path, one)),
        id: at + 1,
        programs,
        name: `power/${name}/node-${at + 1}`,
        hasChannel: true,
        niceness: 0,
      })
    })
    const site = new Site(nodes, volumes)
    context.defer(() => Promise.all([site.client.close(), ...nodes.map(node => node.kill())]))

    for (const node of nodes) {
      rmSync(node.logFile, { force: true })
      const replication = nodes.length === 1 ? ONE_NODE : THREE_NODES
      node.configure({ ...node.placeIn(nodes), ...replication, ...EAGER_CLEANER, ...overrides })
    }
    await Promise.all(nodes.map(node => node.format(CLUSTER_ID)))
    await Promise.all(nodes.map(node => node.start()))
    return site
  }

  /** Cuts the power of these nodes at the same moment, and mounts their volumes again. The nodes stay down. */
  async cutPower(nodes = this.nodes): Promise<void> {
    const volumes = nodes.map(node => this.#volumes[this.nodes.indexOf(node)]!)
    // A real machine does not live to see its disk fail, so the nodes must stand still first.
    const pids = nodes.map(node => node.program.pid)
    for (const node of nodes) node.freeze()
    await waitFor('frozen nodes', () => pids.every(pid => /\) T /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'))))

    await Promise.all(volumes.map(volume => volume.cut()))
    await Promise.all(nodes.map(node => node.kill()))
    await Promise.all(volumes.map(volume => volume.restore()))
  }
}
