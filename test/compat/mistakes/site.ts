import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Properties, type Roles, TestNode } from '../../harness/node.js'
import { freePort } from '../../harness/ports.js'
import { type Finished, outputOf, type RunOptions, run } from '../../harness/process.js'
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

/** Resolves when the node has printed this. */
export function logged(node: TestNode, pattern: RegExp): Promise<void> {
  return eventually(async () => assert(pattern.test(node.output), `node ${node.id} logs no ${pattern}`), PATIENCE_MS)
}

/** Resolves with the exit status when the node's process has ended. */
export async function exited(node: TestNode): Promise<number | null> {
  await eventually(async () => assert(!node.isRunning, `node ${node.id} still runs`), PATIENCE_MS, 20)
  return node.end()
}

/** Nodes on loopback with the `server.properties` of docs/operate/operations.md, and the commands of their operator. */
export class Site {
  readonly folder = mkdtempSync(join(tmpdir(), 'ottla-mistakes-'))
  readonly nodes: TestNode[] = []
  /** The script of the `ottla` command under test. */
  readonly script: string

  constructor(script: string) {
    this.script = script
  }

  /** Writes the files of the nodes 1 to `count`. All are voters, or only node 1 if `first` gives its roles. */
  async install(count = 3, properties: Properties = {}, first?: Roles): Promise<void> {
    for (let id = 1; id <= count; id++) this.add(id, await freePort(2), first && (id === 1 ? first : 'broker'))
    for (const node of this.nodes) {
      node.configure({
        ...node.placeIn(this.nodes.filter(({ roles }) => roles !== 'broker')),
        'broker.rack': `zone-${node.id}`,
        'default.replication.factor': String(Math.min(3, count)),
        'min.insync.replicas': String(Math.min(2, count)),
        'auto.create.topics.enable': 'false',
        ...properties,
      })
    }
  }

  /** Adds a node, or another process that the site ends and whose output it shows after a failure. */
  add(id: number, port = 0, roles: Roles = 'broker,controller'): TestNode {
    const { folder, script } = this
    this.nodes.push(
      new TestNode({ id, port, roles, folder, script, logFile: join(folder, `output-${randomUUID()}`), niceness: 0 }),
    )
    return this.nodes.at(-1)!
  }

  node(id: number): TestNode {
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
      OTTLA_BOOTSTRAP_SERVER: (running.length > 0 ? running : this.nodes)
        .map(node => node.addressOf('PLAINTEXT'))
        .join(),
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

  /** Waits until each partition of `orders` has this many in-sync replicas. */
  waitForIsr(size: number): Promise<void> {
    const check = async () => {
      const [{ partitions }] = JSON.parse(await this.ottla('topics describe orders --json'))
      for (const { isr } of partitions) assert.equal(isr.length, size)
    }
    return eventually(check, PATIENCE_MS, 500)
  }

  async remove(): Promise<void> {
    await this.kill()
    rmSync(this.folder, { recursive: true, force: true })
  }

  #chosen(ids: readonly number[]): TestNode[] {
    return ids.length === 0 ? this.nodes : ids.map(id => this.node(id))
  }

  async #end(ids: readonly number[], signal: NodeJS.Signals): Promise<void> {
    for (const node of this.#chosen(ids)) node.signal(signal)
    await Promise.all(this.#chosen(ids).map(exited))
  }
}
