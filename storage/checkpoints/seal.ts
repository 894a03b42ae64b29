/*
 * Kafka's checkpoint files have no checksum, and one changed digit in them can delete records. So each such file gets a
 * *seal*: an empty file beside it, whose name contains the checksum.
 *
 *   leader-epoch-checkpoint.5d1e0a7c-9f03b2e4.crc      the CRC-32C of the lineage id, and that of the content
 *
 * The new seal is created before the content changes, and the old seals are removed afterwards. So after a crash, the
 * content matches one of them. Seals of another lineage are ignored, because Kafka may have rewritten the file since.
 */

import { crc32c } from '#protocol/records/checksum/crc32c.js'
import { type Disk, readIfPresent } from '../disk.js'
import { folderOf } from '../file-names.js'
import type { Lineage } from './lineage.js'

const SEAL_SUFFIX = '.crc'

export function checksumText(content: Uint8Array): string {
  return crc32c(content, 0, content.length).toString(16).padStart(8, '0')
}

/**
 * Creates a seal (an empty file whose name has a checksum) for the content that `path` is about to get. Returns a
 * function that removes the old seals. Call that function once the new content is durable.
 */
export function addSeal(disk: Disk, lineage: Lineage | null, path: string, content: Uint8Array): () => void {
  if (lineage === null) return () => {}
  const seal = prefixOf(lineage, path) + checksumText(content) + SEAL_SUFFIX
  const earlier = listSeals(disk, path).filter(other => other !== seal)
  disk.open(seal, { create: true }).close()
  return () => {
    for (const other of earlier) disk.remove(other)
  }
}

/**
 * Checks a file against its stored checksums (seals). Returns true if one of them matches, or if the file is missing.
 * Throws an Error if none matches. Returns false if there is no checksum to check, or only checksums from before Kafka
 * last ran.
 */
export function expectSealed(disk: Disk, lineage: Lineage | null, path: string): boolean {
  if (lineage === null || !disk.exists(path)) return true
  const prefix = prefixOf(lineage, path)
  const seals = listSeals(disk, path).filter(seal => seal.startsWith(prefix))
  if (seals.length === 0) return false
  const content = readIfPresent(disk, path)
  if (content === null || seals.includes(prefix + checksumText(content) + SEAL_SUFFIX)) return true
  throw new Error(`${path} does not match its checksum`)
}

function prefixOf({ id }: Lineage, path: string): string {
  return `${path}.${checksumText(Buffer.from(id))}-`
}

function listSeals(disk: Disk, path: string): string[] {
  const folder = folderOf(path)
  const paths = disk.list(folder).flatMap(({ name }) => (name.endsWith(SEAL_SUFFIX) ? [`${folder}/${name}`] : []))
  return paths.filter(seal => seal.startsWith(`${path}.`))
}
