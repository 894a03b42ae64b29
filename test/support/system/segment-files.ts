import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** Returns the paths of the segments in the folder of a partition, oldest first. */
export function listSegments(folder: string): string[] {
  const names = readdirSync(folder).filter(name => name.endsWith('.log'))
  return names.sort().map(name => join(folder, name))
}

/** Returns all batches of the metadata log in a log directory. */
export function readMetadataBytes(directory: string): Buffer {
  return Buffer.concat(listSegments(join(directory, '__cluster_metadata-0')).map(path => readFileSync(path)))
}
