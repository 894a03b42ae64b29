import type { Disk } from './disk.js'
import { LogError } from './log-error.js'

export const metaPropertiesName = 'meta.properties'
/** The `version` written during a restore. It keeps Kafka and Ottla from starting on an unfinished directory. */
const restoringVersion = 'unfinished-restore'

/** The content of `meta.properties`, which names the owner of a log directory. */
export interface MetaProperties {
  /** The format version: 1, or 0 in files that Kafka wrote with ZooKeeper. */
  readonly version: number
  readonly clusterId: string | null
  /** The value of `node.id`, which is called `broker.id` in version 0. */
  readonly nodeId: number | null
  /** A uuid in Kafka's text form. */
  readonly directoryId: string | null
}

/** Reads `meta.properties`; null if it does not exist. Throws LogError if it is malformed. */
export function readMetaProperties(disk: Disk, directoryPath: string): MetaProperties | null {
  const path = `${directoryPath}/${metaPropertiesName}`
  if (!disk.exists(path)) return null
  const values = parseProperties(path, readText(disk, path))
  const version = values.get('version') ?? '0'
  if (version === restoringVersion) {
    const text = `${directoryPath} holds a restore that has not finished. Wait for \`ottla restore\`, or run it again.`
    throw new LogError('KAFKA_STORAGE_ERROR', text)
  }
  if (version !== '0' && version !== '1') {
    throw malformed(path, `unknown version '${version}' (known: 0, 1)`)
  }
  const nodeText = values.get(version === '0' ? 'broker.id' : 'node.id') ?? null
  if (nodeText !== null && !/^-?\d{1,10}$/.test(nodeText)) throw malformed(path, `'${nodeText}' is not a node id`)
  if (version === '1') {
    if (nodeText === null) throw malformed(path, 'node.id is missing')
    if (!values.has('cluster.id')) throw malformed(path, 'cluster.id is missing')
  }
  const directoryId = values.get('directory.id') ?? null
  if (directoryId !== null && !/^[A-Za-z0-9_-]{22}$/.test(directoryId)) {
    throw malformed(path, `directory.id '${directoryId}' is not a uuid (22 characters of base64)`)
  }
  return {
    version: Number(version),
    clusterId: values.get('cluster.id') ?? null,
    nodeId: nodeText === null ? null : Number(nodeText),
    directoryId,
  }
}

/** Writes and syncs the file, always with version 1. */
export function writeMetaProperties(disk: Disk, directoryPath: string, properties: MetaProperties): void {
  const lines = ['#']
  if (properties.clusterId !== null) lines.push(`cluster.id=${properties.clusterId}`)
  if (properties.directoryId !== null) lines.push(`directory.id=${properties.directoryId}`)
  if (properties.nodeId !== null) lines.push(`node.id=${properties.nodeId}`)
  lines.push('version=1', '')
  disk.replaceFile(`${directoryPath}/${metaPropertiesName}`, Buffer.from(lines.join('\n'), 'latin1'))
}

/** Makes `readMetaProperties` refuse the directory until the file is written again. Syncs the file. */
export function markRestoring(disk: Disk, directoryPath: string, clusterId: string): void {
  const text = `cluster.id=${clusterId}\nversion=${restoringVersion}\n`
  disk.replaceFile(`${directoryPath}/${metaPropertiesName}`, Buffer.from(text, 'latin1'))
}

/** The cluster id of an unfinished restore; null if the directory holds none. */
export function restoringClusterId(disk: Disk, directoryPath: string): string | null {
  const path = `${directoryPath}/${metaPropertiesName}`
  const values = disk.exists(path) ? parseProperties(path, readText(disk, path)) : null
  return values?.get('version') === restoringVersion ? (values.get('cluster.id') ?? null) : null
}

/**
 * Checks that the directory belongs to this cluster and node, and throws LogError otherwise. Ids that are null are not
 * compared.
 */
export function expectOwner(
  directoryPath: string,
  properties: MetaProperties,
  owner: { readonly clusterId: string | null; readonly nodeId: number },
): void {
  const path = `${directoryPath}/${metaPropertiesName}`
  const remedy = 'Point log.dirs to the right directory, or reformat this one if its data is not needed.'
  const { clusterId, nodeId } = properties
  if (owner.clusterId !== null && clusterId !== null && clusterId !== owner.clusterId) {
    const text = `${path}: the directory belongs to cluster ${clusterId}, not to ${owner.clusterId}. ${remedy}`
    throw new LogError('KAFKA_STORAGE_ERROR', text)
  }
  if (nodeId !== null && nodeId !== owner.nodeId) {
    const text = `${path}: the directory belongs to node ${nodeId}, not to ${owner.nodeId}. ${remedy}`
    throw new LogError('KAFKA_STORAGE_ERROR', text)
  }
}

function readText(disk: Disk, path: string): string {
  try {
    return disk.readFile(path).toString('latin1')
  } catch (error) {
    throw malformed(path, `it cannot be read (${(error as Error).message})`)
  }
}

function malformed(path: string, what: string): LogError {
  const remedy = 'Restore the file, or reformat the directory if its data is not needed.'
  return new LogError('KAFKA_STORAGE_ERROR', `${path}: ${what}. ${remedy}`)
}

/** Parses a subset of Java's properties format: comments, escapes, and `=`, `:` or a space as the separator. */
function parseProperties(path: string, text: string): Map<string, string> {
  const values = new Map<string, string>()
  text.split(/\r\n|\n|\r/).forEach((raw, index) => {
    const line = raw.trimStart()
    if (line === '' || line.startsWith('#') || line.startsWith('!')) return
    const match = /^((?:\\.|[^\\=:\s])+)\s*[=:\s]\s*(.*)$/.exec(line)
    if (match === null) throw malformed(path, `line ${index + 1}: '${line.slice(0, 80)}' is not a property`)
    values.set(unescaped(match[1]!), unescaped(match[2]!).trimEnd())
  })
  return values
}

function unescaped(text: string): string {
  return text.replace(/\\(.)/g, '$1')
}
