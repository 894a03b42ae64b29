import type { Disk } from '#storage/disk.js'
import { isWithin } from '../../config/paths.js'
import { StorageFormatError } from './format-error.js'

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
