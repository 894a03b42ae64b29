/** The rig that starts real nodes for all suites. */
import assert from 'node:assert/strict'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { logPath } from './folders.js'
import { runOrThrow } from './process.js'
import { Program, type ProgramOptions } from './program.js'
import { responds } from './wire.js'

/** The script of the `ottla` command in this working directory. */
export const BUILT_OTTLA = fileURLToPath(new URL('../../bundle/main.js', import.meta.url))

export type Kind = 'kafka' | 'ottla'
export type Roles = 'broker' | 'controller' | 'broker,controller'
/** The lines of a `server.properties`. `undefined` leaves a line out. */
export type Properties = Record<string, string | number | undefined>

/** The commands that start Ottla and Apache Kafka. */
export interface Programs {
  /** The script of the `ottla` command. */
  readonly ottla: string
  readonly kafkaServer: (file: string, javaFlags?: readonly string[]) => string[]
  /** Returns the command line of a class of the broker's jars. */
  readonly kafkaTool: (main: string, args: readonly string[]) => [string, string[]]
}

/** How the process of a node is started. */
export interface Launch extends ProgramOptions {
  /** Only a node that runs Apache Kafka needs these. */
  readonly programs?: Programs
  /** A command that gets the node's command as its arguments, and replaces itself with it. */
  readonly wrapper?: readonly string[]
  /** The binary of Node.js. The default is that of this process. */
  readonly nodeBinary?: string
  readonly nodeFlags?: readonly string[]
  readonly javaFlags?: readonly string[]
  readonly ottlaFlags?: readonly string[]
  /** Flags for both kinds of node, such as `--override`. */
  readonly flags?: readonly string[]
}

export interface NodeSetup extends Launch {
  /** The port of the first listener. The other listeners have the ports after it. */
  readonly port: number
  /** Contains the properties file and the data. A node without a folder runs on `--port` and `--data` alone. */
  readonly folder?: string
  readonly data?: string
  /** The log directories, of which the first has the metadata log. The default is `data`. */
  readonly directories?: readonly string[]
  readonly id?: number
  readonly kind?: Kind
  readonly roles?: Roles
  readonly host?: string
  /** The security protocol of each listener. The name of the controller's listener begins with CONTROLLER. */
  readonly listeners?: Readonly<Record<string, string>>
  /** Returns the address at which other nodes reach a listener, if that is not its own. */
  readonly advertise?: (listener: string, address: string) => string
  /** The path of the CA's certificate, if the first listener uses TLS. */
  readonly ca?: string | undefined
  /** The name of the log, unless there is a `logFile`. */
  readonly name?: string
  readonly script?: string
}

/** One node with its ports, its properties file, its directories and its process. It can be restarted. */
export class TestNode {
  readonly id: number
  readonly roles: Roles
  readonly file: string
  readonly data: string
  readonly directories: readonly string[]
  // A test may change the next six fields. They apply from the next start on.
  readonly properties: Properties = {}
  kind: Kind
  script: string
  port: number
  flags: readonly string[]
  /** A command line that runs instead of `ottla start` or Kafka. */
  command: readonly string[] | null = null
  /** False from a start until the test ends the process. */
  mayEnd = true
  #setup: NodeSetup
  readonly #listeners: readonly string[]
  readonly #controllerListener: string
  /** The processes that have run this node, the newest last. */
  readonly #programs: Program[] = []

  constructor(setup: NodeSetup) {
    const { id = 1, folder = '', data = join(folder, `data-${id}`) } = setup
    this.id = id
    this.roles = setup.roles ?? 'broker,controller'
    this.file = join(folder, `node-${id}.properties`)
    this.data = data
    this.directories = setup.directories ?? [data]
    this.kind = setup.kind ?? 'ottla'
    this.script = setup.script ?? setup.programs?.ottla ?? BUILT_OTTLA
    this.port = setup.port
    this.flags = setup.flags ?? []
    this.#setup = setup
    this.#listeners = setup.listeners === undefined ? ['PLAINTEXT', 'CONTROLLER'] : Object.keys(setup.listeners)
    this.#controllerListener = this.#listeners.find(name => name.startsWith('CONTROLLER'))!
  }

  get name(): string {
    return `${this.kind === 'kafka' ? 'Kafka' : 'Ottla'} ${this.id}`
  }

  /** The address for clients, which is empty unless the node is a broker. */
  get address(): string {
    return this.roles === 'controller' ? '' : this.addressOf(this.#listeners[0]!)
  }

  /** The address for other controllers and for tools, which is empty unless the node is a controller. */
  get controllerAddress(): string {
    return this.roles === 'broker' ? '' : this.addressOf(this.#controllerListener)
  }

  get logFile(): string {
    return this.#setup.logFile ?? logPath(this.#setup.name ?? `node-${this.id}`)
  }

  /** The newest process, which may have ended. */
  get program(): Program {
    return this.#programs.at(-1) ?? assert.fail(`node ${this.id} was never started`)
  }

  get isRunning(): boolean {
    return this.#programs.at(-1)?.isRunning ?? false
  }

  /** What all its processes have printed. */
  get output(): string {
    return this.#programs[0]?.output() ?? ''
  }

  addressOf(listener: string): string {
    assert(this.#listeners.includes(listener), `there is no listener ${listener}`)
    return `${this.#setup.host ?? '127.0.0.1'}:${this.port + this.#listeners.indexOf(listener)}`
  }

  /** Returns the properties that give the node its identity, its listeners and its directories in this quorum. */
  placeIn(voters: readonly TestNode[], quorum: 'static' | 'dynamic' = 'static'): Properties {
    const { listeners, advertise } = this.#setup
    const own = this.#listeners.filter(
      name => this.roles !== (name === this.#controllerListener ? 'broker' : 'controller'),
    )
    const reach = (voter: TestNode) => voter.#advertised(voter.#controllerListener)
    return {
      'process.roles': this.roles,
      'node.id': this.id,
      'controller.quorum.voters': quorum === 'static' ? voters.map(one => `${one.id}@${reach(one)}`).join() : undefined,
      'controller.quorum.bootstrap.servers': quorum === 'static' ? undefined : voters.map(reach).join(),
      'controller.listener.names': this.#controllerListener,
      listeners: own.map(name => `${name}://${this.addressOf(name)}`).join(),
      'advertised.listeners': advertise && own.map(name => `${name}://${this.#advertised(name)}`).join(),
      'listener.security.protocol.map': listeners && this.#listeners.map(name => `${name}:${listeners[name]}`).join(),
      'inter.broker.listener.name': listeners && this.#listeners[0],
      'log.dirs': this.directories.join(),
    }
  }

  /** Changes properties, and writes the file. */
  configure(changes: Properties = {}): void {
    const lines = Object.entries(Object.assign(this.properties, changes)).filter(([, value]) => value !== undefined)
    writeFileSync(this.file, lines.map(([name, value]) => `${name}=${`${value}`.replaceAll('\n', '\\n')}\n`).join(''))
  }

  /** Changes how the node is started from now on. */
  launchWith(changes: Launch): void {
    this.#setup = { ...this.#setup, ...changes }
  }

  /** Formats the directories with the command of the node's kind. */
  async format(clusterId: string, flags: readonly string[] = []): Promise<void> {
    const args = [this.file, '--cluster-id', clusterId, ...flags]
    if (this.kind === 'ottla') await runOrThrow(process.execPath, [this.script, 'format', ...args])
    else await runOrThrow(...this.#setup.programs!.kafkaTool('kafka.tools.StorageTool', ['format', '-c', ...args]))
  }

  /** Returns a value of `meta.properties` in the first directory. */
  readMeta(name: 'cluster.id' | 'directory.id'): string {
    const text = readFileSync(join(this.directories[0]!, 'meta.properties'), 'utf8')
    return new RegExp(`^${name}=(.+)$`, 'm').exec(text)?.[1] ?? assert.fail(`node ${this.id} has no ${name}:\n${text}`)
  }

  /** Starts the process, without waiting for it. `changes` apply to this start only. */
  launch(changes: Launch = {}): void {
    assert(!this.isRunning, `node ${this.id} runs already`)
    if (this.#setup.folder !== undefined) this.configure()
    const launch = { ...this.#setup, logFile: this.logFile, flags: this.flags, ...changes }
    const env = { ...this.#setup.env, ...changes.env }
    // Only Ottla ends when its channel closes.
    const hasChannel = launch.hasChannel === true && this.kind === 'ottla'
    const command = [...(launch.wrapper ?? []), ...(this.command ?? this.#commandOf(launch)), ...launch.flags]
    this.#programs.push(new Program(`node ${this.id}`, command, { ...launch, env, hasChannel }))
    this.mayEnd = false
  }

  /** Resolves when the node answers ApiVersions. */
  async serving(timeoutMs?: number): Promise<void> {
    const ca = this.#setup.ca === undefined ? undefined : readFileSync(this.#setup.ca)
    await this.program.until(() => responds(this.address || this.controllerAddress, ca), timeoutMs)
    this.program.assertRunning()
  }

  async start(changes?: Launch): Promise<void> {
    this.launch(changes)
    await this.serving()
  }

  /** Starts the program of this kind with the same properties and directories. */
  startAs(kind: Kind): Promise<void> {
    this.kind = kind
    return this.start()
  }

  /** Throws if the process has ended by itself. */
  assertAlive(): void {
    if (!this.mayEnd) this.program.assertRunning()
  }

  freeze(): void {
    this.signal('SIGSTOP')
  }

  thaw(): void {
    this.signal('SIGCONT')
  }

  signal(signal: NodeJS.Signals): void {
    this.#programs.at(-1)?.signal(signal)
  }

  /** Sends a signal at once, and SIGKILL after the timeout. Resolves with the exit status, or null after a signal. */
  async end(signal: NodeJS.Signals = 'SIGTERM', timeoutMs?: number): Promise<number | null> {
    this.mayEnd = true
    const program = this.#programs.at(-1)
    await program?.stop(signal, timeoutMs)
    return program?.child.exitCode ?? null
  }

  /** Stops a running node. Throws unless it shuts down in a controlled way. */
  async stop(): Promise<void> {
    if (!this.isRunning) return
    const code = await this.end()
    // Java exits with status 143 after SIGTERM.
    assert(
      code === 0 || (this.kind === 'kafka' && code === 143),
      `${this.name} ended with ${code}: see ${this.logFile}`,
    )
  }

  async kill(): Promise<void> {
    await this.end('SIGKILL')
  }

  /** Deletes the directories, as if the disks had been replaced. */
  wipe(): void {
    assert(!this.isRunning, `node ${this.id} still runs`)
    for (const directory of this.directories) rmSync(directory, { recursive: true, force: true })
  }

  #advertised(listener: string): string {
    return this.#setup.advertise?.(listener, this.addressOf(listener)) ?? this.addressOf(listener)
  }

  #commandOf({ nodeBinary = process.execPath, nodeFlags = [], javaFlags, ottlaFlags = [] }: Launch): string[] {
    if (this.kind === 'kafka') return this.#setup.programs!.kafkaServer(this.file, javaFlags)
    const place = this.#setup.folder === undefined ? ['--port', String(this.port), '--data', this.data] : [this.file]
    return [nodeBinary, ...nodeFlags, this.script, 'start', ...place, ...ottlaFlags]
  }
}

/** Turns lines of the form `name=value` into properties. */
export function propertiesOf(lines: readonly string[]): Properties {
  return Object.fromEntries(lines.map(line => line.split(/=(.*)/s)))
}

/** Returns the properties of a node that has its key and certificate in one PEM file, and trusts `ca`. */
export function pemStores(keyStore: string, ca: string): Properties {
  const keys = { 'ssl.keystore.type': 'PEM', 'ssl.keystore.location': keyStore }
  return { ...keys, 'ssl.truststore.type': 'PEM', 'ssl.truststore.location': ca }
}
