/** Prepares the processes of `ottla cluster --nodes`. */

import { basename, join, resolve } from 'node:path'
import type { Disk, Lock } from '#storage/disk.js'
import { makeDurableDirectory } from '#storage/durable-directory.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { renderProperties } from '../../config/properties.js'
import { usage } from '../../kafka-client/failure.js'
import { availableMemory, HEAP_SHARE, heapLimit } from '../../runtime/node/memory.js'
import { createNodeRandom } from '../../runtime/node/random.js'
import { writeDurableFile } from '../durable-file.js'
import { expectNoDoubt } from '../node/doubtful-configs.js'
import { clusterIdOfVoters, formatNewNode } from '../node/first-format.js'
import {
  describeKeptConfigs,
  inheritedValues,
  NOTHING_KEPT,
  updateKeptConfigs,
  valuesOf,
  writeKeptConfigs,
} from '../node/kept-configs.js'
import { buildConfig } from '../node/load-config.js'
import { checkedStart, folderOf, readClusterConfigs, readNodesFile, writeNodesFile } from './cluster-directory.js'
import {
  type ClusterShape,
  type NodesFlags,
  type NodesLayout,
  nodeOptionsOf,
  parseLayout,
  portsOfLayout,
  serviceArguments,
} from './cluster-layout.js'
import { checkPortPlan, type PlannedPort } from './cluster-ports.js'

export interface NodeProcess {
  readonly name: string
  /** The arguments of `ottla start`. */
  readonly args: readonly string[]
  /** Additional environment variables for the process. */
  readonly env: Readonly<Record<string, string>>
}

export interface PreparedNodes {
  readonly nodes: readonly NodeProcess[]
  readonly ports: readonly PlannedPort[]
  readonly summary: string
  /** Keeps a second command from changing the directory while the nodes run. */
  readonly lock: Lock
}

const MIB = 1024 * 1024
const NODE_MIB_MIN = 128
const HEADER = ' `ottla cluster --nodes` replaces this file at every start. Change configs with --override and --unset.'

/** Checks the flags and the directory, formats new nodes and writes all properties files. */
export function prepareNodes(flags: NodesFlags): PreparedNodes {
  const layout = parseLayout(flags)
  const env = memoryVariables(layout.nodes, availableMemory(), process.env.NODE_OPTIONS)
  const directory = clusterDirectoryOf(flags)
  const disk = nodeDisk()
  if (!disk.exists(directory)) makeDurableDirectory(disk, directory)
  const lock = disk.lock(join(directory, '.lock'))
  if (lock === null) throw new Error(`another process is using ${directory}. Stop it, or change --data`)
  try {
    const { nodes: written, ports, notes } = writeNodes(disk, directory, layout, flags)
    const { http } = layout
    const nodes = written.map(({ folder }, index) => ({
      name: basename(folder),
      args: [
        `${folder}.properties`,
        ...(http === null ? [] : ['--http', `${http.prefix}${http.port + index}`]),
        ...serviceArguments(flags, index),
      ],
      env,
    }))
    const { config } = written[0]!
    const voters = config.node.quorumVoters.filter(({ nodeId }) => layout.shape.machine > 0 || nodeId <= layout.nodes)
    const summary =
      `data in ${directory}; voters ${voters.map(({ nodeId }) => nodeId).join(', ')}; ` +
      `replication factor ${config.get('default.replication.factor')}; ${env.OTTLA_MEMORY_MIB} MiB for each node`
    return { nodes, ports, summary: [summary, ...notes].join('; '), lock }
  } catch (error) {
    lock.release()
    throw error
  }
}

export function clusterDirectoryOf({ data, machines }: NodesFlags): string {
  if (data === '' || resolve(data ?? '').includes(',')) {
    throw usage('--data: allowed is one directory, without a comma in its path')
  }
  // Require --data, because the default depends on the working directory. A restart from another directory would not
  // find its data, and would rejoin the cluster as a voter with an empty log.
  if (machines !== undefined && data === undefined) throw usage('--machines needs --data')
  return resolve(data ?? 'ottla-cluster')
}

/** Returns environment variables that divide the memory among the nodes, so that none assumes it has all of it. */
export function memoryVariables(nodes: number, memoryBytes: number, nodeOptions = ''): Record<string, string> {
  const totalMib = Math.floor(memoryBytes / MIB)
  const shareMib = Math.floor(totalMib / nodes)
  if (shareMib < NODE_MIB_MIN) {
    throw new Error(
      `--nodes ${nodes}: each node needs ${NODE_MIB_MIN} MiB of memory, but all have only ${totalMib} MiB`,
    )
  }
  const heapMib = Math.floor(Math.min(shareMib * HEAP_SHARE, heapLimit() / MIB))
  // Node.js uses the last of repeated flags, so the user's own flag wins.
  return { OTTLA_MEMORY_MIB: String(shareMib), NODE_OPTIONS: `--max-old-space-size=${heapMib} ${nodeOptions}`.trim() }
}

/** The folder and the options of each node on this machine. */
export function configuredNodes(directory: string, layout: NodesLayout, override: NodesFlags['override']) {
  return Array.from({ length: layout.nodes }, (_, index) => {
    const folder = folderOf(directory, layout.shape, index)
    const options = { ...nodeOptionsOf(layout, index), 'log.dirs': folder, ...override }
    const properties = new Map(Object.entries(options))
    const loaded = buildConfig([{ properties, originOf: name => (name in override ? '--override' : '--nodes') }], {})
    if (!loaded.ok) throw new Error(loaded.lines.join('; '))
    return { folder, properties, config: loaded.config }
  })
}

function writeNodes(disk: Disk, directory: string, layout: NodesLayout, flags: NodesFlags) {
  const { clusterId } = flags
  const fresh = { clusterId: clusterId ?? newClusterId(layout.shape), nodes: 0, ...layout.shape }
  const found = readNodesFile(disk, directory) ?? fresh
  if (clusterId !== undefined && clusterId !== found.clusterId) {
    throw new Error(`--cluster-id ${clusterId}: ${directory} belongs to the cluster ${found.clusterId}`)
  }
  const kept = checkedStart(disk, directory, found, layout)
  const ports = portsOfLayout({ ...layout, shape: kept }, flags)
  checkPortPlan(ports)
  const configs = updateKeptConfigs(flags.unsetAll ? NOTHING_KEPT : readClusterConfigs(disk, directory, found), flags)
  const nodes = configuredNodes(directory, { ...layout, shape: kept }, valuesOf(configs))
  expectNoDoubt(inheritedValues(configs, flags), {
    configs: new Map(Object.entries(flags.override)),
    hasPeers: kept.replicas > 1,
  })
  writeKeptConfigs(directory, configs, true)
  // Save the cluster id before formatting any node, and the node count only after formatting all of them. With this
  // order, the next start can finish the job after a crash at any point.
  if (kept.nodes === 0) writeNodesFile(disk, directory, kept)
  for (const { folder, properties, config } of nodes) {
    // Create the folder here, so that it inherits the access that an operator has given to the cluster's directory.
    if (config.node.logDirs.includes(folder)) disk.makeDirectory(folder)
    formatNewNode(config, kept.clusterId)
    writeDurableFile(`${folder}.properties`, renderProperties(properties, [HEADER]), 'data')
  }
  if (kept.nodes !== layout.nodes) writeNodesFile(disk, directory, { ...kept, nodes: layout.nodes })
  return { nodes, ports, notes: describeKeptConfigs(configs, flags) }
}

/** Creates a cluster id: random on one machine, else derived from the voters' hosts so that all machines agree. */
function newClusterId({ voterHosts }: ClusterShape): string {
  if (voterHosts.length === 0) return createNodeRandom().uuid()
  return clusterIdOfVoters(voterHosts.map((host, nodeId) => ({ nodeId, host, port: 0 })))
}
