import type { Disk } from '#storage/disk.js'
import { decodeText } from '../../config/text-file.js'
import { SaslConfigError } from './config-error.js'

const FILE_BYTES_MAX = 4 * 1024 * 1024

/** The text of the file that `option` names. Throws SaslConfigError. */
export function readSmallFile(disk: Disk, option: string, path: string): string {
  try {
    if (disk.fileSize(path) > FILE_BYTES_MAX) throw new Error(`it is larger than ${FILE_BYTES_MAX} bytes`)
    return decodeText(disk.readFile(path))
  } catch (error) {
    throw new SaslConfigError(`${option}: cannot read ${path}: ${(error as Error).message}`)
  }
}
