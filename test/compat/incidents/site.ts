import assert from 'node:assert/strict'
import { symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { writeCertificates } from '#src/cli/certificates.js'
import type { DoctorReport } from '#src/tools/doctor/finding.js'
import { SmallDisk } from '../../chaos/small-disk.js'
import type { SuiteContext } from '../../harness/checks.js'
import { BUILT_OTTLA, type TestNode } from '../../harness/node.js'
import { freePort } from '../../harness/ports.js'
import { outputOf, run } from '../../harness/process.js'
import { diagnose } from '../../src/cli/doctor/setups.js'
import { UNVERIFIED } from '../../support/hanging-transaction.js'
import { eventually } from '../../support/wait.js'
import { NodeGroup } from '../node-group.js'
import { Links } from './links.js'

export const WAIT_MS = 120_000
export const ORDERS = 600
const IDS = [1, 2, 3]
const OPTIONS = {
  ...UNVERIFIED,
  'default.replication.factor': 3,
  'min.insync.replicas': 2,
  'group.initial.rebalance.delay.ms': 0,
}

/** Three processes, each with two log directories. The second directory of node 2 has a small disk. */
export class Site {
  readonly group: NodeGroup
  readonly links: Links
  /** Null without root. */
  readonly smallDisk: SmallDisk | null
  readonly #consolePort: number

  private constructor(group: NodeGroup, links: Links, consolePort: number) {
    this.group = group
    this.links = links
    this.smallDisk = SmallDisk.mount(join(group.folder, 'disk-2'))
    this.#consolePort = consolePort
  }

  static async start({ defer }: SuiteContext): Promise<Site> {
    const links = await Links.open(IDS.length, id => group.node(id).port)
    defer(() => links.close())
    const plan = {
      name: 'incidents',
      nodes: IDS.map(id => ({ kind: 'ottla', id, roles: 'broker,controller' }) as const),
      listeners: { INTERNAL: 'PLAINTEXT', PLAINTEXT: 'PLAINTEXT', SSL: 'SSL' } as const,
      advertised: { INTERNAL: links.ports },
      options: Object.entries(OPTIONS).map(pair => pair.join('=')),
    }
    const group: NodeGroup = await NodeGroup.start(plan, [])
    defer(() => group.remove())
    const port = await freePort(2)
    const site = new Site(group, links, port)
    defer(() => site.smallDisk?.unmount())

    // The advised `ottla certificates` looks for its authority in this folder.
    symlinkSync('.', join(group.folder, 'certificates'))
    const trust = ['security.protocol=SSL', 'ssl.truststore.type=PEM', `ssl.truststore.location=${group.ca}`]
    writeFileSync(join(group.folder, 'tls.properties'), trust.join('\n'))
    group.node(1).configure({ 'console.listener': port, 'http.login.listener.name': 'PLAINTEXT' })
    group.node(2).configure({ 'console.listener': port + 1 })
    for (const node of group.nodes) node.configure({ 'log.dirs': `${node.data},${site.secondDirectory(node.id)}` })
    await Promise.all(group.nodes.map(node => node.start()))
    await site.ottla('topics create orders --partitions 12')
    await site.ottla('produce orders', Array.from({ length: ORDERS }, (_, at) => `order ${at}\n`).join(''))
    await site.untilHealthy()
    return site
  }

  /** The addresses of all nodes, as a client has them, whether they run or not. */
  bootstrap(listener = 'PLAINTEXT'): string {
    return IDS.map(id => this.group.address(listener, id)).join()
  }

  node(id: number): TestNode {
    return this.group.node(id)
  }

  secondDirectory(id: number): string {
    return join(this.group.folder, `disk-${id}`, 'data')
  }

  /** Replaces the nodes' certificates by ones that were issued so many days ago, for a year. */
  ageCertificates(days: number): void {
    const node = IDS.map(id => `node-${id}=localhost,127.0.0.1`)
    writeCertificates({ out: this.group.folder, node, renew: true }, Date.now() - days * 86_400_000)
  }

  /** Returns the URL of node 1's console, or of node 2's, which uses the TLS listener. */
  consoleFor(usesTls = false): string {
    return usesTls ? `https://localhost:${this.#consolePort + 1}` : `http://127.0.0.1:${this.#consolePort}`
  }

  /** Runs a command line in a shell in which `ottla` exists. */
  shell(line: string, input = '') {
    const script = `ottla() { "${process.execPath}" "${BUILT_OTTLA}" "$@"; }; ${line}`
    return run('sh', ['-c', script], { cwd: this.group.folder, input, timeoutMs: WAIT_MS })
  }

  /** Runs a command of `ottla` against the cluster. Throws if it fails. */
  async ottla(line: string, input = ''): Promise<string> {
    return outputOf(line, await this.shell(`ottla ${line} -b ${this.bootstrap()}`, input))
  }

  /** Examines the cluster in this process, which is cheap enough to repeat. */
  examine(usesTls = false): Promise<DoctorReport> {
    const properties = {
      'security.protocol': 'SSL',
      'ssl.truststore.type': 'PEM',
      'ssl.truststore.location': this.group.ca,
    }
    return diagnose(this.bootstrap(usesTls ? 'SSL' : 'PLAINTEXT'), usesTls ? properties : {}, { timeoutMs: 30_000 })
  }

  /** Waits until the doctor finds nothing but the `reminder` of an incident. */
  async untilHealthy(usesTls = false, reminder?: string): Promise<void> {
    const isHealthy = async () => {
      const { summary, causes } = await this.examine(usesTls)
      assert.deepEqual(
        causes.filter(({ id }) => id !== reminder),
        [],
      )
      assert.match(
        summary.text,
        / Clients can write and read\. No data is known to be at risk\. Any one node may be stopped\.$/,
      )
    }
    await eventually(isHealthy, WAIT_MS, 500)
  }
}
