import * as batch from '#protocol/records/batch.js'
import type { Disk } from '#storage/disk.js'
import { logSuffix, offsetOfName } from '#storage/file-names.js'
import type { MetadataImage } from './image.js'
import { decodeMetadataRecords, newestSnapshotOf, openSnapshot, readBatches } from './snapshot-file.js'
import { MetadataState } from './state/metadata-state.js'

/**
 * Reads the metadata from the folder of a metadata log, including uncommitted records. It takes no lock and changes no
 * file. It stops at the first damage, such as a batch that a crash has cut off.
 */
export function readStoredImage(disk: Disk, folder: string): MetadataImage {
  const state = new MetadataState()
  try {
    const names = disk.list(folder).map(({ name }) => name)
    const newest = newestSnapshotOf(names)
    const start = newest?.endOffset ?? 0
    // Skip the snapshot at offset 0. It holds the bootstrap records, which are also in the log.
    for (const records of newest === undefined || start === 0 ? [] : openSnapshot(disk, folder, newest).batches()) {
      for (const record of records) state.replay(record)
    }
    for (const name of names.filter(name => name.endsWith(logSuffix) && offsetOfName(name) >= 0).sort()) {
      for (const { buffer, position } of readBatches(disk, `${folder}/${name}`)) {
        if (batch.baseOffset(buffer, position) < start || batch.isControl(buffer, position)) continue
        if (!batch.hasValidCrc(buffer, position)) return state
        for (const record of decodeMetadataRecords(buffer, position)) state.replay(record)
      }
    }
  } catch {
    // Ignore damage here. The raft layer repairs or reports it when opening the log.
  }
  return state
}
