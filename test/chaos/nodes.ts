import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join, resolve } from 'node:path'
import { Program } from '../harness/program.js'
import { responds } from '../harness/wire.js'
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
  'sick.broker.timeout.ms': '2000',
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
  readonly clusterId: string
  /** The proxy addresses of all controllers, host:port. */
  readonly controllers: readonly string[]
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

/** The folder for the data of a node, unless that is on a slow disk. */
export function dataFolderOf(folder: string, id: number): string {
  return join(folder, `data-${id}`)
}

/** A node of the cluster, which is broker and controller. Each start has the next value of log.dir.io.mode. */
export class Node {
  readonly id: number
  readonly options: NodeOptions
  readonly data: string
  readonly logFile: string
  readonly #properties: string
  #process: Program | undefined
  #mayEnd = true
  #starts = 0
  /** The node has responded since its start. Before that, a signal may end it without a clean shutdown. */
  #isReady = false
  isFrozen = false

  constructor(options: NodeOptions) {
    const { id, host, port, folder, proxy } = options
    this.id = id
    this.options = options
    this.data = dataFolderOf(folder, id)
    this.logFile = join(folder, `node-${id}.log`)
    this.#properties = join(folder, `node-${id}.properties`)
    proxy.addDoor({ host, node: id, port: port + 2, target: port })
    proxy.addDoor({ host, node: id, port: port + 3, target: port + 1 })
    this.#writeProperties()
  }

  #writeProperties(): void {
    const { options } = this
    const { id, host, port } = options
    const own = {
      'process.roles': 'broker,controller',
      'node.id': String(id),
      'controller.quorum.bootstrap.servers': options.controllers.join(','),
      listeners: `PLAINTEXT://${host}:${port},CONTROLLER://${host}:${port + 1}`,
      'advertised.listeners': `PLAINTEXT://${this.address},CONTROLLER://${this.controllerAddress}`,
      'inter.broker.listener.name': 'PLAINTEXT',
      'controller.listener.names': 'CONTROLLER',
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
      'log.dirs': options.directories.join(','),
      'log.dir.io.mode': IO_MODES[(id + this.#starts) % IO_MODES.length]!,
    }
    const lines = Object.entries({ ...OPTIONS, ...own, ...options.overrides }).map(
      ([name, value]) => `${name}=${value}\n`,
    )
    writeFileSync(this.#properties, lines.join(''))
  }

  /** The proxy address for clients. */
  get address(): string {
    return `${this.options.host}:${this.options.port + 2}`
  }

  get controllerAddress(): string {
    return `${this.options.host}:${this.options.port + 3}`
  }

  /** The controller's proxy address, for a dynamic quorum. */
  get controllerEndpoint(): { readonly name: string; readonly host: string; readonly port: number } {
    return { name: 'CONTROLLER', host: this.options.host, port: this.options.port + 3 }
  }

  get isRunning(): boolean {
    return this.#process?.isRunning === true
  }

  /** The id of the formatted directory. */
  directoryId(): string {
    const text = readFileSync(join(this.options.directories[0]!, 'meta.properties'), 'utf8')
    const id = /^directory\.id=(.+)$/m.exec(text)?.[1]
    if (id === undefined) throw new Error(`node ${this.id} has no directory id:\n${text}`)
    return id
  }

  /** `initial`: the first voters as id@host:port:directory,...; null to join an existing quorum. */
  format(initial: string | null): void {
    mkdirSync(this.data, { recursive: true })
    const quorum = initial === null ? ['--no-initial-controllers'] : ['--initial-controllers', initial]
    const args = ['format', this.#properties, '--cluster-id', this.options.clusterId, ...quorum]
    execFileSync(process.execPath, [this.#main, ...args], { stdio: ['ignore', 'pipe', 'pipe'] })
  }

  get #main(): string {
    return join(this.options.program, 'dist', 'bundle', 'main.js')
  }

  /** Starts the process. Resolves when it responds through the proxy. */
  async start(): Promise<void> {
    this.#starts++
    this.#writeProperties()
    const logging = ['--log-level', process.env.CHAOS_LOG_LEVEL ?? 'info', '--log-format', 'json']
    const command = [process.execPath, ...GUARDING_BUFFERS, this.#main, 'start', this.#properties, ...logging]
    const options = { logFile: this.logFile, cwd: this.options.program, niceness: 0, hasChannel: true }
    this.#process = new Program(`node ${this.id}`, command, options)
    this.#mayEnd = false
    this.#isReady = false
    this.isFrozen = false
    void this.#process.exited.then(() => {
      this.options.proxy.shut(this.id)
      if (!this.#mayEnd) this.#reportEnd('unexpectedly')
    })
    await this.untilAnswers()
  }

  #reportEnd(when: string): void {
    const { exitCode, signalCode } = this.#process!.child
    const how = exitCode === null ? `by ${signalCode}` : `with status ${exitCode}`
    this.options.onUnexpectedEnd(`node ${this.id} ended ${how} ${when}: see ${this.logFile}`)
  }

  /** Resolves when the node responds through the proxy. Throws after the time limit. */
  async untilAnswers(): Promise<void> {
    const { host, port, proxy } = this.options
    // The node needs the others before it is ready, so open the proxy first.
    await this.#process!.until(() => listens(host, port + 1), START_MS_MAX)
    await proxy.open(this.id)
    await this.#process!.until(() => responds(`${host}:${port}`), START_MS_MAX)
    this.#isReady = true
  }

  /** Kills the process. Resolves when it has ended. */
  async kill(): Promise<void> {
    this.#mayEnd = true
    const ended = this.#process?.stop('SIGKILL')
    this.options.proxy.shut(this.id)
    await ended
  }

  /** Sends SIGTERM, and SIGKILL if the node does not end in time. */
  async stop(): Promise<void> {
    this.#mayEnd = true
    if ((await this.#process!.stop('SIGTERM', STOP_MS_MAX)) === 0) return
    if (this.#isReady || this.#process!.child.signalCode !== 'SIGTERM') this.#reportEnd('after SIGTERM')
  }

  /** The process may end by itself from now on, for example because its disk is full. */
  allowEnd(): void {
    this.#mayEnd = true
  }

  freeze(): void {
    this.isFrozen = true
    this.#process?.signal('SIGSTOP')
  }

  thaw(): void {
    this.isFrozen = false
    this.#process?.signal('SIGCONT')
  }

  /** Deletes all data of the node. */
  wipe(): void {
    for (const directory of this.options.directories) rmSync(directory, { recursive: true, force: true })
  }
}

function listens(host: string, port: number): Promise<boolean> {
  return new Promise(resolve => {
    const socket = connect({ host, port })
    const end = (found: boolean) => {
      socket.destroy()
      resolve(found)
    }
    socket.once('connect', () => end(true))
    socket.once('error', () => end(false))
  })
}
