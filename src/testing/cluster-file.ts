import { join } from 'node:path'
import type { Disk } from '#storage/disk.js'
import { isObject } from '../base/objects.js'
import { PORT_MAX } from '../kafka-client/address.js'
import type { Roles } from './option-texts.js'

/** The content of cluster.json in the data directory of an embedded cluster, next to a folder for each node. */
export interface ClusterFile {
  readonly clusterId: string
  readonly hasStaticVoters: boolean
  /** The default replication factor. It depends on the number of nodes that the cluster was created with. */
  readonly replicasMax: number
  readonly nodes: readonly KeptNode[]
}

export interface KeptNode {
  readonly nodeId: number
  readonly roles: Roles
  /** The port of the controller listener; 0 for a node that is only a broker. */
  readonly controllerPort: number
}

const NAME = 'cluster.json'
const ROLES: ReadonlySet<unknown> = new Set<Roles>(['broker', 'controller', 'broker,controller'])
/** The maximum default replication factor. */
export const REPLICAS_MAX = 3

/** Reads cluster.json; null if it does not exist. Throws Error if it is invalid. */
export function readClusterFile(disk: Disk, directory: string): ClusterFile | null {
  const path = join(directory, NAME)
  if (!disk.exists(path)) return null
  let content: unknown
  try {
    content = JSON.parse(disk.readFile(path).toString('utf8'))
  } catch (error) {
    throw new Error(`dataDirectory: cannot read ${path}: ${(error as Error).message}`, { cause: error })
  }
  if (!isClusterFile(content)) throw new Error(`dataDirectory: ${path} does not describe a cluster`)
  return content
}

export function writeClusterFile(disk: Disk, directory: string, file: ClusterFile): void {
  disk.replaceFile(join(directory, NAME), Buffer.from(`${JSON.stringify(file, null, 2)}\n`))
}

function isClusterFile(content: unknown): content is ClusterFile {
  if (!isObject(content)) return false
  const { clusterId, hasStaticVoters, replicasMax, nodes } = content
  if (typeof clusterId !== 'string' || typeof hasStaticVoters !== 'boolean') return false
  if (!isWithin(replicasMax, 1, REPLICAS_MAX)) return false
  if (!Array.isArray(nodes) || nodes.length === 0 || !nodes.every(isKeptNode)) return false
  return new Set(nodes.map(({ nodeId }) => nodeId)).size === nodes.length
}

function isKeptNode(node: unknown): node is KeptNode {
  if (!isObject(node)) return false
  const { nodeId, roles, controllerPort } = node
  return isWithin(nodeId, 1, 0x7fffffff) && ROLES.has(roles) && isWithin(controllerPort, 0, PORT_MAX)
}

function isWithin(value: unknown, from: number, to: number): boolean {
  return Number.isInteger(value) && (value as number) >= from && (value as number) <= to
}
