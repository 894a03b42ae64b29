import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { metaPropertiesName } from '#storage/meta-properties.js'
import { ConfigError, OperationError, toStartError } from '../base/errors.js'
import type { BrokerPorts } from '../broker/ports.js'
import { type BrokerConfig, directoriesOf } from '../config/broker-config.js'
import { clusterProfile } from '../config/profiles.js'
import { format, type InitialQuorum } from '../metadata/format/bootstrap.js'
import { buildFormatOptions } from '../metadata/format/node-format.js'
import { whileAlive } from '../runtime/node/real-next-tick.js'
import { makeTemporaryDirectory, type TemporaryDirectory } from '../runtime/node/temporary-directory.js'
import type { RegistryAccess } from '../serde/registry/registry-calls.js'
import { withCheck } from './check/check-target.js'
import { type ClusterFile, REPLICAS_MAX, readClusterFile, writeClusterFile } from './cluster-file.js'
import { httpProfile } from './control-options.js'
import { Controls } from './controls/controls.js'
import type { NodeSet } from './controls/lifecycle/node-set.js'
import { portsForData, unsyncedDisk } from './controls/lifecycle/unsynced-disk.js'
import { applySeed, EMBEDDED_TIMEOUTS, expectRegistry } from './controls/seed/apply-seed.js'
import type { Seed } from './controls/seed/seed.js'
import { EmbeddedNode, HOST } from './embedded-node.js'
import { EmbeddedSecurity, securityFor } from './embedded-security.js'
import { EmbeddedStore } from './embedded-store.js'
import { HeldListeners } from './held-listeners.js'
import { loadConfig } from './load-config.js'
import { toLogger } from './logger.js'
import { embeddedPorts } from './node-ports.js'
import type { BrokerOptions } from './option-texts.js'
import type { ClientCertificate } from './security-options.js'
import type { AddNodeOptions, ClusterNode, EmbeddedCluster, StartClusterOptions } from './start-cluster.js'
import { isInTestRunner } from './test-runner.js'
import { warn, warnOfUnknownArguments } from './warnings.js'

const NODE_ARGUMENTS: Readonly<Record<keyof AddNodeOptions, true>> = { roles: true, options: true }
const STATIC: InitialQuorum = { kind: 'static' }

/** The nodes of a cluster in this process: it formats, starts, adds and closes them. */
export class Cluster {
  readonly clusterId: string
  readonly nodes: EmbeddedNode[] = []
  readonly #options: StartClusterOptions
  readonly #security: EmbeddedSecurity
  readonly #temporary: TemporaryDirectory | null
  readonly #store: EmbeddedStore
  readonly #directory: string
  /** The cluster.json that an earlier run left in the data directory; null for a new cluster. */
  readonly #kept: ClusterFile | null
  readonly #hasStaticVoters: boolean
  readonly #ports: Omit<BrokerPorts, 'logger'>
  readonly #network: HeldListeners
  readonly #failure = Promise.withResolvers<Error>()
  readonly failed = this.#failure.promise
  readonly #seed: Seed
  readonly #controls: Controls
  readonly #seeded = Promise.withResolvers<void>()
  #replicasMax = 1
  #closing: Promise<void> | null = null

  constructor(options: StartClusterOptions, seed: Seed) {
    this.#options = options
    this.#security = new EmbeddedSecurity(
      securityFor(seed, options, options.options, seed.acls.length > 0 ? options.nodeOptions?.(1) : undefined),
    )
    const keepsAlive = options.keepAlive ?? !isInTestRunner()
    const ports = embeddedPorts(keepsAlive)
    this.#seed = seed
    const schemas = { registry: this.#registry, usesSubjects: seed.schemas !== null }
    this.#store = new EmbeddedStore(options)
    const temporaryStore = this.#store.temporaryPath
    this.#controls = new Controls(this.#nodeSet, ports, {
      clock: options.clock,
      transientErrors: options.transientErrors,
      keepsAlive,
      schemas,
      temporaryStore,
      warn,
    })
    const { disk, random } = ports
    const { dataDirectory } = options
    if (dataDirectory === '') throw new Error('dataDirectory: allowed is the path of a directory')
    this.#kept = dataDirectory === undefined ? null : readClusterFile(disk, dataDirectory)
    this.#temporary = dataDirectory === undefined ? makeTemporaryDirectory() : null
    this.#directory = dataDirectory ?? this.#temporary!.path
    this.#hasStaticVoters = options.hasStaticVoters ?? this.#kept?.hasStaticVoters ?? false
    this.clusterId = this.#kept?.clusterId ?? random.uuid()
    this.#network = new HeldListeners(ports.network)
    this.#ports = { ...ports, network: this.#network }
  }

  readonly #nodeSet: NodeSet = {
    running: () => this.nodes.flatMap(node => node.running ?? []),
    node: nodeId => {
      const found = this.nodes.find(node => node.nodeId === nodeId)
      if (found === undefined)
        throw new TypeError(`node: expected one of ${this.nodes.map(node => node.nodeId).join(', ')}`)
      return { stop: () => found.stop(), kill: () => killAndWait(found), start: () => found.start() }
    },
    directories: () => this.nodes.flatMap(node => node.logDirectories),
    kill: async () => {
      await Promise.all(this.nodes.map(killAndWait))
    },
    save: () => {
      const saved = [...this.nodes]
      return async () => {
        const removed = this.nodes.splice(0, this.nodes.length, ...saved).filter(node => !saved.includes(node))
        this.#saveClusterFile()
        await Promise.all([...removed.map(node => node.closeServers()), ...saved.map(node => node.start())])
      }
    },
  }

  /** Returns the schema registry of one node, preferably of a node that serves clients. */
  readonly #registry = (): RegistryAccess | null => {
    const nodes = this.nodes.filter(node => node.registry !== null)
    return (nodes.find(node => node.running?.isServing) ?? nodes[0])?.registry ?? null
  }

  get registryUrl(): string | null {
    return this.nodes.find(node => node.registryUrl !== null)?.registryUrl ?? null
  }

  get consoleUrl(): string | null {
    return this.nodes.find(node => node.consoleUrl !== null)?.consoleUrl ?? null
  }

  get httpUrl(): string | null {
    return this.nodes[0]!.httpUrl
  }

  get brokers(): string[] {
    return this.nodes.map(node => node.bootstrapServers).filter(address => address !== '')
  }

  get bootstrapServers(): string {
    return this.brokers.join(',')
  }

  get bootstrapControllers(): string {
    return this.nodes.flatMap(node => node.bootstrapControllers || []).join(',')
  }

  get ca(): string {
    return this.#security.ca
  }

  clientCertificate(user: string): ClientCertificate {
    return this.#security.clientCertificate(user)
  }

  get activeControllerId(): number {
    return Math.max(-1, ...this.nodes.map(node => node.activeControllerId))
  }

  async start(): Promise<EmbeddedCluster> {
    const { brokers } = this.#options
    if (brokers !== undefined && (!Number.isInteger(brokers) || brokers < 1)) {
      throw new RangeError(`brokers: ${brokers} is not a number of nodes`)
    }
    await this.#security.prepare()
    if (this.#kept === null) await this.#create(brokers ?? 3)
    else await this.#reopen(this.#kept)
    await this.#security.store(this.#nodeSet.running())
    for (const difference of await applySeed(this.#seed, this.#nodeSet.running, this.#registry, EMBEDDED_TIMEOUTS))
      warn(difference)
    this.#controls.lifecycle.saveInitial()
    this.#seeded.resolve()
    return withCheck(Object.assign(this, this.#controls.forClusters), this.#controls)
  }

  async #create(count: number): Promise<void> {
    this.#expectNew()
    this.#replicasMax = Math.min(REPLICAS_MAX, count)
    for (let nodeId = 1; nodeId <= count; nodeId++) {
      this.nodes.push(
        new EmbeddedNode(nodeId, 'broker,controller', await this.#network.hold(), this.#ports.random.uuid()),
      )
    }
    const voters = this.nodes.map(node => `${node.nodeId}@${node.bootstrapControllers}:${node.directoryId}`).join(',')
    const quorum: InitialQuorum = this.#hasStaticVoters ? STATIC : { kind: 'initialControllers', voters }
    const { restore, options = {}, logger } = this.#options
    const nodes = this.nodes.map(node => ({ config: this.#prepare(node, options), quorum }))
    const restoring = restore === undefined ? null : await import('./embedded-restore.js')
    const disk = this.#temporary === null ? this.#ports.disk : unsyncedDisk(this.#ports.disk)
    await restoring?.restoreEmbedded(restore!, { nodes, disk, logger: toLogger(logger), clusterId: this.clusterId })
    for (const [at, node] of this.nodes.entries()) this.#format(node, nodes[at]!.config, quorum, node.directoryId)
    this.#saveClusterFile()
    await Promise.all(this.nodes.map(node => node.start()))
    await restoring?.untilInSync(this.#nodeSet.running)
  }

  async #reopen({ nodes, hasStaticVoters, replicasMax }: ClusterFile): Promise<void> {
    const { brokers, restore } = this.#options
    if (restore !== undefined) {
      throw new Error(`dataDirectory: ${this.#directory} contains a cluster, and a restore never overwrites data`)
    }
    if (brokers !== undefined && brokers !== nodes.length) {
      throw new Error(`dataDirectory: ${this.#directory} contains ${nodes.length} nodes, but brokers is ${brokers}`)
    }
    if (hasStaticVoters !== this.#hasStaticVoters) {
      throw new Error(`dataDirectory: ${this.#directory} contains a cluster with hasStaticVoters: ${hasStaticVoters}`)
    }
    this.#replicasMax = replicasMax
    for (const { nodeId, roles, controllerPort } of nodes) {
      if (controllerPort !== 0) await this.#holdAgain(nodeId, controllerPort)
      this.nodes.push(new EmbeddedNode(nodeId, roles, controllerPort, this.#ports.random.uuid()))
    }
    for (const node of this.nodes) this.#prepareToJoin(node, this.#options.options ?? {})
    await Promise.all(this.nodes.map(node => node.start()))
  }

  async #holdAgain(nodeId: number, port: number): Promise<void> {
    try {
      await this.#network.hold(port)
    } catch (error) {
      const text = `the controller of node ${nodeId} needs its previous port, which is in use`
      throw new Error(`dataDirectory: ${this.#directory}: ${text}: ${(error as Error).message}`, { cause: error })
    }
  }

  addNode(options?: AddNodeOptions): Promise<ClusterNode> {
    warnOfUnknownArguments('addNode', options ?? {}, NODE_ARGUMENTS)
    return whileAlive(() => this.#add(options))
  }

  async #add({ roles = 'broker', options = {} }: AddNodeOptions = {}): Promise<ClusterNode> {
    while (this.#controls.lifecycle.busy !== null) await this.#controls.lifecycle.busy
    this.#expectOpen()
    if (roles !== 'broker' && this.#hasStaticVoters)
      throw new OperationError('cannot add a controller to a cluster with static voters')
    const controllerPort = roles === 'broker' ? 0 : await this.#network.hold()
    // Choose the id after the last `await`, because a concurrent call may have added a node.
    const nodeId = Math.max(0, ...this.nodes.map(node => node.nodeId)) + 1
    const node = new EmbeddedNode(nodeId, roles, controllerPort, this.#ports.random.uuid())
    this.nodes.push(node)
    try {
      this.#prepareToJoin(node, { ...this.#options.options, ...options })
      this.#saveClusterFile()
      await node.start()
      return node
    } catch (error) {
      await this.#removeFailedNode(node)
      throw toStartError(error)
    }
  }

  /** Removes a node that could not start, and its data. */
  async #removeFailedNode(node: EmbeddedNode): Promise<void> {
    node.retire()
    await node.stop()
    await node.closeServers()
    await this.#network.release(node.controllerPort)
    // A concurrent reset may already have removed the node and its data.
    if (!this.nodes.includes(node)) return
    this.nodes.splice(this.nodes.indexOf(node), 1)
    rmSync(this.#directoryOf(node), { recursive: true, force: true })
    this.#saveClusterFile()
  }

  #directoryOf({ nodeId }: EmbeddedNode): string {
    return join(this.#directory, `node-${nodeId}`)
  }

  /** The initial quorum for formatting a node that joins an existing cluster. */
  #quorumOfJoining({ roles }: EmbeddedNode): InitialQuorum {
    return roles === 'broker' || this.#hasStaticVoters ? STATIC : { kind: 'noInitialControllers' }
  }

  /** Writes cluster.json, which is needed to open the directory again. */
  #saveClusterFile(): void {
    if (this.#temporary !== null) return
    const nodes = this.nodes.map(({ nodeId, roles, controllerPort }) => ({ nodeId, roles, controllerPort }))
    const file = {
      clusterId: this.clusterId,
      hasStaticVoters: this.#hasStaticVoters,
      replicasMax: this.#replicasMax,
      nodes,
    }
    writeClusterFile(this.#ports.disk, this.#directory, file)
  }

  /** Throws if the cluster is closed. A node that started after `close` would never be stopped. */
  #expectOpen(): void {
    if (this.#closing !== null) throw new OperationError('the cluster is closed')
  }

  #expectMember(node: EmbeddedNode): void {
    this.#expectOpen()
    if (!this.nodes.includes(node)) throw new OperationError(`node ${node.nodeId} was removed by a reset or restore`)
  }

  /** Throws if the directory contains data but no cluster.json, for example after a start that was interrupted. */
  #expectNew(): void {
    const first = join(this.#directory, 'node-1')
    if (!this.#ports.disk.exists(join(first, metaPropertiesName))) return
    throw new Error(
      `dataDirectory: ${first} contains data, but there is no cluster.json next to it; use another directory`,
    )
  }

  close(): Promise<void> {
    this.#closing ??= whileAlive(() => this.#close())
    return this.#closing
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(): Promise<void> {
    await this.#controls.close()
    // Controlled shutdown of all brokers needs the active controller, so stop the controllers afterwards.
    const left = await Promise.allSettled(this.nodes.map(node => node.leave()))
    // An error of one node must not keep the others from stopping.
    const stopped = await Promise.allSettled(this.nodes.map(node => node.stop()))
    await Promise.all(this.nodes.map(node => node.closeServers()))
    await this.#network.release()
    await this.#temporary?.remove()
    await this.#store.close()
    for (const outcome of [...left, ...stopped]) if (outcome.status === 'rejected') throw outcome.reason
  }

  #prepareToJoin(node: EmbeddedNode, options: BrokerOptions): void {
    this.#format(node, this.#prepare(node, options), this.#quorumOfJoining(node), node.directoryId)
  }

  /** Formats those directories of a node that are not formatted yet. */
  #format(node: EmbeddedNode, config: BrokerConfig, quorum: InitialQuorum, directoryId: string): void {
    const { disk, clock, random } = this.#portsOf(node, config)
    const directory = this.#directoryOf(node)
    // Create the folder here, so that it inherits the access that the user has given to the cluster's directory.
    if (config.node.logDirs.includes(directory) && disk.exists(this.#directory)) disk.makeDirectory(directory)

    const options = buildFormatOptions(config, { clusterId: this.clusterId, quorum, ignoreFormatted: true })
    let left = options.directories.filter(path => !disk.exists(join(path, metaPropertiesName))).length
    // Give `directoryId` to the last directory that is formatted, which is the metadata directory.
    const uuid = (): string => (--left === 0 ? directoryId : random.uuid())
    format(options, { disk, wallTime: () => clock.wallTime(), uuid })
  }

  #portsOf(node: EmbeddedNode, config: BrokerConfig): BrokerPorts {
    const ports = portsForData(this.#ports, config, this.#temporary === null ? undefined : this.#directoryOf(node))
    return { ...ports, logger: toLogger(this.#options.logger).child({ node: node.nodeId }) }
  }

  /** Prepares a node for `start`, and returns its options. */
  #prepare(node: EmbeddedNode, options: BrokerOptions): BrokerConfig {
    const directory = this.#directoryOf(node)
    const controllers = this.nodes.filter(other => other.bootstrapControllers !== '')
    const quorum = this.#hasStaticVoters
      ? { 'controller.quorum.voters': controllers.map(one => `${one.nodeId}@${one.bootstrapControllers}`).join() }
      : { 'controller.quorum.bootstrap.servers': this.bootstrapControllers }
    const own = { ...options, ...this.#options.nodeOptions?.(node.nodeId) }
    const configOf = (brokerPort: number): BrokerConfig => {
      this.#expectMember(node)
      const profile = {
        ...httpProfile(this.#options, this.#seed.schemas !== null, node.nodeId),
        ...clusterProfile(this.#replicasMax),
        ...this.#store.profile,
        ...placeOf(node, this.#security.brokerListeners(HOST, brokerPort)),
        ...quorum,
        'log.dirs': directory,
      }
      const config = loadConfig({ properties: this.#security.optionsWith(own, node.roles !== 'controller'), profile })
      const { nodeId } = config.node
      if (nodeId !== node.nodeId) {
        throw new ConfigError(
          `options: node.id=${nodeId}: allowed is ${node.nodeId}, the id of this node in the cluster`,
        )
      }
      return config
    }
    const config = configOf(0)
    if (node.nodeId === 1) expectRegistry(this.#seed, config)
    const controls = this.#controls
    controls.lifecycle.protectKeptData(directoriesOf(config.node))
    const ports = this.#portsOf(node, config)
    const replaceDisk = (): void => {
      this.#expectMember(node)
      rmSync(directory, { recursive: true, force: true })
      this.#format(node, config, this.#quorumOfJoining(node), this.#ports.random.uuid())
    }
    const seeded = this.#seeded.promise
    node.prepare(directory, { configOf, ports, controls, seeded, fail: this.#failure.resolve, replaceDisk })
    return config
  }
}

/** Kills a node, and resolves when it no longer changes its files. */
function killAndWait(node: EmbeddedNode): Promise<void> {
  node.kill()
  return node.stop()
}

function placeOf({ nodeId, roles, controllerPort }: EmbeddedNode, brokerListeners: string): Record<string, string> {
  const listeners: string[] = []
  if (roles !== 'controller') listeners.push(brokerListeners)
  if (roles !== 'broker') listeners.push(`CONTROLLER://${HOST}:${controllerPort}`)
  return { 'process.roles': roles, 'node.id': String(nodeId), listeners: listeners.join(',') }
}
