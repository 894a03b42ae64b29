import { fileURLToPath } from 'node:url'
import { valueOr } from '#storage/control-flow.js'
import type { Disk } from '#storage/disk.js'
import { decodeText } from '../../config/text-file.js'
import { SaslConfigError } from './mechanism.js'

const FILE_BYTES_MAX = 4 * 1024 * 1024

/** Reads a text file of limited size. Throws a SaslConfigError that names `option` if that fails. */
export function readSmallFile(
  disk: Disk,
  option: string,
  path: string,
  decode: (bytes: Buffer) => string = decodeText,
): string {
  try {
    if (disk.fileSize(path) > FILE_BYTES_MAX) throw new Error(`it is larger than ${FILE_BYTES_MAX} bytes`)
    return decode(disk.readFile(path))
  } catch (error) {
    throw new SaslConfigError(`${option}: cannot read ${path}: ${(error as Error).message}`)
  }
}

/** The path of the file: URL in an option. Throws SaslConfigError. */
export function pathOfUrl(option: string, url: string | URL): string {
  try {
    return fileURLToPath(url)
  } catch {
    throw new SaslConfigError(`${option}: expected a URL of the form file:///path`)
  }
}

/** Whether a file exists. As in Java, a file in an inaccessible directory counts as missing. */
export function fileExists(disk: Pick<Disk, 'fileSize'>, path: string): boolean {
  return valueOr(() => disk.fileSize(path) >= 0, false)
}
