import { takeFallbackNotes } from '#protocol/records/native-package.js'
import { valueOr } from '#storage/control-flow.js'
import { type LogDirectory, offlineLogDirectory, openLogDirectory } from '#storage/directory/log-directory.js'
import type { BufferSource, IoMode } from '#storage/directory-io.js'
import { type Disk, isDiskError } from '#storage/disk.js'
import { remedyFor } from '#storage/file-errors.js'
import { LogError } from '#storage/log-error.js'
import { expectOwner, readMetaProperties, restoringClusterId } from '#storage/meta-properties.js'
import { ProducerLimit } from '#storage/producers/producer-limit.js'
import { type BrokerConfig, directoriesOf } from '../../config/broker-config.js'
import { isReservedDirectoryId } from '../../metadata/directory-id.js'
import { format } from '../../metadata/format/bootstrap.js'
import { StorageFormatError } from '../../metadata/format/format-error.js'
import { expectMounted } from '../../metadata/format/mount-points.js'
import { buildFormatOptions, expectNeverRan, type FormatChoices } from '../../metadata/format/node-format.js'
import { cushionBytesOf } from '../../runtime/memory-budget.js'
import { OnceLog } from '../../runtime/once-log.js'
import type { Millis } from '../../runtime/ports.js'
import type { BrokerPorts } from '../ports.js'
import { expectNoAbsentDisk } from './absent-disk.js'

/** The log directories of a node. Those that are online are locked, and their meta.properties name this node. */
export interface NodeDirectories {
  readonly clusterId: string
  /** The directories of `log.dirs`. */
  readonly data: readonly LogDirectory[]
  /** The directory of the metadata log; may be one of `data`. */
  readonly metadata: LogDirectory
  readonly all: readonly LogDirectory[]
  readonly producerLimit: ProducerLimit
  /** When that limit has last refused a producer, or -Infinity. */
  readonly producerRefusedAt: () => Millis
}

/**
 * Opens all log directories, formatting them first on a new node. On failure, unlocks all directories and throws a
 * LogError or StorageFormatError that names the file and the remedy.
 *
 * As in Kafka, an unreadable or unwritable directory is only marked offline, unless it holds the metadata log or is the
 * broker's last directory. A directory that belongs to another process, node or cluster fails the startup, because then
 * log.dirs is wrong.
 */
export function openDirectories(
  config: BrokerConfig,
  ports: BrokerPorts,
  buffers: BufferSource,
  onFailure: (directory: LogDirectory, error: Error) => void,
): NodeDirectories {
  const { node } = config
  const paths = directoriesOf(node)
  const mode = chooseIoMode(config, ports)
  const clusterId = formatIfNew(config, ports, paths)

  const { disk, clock, logger } = ports
  const onRestored = (file: string, reason: string): void =>
    logger.warn({ file, reason }, 'a file is missing or damaged: rebuilding its content from the log')
  const queueBytesMax = cushionBytesOf(ports.flightBytesMax) / Math.max(1, node.logDirs.length)
  const after = (ms: number, wake: () => void): void => void clock.at(clock.now() + ms, wake)
  const io = { mode, buffers, queueBytesMax, after, now: () => clock.now(), wallTime: () => clock.wallTime() }
  const producers = createProducerLimit(ports)

  const opened: LogDirectory[] = []
  const offline = (path: string, error: Error): LogDirectory => {
    if (path === node.metadataLogDir) throw error
    return offlineLogDirectory({ disk, path }, error)
  }

  const open = (path: string): LogDirectory => {
    const damage = formatIfEmpty(config, ports, path, clusterId)
    if (damage !== null) return offline(path, damage)
    let directory: LogDirectory | undefined
    // Ignore failure callbacks while this directory is still being opened. The `catch` below handles those failures.
    const onLateFailure: typeof onFailure = (failed, error) =>
      opened.includes(failed) ? onFailure(failed, error) : undefined
    try {
      directory = openLogDirectory({
        disk,
        path,
        io,
        producerLimit: producers.producerLimit,
        resumeStepBytes: ports.resumeStepBytes,
        journal: { partBytes: ports.journalPartBytes, newSalt: () => ports.random.uuid() },
        onFailure: onLateFailure,
        onRestored,
      })
      claim(directory, { clusterId, nodeId: node.nodeId }, ports)
      replayJournal(directory)
      return directory
    } catch (error) {
      directory?.abandon()
      if (!isDiskError(error) && !isDiskError((error as Error).cause)) throw error
      return offline(path, error as Error)
    }
  }

  const of = (path: string) => opened.find(directory => directory.path === path)!
  try {
    // Open the metadata directory first, so that no other directory gets formatted if the node cannot start.
    for (const path of new Set([node.metadataLogDir, ...paths])) opened.push(open(path))
    for (const note of takeFallbackNotes()) logger.debug({}, note)
    expectUsableIds(paths.map(of))
    if (node.roles.broker) expectOneOnline(node.logDirs.map(of))
  } catch (error) {
    for (const directory of opened) directory.abandon()
    throw error
  }

  for (const { path, offline } of opened) {
    if (offline !== null) logger.error({ directory: path }, `starting with a log directory offline: ${offline.message}`)
  }
  return { clusterId, data: node.logDirs.map(of), metadata: of(node.metadataLogDir), all: paths.map(of), ...producers }
}

/** Creates the limit of remembered producers, which logs its refusals. */
function createProducerLimit({ producersMax, clock, logger }: BrokerPorts) {
  const log = new OnceLog(clock, (fields, message) => logger.warn(fields, message))
  const text =
    'more producers have written in the last ten minutes than the node can remember, so new ones must retry ' +
    '(NOT_ENOUGH_REPLICAS). Reuse producers instead of creating one per message, or give the node more memory'
  let refusedAt = -Infinity
  const onRefused = (): void => {
    refusedAt = clock.now()
    log.warn({ producersMax }, text)
  }
  const producerLimit = new ProducerLimit({ countMax: producersMax, now: () => clock.now(), onRefused })
  return { producerLimit, producerRefusedAt: () => refusedAt }
}

/** Checks that an open directory belongs to this node, and gives it an id if it has none. */
function claim(directory: LogDirectory, owner: { clusterId: string; nodeId: number }, ports: BrokerPorts): void {
  const { path, metaProperties } = directory
  if (metaProperties === null) throw unformatted(path, owner.clusterId)
  expectOwner(path, metaProperties, owner)
  if (metaProperties.directoryId !== null) return
  // Kafka before 3.7 wrote no directory.id. The metadata needs one to name the directory.
  directory.writeMetaProperties({ ...metaProperties, ...owner, directoryId: ports.random.uuid() })
  ports.logger.info({}, `added a directory.id to ${path}/meta.properties`)
}

function replayJournal(directory: LogDirectory): void {
  try {
    directory.replayJournal()
  } catch (error) {
    const { offline } = directory
    if (offline === null) throw error
    const remedy = `${suggestRemedy(offline)}, then start this node again. Keep the journal: it has acknowledged records.`
    throw new LogError('KAFKA_STORAGE_ERROR', `${offline.message}. ${remedy}`, { cause: offline.cause })
  }
}

function expectOneOnline(data: readonly LogDirectory[]): void {
  if (data.some(({ offline }) => offline === null)) return
  const reasons = data.map(({ offline }) => offline!.message).join(' ')
  throw new LogError('KAFKA_STORAGE_ERROR', `no directory of log.dirs can be used. ${reasons}`)
}

/** Chooses the I/O mode. Windows supports only inline I/O: it is the default there, and other modes are refused. */
function chooseIoMode(config: BrokerConfig, { disk }: BrokerPorts): IoMode {
  const mode = config.get('log.dir.io.mode') as IoMode
  if (mode === 'inline' || (disk.threads?.() ?? null) !== null) return mode
  if (!config.staticConfig.has('log.dir.io.mode')) return 'inline'
  const text = `log.dir.io.mode=${mode} is not available on Windows. Remove the config, or set it to inline.`
  throw new LogError('KAFKA_STORAGE_ERROR', text)
}

/**
 * Formats the directories of a new single node, and returns the cluster id. The node counts as new only if all its
 * directories are readable, because an unreadable directory may contain data.
 */
function formatIfNew(config: BrokerConfig, ports: BrokerPorts, paths: readonly string[]): string {
  const { metadataLogDir } = config.node
  expectMounted(ports.disk, config.get('log.dir.mount.points'), metadataLogDir)
  for (const path of [metadataLogDir, ...paths]) {
    const properties = readMetaProperties(ports.disk, path)
    if (properties === null) continue
    const { clusterId } = properties
    if (clusterId === null) throw noClusterId(path)
    if (path === metadataLogDir) return clusterId
    // Another directory is formatted, so this node is not new. Do not format its metadata directory: with empty
    // metadata, the node would drop its partitions as unknown.
    throw unformatted(metadataLogDir, clusterId)
  }
  expectNeverRan(ports.disk, paths)
  if (!isAlone(config)) throw neverFormatted(metadataLogDir)
  const clusterId = ports.random.uuid()
  formatDirectories(config, ports, paths, clusterId)
  return clusterId
}

/** Formats a directory that was added or replaced. Returns why the directory cannot be used; null if it can. */
function formatIfEmpty(config: BrokerConfig, ports: BrokerPorts, path: string, clusterId: string): Error | null {
  const { disk, logger } = ports
  try {
    expectMounted(disk, config.get('log.dir.mount.points'), path)
    const properties = readMetaProperties(disk, path)
    if (properties !== null) return properties.clusterId === null ? noClusterId(path) : null
    expectNeverRan(disk, [path])
    expectNoAbsentDisk(config, disk, path)
    formatDirectories(config, ports, [path], clusterId)
    logger.info({ directory: path }, 'formatted an empty log directory')
    return null
  } catch (error) {
    const isDamage = error instanceof LogError || error instanceof StorageFormatError || isDiskError(error)
    if (!isDamage || isRestoring(disk, path)) throw error
    return error as Error
  }
}

/** Whether the directory belongs to an unfinished restore, in which case the node must not start. */
function isRestoring(disk: Disk, path: string): boolean {
  return valueOr(() => restoringClusterId(disk, path) !== null, false)
}

function formatDirectories(
  config: BrokerConfig,
  { disk, clock, random, logger }: BrokerPorts,
  directories: readonly string[],
  clusterId: string,
): void {
  const choices: FormatChoices = { clusterId, quorum: { kind: 'static' }, ignoreFormatted: true }
  const formatPorts = { disk, wallTime: () => clock.wallTime(), uuid: () => random.uuid() }
  const { lines } = format({ ...buildFormatOptions(config, choices), directories }, formatPorts)
  for (const line of lines) logger.debug({}, line)
}

/** Whether this node is the whole cluster, and may therefore choose the cluster id itself. */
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

function noClusterId(path: string): LogError {
  const text = `${path}/meta.properties does not name a cluster.id. Restore the file, or format the directory again.`
  return new LogError('KAFKA_STORAGE_ERROR', text)
}

function unformatted(path: string, clusterId: string): LogError {
  const text = `${path} has no meta.properties, but other log directories have one`
  const command = `ottla format --ignore-formatted --cluster-id ${clusterId}`
  const remedy = `Mount its disk, or restore the file. If the disk was replaced, run \`${command}\`.`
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

/** Returns each directory's `directory.id`, skipping directories that could not be opened. */
export function directoryIds(directories: readonly LogDirectory[]): string[] {
  return directories.flatMap(({ metaProperties }) => metaProperties?.directoryId ?? [])
}

/** The broker epoch of the last clean shutdown; -1 if it was not clean or the directories disagree. */
export function previousBrokerEpoch(directories: readonly LogDirectory[]): number {
  const epochs = new Set(directories.map(directory => (directory.wasCleanShutdown ? directory.lastBrokerEpoch : -1)))
  const [epoch] = epochs
  return epochs.size === 1 && epoch !== undefined ? epoch : -1
}

/** Suggests how to repair a failed log directory, based on the error code of the operating system. */
export function suggestRemedy(error: Error): string {
  return remedyFor(error.cause)
}
