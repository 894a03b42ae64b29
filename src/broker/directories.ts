import { takeFallbackNotes } from '#protocol/records/native-package.js'
import type { BufferSource, IoMode } from '#storage/directory-io.js'
import { type LogDirectory, openLogDirectory } from '#storage/log-directory.js'
import { LogError } from '#storage/log-error.js'
import { expectOwner, readMetaProperties } from '#storage/meta-properties.js'
import type { BrokerConfig } from '../config/broker-config.js'
import { format } from '../metadata/bootstrap.js'
import { isReservedDirectoryId } from '../metadata/directory-id.js'
import { expectNeverRan, type FormatChoices, formatOptionsOf } from '../metadata/node-format.js'
import type { BrokerPorts } from './ports.js'

/** The locked log directories of a node. Their meta.properties name this node. */
export interface NodeDirectories {
  readonly clusterId: string
  /** The directories of `log.dirs`. */
  readonly data: readonly LogDirectory[]
  /** The directory of the metadata log; may be one of `data`. */
  readonly metadata: LogDirectory
  readonly all: readonly LogDirectory[]
}

/**
 * Formats the directories of a new node, then opens them all. Throws LogError or FormatError with the file and the
 * remedy in the message, and leaves no directory locked.
 */
export function openDirectories(
  config: BrokerConfig,
  ports: BrokerPorts,
  buffers: BufferSource,
  onFailure: (directory: LogDirectory, error: Error) => void,
): NodeDirectories {
  const { node } = config
  const paths = [...new Set([...node.logDirs, node.metadataLogDir])]
  const mode = ioModeOf(config, ports)
  const clusterId = formatIfNew(config, ports, paths)
  const opened: LogDirectory[] = []
  try {
    const onRestored = (file: string, reason: string): void =>
      ports.logger.warn({ file, reason }, 'cannot read a checkpoint file: rebuilding its content from the log')
    const { clock } = ports
    const io = { mode, buffers, now: () => clock.now(), wallTime: () => clock.wallTime() }
    for (const path of paths) opened.push(openLogDirectory({ disk: ports.disk, path, io, onFailure, onRestored }))
    for (const note of takeFallbackNotes()) ports.logger.debug({}, note)
    for (const directory of opened) {
      const { metaProperties } = directory
      if (metaProperties === null) throw unformatted(directory.path, clusterId)
      expectOwner(directory.path, metaProperties, { clusterId, nodeId: node.nodeId })
      if (metaProperties.directoryId === null) {
        // Kafka before 3.7 wrote no directory.id. The metadata needs one to name the directory.
        directory.writeMetaProperties({ ...metaProperties, directoryId: ports.random.uuid() })
        ports.logger.info({}, `added a directory.id to ${directory.path}/meta.properties`)
      }
    }
    expectUsableIds(opened)
  } catch (error) {
    for (const directory of opened) directory.abandon()
    throw error
  }
  const of = (path: string) => opened.find(directory => directory.path === path)!
  return { clusterId, data: node.logDirs.map(of), metadata: of(node.metadataLogDir), all: opened }
}

/** Windows has no queues. The default gives way there, but a mode that somebody has asked for is refused. */
function ioModeOf(config: BrokerConfig, { disk }: BrokerPorts): IoMode {
  const mode = config.get('log.dir.io.mode') as IoMode
  if (mode === 'inline' || (disk.threads?.() ?? null) !== null) return mode
  if (!config.staticConfig.has('log.dir.io.mode')) return 'inline'
  const text = `log.dir.io.mode=${mode} is not available on Windows. Remove the option, or set it to inline.`
  throw new LogError('KAFKA_STORAGE_ERROR', text)
}

/** Writes meta.properties into new directories, and the bootstrap snapshot of a single node. Returns the cluster id. */
function formatIfNew(
  config: BrokerConfig,
  { disk, clock, random, logger }: BrokerPorts,
  paths: readonly string[],
): string {
  const { node } = config
  const known = paths.map(path => ({ path, properties: disk.exists(path) ? readMetaProperties(disk, path) : null }))
  const first = known.find(({ properties }) => properties !== null)
  if (known.every(({ properties }) => properties !== null))
    return clusterIdOf(first!.path, first!.properties!.clusterId)
  const isMetadataMissing = known.some(({ path, properties }) => path === node.metadataLogDir && properties === null)
  // Do not format the metadata directory of a node that has data: with empty metadata it would drop its partitions.
  if (first !== undefined && isMetadataMissing) {
    throw unformatted(node.metadataLogDir, clusterIdOf(first.path, first.properties!.clusterId))
  }
  expectNeverRan(
    disk,
    known.filter(({ properties }) => properties === null).map(({ path }) => path),
  )
  if (first === undefined && !isAlone(config)) throw neverFormatted(node.metadataLogDir)
  const clusterId = first === undefined ? random.uuid() : clusterIdOf(first.path, first.properties!.clusterId)
  const choices: FormatChoices = { clusterId, quorum: { kind: 'static' }, ignoreFormatted: true }
  const formatPorts = { disk, wallTime: () => clock.wallTime(), uuid: () => random.uuid() }
  for (const line of format(formatOptionsOf(config, choices), formatPorts).lines) logger.debug({}, line)
  return clusterId
}

/** Whether the node is the whole cluster. Only then it may choose the cluster id. */
function isAlone({ node }: BrokerConfig): boolean {
  const [voter] = node.quorumVoters
  return node.roles.broker && node.roles.controller && node.quorumVoters.length === 1 && voter!.nodeId === node.nodeId
}

function neverFormatted(path: string): LogError {
  const text =
    `${path} is not formatted. Run \`ottla format --cluster-id ID\` with the same id for all nodes of the cluster; ` +
    'on a controller without controller.quorum.voters also --standalone, --initial-controllers or ' +
    '--no-initial-controllers.'
  return new LogError('KAFKA_STORAGE_ERROR', text)
}

function clusterIdOf(path: string, clusterId: string | null): string {
  if (clusterId !== null) return clusterId
  const text = `${path}/meta.properties does not name a cluster.id. Restore the file, or format the directory again.`
  throw new LogError('KAFKA_STORAGE_ERROR', text)
}

function unformatted(path: string, clusterId: string): LogError {
  const text = `${path} has no meta.properties, but other log directories have one`
  const command = `ottla format --ignore-formatted --cluster-id ${clusterId}`
  const remedy = `Restore the file. If the disk was replaced, run \`${command}\`.`
  return new LogError('KAFKA_STORAGE_ERROR', `${text}. ${remedy}`)
}

function expectUsableIds(directories: readonly LogDirectory[]): void {
  const pathOf = new Map<string, string>()
  for (const { path, metaProperties } of directories) {
    const id = metaProperties?.directoryId ?? null
    if (id !== null && isReservedDirectoryId(id)) {
      const text = `${path}/meta.properties: directory.id ${id} is reserved. Restore the file.`
      throw new LogError('KAFKA_STORAGE_ERROR', text)
    }
    const other = id === null ? undefined : pathOf.get(id)
    if (other !== undefined) {
      const text = `${path} and ${other} have the same directory.id, so one is a copy. Remove one from log.dirs.`
      throw new LogError('KAFKA_STORAGE_ERROR', text)
    }
    if (id !== null) pathOf.set(id, path)
  }
}
