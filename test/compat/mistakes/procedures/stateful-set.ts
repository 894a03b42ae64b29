import { renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { KeyStore } from '#src/cli/container/pod/key-store.js'
import { fetchReadiness } from '#src/cli/container/pod/peers.js'
import { writePlacement } from '#src/cli/container/pod/placement.js'
import { idsBelow, PORTS, Pod, type PodSettings } from '#src/cli/container/pod/settings.js'
import { CertificateAuthority } from '#src/security/tls/certificate-authority.js'
import type { TestNode } from '../../../harness/node.js'
import { freePort } from '../../../harness/ports.js'
import { describeEnd, type Finished, run } from '../../../harness/process.js'
import { mount, NOWHERE, POD_SETTINGS } from '../../../support/pod-files.js'
import { PATIENCE_MS } from '../site.js'
import { type Operator, Refusal } from './operator.js'

const POD_PROCESS = fileURLToPath(new URL('pod-process.js', import.meta.url))
const OPTIONS = { 'min.insync.replicas': 2, 'default.replication.factor': 3, 'offsets.topic.num.partitions': 3 }
const STOP_WAIT_SECONDS = 10

interface Values extends Pick<PodSettings, 'replicas' | 'paused' | 'nodeUser'> {
  readonly volumes: number
}

export function createAuthority(): CertificateAuthority {
  return CertificateAuthority.create({ now: Date.now(), days: 100 })
}

/** Does for the pods of the chart what Helm and Kubernetes do. The nodes and hooks are real processes. */
export class StatefulSet {
  readonly operator: Operator
  readonly authority = createAuthority()
  #values: Values = { replicas: 3, paused: [], nodeUser: 'node', volumes: 1 }
  readonly #network: string
  readonly #secrets: Record<string, string> = {
    'auth/admin-password': 'admin-secret',
    'auth/node-password': 'node-secret',
    'auth/node2-password': 'node2-secret',
    'auth/metrics-token': 'metrics-secret',
    'tls/tls.key': this.authority.key,
    'tls/tls.crt': this.authority.certificate,
    'tls/ca.crt': this.authority.certificate,
  }
  /** Kubernetes deletes a claim only when its pod is gone. */
  readonly #deletedClaims = new Set<number>()
  /** These do the work of each pod's issuer. */
  readonly #keyStores = new Map<number | 'job', KeyStore>()

  private constructor(operator: Operator, network: string) {
    this.operator = operator
    this.#network = network
  }

  /** Installs the chart, and creates the topic `orders`. */
  static async install(operator: Operator, values: Partial<Values> = {}): Promise<StatefulSet> {
    // The number of a reserved port makes the addresses unique on this machine.
    const unique = await freePort()
    const set = new StatefulSet(operator, `127.${unique >> 8}.${unique & 255}`)
    set.setValues(values)
    for (const id of set.ids) operator.site.add(id)
    operator.runCommand = words => set.#exec(0, words)
    operator.runClient = (line, input) => set.#exec(0, line.split(' '), input)
    await set.reconcile()
    await set.waitUntilReady(...set.ids)
    await operator.ledger.create('orders', set.ids.length, 3)
    return set
  }

  get ids(): number[] {
    return idsBelow(this.#values.replicas)
  }

  configFile(id: number): string {
    return join(this.#pod(id).run, 'server.properties')
  }

  logDirectory(id: number, volume: number): string {
    return join(this.operator.site.node(id).data, `volume-${volume}`, 'log')
  }

  /** Running pods see the new `replicas` and `paused`. The other values apply to new pods. */
  setValues(values: Partial<Values>): void {
    this.#values = { ...this.#values, ...values }
    this.setSecrets({})
  }

  setSecrets(secrets: Readonly<Record<string, string>>): void {
    Object.assign(this.#secrets, secrets)
    for (const { id, isRunning } of this.operator.site.nodes) if (isRunning) this.#updateMounts(id)
  }

  /** Starts the missing pods, and deletes those beyond `replicas`. */
  async reconcile(): Promise<void> {
    const created: TestNode[] = []
    for (const node of this.operator.site.nodes) {
      if (!this.ids.includes(node.id)) await this.#terminate(node.id)
      else if (!node.isRunning) created.push(node)
    }
    for (const node of created) {
      this.#create(node.id, this.#values.replicas)
      this.#launch(node, node.id, 'start')
    }
    // A container answers its probes after any mistake, so only a slow machine makes this wait long.
    for (const { id } of created) {
      await this.operator.waitForNode(id, async () => (await this.#probe(id)) !== null, PATIENCE_MS)
    }
  }

  /** `kubectl delete pod`. The StatefulSet creates the pods again. */
  async deletePods(...ids: number[]): Promise<void> {
    await Promise.all(ids.map(id => this.#terminate(id)))
    await this.reconcile()
  }

  deleteClaims(...ids: number[]): void {
    for (const id of ids) {
      const node = this.operator.site.node(id)
      if (node.isRunning) this.#deletedClaims.add(id)
      else this.operator.removeDisk(node.data)
    }
  }

  /** Replaces one pod after the other, as an upgrade does. */
  async rollOut(values: Partial<Values> = {}): Promise<void> {
    this.setValues(values)
    for (const id of this.ids.toReversed()) {
      await this.deletePods(id)
      await this.waitUntilReady(id)
    }
  }

  async waitUntilReady(...ids: number[]): Promise<void> {
    for (const id of ids) await this.operator.waitForNode(id, async () => (await this.#probe(id))?.reasons.length === 0)
  }

  /** The Job that Helm runs before it lowers `replicas`. */
  async runShrinkJob(replicas: number): Promise<void> {
    this.#create('job', replicas)
    const finished = await this.#exec('job', ['pod', 'shrink'])
    if (finished.code !== 0) throw new Refusal(`the Job ${describeEnd(finished)}`)
  }

  /** Starts the container of the mirror's Deployment. `sourceConfig` is the content of its Secret. */
  launchMirror(source: string, sourceConfig: string): TestNode {
    const { site } = this.operator
    this.#create('job', this.#values.replicas)
    mount(this.#pod('job'), {
      'settings/mirror.json': JSON.stringify({ source, name: 'default', hasSourceConfig: true, arguments: [] }),
      'source/client.properties': sourceConfig,
    })
    const container = site.add(site.nodes.length)
    this.#launch(container, 'job', 'mirror')
    return container
  }

  #launch(container: TestNode, id: number | 'job', step: string): void {
    const variables = Object.entries(this.#environment(id)).map(pair => pair.join('='))
    container.command = ['env', ...variables, process.execPath, POD_PROCESS, 'pod', step]
    container.launch()
  }

  async #terminate(id: number): Promise<void> {
    const { site } = this.operator
    if (site.node(id).isRunning) await this.#exec(id, ['pod', 'stop'])
    await site.stop(id)
    rmSync(this.#pod(id).run, { recursive: true, force: true })
    if (this.#deletedClaims.delete(id)) this.deleteClaims(id)
  }

  #create(id: number | 'job', replicas: number): void {
    const { nodeUser, volumes } = this.#values
    const logDirs = id === 'job' ? [] : idsBelow(volumes).map(volume => this.logDirectory(id, volume))
    const settings = { ...POD_SETTINGS, nodeUser, logDirs, options: OPTIONS, stopWaitSeconds: STOP_WAIT_SECONDS }
    const pod = this.#pod(id)
    mount(pod, { 'settings/pod.json': JSON.stringify(settings), 'settings/live.json': '{}' })
    writePlacement(pod, NOWHERE)
    if (id !== 'job') this.#keyStores.set(id, new KeyStore(pod, id, NOWHERE))
    this.#updateMounts(id, replicas)
  }

  /** A pod never sees a part of a file. */
  #updateMounts(id: number | 'job', replicas = this.#values.replicas): void {
    const pod = this.#pod(id)
    const files = { ...this.#secrets, 'settings/live.json': JSON.stringify({ replicas, paused: this.#values.paused }) }
    for (const [name, text] of Object.entries(files)) {
      mount(pod, { [`${name}.new`]: text })
      renameSync(join(pod.mounts, `${name}.new`), join(pod.mounts, name))
    }
    this.#keyStores.get(id)?.refresh(Date.now())
  }

  #probe(id: number) {
    return fetchReadiness(`${this.#network}.${id + 1}`, PORTS.HTTP)
  }

  #exec(id: number | 'job', words: readonly string[], input = ''): Promise<Finished> {
    return run(process.execPath, [POD_PROCESS, ...words], { env: this.#environment(id), input })
  }

  #pod(id: number | 'job'): Pod {
    const folder = join(this.operator.site.folder, `${POD_SETTINGS.name}-${id}`)
    return new Pod(join(folder, 'mounts'), folder)
  }

  #environment(id: number | 'job'): Record<string, string> {
    const folder = this.#pod(id).run
    return {
      POD_NAME: `${POD_SETTINGS.name}-${id}`,
      POD_FOLDER: folder,
      POD_NETWORK: this.#network,
      POD_SCRIPT: this.operator.site.script,
      OTTLA_COMMAND_CONFIG: join(folder, 'admin.properties'),
      OTTLA_CONFIG_DIR: join(folder, 'no-profiles'),
    }
  }
}
