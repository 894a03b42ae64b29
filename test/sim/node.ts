import { AssertionError } from 'node:assert'
import { type Broker, createBroker } from '#src/broker/create-broker.js'
import type { BrokerPorts } from '#src/broker/ports.js'
import { type ClusterIdChoice, ClusterMembership } from '#src/cli/node/membership.js'
import type { BrokerConfig } from '#src/config/broker-config.js'
import { brokerConfigFrom } from '#src/config/start.js'
import { format, type InitialQuorum } from '#src/metadata/format/bootstrap.js'
import { buildFormatOptions } from '#src/metadata/format/node-format.js'
import type { Logger, LogLevel, Millis } from '#src/runtime/ports.js'
import type { IoMode } from '#storage/directory-io.js'
import type { Disk } from '#storage/disk.js'
import { logSuffix, metadataTopic } from '#storage/file-names.js'
import type { PartitionLog } from '#storage/log/log.js'
import { setAsideName } from '#storage/set-aside/entry.js'
import { type DiskChange, SimDisk } from '../support/disks/sim-disk.js'
import type { SeededRandom } from '../support/random.js'
import { CALM_STORE, type StoreMood } from './bucket.js'
import { directoryIn, IoChecker } from './checkers/io.js'
import { Device } from './device.js'
import { listFiles } from './disk-files.js'
import { MachineDisk } from './machine-disk.js'
import { withLookups } from './names.js'
import { SimStore } from './object-store.js'
import { SimPageCache } from './page-cache.js'
import { type MachineClock, machineClock, ProcessGone, SimClock, SimProcess, simRandom } from './process.js'
import { PREFIX } from './tiered-plan.js'
import { SimValidationPool } from './validation-pool.js'
import type { World } from './world.js'

/** The current condition of a disk. */
export interface DiskMood {
  /** Duration of a sync in ms: minimum, and maximum random addition. */
  syncMs: readonly [Millis, Millis]
  /** One in this many I/O operations fails; Infinity for none. */
  errorOneIn: number
  isFull: boolean
  /** Other programs leave only 1 MB free for a while. Writes still succeed. */
  hasLittleSpace: boolean
  /** How much longer the sync of a segment takes, ms. The journal stays fast, and fills up. */
  segmentDelayMs: Millis
  /** The next sync by this process of a path with this end fails. */
  failingSync: { readonly pathEnd: string; readonly process: SimProcess | null; readonly onFailed: () => void } | null
}

const AT_EFFECT = 'killed at an effect'

/** Without `File.readCached`, a node relies on the page cache to keep what was written this recently, ms. */
const RECENT_MS = 20_000

const ALARMS = ['found damage in a replica', 'found damage in the metadata log']

const MOOD: DiskMood = {
  syncMs: [0.05, 1],
  errorOneIn: Infinity,
  isFull: false,
  hasLittleSpace: false,
  segmentDelayMs: 0,
  failingSync: null,
}

export const CLUSTER_ID = 'MkU3OEVBNTcwNTJENDM2Qg'

export type NodeState = 'off' | 'starting' | 'up' | 'stopping'

/** A machine with a disk that can run a broker. */
export class SimNode {
  readonly id: number
  readonly hostName: string
  readonly clock: MachineClock
  readonly mood: DiskMood = { ...MOOD }
  readonly storeMood: StoreMood = { ...CALM_STORE }
  /** Whether this process only poses as the node with its id. The checkers ignore its disk. */
  readonly isStandIn: boolean
  properties!: ReadonlyMap<string, string>
  config!: BrokerConfig
  /** If it is set, the node formats its directories and checks its cluster id as `ottla start` does. */
  clusterIdChoice: ClusterIdChoice | null = null
  /** While it is set, the process may end by itself. It gets the reason. */
  onRefusal: ((message: string) => void) | null = null
  /** The operator has stopped the node, so no process starts. */
  isHeld = false
  readonly ioMode: IoMode
  /** By the path of their directory. */
  readonly devices = new Map<string, Device>()
  disk = new SimDisk()
  /** Stays the same only while the disk loses nothing that was written: see `#pageCacheId`. */
  #pageCache: { disk: SimDisk | null; id: number } = { disk: null, id: 0 }
  state: NodeState = 'off'
  process: SimProcess | null = null
  /** The node in that process, once it has been created. */
  broker: Broker | null = null
  /** Number of starts. */
  incarnation = 0
  /** The disk had an error or was full since the process started, so the process may end. */
  hadDiskFault = false
  /** Whether the machine has power. */
  isPowered = true
  /** The machine has not joined the cluster yet, or has left it, so no process starts. */
  isAway = false
  /** The directory whose file system other programs have filled to 95 %. Writes still succeed. */
  crowdedDirectory: string | null = null
  /** Whether all file systems of the node have only 1 MB left. Writes still succeed. */
  isCramped = false
  /** Do not restart the node before this time. */
  restartAt: Millis = 0
  /** The power fails just before this effect of the next process. */
  startLosesPowerAt = Infinity
  /** The id of the directory with the metadata log. */
  directoryId = ''
  /** Directories in which all I/O fails until the node is restarted. */
  readonly failedDirectories = new Set<string>()
  /** Paths of the data directories by id. */
  readonly #pathById = new Map<string, string>()
  readonly #world: World
  readonly #cache: SimPageCache
  readonly #tellsCached: boolean
  readonly #random: SeededRandom
  readonly #operatorRandom: SeededRandom
  /** A restart because of a failed directory is scheduled. */
  #hasOperator = false

  constructor(world: World, id: number, properties: ReadonlyMap<string, string>, standInHost?: string) {
    this.#world = world
    this.id = id
    this.isStandIn = standInHost !== undefined
    this.hostName = standInHost ?? `node${id}`
    this.#random = world.randomOf(`${this.isStandIn ? 'stand-in' : 'node'} ${id}`)
    this.#operatorRandom = world.randomOf(`operator ${id}`)
    this.clock = machineClock(this.#random)
    this.configure(properties)
    const io = world.plan.io?.nodes[id - 1]
    this.ioMode = io?.mode ?? 'inline'
    this.#tellsCached = io?.tellsCached ?? false
    this.#cache = new SimPageCache(world.scheduler)
    for (const path of [...this.config.node.logDirs, this.config.node.metadataLogDir]) {
      this.devices.set(path, new Device(world.scheduler, world.randomOf(`device ${id} ${path}`)))
    }
    if (world.network.host(this.hostName) === undefined) world.network.addHost(this.hostName)
  }

  /** Sets the options for the next start. */
  configure(properties: ReadonlyMap<string, string>): void {
    const loaded = brokerConfigFrom({ properties })
    if (!loaded.ok) throw new Error(loaded.lines.join('\n'))
    this.properties = properties
    this.config = loaded.config
  }

  /** A node with the same options but another disk, on this machine or on a new one. */
  standIn(disk: SimDisk, hostName = this.hostName): SimNode {
    const listeners = this.properties.get('listeners')!.replaceAll(this.hostName, hostName)
    const node = new SimNode(this.#world, this.id, new Map([...this.properties, ['listeners', listeners]]), hostName)
    node.disk = disk
    node.clusterIdChoice = this.clusterIdChoice
    return node
  }

  /** Whether the node serves, and no restart because of a disk fault is due. */
  get isHealthy(): boolean {
    return this.state === 'up' && !this.#hasOperator
  }

  /** Whether disk faults allow the process to end. */
  get mayEnd(): boolean {
    const { metadataLogDir, logDirs } = this.config.node
    const failed = this.failedDirectories
    // A node does not start if it cannot read the meta.properties of a directory.
    if (this.state === 'starting' && failed.size > 0) return true
    return this.hadDiskFault || failed.has(metadataLogDir) || logDirs.every(path => failed.has(path))
  }

  get isRunning(): boolean {
    return this.process !== null
  }

  /** The log of a replica, as the running process sees it. */
  logOf(topic: string, partition: number): PartitionLog | undefined {
    return this.broker?.parts?.broker?.replicas.topics.byName(topic)?.hosted[partition]?.log
  }

  /** Like `ottla format`, on an empty disk. */
  format(clusterId: string, quorum: InitialQuorum): void {
    const ports = {
      disk: this.disk,
      wallTime: () => Math.floor(this.clock.wallZero + this.#world.scheduler.now),
      uuid: () => this.#random.uuid(),
    }
    format(buildFormatOptions(this.config, { clusterId, quorum, ignoreFormatted: true }), ports)
    this.#readDirectoryIds()
  }

  #readDirectoryIds(): void {
    const { metadataLogDir, logDirs } = this.config.node
    this.directoryId = this.#idOf(metadataLogDir)
    for (const path of logDirs) this.#pathById.set(this.#idOf(path), path)
  }

  #idOf(directory: string): string {
    const { disk } = this
    const path = ['', '.provisional'].map(end => `${directory}/meta.properties${end}`).find(one => disk.exists(one))
    const properties = path === undefined ? '' : disk.lookedAt(() => disk.readFile(path)).toString()
    return /^directory\.id=(.*)$/m.exec(properties)?.[1] ?? ''
  }

  /** The path of a data directory; '' if it does not belong to this node any more. */
  pathOf(directoryId: string): string {
    return this.#pathById.get(directoryId) ?? ''
  }

  /** Starts a process. */
  start(): void {
    if (this.process !== null || !this.isPowered || this.isAway || this.isHeld) return
    const { scheduler, network } = this.#world
    const losesPowerAt = this.startLosesPowerAt
    const process: SimProcess = new SimProcess(`n${this.id}`, () => {
      if (process.effects !== losesPowerAt) return this.#die(process, AT_EFFECT)
      if (this.state === 'starting') this.#world.coverage.count('power failure during a start')
      this.powerOff()
    })
    process.dieAtEffect = losesPowerAt
    this.startLosesPowerAt = Infinity
    this.process = process
    this.state = 'starting'
    this.incarnation++
    this.hadDiskFault = false
    this.failedDirectories.clear()
    this.#hasOperator = false
    network.machineBack(this.hostName)
    this.#attach(process)
    this.#world.note(`n${this.id}`, `start ${this.incarnation}`)
    scheduler.after(this.#random.next() * 50, process, 'boot', () => {
      void this.#main(process)
    })
  }

  /** Like `ottla start`. */
  async #main(process: SimProcess): Promise<void> {
    const world = this.#world
    const ports = this.#ports(process)
    let broker: Broker
    try {
      broker = await this.#startBroker(ports)
    } catch (error) {
      // A node that was stopped during its start ends after it has stopped.
      if (process.isDead || this.state === 'stopping') return
      world.onExit(this, `did not start: ${describe(error)}`)
      this.#die(process, 'exit')
      return
    }
    if (process.isDead) return
    if (this.state === 'starting') this.state = 'up'
    world.note(`n${this.id}`, 'up')
    if (!this.isStandIn) world.journals.started(this)
    const error = await broker.failed
    if (process.isDead) return
    broker.abandon()
    world.onExit(this, `failed: ${describe(error)}`)
    this.#die(process, 'exit')
  }

  async #startBroker(ports: BrokerPorts, joinId?: string): Promise<Broker> {
    const { config, clusterIdChoice } = this
    const membership = clusterIdChoice && new ClusterMembership(config, clusterIdChoice, ports.disk, ports.logger)
    const broker = createBroker(config, { ...ports, disk: membership?.disk ?? ports.disk })
    this.broker = broker
    if (membership === null) return broker.start().then(() => broker)
    membership.format(joinId)
    this.#readDirectoryIds()
    const started = broker.start().then(() => membership.started())
    const other = await Promise.race([started, membership.watch(() => broker, ports.clock)])
    membership.close()
    if (other === undefined) return broker
    if ('problem' in other) throw new Error(other.problem)
    await broker.stop()
    return this.#startBroker(ports, other.joinId)
  }

  /** SIGTERM. Resolves when the process has ended. */
  async stop(): Promise<void> {
    const { process } = this
    if (process === null || this.broker === null || this.state === 'stopping') return
    this.state = 'stopping'
    this.#world.note(`n${this.id}`, 'SIGTERM')
    await this.broker.stop()
    if (!process.isDead) this.#die(process, 'exit')
  }

  /** SIGKILL, now or just before a later effect. */
  kill(effects = 0): void {
    const { process } = this
    if (process === null) return
    if (effects > 0) process.dieAtEffect = process.effects + effects
    else this.#die(process, 'SIGKILL')
  }

  /** SIGSTOP, then SIGCONT after `ms`. */
  pause(ms: Millis): void {
    const { process } = this
    if (process === null) return
    this.#world.note(`n${this.id}`, `SIGSTOP for ${Math.round(ms)} ms`)
    const { now } = this.#world.scheduler
    process.block(now, now + ms)
  }

  #die(process: SimProcess, how: string): void {
    if (process.isDead) return
    process.isDead = true
    this.process = null
    this.broker = null
    this.state = 'off'
    this.#world.note(`n${this.id}`, `process ended: ${how}`)
    if (how === AT_EFFECT) this.#world.coverage.count('killed at an effect')
    this.disk.machine = null
    const isSameDisk = this.#pageCache.disk === this.disk
    this.disk = this.disk.killed()
    if (isSameDisk) this.#pageCache.disk = this.disk
    this.#world.network.processDied(process)
    this.#world.onProcessGone(this)
  }

  /** A power failure. Data that was not synced is lost completely or partly. */
  powerOff(): void {
    const { process } = this
    this.isPowered = false
    this.#world.network.machineDied(this.hostName)
    if (process !== null) {
      process.isDead = true
      this.process = null
      this.broker = null
    }
    this.state = 'off'
    this.disk.machine = null
    this.disk = this.disk.crashed(this.#random.below(2 ** 31))
    this.#world.coverage.count('file lost its unsynced data', this.disk.crash.lost)
    this.#world.coverage.count('torn write', this.disk.crash.torn)
    this.#world.coverage.count('sectors stored out of order', this.disk.crash.reordered)
    this.#world.note(`n${this.id}`, 'power failure')
    this.#world.onDiskFault(this, 'power')
    this.#world.onProcessGone(this)
  }

  /** Other programs push the files of this node out of the page cache. */
  dropCache(): void {
    this.#world.note(`n${this.id}`, 'the page cache is dropped')
    this.#cache.evict(this.#tellsCached ? 0 : RECENT_MS)
    if (this.#cache.evictions % 2 === 0 && this.#world.plan.isFlushed && this.state === 'up') this.#failWriteBacks()
  }

  /** The process has just lost its descriptors (see MachineFile), so it is never told of these failures. */
  #failWriteBacks(): void {
    for (const [path] of listFiles(this.disk)) {
      if (path.endsWith(logSuffix) && !path.includes(setAsideName) && this.disk.failWriteBack(path))
        this.#world.coverage.count('write-back failed without a descriptor')
    }
  }

  powerOn(): void {
    this.isPowered = true
  }

  /** Destroys the disk of a stopped node, and gives it another one. */
  replaceDisk(disk: SimDisk): void {
    this.#changeDisk(disk, 'disk')
  }

  /** Leaves a stopped node with an empty disk, and returns the previous one. */
  unmountDisk(): SimDisk {
    const { disk } = this
    this.#changeDisk(new SimDisk(), 'unmount')
    return disk
  }

  #changeDisk(disk: SimDisk, fault: 'disk' | 'unmount'): void {
    this.#world.note(`n${this.id}`, `the disk is ${fault === 'disk' ? 'replaced' : 'unmounted'}`)
    this.disk = disk
    this.#world.onDiskFault(this, fault)
    this.#readDirectoryIds()
  }

  #attach(process: SimProcess): void {
    const world = this.#world
    const { scheduler } = world
    const random = this.#random
    const deviceMs = () => this.mood.syncMs[0] + random.next() * this.mood.syncMs[1]
    this.disk.keepsTrace = false
    this.disk.machine = {
      beforeIo: (what, bytes) => {
        process.effect()
        this.#maybeFail(what, bytes)
      },
      beforeRead: (path, bytes) => {
        world.journals.read(this, path, bytes)
        this.#maybeFail(`read ${path}`, 0)
      },
      waitForDevice: what =>
        new Promise((resolve, reject) => {
          const delayMs = what.endsWith('.log') && !what.includes(metadataTopic) ? this.mood.segmentDelayMs : 0
          scheduler.after(deviceMs() + delayMs, process, 'sync', () => {
            try {
              this.#maybeFail(what, 0)
              resolve()
            } catch (error) {
              reject(error as Error)
            }
          })
        }),
      blockOnDevice: () => {
        process.block(scheduler.now, Math.max(process.busyUntil, scheduler.now) + deviceMs())
      },
      changed: (change: DiskChange) => {
        scheduler.mix(change.path.length)
        if (change.kind === 'write') scheduler.mix(change.bytes.length)
        world.onDiskChange(this, change)
      },
      wallTime: () => Math.floor(this.clock.wallZero + scheduler.now * this.clock.rate),
      usedShare: path =>
        this.isCramped || this.mood.hasLittleSpace ? 0.999 : path === this.crowdedDirectory ? 0.95 : 0.5,
    }
  }

  /** `bytes`: the size of a write, which may be partly done when it fails. */
  #maybeFail(what: string, bytes: number): void {
    try {
      this.#injectError(what, bytes)
    } catch (error) {
      this.#world.damage.ioFailed(this.id, what)
      throw error
    }
  }

  #injectError(what: string, bytes: number): void {
    const { mood } = this
    if (this.failedDirectories.size > 0 && this.failedDirectories.has(directoryIn(what))) {
      this.#world.coverage.count('I/O in a failed directory')
      this.callOperator()
      throw Object.assign(new Error(`EIO: i/o error, ${what}`), { code: 'EIO', done: this.#random.below(bytes + 1) })
    }
    if (bytes > 0 && what.endsWith('.log') && this.#deviceOf(what).failsNextAppend) {
      this.#deviceOf(what).failsNextAppend = false
      this.hadDiskFault = true
      this.callOperator()
      this.#world.coverage.count('append failed after a stall')
      throw Object.assign(new Error(`EIO: i/o error, ${what}`), { code: 'EIO', done: this.#random.below(bytes + 1) })
    }
    const { failingSync } = mood
    if (failingSync?.process === this.process && what.startsWith('sync') && what.endsWith(failingSync.pathEnd)) {
      mood.failingSync = null
      this.hadDiskFault = true
      this.callOperator()
      this.#world.note(`n${this.id}`, `fails: ${what}`)
      failingSync.onFailed()
      throw Object.assign(new Error(`EIO: i/o error, ${what}`), { code: 'EIO' })
    }
    const isGrowing = what.startsWith('write') || what.startsWith('create') || what.startsWith('makeDirectory')
    if (mood.isFull && isGrowing) {
      this.hadDiskFault = true
      this.callOperator()
      this.#world.coverage.count('disk full')
      const done = this.#random.below(bytes + 1)
      if (done > 0) this.#world.coverage.count('partial write')
      throw Object.assign(new Error(`ENOSPC: no space left on device, ${what}`), { code: 'ENOSPC', done })
    }
    if (mood.errorOneIn !== Infinity && this.#random.below(mood.errorOneIn) === 0) {
      this.hadDiskFault = true
      this.callOperator()
      this.#world.coverage.count(what.startsWith('read') ? 'disk read error' : 'disk error')
      throw Object.assign(new Error(`EIO: i/o error, ${what}`), { code: 'EIO', done: this.#random.below(bytes + 1) })
    }
  }

  /** A failed directory works again only after a restart, so schedule one. */
  callOperator(): void {
    const { plan, scheduler } = this.#world
    if (this.#hasOperator || plan.directories.length === 1) return
    this.#hasOperator = true
    const { process } = this
    const random = this.#operatorRandom
    scheduler.after(random.pick([200, 3000, 10_000]) * random.next(), null, 'operator', () => {
      if (process === null || this.process !== process) return
      this.#world.note(`n${this.id}`, 'restarting because of a failed directory')
      if (random.below(2) === 0) this.kill()
      else void this.stop()
      // Kill a node that does not stop.
      scheduler.after(15_000, null, 'operator', () => {
        if (this.process === process) this.kill()
      })
    })
  }

  /** Each replacement of the disk changes the id, except the one at the end of a process. */
  #pageCacheId(): string {
    if (this.#pageCache.disk !== this.disk) this.#pageCache = { disk: this.disk, id: this.#pageCache.id + 1 }
    return `${this.hostName}-${this.#pageCache.id}`
  }

  #diskOf(process: SimProcess): Disk {
    if (this.#world.plan.io === null) return this.disk
    const machine = { disk: this.disk, process, cache: this.#cache, tellsCached: this.#tellsCached }
    const checker = new IoChecker(this.#world, this)
    return new MachineDisk({ ...machine, checker, deviceOf: path => this.#deviceOf(path) })
  }

  #deviceOf(what: string): Device {
    return this.devices.get(directoryIn(what)) ?? this.devices.get(this.config.node.metadataLogDir)!
  }

  #ports(process: SimProcess): BrokerPorts {
    const world = this.#world
    const clock = new SimClock(world.scheduler, process, this.clock)
    const network = world.network.port(this.hostName, process)
    return {
      // SASL requires an HTTP client, but only OAuth calls it, so a stub is enough.
      web: { request: () => Promise.reject(new Error('the simulator has no web')), pause: async () => {} },
      clock,
      random: simRandom(this.#random.below(2 ** 31)),
      network: world.plan.io === null ? network : withLookups(world, process, clock, network),
      disk: this.#diskOf(process),
      pageCacheId: () => this.#pageCacheId(),
      resumeStepBytes: 100,
      ...(world.plan.journalPartBytes !== undefined && { journalPartBytes: world.plan.journalPartBytes }),
      ...(world.plan.hasValidationPool && { validationPool: new SimValidationPool(world, process, this.incarnation) }),
      openObjectStore: async () =>
        new SimStore({ bucket: world.bucket!, process, mood: this.storeMood, closing: new AbortController() }, PREFIX),
      logger: simLogger(world, this, process),
      loggers: { levels: () => new Map([['root', 'INFO']]), setLevel: () => {} },
      hostname: this.hostName,
      flightBytesMax: 64 * 1048576,
      requestBytesMax: 256 * 1048576,
      groupBytesMax: 64 * 1048576,
      producersMax: 65_536,
    }
  }
}

/** Adds log lines to the trace, which must be equal in two runs of one seed. */
function simLogger(world: World, node: SimNode, process: SimProcess): Logger {
  const at = (level: LogLevel) => (fields: object, message: string) => {
    if (process.isDead) return
    world.scheduler.note(process.name, `${level}: ${message} ${fieldsText(fields)}`)
    // Background tasks survive their errors, even a broken invariant.
    if ('err' in fields && fields.err instanceof AssertionError) world.fail(fields.err)
    if (ALARMS.includes(message) && !node.isStandIn) world.damage.alarmed(node, fields)
    if (message === 'repaired a replica') world.coverage.count('damage: repaired by a node')
    if (message === 'repaired a replica') world.damage.guesses.repaired(node)
    if (level === 'error' || level === 'fatal') world.onErrorLine(process.name, message, fields)
  }
  const ignore = (): void => {}
  const logger: Logger = {
    trace: ignore,
    debug: world.logsDebug ? at('debug') : ignore,
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    fatal: at('fatal'),
    child: () => logger,
  }
  return logger
}

function fieldsText(fields: object): string {
  return Object.entries(fields)
    .map(([name, value]) => `${name}=${value instanceof Error ? describe(value) : JSON.stringify(value)}`)
    .join(' ')
}

export function describe(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  if (error instanceof ProcessGone) return 'process gone'
  return error.cause === undefined ? error.message : `${error.message} (${describe(error.cause)})`
}
