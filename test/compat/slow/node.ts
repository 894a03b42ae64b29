import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, mkdirSync, openSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { logDirectory } from '../../harness/folders.js'
import { runOrThrow } from '../../harness/process.js'
import { responds } from '../../harness/wire.js'
import type { SlowDisk } from '../../support/slow/disk.js'
import { pause } from '../cluster/started.js'

const CLUSTER_ID = 'b3R0bGEtc2xvdy1kaXNrcw'
const START_MS_MAX = 180_000
const STOP_MS_MAX = 60_000

export interface NodeSetup {
  readonly id: number
  /** The name of its log file. */
  readonly name: string
  readonly folder: string
  /** host:port for clients. */
  readonly address: string
  /** The first one has the metadata log. */
  readonly directories: readonly string[]
  readonly disk: SlowDisk | null
  /** The script of the command `ottla`. */
  readonly entry: string
  readonly env: Readonly<Record<string, string>>
  readonly options: readonly string[]
}

/** A process that is broker and controller. It can be restarted with its directories, also as Apache Kafka. */
export class SlowNode {
  readonly id: number
  readonly address: string
  readonly directories: readonly string[]
  readonly properties: string
  readonly logFile: string
  readonly #setup: NodeSetup
  #child: ChildProcess | null = null

  constructor(setup: NodeSetup) {
    this.id = setup.id
    this.address = setup.address
    this.directories = setup.directories
    this.properties = join(setup.folder, `node-${setup.id}.properties`)
    this.logFile = join(logDirectory, `${setup.name}.log`)
    this.#setup = setup
    mkdirSync(logDirectory, { recursive: true })
    rmSync(this.logFile, { force: true })
    writeFileSync(this.properties, `${setup.options.join('\n')}\n`)
  }

  get disk(): SlowDisk {
    if (this.#setup.disk === null) throw new Error(`node ${this.id} has no slow disk`)
    return this.#setup.disk
  }

  get pid(): number {
    if (this.#child?.pid === undefined) throw new Error(`node ${this.id} has ended: see ${this.logFile}`)
    return this.#child.pid
  }

  async format(): Promise<void> {
    await runOrThrow(process.execPath, [this.#setup.entry, 'format', this.properties, '--cluster-id', CLUSTER_ID])
  }

  /** Resolves when the node responds. `command` replaces Ottla by another program. */
  async start(command?: readonly string[]): Promise<void> {
    const [program = '', ...args] = command ?? [process.execPath, this.#setup.entry, 'start', this.properties]
    const log = openSync(this.logFile, 'a')
    // The IPC channel ends Ottla if this process is killed. With its own session, the node gets its own share of the CPU.
    const child = spawn(program, args, {
      stdio: ['ignore', log, log, command === undefined ? 'ipc' : 'ignore'],
      env: { ...process.env, ...this.#setup.env },
      detached: true,
    })
    closeSync(log)
    this.#child = child
    child.once('exit', () => {
      this.#child = null
    })
    const deadline = performance.now() + START_MS_MAX
    while (!(await responds(this.address))) {
      if (this.#child === null || performance.now() > deadline) {
        throw new Error(`node ${this.id} did not start: see ${this.logFile}`)
      }
      await pause(50)
    }
  }

  /** Sends a signal at once, and resolves when the process has ended. */
  async end(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const child = this.#child
    if (child === null) return
    const ended = new Promise(resolve => child.once('exit', resolve))
    child.kill(signal)
    const late = setTimeout(() => child.kill('SIGKILL'), STOP_MS_MAX)
    await ended
    clearTimeout(late)
    if (signal === 'SIGTERM' && child.signalCode === 'SIGKILL') {
      throw new Error(`node ${this.id} did not end within ${STOP_MS_MAX} ms of SIGTERM: see ${this.logFile}`)
    }
  }
}
