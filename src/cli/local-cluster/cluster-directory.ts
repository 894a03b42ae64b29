/** Manages the data directory of `ottla cluster --nodes`. Errors thrown here are worded for the user. */
import { join } from 'node:path'
import type { Disk } from '#storage/disk.js'
import { parseFolderName } from '#storage/file-names.js'
import { expectOwner, metaPropertiesName, readMetaProperties } from '#storage/meta-properties.js'
import { listContent } from '#storage/system-entries.js'
import { decodeProperties, parseProperties } from '../../config/properties.js'
import { decodeText } from '../../config/text-file.js'
import { compareSnapshots } from '../../metadata/snapshot-file.js'
import { type KeptConfigs, NOTHING_KEPT, readKeptConfigs, updateKeptConfigs } from '../node/kept-configs.js'
import { readStoredMetadata, type StoredMetadataLog } from '../recovery/stored-metadata.js'
import {
  type ClusterShape,
  controllersOf,
  NODES_MAX,
  type NodesLayout,
  nodeIdOf,
  nodeOptionsOf,
  RESERVED,
  VOTERS,
} from './cluster-layout.js'

/** The content of nodes.json, which describes the cluster in a data directory. */
export interface NodesFile extends ClusterShape {
  readonly clusterId: string
  /** The number of nodes whose folders are formatted, and may therefore have data. */
  readonly nodes: number
}

export const NODES_FILE = 'nodes.json'
/** Versions that keep no configs end the comment of their generated properties files with this sentence. */
const OLDER_HEADER = 'Change configs with --override.'

export function folderOf(directory: string, shape: ClusterShape, index: number): string {
  return join(directory, `node-${nodeIdOf(shape, index)}`)
}

/** Reads nodes.json. Returns null for a new data directory. */
export function readNodesFile(disk: Disk, directory: string): NodesFile | null {
  const path = join(directory, NODES_FILE)
  // This call is only a check: it throws if the directory holds an unfinished restore.
  readMetaProperties(disk, directory)
  if (!disk.exists(path)) {
    const folders = disk
      .list(directory)
      .flatMap(({ name, isDirectory }) => (isDirectory ? [join(directory, name)] : []))
    const used = [directory, ...folders].find(folder => disk.exists(join(folder, metaPropertiesName)))
    if (used === undefined) return null
    throw new Error(`${used} has the data of a node, but ${path} is missing. Restore that file, or change --data`)
  }
  const file = parseNodesFile(decodeText(disk.readFile(path), problem => new Error(`${path}: ${problem}`)))
  if (file !== null) return file
  throw new Error(`${path} is damaged. Restore it, or run: ottla cluster ${join(directory, 'node-*.properties')}`)
}

/** Parses nodes.json. Returns null if the text is invalid. */
export function parseNodesFile(text: string): NodesFile | null {
  const isWithin = (value: number, min: number, max: number) => Number.isInteger(value) && value >= min && value <= max
  try {
    const { clusterId, nodes, machine, voterHosts, replicas, controllers } = JSON.parse(text) as NodesFile
    const isValid =
      isWithin(nodes, 0, NODES_MAX) &&
      isWithin(machine, 0, Infinity) &&
      isWithin(replicas, 1, VOTERS) &&
      (controllers === undefined || isWithin(controllers, 1, VOTERS)) &&
      Array.isArray(voterHosts) &&
      voterHosts.length === (machine === 0 ? 0 : VOTERS) &&
      [clusterId, ...voterHosts].every(value => typeof value === 'string')
    return isValid ? { clusterId, nodes, machine, voterHosts, replicas, ...(controllers && { controllers }) } : null
  } catch {
    return null
  }
}

export function writeNodesFile(disk: Disk, directory: string, file: NodesFile): void {
  disk.replaceFile(join(directory, NODES_FILE), Buffer.from(`${JSON.stringify(file, null, 2)}\n`))
}

/**
 * Reads the overrides of earlier starts. Older versions left them only in the generated properties files. There, they
 * are the configs that differ from what this command generates. If such a version ran last, the kept configs are stale.
 */
export function readClusterConfigs(disk: Disk, directory: string, shape: ClusterShape): KeptConfigs {
  const kept = readKeptConfigs(directory)
  const path = `${folderOf(directory, shape, 0)}.properties`
  if (!disk.exists(path)) return kept ?? NOTHING_KEPT
  const text = decodeProperties(disk.readFile(path), problem => new Error(`${path}: ${problem}`))
  if (kept !== null && !text.includes(OLDER_HEADER)) return kept
  const file = parseProperties(text, path)
  if (!file.ok) throw new Error(`${path} is damaged. Restore it, or add --unset-all and give all configs again`)
  const host = /\/\/(.*):/.exec(file.properties.get('advertised.listeners') ?? '')?.[1] ?? ''
  const generated = nodeOptionsOf({ nodes: 1, host, port: 0, http: null, shape }, 0)
  const overrides = [...file.properties].filter(([name, value]) => !RESERVED.has(name) && value !== generated[name])
  return updateKeptConfigs(NOTHING_KEPT, { override: Object.fromEntries(overrides) })
}

/**
 * Checks the requested layout against the data directory. Throws if it omits nodes that the cluster still needs, or
 * could form a second quorum. Returns the content of nodes.json, minus the nodes removed by `ottla cluster remove`.
 */
export function checkedStart(disk: Disk, directory: string, kept: NodesFile, layout: NodesLayout): NodesFile {
  const { nodes, shape } = layout
  if (placeOf(kept) !== placeOf(shape)) {
    throw new Error(
      `${directory} belongs to ${placeOf(kept)}, not to ${placeOf(shape)}. Other voters or node ids would lose its ` +
        'data. Add machines only at the end of --machines; for a new cluster, change --data',
    )
  }
  for (let index = 0; index < nodes; index++) expectFolder(disk, directory, kept, index)
  if (nodes >= kept.nodes && (kept.machine > 0 || nodes >= kept.replicas)) return kept
  const stored = newestMetadata(disk, directory, kept, nodes)
  const leftOut = Array.from({ length: Math.max(kept.nodes, kept.replicas) - nodes }, (_, at) => nodes + at)
  const members = leftOut.filter(index => stored === null || isMember(stored, kept, nodeIdOf(kept, index)))
  const ids = members.map(index => nodeIdOf(kept, index))
  const remedy = `Start with --nodes ${kept.nodes}, and run: ottla cluster remove ${ids.join(' ')}`
  if (kept.machine === 0 && members.some(index => index < kept.replicas || index < controllersOf(kept))) {
    const needed = Math.min(Math.max(kept.replicas, controllersOf(kept)), members.at(-1)! + 1)
    throw new Error(
      `--nodes ${nodes}: the voters and replicas in ${directory} need at least ${needed} nodes. ${remedy}`,
    )
  }
  for (const index of members) {
    const folder = expectFolder(disk, directory, kept, index)
    const replica = listContent(disk, folder).find(({ name }) => isReplica(name))
    if (replica === undefined) continue
    throw new Error(`--nodes ${nodes} would leave out ${folder}, which has replicas such as ${replica.name}. ${remedy}`)
  }
  if (kept.machine > 0 || nodes >= kept.replicas) return kept
  return { ...kept, replicas: nodes, controllers: controllersOf(kept) }
}

/** Returns a node's folder. Throws if it belongs to another node, or if it has lost its data. */
function expectFolder(disk: Disk, directory: string, kept: NodesFile, index: number): string {
  const folder = folderOf(directory, kept, index)
  const owner = readMetaProperties(disk, folder)
  if (owner !== null) expectOwner(folder, owner, { clusterId: kept.clusterId, nodeId: nodeIdOf(kept, index) })
  else if (index < kept.nodes) {
    // This node was formatted before, so it has lost its data. Do not format it again: voters with empty logs could
    // elect one of themselves as leader and overwrite the cluster's metadata.
    throw new Error(
      `the data of ${folder} is missing. Mount or restore it. If it is lost and the other nodes have theirs, let ` +
        `the node copy their replicas: ottla format ${folder}.properties --cluster-id ${kept.clusterId}`,
    )
  }
  return folder
}

/** Reads the metadata logs of the possible voters, and returns the most advanced; null if none has metadata. */
function newestMetadata(disk: Disk, directory: string, kept: NodesFile, nodes: number): StoredMetadataLog | null {
  const all = Array.from({ length: Math.min(nodes, VOTERS) }, (_, index) => {
    return readStoredMetadata(disk, folderOf(directory, kept, index))
  })
  const newest = all.sort((one, other) => compareSnapshots(one.end, other.end)).at(-1)!
  return newest.image.features.hasMetadataVersion ? newest : null
}

function isMember({ image, voters }: StoredMetadataLog, kept: NodesFile, id: number): boolean {
  const isVoter = voters?.some(({ key }) => key.id === id) ?? (kept.machine === 0 && id <= controllersOf(kept))
  if (isVoter || image.cluster.brokers.has(id)) return true
  return [...image.topics.all()].some(({ partitions }) => partitions.some(({ replicas }) => replicas.includes(id)))
}

function placeOf({ machine, voterHosts }: ClusterShape): string {
  return machine === 0 ? 'a cluster on one machine' : `machine ${machine} of the cluster of ${voterHosts.join(',')}`
}

function isReplica(name: string): boolean {
  const folder = parseFolderName(name)
  return folder !== null && folder.topic !== '__cluster_metadata' && [null, 'future'].includes(folder.state)
}
