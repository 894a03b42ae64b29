/**
 * Formats log directories like `kafka-storage format` of Kafka 4.4. Each gets a `meta.properties`. A controller also
 * gets the bootstrap snapshot (offset 0, epoch 0) with the first records of the metadata log (KIP-1170).
 */

import { removeCleanShutdown } from '#storage/directory/clean-shutdown.js'
import type { Disk } from '#storage/disk.js'
import { makeDurableDirectory } from '#storage/durable-directory.js'
import { type MetaProperties, readMetaProperties, writeMetaProperties } from '#storage/meta-properties.js'
import { commaSeparated } from '../../config/values.js'
import { METADATA_TOPIC, type SnapshotId } from '../metadata-log.js'
import {
  METADATA_VERSION,
  METADATA_VERSION_MAX,
  METADATA_VERSION_MIN,
  metadataAllows,
  metadataVersionName,
} from '../metadata-version.js'
import type { MetadataRecord } from '../record.js'
import { SnapshotWriter } from '../snapshot-file.js'
import { defaultLevel, featureSupport, KRAFT_VERSION, supportedFeatures } from '../supported-features.js'
import { replicaKey, type VoterSet, voterSet } from '../voters.js'
import { scramRecord } from './add-scram.js'
import { bootstrapFeatureRecords } from './bootstrap-records.js'
import { parseDynamicVoter } from './dynamic-voter.js'
import { findLog } from './find-log.js'
import { StorageFormatError, unusableDirectory } from './format-error.js'
import { expectMounted } from './mount-points.js'

export const SCRAM_TOO_LATE =
  '--add-scram adds no user and changes no password, because the metadata directory is already formatted. ' +
  'Use `ottla users set`.'

/** The first voters of the quorum. */
export type InitialQuorum =
  /** The voters in `controller.quorum.voters`; kraft.version 0. */
  | { readonly kind: 'static' }
  /** `--standalone`: only this node, with the address of its controller listener. More voters can be added later. */
  | { readonly kind: 'standalone'; readonly host: string; readonly port: number }
  /** `--initial-controllers`, with its argument `id@host:port:directory,...`. */
  | { readonly kind: 'initialControllers'; readonly voters: string }
  /** `--no-initial-controllers`: the node joins an existing quorum. */
  | { readonly kind: 'noInitialControllers' }

export interface StorageFormatOptions {
  readonly clusterId: string
  readonly nodeId: number
  /** Whether `process.roles` contains controller. */
  readonly isController: boolean
  /** `log.dirs`, and `metadata.log.dir` if it is a different directory. */
  readonly directories: readonly string[]
  /** The directory with the metadata log. */
  readonly metadataDirectory: string
  /** `log.dir.mount.points`. */
  readonly mountPoints?: readonly string[]
  readonly quorum: InitialQuorum
  /** The first of `controller.listener.names`. */
  readonly controllerListenerName: string
  /** `--release-version`: '4.4', '4.4-IV2'; null for the newest. */
  readonly releaseVersion: string | null
  /** `--feature name=level`. */
  readonly features: ReadonlyMap<string, number>
  /** `--add-scram` arguments. */
  readonly addScram: readonly string[]
  /** Skip formatted directories instead of throwing an error. */
  readonly ignoreFormatted: boolean
  /** Metadata to restore. It is written, after the feature levels, to snapshot `id` instead of a bootstrap snapshot. */
  readonly restored?: { readonly id: SnapshotId; readonly records: readonly MetadataRecord[] }
}

export interface FormatPorts {
  readonly disk: Disk
  /** Milliseconds since 1970. */
  wallTime(): number
  /** A new uuid in Kafka's text form. */
  uuid(): string
}

export interface FormatResult {
  /** Messages for the user. */
  readonly lines: readonly string[]
  /** Directories that were formatted by this call. */
  readonly formatted: readonly string[]
}

/** The content of the new directories. It is validated before anything is written. */
interface Plan {
  readonly metadataVersion: number
  readonly kraftVersion: number
  readonly voters: VoterSet | null
  readonly snapshotId: SnapshotId
  readonly records: readonly MetadataRecord[]
}

/** Throws StorageFormatError if `format` would refuse the options. */
export function checkFormat(options: StorageFormatOptions, ports: FormatPorts): void {
  planFormat(options, ports)
}

/**
 * Formats the directories that are not formatted yet. Throws StorageFormatError for invalid options or a disk failure.
 * The options are checked before anything is written.
 */
export function format(options: StorageFormatOptions, ports: FormatPorts): FormatResult {
  const { disk } = ports
  const plan = planFormat(options, ports)
  const found = new Map<string, MetaProperties | null>()
  for (const directory of options.directories) found.set(directory, verified(disk, directory, options))
  const already = options.directories.find(directory => found.get(directory) !== null)
  if (already !== undefined && !options.ignoreFormatted) {
    throw new StorageFormatError(
      `Log directory ${already} is already formatted. Use --ignore-formatted to ignore this directory and format the others.` +
        (options.addScram.length > 0 && found.get(options.metadataDirectory) !== null ? ` ${SCRAM_TOO_LATE}` : ''),
    )
  }
  const empty = options.directories.filter(directory => found.get(directory) === null)
  if (empty.length === 0) return { lines: ['All of the log directories are already formatted.'], formatted: [] }
  const lines = [describeBootstrap(plan)]
  // Format the metadata directory last: if it has a meta.properties, all directories are formatted.
  empty.sort((a, b) => Number(a === options.metadataDirectory) - Number(b === options.metadataDirectory))
  for (const directory of empty) {
    const voter = directory === options.metadataDirectory ? ownEntry(options, plan.voters) : null
    lines.push(
      `Formatting ${describeDirectory(options, plan, directory)} ${directory} with ${METADATA_VERSION} ${metadataVersionName(plan.metadataVersion)}.`,
    )
    try {
      formatDirectory(directory, voter?.key.directoryId ?? ports.uuid(), plan, options, ports)
    } catch (error) {
      throw unusableDirectory(directory, error)
    }
  }
  return { lines, formatted: empty }
}

function formatDirectory(
  directory: string,
  directoryId: string,
  plan: Plan,
  { clusterId, nodeId, isController, metadataDirectory, restored }: StorageFormatOptions,
  { disk, wallTime }: FormatPorts,
): void {
  makeDurableDirectory(disk, directory)
  // `mv DIRECTORY/* ELSEWHERE` leaves the hidden marker behind. With it, the controller would take this empty directory
  // for the one that has the logs. A restore writes a marker of its own.
  if (restored === undefined && findLog(disk, directory) === undefined) removeCleanShutdown(disk, directory)
  if (isController && directory === metadataDirectory) writeBootstrapSnapshot(disk, directory, plan, wallTime)
  writeMetaProperties(disk, directory, { version: 1, clusterId, nodeId, directoryId })
}

function planFormat(options: StorageFormatOptions, ports: FormatPorts): Plan {
  const { quorum, isController, clusterId } = options
  if (!/^[\w.-]+$/.test(clusterId)) {
    const allowed = 'Allowed are letters, digits, dots, dashes and underscores; `ottla random-uuid` prints one.'
    throw new StorageFormatError(`'${clusterId}' cannot be a cluster id. ${allowed}`)
  }
  if (!isController && quorum.kind === 'standalone') {
    throw new StorageFormatError('You can only use --standalone on a controller.')
  }
  for (const directory of options.directories) expectMounted(ports.disk, options.mountPoints ?? [], directory)
  const metadataVersion = releaseLevel(options)
  const levels = featureLevels(options, metadataVersion)
  const records: MetadataRecord[] = bootstrapFeatureRecords(levels)
  if (options.addScram.length > 0) {
    if (!metadataAllows(metadataVersion, 'scram')) {
      throw new StorageFormatError(`SCRAM is only supported in ${METADATA_VERSION} 3.5-IV2 or later.`)
    }
    // These salts are as long and as random as those that Kafka creates.
    const freshSalt = (): Buffer => Buffer.from(ports.uuid(), 'latin1')
    for (const argument of options.addScram) records.push(scramRecord(argument, freshSalt))
  }
  return {
    metadataVersion,
    kraftVersion: levels.get(KRAFT_VERSION) ?? 0,
    voters: initialVoters(options, ports),
    snapshotId: options.restored?.id ?? { endOffset: 0, epoch: 0 },
    records: records.concat(options.restored?.records ?? []),
  }
}

/** Converts the requested release to a metadata.version level: '4.4' is 33, and '3.9-IV0' is 21. */
function releaseLevel({ releaseVersion, features }: StorageFormatOptions): number {
  const asFeature = features.get(METADATA_VERSION)
  if (asFeature !== undefined) {
    if (releaseVersion !== null) {
      throw new StorageFormatError('Use --release-version instead of --feature metadata.version=X to avoid ambiguity.')
    }
    if (metadataVersionName(asFeature) === undefined)
      throw new StorageFormatError(
        `No MetadataVersion with feature level ${asFeature}. Valid feature levels are from ${METADATA_VERSION_MIN} to ${METADATA_VERSION_MAX}.`,
      )
    return asFeature
  }
  if (releaseVersion === null) return METADATA_VERSION_MAX
  const match = /^(\d+\.\d+)(?:\.\d+)*(-IV\d+)?$/.exec(releaseVersion)
  const all: string[] = []
  for (let level = METADATA_VERSION_MAX; level >= METADATA_VERSION_MIN; level--) {
    const name = metadataVersionName(level)!
    all.unshift(name)
    // A release without an -IV suffix, such as '4.4', selects the highest metadata.version of that release.
    if (match !== null && (match[2] === undefined ? name.startsWith(`${match[1]}-`) : name === match[1]! + match[2]))
      return level
  }
  throw new StorageFormatError(
    `Unknown metadata.version '${releaseVersion}'. Supported metadata.version are: ${all.join(', ')}`,
  )
}

/** Returns the level of every feature, including metadata.version: the requested level, or else the default. */
function featureLevels(options: StorageFormatOptions, metadataVersion: number): Map<string, number> {
  const levels = new Map<string, number>([[METADATA_VERSION, metadataVersion]])
  const others = supportedFeatures.filter(feature => feature.name !== METADATA_VERSION)

  for (const name of [...options.features.keys()].sort()) {
    if (name !== METADATA_VERSION && featureSupport(name) === undefined) {
      const known = others.map(feature => feature.name).join(', ')
      throw new StorageFormatError(`Unsupported feature: ${name}. Supported features are: ${known}`)
    }
  }

  for (const feature of others) {
    const asked = options.features.get(feature.name)
    if (feature.name === KRAFT_VERSION) {
      levels.set(feature.name, kraftLevel(options.quorum, asked))
    } else if (asked === undefined) {
      levels.set(feature.name, defaultLevel(feature, metadataVersion))
    } else if (asked < feature.min || asked > feature.max) {
      throw new StorageFormatError(`No feature:${feature.name} with feature level ${asked}`)
    } else {
      levels.set(feature.name, asked)
    }
  }

  // Check the dependencies between the features.
  for (const feature of others) {
    for (const need of feature.needs) {
      const level = levels.get(feature.name)!
      if (level >= need.level && levels.get(need.feature)! < need.minLevel) {
        throw new StorageFormatError(
          `${feature.name} could not be set to ${level} because it depends on ${need.feature} level ${need.minLevel}`,
        )
      }
    }
  }

  return levels
}

function kraftLevel(quorum: InitialQuorum, asked: number | undefined): number {
  const isDynamic = quorum.kind !== 'static'
  const flags = 'one of the flags --standalone, --initial-controllers, or --no-initial-controllers is used'
  if (asked === 0 && isDynamic) {
    throw new StorageFormatError(
      `Cannot set kraft.version to 0 if controller.quorum.voters is empty and ${flags}. For dynamic controllers ` +
        'support, try removing the --feature flag for kraft.version.',
    )
  }
  if (asked !== undefined && asked > 0 && !isDynamic) {
    throw new StorageFormatError(
      `Cannot set kraft.version to ${asked} unless controller.quorum.voters is empty and ${flags}. For dynamic ` +
        'controllers support, try using one of --standalone, --initial-controllers, or --no-initial-controllers and ' +
        'removing controller.quorum.voters.',
    )
  }
  if (asked !== undefined && asked > 1)
    throw new StorageFormatError(`No feature:kraft.version with feature level ${asked}`)
  return isDynamic ? 1 : 0
}

function initialVoters(options: StorageFormatOptions, ports: FormatPorts): VoterSet | null {
  const { quorum, controllerListenerName: name, nodeId } = options
  const range = { minKRaftVersion: 0, maxKRaftVersion: 1 }
  if (quorum.kind === 'standalone') {
    const { host, port } = quorum
    return voterSet([{ key: replicaKey(nodeId, ports.uuid()), endpoints: [{ name, host, port }], ...range }])
  }
  if (quorum.kind !== 'initialControllers') return null
  const voters = commaSeparated(quorum.voters).map(text => {
    const { id, host, port, directoryId } = parseDynamicVoter(text)
    return { key: replicaKey(id, directoryId), endpoints: [{ name, host, port }], ...range }
  })
  if (voters.length === 0) throw new StorageFormatError('No voters given.')
  const twice = voters.find((voter, index) => voters.findIndex(other => other.key.id === voter.key.id) < index)
  if (twice !== undefined) throw new StorageFormatError(`Node id ${twice.key.id} was specified more than once.`)
  return voterSet(voters)
}

/**
 * The `meta.properties` of a directory; null if it is not formatted. Throws StorageFormatError if it belongs to another
 * node or cluster.
 */
function verified(disk: Disk, directory: string, options: StorageFormatOptions): MetaProperties | null {
  const properties = disk.exists(directory) ? readMetaProperties(disk, directory) : null
  if (properties === null) return null
  const path = `${directory}/meta.properties`
  if (properties.clusterId !== options.clusterId) {
    throw new StorageFormatError(
      `Invalid cluster.id in: ${path}. Expected ${options.clusterId}, but read ${properties.clusterId}`,
    )
  }
  if (properties.nodeId !== options.nodeId) {
    throw new StorageFormatError(
      `Stored node id ${properties.nodeId} doesn't match previous node id ${options.nodeId} in ${path}. If you moved ` +
        'your data, make sure your configured node id matches. If you intend to create a new node, you should remove all data in your data directories.',
    )
  }
  return properties
}

function ownEntry(options: StorageFormatOptions, voters: VoterSet | null): VoterSet[number] | null {
  return voters?.find(voter => voter.key.id === options.nodeId) ?? null
}

function describeDirectory(options: StorageFormatOptions, plan: Plan, directory: string): string {
  if (directory !== options.metadataDirectory) return 'data directory'
  if (plan.voters === null) return 'metadata directory'
  return ownEntry(options, plan.voters) === null ? 'dynamic metadata directory' : 'dynamic metadata voter directory'
}

function describeBootstrap(plan: Plan): string {
  const features = plan.records.flatMap(record =>
    record.type === 'FeatureLevelRecord' ? [`${record.value.name}=${record.value.featureLevel}`] : [],
  )
  const users = plan.records.filter(record => record.type === 'UserScramCredentialRecord').length
  return `Bootstrap metadata: ${features.join(', ')}${users === 0 ? '' : `, ${users} SCRAM credential(s)`}.`
}

function writeBootstrapSnapshot(disk: Disk, directory: string, plan: Plan, wallTime: () => number): void {
  const path = `${directory}/${METADATA_TOPIC}-0`
  disk.makeDirectory(path)
  disk.syncDirectory(directory)
  const content = {
    id: plan.snapshotId,
    lastContainedLogTimestamp: wallTime(),
    kraftVersion: plan.kraftVersion,
    voters: plan.voters,
  }
  const writer = new SnapshotWriter(disk, path, content, wallTime)
  for (const record of plan.records) writer.append(record)
  writer.finishNow()
}
