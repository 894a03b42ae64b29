import type { Disk } from '#storage/disk.js'
import { logSuffix, parseFolderName } from '#storage/file-names.js'
import { listContent } from '#storage/system-entries.js'
import { unusableDirectory } from './format-error.js'

/** Returns the name of any folder in `directory` that contains a log; undefined if there is none. */
export function findLog(disk: Disk, directory: string): string | undefined {
  const isLog = (folder: string): boolean =>
    parseFolderName(folder) !== null &&
    listContent(disk, `${directory}/${folder}`).some(({ name }) => name.endsWith(logSuffix))
  try {
    return disk.list(directory).find(({ name, isDirectory }) => isDirectory && isLog(name))?.name
  } catch (error) {
    throw unusableDirectory(directory, error)
  }
}
