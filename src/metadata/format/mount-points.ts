import type { Disk } from '#storage/disk.js'
import { isWithin } from '../../config/paths.js'
import { StorageFormatError } from './format-error.js'

const FSTAB = '/etc/fstab'

/**
 * Throws StorageFormatError if a log directory is below one of `mountPoints` at which nothing is mounted. Such a
 * directory looks like a new disk, but its files would fill the file system underneath, and vanish at the next mount.
 */
export function expectMounted(disk: Disk, mountPoints: readonly string[], directory: string): void {
  const missing = mountPoints.find(point => isWithin(point, directory) && disk.isMountPoint?.(point) !== true)
  if (missing === undefined) return
  throw new StorageFormatError(
    `${directory} cannot be used, because no working disk is mounted at ${missing}. Mount the disk, or correct ` +
      'log.dir.mount.points.',
  )
}

/**
 * Throws StorageFormatError if /etc/fstab has a disk for a log directory, but that disk is not mounted. Call this
 * before a node formats a directory by itself. If the node has only that disk, nothing else shows that it is not new.
 */
export function expectFstabMounted(disk: Disk, directory: string): void {
  const path = disk.absolute(directory)
  const missing = readFstab(disk).find(point => isWithin(point, path) && disk.isMountPoint?.(point) === false)
  if (missing === undefined) return
  throw new StorageFormatError(
    `${directory} is empty, and the disk that ${FSTAB} lists for ${missing} is not mounted. Mount the disk. To use ` +
      `the directory without it, remove that line from ${FSTAB}, or run \`ottla format\`.`,
  )
}

/** Returns the mount points of disks and shares. A bind mount is left out, because it may not look like a mount. */
function readFstab(disk: Disk): string[] {
  let lines: string[]
  try {
    lines = disk.exists(FSTAB) ? disk.readFile(FSTAB).toString().split('\n') : []
  } catch {
    // A sandbox may forbid reading the file.
    return []
  }
  return lines.flatMap(line => {
    const [device = '', point = '', type, options = ''] = line.trim().split(/\s+/)
    const isDisk = !device.startsWith('#') && point.startsWith('/') && type !== 'tmpfs' && !/\br?bind\b/.test(options)
    return isDisk ? point.replaceAll('\\040', ' ') : []
  })
}
