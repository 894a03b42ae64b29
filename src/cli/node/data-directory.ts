/** Decides where the data goes if the user names no log directory. Kafka's default, a folder in /tmp, does not last. */

import type { Disk } from '#storage/disk.js'
import { metaPropertiesName } from '#storage/meta-properties.js'
import { listContent } from '#storage/system-entries.js'
import type { ConfigMap } from '../../config/layers.js'
import { findLog } from '../../metadata/format/find-log.js'

export type DirectoryChoice =
  { readonly ok: true; readonly path: string } | { readonly ok: false; readonly lines: readonly string[] }

/** A path that the image may use for its data, and the paths at which a volume for it can be mounted. */
interface Place {
  readonly path: string
  readonly mounts: readonly string[]
}

/** The default data directory of `ottla start`, relative to the working directory. */
const OWN_DEFAULT = 'ottla-data'
/** Kafka's default for `log.dir`. */
const KAFKA_DEFAULT = '/tmp/kafka-logs'
/** The volume that the image declares, as the images of Apache and Confluent do. */
export const IMAGE_VOLUME = '/var/lib/kafka/data'
const IMAGE_HOME = '/home/ottla'
/** Only the image has this file. */
const IMAGE_SCRIPT = '/etc/kafka/docker/run'

/**
 * The data directories of apache/kafka, Bitnami's image and the systemd runbook. A mount at /tmp does not count as a
 * volume for data: containers with a read-only root get their scratch space that way.
 */
const OTHER_PLACES: readonly Place[] = [
  { path: '/tmp/kraft-combined-logs', mounts: ['/tmp/kraft-combined-logs'] },
  { path: KAFKA_DEFAULT, mounts: [KAFKA_DEFAULT] },
  { path: '/bitnami/kafka/data', mounts: ['/bitnami/kafka/data', '/bitnami/kafka', '/bitnami'] },
  { path: '/var/lib/ottla/data', mounts: ['/var/lib/ottla/data', '/var/lib/ottla'] },
  { path: `${IMAGE_HOME}/${OWN_DEFAULT}`, mounts: [`${IMAGE_HOME}/${OWN_DEFAULT}`] },
]

export function namesLogDirectory(properties: ConfigMap): boolean {
  return properties.has('log.dirs') || properties.has('log.dir')
}

/** Chooses the log directory of `ottla start` without a properties file. */
export function chooseOwnDirectory(disk: Disk, properties: ConfigMap): DirectoryChoice {
  const path = disk.absolute(OWN_DEFAULT)
  const isInImage = path === `${IMAGE_HOME}/${OWN_DEFAULT}` && disk.exists(IMAGE_SCRIPT)
  if (!isInImage) return { ok: true, path: OWN_DEFAULT }
  return chooseImageDirectory(disk, properties, [{ path, mounts: [IMAGE_HOME] }, ...OTHER_PLACES])
}

/** Chooses the log directory for a properties file that names none. Only a pure controller can do without one. */
export function chooseFileDirectory(disk: Disk, properties: ConfigMap, file: string): DirectoryChoice {
  const metadata = properties.get('metadata.log.dir')
  const isOnlyController = properties.get('process.roles')?.trim() === 'controller'
  if (isOnlyController && metadata !== undefined) return { ok: true, path: metadata }
  const cause = `${file}: log.dirs is not set, and Kafka's default, ${KAFKA_DEFAULT}, is lost when /tmp is emptied.`
  const remedy = hasData(disk, KAFKA_DEFAULT)
    ? `That folder has data. If it is this node's, add the line log.dirs=${KAFKA_DEFAULT} to use it where it is. To ` +
      'keep it safe, move the folder to a permanent disk while the node is stopped, and name the new path instead.'
    : 'Add a line such as log.dirs=/var/lib/ottla/data.'
  return { ok: false, lines: [`${cause} ${remedy}`] }
}

/**
 * Chooses the log directory of a container: the place that has data, or else the place that has a volume. The image's
 * own volume comes last, because Docker mounts an anonymous volume there if the user has mounted none.
 */
export function chooseImageDirectory(disk: Disk, properties: ConfigMap, places = OTHER_PLACES): DirectoryChoice {
  const metadata = properties.get('metadata.log.dir')?.trim().replace(/\/+$/, '')
  const paths = [...new Set([IMAGE_VOLUME, ...places.map(({ path }) => path)])]
  const used = paths.filter(path => hasData(disk, path))
  const withRecords = used.filter(path => path !== metadata)
  if (withRecords.length > 1) {
    const cause = `KAFKA_LOG_DIRS is not set, and there is data in ${withRecords.join(' and in ')}.`
    return { ok: false, lines: [`${cause} Set KAFKA_LOG_DIRS (log.dirs) to the directory that this node should use.`] }
  }
  const found = withRecords[0] ?? used[0]
  if (found !== undefined) return { ok: true, path: found }

  const path = places.find(({ mounts }) => mounts.some(mount => disk.isMountPoint?.(mount)))?.path ?? IMAGE_VOLUME
  // A volume of a Helm chart has its data one level down. So has a folder into which somebody has moved old data, so
  // only the user can tell whether it is wanted.
  const roots = new Set([...paths, ...places.flatMap(({ mounts }) => mounts)])
  const nested = [...roots].flatMap(root => [root, ...foldersIn(disk, root)])
  const other = nested.find(folder => folder !== metadata && isFormatted(disk, folder))
  if (other === undefined) return { ok: true, path }
  const remedy = `Set KAFKA_LOG_DIRS (log.dirs) to ${other} to use it, or to an empty directory to start without it.`
  return { ok: false, lines: [`KAFKA_LOG_DIRS is not set, and there is data in ${other}. ${remedy}`] }
}

function isFormatted(disk: Disk, path: string): boolean {
  return [metaPropertiesName, `${metaPropertiesName}.provisional`].some(name => disk.exists(`${path}/${name}`))
}

function hasData(disk: Disk, path: string): boolean {
  try {
    return isFormatted(disk, path) || (disk.exists(path) && findLog(disk, path) !== undefined)
  } catch {
    // A folder that this user may not read can hold data.
    return true
  }
}

function foldersIn(disk: Disk, path: string): string[] {
  try {
    return listContent(disk, path).flatMap(({ name, isDirectory }) => (isDirectory ? `${path}/${name}` : []))
  } catch {
    return []
  }
}
