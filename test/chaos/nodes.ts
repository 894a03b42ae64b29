import { cpSync, mkdirSync, symlinkSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { TestNode } from '../harness/node.js'
import { isListening } from '../harness/ports.js'
import { IO_MODES } from '../support/disks/io-modes.js'
import { GUARDING_BUFFERS } from '../support/spawned-broker.js'
import type { ProxyNetwork } from './proxy.js'

/** Options that differ from the defaults: short sessions and small files, so that more happens in a short time. */
const OPTIONS: Readonly<Record<string, string>> = {
  'default.replication.factor': '3',
  'min.insync.replicas': '2',
  'offsets.topic.num.partitions': '5',
  'offsets.topic.replication.factor': '3',
  'transaction.state.log.num.partitions': '5',
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': '1000',
  'group.initial.rebalance.delay.ms': '0',
  'group.min.session.timeout.ms': '1000',
  'auto.create.topics.enable': 'false',
  'unclean.leader.election.enable': 'false',
  'broker.session.timeout.ms': '3000',
  'broker.heartbeat.interval.ms': '500',
  'replica.lag.time.max.ms': '4000',
  'replica.socket.timeout.ms': '3000',
  'controller.socket.timeout.ms': '3000',
  'request.timeout.ms': '3000',
  'leader.imbalance.check.interval.seconds': '5',
  'log.segment.bytes': '1048576',
  'log.index.interval.bytes': '1024',
  'metadata.log.max.record.bytes.between.snapshots': '20000',
  'log.retention.ms': '-1',
}

/** Time limits for a start and for a stop after SIGTERM, ms. */
const START_MS_MAX = 60_000
const STOP_MS_MAX = 40_000
export const SESSION_TIMEOUT_MS = Number(OPTIONS['broker.session.timeout.ms'])

export interface NodeOptions {
  readonly id: number
  readonly host: string
  /** The first of ten ports. The node listens on 0 and 1; the proxy listens on 2 and 3. */
  readonly port: number
  /** The folder of the run, with logs and data. */
  readonly folder: string
  /** The log directories. The first one has the metadata log. */
  readonly directories: readonly string[]
  /** The folder with `dist/bundle`. */
  readonly program: string
  readonly proxy: ProxyNetwork
  /** Options that override those in this file. */
  readonly overrides: Readonly<Record<string, string>>
  readonly onUnexpectedEnd: (text: string) => void
}

/** Copies the program, so that a build during the run does not change it. A link provides its dependencies. */
export function copyProgram(folder: string): string {
  const program = join(folder, 'program')
  mkdirSync(join(program, 'dist'), { recursive: true })
  cpSync(resolve('dist/bundle'), join(program, 'dist', 'bundle'), { recursive: true })
  cpSync(resolve('package.json'), join(program, 'package.json'))
  symlinkSync(resolve('node_modules'), join(program, 'node_modules'))
  return program
}

/** A broker and controller behind the proxy. Each start has the next value of log.dir.io.mode. */
export class Node {
  readonly id: number
  readonly process: TestNode
  /** The proxy address for clients. */
  readonly address: string
  /** The controller's proxy address, for a dynamic quorum. */
  readonly controllerEndpoint: { readonly name: string; readonly host: string; readonly port: number }
  readonly #options: NodeOptions
  #starts = 0
  /** The node has responded since its start. Before that, a signal may end it without a clean shutdown. */
  #isReady = false
  isFrozen = false

  constructor(options: NodeOptions) {
    const { id, host, port, folder, directories, program, proxy } = options
    this.id = id
    this.#options = options
    this.address = `${host}:${port + 2}`
    this.controllerEndpoint = { name: 'CONTROLLER', host, port: port + 3 }
    this.process = new TestNode({
      ...{ id, host, port, folder, directories, cwd: program, niceness: 0, hasChannel: true },
      listeners: { PLAINTEXT: 'PLAINTEXT', CONTROLLER: 'PLAINTEXT' },
      advertise: listener => (listener === 'PLAINTEXT' ? this.address : `${host}:${port + 3}`),
      logFile: join(folder, `node-${id}.log`),
      script: join(program, 'dist', 'bundle', 'main.js'),
      nodeFlags: GUARDING_BUFFERS,
      flags: ['--log-level', process.env.CHAOS_LOG_LEVEL ?? 'info', '--log-format', 'json'],
    })
    proxy.addDoor({ host, node: id, port: port + 2, target: port })
    proxy.addDoor({ host, node: id, port: port + 3, target: port + 1 })
  }

  /** Writes the properties file. `nodes` are all nodes of the cluster. */
  configure(nodes: readonly Node[]): void {
    const voters = nodes.map(node => node.process)
    this.process.configure({ ...OPTIONS, ...this.process.placeIn(voters, 'dynamic'), ...this.#options.overrides })
  }

  /** Starts the process. Resolves when it responds through the proxy. */
  async start(): Promise<void> {
    const mode = IO_MODES[(this.id + ++this.#starts) % IO_MODES.length]
    this.process.configure({ 'log.dir.io.mode': mode, ...this.#options.overrides })
    this.process.launch()
    this.#isReady = false
    this.isFrozen = false
    void this.process.program.exited.then(() => {
      this.#options.proxy.shut(this.id)
      if (!this.process.mayEnd) this.#reportEnd('unexpectedly')
    })
    await this.untilAnswers()
  }

  #reportEnd(when: string): void {
    const { exitCode, signalCode } = this.process.program.child
    const how = exitCode === null ? `by ${signalCode}` : `with status ${exitCode}`
    this.#options.onUnexpectedEnd(`node ${this.id} ended ${how} ${when}: see ${this.process.logFile}`)
  }

  /** Resolves when the node responds through the proxy. Throws after the time limit. */
  async untilAnswers(): Promise<void> {
    const { host, port, proxy } = this.#options
    // The node needs the others before it is ready, so open the proxy first.
    await this.process.program.until(() => isListening(port + 1, host), START_MS_MAX)
    await proxy.open(this.id)
    await this.process.serving(START_MS_MAX)
    this.#isReady = true
  }

  /** Kills the process. Resolves when it has ended. */
  async kill(): Promise<void> {
    const ended = this.process.kill()
    this.#options.proxy.shut(this.id)
    await ended
  }

  /** Sends SIGTERM, and SIGKILL if the node does not end in time. */
  async stop(): Promise<void> {
    if ((await this.process.end('SIGTERM', STOP_MS_MAX)) === 0) return
    if (this.#isReady || this.process.program.child.signalCode !== 'SIGTERM') this.#reportEnd('after SIGTERM')
  }

  freeze(): void {
    this.isFrozen = true
    this.process.freeze()
  }

  thaw(): void {
    this.isFrozen = false
    this.process.thaw()
  }
}
