import type { Disk } from '#storage/disk.js'
import { type BrokerConfig, directoriesOf } from '../../config/broker-config.js'
import type { InitialQuorum, StorageFormatOptions } from './bootstrap.js'
import { findLog } from './find-log.js'
import { StorageFormatError } from './format-error.js'
import { expectFstabMounted } from './mount-points.js'

/** The formatting settings that the user chooses. All others come from the node's configuration. */
export interface FormatChoices {
  readonly clusterId: string
  readonly quorum: InitialQuorum
  /** Skip formatted directories instead of throwing an error. */
  readonly ignoreFormatted: boolean
  /** The Kafka release whose feature levels are the defaults; the newest if omitted. `features` overrides them. */
  readonly releaseVersion?: string | null
  readonly features?: ReadonlyMap<string, number>
  /** SCRAM users to create; none by default. */
  readonly addScram?: readonly string[]
}

/** The format options for the directories of a node. */
export function buildFormatOptions(config: BrokerConfig, choices: FormatChoices): StorageFormatOptions {
  const { node } = config
  const directories = directoriesOf(node)
  return {
    releaseVersion: null,
    features: new Map(),
    addScram: [],
    ...choices,
    nodeId: node.nodeId,
    isController: node.roles.controller,
    directories,
    metadataDirectory: node.metadataLogDir,
    mountPoints: config.get('log.dir.mount.points'),
    controllerListenerName: node.controllerListenerNames[0] ?? 'CONTROLLER',
  }
}

/**
 * Throws StorageFormatError if one of these directories contains logs but no meta.properties, because automatic
 * formatting would put those logs into a new cluster. A partly formatted directory passes this check, since it has no
 * logs. It also throws for a directory whose disk is known not to be mounted.
 */
export function expectNeverRan(disk: Disk, directories: readonly string[]): void {
  for (const directory of directories) {
    const log = disk.exists(directory) ? findLog(disk, directory) : undefined
    if (log === undefined) {
      expectFstabMounted(disk, directory)
      continue
    }
    throw new StorageFormatError(
      `${directory} contains logs (${log}) but no meta.properties. Restore that file, or write it again with the lines ` +
        'version=1, node.id=ID and cluster.id=ID. If you do not need the data, empty the directory or change log.dirs.',
    )
  }
}
