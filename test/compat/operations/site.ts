import assert from 'node:assert/strict'
import { chmodSync, cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { runOrThrow } from '../../harness/process.js'
import { Program } from '../../harness/program.js'
import { eventually } from '../../support/wait.js'
import { bootMachine, type Machine, type Place } from './machine.js'
import { Runbook } from './runbook.js'

export const PRODUCTION = 'Install the cluster'
export const VERSIONS = { old: '100.0.0', new: '100.1.0' } as const
export const WAIT_MS = 180_000

/** Machines in a network of their own, and the records that their cluster must have. */
export class Site {
  readonly runbook = new Runbook()
  readonly #machines = new Map<number, Machine>()
  readonly #place: Place
  #written = 0

  private constructor(place: Place) {
    this.#place = place
  }

  /** Creates a site with its own network namespace. The site is removed when this part of the suite ends. */
  static async open(context: SuiteContext, shared: Place['shared']): Promise<Site> {
    const packages = temporaryFolder(context, 'packages')
    chmodSync(packages, 0o755)
    await pack(packages)
    const holder = new Program('network', ['unshare', '--net', 'sh', '-c', 'ip link set lo up && echo up && exec cat'])
    context.defer(() => holder.stop('SIGKILL'))
    await holder.until(() => holder.output() === 'up\n')
    const all = { ...shared, '/opt/packages': packages, '/node_modules': resolve('node_modules') }
    const site = new Site({ network: `/proc/${holder.pid}/ns/net`, shared: all })
    context.defer(() => site.destroy(...site.#machines.keys()))
    return site
  }

  machine(id: number): Machine {
    return this.#machines.get(id)!
  }

  /** Boots a machine with an empty volume, and installs Ottla as the page says. */
  async install(id: number): Promise<Machine> {
    const machine = await bootMachine(id, this.#place)
    this.#machines.set(id, machine)
    await machine.shell(`cp /opt/packages/old.tgz ottla.tgz; ${mountDisk('/var/lib/ottla')}`)
    await this.runbook.run(PRODUCTION, 0, machine)
    await machine.write('/etc/ottla/server.properties', this.properties(id))
    return machine
  }

  /** The file of the page for another node. The nodes share one network, so each has its own address for HTTP. */
  properties(id: number): string {
    const lines = this.runbook.text(PRODUCTION, 1).split('\n')
    const text = lines.map((line, at) => (at < 3 ? line.replace(/(?<=[=-])1\b/g, String(id)) : line)).join('\n')
    return text.replace('=9404', `=kafka-${id}:9404`)
  }

  async destroy(...ids: readonly number[]): Promise<void> {
    await Promise.all(ids.map(id => this.#machines.get(id)?.destroy()))
    for (const id of ids) this.#machines.delete(id)
  }

  /** Runs a command of Ottla on machine 1. */
  async json(command: string) {
    return JSON.parse(await this.machine(1).shell(`ottla ${command} --json`))
  }

  async replicasOn(id: number): Promise<number | undefined> {
    return (await this.json('cluster describe')).brokers.find(({ broker }: { broker: number }) => broker === id)
      ?.replicas
  }

  async createTopic(): Promise<void> {
    await eventually(() => this.machine(1).shell('ottla topics create orders -p 8 --if-not-exists'), WAIT_MS)
    this.#written = 0
  }

  /** Waits until the doctor finds nothing, writes more records, and reads all of them. */
  async expectWell(): Promise<void> {
    const { shell } = this.machine(1)
    await eventually(async () => assert.match(await shell('ottla doctor'), /No problems found/), WAIT_MS, 1000)
    // The records of a partition fill more than one response, so that the node sends some of them with sendfile.
    const records = (from: number) => `seq -f '%.0f:${'x'.repeat(500)}' ${from} ${this.#written}`
    this.#written += 2000
    await shell(`${records(this.#written - 1999)} | ottla produce orders --key-separator :`)
    await shell(`ottla consume orders --key-separator : | sort -n | cmp - <(${records(1)})`)
  }

  /** The ends of the logs of all nodes. */
  async logs(): Promise<string> {
    const tails = [...this.#machines.values()].map(({ shell }) =>
      shell('echo "machine $NODE"; tail -n 10 /var/log/*.log || true'),
    )
    return (await Promise.all(tails)).join('')
  }
}

export function mountDisk(path: string): string {
  return `mkdir -p ${path} && mount -t tmpfs -o size=200m,mode=755 tmpfs ${path}`
}

/** Packs this build under two versions. The machines have no registry, and find the dependencies in /node_modules. */
export async function pack(folder: string): Promise<void> {
  const { name, type, bin, files } = JSON.parse(readFileSync('package.json', 'utf8'))
  const root = join(folder, 'package')
  mkdirSync(root)
  for (const path of files) cpSync(path, join(root, path), { recursive: true })
  for (const [label, version] of Object.entries(VERSIONS)) {
    writeFileSync(join(root, 'package.json'), JSON.stringify({ name, version, type, bin }))
    await runOrThrow('tar', ['-czf', `${label}.tgz`, 'package'], { cwd: folder })
  }
}
