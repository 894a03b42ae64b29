import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freePort } from '../../harness/ports.js'
import { type Finished, outputOf, type RunOptions, run } from '../../harness/process.js'
import { Program } from '../../harness/program.js'
import { eventually } from '../../support/wait.js'

/** How long a test waits for something that must happen. Only a failing test waits this long. */
export const PATIENCE_MS = 90_000

/** A mistake or a failure, and what must follow from it. */
export interface Scenario {
  readonly name: string
  /** Runs only with `--long`. */
  readonly isLong?: boolean
  readonly run: (site: Site) => Promise<void>
}

/** Lines of a `server.properties`. `undefined` leaves a line out. */
export type Properties = Record<string, string | undefined>

/** One node: its file, its disk and its process. */
export class SiteNode {
  readonly id: number
  readonly file: string
  /** The log directory, unless the test changes `log.dirs`. */
  readonly data: string
  /** Written to the file at each start. */
  readonly properties: Properties = {}
  /** The script of the `ottla` command that runs this node. */
  script: string
  /** A command line that runs instead of `ottla start`. */
  command: readonly string[] | null = null
  /** Flags of each `ottla start`. */
  flags: readonly string[] = []
  /** The port for clients. The next one is that of the controller. */
  port: number
  readonly #folder: string
  /** The processes that have run this node, the newest last. */
  readonly #programs: Program[] = []

  constructor(id: number, folder: string, port: number, script: string) {
    this.id = id
    this.file = join(folder, `node-${id}.properties`)
    this.data = join(folder, `data-${id}`)
    this.#folder = folder
    this.port = port
    this.script = script
  }

  get address(): string {
    return `127.0.0.1:${this.port}`
  }

  get controllerAddress(): string {
    return `127.0.0.1:${this.port + 1}`
  }

  get isRunning(): boolean {
    return this.#programs.at(-1)?.isRunning ?? false
  }

  /** What all its processes have printed. */
  get output(): string {
    return this.#programs.map(program => program.output()).join('')
  }

  writeFile(): void {
    const lines = Object.entries(this.properties).filter(([, value]) => value !== undefined)
    writeFileSync(this.file, lines.map(([name, value]) => `${name}=${value}\n`).join(''))
  }

  /** Starts the process, without waiting for it. */
  launch(): void {
    assert(!this.isRunning, `node ${this.id} runs already`)
    this.writeFile()
    const command = [...(this.command ?? [process.execPath, this.script, 'start', this.file]), ...this.flags]
    const logFile = join(this.#folder, `output-${randomUUID()}`)
    this.#programs.push(new Program(`node ${this.id}`, command, { logFile, niceness: 0 }))
  }

  /** Resolves when the node answers clients. */
  async serving(): Promise<void> {
    await this.#programs.at(-1)!.untilServing(this.address)
    assert(this.isRunning, `node ${this.id} has ended`)
  }

  /** Resolves when the node has printed this. */
  logged(pattern: RegExp): Promise<void> {
    return eventually(async () => assert(pattern.test(this.output), `node ${this.id} logs no ${pattern}`), PATIENCE_MS)
  }

  /** Resolves with the exit status when the process has ended. */
  async exited(): Promise<number | null> {
    await eventually(async () => assert(!this.isRunning, `node ${this.id} still runs`), PATIENCE_MS, 20)
    return this.#programs.at(-1)?.child.exitCode ?? null
  }

  signal(signal: NodeJS.Signals): void {
    this.#programs.at(-1)?.signal(signal)
  }

  emptyDisk(): void {
    assert(!this.isRunning, `node ${this.id} still runs`)
    rmSync(this.data, { recursive: true, force: true })
  }
}

/** Nodes on loopback with the `server.properties` of docs/operate/operations.md, and the commands of their operator. */
export class Site {
  readonly folder = mkdtempSync(join(tmpdir(), 'ottla-mistakes-'))
  readonly nodes: SiteNode[] = []
  /** The script of the `ottla` command under test. */
  readonly script: string

  constructor(script: string) {
    this.script = script
  }

  /** Writes the files of the nodes 1 to `count`, which are all voters. */
  async install(count = 3, properties: Properties = {}): Promise<void> {
    for (let id = 1; id <= count; id++) this.nodes.push(new SiteNode(id, this.folder, await freePort(2), this.script))
    for (const node of this.nodes) {
      Object.assign(node.properties, {
        'node.id': String(node.id),
        'broker.rack': `zone-${node.id}`,
        listeners: `PLAINTEXT://${node.address},CONTROLLER://${node.controllerAddress}`,
        'process.roles': 'broker,controller',
        'controller.quorum.voters': this.nodes.map(voter => `${voter.id}@${voter.controllerAddress}`).join(),
        'controller.listener.names': 'CONTROLLER',
        'log.dirs': node.data,
        'default.replication.factor': String(Math.min(3, count)),
        'min.insync.replicas': String(Math.min(2, count)),
        'auto.create.topics.enable': 'false',
        ...properties,
      })
      node.writeFile()
    }
  }

  node(id: number): SiteNode {
    return this.nodes.find(node => node.id === id) ?? assert.fail(`there is no node ${id}`)
  }

  /** Starts these nodes, or all, and resolves when they answer clients. */
  async start(...ids: number[]): Promise<void> {
    for (const node of this.#chosen(ids)) node.launch()
    await Promise.all(this.#chosen(ids).map(node => node.serving()))
  }

  /** Stops these nodes, or all, at once with SIGTERM. */
  stop(...ids: number[]): Promise<void> {
    return this.#end(ids, 'SIGTERM')
  }

  /** Kills these nodes, or all, at once. */
  kill(...ids: number[]): Promise<void> {
    return this.#end(ids, 'SIGKILL')
  }

  /** Runs `ottla` against the nodes that run. A command in one string is split at its spaces. */
  attempt(command: string | readonly string[], options: RunOptions = {}): Promise<Finished> {
    const running = this.nodes.filter(node => node.isRunning)
    const env = {
      OTTLA_BOOTSTRAP_SERVER: (running.length > 0 ? running : this.nodes).map(node => node.address).join(),
      OTTLA_CONFIG_DIR: join(this.folder, 'no-profiles'),
      ...options.env,
    }
    const args = typeof command === 'string' ? command.split(' ') : command
    return run(process.execPath, [this.script, ...args], { ...options, env })
  }

  /** Like `attempt`, but the command must succeed. Returns its standard output. */
  async ottla(command: string | readonly string[], options: RunOptions = {}): Promise<string> {
    return outputOf(`ottla ${command}`, await this.attempt(command, options))
  }

  /** Writes numbered records with `acks=all`, and returns their values. */
  async produce(topic: string, count: number, prefix = 'record'): Promise<string[]> {
    const values = Array.from({ length: count }, (_, index) => `${prefix}-${index}`)
    await this.ottla(['produce', topic], { input: `${values.join('\n')}\n` })
    return values
  }

  /** Resolves when a consumer reads exactly these values, in any order. */
  expectRecords(topic: string, values: readonly string[]): Promise<void> {
    const compare = async () => {
      const read = (await this.ottla(['consume', topic, '--timeout', '10s'])).split('\n').slice(0, -1)
      assert.equal(read.length, values.length, `${topic} has ${read.length} records instead of ${values.length}`)
      assert.deepEqual(read.sort(), values.toSorted())
    }
    return eventually(compare, PATIENCE_MS, 1000)
  }

  async remove(): Promise<void> {
    await this.kill()
    rmSync(this.folder, { recursive: true, force: true })
  }

  #chosen(ids: readonly number[]): SiteNode[] {
    return ids.length === 0 ? this.nodes : ids.map(id => this.node(id))
  }

  async #end(ids: readonly number[], signal: NodeJS.Signals): Promise<void> {
    for (const node of this.#chosen(ids)) node.signal(signal)
    await Promise.all(this.#chosen(ids).map(node => node.exited()))
  }
}
