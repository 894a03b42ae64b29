import type { Disk, DiskThreads, File } from '#storage/disk.js'
import { withMethods } from '../../../base/objects.js'
import type { BrokerPorts } from '../../../broker/ports.js'
import { type BrokerConfig, directoriesOf } from '../../../config/broker-config.js'

const skip = (): void => {}
const skipAsync = async (): Promise<void> => {}

function unsyncedFile(file: File): File {
  return Object.assign(file, { sync: skipAsync, syncNow: skip })
}

function unsyncedThreads(threads: DiskThreads | null): DiskThreads | null {
  if (threads === null) return null
  return withMethods(threads, {
    open: (path, options) => threads.open(path, { ...options, isSynchronous: false }).then(unsyncedFile),
    overwrite: async (file, position, chunks) => file.writeAt(position, Buffer.concat(chunks)),
    fileSystemSync: async () => null,
  })
}

/** Wraps a disk so that it skips every fsync. Use it only for data that is deleted when the process ends. */
export function unsyncedDisk(disk: Disk): Disk {
  // Overwrite files in place. Replacing a file by a rename, or truncating and rewriting it, makes ext4 flush it to the
  // device even without an fsync.
  const overwrite = (path: string, content: Uint8Array): void => {
    const file = disk.open(path, { create: true })
    try {
      const shared = Math.min(file.size, content.length)
      if (shared > 0) file.writeAt(0, content.subarray(0, shared))
      if (shared < content.length) file.append([content.subarray(shared)])
      else if (shared < file.size) file.truncate(shared)
    } finally {
      file.close()
    }
  }
  return withMethods(disk, {
    open: (path, options) => unsyncedFile(disk.open(path, options)),
    threads: () => unsyncedThreads(disk.threads?.() ?? null),
    writeFile: overwrite,
    replaceFile: overwrite,
    replaceFileAsync: async (path, content, isStale) => {
      if (isStale?.() !== true) overwrite(path, content)
    },
    syncDirectory: skip,
    syncDirectoryAsync: skipAsync,
  })
}

/** Returns ports that never sync if all data of the node is in the folder `temporary`, and otherwise `ports`. */
export function portsForData<P extends Pick<BrokerPorts, 'disk' | 'isDataTemporary'>>(
  ports: P,
  { node }: BrokerConfig,
  temporary: string | undefined,
): P {
  const isDataTemporary = directoriesOf(node).every(directory => directory === temporary)
  return isDataTemporary ? { ...ports, disk: unsyncedDisk(ports.disk), isDataTemporary } : ports
}
