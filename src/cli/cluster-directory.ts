/** The data directory of `ottla cluster --nodes`. All functions throw messages for the user. */
import { join } from 'node:path'
import type { Disk } from '#storage/disk.js'
import { parseFolderName } from '#storage/file-names.js'
import { expectOwner, metaPropertiesName, readMetaProperties } from '#storage/meta-properties.js'
import { decodeText } from '../config/text-file.js'
import { type Layout, NODES_MAX, nodeIdOf, type Shape, VOTERS } from './cluster-layout.js'

/** The content of nodes.json, which lies next to a folder and a properties file for each node. */
export interface NodesFile extends Shape {
  readonly clusterId: string
  /** This many nodes have a formatted folder, and may have data. */
  readonly nodes: number
}

const NAME = 'nodes.json'

export function folderOf(directory: string, shape: Shape, index: number): string {
  return join(directory, `node-${nodeIdOf(shape, index)}`)
}

/** Null for a new directory. */
export function readNodesFile(disk: Disk, directory: string): NodesFile | null {
  const path = join(directory, NAME)
  if (!disk.exists(path)) {
    const folders = disk
      .list(directory)
      .flatMap(({ name, isDirectory }) => (isDirectory ? [join(directory, name)] : []))
    const used = [directory, ...folders].find(folder => disk.exists(join(folder, metaPropertiesName)))
    if (used === undefined) return null
    throw new Error(`${used} has the data of a node, but ${path} is missing. Restore that file, or change --data`)
  }
  const file = parseNodesFile(decodeText(disk.readFile(path)))
  if (file !== null) return file
  throw new Error(`${path} is damaged. Restore it, or run: ottla cluster ${join(directory, 'node-*.properties')}`)
}

/** Null if the text is invalid. */
export function parseNodesFile(text: string): NodesFile | null {
  const isWithin = (value: number, min: number, max: number) => Number.isInteger(value) && value >= min && value <= max
  try {
    const { clusterId, nodes, machine, voterHosts, replicas } = JSON.parse(text) as NodesFile
    const isValid =
      isWithin(nodes, 0, NODES_MAX) &&
      isWithin(machine, 0, Infinity) &&
      isWithin(replicas, 1, VOTERS) &&
      Array.isArray(voterHosts) &&
      voterHosts.length === (machine === 0 ? 0 : VOTERS) &&
      [clusterId, ...voterHosts].every(value => typeof value === 'string')
    return isValid ? { clusterId, nodes, machine, voterHosts, replicas } : null
  } catch {
    return null
  }
}

export function writeNodesFile(disk: Disk, directory: string, file: NodesFile): void {
  disk.replaceFile(join(directory, NAME), Buffer.from(`${JSON.stringify(file, null, 2)}\n`))
}

/** Throws if a start with this layout would leave records behind, or could form a second quorum. */
export function expectSafeStart(disk: Disk, directory: string, kept: NodesFile, { nodes, shape }: Layout): void {
  if (placeOf(kept) !== placeOf(shape)) {
    throw new Error(
      `${directory} belongs to ${placeOf(kept)}, not to ${placeOf(shape)}. Other voters or node ids would lose its ` +
        'data. Add machines only at the end of --machines; for a new cluster, change --data',
    )
  }
  if (kept.machine === 0 && nodes < kept.replicas) {
    throw new Error(`--nodes ${nodes}: the voters and replicas in ${directory} need at least ${kept.replicas} nodes`)
  }
  for (let index = 0; index < Math.max(nodes, kept.nodes); index++) {
    const folder = folderOf(directory, kept, index)
    const owner = readMetaProperties(disk, folder)
    if (owner !== null) expectOwner(folder, owner, { clusterId: kept.clusterId, nodeId: nodeIdOf(kept, index) })
    else if (index < kept.nodes) {
      // Voters with empty logs can elect each other, and then replace the metadata of the cluster.
      throw new Error(
        `the data of ${folder} is missing. Mount or restore it. If it is lost and the other nodes have theirs, let ` +
          `the node copy their replicas: ottla format ${folder}.properties --cluster-id ${kept.clusterId}`,
      )
    }
    const replica = index < nodes ? undefined : disk.list(folder).find(({ name }) => isReplica(name))
    if (replica === undefined) continue
    throw new Error(
      `--nodes ${nodes} would leave out ${folder}, which has replicas such as ${replica.name}. Start with ` +
        `--nodes ${kept.nodes}, and reassign them first (docs/scaling.md)`,
    )
  }
}

function placeOf({ machine, voterHosts }: Shape): string {
  return machine === 0 ? 'a cluster on one machine' : `machine ${machine} of the cluster of ${voterHosts.join(',')}`
}

function isReplica(name: string): boolean {
  const folder = parseFolderName(name)
  return folder !== null && folder.topic !== '__cluster_metadata' && [null, 'future'].includes(folder.state)
}
