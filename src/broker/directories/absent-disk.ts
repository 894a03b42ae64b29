/**
 * Tells a new disk from the empty folder that an unmounted disk leaves behind. Formatting that folder would put the
 * replicas on the file system underneath, where they fill it and vanish at the next mount.
 */
import { basename, dirname } from 'node:path'
import type { Disk } from '#storage/disk.js'
import { folderName } from '#storage/file-names.js'
import { readMetaProperties } from '#storage/meta-properties.js'
import { listContent } from '#storage/system-entries.js'
import { type BrokerConfig, directoriesOf } from '../../config/broker-config.js'
import { isWithin } from '../../config/paths.js'
import { directoryOfReplica } from '../../controller/cluster-view.js'
import { isReservedDirectoryId } from '../../metadata/directory-id.js'
import { StorageFormatError } from '../../metadata/format/format-error.js'
import { METADATA_TOPIC } from '../../metadata/metadata-log.js'
import { readStoredImage } from '../../metadata/stored-image.js'

/**
 * Throws StorageFormatError if the empty log directory `path` may stand for a disk with replicas: the node's metadata
 * places a replica in a directory that is not here, and nothing shows that another disk is mounted in its place.
 */
export function expectNoAbsentDisk(config: BrokerConfig, disk: Disk, path: string): void {
  if (hasOwnDisk(config, disk, path)) return
  const replica = findAbsentReplica(config, disk)
  if (replica === null) return
  const { nodeId, metadataLogDir } = config.node
  const overrides = [`node.id=${nodeId}`, `metadata.log.dir=${metadataLogDir}`, `log.dirs=${path}`]
  const command = `ottla format --ignore-formatted ${overrides.map(one => `--override '${one}'`).join(' ')}`
  throw new StorageFormatError(
    `${path} is empty, and the log directory that had replicas such as ${replica} is missing. Mount its disk, and ` +
      `restart this node. If the disk was replaced or its data is gone, first run \`${command}\`.`,
  )
}

/** Whether a file system is mounted for this directory: at the directory, or at a parent that holds nothing else. */
function hasOwnDisk(config: BrokerConfig, disk: Disk, path: string): boolean {
  // The caller has checked that these disks are mounted. One that holds the metadata log says nothing about this one.
  const isDeclared = (point: string) => isWithin(point, path) && !isWithin(point, config.node.metadataLogDir)
  if (config.get('log.dir.mount.points').some(isDeclared) || disk.isMountPoint?.(path) === true) return true
  const parent = dirname(path)
  return disk.isMountPoint?.(parent) === true && listContent(disk, parent).every(({ name }) => name === basename(path))
}

function findAbsentReplica({ node }: BrokerConfig, disk: Disk): string | null {
  const present = new Set(directoriesOf(node).map(path => readDirectoryId(disk, path)))
  const { topics } = readStoredImage(disk, `${node.metadataLogDir}/${folderName(METADATA_TOPIC, 0)}`)
  for (const { name, partitions } of topics.all()) {
    const ids = partitions.map(partition => directoryOfReplica(partition, node.nodeId))
    const index = ids.findIndex(id => !isReservedDirectoryId(id) && !present.has(id))
    if (index >= 0) return folderName(name, index)
  }
  return null
}

function readDirectoryId(disk: Disk, path: string): string | null {
  try {
    return readMetaProperties(disk, path)?.directoryId ?? null
  } catch {
    // The damage is reported when that directory is opened.
    return null
  }
}
