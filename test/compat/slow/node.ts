import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { runOrThrow } from '../../harness/process.js'
import { Program } from '../../harness/program.js'
import type { SlowDisk } from '../../support/slow/disk.js'

const CLUSTER_ID = 'b3R0bGEtc2xvdy1kaXNrcw'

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
  readonly #setup: NodeSetup
  #program: Program | null = null

  constructor(setup: NodeSetup) {
    this.id = setup.id
    this.address = setup.address
    this.directories = setup.directories
    this.properties = join(setup.folder, `node-${setup.id}.properties`)
    this.#setup = setup
    writeFileSync(this.properties, `${setup.options.join('\n')}\n`)
  }

  get disk(): SlowDisk {
    if (this.#setup.disk === null) throw new Error(`node ${this.id} has no slow disk`)
    return this.#setup.disk
  }

  get pid(): number {
    return this.#program!.pid
  }

  async format(): Promise<void> {
    await runOrThrow(process.execPath, [this.#setup.entry, 'format', this.properties, '--cluster-id', CLUSTER_ID])
  }

  /** Resolves when the node responds. `command` replaces Ottla by another program. */
  async start(command?: readonly string[]): Promise<void> {
    const { name, entry, env } = this.#setup
    const options = { env, niceness: 0, hasChannel: command === undefined }
    this.#program = new Program(name, command ?? [process.execPath, entry, 'start', this.properties], options)
    await this.#program.untilServing(this.address)
  }

  /** Sends a signal at once, and resolves when the process has ended. */
  async end(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const program = this.#program
    if (!program?.isRunning) return
    await program.stop(signal)
    if (signal === 'SIGTERM' && program.child.signalCode === 'SIGKILL') {
      throw new Error(`node ${this.id} did not end in time after SIGTERM: see ${program.logFile}`)
    }
  }
}
