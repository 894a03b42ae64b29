import { SimDisk } from '../support/disks/sim-disk.js'

/** The paths and contents of all files. */
export function listFiles(disk: SimDisk, folder = ''): [path: string, content: Buffer][] {
  return disk.list(folder).flatMap(({ name, isDirectory }): [string, Buffer][] => {
    const path = `${folder}/${name}`
    return isDirectory ? listFiles(disk, path) : [[path, disk.lookedAt(() => disk.readFile(path))]]
  })
}

/** A disk with the same files, all of them synced. */
export function copyDisk(disk: SimDisk, copy = new SimDisk(), folder = ''): SimDisk {
  copy.makeDirectory(folder)
  for (const { name, isDirectory } of disk.list(folder)) {
    const path = `${folder}/${name}`
    if (isDirectory) copyDisk(disk, copy, path)
    else {
      const file = copy.open(path, { create: true })
      file.append([disk.lookedAt(() => disk.readFile(path))])
      file.syncNow()
      copy.setModifiedTime(path, disk.modifiedTime(path))
    }
  }
  copy.syncDirectory(folder)
  return copy
}
